import { createVirtualClock } from '@quorumlite/testing'
import { expect, test } from 'vitest'
import { TransferThrottle } from '../../../../packages/core/node/src/replica/snapshot/transfer-throttle.ts'

const CHUNK_BYTES = 256 << 10
const LATE_LOG = 8_192

/** Sends `bytes` in chunks. Each takes `chunkMs`, and clients write `writes` entries meanwhile. Returns the seconds. */
async function transfer(
  bytes: number,
  { chunkMs = 0, writes = 1 }: { chunkMs?: number; writes?: number } = {},
): Promise<number> {
  const clock = createVirtualClock()
  const throttle = new TransferThrottle(clock, LATE_LOG, bytes)
  let isOver = false
  const send = async (): Promise<void> => {
    for (let chunk = 1; chunk <= bytes / CHUNK_BYTES; chunk++) {
      await new Promise<void>((resolve) => clock.setTimer(chunkMs, resolve))
      await throttle.onSent(CHUNK_BYTES, chunk * writes)
    }
    isOver = true
  }
  void send()
  while (!isOver) await clock.advance(10)
  return clock.nowMs() / 1_000
}

test('a small transfer is slow while clients write', async () => {
  expect(await transfer(64 << 20)).toBeCloseTo(8, 0)
})

test('the time to send a chunk counts as part of the pause', async () => {
  expect(await transfer(64 << 20, { chunkMs: 20 })).toBeCloseTo(8, 0)
})

test('a large transfer takes at most 45 seconds longer', async () => {
  expect(await transfer(1 << 30)).toBeCloseTo(45, 0)
})

test('a transfer takes no pauses while no client writes', async () => {
  expect(await transfer(1 << 30, { writes: 0 })).toBeLessThan(1)
})
