import { expect, test } from 'vitest'
import { DEFAULT_NODE_LIMITS } from '../../../../packages/core/node/src/api/resolve-limits.ts'
import { StateMachine } from '../../../../packages/core/node/src/replica/state-machine/state-machine.ts'
import {
  PendingWrite,
  PendingWrites,
} from '../../../../packages/core/node/src/replica/writes/pending-writes.ts'
import { WriteAdmission } from '../../../../packages/core/node/src/replica/writes/write-admission.ts'

const LIMITS = {
  ...DEFAULT_NODE_LIMITS,
  outstandingRequestsMax: 8,
  pendingWritesMax: 2,
  pendingBytesMax: 100,
}
const key = (sequenceNumber: number, session = 3, lowWatermark = 0) => ({
  session,
  sequenceNumber,
  lowWatermark,
})

function createAdmission(disk = { isLow: false, freeBytes: 10, reserveBytes: 20 }) {
  const state = new StateMachine(new Uint8Array(16), new Uint8Array(16))
  const pending = new PendingWrites(state)
  return { state, pending, admission: new WriteAdmission(state, pending, disk, LIMITS) }
}

function sizedWrite(number: number, bytes: number): PendingWrite {
  const writes = { database: 'main', count: 1, statements: new Uint8Array(bytes) }
  return new PendingWrite(key(number), { kind: 'execute', writes }, [])
}

test('a sequence number is refused if it is below the low watermark or too far above it', () => {
  const { state, admission } = createAdmission()
  state.sessions.open(3, { ttlMs: 60_000, peer: 'client', replacesUnused: false }, 0)
  state.sessions.complete({ request: key(5, 3, 5), result: new Uint8Array(), count: 0 }, 7, 0)
  const codeOf = (number: number, session?: number): string | undefined =>
    admission.sequenceRefusal(key(number, session))?.code
  expect(codeOf(4)).toBe('NUMBER_TOO_OLD')
  // The result of this request is recorded.
  expect(codeOf(5)).toBeUndefined()
  expect(codeOf(5 + 15)).toBeUndefined()
  expect(codeOf(5 + 16)).toBe('TOO_MANY_REQUESTS')
  expect(codeOf(6, 4)).toBe('SESSION_EXPIRED')
})

test('writes are refused above the limits of count and size, but a single write of any size is accepted', () => {
  const { pending, admission } = createAdmission()
  const codeOf = (write: PendingWrite): string | undefined => admission.capacityRefusal(write)?.code
  expect(codeOf(sizedWrite(1, 1_000))).toBeUndefined()
  pending.add(sizedWrite(1, 60))
  expect(codeOf(sizedWrite(2, 40))).toBeUndefined()
  expect(codeOf(sizedWrite(2, 41))).toBe('TOO_MANY_REQUESTS')
  pending.add(sizedWrite(2, 1))
  expect(codeOf(sizedWrite(3, 1))).toBe('TOO_MANY_REQUESTS')
})

test('when the disk is nearly full, writes and new transactions are refused, but not a COMMIT', () => {
  const { admission } = createAdmission({ isLow: true, freeBytes: 10, reserveBytes: 20 })
  expect(admission.capacityRefusal(sizedWrite(1, 1))?.code).toBe('DISK_LOW')
  expect(admission.diskRefusal('begin')?.code).toBe('DISK_LOW')
  expect(admission.diskRefusal('commit')).toBeUndefined()
})
