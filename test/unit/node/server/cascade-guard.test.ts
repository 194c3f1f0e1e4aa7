import { coalesceWrites, decodeWrites, encodeWrite, UNUSED_PRAGMA_MS } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { CascadeGuard } from '../../../../packages/core/node/src/server/cascade-guard.ts'

const GATEWAY = { tokenId: 'a', forwarded: { address: 'unknown', atMs: 0 } }
const statements = [{ sql: 'delete from t', parameters: { cells: new Uint8Array(0), names: [] } }]

function createLeader() {
  const time = { nowMs: 0 }
  const guard = new CascadeGuard({
    raft: { role: 'leader' },
    state: { databases: { find: () => ({}) } },
    clock: { nowMs: () => time.nowMs },
  } as never)
  const report = (isOff: boolean, isRepeated = false) =>
    guard.receive(GATEWAY as never, { database: 'main', isOff, isRepeated })
  /** Counts the marked ones of two coalesced writes. */
  const countMarked = (login: object = GATEWAY, database = 'main') => {
    const write = encodeWrite({ database, statements, foreignKeysOff: false })
    const marked = guard.markWrites(login as never, coalesceWrites([write, write]))
    return decodeWrites(marked).filter((batch) => batch.statements[0]!.refusesActions).length
  }
  return { time, report, countMarked }
}

test('an OFF applies to the gateways of one token and one database, until it expires', () => {
  const { time, report, countMarked } = createLeader()
  report(true)
  time.nowMs = UNUSED_PRAGMA_MS
  expect(countMarked()).toBe(2)
  expect(countMarked({ tokenId: 'a' })).toBe(0)
  expect(countMarked({ ...GATEWAY, tokenId: 'b' })).toBe(0)
  expect(countMarked(GATEWAY, 'other')).toBe(0)
  time.nowMs++
  expect(countMarked()).toBe(0)
})

test('a repeated OFF informs a new leader, but does not undo a later ON', () => {
  const { report, countMarked } = createLeader()
  report(true, true)
  expect(countMarked()).toBe(2)
  report(false)
  report(true, true)
  expect(countMarked()).toBe(0)
})
