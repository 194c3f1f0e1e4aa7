import { expect, test } from 'vitest'
import { RestartBackoff } from '../../../packages/extensions/run/src/supervisor/restart-backoff.ts'

test('the delay doubles up to 5 s, and resets after a minute without a failure', () => {
  const backoff = new RestartBackoff()
  const delaysMs = [0, 1, 2, 50, 100, 150, 210, 211].map((seconds) =>
    backoff.recordFailure(seconds * 1_000),
  )
  expect(delaysMs).toEqual([500, 1_000, 2_000, 4_000, 5_000, 5_000, 500, 1_000])
})
