import { createRequire } from 'node:module'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { dryRunMigrations } from '../../../packages/quorumlite/src/admin.ts'
import { migrate } from '../../../packages/quorumlite/src/index.ts'
import { scriptToFile } from '../../../packages/cli/src/load/script-to-file.ts'
import {
  createTestDatabase,
  type TestDatabase,
} from '../../../packages/quorumlite/src/testing/index.ts'

createRequire(import.meta.url)('@quorumlite/harness/inject-traps.cjs')

const functions = new URL('../../support/sql-functions.js', import.meta.url)
let db: TestDatabase

beforeAll(async () => {
  db = await createTestDatabase({ functions })
  await db.execute(`create table n (g, v); insert into n values (1, 2), (1, 3), (2, 4), (2, 5)`)
})
afterAll(() => db.close())

const valueOf = async (expression: string, params: string[] = []): Promise<unknown> =>
  (await db.query(`select ${expression} as v`, params))[0]!['v']

describe('a scalar function', () => {
  test.each([
    ['null', 'NULL'],
    ['-7', '-7'],
    ['9007199254740991', '9007199254740991'],
    ['1.5', '1.5'],
    ["''", "''"],
    ["'é😀'", "'é😀'"],
    ["x''", "X''"],
    ["x'00ff'", "X'00FF'"],
    ['zeroblob(2)', "X'0000'"],
  ])('gets and returns %s', async (literal, quoted) => {
    expect(await valueOf(`quote(same(${literal}))`)).toBe(quoted)
  })

  test.each([
    ['undefined', 'NULL'],
    ['true', '1'],
    ['Object(2)', '2.0'],
    ['-(2n ** 63n)', '-9223372036854775808'],
    ['new Uint8Array([1, 2, 3]).subarray(1)', "X'0203'"],
    ['Float32Array.of(2, 1).subarray(1)', "X'0000803F'"],
  ])('returns %s as %s', async (code, quoted) => {
    expect(await valueOf('quote(evaluate(?))', [code])).toBe(quoted)
  })

  test.each(['NaN', 'Object(NaN)'])('fails its statement if it returns %s', async (code) => {
    await expect(valueOf('evaluate(?)', [code])).rejects.toThrow('returned NaN')
  })

  test('has the options of better-sqlite3, and serves REGEXP', async () => {
    expect(await valueOf("joined() || joined('a', 1, 2.5)")).toBe('a/1/2.5')
    expect(await valueOf('quote(exact(9007199254740993))')).toBe('9007199254740994')
    expect(await valueOf("base64(x'010203')")).toBe('AQID')
    expect(await valueOf("hex(same('a' || char(0) || 'b'))")).toBe('610062')
    expect(await valueOf("('abc' regexp '^a') || ('abc' regexp '^b')")).toBe('10')
    expect(await valueOf('(select count(distinct counter()) from n)')).toBe(4)
    expect(await valueOf('(select count(distinct counted_once()) from n)')).toBe(1)
    await expect(valueOf('twice(1, 2)')).rejects.toThrow('wrong number of arguments')
  })

  test.each([
    ['throw new TypeError("no")', 'threw TypeError: no'],
    ['throw Object.create(null)', 'threw [Object: null prototype] {}'],
    ['(function f() { f() })()', 'threw RangeError: Maximum call stack'],
    ['Promise.reject(new Error("late"))', 'returned a promise'],
    ['new Date()', 'returned a value of type Date'],
    ['2n ** 63n', 'returned a bigint that is out of range'],
  ])('fails its statement with %s', async (code, problem) => {
    await expect(valueOf('evaluate(?)', [code])).rejects.toMatchObject({
      code: 'SQL_ERROR',
      message: expect.stringContaining(`function evaluate() ${problem}`),
    })
  })

  test('does not get a rounded integer', async () => {
    await expect(valueOf('same(9007199254740993)')).rejects.toThrow('set safeIntegers')
  })

  test('does not overwrite the parameters of its statement', async () => {
    await db.execute('create table p (a, b)')
    const rows = [
      ['x', 'first'],
      ['y', 'second'],
    ]
    await db.executeMany('insert into p values (repeated(?, 20000000), ?)', rows.slice(0, 1))
    await db.executeMany('insert into p values (repeated(?, 100), ?)', rows.slice(1))
    expect(await db.query('select length(a) as a, b from p')).toEqual([
      { a: 20_000_000, b: 'first' },
      { a: 100, b: 'second' },
    ])
    await db.execute('drop table p')
  })

  test('that throws undoes its statement, and no other', async () => {
    await db.execute('create table w (v)')
    const insert = 'insert into w values (positive(?)), (positive(?))'
    const together = [
      [1, 2],
      [3, 0],
      [4, 5],
    ].map((values) => db.execute(insert, values))
    const outcomes = await Promise.allSettled(together)
    expect(outcomes.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled'])
    await db.transaction(async (tx) => {
      await tx.execute(insert, [6, 7])
      await expect(tx.execute(insert, [8, 0])).rejects.toThrow('0 is not positive')
    })
    expect(await valueOf('(select listed(v) from w)')).toBe('1,2,4,5,6,7')
  })
})

describe('an aggregate function', () => {
  test('has a state for each group, also for an empty one', async () => {
    expect(await db.query('select product(v) as p, listed(v) as l from n group by g')).toEqual([
      { p: 6, l: '2,3' },
      { p: 20, l: '4,5' },
    ])
    expect(await valueOf('(select product(v) from n where 0)')).toBe(1)
  })

  test('is a window function if it has an inverse', async () => {
    const rows = await db.query('select listed(v) over (order by v rows 1 preceding) as l from n')
    expect(rows.map(({ l }) => l)).toEqual(['2', '2,3', '3,4', '4,5'])
    await expect(db.query('select product(v) over () from n')).rejects.toThrow('window')
  })

  test('starts over after a statement that failed', async () => {
    await expect(valueOf('(select product(5 - v) from n)')).rejects.toThrow('product() threw')
    expect(await valueOf('(select product(v) from n)')).toBe(120)
  })
})

describe('a schema cannot use a function', () => {
  test.each([
    'create view s as select twice(v) from n',
    "create view s as select v regexp 'a' from n",
    'create view s as select "twice" /* */ (v) from n',
    'create trigger s after update of v on n begin select twice(1); end',
    'create trigger s after delete on n begin select twice(1); end',
    'create table s (v default (twice(1)))',
    'create table s (v check (twice(v)))',
    'create table s (v, w as (fixed(v)))',
    'create index s on n (fixed(v))',
    'alter table n add column s check (twice(s))',
  ])('%s', async (sql) => {
    const refused = { code: 'STATEMENT_REFUSED', message: expect.stringContaining('unsafe use') }
    const before = await db.query('select * from sqlite_schema')
    await expect(db.execute(sql)).rejects.toMatchObject(refused)
    await db.transaction((tx) => expect(tx.execute(sql)).rejects.toMatchObject(refused))
    expect(await db.query('select * from sqlite_schema')).toEqual(before)
  })

  test('nor can the default of a new column of an empty table', async () => {
    await db.execute('create table empty (v)')
    const altered = db.execute('alter table empty add column s default (twice(1))')
    await expect(altered).rejects.toMatchObject({ code: 'STATEMENT_REFUSED' })
  })

  test('but may have its name, and its results', async () => {
    await db.execute('create table twice (v)')
    await db.execute('create table made as select twice(2) as v')
    expect(await db.query('select v from made')).toEqual([{ v: 4 }])
  })

  test('nor can a file that is loaded', async () => {
    const file = await scriptToFile('create view s as select twice(1)')
    await expect(db.client.importDatabase('loaded', file)).rejects.toMatchObject({
      code: 'UNSUPPORTED_DATABASE_FILE',
      message: expect.stringContaining('twice()'),
    })
  })
})

test('describe, migrations, their dry run and loaded scripts know the functions', async () => {
  expect((await db.describe('select twice(?) as v')).columns).toMatchObject([{ name: 'v' }])
  const sql = 'create table m (v); insert into m values (twice(4))'
  const migrations = [{ name: '1_m', sql }]
  const { tables } = await dryRunMigrations(db.client, migrations, { baseline: 'none' })
  expect(tables).toContainEqual({ name: 'm', rowsBefore: null, rowsAfter: 1 })
  await migrate(db, migrations, { baseline: 'none' })
  await db.client.importDatabase('script', await scriptToFile(sql, functions.href))
  for (const each of [db, db.client.database('script')])
    expect(await each.query('select v from m')).toEqual([{ v: 8 }])
})

test('a new engine after a trap has the functions', async () => {
  const trap = db.execute('insert into n select /* trap in store */ 1, 1')
  await expect(trap).rejects.toMatchObject({ code: 'ENGINE_FAILED' })
  expect(await valueOf('twice(2)')).toBe(4)
})
