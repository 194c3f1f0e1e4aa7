// The index of the log in memory: the location of each record, the terms, and the bytes of
// recent records. Reads of terms, and of entries for followers that keep up, do not access the
// disk.

import assert from 'node:assert/strict'

import type { Index, Term } from '@quorumlite/raft'
import { FREED_BYTES_MIN, freeBuffer } from '@quorumlite/runtime'

import type { RecordLocation, TermRun } from '../journal/journal-record.ts'

/**
 * Cached records are evicted when they exceed both of these limits, even if the configured cache is
 * larger. Followers that keep up need only a few records. Buffers that survive two collections of
 * V8's young generation move to the old one, so a larger cache would cause a full collection each
 * second on a busy node. The limit on records keeps the fragments of a large transaction, which are
 * few and are sent soon.
 */
const RECENT_BYTES_MAX = 256 * 1024
const RECENT_RECORDS_MAX = 8

/** A journal record that contains entries of this log. */
export interface LogRecord extends RecordLocation {
  readonly firstIndex: Index
  readonly lastIndex: Index
  readonly terms: readonly TermRun[]
  /**
   * The encoded record, or undefined if it is not in memory. `push` takes ownership of the bytes,
   * and frees them later.
   */
  readonly bytes: Uint8Array | undefined
}

/** The location of a record, and the range of its entries that belong to the log. */
export interface LogRecordLocation extends RecordLocation {
  readonly firstIndex: Index
  readonly lastIndex: Index
}

interface IndexedRecord extends RecordLocation {
  readonly firstIndex: Index
  /**
   * The encoded record, or undefined after its eviction. It is not kept decoded, because many small
   * objects would burden the garbage collector.
   */
  bytes: Uint8Array | undefined
}

export class LogIndex {
  readonly #cacheBytesMax: number
  #records: IndexedRecord[] = []
  #terms: TermRun[]
  #compactedIndex: Index
  #lastIndex: Index
  #cacheBytes = 0
  /** The position in `#records` of the first record that is not evicted. */
  #cachedFrom = 0

  constructor(compactedIndex: Index, compactedTerm: Term, cacheBytesMax: number) {
    this.#compactedIndex = compactedIndex
    this.#lastIndex = compactedIndex
    this.#terms = [{ startIndex: compactedIndex, term: compactedTerm }]
    this.#cacheBytesMax = cacheBytesMax
  }

  get firstIndex(): Index {
    return this.#compactedIndex + 1
  }

  get lastIndex(): Index {
    return this.#lastIndex
  }

  /** The first journal segment that contains entries; undefined if the log is empty. */
  get firstSegment(): number | undefined {
    return this.#records[0]?.segment
  }

