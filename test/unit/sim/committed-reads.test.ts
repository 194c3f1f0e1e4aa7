import { expect, test } from 'vitest'
import type { ListStep } from '../../checkers/list-append.ts'
import { checkJournals, checkTransactionReads } from '../../sim/full/checks/committed-reads.ts'

const append = (value: number): ListStep => ({ kind: 'append', key: 1, value })
const read = (...values: number[]): ListStep => ({ kind: 'read', key: 1, values })

test('journal rows that were read have to equal the final journal at their position', () => {
  const check = (from: number, ...numbers: number[]) =>
    checkJournals([{ from, numbers }], [1, 2, 3])
  expect([check(1), check(1, 1), check(1, 1, 2, 3), check(2, 2, 3), check(3, 3)].flat()).toEqual([])
  expect(check(1, 1, 3)).toEqual(['write 3 was read at position 2, which has 2'])
  expect(check(1, 1, 2, 3, 4)).toHaveLength(1)
  expect(check(2, 1)).toHaveLength(1)
})

test('a transaction may read committed values and its own', () => {
  const committed = [[append(10)], [append(20), append(21)]]
  expect(checkTransactionReads([[read(10), append(30), read(10, 30)]], committed)).toEqual([])
  expect(checkTransactionReads([[read(10, 20, 21)]], committed)).toEqual([])
  // A transaction that read a speculative commit which was aborted later.
  expect(checkTransactionReads([[read(10, 99), append(30)]], committed)).toHaveLength(1)
  expect(checkTransactionReads([[read(20)]], committed)).toHaveLength(1)
})
