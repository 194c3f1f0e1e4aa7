import { QuorumliteError, type SqlParameters } from '@quorumlite/wire'
import type { StatementInput } from './sql-template.ts'

export interface CallErrorOptions {
  readonly paramsInErrors: boolean
}

/**
 * Returns a copy of `error` for the caller of a statement, with the statement's SQL and a stack
 * trace of the async functions that await the call. Call this in the `catch` block of an async
 * function: V8 can find those functions there, so successful calls need not capture a stack.
 */
export function callError(
  error: unknown,
  { paramsInErrors }: CallErrorOptions,
  statement?: StatementInput,
  params?: SqlParameters,
): unknown {
  if (!(error instanceof QuorumliteError)) return error
  // The error is copied because one error object can fail many calls, for example when the client
  // closes.
  const own = withoutStackTrace(() => error.copy())
  Error.captureStackTrace(own, callError)
  const given = typeof statement === 'string' ? { sql: statement } : statement
  if (typeof given?.sql !== 'string') return own
  return own.setStatement(given.sql, paramsInErrors ? (params ?? given.params) : undefined)
}

/** A stack trace is most of the cost of an error, which adds up when an overload fails many calls. */
function withoutStackTrace<T>(create: () => T): T {
  const limit = Error.stackTraceLimit
  // With --frozen-intrinsics, an assignment would throw.
  Reflect.set(Error, 'stackTraceLimit', 0)
  try {
    return create()
  } finally {
    Reflect.set(Error, 'stackTraceLimit', limit)
  }
}
