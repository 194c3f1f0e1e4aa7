import { createVirtualClock } from '@quorumlite/testing'
import { FrameReader } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import type { ByteStream } from '../../../packages/transport/src/byte-stream.ts'
import { createFramedChannel } from '../../../packages/transport/src/framed-channel.ts'

test('the frames of one tick are sent in one write, except urgent ones', async () => {
  const clock = createVirtualClock()
  const reader = new FrameReader()
  /** The first bytes of the frames in each write. */
  const writes: number[][] = []
  const stream: ByteStream = {
    needsDrain: false,
    unsentBytes: 0,
    attach: () => undefined,
    write: (parts) => writes.push(reader.push(Buffer.concat(parts)).map(([first]) => first!)),
    pause: () => undefined,
    resume: () => undefined,
    closeWrite: () => undefined,
    abort: () => undefined,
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
