import { afterEach, describe, expect, test } from 'vitest'
import type { Change } from '../../../../packages/extensions/feed/src/change-types.ts'
import { CapturedWorker } from '../support/captured-worker.ts'
import { MAIN, type TestWorkerOptions } from '../support/sql-worker.ts'

const MIB = 1024 * 1024
const series = (count: number): string =>
  `with recursive n(i) as (select 1 union all select i + 1 from n where i < ${count})`
const fill = (rows: number, bytes: number): string =>
  `${series(rows)} insert into t (v) select randomblob(${bytes}) from n`

let db: CapturedWorker
afterEach(() => db[Symbol.dispose]())

async function open(
  settings: Parameters<CapturedWorker['enable']>[0] = {},
  options?: TestWorkerOptions,
): Promise<void> {
  db = await CapturedWorker.open(options)
  await db.run('create table t (id integer primary key, v)', 'create table other (v)')
  await db.enable(settings)
}

/** Also compares the copy with the database. */
const ops = async (): Promise<string[]> => (await db.follow()).map(summarize)
const number = async (sql: string): Promise<number> => Number((await db.rows(sql))[0]![0])
const transaction = (...statements: string[]) => db.send({ kind: 'transaction', statements })

function summarize(change: Change): string {
  return change.op === 'schema' ? change.sql : `${change.op} ${'table' in change && change.table}`
}

describe('rows', () => {
  test('have their values before and after, their key and their rowids', async () => {
    await open()
    await db.run('create table p (k text primary key, r real, g as (r * 2), s as (r + 1) stored)')
    await db.follow()
    await db.run(
      "insert into p values ('a', 2), (null, 9223372036854775807)",
      "update p set k = 'b', rowid = 7 where k = 'a'",
      'delete from p where k is null',
    )
    const row = { k: 'a', r: 2, s: 3 }
    expect(await db.follow()).toMatchObject([
      { op: 'insert', table: 'p', key: { k: 'a' }, after: row, rowidAfter: 1n },
      { op: 'insert', key: { rowid: 2n }, after: { r: 2 ** 63 } },
      {
        op: 'update',
        key: { k: 'a' },
        before: row,
        after: { k: 'b' },
        rowidBefore: 1n,
        rowidAfter: 7n,
      },
      { op: 'delete', key: { rowid: 2n }, rowidBefore: 2n },
    ])
  })

  test('keep the bytes of a text that is not UTF-8', async () => {
    await open()
    await db.run("insert into t values (1, cast(x'61ff0062' as text))")
    const sql =
      "select count(*) from sqlite_quorumlite_changes where instr(rows, x'040400000061ff0062')"
    expect(await number(sql)).toBe(1)
  })

  test('of virtual, shadow and temporary tables are left out', async () => {
    await open()
    await db.run('create virtual table f using fts5(x)')
    await db.run(
      "insert into f values ('word')",
      'create temp table t (x); insert into t values (1); insert into main.t values (1, 1)',
    )
    expect(await ops()).toEqual(['create virtual table f using fts5(x)', 'insert t'])
  })

  test('are reported by a DELETE that was compiled before the hook was installed', async () => {
    await open()
    await db.run('insert into t values (1, 1)')
    // Temporary objects end the connection.
    await db.run('create temp table x (x); select 1')
    await db.run('delete from t')
    expect(await ops()).toEqual(['insert t', 'delete t'])
  })

  test('that a failed statement keeps are reported, and no others', async () => {
    await open()
    await db.run(
      'create table s (id integer primary key, n integer) strict',
      'insert into s values (1, 1)',
    )
    await db.follow()
    await transaction(
      'insert or fail into t values (1, 1), (1, 2)',
      'insert into t values (2, 1), (2, 2)',
      "replace into s values (1, 'text')",
    )
    expect(await ops()).toEqual(['insert t'])
  })

  test('that are copied without a later column have its default', async () => {
    await open()
    await db.run('insert into t values (1, 1)', "alter table t add column d default 'old'")
    await db.run("create table u (id integer primary key, v, d default 'old')")
    expect((await db.follow())[1]).toMatchObject({ tables: [{ addedValue: 'old' }] })
    await db.run('insert into u select * from t')
    expect(await db.follow()).toMatchObject([{ op: 'insert', table: 'u', after: { d: 'old' } }])
  })
})

