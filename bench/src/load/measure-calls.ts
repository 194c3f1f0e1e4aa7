import { Latencies } from './latencies.ts'
import type { LoadSummary } from './load.ts'

/**
 * Runs all callers for the given time. Each one waits for its operation before it starts the next
 * one, and completes at least one operation, however short the time is.
 */
export async function measureCalls(
  callers: readonly (() => Promise<unknown>)[],
  seconds: number,
): Promise<LoadSummary> {
  const latencies = new Latencies()
  const endsMs = performance.now() + seconds * 1000
  const call = async (operate: () => Promise<unknown>): Promise<void> => {
    let now = performance.now()
    do {
      await operate()
      const then = now
      now = performance.now()
      latencies.add(now - then)
    } while (now < endsMs)
  }
  await Promise.all(callers.map(call))
  return latencies.summary()
}
