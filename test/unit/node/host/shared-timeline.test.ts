import { expect, test } from 'vitest'
import { SharedTimeline } from '../../../../packages/core/node/src/host/shared-timeline.ts'

const timeline = (byte: number): Uint8Array => new Uint8Array(16).fill(byte)

test('another thread reads the timeline once it is known', () => {
  const writer = new SharedTimeline()
  const reader = new SharedTimeline(writer.memory)
  expect(reader.id).toBeUndefined()
  // The node has not received the state of its cluster yet.
  writer.update(new Uint8Array(0))
  expect(reader.id).toBeUndefined()
  writer.update(timeline(1))
  writer.update(timeline(1))
  expect(reader.id).toEqual(timeline(1))
})

test('after a change of the timeline there is none', () => {
  const shared = new SharedTimeline()
  for (const byte of [1, 2]) shared.update(timeline(byte))
  expect(shared.id).toBeUndefined()
  shared.update(timeline(1))
  expect(shared.id).toBeUndefined()
})
