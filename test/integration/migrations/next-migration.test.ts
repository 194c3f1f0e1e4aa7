// `migrate` runs only what is provably next: nothing on tables of unknown origin, and no late
// migration that replaces what newer ones may have changed.

import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import type { Database } from '@quorumlite/client'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { LEASE_DEFINITION, type QuorumliteError } from '@quorumlite/wire'
import * as fc from 'fast-check'
import { type MigrateOptions, migrate, migrateAll } from 'quorumlite'
import { dryRunMigrations } from 'quorumlite/admin'
import { enableChanges, OUTBOX_SCHEMA } from 'quorumlite/changes'
import { createTestDatabase } from 'quorumlite/testing'
import { afterAll, describe, expect, test, vi } from 'vitest'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'

const node = await createTestDatabase()
const { client } = node
const directory = makeDirectory('next-migration')
let databases = 0

afterAll(async () => {
  await node.close()
  removeDirectory(directory)
})

async function databaseWith(script = 'select 1'): Promise<Database> {
  const db = client.database(`test-${databases++}`)
  await client.createDatabase(db.name)
  await db.execute(script)
  return db
}

function directoryWith(files: Record<string, string>): string {
  const root = makeDirectory('migrations', directory)
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true })
    writeFileSync(join(root, name), text)
  }
  return root
}

const list = (files: Record<string, string>) =>
  Object.entries(files).map(([name, sql]) => ({ name, sql }))
const rowsOf = async (db: Database, query: string) => [
  ...(await db.query(query, [], { values: true })),
]
const refusal = (message: string) => ({
  code: 'INVALID_MIGRATIONS',
  message: expect.stringContaining(message),
})

/** The options that the hint of an error tells the caller to pass. */
function optionsIn({ hint }: QuorumliteError): MigrateOptions {
  return { overrides: JSON.parse(/`overrides: (.*?)`/.exec(hint)![1]!) }
}

describe('a database without a history', () => {
  const ACCOUNT = 'create table if not exists account (cents);'
  const TO_CENTS = 'update account set cents = cents * 100'
  const MIGRATIONS = list({ '1_init': ACCOUNT, '2_cents': TO_CENTS })
  const FILLED = `${ACCOUNT} insert into account values (500);`
  const NO_HISTORY = refusal('no known migration history')

  test.each([
    '',
    'pragma user_version = 2',
    'create table schema_version as select 2 as version',
    'create table schema_migrations (version, dirty)',
    'create table goose_db_version as select 1 as id, 0 as version_id, 1 as is_applied',
    'create table __drizzle_migrations (hash, created_at)',
    'create table quorumlite_migrations (version integer primary key, name, hash)',
  ])('is refused beside %j until it gets a baseline', async (other) => {
    const db = await databaseWith(FILLED + other)
    await expect(migrate(db, MIGRATIONS)).rejects.toMatchObject(NO_HISTORY)
    await expect(dryRunMigrations(client, MIGRATIONS, { database: db.name })).rejects.toMatchObject(
      NO_HISTORY,
    )
    const { failed } = await migrateAll(client, MIGRATIONS, { databases: [db.name] })
    expect(failed).toMatchObject([{ error: NO_HISTORY }])
    expect(await migrate(db, MIGRATIONS, { baseline: '2_cents' })).toEqual({
      applied: [],
      version: 2,
    })
    expect(await rowsOf(db, 'select * from account')).toEqual([[500]])
  })

  test.each([
    'quorumlite_notes (a)',
    'sqlitex (a)',
    'sync_device (id, name)',
    'migrations (bird, route)',
  ])('is not empty with the table %s', async (table) => {
    const db = await databaseWith(`create table ${table}`)
    await expect(migrate(db, MIGRATIONS)).rejects.toMatchObject(NO_HISTORY)
    expect((await migrate(db, MIGRATIONS, { baseline: 'none' })).applied).toHaveLength(2)
  })

  test.each([{}, { baseline: '2_cents' }])(
    'gets all migrations with %j if it has only the tables of quorumlite and of tools',
    async (options) => {
      const db = await databaseWith(`${OUTBOX_SCHEMA} create table ${LEASE_DEFINITION};
        create table sync_device (user, device, last, failures);
        create table __drizzle_migrations (id integer primary key autoincrement, hash, created_at)`)
      const failing = list({ '1_init': `${ACCOUNT} nonsense`, '2_cents': TO_CENTS })
      await expect(migrate(db, failing, options)).rejects.toThrow('syntax error')
      expect((await migrate(db, MIGRATIONS, options)).applied).toHaveLength(2)
    },
  )

  test("continues after another tool's baseline that precedes all files", async () => {
    const db = await databaseWith(`${FILLED} create table flyway_schema_history as
      select 1 as installed_rank, '1' as version, 'BASELINE' as type, 1 as success`)
    await migrate(db, list({ V2__cents: TO_CENTS }))
    expect(await rowsOf(db, 'select * from account')).toEqual([[50_000]])
  })

  test('is refused if its tables appear at the last moment', async () => {
    const db = await databaseWith()
    const batch = db.batch.bind(db)
    using _spy = vi.spyOn(db, 'batch').mockImplementationOnce(async (...args) => {
      await db.execute(FILLED)
      return batch(...args)
    })
    await expect(migrate(db, MIGRATIONS)).rejects.toMatchObject(NO_HISTORY)
    expect(await rowsOf(db, 'select * from account')).toEqual([[500]])
  })

  test.each([1, 2, 3, 4, 5])('accepts another migrator before its read %i', async (read) => {
    const db = await databaseWith()
    const query = db.query.bind(db)
    let reads = 0
    using _spy = vi.spyOn(db, 'query').mockImplementation(async (...args) => {
      if (++reads === read) await migrate(client.database(db.name), MIGRATIONS.slice(0, 1))
      return query(...args)
    })
    expect(await migrate(db, MIGRATIONS)).toMatchObject({ version: 2 })
  })
})

