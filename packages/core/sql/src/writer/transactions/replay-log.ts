// The loop with which the leader runs logged statements again, for a transaction from the thread of
// an application (run-logs.ts) and for a concurrent one (concurrent-log.ts).

import {
  type Failure,
  hasSameOutcome,
  type LoggedStatement,
  type Statement,
} from '@quorumlite/wire'
import type { StepOutcome } from './transaction-statements.ts'

/** A statement that has had another outcome than its log says. */
interface Difference {
  readonly index: number
  /** Set if the statement has failed this time. */
  readonly failure: Failure | undefined
}

/** Runs the statements with `step`, up to the first one that has another outcome. */
export function replayLog(
  log: readonly LoggedStatement[],
  step: (statement: Statement) => StepOutcome,
): Difference | undefined {
  for (const [index, logged] of log.entries()) {
    const again = step(logged.statement)
    if ('result' in again) {
      if (!hasSameOutcome(logged, again.result)) return { index, failure: undefined }
    } else if (again.endsTransaction || !hasSameOutcome(logged, again.failure)) {
      return { index, failure: again.failure }
    }
  }
  return undefined
}
