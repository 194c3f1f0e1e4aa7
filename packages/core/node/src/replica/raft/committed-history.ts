import type { Entry } from '@quorumlite/raft'
import type { CommittedHistory } from '@quorumlite/wire'
import { decodePayload, type StateMachine } from '../state-machine/state-machine.ts'
import { termStartsAfter } from '../state-machine/term-starts.ts'

export type AppliedHistory = Pick<
  StateMachine,
  'termStarts' | 'appliedIndex' | 'appliedTerm' | 'rules'
>

export interface CommittedLog {
  readonly commit: number
  termAt(index: number): number
  /** Returns no entries if a snapshot has replaced them. */
  entries(first: number, last: number): readonly Entry[]
}

/**
 * Extends the applied history by the committed entries that follow it. On startup, these are all
 * entries since the last checkpoint. Only the first few entries of each term are read.
 */
export function committedHistory(
  applied: AppliedHistory,
  log: CommittedLog,
  commit: number = log.commit,
): CommittedHistory {
  if (!applied.rules.recordsTermStarts) return { index: commit, termStarts: [] }
  let { termStarts, appliedIndex: index, appliedTerm: term } = applied
  for (; index < commit; index++) {
    const next = index + 1
    const isFirstOfTerm = log.termAt(next) !== term
    if (!isFirstOfTerm && termStarts.at(-1)?.timeMs) continue
    const [entry] = log.entries(next, next)
    if (!entry) break
    const timeMs = decodePayload(entry)?.timeMs
    termStarts = termStartsAfter(termStarts, { index: next, isFirstOfTerm, timeMs })
    term = entry.term
  }
  return { index, termStarts }
}
