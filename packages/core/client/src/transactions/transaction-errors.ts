// Tells apart the errors that end a transaction, and those after which it can run again.

import { type ErrorCode, QuorumliteError } from '@quorumlite/wire'
import assert from 'node:assert'
import { WriteError } from '../api/write-error.ts'

/** These codes mean that the node has ended this transaction. */
export const END_CODES: ReadonlySet<ErrorCode> = new Set([
  'CANCELLED',
  'TRANSACTION_CONFLICT',
  'TRANSACTION_LOST',
  'TRANSACTION_ROLLED_BACK',
  'TRANSACTION_TIMEOUT',
])

/** With these errors a node ends all of its transactions. A closed connection is UNAVAILABLE. */
export const LOSS_CODES: ReadonlySet<ErrorCode> = new Set([
  'NOT_LEADER',
  'NO_LEADER',
  'NODE_FAILED',
  'DIVERGED',
  'CLOSED',
  'UNAVAILABLE',
])

/** Whether a cluster failure ended the transaction, and it definitely did not commit. */
export function isLoss(error: QuorumliteError): boolean {
  if (error instanceof WriteError && error.outcome !== 'not-executed') return false
  return error.code === 'TRANSACTION_LOST' || LOSS_CODES.has(error.code)
}

/** `why` says why the transaction could not run again, if the driver has tried that. */
export function lost(cause: unknown, why?: string): QuorumliteError {
  if (cause instanceof WriteError && cause.code === 'TRANSACTION_LOST')
    return why ? lost(cause.cause, why) : cause
  const reasons = [cause instanceof Error && cause.message, why].filter(Boolean).join('; ')
  const message = `the transaction was lost and nothing was committed${reasons && `: ${reasons}`}`
  return new WriteError('TRANSACTION_LOST', 'not-executed', message, { cause })
}

/**
 * Whether the error of a transaction's function may result from the data that it has read. False
 * for errors of the driver and the cluster, even if a tool has wrapped them.
 */
export function mayDependOnData(error: unknown): boolean {
  const own = unwrap(error)
  if (!own) return true
  return own.details.sqliteCode !== undefined || own.code === 'TRANSACTION_ROLLED_BACK'
}

/** The error of the driver that `error` is, or that a tool has wrapped in it. */
export function unwrap(error: unknown): QuorumliteError | undefined {
  const own = error instanceof QuorumliteError ? error : error instanceof Error && error.cause
  return own instanceof QuorumliteError ? own : undefined
}

export function toReason(error: unknown): QuorumliteError {
  if (error instanceof QuorumliteError) return error
  return new QuorumliteError('CLOSED', 'the transaction has ended: its callback threw an error', {
    cause: error,
  })
}

export function toQuorumliteError(error: unknown): QuorumliteError {
  assert(error instanceof QuorumliteError, error instanceof Error ? error : String(error))
  return error
}

export function timedOut(durationMs: number): QuorumliteError {
  const message = `the transaction timed out after ${durationMs} ms and was rolled back`
  return new QuorumliteError('TRANSACTION_TIMEOUT', message)
}
