// The stream between the driver and the node in the same process, over a MessagePort.

import { setImmediate } from 'node:timers/promises'
import { MessageChannel } from 'node:worker_threads'
import { CLIENT_PROTOCOL, type Channel } from '@quorumlite/transport'
import { systemClock } from '@quorumlite/runtime'
import { afterEach, beforeEach, expect, test } from 'vitest'
import {
  createThreadChannel,
  THREAD_FRAME_PACKING,
} from '../../../../packages/core/node/src/host/thread-channel.ts'
import { createThreadPort } from '../../../../packages/core/runtime/src/thread-port.ts'

let left: Channel
let right: Channel

beforeEach(() => {
  const { port1, port2 } = new MessageChannel()
  const open = (port: MessageChannel['port1'], peer: string): Channel =>
    createThreadChannel(
      createThreadPort(port, systemClock, THREAD_FRAME_PACKING),
      peer,
      CLIENT_PROTOCOL,
    )
  left = open(port1, 'right')
  right = open(port2, 'left')
})

afterEach(() => left.close())

/** Returns copies of the next frames. Frames may share a buffer that is reused. */
function receive(channel: Channel, count: number): Promise<Uint8Array[]> {
  const frames: Uint8Array[] = []
  return new Promise((resolve) => {
    channel.onFrame((frame) => {
      frames.push(Uint8Array.from(frame))
      if (frames.length === count) resolve(frames)
    })
  })
}

const LENGTHS = [0, 1, 3, 100, 16_384, 16_385, 5, 300_000, 16_384, 0, 7]

/** A view into a larger buffer, as encoders return it. */
function frameOf(length: number, seed: number): Uint8Array {
  const buffer = Uint8Array.from({ length: length + 64 }, (_, i) => (i * 7 + seed) % 251)
  return buffer.subarray(32, 32 + length)
}

test('frames of any length arrive unchanged and in order, in both directions', async () => {
  const frames = LENGTHS.map(frameOf)
  const received = Promise.all([receive(right, frames.length), receive(left, frames.length)])
  const sent = LENGTHS.map(frameOf)
  for (const [i, frame] of sent.entries()) {
    left.send(frame)
    right.send(frames[i]!.slice())
  }
  expect(await received).toEqual([frames, frames])
  // The buffers of the sender are unchanged.
  expect(sent).toEqual(frames)
})

test('a sender has to stop when the receiver does not keep up, and may continue afterwards', async () => {
  const frame = new Uint8Array(256)
  const fill = (): number => {
    let sent = 1
    while (left.send(frame)) sent++
    return sent
  }
  // Each round grants credit for as many bytes as were received.
  for (let round = 0; round < 3; round++) {
    right.pause()
    const sent = fill()
    expect(sent).toBe((4 << 20) / frame.length)
    const drained = left.drained()
    const received = receive(right, sent)
    right.resume()
    await drained
    expect(await received).toHaveLength(sent)
    // This frame is sent after the last credit.
    const last = receive(left, 1)
    right.send(frame)
    await last
  }
})

test('all frames arrive before the end of the channel', async () => {
  const received = receive(right, 2)
  left.send(frameOf(10, 0))
  left.send(frameOf(20_000, 1))
  left.abort(new Error('enough'))
  expect((await received).map(({ length }) => length)).toEqual([10, 20_000])
  expect((await right.closed)?.message).toBe('enough')
})

test('frames that arrive during a pause are delivered in order after it', async () => {
  const received = receive(right, 3)
  right.pause()
  for (const n of [1, 2, 3]) left.send(Uint8Array.of(n))
  for (let turn = 0; turn < 5; turn++) await setImmediate()
  expect(await Promise.race([received, Promise.resolve('paused')])).toBe('paused')
  right.resume()
  expect((await received).map(([n]) => n)).toEqual([1, 2, 3])
})
