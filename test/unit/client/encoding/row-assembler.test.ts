import { ROW_BYTES_MAX, type Rows } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { ChunkJoiner } from '../../../../packages/core/client/src/encoding/row-assembler.ts'

function chunk(cells: number[], facts: Partial<Rows> = {}): Rows {
  return {
    columns: ['a'],
    rowCount: 1,
    cells: Uint8Array.from(cells),
    last: false,
    unfinished: false,
    nodeId: 1,
    ...facts,
  }
}

test('returns chunks of complete rows unchanged', () => {
  const joiner = new ChunkJoiner()
  const rows = chunk([1, 2])
  expect(joiner.add(rows)).toBe(rows)
})

test('joins chunks that end within a row', () => {
  const joiner = new ChunkJoiner()
  for (let round = 0; round < 2; round++) {
    expect(joiner.add(chunk([1, 2], { rowCount: 0, unfinished: true }))).toBeUndefined()
    expect(joiner.add(chunk([3], { rowCount: 0, unfinished: true }))).toBeUndefined()
    const { cells, rowCount, last } = joiner.add(chunk([4], { rowCount: 3, last: true }))!
    expect([...cells]).toEqual([1, 2, 3, 4])
    expect({ rowCount, last }).toEqual({ rowCount: 3, last: true })
  }
})

test('rejects an answer that ends within a row, and a row that never ends', () => {
  const cut = chunk([1], { unfinished: true, last: true })
  expect(() => new ChunkJoiner().add(cut)).toThrow(expect.objectContaining({ code: 'MALFORMED' }))
  const joiner = new ChunkJoiner()
  const cells = new Uint8Array(ROW_BYTES_MAX / 2)
  const partOfRow: Rows = { ...chunk([]), cells, unfinished: true }
  joiner.add(partOfRow)
  joiner.add(partOfRow)
  expect(() => joiner.add(partOfRow)).toThrow(expect.objectContaining({ code: 'MALFORMED' }))
})