describe('a late migration', () => {
  const USERS =
    "create table users (id integer primary key, name); insert into users values (1, 'a')"
  const PHONE = "alter table users add phone default '555'"
  const REBUILD = `create table new (id integer primary key, name not null);
    insert into new select id, name from users; drop table users; alter table new rename to users`
  const LATE = refusal('would drop or rebuild table users')
  const drizzle = (...entries: [tag: string, when: number, sql: string][]) => ({
    'meta/_journal.json': JSON.stringify({
      entries: entries.map(([tag, when]) => ({ tag, when })),
    }),
    ...Object.fromEntries(entries.map(([tag, , sql]) => [`${tag}.sql`, sql])),
  })
  const DEPLOYED = { '1.sql': USERS, '3.sql': PHONE }
  const PRISMA = { '1/migration.sql': USERS, '3/migration.sql': PHONE }
  const DRIZZLE = drizzle(['0_a', 1, USERS], ['1_c', 3, PHONE])

  test.each<[string, Record<string, string>, Record<string, string>]>([
    ['between two files', DEPLOYED, { ...DEPLOYED, "2 it's.sql": REBUILD }],
    ['in a release that lacks the newer file', DEPLOYED, { '1.sql': USERS, '2.sql': REBUILD }],
    ['of Prisma', PRISMA, { ...PRISMA, '2/migration.sql': REBUILD }],
    ['of Drizzle', DRIZZLE, drizzle(['0_a', 1, USERS], ['1_b', 4, REBUILD], ['1_c', 3, PHONE])],
    [
      'by its Drizzle timestamp',
      DRIZZLE,
      drizzle(['0_a', 1, USERS], ['1_c', 3, PHONE], ['2_b', 2, REBUILD]),
    ],
  ])('%s rebuilds a table only with the override in its error', async (_, deployed, merged) => {
    const db = await databaseWith()
    await migrate(db, directoryWith(deployed))
    const source = directoryWith(merged)
    const error = await migrate(db, source).catch((it) => it)
    expect(error).toMatchObject(LATE)
    expect(await rowsOf(db, 'select * from users')).toEqual([[1, 'a', '555']])
    await migrate(db, source, optionsIn(error))
    expect(await rowsOf(db, 'select * from users')).toEqual([[1, 'a']])
    expect((await migrate(await databaseWith(), source)).version).toBeGreaterThan(1)
  })

  test('is refused if it is overtaken at the last moment', async () => {
    const db = await databaseWith()
    await migrate(db, list({ 1: USERS }))
    const batch = db.batch.bind(db)
    using _spy = vi.spyOn(db, 'batch').mockImplementationOnce(async (...args) => {
      await migrate(client.database(db.name), list({ 1: USERS, 3: PHONE }))
      return batch(...args)
    })
    await expect(migrate(db, list({ 1: USERS, 2: REBUILD }))).rejects.toMatchObject(LATE)
  })

  test('is refused among many that share a commit', async () => {
    const db = await databaseWith()
    await migrate(db, list({ 1: USERS, 99: PHONE }))
    const many = Array.from({ length: 30 }, (_, i) => ({
      name: String(i + 2),
      sql: i === 25 ? REBUILD : `create table t${i} (a); drop table t${i}`,
    }))
    await expect(migrate(db, many)).rejects.toMatchObject(refusal('migration 27 would drop'))
    expect(await migrate(db, [])).toEqual({ applied: [], version: 27 })
  })

  test.each([
    ['alter table users alter column name to name text', 'table users'],
    ['drop table words', 'table words'],
    ['alter table users rename name to title; alter table users drop title', 'column users.name'],
  ])('names the loss of %j', async (sql, loss) => {
    const db = await databaseWith()
    const deployed = { 1: `${USERS}; create virtual table words using fts5(a)`, 3: PHONE }
    await migrate(db, list(deployed))
    await enableChanges(db)
    await expect(migrate(db, list({ ...deployed, 2: sql }))).rejects.toMatchObject(
      refusal(`migration 2 would drop or rebuild ${loss}, but the newer migration 3`),
    )
  })

  test.each([false, true])(
    'cannot finish a rebuild that another began (earlier call: %s)',
    async (isSplit) => {
      const db = await databaseWith()
      const deployed = { 1: USERS, 5: PHONE }
      await migrate(db, list(deployed))
      const renaming = { ...deployed, 2: 'alter table main.Users rename to old' }
      if (isSplit) await migrate(db, list(renaming))
      const merged = list({
        ...renaming,
        3: 'create table users (id integer primary key, name); insert into users select id, name from old',
      })
      const error = await migrate(db, merged).catch((it) => it)
      expect(error).toMatchObject(refusal('migration 3 would drop or rebuild table Users'))
      expect((await migrate(db, merged, optionsIn(error))).applied).toEqual(['3'])
    },
  )

  test('may rename a table that has a change feed, a trigger and a view', async () => {
    const db = await databaseWith()
    const others = `create view names as select name from users;
      create trigger noted after insert on users begin select 1; end`
    await migrate(db, list({ 1: `${USERS}; ${others}`, 3: PHONE }))
    await enableChanges(db)
    await migrate(db, list({ 2: 'alter table users rename to people; drop trigger noted' }))
    expect(await rowsOf(db, 'select * from people, names')).toEqual([[1, 'a', '555', 'a']])
  })

  test('does not count repeatable migrations, or a baseline file that was passed over', async () => {
    const db = await databaseWith()
    await migrate(db, list({ V1__a: USERS, R__view: 'select 1' }))
    const files = { V1__a: USERS, V2__b: REBUILD, B1__all: `${USERS};`, R__view: REBUILD + ';' }
    expect((await migrate(db, list(files))).applied).toEqual(['V2__b', 'R__view'])
  })

  // The reference runs on plain SQLite, and recognizes each former column by the value that it holds.
  test('is refused exactly if a former value is gone or its place is taken', async () => {
    const START = `create table a (x, y); insert into a values ('a.x', 'a.y');
      create table b (x, y); insert into b values ('b.x', 'b.y')`
    const SCHEMA =
      "select name, sql from sqlite_schema where name not like 'quorumlite%' order by 1"
    const [table, column] = [
      fc.constantFrom('a', 'b', 'c', 'A'),
      fc.constantFrom('x', 'y', 'z', 'X'),
    ]
    const edit = fc
      .tuple(fc.nat(9), table, table, column, column)
      .map(
        ([kind, t, u, c, d]) =>
          [
            `create table ${t} (x, y)`,
            `create table ${t} (x, z)`,
            `DROP /* old */ TABLE IF EXISTS main."${t}"`,
            `alter table ${t} rename to ${u}`,
            `alter table ${t} add ${c}`,
            `alter table ${t} add ${d}`,
            `alter table [${t}] drop column ${c}`,
            `alter table ${t} rename ${c} to ${d}`,
            `begin; drop table ${t}; rollback`,
            `create temp table ${t} (x); select 'drop table b'; drop table ${t}`,
          ][kind]!,
      )
    const isKept = (reference: DatabaseSync, value: string): boolean => {
      const places = reference
        .prepare('select t.name t, c.name c from sqlite_schema t, pragma_table_info(t.name) c')
        .all()
        .map(({ t, c }) => ({
          table: String(t).toLowerCase(),
          column: String(c).toLowerCase(),
          value: reference.prepare(`select ${String(c)} as v from ${String(t)}`).get()?.['v'],
        }))
      const [table, column] = value.split('.')
      const place = places.find((it) => it.value === value)
      const isTaken = (it: (typeof places)[number]): boolean =>
        it.table === place!.table ? it.column === column && it !== place : it.table === table
      return place !== undefined && !places.some(isTaken)
    }
    const deployed = { 1: START, 3: 'select 1' }
    const outcomes = new Set<boolean>()
    await fc.assert(
      fc.asyncProperty(fc.array(edit, { minLength: 1, maxLength: 8 }), async (edits) => {
        using reference = new DatabaseSync(':memory:')
        reference.exec(START)
        const before = reference.prepare(SCHEMA).all()
        const valid = edits.filter((sql) => {
          try {
            reference.exec(sql)
            return true
          } catch {
            if (reference.isTransaction) reference.exec('rollback')
            return false
          }
        })
        const isSafe = ['a.x', 'a.y', 'b.x', 'b.y'].every((it) => isKept(reference, it))
        outcomes.add(isSafe)
        const db = await databaseWith()
        await migrate(db, list(deployed))
        const outcome = await migrate(db, list({ ...deployed, 2: valid.join(';\n') })).then(
          () => 'applied',
          (error) => error.message,
        )
        expect(outcome).toMatch(isSafe ? /^applied$/ : /would drop or rebuild/)
        const schema = isSafe ? reference.prepare(SCHEMA).all() : before
        expect([...(await db.query(SCHEMA))]).toEqual(schema.map((row) => ({ ...row })))
        await client.dropDatabase(db.name)
      }),
      { seed: SEED, numRuns: scaled(60, { nightly: 2_000 }) },
    )
    expect(outcomes.size).toBe(2)
  })
})

