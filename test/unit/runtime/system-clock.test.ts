import { afterEach, beforeEach, expect, test, vi } from 'vitest'

const DAY_MS = 24 * 3_600_000

// The clock does not use the global timers. These tests need it to.
vi.mock('node:timers', () => ({
  setTimeout: (callback: () => void, delayMs: number) => setTimeout(callback, delayMs),
  clearTimeout: (timeout: NodeJS.Timeout) => clearTimeout(timeout),
  setImmediate,
  clearImmediate,
}))
// A copy of the module, since other test files share the original.
const copy = '../../../packages/core/runtime/src/clock.ts?mocked'
const { systemClock } = (await import(copy)) as typeof import('@quorumlite/runtime')
vi.doUnmock('node:timers')

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

// setTimeout() of Node accepts at most 24.8 days. Longer timers fire after a millisecond.
test.each([1, 25, 80])('a timer of %d days fires at its time, not earlier', (days) => {
  const fired = vi.fn()
  systemClock.setTimer(days * DAY_MS, fired)
  vi.advanceTimersByTime(days * DAY_MS - 1)
  expect(fired).not.toHaveBeenCalled()
  vi.advanceTimersByTime(1)
  expect(fired).toHaveBeenCalledOnce()
})

test('a timer with an infinite delay never fires, and can be cancelled', () => {
  const fired = vi.fn()
  const timers = [30 * DAY_MS, Infinity].map((delayMs) => systemClock.setTimer(delayMs, fired))
  vi.advanceTimersByTime(26 * DAY_MS)
  for (const timer of timers) timer.cancel()
  vi.advanceTimersByTime(60 * DAY_MS)
  expect(fired).not.toHaveBeenCalled()
  expect(vi.getTimerCount()).toBe(0)
})
