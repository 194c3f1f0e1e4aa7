import type { Database } from '@quorumlite/client'
import { expect, test } from 'vitest'
import { type DatabaseHarness, rowsOf } from './database-fixtures.ts'

const CREATE = 'create table t (id integer primary key, v)'
const INSERT = 'insert into t values (?, ?)'

const numbered = (length: number) => Array.from({ length }, (_, id) => [id, `row ${id}`])
const stored = (db: Database) => rowsOf(db, 'select * from t')

export function testExecuteMany(on: DatabaseHarness): void {
  test('stores all types of values, and counts the changes of all rows', async () => {
    const { db } = on
    await db.execute(CREATE)
    const values = [
      null,
      -1,
      2 ** 40,
      2n ** 62n,
      0.5,
      '',
      'größer',
      Uint8Array.of(1, 2, 3),
      'x'.repeat(2 ** 21),
    ]
    const rows = [...values.entries()]
    expect(await db.executeMany(INSERT, rows)).toMatchObject({ rowCount: 9, changes: 9 })
    expect(await stored(db)).toEqual(rows)
    const deleted = await db.executeMany('delete from t where id < ?', [[3], [0], [5]], {
      chunkRows: 2,
    })
    expect(deleted).toMatchObject({ rowCount: 3, changes: 5 })
    expect(await db.executeMany(INSERT, [])).toEqual({ rowCount: 0, changes: 0 })
  })

  test('binds names in any order', async () => {
    const { db } = on
    await db.execute(CREATE)
    const insert = 'insert into t values (:id, :v)'
    await db.executeMany(insert, [
      { id: 0, v: 'row 0' },
      { v: 'row 1', id: 1 },
    ])
    await db.executeMany(insert, [
      { v: 'row 2', id: 2 },
      { id: 3, v: 'row 3' },
    ])
    expect(await stored(db)).toEqual(numbered(4))
  })

  test.each([
    ['all', 0],
    ['chunk', 20],
  ] as const)("a failed row is named, and commit '%s' keeps %i rows", async (commit, kept) => {
    const { db } = on
    await db.execute(CREATE)
    let committed = 0
    const options = { commit, chunkRows: 10, onCommit: (count: number) => (committed = count) }
    const rows = numbered(40).with(27, [3, 'again'])
    await expect(db.executeMany(INSERT, rows, options)).rejects.toMatchObject({
      message: expect.stringContaining('UNIQUE constraint failed'),
      details: { rowIndex: 27 },
    })
    expect(committed).toBe(kept)
    expect(await stored(db)).toEqual(numbered(kept))
  })

  test.each<[string, string, unknown, object?]>([
    ['INVALID_PARAMETER', INSERT, [[1, 1], [2]]],
    ['INVALID_PARAMETER', INSERT, [[1, 1], { id: 2, v: 2 }]],
    ['INVALID_PARAMETER', 'insert into t (id) values (:id)', [{ id: 1 }, { id: 2, v: 2 }]],
    ['INVALID_PARAMETER', 'insert into t (id) values (:id)', [{ id: 1 }, { di: 2 }]],
    ['INVALID_PARAMETER', INSERT, [[1, new Date()]]],
    ['INVALID_PARAMETER', INSERT, [1, 2]],
    ['INVALID_ARGUMENT', INSERT, undefined],
    ['INVALID_ARGUMENT', `${INSERT} returning id`, numbered(1)],
    ['INVALID_ARGUMENT', 'drop table t', [[]]],
    ['INVALID_ARGUMENT', INSERT, numbered(1), { chunkRows: 0 }],
    ['INVALID_ARGUMENT', INSERT, numbered(1), { commit: 'each' }],
    ['ABORTED', INSERT, numbered(1), { signal: AbortSignal.abort() }],
    ['TRANSACTION_TOO_LARGE', INSERT, numbered(4097), { chunkRows: 1 }],
  ])('bad input %# is refused with %s, and writes nothing', async (code, sql, rows, options) => {
    const { db } = on
    await db.execute(CREATE)
    await expect(db.executeMany(sql, rows as [], options)).rejects.toMatchObject({ code })
    expect(await stored(db)).toEqual([])
  })

  test('an endless source is read only as far as it is written, and is closed on abort', async () => {
    const { db } = on
    await db.execute(CREATE)
    let readWhenClosed = 0
    async function* endless() {
      let id = 0
      try {
        for (; ; id++) yield [id, `row ${id}`]
      } finally {
        readWhenClosed = id + 1
      }
    }
    const abort = new AbortController()
    const onCommit = (count: number) => count === 30 && abort.abort()
    const options = { commit: 'chunk', chunkRows: 10, signal: abort.signal, onCommit } as const
    await expect(db.executeMany(INSERT, endless(), options)).rejects.toMatchObject({
      code: 'ABORTED',
      details: { committedRows: 30 },
    })
    expect(readWhenClosed).toBe(40)
    expect(await stored(db)).toEqual(numbered(30))
  })

  test('within a transaction, a failed row undoes its call and nothing else', async () => {
    const { db } = on
    await db.transaction(async (tx) => {
      await tx.execute(CREATE)
      expect(await tx.executeMany(INSERT, numbered(3), { chunkRows: 2 })).toEqual({
        rowCount: 3,
        changes: 3,
      })
      const failing = tx.executeMany(INSERT, numbered(8).toReversed(), { chunkRows: 2 })
      await expect(failing).rejects.toMatchObject({ details: { rowIndex: 5, columns: ['id'] } })
    })
    expect(await stored(db)).toEqual(numbered(3))
  })
}