describe('overrides', () => {
  const LOG = 'create table log (n); insert into log values (1);'
  const UNCLEAR = [{ name: '1', sql: `${LOG}\n-- rollback\ndelete from log;` }]

  test.each([
    ['skip-ambiguous', [[1]]],
    ['run-all', []],
  ] as const)('%s builds a test database', async (override, rows) => {
    const migrationOverrides = { 1: [override] }
    await using db = await createTestDatabase({ migrations: UNCLEAR, migrationOverrides })
    expect(await rowsOf(db, 'select n from log')).toEqual(rows)
  })

  test('apply to all databases and to a dry run, but to no other migration', async () => {
    const { name } = await databaseWith()
    const overrides = { 1: ['skip-ambiguous'] } as const
    const two = [...UNCLEAR, { name: '2', sql: 'select 1;\n-- rollback\ndelete from log' }]
    await expect(dryRunMigrations(client, two, { database: name, overrides })).rejects.toThrow(
      'migration 2 is refused',
    )
    expect((await migrateAll(client, UNCLEAR, { databases: [name], overrides })).failed).toEqual([])
  })

  test.each([
    [{ 2: ['run-all'] }, 'INVALID_MIGRATIONS'],
    [{ 1: ['everything'] }, 'INVALID_ARGUMENT'],
    [{ 1: 'run-all' }, 'INVALID_ARGUMENT'],
    [new Map([['1', ['run-all']]]), 'INVALID_ARGUMENT'],
  ])('%o is rejected', async (overrides, code) => {
    const options = { overrides } as never
    await expect(migrate(node, list({ 1: LOG }), options)).rejects.toMatchObject({ code })
  })
})
