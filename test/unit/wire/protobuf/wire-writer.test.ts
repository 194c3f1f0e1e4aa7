import { expect, test } from 'vitest'
import { WireWriter } from '../../../../packages/wire/src/protobuf/protobufjs-codec.ts'

test('packed doubles are written correctly wherever the buffer grows', () => {
  const doubles = Array.from({ length: 16 }, (_, i) => i + 0.5)
  const encode = (capacity: number): Uint8Array => {
    const writer = new WireWriter(capacity)
    writer.doubles(doubles).uint64(1).doubles(doubles)
    return writer.finishView()
  }
  for (let capacity = 1; capacity < 300; capacity++) expect(encode(capacity)).toEqual(encode(1000))
})
