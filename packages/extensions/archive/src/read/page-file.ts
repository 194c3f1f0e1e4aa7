import { closeSync, ftruncateSync, openSync, read, readSync, writeSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { setImmediate } from 'node:timers/promises'
import { promisify } from 'node:util'
import type { Page } from '@quorumlite/client'
import { syncFile } from '@quorumlite/runtime'
import {
  COMMIT_HEADER,
  PAGE_BYTES,
  PAGE_RECORD,
  applyPageRecord,
  forEachPageRecord,
  type ScrubPlan,
  scrubPages,
  throwIfAborted,
} from '@quorumlite/wire'
import type { LtxPage } from '../ltx/ltx-encoder.ts'
import { hashPage } from '../ltx/page-hash.ts'

/**
 * Where page 1 has the size of the database in pages:
 * https://sqlite.org/fileformat2.html#in_header_database_size
 */
const HEADER_SIZE_OFFSET = 28
/**
 * The number of changed pages that are kept in memory. Caching pays because most commits change the
 * same few pages.
 */
const CACHED_PAGES_MAX = 2_048
const BATCH_PAGES = 256
const ZEROS = Buffer.alloc(PAGE_BYTES)

/**
 * A database that is being restored. Its pages are in a file; memory has a bit for each, and a
 * cache. Single pages are read and written synchronously, which takes a tenth of the time of a
 * promise.
 */
export class PageFile implements Disposable {
  readonly #path: string
  readonly #fd: number
  readonly #dirty = new Map<number, Buffer>()
  #run = Buffer.alloc(0)
  /** A bit for each page that is not a hole. */
  #present = new Uint8Array(1024)
  #pageCount = 0
  /**
   * The numbers of the batches of `BATCH_PAGES` pages in which some page was written. The other
   * batches are all zeros, and are not read.
   */
  readonly #written = new Set<number>()

  /** Creates the file, or empties it. Only its owner may read it. */
  constructor(path: string) {
    this.#path = path
    this.#fd = openSync(path, 'w+', 0o600)
  }

  get pageCount(): number {
    return this.#pageCount
  }

  /** Sets the size of the database. Added pages are holes: they count as never written. */
  resize(pageCount: number): void {
    if (pageCount < this.#pageCount) {
      const nextByte = (pageCount >>> 3) + 1
      for (let pgno = pageCount + 1; pgno < 8 * nextByte; pgno++) this.#mark(pgno, false)
      this.#present.fill(0, nextByte, (this.#pageCount >>> 3) + 1)
      for (const pgno of this.#dirty.keys()) if (pgno > pageCount) this.#dirty.delete(pgno)
      if (pageCount === 0) this.#written.clear()
      ftruncateSync(this.#fd, pageCount * PAGE_BYTES)
    }
    this.#pageCount = pageCount
  }

  /**
   * Writes whole pages, bypassing the cache. The pages of LTX files must therefore be written
   * before any commit is applied.
   */
  write(pages: readonly LtxPage[]): void {
    const run = this.#bufferFor(pages.length)
    let count = 0
    for (const [i, { pgno, data }] of pages.entries()) {
      this.#mark(pgno, true)
      run.set(data, count++ * PAGE_BYTES)
      if (count < BATCH_PAGES && pages[i + 1]?.pgno === pgno + 1) continue
      this.#writeAt(pgno - count + 1, run.subarray(0, count * PAGE_BYTES))
      count = 0
    }
  }

  /**
   * Marks these ranges as holes, and all other pages as present. Call it after the LTX files were
   * written, since they store holes as zeros and lack the lock page.
   */
  setHoles(holes: readonly (readonly [number, number])[]): void {
    for (let pgno = 1; pgno <= this.#pageCount; pgno++) this.#mark(pgno, true)
    for (const [start, count] of holes)
      for (let pgno = start; pgno < start + count; pgno++) this.#mark(pgno, false)
  }

  /** Applies an encoded commit, which must have passed `isValidCommit`. */
  applyCommit(commit: Buffer): void {
    this.resize(commit.readUInt32LE(COMMIT_HEADER.pageCount))
    forEachPageRecord(commit, COMMIT_HEADER.bytes, (pgno, at) => {
      const kind = commit.readUInt16LE(at + 4)
      const page = this.#dirty.get(pgno) ?? this.#load(pgno, kind === PAGE_RECORD.delta)
      this.#mark(pgno, kind !== PAGE_RECORD.gone)
      applyPageRecord(commit, at, page)
    })
  }

  /**
   * Whether the page count fits the size that page 1 states. Holes are pages that SQLite has
   * allocated and never written, so they lie within that size. Without this check, a forged page
   * count could make a file of a terabyte from a few bytes.
   */
  hasPlausibleSize(): boolean {
    this.#flush()
    const size = Buffer.alloc(4)
    readSync(this.#fd, size, 0, size.length, HEADER_SIZE_OFFSET)
    return this.#pageCount <= size.readUInt32BE() + this.#written.size * BATCH_PAGES
  }

  /**
   * Completes the file, and returns the XOR of the hashes of its pages. Undefined if a hole is not
   * zeros.
   */
  async checksum(onPages: (count: number) => void): Promise<bigint | undefined> {
    this.#flush()
    ftruncateSync(this.#fd, this.#pageCount * PAGE_BYTES)
    let sum = 0n
    let done = 0
    for (const first of this.#writtenBatches()) {
      for (const { pgno, data } of await this.#readBatch(first, this.#bufferFor(this.#pageCount))) {
        if (this.#has(pgno)) sum ^= await hashPage(pgno, data)
        else if (!ZEROS.equals(data)) return undefined
      }
      const end = Math.min(first - 1 + BATCH_PAGES, this.#pageCount)
      onPages(end - done)
      done = end
    }
    if (done < this.#pageCount) onPages(this.#pageCount - done)
    return sum
  }

  /** Yields all pages except holes, in batches. Call it after `checksum`. */
  async *pages(): AsyncGenerator<Page[]> {
    for (const first of this.#writtenBatches()) {
      const count = Math.min(BATCH_PAGES, this.#pageCount - first + 1)
      const pages: Page[] = []
      for (const page of await this.#readBatch(first, Buffer.allocUnsafe(count * PAGE_BYTES))) {
        if (!this.#has(page.pgno)) continue
        const hash = Buffer.alloc(8)
        hash.writeBigUInt64LE(await hashPage(page.pgno, page.data))
        pages.push({ ...page, hash })
      }
      if (pages.length > 0) yield pages
    }
  }

  /** Removes the remains of deleted rows, as an export does. Call it after `checksum`. */
  async scrub(signal: AbortSignal | undefined): Promise<void> {
    const stored = Buffer.alloc(PAGE_BYTES)
    let storedPgno = 0
    const readPage = (pgno: number): Buffer => {
      if (pgno !== storedPgno) readSync(this.#fd, stored, 0, PAGE_BYTES, (pgno - 1) * PAGE_BYTES)
      storedPgno = pgno
      return stored
    }
    let [pgno, steps] = [0, 0]
    const pause = (): Promise<void> | undefined =>
      ++steps % BATCH_PAGES === 0 ? setImmediate().then(() => throwIfAborted(signal)) : undefined
    let plan!: ScrubPlan
    // A page that is read again is replaced last. Until then, its new content is after the file's end.
    const deferred: number[] = []
    for (const page of scrubPages(this.#pageCount, readPage, (it) => (plan = it))) {
      if (page && plan.isReadAgain(++pgno))
        this.#writeAt(plan.pageCount + deferred.push(pgno), page)
      else if (page && (pgno > this.#pageCount || !readPage(pgno).equals(page))) {
        this.#writeAt(pgno, page)
        storedPgno = 0
      }
      const paused = pause()
      if (paused) await paused
    }
    for (const [i, target] of deferred.entries()) {
      this.#writeAt(target, readPage(plan.pageCount + 1 + i))
      await pause()
    }
    this.#pageCount = plan.pageCount
    ftruncateSync(this.#fd, this.#pageCount * PAGE_BYTES)
  }

  /**
   * Syncs the file. Like an export, it is first set to rollback-journal mode, so that it can be
   * opened on a read-only medium: https://sqlite.org/fileformat2.html#file_format_version_numbers
   */
  async finish(): Promise<void> {
    writeSync(this.#fd, Uint8Array.of(1, 1), 0, 2, 18)
    const file = await open(this.#path, 'r+')
    await syncFile(file).finally(() => file.close())
  }

  [Symbol.dispose](): void {
    closeSync(this.#fd)
  }

  /** Returns a buffer for up to a batch of pages. A cluster may have thousands of tiny databases. */
  #bufferFor(pageCount: number): Buffer {
    const bytes = Math.min(pageCount, BATCH_PAGES) * PAGE_BYTES
    if (this.#run.length < bytes) this.#run = Buffer.allocUnsafe(bytes)
    return this.#run
  }

  #flush(): void {
    for (const [pgno, page] of this.#dirty) this.#writeAt(pgno, page)
    this.#dirty.clear()
  }

  /** Returns the first page number of each written batch, ascending. */
  #writtenBatches(): number[] {
    const firsts = [...this.#written].map((batch) => batch * BATCH_PAGES + 1)
    return firsts.filter((first) => first <= this.#pageCount).toSorted((a, b) => a - b)
  }

  async #readBatch(first: number, buffer: Buffer): Promise<LtxPage[]> {
    const count = Math.min(BATCH_PAGES, this.#pageCount - first + 1)
    const [length, position] = [count * PAGE_BYTES, (first - 1) * PAGE_BYTES]
    const { bytesRead } = await promisify(read)(this.#fd, buffer, 0, length, position)
    buffer.fill(0, bytesRead, length)
    return Array.from({ length: count }, (_, i) => ({
      pgno: first + i,
      data: buffer.subarray(i * PAGE_BYTES, (i + 1) * PAGE_BYTES),
    }))
  }

  #load(pgno: number, needsContent: boolean): Buffer {
    if (this.#dirty.size >= CACHED_PAGES_MAX) this.#flush()
    const page = Buffer.alloc(PAGE_BYTES)
    if (needsContent && this.#has(pgno))
      readSync(this.#fd, page, 0, PAGE_BYTES, (pgno - 1) * PAGE_BYTES)
    this.#dirty.set(pgno, page)
    return page
  }

  /** Writes at most a batch of pages. */
  #writeAt(pgno: number, bytes: Uint8Array): void {
    for (const each of [pgno, pgno + bytes.length / PAGE_BYTES - 1])
      this.#written.add(Math.floor((each - 1) / BATCH_PAGES))
    for (let at = 0; at < bytes.length;)
      at += writeSync(this.#fd, bytes, at, bytes.length - at, (pgno - 1) * PAGE_BYTES + at)
  }

  #has(pgno: number): boolean {
    return ((this.#present[pgno >>> 3] ?? 0) & (1 << (pgno & 7))) !== 0
  }

  #mark(pgno: number, isPresent: boolean): void {
    const [at, bit] = [pgno >>> 3, 1 << (pgno & 7)]
    if (at >= this.#present.length) {
      const grown = new Uint8Array(2 * at)
      grown.set(this.#present)
      this.#present = grown
    }
    this.#present[at] = isPresent ? this.#present[at]! | bit : this.#present[at]! & ~bit
  }
}
