import { expect, test } from 'vitest'
import { SpareKeys } from '../../../../packages/core/sql/src/execution/spare-keys.ts'
import { TransactionKeys } from '../../../../packages/core/sql/src/execution/transaction-keys.ts'

/** A leader that reserves keys of one table, and transactions that insert one row per statement. */
function createTable() {
  const spare = new SpareKeys({ nowMs: () => 0 })
  const table = { free: 1n, requested: [] as number[], held: 0 }
  const transact = (inserts: number) => {
    const keys = new TransactionKeys(spare)
    const generated: bigint[] = []
    const first = table.free
    while (generated.length < inserts) {
      keys.beginStatement()
      const key = keys.take('t', (generated.at(-1) ?? first - 1n) + 1n)
      if (keys.endStatement()) generated.push(key)
      else {
        const { count } = keys.toReserve()[0]!
        keys.add([{ table: 't', first: String(table.free), count }], () => table.held--)
        table.requested.push(count)
        table.free += BigInt(count)
        table.held++
      }
    }
    keys.release()
    return generated
  }
  return { table, transact }
}

test('a large transaction has consecutive keys, and replays its log only a few times', () => {
  const { table, transact } = createTable()
  expect(transact(10_000)).toEqual(Array.from({ length: 10_000 }, (_, i) => BigInt(i + 1)))
  expect(table.requested.length).toBeLessThanOrEqual(6)
  expect(table.held).toBe(0)
})

test('the headroom of a table shrinks to what its transactions need, and grows again', () => {
  const { table, transact } = createTable()
  const blockAfter = (transactions: number, inserts: number) => {
    for (let i = 0; i < transactions; i++) transact(inserts)
    return table.requested.at(-1)
  }
  expect([blockAfter(256, 1), blockAfter(2_000, 4), blockAfter(2_000, 1)]).toEqual([32, 4, 1])
  transact(2)
  expect(blockAfter(1, 1)).toBe(32)
})
