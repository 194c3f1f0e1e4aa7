// Checks an append, and writes it to the journal: as one record, or as several if it is large.

import assert from 'node:assert/strict'

import type { Entry, HardState, Index } from '@quorumlite/raft'

import type { TermRun } from '../journal/journal-record.ts'
import type { Journal } from '../journal/journal.ts'
import type { Superblock } from '../rows/superblock.ts'
import type { AppendWrite } from '../storage-types.ts'
import type { LogRecord } from './log-index.ts'

export interface Appended {
  /** The records that contain entries. */
  readonly records: readonly LogRecord[]
  readonly lastIndex: Index
  /** The number of the last record that was written. */
  readonly journalRecord: number
}

/**
 * Resolves when all entries are durable. A crash may leave only the first records of an append.
 * That is safe, because the entries that they replace conflict with the leader's log and may be
 * lost.
 */
export async function appendToJournal(
  journal: Journal,
  log: { readonly generation: number; readonly lastIndex: Index },
  hardState: HardState,
  entries: readonly Entry[],
): Promise<Appended> {
  const { generation, lastIndex } = log
  const records: LogRecord[] = []
  let appended = { records, lastIndex, journalRecord: 0 }
  for (const chunk of splitBySize(entries, journal.recordBytesMax)) {
    const firstIndex = chunk[0]?.index ?? lastIndex + 1
    const chunkLast = chunk.at(-1)?.index ?? lastIndex
    // After a crash, the log may end with this record, and the commit index must not be beyond the
    // end of the log.
    const commit = Math.min(hardState.commit, chunkLast)
    const written = await journal.append({
      generation,
      hardState: { ...hardState, commit },
      firstIndex,
      entries: chunk,
    })
    const { segment, offset, byteLength, bytes } = written
    appended = { records, lastIndex: chunkLast, journalRecord: written.number }
    if (chunk.length === 0) continue
    const terms = termsOf(chunk)
    records.push({ firstIndex, lastIndex: chunkLast, terms, segment, offset, byteLength, bytes })
  }
  return appended
}

/**
 * Checks invariants of Raft. A failure is a bug in the node; the append must not become durable.
 */
export function assertAppend(
  superblock: Superblock,
  { hardState, entries = [] }: AppendWrite,
): void {
  const known = superblock.hardState
  if (hardState !== undefined) {
    const { term, vote, commit } = hardState
    assert(term >= known.term, 'the term never decreases')
    assert(term > known.term || known.vote === 0 || vote === known.vote, 'one vote in a term')
    assert(commit >= known.commit, 'the commit index never decreases')
    const lastIndex = entries.at(-1)?.index ?? superblock.lastIndex
    assert(commit <= lastIndex, 'the log contains all committed entries')
  }
  const [first] = entries
  if (first === undefined) return
  assert(first.index > known.commit, 'committed entries are never replaced')
  assert(first.index > superblock.compactedIndex, 'compacted entries are never replaced')
  assert(first.index <= superblock.lastIndex + 1, 'the log has no gaps')
  let expected = first.index
  // The loop avoids calling assert() for each entry, which would allocate an array of arguments.
  for (const { index } of entries) if (index !== expected++) assert.fail('entries are consecutive')
}

function termsOf(entries: readonly Entry[]): readonly TermRun[] {
  const terms: TermRun[] = []
  let latest: number | undefined
  for (const { index, term } of entries) {
    if (term === latest) continue
    terms.push({ startIndex: index, term })
    latest = term
  }
  return terms
}

/**
 * Splits entries into chunks of at most `bytesMax` bytes. A larger entry is a chunk of its own.
 * Returns one empty chunk if there are no entries.
 */
function splitBySize(entries: readonly Entry[], bytesMax: number): (readonly Entry[])[] {
  const chunks: (readonly Entry[])[] = []
  let start = 0
  let bytes = 0
  for (let position = 0; position < entries.length; position++) {
    const { data } = entries[position] as Entry
    if (position > start && bytes + data.length > bytesMax) {
      chunks.push(entries.slice(start, position))
      start = position
      bytes = 0
    }
    bytes += data.length
  }
  chunks.push(start === 0 ? entries : entries.slice(start))
  return chunks
}
