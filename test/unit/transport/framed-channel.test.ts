import { createVirtualClock } from '@quorumlite/testing'
import { FrameReader } from '@quorumlite/wire'
import { expect, test, vi } from 'vitest'
import type { ByteStream } from '../../../packages/core/transport/src/byte-stream.ts'
import { createFramedChannel } from '../../../packages/core/transport/src/framed-channel.ts'
import { CHANNEL_CLOSE_TIMEOUT_MS } from '../../../packages/core/transport/src/limits.ts'

const SILENT_STREAM: ByteStream = {
  needsDrain: false,
  unsentBytes: 0,
  attach: () => undefined,
  write: () => undefined,
  pause: () => undefined,
  resume: () => undefined,
  closeWrite: () => undefined,
  abort: () => undefined,
}

test('closing aborts the stream if the peer never closes its side', async () => {
  const clock = createVirtualClock()
  const abort = vi.fn<ByteStream['abort']>()
  const options = { remotePeer: 'peer', protocol: 'test', clock }
  const closing = createFramedChannel({ ...SILENT_STREAM, abort }, options).close()
  await clock.advance(CHANNEL_CLOSE_TIMEOUT_MS - 1)
  expect(abort).not.toHaveBeenCalled()
  await clock.advance(1)
  await closing
  expect(abort).toHaveBeenCalledOnce()
})

test('the frames of one turn are sent in one write, except urgent ones', async () => {
  const clock = createVirtualClock()
  const reader = new FrameReader()
  /** The first bytes of the frames in each write. */
  const writes: number[][] = []
  const stream: ByteStream = {
    ...SILENT_STREAM,
    write: (parts) => writes.push(reader.push(Buffer.concat(parts)).map(([first]) => first!)),
  }
  const channel = createFramedChannel(stream, { remotePeer: 'peer', protocol: 'test', clock })
  const sendAll = (frames: readonly number[]): void => {
    for (const frame of frames) channel.send(Uint8Array.of(frame))
  }
  sendAll([1, 2])
  expect(writes).toEqual([])
  channel.flush()
  channel.flush()
  sendAll([3, 4, 5])
  expect(writes).toEqual([[1, 2]])
  await clock.advance(0)
  expect(writes).toEqual([
    [1, 2],
    [3, 4, 5],
  ])
})
