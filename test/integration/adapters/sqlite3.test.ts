// Knex, Sequelize, TypeORM and MikroORM themselves are tested by `node test/adapters/run.mjs --orms`.

import { setImmediate } from 'node:timers/promises'
import { promisify } from 'node:util'
import { QuorumliteDialect } from '@quorumlite/orms/kysely'
import { createSqlite3, inMigration, type Sqlite3Module, sequelizeOptions } from '@quorumlite/orms'
import { systemClock } from '@quorumlite/runtime'
import { Kysely, sql as kyselySql } from 'kysely'
import { QuorumliteError } from 'quorumlite'
import { createTestCluster, type TestCluster } from 'quorumlite/testing'
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { UNREPEATABLE } from '../../support/unrepeatable.ts'

const LOST = { code: 'SQLITE_BUSY', cause: { code: 'TRANSACTION_LOST' } }

let cluster: TestCluster

beforeAll(async () => {
  cluster = await createTestCluster({ client: { timeoutMs: 60_000 } })
})

afterAll(() => cluster.close())

beforeEach(async () => {
  await cluster.db.execute(`
    drop table if exists book; drop table if exists author;
    create table author (id integer primary key, name unique);
    create table book (author_id references author on delete cascade);
    insert into author values (1, 'Ada'); insert into book values (1), (1)`)
})

function connect(module: Sqlite3Module = createSqlite3(cluster.db)) {
  const connection = new module.Database('main')
  const all = (sql: string, params: unknown = []) =>
    new Promise<unknown[]>((resolve, reject) => {
      connection.all(sql, params, (error, rows) => (error ? reject(error) : resolve(rows)))
    })
  const each = async (...statements: string[]) => {
    for (const sql of statements) await all(sql)
  }
  const exec = async (...scripts: string[]) => {
    for (const sql of scripts) await promisify(connection.exec.bind(connection))(sql)
  }
  return { connection, all, each, exec }
}

const count = async (table: string) => (await cluster.db.query(`select * from ${table}`)).length

const REBUILD = [
  'create table next (id integer primary key, name unique, born)',
  'insert into next (id, name) select * from author',
  'drop table author',
  'alter table next rename to author',
]

test('binds and returns values as node-sqlite3 does', async () => {
  const { connection, all } = connect()
  const values = [1, 2 ** 31, true, new Date(5), Buffer.of(1), undefined]
  const types = await Promise.all(values.map((it) => all('select typeof(?1) t, ?1 v', [it])))
  expect(types.flat()).toEqual([
    { t: 'integer', v: 1 },
    { t: 'real', v: 2 ** 31 },
    { t: 'integer', v: 1 },
    { t: 'real', v: 5 },
    { t: 'blob', v: Buffer.of(1) },
    { t: 'null', v: null },
  ])
  expect(await all('select $2 b, $1 a', { $1: 1, $2: 2 })).toEqual([{ a: 1, b: 2 }])
  const result = await new Promise((resolve) => {
    connection.run('insert into author values (?, ?)', [7, 'Bo'], function () {
      resolve(this)
    })
  })
  expect(result).toEqual({ lastID: 7, changes: 1 })
})

test('reports errors of SQLite as node-sqlite3 does, and emits those without a callback', async () => {
  const { connection, all } = connect()
  await expect(all(`insert into author (name) values ('Ada')`)).rejects.toMatchObject({
    message: 'SQLITE_CONSTRAINT: UNIQUE constraint failed: author.name',
    code: 'SQLITE_CONSTRAINT',
    errno: 19,
    cause: { code: 'CONSTRAINT_UNIQUE' },
  })
  const emitted = new Promise((resolve) => connection.once('error', resolve))
  connection.exec('select 1; selec 2')
  expect(await emitted).toMatchObject({ code: 'SQLITE_ERROR' })
})

