import {
  ACCESS_RECORDS_MAX,
  CLUSTER_VERSION,
  decodeClientResponse,
  encodeClientResponse,
  errorToFailure,
  failureToError,
  FRAME_BYTES_MAX,
  type AccessChange,
  type TokenState,
} from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { AccessTable } from '../../../../packages/core/node/src/replica/state-machine/access-table.ts'

const DAY_MS = 24 * 3_600_000
const NOW_MS = Date.UTC(2030, 0)
const KEY = new Uint8Array(32)
const principal = 'p'.repeat(64)

function token(n: number, createdAtMs = NOW_MS): TokenState {
  return {
    id: String(n).padStart(16, '0'),
    principal,
    createdAtMs,
    expiresAtMs: createdAtMs + DAY_MS,
    storedKey: KEY,
    serverKey: KEY,
  }
}

test('a full table can be listed, allows lower roles, and accepts tokens again when old ones have expired', () => {
  const table = AccessTable.decode({
    principals: [{ id: 1, name: principal, grants: [{ database: '*', role: 'admin' }] }],
    tokens: Array.from({ length: ACCESS_RECORDS_MAX - 2 }, (_, n) => token(n + 1)),
  })
  const apply = (change: AccessChange): string | undefined =>
    table.apply(change, 2, () => false, CLUSTER_VERSION)?.code
  const frame = encodeClientResponse({ id: 1, body: { kind: 'access', value: table.list() } })
  expect(frame.length).toBeLessThan(FRAME_BYTES_MAX)
  expect(Buffer.from(frame).includes(Buffer.from(KEY))).toBe(false)
  expect(decodeClientResponse(frame).body.kind).toBe('access')

  const refusal = table.apply(
    { kind: 'createToken', value: token(0) },
    2,
    () => false,
    CLUSTER_VERSION,
  )
  // Replicas of 0.2.0 record the same.
  expect(refusal).toMatchObject({
    code: 'LIMIT_REACHED',
    message:
      'too many principals, grants and tokens: the cluster already has 100000 (limit accessRecordsMax)',
    hint: 'Remove principals and revoke tokens that are no longer needed.',
  })
  expect(failureToError(errorToFailure(refusal)).message).toContain('accessRecordsMax, fixed')
  expect(apply({ kind: 'grant', value: { principal: 'new', database: '*', role: 'read' } })).toBe(
    'LIMIT_REACHED',
  )
  expect(
    apply({ kind: 'grant', value: { principal, database: '*', role: 'read' } }),
  ).toBeUndefined()
  expect(apply({ kind: 'createToken', value: token(0, NOW_MS + 2 * DAY_MS) })).toBeUndefined()
  expect(table.list().tokens).toHaveLength(1)
})