describe('changes of the schema', () => {
  test('can be run on a copy, and a rename needs no reload', async () => {
    await open()
    await db.run('insert into t values (1, 1)', 'alter table t rename to u')
    await db.run('create table c as select * from u')
    await db.run('analyze')
    const expected = [
      'insert t',
      'alter table t rename to u',
      'CREATE TABLE c(id INT,v)',
      'reload c',
    ]
    expect(await ops()).toEqual(expected)
  })

  test('bring tables into and out of the listed ones, as do the settings', async () => {
    await open({ tables: ['T'] })
    await db.run(
      'create table fresh (a)',
      'insert into fresh values (1)',
      'create view w as select 1',
    )
    expect(await ops()).toEqual([])
    await db.run('alter table t rename to old', 'alter table fresh rename to t')
    expect(await ops()).toEqual(['reload t', 'DROP TABLE "t"', 'CREATE TABLE "t" (a)', 'reload t'])
    await db.enable({ tables: ['other'] })
    expect((await ops())[0]!.split(';\n').sort()).toEqual([
      'CREATE TABLE other (v)',
      'DROP TABLE "t"',
    ])
    const { error } = await db.configure({ tables: ['w'] })
    expect(error?.message).toBe('cannot capture changes: table "w" does not exist')
  })

  test('VACUUM reloads the tables that it renumbers, in its commit', async () => {
    await open()
    await db.run('create table keyed (k text primary key)', 'create table dense (v)')
    for (const table of ['other', 'keyed', 'dense'])
      await db.run(`insert into ${table} values (null), (2), (null)`)
    await db.run('delete from other where v = 2', 'delete from keyed where k = 2')
    await db.follow()
    const before = db.worker.of('executed').length
    await db.run('vacuum')
    expect(db.worker.of('executed')).toHaveLength(before + 1)
    expect(await ops()).toEqual(['reload other'])
  })
})

describe('a large commit', () => {
  test('takes several rows, of which the last is marked', async () => {
    await open()
    await db.run(fill(25, 100_000))
    expect(await db.follow()).toHaveLength(25)
    expect(await db.rows('select last from sqlite_quorumlite_changes where number > 1')).toEqual([
      [0n],
      [0n],
      [1n],
    ])
  })

  test('beyond bytesMax reloads only the table with the most changes', async () => {
    await open({ bytesMax: 10_000 })
    await db.run('insert into other values (1)', fill(100, 1000), 'insert into other values (2)')
    expect(await ops()).toEqual(['insert other', 'insert other', 'reload t'])
  })

  test('is forgotten with its savepoint', async () => {
    await open({ bytesMax: 10_000 })
    await transaction('savepoint s', fill(100, 1000), 'rollback to s', fill(1, 1))
    expect(await ops()).toEqual(['insert t'])
    await transaction(fill(1, 1), 'savepoint s', fill(100, 1000), 'rollback to s')
    expect(await ops()).toEqual(['reload t'])
  })

  test('in a write thread needs no memory for all changes of one statement', async () => {
    await open({}, { limits: { shortWriteSteps: 1000, readerMemoryBytesMax: 64 * MIB } })
    await db.run('insert into t values (1, zeroblob(1000000))')
    await db.run(
      'create trigger again after insert on other begin update t set v = iif(new.v % 2, 1, zeroblob(1000000)); end',
    )
    await db.follow()
    // 400 MB of changes, in a thread with 128 MiB.
    await db.run(`${series(400)} insert into other select i from n`)
    expect(db.worker.of('writeMoved')).toHaveLength(1)
    expect((await ops()).slice(399)).toEqual(['insert other', 'reload t'])
  })
})

describe('trimming', () => {
  const count = () => number('select count(*) from sqlite_quorumlite_changes')
  const [minuteMs, dayMs] = [60_000, 86_400_000]
  const writeAfter = async (durationMs: number): Promise<void> => {
    await db.worker.clock.advance(durationMs)
    await db.run(fill(1, 1))
  }

  test('removes a bounded number of old rows with each commit', async () => {
    await open({ keepMs: 1000 })
    for (let i = 0; i < 300; i++) await db.run(fill(1, 1))
    await db.follow()
    for (let i = 0; i < 3; i++) await writeAfter(61_001)
    expect(await count()).toBe(304 - 258)
    await writeAfter(10)
    expect(await count()).toBe(4)
    expect(await ops()).toHaveLength(4)
  })

  test('keeps the changes that were made while the clock was behind', async () => {
    await open({ keepMs: dayMs })
    await db.worker.clock.advance(2 * dayMs)
    db.worker.clock.shiftWall(-28 * dayMs)
    for (let i = 0; i < 3; i++) await writeAfter(1_000)
    db.worker.clock.shiftWall(28 * dayMs)
    for (let i = 0; i < 23; i++) await writeAfter(60 * minuteMs)
    expect(await ops()).toHaveLength(26)
    for (let i = 0; i < 9; i++) await writeAfter(60 * minuteMs)
    expect(await count()).toBe(26)
  })

  test.each([1, 30])('does not believe a clock that has just leapt %i days ahead', async (days) => {
    await open({ keepMs: dayMs })
    for (let i = 0; i < 20; i++) await writeAfter(minuteMs)
    await writeAfter(days * dayMs)
    for (let i = 0; i < 10; i++) await writeAfter(minuteMs)
    expect(await ops()).toHaveLength(31)
    await writeAfter(15 * minuteMs)
    // The rows of the last 14 minutes before the leap wait for a later one to expire.
    expect(await count()).toBe(15 + 12)
  })

  test('keeps up with large commits', async () => {
    await open({ keepBytes: 5 * MIB })
    for (let i = 0; i < 5; i++) await db.run(fill(20, 100_000))
    const kept = await number('select sum(length(rows)) from sqlite_quorumlite_changes')
    expect(kept).toBeLessThanOrEqual(5 * MIB)
    expect(kept).toBeGreaterThan(4 * MIB - 300_000)
  })
})

