import { TimeSlices } from '@quorumlite/runtime'
import { createVirtualClock } from '@quorumlite/testing'
import { expect, test } from 'vitest'

test('work in steps yields to the event loop, but is not interleaved with other such work', async () => {
  const clock = createVirtualClock()
  let spentMs = 0
  const slices = new TimeSlices({
    nowMs: () => clock.nowMs() + spentMs,
    wallMs: () => clock.wallMs(),
    setTimer: (delayMs, callback) => clock.setTimer(delayMs, callback),
    setImmediate: (callback) => clock.setImmediate(callback),
  })
  let steps = ''
  const start = async (name: string, count: number): Promise<string> =>
    slices.runSteps(() => {
      spentMs += 0.6
      steps += name
      return --count > 0 ? 'again' : name
    })
  const results = [start('a', 5), start('b', 3)]
  slices.extend(Infinity)
  results.push(start('c', 2))
  expect(steps).toBe('aa')
  await clock.runUntil(() => steps.length === 10, 1000)
  expect(await Promise.all(results)).toEqual(['a', 'b', 'c'])
  expect(steps).toBe('aaaaabbbcc')
})
