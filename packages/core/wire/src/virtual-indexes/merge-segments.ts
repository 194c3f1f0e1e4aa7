// A full-text index consists of immutable segments. A deletion adds entries to a new segment, which
// hide those of older segments, so both keep the words of the deleted row until they are merged.

import { DamagedFile, type Int64 } from './bytes.ts'

/** Reads the entries of a segment, which are ordered by term and then by rowid. */
export interface SegmentCursor {
  /** One character for each byte. Undefined after the last entry. */
  readonly term: string | undefined
  readonly rowid: Int64
  readonly isDeleted: boolean
  /** The entry's position list is in these bytes, from `start` to `end`. */
  readonly bytes: Buffer
  readonly start: number
  readonly end: number
  next(): void
}

export interface SegmentWriter {
  addTerm(term: string): void
  /** Adds an entry to the last term. */
  addEntry(entry: SegmentCursor): void
}

const ENTRIES_PER_STEP = 128

/**
 * Writes the newest entry of each term and rowid, unless it is deleted.
 *
 * @param cursors the segments from the newest to the oldest, each at its first entry
 */
export function* mergeSegments(
  cursors: readonly SegmentCursor[],
  writer: SegmentWriter,
  isDescending: boolean,
): Generator<undefined, void, undefined> {
  let work = 0
  for (let previous: string | undefined; ;) {
    let term: string | undefined
    for (const each of cursors)
      if (each.term !== undefined && (term === undefined || each.term < term)) term = each.term
    if (term === undefined) return
    if (previous !== undefined && term <= previous) throw new DamagedFile()
    previous = term
    let current = cursors.filter((each) => each.term === term)
    for (let hasTerm = false; current.length > 0;) {
      let first = current[0]!
      for (const each of current)
        if (isDescending ? each.rowid > first.rowid : each.rowid < first.rowid) first = each
      if (!first.isDeleted) {
        if (!hasTerm) writer.addTerm(term)
        hasTerm = true
        writer.addEntry(first)
      }
      const { rowid } = first
      let hasEnded = false
      for (const each of current) {
        if (each.rowid !== rowid) continue
        each.next()
        hasEnded ||= each.term !== term
      }
      if (hasEnded) current = current.filter((each) => each.term === term)
      if (++work % ENTRIES_PER_STEP === 0) yield
    }
  }
}

export function commonPrefixLength(a: string, b: string): number {
  let length = 0
  while (length < a.length && a[length] === b[length]) length++
  return length
}
