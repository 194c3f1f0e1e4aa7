import { errorToFailure, type NodeStatus, QuorumliteError } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { allowing } from '../../../../packages/core/node/src/server/access/field-allowlist.ts'
import { SECRET_HOLDER } from '../../../../packages/core/node/src/server/access/login-identity.ts'
import { redact } from '../../../../packages/core/node/src/server/access/redact-response.ts'

const tenant = {
  id: 7,
  name: 'app',
  grants: new Map([['shop', 'admin' as const]]),
  tableGrants: new Map(),
  revocations: new Map(),
  audit: false,
}

test('the error of a corrupted node does not name another database to a tenant', () => {
  const value = errorToFailure(new QuorumliteError('DIVERGED', "page 2 of 'bank' is corrupt"))
  const redacted = redact({ kind: 'failure', value }, tenant)
  expect(redacted.value).toMatchObject({ code: 'DIVERGED', retryable: true })
  expect(JSON.stringify(redacted)).not.toContain('bank')
  expect(redact({ kind: 'failure', value }, SECRET_HOLDER).value).toBe(value)
})

/** Redacts a status that has only some of its fields, or fields that no release has yet. */
function redactStatus(fields: object): unknown {
  return redact({ kind: 'status', value: fields as NodeStatus }, tenant).value
}

test('a tenant does not see status fields that are not on the allowlist, at any depth', () => {
  const added = { added: 'bank' }
  const status = {
    ...added,
    term: 3,
    members: [{ ...added, nodeId: 1 }],
    integrity: { ...added, lastRepair: { ...added, from: 'disk' } },
    databases: [{ ...added, name: 'shop', placement: { ...added, state: 'active' } }],
  }
  expect(redactStatus(status)).toStrictEqual({
    term: 3,
    members: [{ nodeId: 1 }],
    integrity: { lastRepair: { from: 'disk' } },
    databases: [{ name: 'shop', placement: { state: 'active' } }],
  })
})

test('a tenant sees that there are problems, but not other databases, paths or backup locations', () => {
  const redacted = redactStatus({
    databases: [{ name: 'bank' }, { name: 'shop', placement: { copyOf: 'bank', reason: 'bank' } }],
    failure: "page 2 of 'bank' is corrupt",
    integrity: { outOfService: "page 2 of 'bank' is corrupt" },
    setAside: ['/srv/bank/set-aside-1'],
    conflicts: ['the log in /srv/bank/set-aside-1 has diverged'],
    archiveCheck: { error: 'cannot write to s3://bank' },
    fleet: {
      observations: { missing: ['bank'] },
      config: { globals: ['bank', 'shop'], clusters: [{ obstacle: 'cannot write to s3://bank' }] },
    },
  })
  expect(JSON.stringify(redacted)).not.toContain('bank')
  const text: unknown = expect.stringMatching(/\w/)
  expect(redacted).toMatchObject({
    databases: [{ name: 'shop' }],
    failure: text,
    integrity: { outOfService: text },
    conflicts: [text],
    fleet: { config: { globals: ['shop'], clusters: [{ obstacle: text }] } },
  })
})

test('an allowlist does not compile until it classifies every field', () => {
  type Message = { id: number; note?: string; nested?: { id: number } }
  const message = { id: 1, note: 'bank' }
  // @ts-expect-error `note` is not classified.
  const incomplete = allowing<Message>({ id: 'shown', nested: 'hidden' })
  expect(incomplete(message, tenant)).toEqual({ id: 1 })
  // @ts-expect-error A nested message needs its own allowlist.
  allowing<Message>({ id: 'shown', note: 'hidden', nested: 'shown' })
  // @ts-expect-error A required field needs a replacement value.
  allowing<Message>({ id: 'hidden', note: 'hidden', nested: 'hidden' })
})
