// Counts the scratch files of the write that runs in a write thread: its changed pages, journals,
// sorts and temporary tables. A database has one such write at a time, so this bounds what one
// tenant can take of the leader's disk (docs/reference/limits.md#scratch-space).

import type { ScratchFile } from '@quorumlite/sqlite'
import { limitExceeded, PAGE_BYTES, sizeOf, type NodeLimits } from '@quorumlite/wire'
import type { LongWriteSetup } from '../write-thread-messages.ts'
import { DISK_HINT, type ScratchDisk } from './scratch-disk-types.ts'

/**
 * The scratch files of a write may take this many times the size limit of its database. The rebuild
 * of a table needs the most: new pages, a journal, the journal of a savepoint, a temporary copy and
 * a sort.
 */
const SIZE_LIMIT_FACTOR = 8
/** The free space is read again after this many written pages. */
const CHECK_PAGES = 256
/**
 * The space that is kept free above the disk reserve, because each thread may write `CHECK_PAGES`
 * between two checks.
 */
const MARGIN_BYTES = 8 * CHECK_PAGES * PAGE_BYTES

type ScratchOwner = Pick<LongWriteSetup, 'name' | 'owner' | 'pagesMax' | 'pageCount'>

export class ScratchSpace {
  readonly disk: ScratchDisk
  /** The bytes that the current write has written to its files. */
  bytesWritten = 0
  readonly #limits: NodeLimits
  readonly #open = new Set<ScratchFile>()
  #write!: ScratchOwner
  /**
   * The number of pages that the open files take on disk. The gaps of a sparse file take nothing.
   */
  #usedPages = 0
  #pagesUntilCheck = 0

  constructor(disk: ScratchDisk, limits: NodeLimits) {
    this.disk = disk
    this.#limits = limits
  }

  /**
   * Sets the write whose limits apply. Called before each long write, when the files of the
   * previous one are closed.
   */
  begin(write: ScratchOwner): void {
    this.#write = write
    this.bytesWritten = 0
  }

  /**
   * Creates a scratch file. Writing to it throws QuorumliteError DATABASE_FULL or DISK_LOW if it
   * may not grow.
   */
  create(): ScratchFile {
    const file = this.disk.create()
    const written = new PageSet()
    this.#pagesUntilCheck = 0
    const counted: ScratchFile = {
      read: (into, offset) => file.read(into, offset),
      write: (bytes, offset) => {
        const end = Math.ceil((offset + bytes.length) / PAGE_BYTES)
        for (let page = Math.floor(offset / PAGE_BYTES); page < end; page++) {
          if (written.has(page)) continue
          this.#takePage()
          written.add(page)
        }
        file.write(bytes, offset)
        this.bytesWritten += bytes.length
      },
      close: () => {
        if (!this.#open.delete(counted)) return
        this.#usedPages -= written.size
        file.close()
      },
    }
    this.#open.add(counted)
    return counted
  }

  closeAll(): void {
    for (const file of this.#open) file.close()
  }

  #takePage(): void {
    this.#checkSizeLimit()
    if (this.#limits.diskReserveBytes > 0 && this.#pagesUntilCheck-- <= 0) {
      this.#checkDisk()
      this.#pagesUntilCheck = CHECK_PAGES
    }
    this.#usedPages++
  }

  #checkSizeLimit(): void {
    const { name, pagesMax, pageCount } = this.#write
    // A database that is above a lowered limit still needs room for the VACUUM that shrinks it.
    const sizePages = Math.max(pagesMax, pageCount)
    const allowedPages =
      SIZE_LIMIT_FACTOR * sizePages + Math.floor(this.#limits.scratchBaseBytes / PAGE_BYTES)
    if (this.#usedPages < allowedPages) return
    const message = `the write's temporary tables, sorts and journals would exceed ${sizeOf(allowedPages)}, the scratch space allowed for database '${name}' given its size limit of ${sizeOf(pagesMax)}`
    const hint = `No changes were made. Use fewer rows in temporary tables and sorts, or raise the size limit with 'quorumlite databases limit SIZE ${name}' or the client's setSizeLimit() method.`
    throw limitExceeded('DATABASE_FULL', 'scratchBaseBytes', message, { hint })
  }

  /**
   * Keeps the scratch files out of the disk reserve, below which the leader would refuse the writes
   * of all databases. A client with a token also has to leave as much free above the reserve as it
   * takes, so that the other databases can still grow.
   */
  #checkDisk(): void {
    const { diskReserveBytes } = this.#limits
    const roomBytes = this.disk.freeBytes() - diskReserveBytes
    const hasToken = this.#write.owner.principal !== 0
    if (roomBytes >= MARGIN_BYTES + (hasToken ? this.#usedPages * PAGE_BYTES : 0)) return
    const message =
      roomBytes < MARGIN_BYTES
        ? `the write's scratch files would leave less than ${diskReserveBytes} bytes of free disk space`
        : `the write's scratch files have reached ${sizeOf(this.#usedPages)}, and a client authenticated with a token may use at most half of the free disk space above the reserve`
    throw limitExceeded('DISK_LOW', 'diskReserveBytes', message, { hint: DISK_HINT })
  }
}

/** The pages of a file that were written, with one bit for each. */
class PageSet {
  size = 0
  #bits = new Uint8Array(64)

  has(page: number): boolean {
    return ((this.#bits[Math.floor(page / 8)] ?? 0) & (1 << (page % 8))) !== 0
  }

  /** Adds a page, which must not be in the set yet. */
  add(page: number): void {
    const index = Math.floor(page / 8)
    if (index >= this.#bits.length) {
      const grown = new Uint8Array(2 * index)
      grown.set(this.#bits)
      this.#bits = grown
    }
    this.#bits[index]! |= 1 << (page % 8)
    this.size++
  }
}