test('runs statements in order, and rolls back when it is closed', async () => {
  const { connection, all } = connect()
  connection.exec('begin').run('delete from book')
  expect(await all('select * from book')).toEqual([])
  await new Promise((resolve) => connection.close(resolve))
  await expect(all('select 1')).rejects.toMatchObject({ code: 'SQLITE_MISUSE' })
  expect((await cluster.db.execute('delete from book')).changes).toBe(2)
})

test('runs statements in order in `parallelize` too', async () => {
  const { connection, all } = connect()
  connection.parallelize(() => {
    connection.run('insert into book values (2)').run('update book set author_id = author_id + 1')
  })
  expect(await all('select sum(author_id) as n from book')).toEqual([{ n: 7 }])
})

test('maps rows by their first column', async () => {
  const { connection } = connect()
  const map = (sql: string) =>
    new Promise((resolve) => connection.map(sql, [1], (error, rows) => resolve(error ?? rows)))
  expect(await map('select id, name from author where id = ?')).toEqual({ 1: 'Ada' })
  expect(await map('select name, id, ? as n from author')).toEqual({
    Ada: { name: 'Ada', id: 1, n: 1 },
  })
  expect(await map('select ? from missing')).toMatchObject({ code: 'SQLITE_ERROR' })
})

test('returns one cached connection for a file, and calls back each time', async () => {
  const { cached } = createSqlite3(cluster.db)
  const opened: unknown[] = []
  const open = () => new cached.Database('main', (error) => opened.push(error))
  expect(open()).toBe(open())
  await expect.poll(() => opened).toEqual([null, null])
})

test('refuses extensions, and accepts `interrupt` only while it is open and idle', async () => {
  const { connection, all } = connect()
  // The types leave out these methods of node-sqlite3, because they have no effect.
  const untyped = connection as unknown as {
    interrupt(): unknown
    loadExtension(file: string, callback: (error: Error) => void): unknown
  }
  expect(await new Promise((resolve) => untyped.loadExtension('vec0', resolve))).toMatchObject({
    code: 'SQLITE_ERROR',
    message: expect.stringContaining('loading extensions is not supported'),
  })
  await all('select 1')
  const running = all('select 1')
  expect(() => untyped.interrupt()).toThrow('interrupting a statement is not supported')
  await running
  expect(untyped.interrupt()).toBe(connection)
  await promisify(connection.close.bind(connection))()
  expect(() => untyped.interrupt()).toThrow('Database is not open')
})

test('runs a prepared statement with each set of parameters, and reports whether it compiles', async () => {
  const { connection } = connect()
  const seen: unknown[] = []
  connection.prepare('select * from absent', (error) => seen.push(error?.message))
  const insert = connection.prepare('insert into author (name) values (?)')
  for (const name of ['Bo', 'Cy'])
    insert.run(name, function () {
      seen.push(this.lastID)
    })
  insert.finalize(() => seen.push('finalized'))
  connection.each(
    'select name from author where id > ?',
    1,
    (_: unknown, row: unknown) => seen.push(row),
    (_: unknown, rowCount: unknown) => seen.push(rowCount),
  )
  await new Promise((resolve) => connection.wait(resolve))
  const noTable = 'SQLITE_ERROR: no such table: absent'
  expect(seen).toEqual([noTable, 2, 3, 'finalized', { name: 'Bo' }, { name: 'Cy' }, 2])
})

test('runs what a callback starts after `close` was called', async () => {
  const { connection } = connect()
  connection.get('select 1', () => connection.run('delete from book'))
  await new Promise((resolve) => connection.close(resolve))
  expect(await count('book')).toBe(0)
})

test('runs a script that begins or ends a transaction of the connection', async () => {
  const { exec: each } = connect()
  await each('begin; delete from book', 'delete from author; rollback')
  expect([await count('author'), await count('book')]).toEqual([1, 2])
  await each('begin; delete from book', 'delete from author; commit')
  expect([await count('author'), await count('book')]).toEqual([0, 0])
})

