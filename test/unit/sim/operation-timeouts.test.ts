import { expect, test } from 'vitest'
import { checkReadDuration, checkWriteDuration } from '../../sim/full/checks/operation-timeouts.ts'

test('a read may take as long as the timeouts of its requests', () => {
  expect(checkReadDuration('register read', 3_000)).toBeUndefined()
  expect(checkReadDuration('register read', 5_000)).toContain('at most 3000 ms')
  expect(checkReadDuration('list read', 9_500)).toBeUndefined()
  expect(checkReadDuration('list read', 11_000)).toContain('at most 9000 ms')
  expect(checkReadDuration('copy read', 100_000)).toBeUndefined()
})

test('a write may take as long as its timeouts, and the time to find out its outcome', () => {
  expect(checkWriteDuration('increment', 5_000, 2_000)).toBeUndefined()
  expect(checkWriteDuration('increment', 7_000, 2_000)).toContain('at most 5000 ms')
  expect(checkWriteDuration('transfer', 19_000, 2_000)).toBeUndefined()
  expect(checkWriteDuration('transfer', 21_000, 2_000)).toContain('at most 19000 ms')
})
