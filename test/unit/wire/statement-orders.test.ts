import { byFigure, STATEMENT_ORDERS } from '@quorumlite/wire'
import { expect, test } from 'vitest'

const LOW = { calls: 10, totalMs: 10, maxMs: 2, rows: 1, errors: 0, writeLockMs: 0 }
/** Each is the highest in one figure only. */
const STATEMENTS = [
  { ...LOW, highest: 'none', calls: 0, totalMs: 0 },
  { ...LOW, highest: 'total', calls: 500, totalMs: 900 },
  { ...LOW, highest: 'mean', calls: 1, totalMs: 20, maxMs: 20 },
  { ...LOW, highest: 'max', totalMs: 50, maxMs: 40 },
  { ...LOW, highest: 'calls', calls: 1000 },
  { ...LOW, highest: 'rows', rows: 70 },
  { ...LOW, highest: 'errors', errors: 3 },
  { ...LOW, highest: 'lock', writeLockMs: 5 },
]

test.each(STATEMENT_ORDERS)('the order %s puts the highest such figure first', (order) => {
  expect(STATEMENTS.toSorted(byFigure(order))[0]!.highest).toBe(order)
})
