import { getHeapStatistics } from 'node:v8'
import { createVirtualClock } from '@quorumlite/testing'
import { expect, test } from 'vitest'
import { startBufferCollector } from '../../../packages/runtime/src/buffer-collector.ts'

const MIB = 1 << 20

/** V8 itself starts a collection at 32 MiB. */
test('unused buffers are collected before they take 32 MiB', async () => {
  const clock = createVirtualClock()
  startBufferCollector(clock)
  const beganBytes = getHeapStatistics().external_memory
  let mostBytes = 0
  for (let i = 0; i < 200; i++) {
    for (let k = 0; k < 16; k++) new Uint8Array(MIB / 16)
    await clock.advance(50)
    mostBytes = Math.max(mostBytes, getHeapStatistics().external_memory - beganBytes)
  }
  expect(mostBytes).toBeLessThan(24 * MIB)
})
