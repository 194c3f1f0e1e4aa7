import { Latencies } from './latencies.ts'
import type { LoadSummary } from './load.ts'

/**
 * Runs all callers for the given time. Each one waits for its operation before it starts the next
 * one.
 */
export async function measureCalls(
  callers: readonly (() => Promise<unknown>)[],
  seconds: number,
): Promise<LoadSummary> {
  const latencies = new Latencies()
  const endsMs = performance.now() + seconds * 1000
  const call = async (operate: () => Promise<unknown>): Promise<void> => {
    for (let now = performance.now(); now < endsMs;) {
      await operate()
      const then = now
      now = performance.now()
      latencies.add(now - then)
    }
  }
  await Promise.all(callers.map(call))
  return latencies.summary()
}
