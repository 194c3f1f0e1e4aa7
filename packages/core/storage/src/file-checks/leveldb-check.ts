import { readFileSync } from 'node:fs'
import { join } from 'node:path'

import { BLOCK_BYTES, readLevelLog } from '../leveldb/leveldb-log.ts'
import { LiveFiles } from '../leveldb/leveldb-manifest.ts'
import type { FileReader } from './file-reader.ts'

/** A database with more tables than this (about 4 GiB) is listed proportionally less often. */
const TABLES_PER_CHECK = 2_000
/**
 * CURRENT is read until this many checks have found it intact and with the same times, and then only
 * if those change. One check is not enough, because file times can be as coarse as two seconds.
 */
const CURRENT_READS = 3
/** On Windows, LevelDB may preallocate its logs, and truncate them when it closes them. */
const LOGS_ONLY_GROW = process.platform !== 'win32'

/** Checks that the files of an open LevelDB exist. It follows the MANIFEST to know which those are. */
export class LevelCheck {
  readonly #location: string
  readonly #reader: FileReader
  /** The content of the file CURRENT. LevelDB changes it only when it opens the database. */
  readonly #current: Buffer
  readonly #manifestPath: string
  readonly #live = new LiveFiles()
  /** The offset in the MANIFEST up to which `#live` has been updated. */
  #manifestEnd = 0
  #log = { number: 0, size: 0 }
  #checksSinceListing = 0
  #intactCurrent: { version: string | undefined; reads: number } = { version: undefined, reads: 0 }

  constructor(location: string, reader: FileReader) {
    this.#location = location
    this.#reader = reader
    this.#current = readFileSync(join(location, 'CURRENT'))
    this.#manifestPath = join(location, this.#current.toString().trim())
  }

  async findLoss(isFinal: boolean): Promise<string | undefined> {
    const size = await this.#reader.size(this.#manifestPath)
    if (size === undefined) return `${this.#manifestPath} is missing`
    if (size < this.#manifestEnd) return `${this.#manifestPath} was truncated or overwritten`
    await this.#readEdits(size)
    return (
      (await this.#checkCurrent(isFinal)) ??
      (await this.#checkLog()) ??
      (await this.#checkTables(isFinal))
    )
  }

  async #checkCurrent(isFinal: boolean): Promise<string | undefined> {
    const path = join(this.#location, 'CURRENT')
    const version = await this.#reader.version(path)
    const reads = version === this.#intactCurrent.version ? this.#intactCurrent.reads : 0
    if (reads >= CURRENT_READS && version !== undefined && !isFinal) return undefined
    const current = await this.#reader.read(path, 0, this.#current.length)
    if (!current) return `${path} is missing`
    if (!current.equals(this.#current)) return `${path} was overwritten`
    this.#intactCurrent = { version, reads: reads + 1 }
    return undefined
  }

  async #checkLog(): Promise<string | undefined> {
    const number = this.#live.logNumber
    const path = join(this.#location, fileName(number, 'log'))
    const size = await this.#reader.size(path)
    if (size === undefined) {
      const isLive = (await this.#catchUp()) && this.#live.logNumber === number
      return isLive ? `${path} is missing` : undefined
    }
    if (LOGS_ONLY_GROW && number === this.#log.number && size < this.#log.size)
      return `${path} was truncated or overwritten`
    this.#log = { number, size }
    return undefined
  }

  async #checkTables(isFinal: boolean): Promise<string | undefined> {
    const { tableCount } = this.#live
    this.#checksSinceListing += 1
    const isDue = isFinal || this.#checksSinceListing * TABLES_PER_CHECK >= tableCount
    if (tableCount === 0 || !isDue) return undefined
    const names = new Set(await this.#reader.list(this.#location))
    this.#checksSinceListing = 0
    for (const number of this.#live.tableSizes().keys()) {
      const name = fileName(number, 'ldb')
      if (names.has(name) || names.has(fileName(number, 'sst'))) continue
      // A listing can skip files while the directory changes.
      const path = join(this.#location, name)
      if ((await this.#reader.size(path)) !== undefined) continue
      if ((await this.#catchUp()) && this.#live.tableSizes().has(number))
        return `${path} is missing`
    }
    return undefined
  }

  /**
   * Reads the MANIFEST to its end, and returns whether that succeeded. LevelDB deletes a file only
   * after it has written the edit that drops it. So a missing file that is still live after this
   * call was not deleted by LevelDB.
   */
  async #catchUp(): Promise<boolean> {
    const size = await this.#reader.size(this.#manifestPath)
    if (size !== undefined) await this.#readEdits(size)
    return this.#manifestEnd === size
  }

  /** Reads only the new edits, because the MANIFEST grows for as long as the database is open. */
  async #readEdits(size: number): Promise<void> {
    if (size <= this.#manifestEnd) return
    const blockStart = this.#manifestEnd - (this.#manifestEnd % BLOCK_BYTES)
    const bytes = await this.#reader.read(this.#manifestPath, blockStart, size - blockStart)
    if (bytes?.length !== size - blockStart) return
    const { records, corruption } = readLevelLog(bytes, this.#manifestEnd - blockStart)
    for (const record of records) this.#live.apply(record)
    // An edit that is still being written is read again next time.
    this.#manifestEnd = corruption ? blockStart + corruption.offset : size
  }
}

function fileName(number: number, extension: string): string {
  return `${String(number).padStart(6, '0')}.${extension}`
}