test.each([
  ['after a pragma without', ['pragma foreign_keys = off', ...REBUILD, 'pragma foreign_keys = on']],
  ['by a script without', [REBUILD.join(';')]],
  ['within', ['begin', ...REBUILD, 'commit']],
])('keeps the children of a table that is rebuilt %s a transaction', async (_, statements) => {
  const { each } = connect(sequelizeOptions(cluster.db).dialectModule)
  await each(...statements)
  expect(await count('book')).toBe(2)
  await each('delete from author')
  expect(await count('book')).toBe(0)
})

test('has foreign keys off at first, so that replacing a parent keeps its children', async () => {
  const { each } = connect()
  await each("insert or replace into author values (1, 'Bo')")
  expect(await count('book')).toBe(2)
  await each('pragma foreign_keys = on', 'delete from author')
  expect(await count('book')).toBe(0)
})

test('takes a name in double quotes for a string, also in triggers and after a change of the schema', async () => {
  const { all, each, exec } = connect()
  await exec(`create trigger named after insert on author begin insert into book values ("new"); end;
    /* a comment */ insert into author (name) values ("Bo")`)
  const query = 'select "name", "born" from author where name like "%o"'
  for (let i = 0; i < 3; i++) expect(await all(query)).toEqual([{ name: 'Bo', '"born"': 'born' }])
  await each(
    'begin',
    'create index by_name on author (name)',
    'update author set name = "Cy" where id = 1',
    'commit',
  )
  expect(await all(query)).toEqual([{ name: 'Bo', '"born"': 'born' }])
  expect(await all('select * from book where author_id = "new"')).toHaveLength(1)
  await expect(cluster.db.query(query)).rejects.toThrow('no such column')
})

test('binds NULL for missing parameters, refuses extra ones, and runs only the first statement', async () => {
  const { all } = connect()
  expect(await all("select ? a, '?' b, ? c", [1])).toEqual([{ a: 1, b: '?', c: null }])
  expect(await all('select :a a, ?3 b, :a c, $d d', { ':a': 1, 3: 2 })).toEqual([
    { a: 1, b: 2, c: 1, d: null },
  ])
  await expect(all('select ?', [1, 2])).rejects.toMatchObject({ code: 'SQLITE_RANGE' })
  expect(await all('select 1 one; delete from book')).toEqual([{ one: 1 }])
  expect(await count('book')).toBe(2)
})

test.each([':memory:', '', 'file:x?mode=memory', 'cache.db'])(
  'does not open %j beside its file',
  async (name) => {
    const { Database } = createSqlite3(cluster.db, { file: 'app.db' })
    const error = await new Promise((resolve) => new Database(name, resolve))
    expect(error).toMatchObject({ code: 'SQLITE_CANTOPEN' })
  },
)

test.each(['select 1', 'begin'])(
  'changes a constraint by an UPDATE of sqlite_master after %s',
  async (first) => {
    const { all, each, exec } = connect()
    await exec(`drop table if exists shelf; drop table if exists label; drop view if exists shelves;
    create table shelf (id integer primary key autoincrement, size check (size < 10), twice as (size * 2));
    create table label (shelf references shelf on delete cascade); create view shelves as select * from shelf;
    create index by_size on shelf (size); create trigger labelled after insert on SHELF begin insert into label values (new.id); end;
    insert into shelf (size) values (1), (2), (3); pragma foreign_keys = on`)
    await each('delete from shelf where id = 3')
    const schema = () =>
      all("select name, replace(sql, '< 99', '< 10') from sqlite_master order by 1")
    const before = await schema()
    const edit = "update sqlite_master set sql = replace(sql, '< 10', ?) where name = 'shelf'"
    await each(first, 'pragma writable_schema = 1')
    await expect(all(edit, ['< 2'])).rejects.toMatchObject({ code: 'SQLITE_CONSTRAINT' })
    await all(edit, ['< 99'])
    await each(
      'insert into shelf (size) values (50)',
      'delete from shelf where id = 1',
      first === 'begin' ? 'commit' : first,
    )
    expect(await schema()).toEqual(before)
    expect(await all('select * from shelves')).toEqual([
      { id: 2, size: 2, twice: 4 },
      { id: 4, size: 50, twice: 100 },
    ])
    expect(await all('select shelf from label')).toEqual([{ shelf: 2 }, { shelf: 4 }])
  },
)

