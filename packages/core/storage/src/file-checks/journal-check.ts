import { join } from 'node:path'

import { segmentFileName } from '../journal/directory-files.ts'
import { hasValidHeaders, segmentSeed } from '../journal/journal-record.ts'
import type { Journal, JournalTail } from '../journal/journal.ts'
import type { FileReader } from './file-reader.ts'

/** Limits the cost of a check on a busy node. */
const READ_BYTES_MAX = 256 * 1024

/** Checks that all segments of an open journal exist, and that its recent records are in them. */
export class JournalCheck {
  readonly #location: string
  readonly #reader: FileReader
  readonly #journal: Journal
  readonly #storageId: string
  #checked: JournalTail

  constructor(location: string, reader: FileReader, journal: Journal, storageId: string) {
    this.#location = location
    this.#reader = reader
    this.#journal = journal
    this.#storageId = storageId
    this.#checked = journal.tail
  }

  async findLoss(): Promise<string | undefined> {
    if (this.#journal.damage) return undefined
    return (await this.#findMissingSegment()) ?? (await this.#findMissingRecords())
  }

  async #findMissingSegment(): Promise<string | undefined> {
    const { first, last } = this.#journal.range
    const names = new Set(await this.#reader.list(this.#location))
    for (let segment = first; segment <= last; segment++) {
      if (names.has(segmentFileName(segment))) continue
      // A listing can skip files while the directory changes.
      const path = this.#pathOf(segment)
      const isMissing = (await this.#reader.size(path)) === undefined
      if (isMissing && !this.#isTrimmed(segment)) return `${path} is missing`
    }
    return undefined
  }

  /**
   * Reads on from the previous check. The newest record alone would prove nothing: if the file was
   * overwritten in place, later appends still reach it, after a hole.
   */
  async #findMissingRecords(): Promise<string | undefined> {
    const { tail } = this.#journal
    const { segment, end } = tail
    const start = segment === this.#checked.segment ? this.#checked.start : 0
    const length = Math.min(end - start, READ_BYTES_MAX)
    const path = this.#pathOf(segment)
    const bytes = await this.#reader.read(path, start, length)
    const seed = segmentSeed(this.#storageId, segment)
    const isIntact = bytes?.length === length && hasValidHeaders(bytes, seed)
    if (!isIntact && !this.#isTrimmed(segment)) return `${path} was truncated or overwritten`
    this.#checked = tail
    return undefined
  }

  /** The journal itself may have deleted or reused the segment during the check. */
  #isTrimmed(segment: number): boolean {
    return segment < this.#journal.range.first
  }

  #pathOf(segment: number): string {
    return join(this.#location, segmentFileName(segment))
  }
}
