import { createVirtualClock, type VirtualClock } from '@quorumlite/testing'
import type { Timer } from '@quorumlite/runtime'
import type { Trace } from '../../trace.ts'

/** The event loop of Node runs once for so many timers: a simulated cluster does not depend on it. */
const TURN_EVERY = 64

/**
 * A virtual clock that mixes the time of every timer into the trace. All activity of a cluster depends on timers with random delays,
 * so any difference between two runs soon changes the time of a later timer.
 */
export function createTracedClock(trace: Trace, onEvent: () => void): VirtualClock {
  const clock = createVirtualClock({ turnEvery: TURN_EVERY })
  const traced = (callback: () => void) => (): void => {
    trace.mix(clock.nowMs() * 1000)
    onEvent()
    callback()
  }
  return {
    nowMs: () => clock.nowMs(),
    wallMs: () => clock.wallMs(),
    setTimer: (delayMs, callback): Timer => clock.setTimer(delayMs, traced(callback)),
    setImmediate: (callback): Timer => clock.setImmediate(traced(callback)),
    advance: (durationMs) => clock.advance(durationMs),
    runNext: () => clock.runNext(),
    runUntil: (condition, limitMs) => clock.runUntil(condition, limitMs),
    shiftWall: (byMs) => clock.shiftWall(byMs),
    get timerCount() {
      return clock.timerCount
    },
  }
}
