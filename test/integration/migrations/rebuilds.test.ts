// What a table keeps when a migration rebuilds it.
import { migrate } from '@quorumlite/migrations'
import { beforeEach, describe, expect, test } from 'vitest'
import { useCluster } from '../semantics/support.ts'

const on = useCluster({ seed: 44, nodes: 1 })

const DECIMAL = 'text collate decimal'
const LONG = '123456.123456789012345'
const columns = (type) => `(id integer primary key autoincrement, price ${type}, note text)`
const REBUILDS = {
  'renames its copy': (type) => `create table new_t ${columns(type)};
    insert into new_t select * from T; drop table T; alter table new_t rename to T`,
  'renames the original': (type) => `alter table T rename to old_t; create table T ${columns(type)};
    insert into T select * from old_t; drop table old_t`,
  'copies the rows back': (type) => `create table saved as select * from T; drop table T;
    create table T ${columns(type)}; insert into T select * from saved; drop table saved`,
  'is an ALTER COLUMN': (type) => `alter table T alter column price to price ${type}`,
}
const run = (...scripts) =>
  on.run(
    migrate(
      on.db,
      scripts.map((sql, i) => ({ name: String(i + 1), sql })),
      { baseline: 'none' },
    ),
  )
const prices = async () => (await on.rows('select price from T')).flat()
const nextId = async () =>
  (await on.execute('insert into T default values returning id')).rows[0].id

beforeEach(() =>
  on.execute(`create table T ${columns(DECIMAL)};
    insert into T (price, note) values ('${LONG}', '1.10'), ('12.50', null), ('1', null);
    delete from T where id = 3`),
)

describe.each(Object.entries(REBUILDS))('a rebuild that %s', (_, rebuild) => {
  test('keeps decimals and the counter', async () => {
    await run(rebuild(DECIMAL), rebuild(DECIMAL))
    expect(await prices()).toEqual([LONG, '12.50'])
    expect(await nextId()).toBe(4)
  })

  test.each(['numeric', 'real'])('cannot round decimals to %s, except on purpose', async (type) => {
    // A later migration cannot bring the digits back.
    const error = await run(rebuild(type), rebuild(DECIMAL)).catch((it) => it)
    expect(error).toMatchObject({
      code: 'STATEMENT_REFUSED',
      message: expect.stringMatching(/^migration 1 failed.*column price/),
    })
    expect(await prices()).toEqual([LONG, '12.50'])
    await run(`${/UPDATE .*/.exec(error.hint)[0]}; ${rebuild(type)}`)
    expect(await prices()).toEqual([Number(LONG), 12.5])
  })
})

test('an empty table keeps its counter', async () => {
  await run(`delete from T; ${REBUILDS['renames its copy']('numeric')}`)
  expect(await nextId()).toBe(4)
})

test('a table that is replaced without its rows starts anew', async () => {
  await run(`drop table T; create table T ${columns('numeric')}`)
  expect(await nextId()).toBe(1)
})

test('a column without the collation can become numeric', async () => {
  await run('alter table T alter column note to note numeric')
  expect(await on.rows('select note from T')).toEqual([[1.1], [null]])
})
