import { real } from '@quorumlite/client'
import { beforeEach, describe, expect, test } from 'vitest'
import type { DatabaseHarness } from './database-fixtures.ts'

export function testTypes(on: DatabaseHarness): void {
  beforeEach(async () => {
    await on.db.execute(`
      create table jar (id integer primary key, price DECIMAL(9, 2), note);
      create view cheap as select price as cost from jar where price < 10;
      insert into jar values (1, 7, null)`)
  })

  describe('real()', () => {
    test('binds a whole number as REAL, wherever parameters are taken', async () => {
      const { db } = on
      const halves = 'select 7 / ? as plain, 7 / ? as marked'
      const expected = [{ plain: 3, marked: 3.5 }]
      expect(await db.query(halves, [2, real(2)])).toEqual(expected)
      expect(await db.transaction((tx) => tx.query(halves, [2, real(2)]))).toEqual(expected)
      await db.execute('update jar set note = :note', { note: real(2 ** 40) })
      await db.executeMany('insert into jar (note) values (?)', [[real(0)], [0]])
      expect(await db.query('select quote(note) from jar', [], { values: true })).toEqual([
        ['1099511627776.0'],
        ['0.0'],
        ['0'],
      ])
    })

    test.each(['2', 2n, null])('refuses %s', (value) => {
      expect(() => real(value as never)).toThrow(
        expect.objectContaining({ code: 'INVALID_PARAMETER' }),
      )
    })
  })

  describe('declared types', () => {
    const COLUMNS = 'id, price, note, price + 1'
    const columnTypes = ['INTEGER', 'DECIMAL(9, 2)', null, null]
    const options = { columnTypes: true }

    test('come with every kind of result that asks for them, also without rows', async () => {
      const { db } = on
      const select = `select ${COLUMNS} from jar where id = 0`
      const update = `update jar set note = 1 returning ${COLUMNS}`
      const results = [
        await db.query(select, [], options),
        await db.stream(select, [], options).head(),
        await db.execute(update, [], options),
        ...(await db.batch([update], options)),
        await db.transaction((tx) => tx.execute(update, [], options)),
        await db.transaction((tx) => tx.query(select, [], options), { readOnly: true }),
      ]
      for (const result of results) expect(result.columnTypes).toEqual(columnTypes)
      expect((await db.query(select)).columnTypes).toBeUndefined()
    })

    test('come with results of many chunks, and with those of coalesced writes that ask', async () => {
      const { db } = on
      const many = `with n(i) as (select 1 union all select i + 1 from n limit 20000) select ${COLUMNS} from n, jar`
      expect((await db.query(many, [], options)).columnTypes).toEqual(columnTypes)
      const insert = `insert into jar default values returning ${COLUMNS}`
      const results = await Promise.all(
        [options, {}, options].map((each) => db.execute(insert, [], each)),
      )
      expect(results.map((result) => result.columnTypes)).toEqual([
        columnTypes,
        undefined,
        columnTypes,
      ])
    })

    test('follow a change of the schema', async () => {
      const { db } = on
      const typesNow = async () =>
        (await db.query('select price from jar', [], options)).columnTypes
      expect(await typesNow()).toEqual(['DECIMAL(9, 2)'])
      await db.execute('drop table jar; create table jar (price money)')
      expect(await typesNow()).toEqual(['money'])
    })
  })

  describe('describe()', () => {
    test('gives the columns with their origins, and the parameters', async () => {
      const { db } = on
      expect(await db.describe('select cost as c, ? + :n from cheap;')).toEqual({
        columns: [
          { name: 'c', type: 'DECIMAL(9, 2)', table: 'jar', column: 'price' },
          { name: '? + :n', type: null, table: null, column: null },
        ],
        parameters: [null, ':n'],
        readOnly: true,
      })
    })

    test.each([
      'delete from jar returning id',
      'drop table jar',
      'begin',
      'pragma foreign_keys = off',
      'pragma user_version = 1',
    ])('does not run %s', async (sql) => {
      const { db, client } = on
      const before = client.position
      expect(await db.describe(sql)).toMatchObject({ readOnly: false })
      expect(await db.query('select id, foreign_keys from jar, pragma_foreign_keys')).toEqual([
        { id: 1, foreign_keys: 1 },
      ])
      expect(client.position).toEqual(before)
    })

    test('in a transaction sees its schema, runs nothing, and leaves it open after an error', async () => {
      const { db } = on
      await db.transaction(async (tx) => {
        await tx.execute('create table pot (size real); insert into pot values (1)')
        const { columns } = await tx.transaction((it) => it.describe('delete from pot returning *'))
        expect(columns).toEqual([{ name: 'size', type: 'REAL', table: 'pot', column: 'size' }])
        for (const sql of ['rollback', 'pragma foreign_keys = off']) await tx.describe(sql)
        await expect(tx.describe('select * from pan')).rejects.toThrow('no such table')
        const state = 'select changes(), size, foreign_keys from pot, pragma_foreign_keys'
        expect(await tx.query(state, [], { values: true })).toEqual([[1, 1, 1]])
      })
      const described = db.transaction((tx) => tx.describe('delete from pot'), { readOnly: true })
      expect(await described).toEqual({ columns: [], parameters: [], readOnly: false })
    })

    test('follows a change of the schema', async () => {
      const { db } = on
      expect((await db.describe('select * from jar')).columns).toHaveLength(3)
      await db.execute('alter table jar drop note')
      expect((await db.describe('select * from jar')).columns).toHaveLength(2)
    })

    test.each([
      ['select * from pot', 'SQL_ERROR'],
      ['select 1; select 2', 'INVALID_ARGUMENT'],
      ['-- nothing', 'INVALID_ARGUMENT'],
      ["attach 'a' as a", 'STATEMENT_REFUSED'],
    ])('refuses %s', (sql, code) =>
      expect(on.db.describe(sql)).rejects.toMatchObject({ code, sql }),
    )
  })
}
