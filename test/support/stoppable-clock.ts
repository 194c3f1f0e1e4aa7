import type { Clock, Timer } from '@quorumlite/runtime'

/** The clock of one process. When the process ends, its timers are dropped. */
export interface StoppableClock extends Clock {
  stop(): void
}

export function createStoppableClock(clock: Clock): StoppableClock {
  let stopped = false
  const guard = (callback: () => void) => (): void => {
    if (!stopped) callback()
  }
  return {
    nowMs: () => clock.nowMs(),
    wallMs: () => clock.wallMs(),
    setTimer: (delayMs, callback): Timer => clock.setTimer(delayMs, guard(callback)),
    setImmediate: (callback): Timer => clock.setImmediate(guard(callback)),
    stop: () => {
      stopped = true
    },
  }
}