describe.each(['execute', 'long'] as const)('a database at its size limit (%s)', (kind) => {
  async function openFull(): Promise<void> {
    await open()
    db.worker.post({ kind: 'setSizeLimit', database: MAIN, pagesMax: 100 })
    while (!(await db.attempt(fill(10, 300))).error) await db.follow()
    while (!(await db.attempt(fill(1, 300))).error) await db.follow()
  }
  const succeeds = async (statement: string): Promise<void> =>
    expect((await db.send({ kind, statements: [statement] })).at(-1)).toBeInstanceOf(Array)

  test('gives all its room to the rows, and can delete them', async () => {
    await openFull()
    expect(await number('select count(*) from t')).toBeGreaterThan(1100)
    await succeeds('delete from t where id = 1')
    expect(await ops()).toEqual(['delete t'])
    // It frees no page.
    await succeeds('delete from t where id % 10 = 0')
    expect(await ops()).toEqual(['reload t'])
    expect((await db.configure(undefined)).error).toBeUndefined()
  })

  test('makes cursors too old if not even a reload fits', async () => {
    await open()
    const columns = Array.from({ length: 300 }, (_, i) => `a_column_${i}`)
    await db.run(`create table wide (${columns.join()})`, 'insert into wide default values')
    await db.configure(undefined)
    await db.enable()
    await db.run('vacuum')
    db.worker.post({ kind: 'setSizeLimit', database: MAIN, pagesMax: 1 })
    await succeeds('delete from wide')
    expect(await db.rows('select number, previous_tag from sqlite_quorumlite_changes')).toEqual([
      [3n, 0n],
    ])
  })
})

describe('the tables of the feed', () => {
  const CHANGES = 'sqlite_quorumlite_changes'

  test.each([
    `delete from ${CHANGES}`,
    `update main.${CHANGES.toUpperCase()} set tag = 1`,
    'replace into sqlite_quorumlite_state values (1, 1)',
    'insert into main.sqlite_quorumlite_capture select 0 where 0',
    'INSERT INTO main.sqlite_quorumlite_capture SELECT 0 WHERE 0',
    'select * from sqlite_quorumlite_capture',
    `drop table ${CHANGES}`,
    `pragma writable_schema = on; drop table ${CHANGES}`,
    `pragma writable_schema = on; delete from sqlite_schema where name = '${CHANGES}'`,
    `alter table ${CHANGES} add column x`,
    `alter table ${CHANGES} alter column tag set not null`,
    `alter table ${CHANGES} rename to mine`,
    `create index i on ${CHANGES} (tag)`,
    `create trigger g after insert on ${CHANGES} begin select 1; end`,
    `create temp trigger g after insert on main.${CHANGES} begin select 1; end; select 1`,
    `create temp table ${CHANGES} (x); select 1`,
    `insert into t values (1, 1); create trigger g after insert on t begin delete from ${CHANGES}; end; insert into t values (2, 2)`,
    `create table child (n references ${CHANGES} on delete cascade)`,
  ])('refuse %s', async (statement) => {
    await open()
    await db.run(fill(1, 1), 'delete from t')
    const { error, executed } = await db.attempt(statement)
    expect(error?.code).toMatch(/STATEMENT_REFUSED|SQL_ERROR/)
    expect(error?.message).not.toMatch(/syntax/)
    expect(executed.speculation).toBe(0)
  })

  test('are not changed by equal settings, and begin another history after they were dropped', async () => {
    await open()
    expect((await db.configure({})).executed.speculation).toBe(0)
    const history = await number(`select history from ${CHANGES}`)
    await db.configure(undefined)
    expect(await number("select count(*) from sqlite_schema where name like 'sqlite%'")).toBe(0)
    await db.run(fill(1, 1))
    await db.enable()
    expect(await number(`select history from ${CHANGES}`)).not.toBe(history)
    expect(await db.rows('pragma integrity_check')).toEqual([['ok']])
  })

  test('follow the log when enabling or disabling is aborted', async () => {
    await open()
    db.publishes = false
    await db.configure(undefined)
    await db.run(fill(1, 1))
    db.publishes = true
    db.worker.post({ kind: 'abortSpeculation', database: MAIN, epoch: 1 })
    await db.run(fill(1, 1))
    expect(await ops()).toEqual(['insert t'])
  })

  test('store a cursor by compare-and-set, without a batch, and keep it when the feed is off', async () => {
    await open()
    const store = async (expected: string | undefined, value: string | undefined) => {
      const request = { database: '', name: 'hook', expected, value }
      return (await db.ask({ kind: 'storeCursor', value: request })).results[0]?.changes
    }
    expect([
      await store(undefined, 'a'),
      await store(undefined, 'b'),
      await store('a', 'c'),
    ]).toEqual([1, 0, 1])
    expect(await number(`select max(number) from ${CHANGES}`)).toBe(1)
    await db.configure(undefined)
    await db.enable()
    expect([await store('a', undefined), await store('c', undefined)]).toEqual([0, 1])
  })
})
