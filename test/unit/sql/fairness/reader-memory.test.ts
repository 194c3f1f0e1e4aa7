import { expect, test } from 'vitest'
import { ReaderMemory } from '../../../../packages/core/sql/src/reader/reader-memory.ts'

const MIB = 1 << 20

test('when one thread has all memory, another one still gets an eighth', () => {
  const memory = new ReaderMemory(800 * MIB)
  expect(memory.tryGrow(0, 800 * MIB)).toBe(true)
  expect(memory.tryGrow(1, 101 * MIB)).toBe(false)
  expect(memory.tryGrow(1, 100 * MIB)).toBe(true)
  memory.release(0)
  expect(memory.tryGrow(1, 700 * MIB)).toBe(true)
})
