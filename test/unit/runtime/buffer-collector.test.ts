import { getHeapStatistics } from 'node:v8'
import { MessageChannel } from 'node:worker_threads'
import { createThreadPort, startBufferCollector, systemClock } from '@quorumlite/runtime'
import { createVirtualClock } from '@quorumlite/testing'
import { expect, onTestFinished, test } from 'vitest'

const MIB = 1 << 20

/** V8 itself starts a collection at 32 MiB. */
test('while messages pass a port, unused buffers are collected before they take 32 MiB', async () => {
  const clock = createVirtualClock()
  startBufferCollector(clock)
  const { port1, port2 } = new MessageChannel()
  onTestFinished(() => port1.close())
  let onReceived = (): void => {}
  createThreadPort(port2, systemClock).onBatch(() => onReceived())
  const beganBytes = getHeapStatistics().external_memory
  let mostBytes = 0
  for (let i = 0; i < 200; i++) {
    for (let k = 0; k < 16; k++) new Uint8Array(MIB / 16)
    await clock.advance(50)
    port1.postMessage([i])
    await new Promise<void>((resolve) => (onReceived = resolve))
    mostBytes = Math.max(mostBytes, getHeapStatistics().external_memory - beganBytes)
  }
  expect(mostBytes).toBeLessThan(24 * MIB)
})
