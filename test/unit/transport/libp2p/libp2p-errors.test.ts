import { expect, test } from 'vitest'
import { DialError } from '../../../../packages/core/transport/src/dial-error.ts'
import { toDialError } from '../../../../packages/core/transport/src/libp2p/libp2p-errors.ts'

// A refusal counts as proof that a process is gone, so one refusal among several is not enough.
test.each([
  [['ECONNREFUSED', 'ECONNREFUSED'], 'REFUSED'],
  [['ECONNREFUSED', 'ETIMEDOUT'], 'TIMEOUT'],
  [['EHOSTUNREACH', 'ECONNREFUSED'], 'UNREACHABLE'],
] as const)('a name whose addresses fail with %j is %s', (codes, failure) => {
  const error = new AggregateError(codes.map((code) => Object.assign(new Error(code), { code })))
  const attempt = { address: 'db:4100', protocol: '/test', timedOut: false }
  expect(toDialError(error, attempt)).toEqual(new DialError(failure, 'db:4100', '/test', error))
})
