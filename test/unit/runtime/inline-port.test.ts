import { createVirtualClock } from '@quorumlite/testing'
import { describe, expect, test } from 'vitest'
import { createInlinePorts } from '../../../packages/core/runtime/src/inline-port.ts'

describe('inline ports', () => {
  test('deliver the messages of one turn as one batch, after the call that posts', async () => {
    const clock = createVirtualClock()
    const [left, right] = createInlinePorts<number, string>(clock)
    const batches: (readonly number[])[] = []
    right.onBatch((batch) => batches.push(batch))
    left.post(1)
    left.post(2)
    expect(batches).toEqual([])
    await clock.advance(0)
    expect(batches).toEqual([[1, 2]])
  })

  test('keep the order of batches with different delays', async () => {
    const clock = createVirtualClock()
    const delays = [5, 0, 1]
    const [left, right] = createInlinePorts<number, string>(clock, () => delays.shift() ?? 0)
    const seen: number[] = []
    right.onBatch((batch) => seen.push(...batch))
    for (const message of [1, 2, 3]) {
      left.post(message)
      await clock.advance(0.1)
    }
    await clock.advance(20)
    expect(seen).toEqual([1, 2, 3])
  })

  test('report their end after all posted messages, and not within the call of close()', async () => {
    const clock = createVirtualClock()
    const [left, right] = createInlinePorts<number, string>(clock, () => 1)
    const seen: unknown[] = []
    right.onBatch((batch) => seen.push(...batch))
    right.onClosed(() => seen.push('gone'))
    left.post(1)
    left.close()
    left.post(2)
    expect(seen).toEqual([])
    await clock.advance(10)
    expect(seen).toEqual([1, 'gone'])
  })
})
