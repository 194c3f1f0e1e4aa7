import { errorToFailure, QuorumliteError } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { SECRET_HOLDER } from '../../../../packages/core/node/src/server/access/login-identity.ts'
import { redact } from '../../../../packages/core/node/src/server/access/redact-response.ts'

test('the error of a corrupted node does not name another database to a tenant', () => {
  const value = errorToFailure(new QuorumliteError('DIVERGED', "page 2 of 'bank' is corrupt"))
  const tenant = { id: 7, name: 'app', grants: new Map([['shop', 'admin' as const]]) }
  const redacted = redact({ kind: 'failure', value }, tenant)
  expect(redacted.value).toMatchObject({ code: 'DIVERGED', retryable: true })
  expect(JSON.stringify(redacted)).not.toContain('bank')
  expect(redact({ kind: 'failure', value }, SECRET_HOLDER).value).toBe(value)
})
