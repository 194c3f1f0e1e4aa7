import { readdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createSeededRandom, sleep } from '@quorumlite/runtime'
import { clusterOf } from '@quorumlite/cluster'
import { READABLE_COLUMNS_SQL } from '@quorumlite/wire'
import { disableChanges, enableChanges, trimChanges } from 'quorumlite/changes'
import { beforeEach, expect, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'
import { COLLATED_SCHEMA, randomCollatedWrites } from '../../support/key-collations.ts'
import { quote, RandomSql, TABLES_SQL } from '../../support/random-sql.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { useSharedCluster } from '../../support/shared-cluster.ts'
import { contentsOf, isOnDisk, openFile, queryFile, replicate } from './support.ts'

const run = useSharedCluster(SEED)
const NOTES =
  "create table note (id integer primary key, body); insert into note values (1, 'first')"
let directory: string
let path: string

beforeEach(() => {
  directory = directoryForTest('file-replica')
  path = join(directory, 'replica.db')
})

test('the file equals the database after random SQL and restarts, without a reload', () =>
  run(async ({ db }) => {
    const random = createSeededRandom(SEED)
    const sql = new RandomSql(random, { schemaChanges: 0.2 })
    for (let i = 0; i < 20; i++) await sql.run(db)
    await enableChanges(db, { bytesMax: 32 << 10 })
    for (let life = 0; life < scaled(4, { nightly: 60 }); life++) {
      const writing = sql.run(db).then(() => sql.run(db))
      await using replica = await replicate(db, path)
      await writing
      for (let round = 0; round < 4; round++) {
        for (let i = 0; i < 8; i++) await sql.run(db)
        await replica.catchUp()
        expect(await contentsOf(path)).toEqual(await contentsOf(db))
      }
      expect([...replica.warned('reload'), ...replica.warned('failed')]).toEqual([])
    }
    expect(queryFile(path, 'pragma integrity_check')).toEqual([{ integrity_check: 'ok' }])
  }))

test('the file has the index that a rebuild in single statements keeps', () =>
  run(async ({ db }) => {
    await db.execute(`${NOTES}; create unique index one on note (body)`)
    await enableChanges(db)
    await using replica = await replicate(db, path)
    const indexesAfter = async (script: string) => {
      for (const sql of script.split(';')) await db.execute(sql)
      await replica.catchUp()
      return queryFile(path, "select name from pragma_index_list('note')")
    }
    const rebuild = `create table c (id integer primary key, title); insert into c select * from note;
      drop table note; alter table c rename to note`
    expect(await indexesAfter(rebuild)).toEqual([{ name: 'quorumlite_kept_one' }])
    expect(await indexesAfter('create unique index one on note (title)')).toEqual([{ name: 'one' }])
    expect(replica.warned('failed')).toEqual([])
  }))

test('values keep their types and bytes, and triggers and cascades do not run again', () =>
  run(async ({ db }) => {
    const values = `(9223372036854775807), (-9223372036854775808), (2.0), (2), (0.1), (9e999), (x''), (''),
      (cast(x'ff00c3' as text)), ('a' || char(0) || 'b'), (char(65279) || 'bom'), (x'00'), (null)`
    const fill = ['keyed (v)', 'unkeyed', 'by_value'].map(
      (it) => `insert or ignore into ${it} values ${values};`,
    )
    await db.execute(`create table keyed (id integer primary key, v); create table unkeyed (v);
      create table by_value (v primary key) without rowid;
      create table child (id integer primary key, parent references keyed on delete cascade);
      create trigger t after insert on keyed begin insert into child (parent) values (new.id); end;
      ${fill.join('')}`)
    await enableChanges(db)
    await using replica = await replicate(db, path)
    for (const change of [
      fill.join(''),
      'update keyed set v = (select v from keyed k where k.id = keyed.id + 1)',
      'delete from keyed where id % 2; delete from unkeyed where rowid % 2; delete from by_value',
    ]) {
      await db.execute(change)
      await replica.catchUp()
      expect(await contentsOf(path)).toEqual(await contentsOf(db))
    }
    expect(replica.warned('reload')).toEqual([])
  }))

test('what a native SQLite or the feed cannot provide is omitted, and reported', () =>
  run(async ({ db }) => {
    await db.execute(`create table doc (id text primary key default (uuid7()) not null,
        code text check (code regexp '^[a-z]+$') check (code <> ''), embedding F32_BLOB(2),
        is_a as (code regexp 'a') stored, is_b as (code regexp 'b'), size as (length(code)));
      create index doc_code on doc (code); create index doc_vector on doc (libsql_vector_idx(embedding));
      create view codes as select code from doc; create virtual table search using fts5(code);
      create table _quorumlite_replica (a); insert into _quorumlite_replica values (1);
      create table secret (a); insert into doc (code) values ('abc')`)
    await enableChanges(db, { tables: ['doc', '_quorumlite_replica'] })
    await using replica = await replicate(db, path)
    await db.execute("insert into doc (code) values ('x'); update _quorumlite_replica set a = 2")
    await replica.catchUp()
    const omitted = queryFile(path, 'select * from _quorumlite_omitted')
    expect(omitted.map(({ type, name }) => [type, name].map(String).join(' '))).toEqual([
      'view codes',
      'virtual table search',
      'table secret',
      'constraint doc.id DEFAULT',
      'constraint doc.code CHECK',
      'constraint doc.is_a GENERATED',
      'column doc.is_b',
      'table _quorumlite_replica',
      'index doc_vector',
    ])
    expect(replica.status.omitted).toEqual(omitted)
    expect(replica.warned('omitted')).toContain(
      'omitted table secret: the change feed is not enabled for this table',
    )
    expect(
      queryFile(path, 'select code, is_a, size from doc indexed by doc_code order by code'),
    ).toEqual([
      { code: 'abc', is_a: 1, size: 3 },
      { code: 'x', is_a: 0, size: 1 },
    ])
    await db.execute(
      "alter table doc add column is_c as (code regexp 'c'); drop table _quorumlite_replica",
    )
    await enableChanges(db, { tables: 'all' })
    await replica.catchUp()
    expect(queryFile(path, 'select * from doc, secret')).toEqual([])
    expect(replica.status.omitted.map(({ name }) => name)).toContain('doc.is_c')
    expect(replica.status.omitted.map(({ name }) => name)).not.toContain('secret')
  }))

test('an open connection sees the old or the new state while an expired position is reloaded', () =>
  run(async ({ db }) => {
    await db.execute(`${NOTES}; create table many (id integer primary key)`)
    await enableChanges(db)
    await (await replicate(db, path)).close()
    await db.execute(
      'with recursive n(i) as (select 1 union all select i + 1 from n where i < 9000) insert into many select i from n',
    )
    await trimChanges(db)
    using reader = openFile(path)
    const count = reader.prepare('select count(*) as n from many, note')
    const seen: unknown[] = []
    await using replica = await replicate(db, path, { onProgress: () => seen.push(...count.all()) })
    expect(seen.length).toBeGreaterThan(2)
    expect(seen).toEqual(seen.map(() => ({ n: 0 })))
    expect(count.all()).toEqual([{ n: 9000 }])
    expect(replica.warned('reload')).toEqual([expect.stringContaining('no longer retains')])
  }))

test('the file keeps its state and shows the error until a dropped database is back', () =>
  run(async ({ client, db }) => {
    await db.execute(NOTES)
    await enableChanges(db)
    await using replica = await replicate(db, path)
    await client.dropDatabase(db.name)
    await expect(replica.catchUp()).rejects.toMatchObject({ code: 'DATABASE_NOT_FOUND' })
    expect(queryFile(path, 'select body, error from note, _quorumlite_replica')).toEqual([
      { body: 'first', error: expect.stringContaining('DATABASE_NOT_FOUND') },
    ])
    await client.createDatabase(db.name)
    await db.execute('create table other (a); insert into other values (1)')
    await expect(replica.catchUp()).rejects.toMatchObject({ code: 'CHANGES_NOT_ENABLED' })
    await enableChanges(db)
    await replica.catchUp()
    expect(await contentsOf(path)).toEqual(await contentsOf(db))
    expect(queryFile(path, 'select error from _quorumlite_replica')).toEqual([{ error: null }])
  }))

test('the lag stays small in an idle database, grows during an outage, and recovers', () =>
  run(async ({ cluster, db }) => {
    await db.execute(NOTES)
    await enableChanges(db)
    await using replica = await replicate(db, path)
    await sleep(cluster.clock, 5000)
    expect(replica.status.lagMs).toBeLessThan(1000)
    await db.execute("update note set body = 'second'")
    await sleep(cluster.clock, 200)
    expect(queryFile(path, 'select body from note')).toEqual([{ body: 'second' }])
    for (const i of [0, 1, 2]) cluster.crash(i)
    await sleep(cluster.clock, 60_000)
    expect(replica.status.lagMs).toBeGreaterThanOrEqual(60_000)
    expect(queryFile(path, 'select synced_at, error from _quorumlite_replica')).toEqual([
      { synced_at: replica.status.syncedAt!.toISOString(), error: expect.any(String) },
    ])
    await Promise.all([0, 1, 2].map((i) => cluster.launchNode(i)))
    await replica.catchUp()
    await replica.catchUp()
    expect(replica.status).toMatchObject({ error: undefined, rows: 2 })
    expect(replica.status.lagMs).toBeLessThan(1000)
  }))

test('a change by another program is undone, whether or not the replica was running', () =>
  run(async ({ db }) => {
    await db.execute(NOTES)
    await enableChanges(db)
    const replica = await replicate(db, path)
    queryFile(path, "update note set body = 'edited'")
    await replica.catchUp()
    expect(await contentsOf(path)).toEqual(await contentsOf(db))
    await replica.close()
    queryFile(path, 'drop table note')
    await using restarted = await replicate(db, path)
    expect(restarted.warned('reload')).toEqual([expect.stringContaining('another program')])
    expect(await contentsOf(path)).toEqual(await contentsOf(db))
  }))

test('a file that is not a replica of this database is refused, and left unchanged', () =>
  run(async ({ client, db }) => {
    await db.execute(NOTES)
    await enableChanges(db)
    const [text, sqlite] = [join(directory, 'notes.txt'), join(directory, 'app.db')]
    writeFileSync(text, 'x')
    queryFile(sqlite, 'create table mine (a)')
    const before = readFileSync(sqlite)
    for (const other of [text, sqlite, directory, join(directory, 'missing', 'replica.db')])
      await expect(replicate(db, other)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
    expect([readFileSync(text, 'utf8'), readFileSync(sqlite)]).toEqual(['x', before])
    await expect(replicate(client, path)).rejects.toMatchObject({
      code: 'CHANGES_NOT_ENABLED',
      hint: expect.stringContaining('changes enable --db main --tables'),
    })
    expect(readdirSync(directory).toSorted()).toEqual(['app.db', 'notes.txt'])
    await (await replicate(db, path)).close()
    await expect(replicate(client, path)).rejects.toThrow(
      `it is a replica of database '${db.name}'`,
    )
    expect(await contentsOf(path)).toEqual(await contentsOf(db))
  }))

test(
  'a file has one replica, private permissions, and stops it if deleted',
  { tags: ['posix'] },
  () =>
    run(async ({ db }) => {
      await db.execute(NOTES)
      await enableChanges(db)
      const modes = () => ['', '-wal', '-shm'].map((it) => statSync(path + it).mode & 0o777)
      const first = await replicate(db, path)
      symlinkSync(path, join(directory, 'link.db'))
      for (const name of [path, join(directory, 'link.db')])
        await expect(replicate(db, name)).rejects.toMatchObject({ code: 'STORAGE_LOCKED' })
      await first.close()
      expect(modes()).toEqual([0o600, 0o600, 0o600])
      expect(statSync(`${path}-wal`).size).toBe(0)
      await using second = await replicate(db, path, { mode: 0o664 })
      expect(modes()).toEqual([0o664, 0o664, 0o664])
      rmSync(path)
      expect(await second.failed).toMatchObject({ code: 'REPLICA_FAILED' })
      await using _third = await replicate(db, path)
      expect(await contentsOf(path)).toEqual(await contentsOf(db))
    }),
)

test('losing the role erases the file and its WAL, as soon as a long reader lets it', () =>
  run(async ({ cluster, client, db }) => {
    await db.execute(
      `${NOTES}; insert into note values (2, printf('%.9000c', 'x') || 'confidential')`,
    )
    await enableChanges(db)
    const { access } = clusterOf(client)
    await access.grant('bi', 'read', db.name)
    const { token, id } = await access.createToken('bi')
    await using bi = await cluster.connecting({ secret: undefined, token, database: db.name })
    await using replica = await replicate(bi, path)
    await db.execute("update note set body = 'confidential too' where id = 1")
    await replica.catchUp()
    using reader = openFile(path)
    reader.exec('begin; select * from note')
    await access.revokeGrant('bi', db.name)
    await expect(replica.catchUp()).rejects.toMatchObject({ code: 'PERMISSION_DENIED' })
    expect(await contentsOf(path)).toEqual({ schema: [] })
    expect([replica.warned('erased').length, replica.warned('blocked').length]).toEqual([1, 1])
    expect(reader.all('select count(*) as n from note')).toEqual([{ n: 2 }])
    reader.exec('commit')
    await sleep(cluster.clock, 6000)
    expect(isOnDisk(path, 'confidential')).toBe(false)
    await access.grant('bi', 'read', db.name)
    await replica.catchUp()
    await disableChanges(db)
    await expect(replica.catchUp()).rejects.toMatchObject({ code: 'CHANGES_NOT_ENABLED' })
    await access.revokeToken(id)
    expect(await replica.failed).toMatchObject({ code: 'AUTHENTICATION_FAILED' })
    expect(await contentsOf(path)).toEqual(await contentsOf(db))
  }))

test('the file has exactly the granted columns, through a rebuild and changes of the grants', () =>
  run(async ({ cluster, client, db }) => {
    const columns = `(id integer primary key, name text unique, email text, password text check (password <> name),
      hint as (substr(password, 1, 2)) stored, strength as (length(password)))`
    await db.execute(`create table users ${columns}; create index by_email on users (email);
      create index by_password on users (password, id); create table session (token text primary key, user);
      create table post (id integer primary key, author references users, token references session);
      create view names as select name from users;
      insert into users values (1, 'ada', 'ada@example.com', 'SECRET'); insert into session values ('SECRET', 1);
      insert into post values (1, 1, null)`)
    await enableChanges(db)
    const { access } = clusterOf(client)
    const grant = (table: string, names?: string[]) =>
      access.grant('analyst', 'read', db.name, { table, columns: names })
    await grant('users', ['id', 'name', 'email', 'hint', 'strength'])
    await Promise.all([grant('session', ['user']), grant('post'), grant('names')])
    const { token } = await access.createToken('analyst')
    await using bi = await cluster.connecting({ secret: undefined, token, database: db.name })
    await using replica = await replicate(bi, path)
    await db.execute(
      "update users set password = 'SECRET 2', name = 'Ada'; alter table users add column later",
    )
    await replica.catchUp()
    using reader = openFile(path)
    expect(reader.all('select * from users')).toEqual([
      { id: 1, name: 'Ada', email: 'ada@example.com', hint: 'SE' },
    ])
    expect((await contentsOf(path)).schema).toEqual([
      'CREATE INDEX by_email on users (email)',
      'CREATE TABLE post (id integer primary key, author references users, token)',
      'CREATE TABLE users (id integer primary key, name text unique, email text, hint)',
    ])
    expect(replica.status.omitted.map(({ type, name }) => `${type} ${name}`)).toEqual([
      'table session',
      'view names',
      'constraint users.hint GENERATED',
      'column users.strength',
      'constraint post.token FOREIGN KEY',
      'index by_password',
    ])
    expect(reader.all(`select "table", "to" from pragma_foreign_key_list('post')`)).toEqual([
      { table: 'users', to: 'id' },
    ])
    expect([isOnDisk(path, 'SECRET'), replica.warned('reload')]).toEqual([false, []])

    const rebuild = `create table rebuilt ${columns}; insert into rebuilt select id, name, email, password from users;
      drop view names; drop table users; alter table rebuilt rename to users`
    await db.batch(rebuild.split(';'), { migration: true })
    await replica.catchUp()
    expect(isOnDisk(path, 'ada@example.com')).toBe(true)
    await access.revokeGrant('analyst', db.name, { table: 'users', columns: ['email'] })
    await replica.catchUp()
    expect(reader.all('select * from users')).toEqual([{ id: 1, name: 'Ada', hint: 'SE' }])
    expect(isOnDisk(path, 'ada@example.com')).toBe(false)
    expect(replica.warned('reload').at(-1)).toContain('that the token may read have changed')
    expect(replica.warned('reload').join()).not.toMatch(/invalid|cursor/)

    await disableChanges(db)
    await access.revokeGrant('analyst', db.name, { table: 'users', columns: ['name'] })
    await expect(replica.catchUp()).rejects.toMatchObject({ code: 'CHANGES_NOT_ENABLED' })
    expect(isOnDisk(path, 'Ada')).toBe(false)
  }))

test.each([undefined, { table: 'note' }])('following the feed adds no statistics: %o', (scope) =>
  run(async ({ cluster, client, db }) => {
    const admin = clusterOf(client)
    await db.execute(NOTES)
    await enableChanges(db)
    await admin.access.grant(db.name, 'read', db.name, scope)
    const { token } = await admin.access.createToken(db.name)
    await using bi = await cluster.connecting({ secret: undefined, token, database: db.name })
    await using replica = await replicate(bi, path)
    await admin.resetStatements({ database: db.name })
    await db.execute('delete from note')
    await replica.catchUp()
    const { statements } = await admin.statements({ database: db.name })
    expect(statements.map(({ sql }) => sql)).toEqual(['delete from note'])
  }),
)

test('with table grants, the file equals the readable columns after random SQL', () =>
  run(async ({ cluster, client, db }) => {
    const random = createSeededRandom(SEED)
    const sql = new RandomSql(random, { schemaChanges: 0.25 })
    const { access } = clusterOf(client)
    await db.execute(NOTES)
    await enableChanges(db, { bytesMax: 32 << 10 })
    await access.grant('random', 'read', db.name, { table: 'note', columns: ['id'] })
    const { token } = await access.createToken('random')
    await using bi = await cluster.connecting({ secret: undefined, token, database: db.name })
    await using replica = await replicate(bi, path)
    for (let round = 0; round < scaled(8, { nightly: 200 }); round++) {
      for (const { name: table, columns: all } of round % 4 === 1
        ? await db.query(TABLES_SQL)
        : []) {
        const columns = JSON.parse(all).filter((_, i) => i === 0 || random.next() < 0.7)
        await access.grant('random', 'read', db.name, { table, columns })
      }
      for (let i = 0; i < 8; i++) await sql.run(db)
      await replica.catchUp()
      const readable = await bi.query(READABLE_COLUMNS_SQL)
      const tables = [...new Set(readable.map(({ table }) => table))]
      const omitted = replica.status.omitted.filter(({ type }) => type === 'table')
      const copied = tables.filter((table) => !omitted.some(({ name }) => name === table))
      const inFile = queryFile(path, TABLES_SQL).filter(
        ({ name }) => !String(name).startsWith('_quorumlite'),
      )
      expect(inFile.map(({ name }) => name)).toEqual(expect.arrayContaining(copied))
      expect(inFile.length).toBe(copied.length)
      for (const { name, columns: json } of inFile as { name: string; columns: string }[]) {
        const columns = readable.filter(({ table }) => table === name).map(({ column }) => column)
        expect(JSON.parse(json)).toEqual(columns)
        const values = columns.map((it) => `typeof(${quote(it)}) || hex(${quote(it)})`)
        const select = `select ${values.join(" || ',' || ")} as row from ${quote(name)} order by 1`
        expect(queryFile(path, select)).toEqual([...(await bi.query(select))])
      }
    }
    expect(
      replica
        .warned('reload')
        .filter((it) => !/may read have changed|redefined a granted|grants or the/.test(it)),
    ).toEqual([])
  }))

test('a change reaches only its row if a key has another collation than its columns', () =>
  run(async ({ db }) => {
    const random = createSeededRandom(SEED)
    await db.execute(COLLATED_SCHEMA)
    await enableChanges(db)
    await using replica = await replicate(db, path)
    for (let round = 0; round < scaled(25, { nightly: 500 }); round++) {
      for (let i = 0; i < 2; i++) await db.execute(randomCollatedWrites(random))
      await replica.catchUp()
      expect(await contentsOf(path)).toEqual(await contentsOf(db))
    }
    expect([...replica.warned('reload'), ...replica.warned('failed')]).toEqual([])
  }))
