import { createSeededRandom } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import { bufferWrites } from '../../../packages/core/sql/src/writer/threads/buffer-writes.ts'
import { SEED } from '../../support/seed.ts'

const FILE_BYTES = 1 << 20

function memoryFile() {
  const content = Buffer.alloc(FILE_BYTES)
  const file = {
    writes: 0,
    read: (into, offset) => content.copy(into, 0, offset),
    write: (bytes, offset) => (file.writes++, content.set(bytes, offset)),
    close: () => undefined,
  }
  return file
}

test('reads return what was written, in any order', () => {
  const random = createSeededRandom(SEED)
  const below = (limit: number) => Math.floor(random.next() * limit)
  const files = [memoryFile(), bufferWrites(memoryFile())]
  for (let i = 0, end = 0; i < 2_000; i++) {
    const length = [4, 4096, 65_536, 1 + below(70_000)][below(4)]
    const continues = below(4) > 0 && end + length <= FILE_BYTES
    const offset = continues ? end : below(FILE_BYTES - length)
    const [plain, buffered] = files.map((file) => {
      const bytes = Buffer.alloc(length, i)
      if (i % 7 === 0) file.read(bytes, Math.max(0, offset - length))
      else file.write(bytes, offset)
      return bytes
    })
    expect(buffered.equals(plain)).toBe(true)
    end = offset + length
  }
})

test('the records of a journal share writes', () => {
  const file = memoryFile()
  const journal = bufferWrites(file)
  for (let page = 0, at = 0; page < 200; page++)
    for (const length of [4, 4096, 4])
      journal.write(new Uint8Array(length), (at += length) - length)
  expect(file.writes).toBeLessThan(15)
})
