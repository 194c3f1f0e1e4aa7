import { VersionHistory } from '@quorumlite/sql'
import { expect, test } from 'vitest'

const [a, b] = [
  { id: 1, version: 5 },
  { id: 2, version: 5 },
]

test('a version has the last index before the step that replaces it', () => {
  const writer = new VersionHistory()
  const reader = new VersionHistory(writer.memory)
  writer.record(10)
  const mark = reader.mark()
  expect(reader.indexOf(mark, [a, b])).toBe(10)
  writer.record(11)
  writer.record(12, b)
  // The SQL worker has announced that change, and may not have made it yet.
  expect(reader.indexOf(reader.mark(), [b])).toBe(11)
  expect(reader.indexOf(reader.mark(), [{ ...b, version: 6 }])).toBe(12)
  writer.record(2 ** 40, a)
  expect([[a], [b], [a, b]].map((stores) => reader.indexOf(mark, stores))).toEqual([12, 11, 11])
})

test('a read that the ring has overtaken gets no index, also when the counter wraps around', () => {
  const history = new VersionHistory()
  new Int32Array(history.memory)[0] = 2 ** 31 - 3
  history.record(1)
  const mark = history.mark()
  history.record(2, a)
  const indexes = new Set()
  for (let index = 3; index < 20_000; index += 100) {
    for (let i = 0; i < 100; i++) history.record(index + i)
    indexes.add(history.indexOf(mark, [a]))
  }
  expect([...indexes]).toEqual([1, undefined])
})