test('calls back in order, keeps bound values, and leaves the transaction of a failed script open', async () => {
  const { connection, exec } = connect()
  const seen: unknown[] = []
  connection.run('delete from book', () => seen.push('deleted'))
  connection.prepare('select 1').finalize(() => seen.push('finalized'))
  connection.prepare('select ? as v', 5).all([], (_, rows) => seen.push(rows))
  await expect(
    exec('begin; delete from author; insert into absent values (1); commit'),
  ).rejects.toThrow('absent')
  await exec(
    'rollback',
    'savepoint a; delete from author',
    'rollback',
    'pragma journal_mode = wal; vacuum',
  )
  expect([...seen, await count('author')]).toEqual(['deleted', 'finalized', [{ v: 5 }], 1])
})

test('answers a query that needs no confirmation within one turn of the event loop', async () => {
  await using alone = await createTestCluster({ nodes: 1 })
  const { all } = connect(createSqlite3(alone.node(0).db))
  // The first reads ask for a lease. The test times out if no read is ever local.
  for (let isLocal = false; !isLocal;) {
    const [rows, nextTurn] = [all("select 'Ada' as name"), setImmediate()]
    isLocal = (await Promise.race([rows, nextTurn])) !== undefined
    expect(await rows).toEqual([{ name: 'Ada' }])
    await nextTurn
  }
})

test("lets the reads of Sequelize's shared connection pass a write that waits", async () => {
  const { dialectModule } = sequelizeOptions(cluster.db)
  const [shared, transaction] = [connect(dialectModule), connect(dialectModule)]
  await transaction.each('begin', 'delete from book')
  const waiting = shared.all('insert into book values (1)')
  expect(await shared.all('select * from book')).toHaveLength(2)
  await transaction.each('commit')
  await waiting
  expect(await count('book')).toBe(1)
})

test('can be used again after a COMMIT has lost its leader', async () => {
  const { all, each } = connect()
  await each('begin', 'delete from book', UNREPEATABLE)
  const leader = await cluster.leader()
  await cluster.kill(leader)
  await expect(all('commit')).rejects.toMatchObject(LOST)
  expect(await all('select * from book')).toHaveLength(2)
  await cluster.restart(leader)
})

test('commits no statement of a lost transaction by itself', async () => {
  const { all, each } = connect()
  await each('begin', 'delete from book', UNREPEATABLE)
  const leader = await cluster.leader()
  await cluster.kill(leader)
  for (const sql of ['delete from author', 'begin', 'drop table book', 'delete from author'])
    await expect(all(sql)).rejects.toMatchObject(LOST)
  await each('rollback')
  expect(await all('select * from book')).toHaveLength(2)
  await cluster.restart(leader)
})

test('can be used again after a failed BEGIN, but fails the statements that were queued behind it', async () => {
  const { all, each } = connect()
  const begin = vi.spyOn(cluster.db, 'begin')
  begin.mockRejectedValueOnce(new QuorumliteError('NO_LEADER', 'no leader'))
  const outcomes = await Promise.allSettled(
    ['begin', 'delete from book', 'commit'].map((sql) => all(sql)),
  )
  expect(outcomes.map(({ status }) => status)).toEqual(['rejected', 'rejected', 'rejected'])
  begin.mockRejectedValueOnce(new QuorumliteError('NO_LEADER', 'no leader'))
  await expect(each('begin')).rejects.toMatchObject({ code: 'NO_LEADER' })
  expect(await all('select * from book')).toHaveLength(2)
  begin.mockRestore()
})

