import { expect, test } from 'vitest'
import { AppliedPosition } from '../../../packages/node/src/host/applied-position.ts'

const timeline = (byte: number): Uint8Array => new Uint8Array(16).fill(byte)

test('another thread reads the position that was written last', () => {
  const writer = new AppliedPosition()
  const reader = new AppliedPosition(writer.memory)
  expect(reader.position).toBeUndefined()
  // The node has not received the state of its cluster yet.
  writer.update({ timelineId: new Uint8Array(0), appliedIndex: 0 })
  expect(reader.position).toBeUndefined()
  for (const appliedIndex of [7, 2 ** 40]) {
    writer.update({ timelineId: timeline(1), appliedIndex })
    expect(reader.position).toEqual({ timelineId: timeline(1), index: appliedIndex })
  }
})

test('after a change of the timeline there is no position', () => {
  const applied = new AppliedPosition()
  applied.update({ timelineId: timeline(1), appliedIndex: 7 })
  applied.update({ timelineId: timeline(2), appliedIndex: 8 })
  expect(applied.position).toBeUndefined()
  applied.update({ timelineId: timeline(1), appliedIndex: 9 })
  expect(applied.position).toBeUndefined()
})
