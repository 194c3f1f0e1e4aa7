// Reads the durable log.

import assert from 'node:assert/strict'

import {
  type Entry,
  type Index,
  type Term,
  CompactedError,
  UnavailableError,
} from '@quorumlite/raft'

import { readEntries } from '../journal/journal-record.ts'
import type { Journal } from '../journal/journal.ts'
import type { LogIndex, LogRecord, LogRecordLocation } from './log-index.ts'

export class DurableLog {
  readonly #journal: Pick<Journal, 'readSync'>
  readonly #index: LogIndex
  /**
   * The record that was read last. A follower that is far behind reads one record in several steps.
   */
  #lastRead:
    | { readonly location: LogRecordLocation; readonly entries: readonly Entry[] }
    | undefined

  constructor(journal: Pick<Journal, 'readSync'>, index: LogIndex) {
    this.#journal = journal
    this.#index = index
  }

  get firstIndex(): Index {
    return this.#index.firstIndex
  }

  get lastIndex(): Index {
    return this.#index.lastIndex
  }

  /** The first journal segment that contains entries; undefined if the log is empty. */
  get firstSegment(): number | undefined {
    return this.#index.firstSegment
  }

  term(index: Index): Term {
    if (index < this.firstIndex - 1) throw new CompactedError(index, this.firstIndex)
    if (index > this.lastIndex) throw new UnavailableError(index, this.lastIndex)
    return this.#index.term(index)
  }

  indexBeforeBytes(bytesMax: number, index: Index): Index {
    return this.#index.indexBeforeBytes(bytesMax, index)
  }

  entries(lo: Index, hi: Index, maxBytes: number): readonly Entry[] {
    assert(lo <= hi, 'the range is in order')
    if (lo < this.firstIndex) throw new CompactedError(lo, this.firstIndex)
    if (hi > this.lastIndex + 1) throw new UnavailableError(hi - 1, this.lastIndex)
    const found: Entry[] = []
    let bytes = 0
    for (let next = lo; next < hi;) {
      for (const entry of this.#read(this.#index.locate(next))) {
        if (entry.index < next) continue
        if (entry.index >= hi) return found
        bytes += entry.data.length
        if (bytes > maxBytes && found.length > 0) return found
        found.push(entry)
      }
      next = lo + found.length
    }
    return found
  }

  /** Adds durable records. They replace all entries from the index of their first one on. */
  replace(records: readonly LogRecord[]): void {
    this.#lastRead = undefined
    this.#index.truncate((records[0] as LogRecord).firstIndex)
    for (const record of records) this.#index.push(record)
  }

  /** Removes entries up to and including `throughIndex`. */
  compact(throughIndex: Index): void {
    this.#lastRead = undefined
    this.#index.compact(throughIndex)
  }

  #read(location: LogRecordLocation): readonly Entry[] {
    const last = this.#lastRead
    if (last?.location.segment === location.segment && last.location.offset === location.offset) {
      return last.entries
    }
    const bytes = this.#index.cached(location.firstIndex) ?? this.#journal.readSync(location)
    const entries = readEntries(bytes, location.lastIndex)
    this.#lastRead = { location, entries }
    return entries
  }
}
