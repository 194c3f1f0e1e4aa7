import type { Journal } from './journal.ts'

export interface Verdict {
  readonly text: string
  readonly exitCode: number
}

/** Judges a run that has ended. It passes only if it has run to its end, and has checked something. */
export function judge(journal: Journal, isInterrupted: boolean): Verdict {
  const failed = { text: 'FAILED', exitCode: 1 }
  if (journal.violations.length > 0) return failed
  if (isInterrupted) return { text: 'Interrupted, with no violation so far', exitCode: 130 }
  if (journal.counts['transactions checked']) return { text: 'Passed', exitCode: 0 }
  journal.violate('no transaction was checked: raise --minutes or --rate')
  return failed
}
