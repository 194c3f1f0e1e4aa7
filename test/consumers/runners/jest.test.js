import { afterEach, expect, test, jest } from '@jest/globals'
import { CASES } from './cases.js'

const TIMEOUT_MS = 60_000

afterEach(() => void jest.useRealTimers())

for (const [name, run] of CASES) {
  test(
    `${name}, with fake timers`,
    async () => {
      jest.useFakeTimers()
      await run()
      // abstract-level queues a microtask that it does not need here.
      jest.runAllTicks()
      expect(jest.getTimerCount()).toBe(0)
    },
    TIMEOUT_MS,
  )

  test(name, run, TIMEOUT_MS)
}
