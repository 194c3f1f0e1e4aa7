import { QuorumliteError, type SqlParameters } from '@quorumlite/wire'
import type { StatementInput } from './statement.ts'

export interface CallErrorOptions {
  readonly paramsInErrors: boolean
}

/**
 * The error for the caller of a statement: with its SQL, and with a stack of the async functions
 * that await it. To be called in the `catch` of an async function. V8 then finds these functions,
 * so that a call that succeeds does not have to capture a stack.
 */
export function callError(
  error: unknown,
  { paramsInErrors }: CallErrorOptions,
  statement?: StatementInput,
  params?: SqlParameters,
): unknown {
  if (!(error instanceof QuorumliteError)) return error
  // One error can fail many calls, for example when the client closes.
  const own = error.copy()
  Error.captureStackTrace(own, callError)
  const given = typeof statement === 'string' ? { sql: statement } : statement
  if (typeof given?.sql !== 'string') return own
  return own.setStatement(given.sql, paramsInErrors ? (params ?? given.params) : undefined)
}
