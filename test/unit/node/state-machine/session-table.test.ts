import { encodeResultList } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { SessionTable } from '../../../../packages/core/node/src/replica/state-machine/session-table.ts'

const OPEN = { ttlMs: 1000, peer: 'client', replacesUnused: false }
const RESULT = new Uint8Array(100)

/** Session 1 has a result, 2 has three of coalesced writes, 3 has acknowledged all, 4 and 5 have never written. */
function createTable(isRestored: boolean): SessionTable {
  const table = new SessionTable()
  for (const id of [1, 2, 3, 4, 5]) table.open(id, OPEN, 0)
  const complete = (session: number, result: Uint8Array, count: number): void =>
    table.complete(
      { request: { session, sequenceNumber: 1, lowWatermark: 1 }, result, count },
      6,
      0,
    )
  complete(1, RESULT, 0)
  complete(2, encodeResultList([RESULT, RESULT, RESULT]), 3)
  complete(3, RESULT, 0)
  table.keep({ sessions: [3], lowWatermarks: [2] }, 0)
  return isRestored ? SessionTable.decode(table.encode()) : table
}

test.each([false, true])(
  'only the oldest session that never wrote is replaced (restored: %s)',
  (isRestored) => {
    const table = createTable(isRestored)
    table.open(9, { ...OPEN, replacesUnused: true }, 0)
    expect(table.encode().map(({ id }) => id)).toEqual([1, 2, 3, 5, 9])
  },
)

test.each([false, true])(
  'results count until they are acknowledged or their session ends (restored: %s)',
  (isRestored) => {
    const table = createTable(isRestored)
    expect(table.resultCount).toBe(4)
    table.keep({ sessions: [2], lowWatermarks: [4] }, 0)
    table.close(5)
    expect(table.clientOf(1)).toEqual({ peer: 'client', sessions: 4, resultBytes: 100 })
    table.expire(1000)
    expect([table.resultCount, table.resultBytes, table.unusedCount, table.clients.size]).toEqual([
      0, 0, 0, 0,
    ])
  },
)
