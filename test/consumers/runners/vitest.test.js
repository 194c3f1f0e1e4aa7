import { afterEach, expect, test, vi } from 'vitest'
import { CASES } from './cases.js'

const TIMEOUT_MS = 60_000

afterEach(() => void vi.useRealTimers())

for (const [name, run] of CASES) {
  test(
    `${name}, with fake timers`,
    async () => {
      vi.useFakeTimers()
      await run()
      expect(vi.getTimerCount()).toBe(0)
    },
    TIMEOUT_MS,
  )

  test(name, run, TIMEOUT_MS)
}
