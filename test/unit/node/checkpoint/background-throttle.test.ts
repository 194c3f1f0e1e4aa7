import { createVirtualClock } from '@quorumlite/testing'
import { expect, test } from 'vitest'
import { BackgroundThrottle } from '../../../../packages/core/node/src/replica/checkpoint/background-throttle.ts'

const LATE_LOG = 1_000

function setUp(): {
  throttle: BackgroundThrottle
  clock: ReturnType<typeof createVirtualClock>
  startPause: (pauseMs: number, log: number) => { over: boolean }
} {
  const clock = createVirtualClock()
  const throttle = new BackgroundThrottle(clock, LATE_LOG)
  throttle.start()
  const startPause = (pauseMs: number, log: number): { over: boolean } => {
    const state = { over: false }
    void throttle.pause(pauseMs, log).then(() => (state.over = true))
    return state
  }
  return { throttle, clock, startPause }
}

test('pauses after each batch while clients write', async () => {
  const { clock, startPause } = setUp()
  const pause = startPause(30, 100)
  await clock.advance(29)
  expect(pause.over).toBe(false)
  await clock.advance(1)
  expect(pause.over).toBe(true)
})

test('does not pause while no client writes', async () => {
  const { clock, startPause } = setUp()
  const none = startPause(30, 0)
  await clock.advance(0)
  expect(none.over).toBe(true)
  const first = startPause(30, 500)
  await clock.advance(30)
  expect(first.over).toBe(true)
  const second = startPause(30, 500)
  await clock.advance(0)
  expect(second.over).toBe(true)
})

test('does not pause if so much log has accumulated that the work is late', async () => {
  const { clock, startPause } = setUp()
  const inTime = startPause(30, 1_000)
  await clock.advance(0)
  expect(inTime.over).toBe(false)
  await clock.advance(30)
  const late = startPause(30, 1_001)
  await clock.advance(0)
  expect(late.over).toBe(true)
})

test('takes no pauses if another component waits, but pauses again in the next run', async () => {
  const { throttle, clock, startPause } = setUp()
  const pause = startPause(30, 100)
  await clock.advance(1)
  throttle.skipPauses()
  await clock.advance(0)
  expect(pause.over).toBe(true)
  const second = startPause(30, 200)
  await clock.advance(0)
  expect(second.over).toBe(true)
  throttle.start()
  const next = startPause(30, 100)
  await clock.advance(0)
  expect(next.over).toBe(false)
})
