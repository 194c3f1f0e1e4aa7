import { cpSync, mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { type DuckDBConnection, DuckDBInstance } from '@duckdb/node-api'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { createSeededRandom, randomInteger } from '@quorumlite/runtime'
import { type DuckDBSyncWarning, syncToDuckDB } from '@quorumlite/duckdb'
import { type Client, connect, type Database, open, type Quorumlite } from 'quorumlite'
import { disableChanges, enableChanges } from 'quorumlite/changes'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest'
import { SyncState } from '../../../packages/extensions/duckdb/src/sync-state.ts'
import { COLLATED_SCHEMA, randomCollatedWrites } from '../../support/key-collations.ts'
import { RandomSql } from '../../support/random-sql.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { duckDBContents, expectedInDuckDB } from '../../support/sink-contents.ts'

const ROUNDS = scaled(3, { nightly: 100 })
const BULK_ROWS = 120
const TENANTS = scaled(60, { nightly: 900 })

const directory = makeDirectory('duckdb')
const secret = { file: join(directory, 'cluster.secret') }
let ql: Quorumlite
let client: Client
let duckdb: DuckDBInstance
let reader: DuckDBConnection
let warnings: DuckDBSyncWarning[]
let serial = 0

const onWarning = (warning: DuckDBSyncWarning): void => void warnings.push(warning)
const MIXED = { mixedTypes: true, onWarning }
const databases = (name: string): boolean => name.startsWith(`t${serial}-`)
const query = async (sql: string): Promise<unknown[][]> =>
  (await reader.runAndReadAll(sql)).getRows()
const columnsOf = async (table: string): Promise<string> =>
  (await query(`describe ${table}`)).map(([name, type]) => [name, type].join(' ')).join(', ')

async function create(name: string, sql: string, isEnabled = true): Promise<Database> {
  const db = client.database(`t${serial}-${name}`)
  await client.createDatabase(db.name)
  await db.execute(sql)
  if (isEnabled) await enableChanges(db)
  return db
}

async function expectCopied(...tenants: Database[]): Promise<void> {
  for (const db of tenants)
    expect(await duckDBContents(reader, { tenant: db.name })).toEqual(await expectedInDuckDB(db))
}

beforeAll(async () => {
  ql = await open({ dataDir: join(directory, 'node'), bootstrap: true, threads: 'inline', secret })
  client = ql.client
})

beforeEach(async () => {
  serial++
  warnings = []
  duckdb = await DuckDBInstance.create()
  reader = await duckdb.connect()
})

afterEach(() => {
  reader.closeSync()
  duckdb.closeSync()
})

afterAll(async () => {
  await ql.close()
  removeDirectory(directory)
})

describe('under random SQL', () => {
  test('the copies of each tenant, and that of one database, equal them, also after a crash', async () => {
    const directoryOf = (round: number): string => join(directory, `duckdb-${round}`)
    mkdirSync(directoryOf(0))
    // A copy of the open files is what SIGKILL leaves, so DuckDB has to replay its log.
    const recover = async (round: number): Promise<void> => {
      if (round > 0) cpSync(directoryOf(round - 1), directoryOf(round), { recursive: true })
      reader.closeSync()
      duckdb.closeSync()
      duckdb = await DuckDBInstance.create()
      reader = await duckdb.connect()
      // DuckDB writes whole row groups in another way than a few rows.
      const file = join(directoryOf(round), 'copy.duckdb')
      await query(`attach '${file}' as file (row_group_size 2048); use file`)
      rmSync(directoryOf(round - 1), { recursive: true, force: true })
    }
    await recover(0)
    const random = createSeededRandom(SEED)
    const tenants = [await create('a', 'select 1'), await create('b', 'select 1')]
    await enableChanges(tenants[1]!, { bytesMax: 8192 })
    const sqls = tenants.map(
      () => new RandomSql(random, { bulkRowsMax: BULK_ROWS, schemaChanges: 0.2 }),
    )
    for (let round = 0; round < ROUNDS; round++) {
      for (const [i, db] of tenants.entries()) for (let n = 0; n < 7; n++) await sqls[i]!.run(db)
      await syncToDuckDB(client, duckdb, { ...MIXED, catalog: 'file', databases })
      await syncToDuckDB(tenants[0]!, duckdb, { ...MIXED, catalog: 'file', schema: 'one' })
      await recover(round + 1)
      await expectCopied(...tenants)
      expect(await duckDBContents(reader, { schema: 'one' })).toEqual(
        await expectedInDuckDB(tenants[0]!),
      )
    }
    expect(warnings.filter(({ kind }) => kind !== 'column')).toEqual([])
  })
})

describe('values and names', () => {
  test('a column has its declared type, and with mixedTypes other values are kept beside it', async () => {
    const db = await create(
      'a',
      `create table t (id integer primary key, n int, price decimal(9, 2), name text, at datetime, data blob, twice as (n * 2));
      insert into t values (1, 1, 2, 'a', '2026-01-01', x'00'), (2, 9223372036854775807, 2.5, char(0), null, null)`,
    )
    expect(await syncToDuckDB(db, reader)).toEqual({
      databases: 1,
      pending: 0,
      rows: 2,
      failed: [],
    })
    expect(await columnsOf('t')).toBe(
      'id BIGINT, n BIGINT, price DOUBLE, name VARCHAR, at VARCHAR, data BLOB, _quorumlite_key HUGEINT',
    )
    await db.execute(
      `insert into t values (3, 'n/a', 9007199254740993, cast(x'61ff' as text), 5, 'text'), (4, 1.5, 9e999, x'01', 0.5, 1)`,
    )
    await syncToDuckDB(db, reader, MIXED)
    expect(await duckDBContents(reader)).toEqual(await expectedInDuckDB(db))
    expect(await query('select n, n__text, name from t where id = 3')).toEqual([
      [null, 'n/a', 'a\uFFFD'],
    ])
    expect(warnings.map(({ message }) => message)).toContainEqual(
      expect.stringContaining('"n__text"'),
    )
  })

  test('a vector is a blob under both of its type names', async () => {
    const db = await create(
      'a',
      `create table t (a F32_BLOB(1), b FLOAT32(1)); create index i on t (libsql_vector_idx(b));
      insert into t values (vector32('[1]'), vector32('[2]'))`,
    )
    await syncToDuckDB(db, reader)
    expect(await columnsOf('t')).toBe('a BLOB, b BLOB, _quorumlite_key HUGEINT')
  })

  test('rows are told apart by the bytes of their keys, or without a key by their rowids', async () => {
    const keys =
      "(1), ('1'), (x'31'), ('a'), ('A'), (null), (null), (cast(x'fe' as text)), (cast(x'ff' as text))"
    const db = await create(
      'a',
      `create table keyed (k primary key, v); create table plain (k, v, t); create table folded (k collate nocase primary key, v);
      ${['keyed', 'plain', 'folded'].map((it) => `insert or ignore into ${it} (k) values ${keys}`).join(';')}`,
    )
    for (const sql of [
      'select 1',
      "update TABLE set v = 1 where rowid = 6 or hex(k) = 'FE' or k = '1'",
      "delete from TABLE where rowid = 1; update or replace TABLE set k = 'A' where k = 'a'",
    ]) {
      for (const table of ['keyed', 'plain', 'folded'])
        await db.execute(sql.replaceAll('TABLE', table))
      await syncToDuckDB(client, duckdb, { ...MIXED, databases })
      await expectCopied(db)
    }
  })

  test('a change reaches only its row if a key has another collation than its columns', async () => {
    const random = createSeededRandom(SEED)
    const db = await create('a', COLLATED_SCHEMA)
    for (let round = 0; round < 4; round++) {
      for (let i = 0; i < 10; i++) await db.execute(randomCollatedWrites(random))
      await syncToDuckDB(client, duckdb, { ...MIXED, databases })
      await expectCopied(db)
    }
  })

  test('names, types and defaults of a tenant are never run, and external content is copied', async () => {
    const attack = `'"); create table injected (a text); --`
    const [name, text] = [`"${attack.replaceAll('"', '""')}"`, `'${attack.replaceAll("'", "''")}'`]
    const db = await create(
      'a',
      `create table ${name} (${name} ${name} default ${text}); insert into ${name} default values;
      create table page_content (body); insert into page_content values ('a');
      create virtual table page using fts5(body, content=page_content)`,
    )
    await syncToDuckDB(client, duckdb, { databases })
    await db.execute(
      `alter table ${name} add b ${name} default ${text}; insert into page_content values ('b')`,
    )
    await syncToDuckDB(client, duckdb, { databases })
    const tables = "select table_name from duckdb_tables() where table_name not like '_quorumlite%'"
    expect(await query(`${tables} order by 1`)).toEqual([[attack], ['page_content']])
    expect(await query(`select ${name}, b from ${name}`)).toEqual([[attack, attack]])
    expect(await query('select body from page_content order by 1')).toEqual([['a'], ['b']])
  })

  test('names that differ in case are one, and those that are taken get an underscore', async () => {
    await create(
      'a',
      `create table Item (Tenant text, tenant_ text, "" int); insert into item values ('x', 'y', 1)`,
    )
    await create(
      'b',
      `create table ITEM (TENANT text); insert into item values ('z'); create table _quorumlite_cursors (n int)`,
    )
    await syncToDuckDB(client, duckdb, { databases })
    expect(await query('select tenant[-1], tenant__, tenant_, "_" from item order by 1')).toEqual([
      ['a', 'x', 'y', 1n],
      ['b', 'z', null, null],
    ])
    expect(await query('select n from _quorumlite_cursors_')).toEqual([])
  })
})

describe('mismatched values', () => {
  const MISMATCH = { code: 'DUCKDB_FAILED', message: expect.stringContaining('"v" of table "t"') }
  const values = async () => (await query('select v from t order by _quorumlite_key')).flat()

  test('are exact in the column of their name, or fail the sync until they are corrected', async () => {
    const VALUES = ['1', '2.5', '9007199254740993', '1e300', "'a'", "x'00'", "cast(x'ff' as text)"]
    const types = ['integer', 'real', 'numeric', 'text', 'blob', 'boolean', 'datetime', '']
    const random = createSeededRandom(SEED)
    const pick = (all: string[]) => all[randomInteger(random, 0, all.length - 1)]!
    for (const [i, type] of types.entries()) {
      const db = await create(`${i}`, `create table t (v ${type})`)
      const schema = `s${i}`
      const sync = () => syncToDuckDB(db, duckdb, { schema, onWarning })
      for (let round = 0; round < 3; round++) {
        await db.execute(`insert into t values (${pick(VALUES)})`)
        await sync().catch(async (error: unknown) => {
          expect(error).toMatchObject(MISMATCH)
          await db.execute('delete from t where rowid = (select max(rowid) from t)')
          await sync()
        })
        expect(await query(`describe ${schema}.t`)).toHaveLength(2)
        expect(await duckDBContents(reader, { schema })).toEqual(await expectedInDuckDB(db))
      }
    }
    expect(warnings).toEqual([])
  })

  test('a fraction makes an INTEGER column DOUBLE, unless that would round an integer', async () => {
    const db = await create('a', 'create table t (v integer); insert into t values (1000), (999)')
    await syncToDuckDB(db, duckdb)
    await db.execute('update t set v = v * 1.5')
    await syncToDuckDB(db, duckdb)
    expect(await values()).toEqual([1500, 1498.5])
    await db.execute('alter table t add w; insert into t (v) values (9007199254740993)')
    await expect(syncToDuckDB(db, duckdb)).rejects.toMatchObject(MISMATCH)
    expect(await values()).toEqual([1500, 1498.5])
    await db.execute('update t set v = cast(v as integer)')
    await syncToDuckDB(db, duckdb)
    expect(await values()).toEqual([1500n, 1498n, 9007199254740993n])
  })

  test('the default of an added column is checked too', async () => {
    const db = await create('a', 'create table t (n); insert into t values (1)')
    await syncToDuckDB(db, duckdb)
    await db.execute("alter table t add v integer default 'none'")
    await expect(syncToDuckDB(db, duckdb)).rejects.toMatchObject(MISMATCH)
  })

  test('a tenant fails alone, and cannot displace the values of another one', async () => {
    const a = await create('a', 'create table t (v); insert into t values (9007199254740993)')
    await syncToDuckDB(client, duckdb, { databases })
    const b = await create('b', 'create table t (v); insert into t values (0.5)')
    await a.execute('insert into t values (1)')
    const { failed } = await syncToDuckDB(client, duckdb, {
      databases,
      skipFailed: true,
      onWarning,
    })
    expect(failed).toMatchObject([{ database: b.name, error: MISMATCH }])
    expect(await values()).toEqual([9007199254740993n, 1n])
  })

  test('a copy that has extra columns is checked without a new commit', async () => {
    const schema = 'create table t (v integer, w integer); insert into t values (1, 1)'
    const a = await create('a', `${schema}, ('x', 2)`)
    await create('b', `${schema}, (2, 0.5)`)
    await syncToDuckDB(client, duckdb, { ...MIXED, databases })
    const { failed } = await syncToDuckDB(client, duckdb, {
      databases,
      skipFailed: true,
      onWarning,
    })
    expect(failed).toMatchObject([{ database: a.name, error: MISMATCH }])
    expect(await query('select sum(w) from t')).toEqual([[4.5]])
    await a.execute("update t set v = 3 where v = 'x'")
    await syncToDuckDB(client, duckdb, { databases })
    expect(await columnsOf('t')).toBe('tenant VARCHAR, v BIGINT, w DOUBLE, _quorumlite_key HUGEINT')
  })
})

describe('tenants', { tags: ['nightly'] }, () => {
  test('a shared table has the columns of all migrations that tenants are at', async () => {
    const schema =
      "create table t (id integer primary key, name text, price int, old text); insert into t values (1, 'a', 3, 'x')"
    const tenants = [await create('a', schema), await create('b', schema)]
    const migration = `alter table t rename name to title; alter table t drop old; alter table t add state text default 'new';
      create table new (id integer primary key, title text, price real, state text); insert into new select id, title, price / 2.0, state from t;
      drop table t; alter table new rename to t`
    const columns: string[] = []
    await syncToDuckDB(client, duckdb, { databases })
    for (const db of tenants) {
      await db.execute(migration)
      await syncToDuckDB(client, duckdb, { databases, onWarning })
      await expectCopied(...tenants)
      columns.push(await columnsOf('t'))
    }
    expect(columns).toEqual([
      'tenant VARCHAR, id BIGINT, name VARCHAR, price DOUBLE, old VARCHAR, title VARCHAR, state VARCHAR, _quorumlite_key HUGEINT',
      'tenant VARCHAR, id BIGINT, title VARCHAR, price DOUBLE, state VARCHAR, _quorumlite_key HUGEINT',
    ])
    expect(await query("from (show tables) where name = 'new'")).toEqual([])
    expect(warnings).toEqual([])
  })

  test('tables of several row groups keep their rows through migrations', async () => {
    await query(`attach '${join(directory, 'small.duckdb')}' as small (row_group_size 2048)`)
    const fill = (table: string): string => `insert into ${table} (n)
      with recursive s(i) as (select 1 union all select i + 1 from s where i < 5000) select 1 from s`
    const db = await create(
      'a',
      `create table t (n int, v text); create table u (n int); ${fill('t')}`,
    )
    for (const [sql, total] of [
      ['select 1', 5000],
      ["alter table t add z default 'a'; alter table t rename v to w", 5000],
      [`delete from t; alter table t add y; ${fill('t')}`, 5000],
      [`drop table t; alter table u rename to t; ${fill('t')}; ${fill('t')}`, 10_000],
      ['alter table t rename to u; alter table u rename to t; update t set n = 2', 20_000],
    ] as const) {
      await db.execute(sql)
      await syncToDuckDB(db, duckdb, { catalog: 'small' })
      expect(await query('select sum(n)::int from small.t')).toEqual([[total]])
    }
  })

  test('many share transactions, and those without a commit are not read', async () => {
    const first = await create('0', 'create table t (n int); insert into t values (1)')
    for (let i = 1; i < TENANTS; i++) await client.copyDatabase(first.name, `t${serial}-${i}`)
    const pending: number[] = []
    const options = { databases, onProgress: (it: { pending: number }) => pending.push(it.pending) }
    await syncToDuckDB(client, duckdb, options)
    expect(await query('select sum(n)::int from t')).toEqual([[TENANTS]])
    expect(pending.length).toBeLessThanOrEqual(Math.ceil(TENANTS / 500))
    pending.length = 0
    await syncToDuckDB(client, duckdb, options)
    expect(pending).toEqual([])
  })

  test('the rows of one that is no longer selected are deleted, and return with it', async () => {
    const a = await create('a', 'create table t (n int); insert into t values (1)')
    const b = await create('b', 'create table t (n int); insert into t values (2)')
    for (const selected of [[a, b], [b], [a], [a, b]]) {
      await syncToDuckDB(client, duckdb, { databases: selected.map(({ name }) => name) })
      await expectCopied(...selected)
      expect(await query('select count(*)::int from t')).toEqual([[selected.length]])
    }
    const names = new Set([a.name, b.name])
    const options = { databases: (name: string) => names.has(name), intervalMs: 0 }
    await using _ = await syncToDuckDB(client, duckdb, { ...options, follow: true })
    names.delete(a.name)
    await a.execute('insert into t values (4)')
    await expect.poll(() => query('select n::int from t')).toEqual([[2]])
  })

  test('following includes those that are created, and removes those that are dropped', async () => {
    const a = await create('a', 'create table t (n int); insert into t values (1)', false)
    const options = { databases, enableChanges: true, intervalMs: 0, onWarning }
    await using sync = await syncToDuckDB(client, duckdb, { ...options, follow: true })
    const b = await create(
      'b',
      'create table t (n int); create table u (n); insert into t values (2)',
      false,
    )
    await expect.poll(() => query('select sum(n)::int from t')).toEqual([[3]])
    await sync.waitFor((await a.execute('insert into t values (4)')).position)
    await expectCopied(a, b)
    await client.dropDatabase(b.name)
    await expect.poll(() => query('select sum(n)::int from t')).toEqual([[5]])
    expect(await query("from (show tables) where name = 'u'")).toEqual([])
    expect(sync.status).toMatchObject({ databases: 1, failed: [] })
    await sync.close()
    await expect(sync.waitFor()).rejects.toMatchObject({ code: 'CLOSED' })

    await client.dropDatabase(a.name)
    await syncToDuckDB(client, duckdb, { databases })
    expect(await query('from _quorumlite_cursors')).toEqual([])
    await expect(syncToDuckDB(client, duckdb, { databases: [a.name] })).rejects.toMatchObject({
      code: 'DATABASE_NOT_FOUND',
    })
  })

  test(
    'one that fails stops no other, and tables of the user are not touched',
    { tags: ['nightly'] },
    async () => {
      await query('create table mine as select 7 as n')
      const schema = 'create table t (n int); insert into t values (1)'
      const [off, clash, good] = [
        await create('a', schema, false),
        await create('b', `${schema}; create table MINE (n int)`),
        await create('c', schema),
      ]
      await expect(syncToDuckDB(client, duckdb, { databases })).rejects.toMatchObject({
        code: 'CHANGES_NOT_ENABLED',
        message: expect.stringContaining(`'${off.name}' (and 1 more)`),
        hint: expect.stringContaining('enableChanges: true'),
      })
      expect(await query('select tenant from t')).toEqual([[good.name]])

      await using sync = await syncToDuckDB(client, duckdb, { databases, follow: true, onWarning })
      await sync.waitFor((await good.execute('delete from t')).position, { database: good.name })
      await enableChanges(off)
      await expect(sync.waitFor()).rejects.toMatchObject({ code: 'DUCKDB_FAILED' })
      expect(await query('select tenant from t')).toEqual([[off.name]])
      expect(await query('from mine')).toEqual([[7]])
      expect(warnings.map(({ database }) => database)).toEqual([off.name, clash.name])

      await query('drop table mine')
      await expect.poll(() => sync.status.failed).toEqual([])
      await expectCopied(off, clash, good)
    },
  )
})

describe('the life of a copy', () => {
  test('a lost cursor or a dropped table causes a new snapshot, and a warning', async () => {
    const db = await create('a', 'create table t (n int); insert into t values (1)')
    await syncToDuckDB(db, duckdb)
    await disableChanges(db)
    await db.execute('update t set n = 2')
    await enableChanges(db)
    await expect(syncToDuckDB(db, duckdb, { rebuild: false })).rejects.toMatchObject({
      code: 'CURSOR_INVALID',
    })
    expect(await query('select n from t')).toEqual([[1n]])
    for (const sql of ['select 1', 'drop table t', 'drop table _quorumlite_cursors']) {
      await query(sql)
      await syncToDuckDB(db, duckdb, { onWarning })
      expect(await query('select n from t')).toEqual([[2n]])
    }
    expect(warnings.map(({ kind }) => kind)).toEqual(['rebuild', 'rebuild'])

    await query(
      'drop table t; create table t as select 7::bigint as n, 1::hugeint as _quorumlite_key',
    )
    await db.execute('delete from t')
    await expect(syncToDuckDB(db, duckdb, { onWarning })).rejects.toThrow(
      /was not created by this sync/,
    )
    expect(await query('select n from t')).toEqual([[7n]])
  })

  test('readers see no part of a snapshot or a large commit, and an aborted call leaves none', async () => {
    const fill = `with recursive n(i) as (select 1 union all select i + 1 from n where i < 3000)
      insert into t select printf('%.1000c', 'x') from n`
    const db = await create('a', 'create table t (v text)')
    const other = await duckdb.connect()
    const seen: Promise<unknown>[] = []
    const count = async () =>
      (await other.runAndReadAll('select count(*)::int from t')).getRows()[0]![0]
    await syncToDuckDB(db, duckdb)
    for (const isSnapshot of [false, true]) {
      await db.execute(`${fill}; ${fill}`)
      if (isSnapshot) await query('delete from _quorumlite_cursors')
      const [before, stop] = [await count(), new AbortController()]
      const onProgress = ({ rows }: { rows: number }): void => {
        if (rows > 5000) stop.abort()
      }
      await expect(
        syncToDuckDB(db, duckdb, { signal: stop.signal, onProgress }),
      ).rejects.toMatchObject({
        code: 'ABORTED',
      })
      expect(await count()).toBe(before)
      await syncToDuckDB(db, duckdb, { onProgress: () => void seen.push(count()) })
    }
    expect(new Set(await Promise.all(seen))).toEqual(new Set([0, 6000, 12_000]))
    other.closeSync()
  })

  test('calls at the same time apply each change once, also on one connection', async () => {
    const db = await create('a', 'create table t (n int)')
    await using sync = await syncToDuckDB(db, duckdb, { follow: true, intervalMs: 0 })
    await Promise.all(
      [duckdb, reader, reader, duckdb].map(async (target) => {
        for (let i = 0; i < 3; i++) {
          await db.execute('insert into t values (1)')
          await syncToDuckDB(db, target)
        }
      }),
    )
    await sync.waitFor()
    expect(await query('select count(*)::int from t')).toEqual([[12]])
  })

  test('following misses no commit from its first round, on a client that has notices already', async () => {
    const db = await create('a', 'create table t (n int)')
    await using first = await syncToDuckDB(client, duckdb, {
      databases,
      follow: true,
      schema: 'first',
      intervalMs: 0,
    })
    const noticed = async (): Promise<void> => {
      const { rows } = first.status
      await db.execute('insert into t values (1)')
      await expect.poll(() => first.status.rows).toBe(rows + 1)
    }
    await noticed()
    // It commits after the database was read, and before the call resolves.
    const other = await DuckDBInstance.create(join(directory, 'other.duckdb'))
    const connection = await other.connect()
    let commits = 0
    const slow = {
      createAppender: connection.createAppender.bind(connection),
      closeSync: () => {},
      async runAndReadAll(sql: string) {
        if (sql === 'commit' && ++commits === 2) await noticed()
        return connection.runAndReadAll(sql)
      },
    }
    await using second = await syncToDuckDB(db, { connect: async () => slow }, { follow: true })
    await expect.poll(() => second.status.rows).toBe(2)
    await second.close()
    connection.closeSync()
    other.closeSync()
  })

  test('a role that may only read is enough, and a cluster out of reach is no failure of each tenant', async () => {
    const first = await create('0', 'create table t (n int); insert into t values (1)')
    for (let i = 1; i < 20; i++) await client.copyDatabase(first.name, `t${serial}-${i}`)
    await ql.cluster.access.grant('reports', 'read', '*')
    const { token } = await ql.cluster.access.createToken('reports')
    await using own = await connect({ addresses: ql.node.addresses, token })
    await syncToDuckDB(own, duckdb, { databases })
    expect(await query('select count(*)::int from t')).toEqual([[20]])

    const closing = (name: string): boolean => (void own.close(), databases(name))
    const options = { databases: closing, schema: 'other', skipFailed: true, onWarning }
    await expect(syncToDuckDB(own, duckdb, options)).rejects.toMatchObject({ code: 'CLOSED' })
    expect(warnings).toEqual([])
  })

  test('a sync ends with its client', async () => {
    const db = await create('a', 'select 1')
    const own = await connect({ addresses: ql.node.addresses, secret, database: db.name })
    await using sync = await syncToDuckDB(own, duckdb, { follow: true, onWarning })
    await own.close()
    expect(await sync.failed).toMatchObject({ code: 'CLOSED' })
    expect(warnings).toEqual([])
    await expect(sync.waitFor()).rejects.toMatchObject({ code: 'CLOSED' })
  })

  test('an attached database can be the target, and wrong arguments are refused', async () => {
    const [a, b] = [await create('a', 'create table t (n int)'), await create('b', 'select 1')]
    await query("attach ':memory:' as other")
    await syncToDuckDB(a, duckdb, { catalog: 'other' })
    expect(await query('from other.t')).toEqual([])
    for (const call of [
      () => syncToDuckDB(b, duckdb, { catalog: 'other' }),
      () => syncToDuckDB(a, duckdb, { catalog: 'other', databases }),
      () => syncToDuckDB(a, duckdb, { tenantColumn: 'shop' }),
      () => syncToDuckDB(a, duckdb, { catalog: 'other', intervalMs: 10 }),
      () => syncToDuckDB(a, duckdb, { schema: 'async', databases: (async () => false) as never }),
      () => syncToDuckDB(a, reader as never, { follow: true }),
      () => syncToDuckDB(a, 'reports.duckdb' as never),
    ])
      await expect(call()).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
  })
})

describe('an error of DuckDB', { tags: ['nightly'] }, () => {
  test('is reported if another sync has written to the schema, and no row is written twice', async () => {
    const db = await create('a', 'create table t (n integer); insert into t values (1)')
    await syncToDuckDB(db, duckdb)
    await db.execute('insert into t values (2)')
    // The other sync writes after this one has read its state, and before its transaction.
    vi.spyOn(SyncState.prototype, 'transaction').mockImplementationOnce(async function (
      this: SyncState,
      work,
    ) {
      await query("update _quorumlite_layout set value = 'of another sync' where kind = 'revision'")
      return this.transaction(work)
    })
    await expect(syncToDuckDB(db, duckdb, { onWarning })).rejects.toThrow('another sync wrote')
    expect(await query('select n from t')).toEqual([[1n]])
    await syncToDuckDB(db, duckdb)
    expect(await query('select n from t order by n')).toEqual([[1n], [2n]])
  })

  test('is DUCKDB_FAILED, if the instance is closed or the catalog does not exist', async () => {
    const db = await create('a', 'create table t (n)')
    const failed = { code: 'DUCKDB_FAILED', cause: expect.any(Error) }
    await expect(syncToDuckDB(db, duckdb, { catalog: 'missing' })).rejects.toMatchObject(failed)
    const closed = await DuckDBInstance.create()
    closed.closeSync()
    await expect(syncToDuckDB(db, closed)).rejects.toMatchObject(failed)
  })
})