test('inMigration lets processes migrate one at a time, on any connection of a tool', async () => {
  const applied = await Promise.all(
    [0, 1, 2].map((i) => {
      const { db } = cluster.node(i)
      const module = createSqlite3(db)
      return inMigration(db, async () => {
        if ((await connect(module).all('pragma table_info(author)')).length > 2) return false
        await connect(module).each('begin', ...REBUILD, 'commit')
        return true
      })
    }),
  )
  expect(applied.filter(Boolean)).toHaveLength(1)
  expect(await count('book')).toBe(2)
})

test('inMigration commits nothing after an error, a row without its parent, or an open BEGIN', async () => {
  const { each } = connect()
  const kysely = new Kysely({ dialect: new QuorumliteDialect({ database: cluster.db }) })
  const migrate = (...statements: string[]) =>
    inMigration(cluster.db, async () => {
      await kysely.transaction().execute((tx) => kyselySql`insert into book values (1)`.execute(tx))
      await each(...statements)
    })
  await expect(migrate('selec')).rejects.toMatchObject({ code: 'SQLITE_ERROR' })
  await expect(migrate('delete from author')).rejects.toMatchObject({
    code: 'CONSTRAINT_FOREIGNKEY',
  })
  await expect(migrate('begin')).rejects.toMatchObject({ code: 'INVALID_MIGRATIONS' })
  expect([await count('author'), await count('book')]).toEqual([1, 2])
  await migrate()
  expect(await count('book')).toBe(3)
  await kysely.destroy()
})

test('inMigration lets the transactions of several connections run one at a time', async () => {
  const ends = ['commit', 'rollback', 'commit']
  await inMigration(cluster.db, () =>
    Promise.all(ends.map((end) => connect().each('begin', 'insert into book values (1)', end))),
  )
  expect(await count('book')).toBe(4)
})

test('inMigration refuses a transaction that the open one waits for, and keeps the open one', async () => {
  const [outer, inner] = [connect(), connect()]
  await inMigration(cluster.db, async () => {
    await outer.each('begin', 'insert into book values (1)')
    const setTimer = systemClock.setTimer.bind(systemClock)
    const shortened = vi
      .spyOn(systemClock, 'setTimer')
      .mockImplementation((delayMs, callback) =>
        setTimer(new Error().stack!.includes('migration-scope') ? 0 : delayMs, callback),
      )
    onTestFinished(() => shortened.mockRestore())
    await expect(inner.each('begin')).rejects.toMatchObject({ code: 'INVALID_MIGRATIONS' })
    shortened.mockRestore()
    await inner.each('rollback')
    await outer.each('commit')
  })
  expect(await count('book')).toBe(3)
})

test("inMigration fails if a ROLLBACK has undone another connection's write", async () => {
  const [first, second] = [connect(), connect()]
  const migration = inMigration(cluster.db, async () => {
    await first.each('begin')
    await second.each('insert into book values (1)')
    await first.each('rollback')
  })
  await expect(migration).rejects.toMatchObject({ code: 'INVALID_MIGRATIONS' })
})

test("keeps a row that is written during a rebuild by MikroORM's schema generator", async () => {
  const kysely = new Kysely({ dialect: new QuorumliteDialect({ database: cluster.db }) })
  const send = (sql: string) => kyselySql.raw(sql).execute(kysely)
  await send('pragma foreign_keys = off;')
  await send('create table `author__temp_alter` (id integer primary key, name unique, born);')
  await send('insert into `author__temp_alter` select `id`, `name`, null as `born` from `author`;')
  await cluster.db.execute(`insert into author values (2, 'Bo')`)
  await send('drop table `author`;')
  expect(await count('author')).toBe(2)
  await send('alter table `author__temp_alter` rename to `author`;')
  expect(await cluster.db.query('select born from author')).toHaveLength(2)
  expect(await count('book')).toBe(2)
  await kysely.destroy()
})
