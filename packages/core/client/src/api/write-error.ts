import {
  QuorumliteError,
  type ErrorCode,
  type ErrorDetails,
  type QuorumliteErrorOptions,
} from '@quorumlite/wire'
import type { OperationOptions } from './options.ts'
import type { WriteHandle, WriteOutcome } from './result.ts'

/**
 * What is known about a write. `executed`: it was executed exactly once, and is durable.
 * `not-executed`: it changed nothing and never will. `unknown`: either is possible.
 */
export type KnownOutcome = 'executed' | 'not-executed' | 'unknown'

export interface WriteErrorDetails extends ErrorDetails {
  readonly outcome: KnownOutcome
}

/**
 * Thrown when a write fails for a reason other than a statement error: NOT_EXECUTED, ABORTED,
 * CLOSED, OUTCOME_UNKNOWN, or a result that was not retained or cannot be decoded. `outcome`
 * reports whether the write was executed.
 *
 * @example
 * try {
 *   await db.execute('delete from cart', [], { signal })
 * } catch (error) {
 *   if (!(error instanceof WriteError) || error.outcome !== 'executed') throw error
 * }
 */
export class WriteError extends QuorumliteError {
  declare readonly details: WriteErrorDetails
  /** An own property, so that it survives in the errors to which ORMs copy properties. */
  readonly outcome: KnownOutcome

  constructor(
    code: ErrorCode,
    outcome: KnownOutcome,
    message: string,
    options: QuorumliteErrorOptions = {},
  ) {
    super(code, message, { ...options, details: { ...options.details, outcome } as ErrorDetails })
    this.outcome = outcome
  }
}

/** The error of a transaction that the caller or the client has ended before COMMIT. */
export function rolledBack({ code, message, cause }: QuorumliteError): WriteError {
  return new WriteError(code, 'not-executed', `${message} (the transaction was rolled back)`, {
    cause,
  })
}

/**
 * Thrown when the client could not determine whether a write was executed. While the client is
 * open, call `ask()` to wait for the outcome. To look it up from any process, pass `details` to
 * `client.outcomeOf`.
 *
 * @example
 * try {
 *   await db.execute(sql`insert into payment values (${17})`)
 * } catch (error) {
 *   if (!(error instanceof OutcomeUnknownError)) throw error
 *   const outcome = await error.ask({ timeoutMs: 60_000 })
 *   if (outcome.kind !== 'executed') throw error
 * }
 */
export class OutcomeUnknownError extends WriteError {
  /**
   * Asks the cluster again for the outcome of the write. Without `timeoutMs`, it waits until the
   * outcome is known or the client is closed.
   *
   * @throws QuorumliteError TIMEOUT, ABORTED, CLOSED; SESSION_EXPIRED or NUMBER_TOO_OLD if the
   * cluster has deleted the outcome
   * @example
   * await db.execute('delete from cart').catch(async (error: unknown) => {
   *   if (!(error instanceof OutcomeUnknownError)) throw error
   *   if ((await error.ask()).kind !== 'executed') throw error
   * })
   */
  readonly ask: (options?: OperationOptions) => Promise<WriteOutcome>

  constructor(
    code: 'OUTCOME_UNKNOWN' | 'ABORTED' | 'CLOSED',
    message: string,
    handle: WriteHandle,
    ask: (options?: OperationOptions) => Promise<WriteOutcome>,
    options: QuorumliteErrorOptions = {},
  ) {
    super(code, 'unknown', message, { ...options, details: { ...options.details, ...handle } })
    this.ask = ask
  }
}

/** Whether a write has or may have been committed although its call has failed. */
export function mayBeCommitted(error: unknown): boolean {
  if (!(error instanceof QuorumliteError)) return false
  const { code, details } = error
  const { outcome } = details as { outcome?: string }
  if (outcome !== undefined) return outcome !== 'not-executed'
  return code === 'OUTCOME_UNKNOWN' || code === 'RESULT_NOT_KEPT'
}
