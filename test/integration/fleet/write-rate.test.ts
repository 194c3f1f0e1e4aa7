import { expect, test } from 'vitest'
import { measureWriteRate } from '../../sim/fleet/measure-write-rate.ts'

test('three clusters whose leaders are busy with SQL write three times as much as one', async () => {
  const [one, three] = [await measureWriteRate(1), await measureWriteRate(3)]
  // A write takes 2 ms, so one leader can do 500 in a virtual second.
  expect(one).toBeGreaterThan(400)
  expect(one).toBeLessThan(530)
  expect(three / one).toBeGreaterThan(0.9 * 3)
})
