import {
  decodeRecordedResult,
  encodeRecordedResult,
  ERROR_CODES,
  errorToFailure,
  failureToError,
  isErrorCode,
  QuorumliteError,
  type ErrorCode,
} from '@quorumlite/wire'
import { describe, expect, test } from 'vitest'

describe('error codes', () => {
  test.each(Object.entries(ERROR_CODES))('%s has a hint that is a sentence', (code, { hint }) => {
    expect(code).toMatch(/^[A-Z]+(_[A-Z]+)*$/)
    expect(hint).toMatch(/^[A-Z].*\.$/)
  })

  test('are not found by names of inherited properties', () => {
    expect(isErrorCode('NOT_LEADER')).toBe(true)
    expect(isErrorCode('toString')).toBe(false)
    expect(isErrorCode('')).toBe(false)
  })
})

describe('QuorumliteError', () => {
  test('has the defaults of its code unless options override them', () => {
    const plain = new QuorumliteError('NO_LEADER', 'there is no leader')
    expect(plain).toMatchObject({
      name: 'QuorumliteError',
      code: 'NO_LEADER',
      retryable: true,
      hint: ERROR_CODES.NO_LEADER.hint,
      details: {},
    })
    expect('cause' in plain).toBe(false)
    const cause = new Error('why')
    const own = new QuorumliteError('NO_LEADER', 'x', { retryable: false, hint: 'Wait.', cause })
    expect(own).toMatchObject({ retryable: false, hint: 'Wait.', cause })
  })
})

describe('failures', () => {
  const details = {
    sqliteCode: 2067,
    sqlOffset: 0,
    statementIndex: 0,
    leaderId: 3,
    leaderAddresses: ['/ip4/127.0.0.1/tcp/4001/p2p/x'],
  }

  /** Encodes and decodes an error like the log and the streams. */
  function afterTravel(error: unknown): QuorumliteError {
    const value = errorToFailure(error)
    const result = decodeRecordedResult(encodeRecordedResult({ kind: 'failure', value }))
    if (result.kind !== 'failure') throw new Error(`a failure became ${result.kind}`)
    return failureToError(result.value)
  }

  test.each(Object.keys(ERROR_CODES) as ErrorCode[])(
    'of code %s are decoded to what was encoded',
    (code) => {
      const error = new QuorumliteError(code, 'message', { details })
      const { message, retryable, hint } = error
      expect(afterTravel(error)).toMatchObject({ code, message, retryable, hint, details })
    },
  )

  test('distinguish an index or offset of 0 from none', () => {
    expect(afterTravel(new QuorumliteError('SQL_ERROR', 'x', { details })).details).toEqual(details)
    expect(afterTravel(new QuorumliteError('SQL_ERROR', 'x')).details).toEqual({})
  })

  test('keep `retryable` of the error, not the default of the code', () => {
    expect(afterTravel(new QuorumliteError('TIMEOUT', 'x', { retryable: false })).retryable).toBe(
      false,
    )
  })

  test('of a newer version become INTERNAL and keep their name', () => {
    const failure = { ...errorToFailure(new QuorumliteError('STALE', 'old')), code: 'FROM_2030' }
    expect(failureToError(failure)).toMatchObject({
      code: 'INTERNAL',
      message: 'FROM_2030: old',
      retryable: true,
    })
  })

  test.each([
    [new TypeError('a bug'), 'a bug'],
    ['text', 'text'],
    [undefined, 'undefined'],
  ])('of other thrown values are INTERNAL with their message', (thrown, message) => {
    expect(afterTravel(thrown)).toMatchObject({ code: 'INTERNAL', message, retryable: false })
  })
})

test('a merged code is read from its former names, and sent under one of them', () => {
  const sent = errorToFailure(new QuorumliteError('NOT_FOUND', 'there is no token 7'))
  expect(sent.code).toBe('GRANT_NOT_FOUND')
  for (const code of [sent.code, 'TOKEN_NOT_FOUND']) {
    const received = failureToError({ ...sent, code })
    expect(received).toMatchObject({ code: 'NOT_FOUND', message: 'there is no token 7' })
  }
})
