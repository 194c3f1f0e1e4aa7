// Turns failures into values, for tests that inspect an error or compare several outcomes.

import { QuorumliteError } from '@quorumlite/wire'

/** Returns `ok`, the code of a `QuorumliteError`, or the message of any other error. */
export function codeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'ok',
    (error: Error) => (error instanceof QuorumliteError ? error.code : error.message),
  )
}

/** Returns the error of a call, or undefined if it succeeds. */
export function errorOf(call: Promise<unknown>): Promise<QuorumliteError | undefined> {
  return call.then(
    () => undefined,
    (error: QuorumliteError) => error,
  )
}

/** Returns the error of a call. @throws Error if the call succeeds */
export function rejectionOf<E = QuorumliteError>(call: Promise<unknown>): Promise<E> {
  return call.then(
    () => Promise.reject(new Error('the call was expected to fail')),
    (error: E) => error,
  )
}

/** Returns what a synchronous call throws. @throws Error if the call succeeds */
export function thrownBy<E = QuorumliteError>(call: () => unknown): E {
  try {
    call()
  } catch (error) {
    return error as E
  }
  throw new Error('nothing was thrown')
}
