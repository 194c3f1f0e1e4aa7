// Encodes the log entries with which the leader commits an executed write.

import {
  encodeEntryPayload,
  type AdoptDraft,
  type RequestOutcome,
  type TableList,
} from '@quorumlite/wire'

/** A commit without its pages. */
export interface CommitEntry extends RequestOutcome {
  readonly logClockMs: number
  readonly timeMs: number
  readonly database: number
  readonly term: number
  readonly baseSequence: number
  readonly tables: TableList
  /** Results of further requests that ran in the same transaction. */
  readonly others: readonly RequestOutcome[]
}

interface Fragments {
  /** The number of fragments that precede the entry; 0 if the entry holds the whole commit. */
  readonly fragments: number
  /** Identifies the fragments of the commit. The id is unique within the term. */
  readonly commitId: number
}

const NOT_FRAGMENTED: Fragments = { fragments: 0, commitId: 0 }

/**
 * Encodes the entry for a commit. `pages` is the whole commit or, if the commit is fragmented, the
 * header that completes its fragments.
 */
export function encodeCommit(
  entry: CommitEntry,
  pages: Uint8Array,
  { fragments, commitId }: Fragments = NOT_FRAGMENTED,
): Uint8Array {
  const { logClockMs, timeMs, database, term, request, result, count } = entry
  const { baseSequence, tables, others } = entry
  const answer = { request, result, count }
  const commit = { ...answer, database, term, baseSequence, pages, tables, fragments, commitId }
  const body =
    others.length > 0
      ? ({ kind: 'groupCommit', value: { commit, others } } as const)
      : ({ kind: 'commit', value: commit } as const)
  return encodeEntryPayload({ logClockMs, timeMs, body })
}

/** Encodes the entry by which a database adopts a complete draft. */
export function encodeAdoption(
  { logClockMs, timeMs, request, result }: CommitEntry,
  draft: Omit<AdoptDraft, 'request' | 'result'>,
): Uint8Array {
  const value = { ...draft, request, result }
  return encodeEntryPayload({ logClockMs, timeMs, body: { kind: 'adoptDraft', value } })
}
