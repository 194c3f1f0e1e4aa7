import { systemClock, type Clock } from '@quorumlite/runtime'

/** The system's clock without the pauses between the attempts of a request. Time limits are ten times as long, for a busy machine. */
export const impatientClock: Clock = Object.create(systemClock, {
  setTimer: {
    value: (delayMs: number, callback: () => void) =>
      systemClock.setTimer(delayMs <= 5_000 ? 0 : 10 * delayMs, callback),
  },
}) as Clock
