// Reconstructs the log and hard state from the superblock and the records of the
// journal.

import type { HardState, Index } from '@quorumlite/raft'

import { corrupted } from '../errors.ts'
import type { FoundRecord, RecordLocation } from '../journal/journal-record.ts'
import type { Superblock } from '../rows/superblock.ts'
import { type LogRecord, LogIndex } from './log-index.ts'

export class LogReplay {
  readonly #superblock: Superblock
  /**
   * The records that have valid entries. The entries of a record are valid up to the first index of
   * the next record.
   */
  readonly #records: LogRecord[] = []
  #hardState: HardState
  #lastIndex: Index
  #journalRecord: number

  constructor(superblock: Superblock) {
    this.#superblock = superblock
    this.#hardState = superblock.hardState
    this.#lastIndex = superblock.lastIndex
    this.#journalRecord = superblock.journalRecord
  }

  /** Adds a record. Records have to be added in the order of the journal. */
  add(record: FoundRecord, location: RecordLocation): void {
    // A snapshot replaced the log that the record belongs to.
    if (record.generation !== this.#superblock.logGeneration) return
    const { firstIndex, lastIndex, terms } = record
    while ((this.#records.at(-1)?.firstIndex ?? -1) >= firstIndex) this.#records.pop()
    if (lastIndex >= firstIndex) {
      this.#records.push({ ...location, firstIndex, lastIndex, terms, bytes: undefined })
    }
    if (record.number <= this.#superblock.journalRecord) return
    this.#hardState = record.hardState
    this.#lastIndex = lastIndex
    this.#journalRecord = record.number
  }

  /**
   * Returns the recovered log and superblock. Throws STORAGE_DAMAGED if entries are missing between
   * the compacted index and the last index.
   */
  finish(cacheBytesMax: number): {
    readonly superblock: Superblock
    readonly log: LogIndex
  } {
    const { compactedIndex, compactedTerm } = this.#superblock
    const log = new LogIndex(compactedIndex, compactedTerm, cacheBytesMax)
    for (const [i, record] of this.#records.entries()) {
      const nextIndex = this.#records[i + 1]?.firstIndex ?? this.#lastIndex + 1
      const lastIndex = Math.min(record.lastIndex, nextIndex - 1)
      if (lastIndex <= compactedIndex) continue
      if (record.firstIndex > log.lastIndex + 1) throw this.#missing(log.lastIndex + 1)
      log.push({ ...record, lastIndex })
    }
    if (log.lastIndex !== this.#lastIndex) throw this.#missing(log.lastIndex + 1)
    const superblock = {
      ...this.#superblock,
      hardState: this.#hardState,
      lastIndex: this.#lastIndex,
      journalRecord: this.#journalRecord,
    }
    return { superblock, log }
  }

  #missing(index: Index): Error {
    return corrupted('the log', `entry ${index} is missing`)
  }
}