  /** Returns the term of an entry. Requires `firstIndex - 1 <= index <= lastIndex`. */
  term(index: Index): Term {
    assert(index >= this.#compactedIndex && index <= this.#lastIndex, 'the log contains the index')
    return (this.#terms[this.#runAt(index)] as TermRun).term
  }

  /**
   * Adds a record at the end. The first record may begin before `firstIndex`, if the log was
   * compacted up to the middle of that record.
   */
  push(record: LogRecord): void {
    const { firstIndex, lastIndex, terms, segment, offset, byteLength, bytes } = record
    assert(
      this.#records.length === 0
        ? firstIndex <= this.firstIndex && lastIndex >= this.firstIndex
        : firstIndex === this.#lastIndex + 1,
      'records are consecutive',
    )
    let { term: latest } = this.#terms.at(-1) as TermRun
    for (const [i, { startIndex, term }] of terms.entries()) {
      const endIndex = (terms[i + 1]?.startIndex ?? lastIndex + 1) - 1
      if (endIndex <= this.#compactedIndex || startIndex > lastIndex || term === latest) continue
      assert(term > latest, 'terms never decrease along the log')
      this.#terms.push({ startIndex: Math.max(startIndex, this.firstIndex), term })
      latest = term
    }
    this.#records.push({ firstIndex, segment, offset, byteLength, bytes })
    this.#lastIndex = lastIndex
    if (bytes !== undefined) this.#cacheBytes += byteLength
    this.#evict()
  }

  /** The record that contains `index`. */
  locate(index: Index): LogRecordLocation {
    return this.#locationAt(this.#positionOf(index))
  }

  /** Implements ReplicaStorage.indexBeforeBytes. */
  indexBeforeBytes(bytesMax: number, index: Index): Index {
    if (index <= this.#compactedIndex) return this.#compactedIndex
    let bytes = 0
    for (let i = this.#positionOf(index); i >= 0; i--) {
      bytes += (this.#records[i] as IndexedRecord).byteLength
      if (bytes > bytesMax) return Math.min(index, this.#locationAt(i).lastIndex)
    }
    return this.#compactedIndex
  }

  /**
   * Returns the bytes of the record that contains `firstIndex`, if they are in memory. The returned
   * bytes stay valid after the record is evicted.
   */
  cached(firstIndex: Index): Uint8Array | undefined {
    const { bytes } = this.#records[this.#positionOf(firstIndex)] as IndexedRecord
    // A large record is copied, because its buffer is freed at its eviction. The copy is
    // short-lived, and so cheap to collect.
    return bytes && bytes.length >= FREED_BYTES_MIN ? new Uint8Array(bytes) : bytes
  }

  /** Removes the entries from `index` on. A record that also contains earlier entries stays. */
  truncate(index: Index): void {
    assert(index > this.#compactedIndex, 'compacted entries are never replaced')
    if (index > this.#lastIndex) return
    const position = this.#positionOf(index)
    const isCut = (this.#records[position] as IndexedRecord).firstIndex < index
    for (const record of this.#records.splice(isCut ? position + 1 : position))
      this.#uncache(record)
    this.#cachedFrom = Math.min(this.#cachedFrom, this.#records.length)
    this.#lastIndex = index - 1
    while ((this.#terms.at(-1) as TermRun).startIndex > this.#lastIndex) this.#terms.pop()
    // The remaining record may contain only compacted entries.
    if (this.#lastIndex === this.#compactedIndex) this.#drop(this.#records.length)
  }

  /** Removes the entries up to and including `index`. */
  compact(index: Index): void {
    assert(index >= this.#compactedIndex && index <= this.#lastIndex, 'compaction stays in the log')
    const term = this.term(index)
    const run = this.#runAt(index)
    this.#drop(index === this.#lastIndex ? this.#records.length : this.#positionOf(index + 1))
    this.#terms = [{ startIndex: index, term }, ...this.#terms.slice(run + 1)]
    this.#compactedIndex = index
  }

  /** Removes the first `count` records. */
  #drop(count: number): void {
    for (const record of this.#records.splice(0, count)) this.#uncache(record)
    this.#cachedFrom = Math.max(0, this.#cachedFrom - count)
  }

  #evict(): void {
    // The last record always stays, because it is about to be sent to the followers.
    while (this.#isFull && this.#cachedFrom < this.#records.length - 1) {
      this.#uncache(this.#records[this.#cachedFrom] as IndexedRecord)
      this.#cachedFrom += 1
    }
  }

  #uncache(record: IndexedRecord): void {
    if (record.bytes === undefined) return
    this.#cacheBytes -= record.byteLength
    freeBuffer(record.bytes)
    record.bytes = undefined
  }

  get #isFull(): boolean {
    const records = this.#records.length - this.#cachedFrom
    const isLong = this.#cacheBytes > RECENT_BYTES_MAX && records > RECENT_RECORDS_MAX
    return isLong || this.#cacheBytes > this.#cacheBytesMax
  }

  #locationAt(position: number): LogRecordLocation {
    const { firstIndex, segment, offset, byteLength } = this.#records[position] as IndexedRecord
    const next = this.#records[position + 1]
    const lastIndex = next ? next.firstIndex - 1 : this.#lastIndex
    return { firstIndex, lastIndex, segment, offset, byteLength }
  }

  #positionOf(index: Index): number {
    assert(index <= this.#lastIndex, 'the log contains the index')
    return lastAtOrBefore(this.#records, (record) => record.firstIndex, index)
  }

  #runAt(index: Index): number {
    return lastAtOrBefore(this.#terms, (run) => run.startIndex, index)
  }
}

/**
 * Position of the last item whose number is at most `limit`. The items are sorted, and the first
 * one qualifies.
 */
function lastAtOrBefore<T>(
  items: readonly T[],
  numberOf: (item: T) => number,
  limit: number,
): number {
  let low = 0
  let high = items.length - 1
  assert(high >= 0 && numberOf(items[0] as T) <= limit, 'an item qualifies')
  while (low < high) {
    const middle = (low + high + 1) >>> 1
    if (numberOf(items[middle] as T) <= limit) low = middle
    else high = middle - 1
  }
  return low
}
