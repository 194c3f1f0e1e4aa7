import { createVirtualClock } from '@quorumlite/testing'
import { describe, expect, test } from 'vitest'
import { createScopedClock } from '../../../packages/core/runtime/src/scoped-clock.ts'

describe('a closed clock', () => {
  test('runs no scheduled callback and leaves no timer', async () => {
    const systemClock = createVirtualClock()
    const clock = createScopedClock(systemClock)
    const ran: string[] = []
    clock.setTimer(1, () => ran.push('before'))
    await systemClock.advance(2)
    clock.setTimer(1, () => ran.push('late'))
    clock.setImmediate(() => ran.push('at once'))
    clock.setTimer(1, () => ran.push('cancelled')).cancel()
    clock.close()
    clock.setTimer(1, () => ran.push('after'))
    expect(systemClock.timerCount).toBe(0)
    await systemClock.advance(10)
    expect(ran).toEqual(['before'])
  })
})
