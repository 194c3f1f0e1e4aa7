import { expect, test } from 'vitest'
import { checkClaims, readHolder } from '../../sim/full/checks/slot-claims.ts'

test('a refused claim has to name the write that holds the slot', () => {
  const claims = [
    { slot: 1, number: 10 },
    { slot: 2, number: 20 },
  ]
  expect(checkClaims(claims, [{ slot: 1, holder: 10 }])).toEqual([])
  expect(checkClaims(claims, [{ slot: 1, holder: 20 }])).toHaveLength(1)
  expect(checkClaims(claims, [{ slot: 3, holder: 20 }])).toHaveLength(1)
})

test('the holder is read from the error of a refused claim only', () => {
  expect(readHolder(new Error('held by 17.'))).toBe(17)
  expect(readHolder(new Error('the time is up'))).toBeUndefined()
  expect(readHolder('held by 17.')).toBeUndefined()
})
