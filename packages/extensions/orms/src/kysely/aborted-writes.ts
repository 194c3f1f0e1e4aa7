// When a query's signal aborts, Kysely throws the signal's reason without waiting for the dialect. A
// write that was sent may be committed all the same, so the reason gets the fields that say so.

import { OutcomeUnknownError, type WriteOutcome } from '@quorumlite/client'
import { mayBeCommitted } from '@quorumlite/client/internal'
import { nextTurn, onAbort, systemClock } from '@quorumlite/runtime'
import { withOutcome } from '../shared/with-outcome.ts'

/**
 * If the signal aborts during the write, gives its reason the outcome `unknown`, which holds for all
 * queries that share the signal. If only one write is interrupted, the reason can `ask` for more.
 */
export function markAbortReason(write: Promise<unknown>, signal: AbortSignal): void {
  const listener = onAbort(signal, () => {
    const reason = Object(withOutcome(signal.reason, 'unknown')) as object
    Reflect.set(reason, 'ask', 'ask' in reason ? undefined : askFor(write))
  })
  // Kysely still throws the reason in the ticks after the write, while it passes the result on.
  void Promise.allSettled([write])
    .then(() => nextTurn(systemClock))
    .then(() => listener[Symbol.dispose]())
}

function askFor(write: Promise<unknown>): OutcomeUnknownError['ask'] {
  const executed: WriteOutcome = { kind: 'executed', results: undefined }
  return (options) =>
    write.then(
      () => executed,
      (error: unknown) => {
        if (error instanceof OutcomeUnknownError) return error.ask(options)
        return mayBeCommitted(error) ? executed : { kind: 'not-executed' }
      },
    )
}
