// docs/reference/migrations.md#foreign-keys
import { DatabaseSync } from 'node:sqlite'
import type { Database } from '@quorumlite/client'
import { inMigration } from '@quorumlite/orms'
import { QuorumliteDialect } from '@quorumlite/orms/kysely'
import { CompiledQuery, Kysely } from 'kysely'
import { Migrator } from 'kysely/migration'
import { migrate } from 'quorumlite'
import { createTestDatabase } from 'quorumlite/testing'
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { WasmConnection } from '../../../packages/core/sqlite/src/connection/wasm-connection.ts'
import { RemoteDatabase, TransactionLevel } from '@quorumlite/client/internal'
import { createPicker } from '../../support/foreign-key-sequences.mjs'
import { scaled } from '../../support/scale.mjs'
import { seeds } from '../../support/seed.ts'

const node = await createTestDatabase()
let databases = 0
afterAll(() => node.close())

async function databaseWith(script: string): Promise<Database> {
  const db = node.client.database(`test-${databases++}`)
  await node.client.createDatabase(db.name)
  await db.execute(script, [], { foreignKeysOff: true })
  return db
}

type Run = (db: Database, statements: readonly string[]) => Promise<unknown>

const kyselyOf = (database: Database) =>
  new Kysely<unknown>({ dialect: new QuorumliteDialect({ database }) })
const upWith = (statements: readonly string[]) => async (db: Kysely<unknown>) => {
  for (const sql of statements) await db.executeQuery(CompiledQuery.raw(sql))
}
const withKysely =
  (disableTransactions: boolean): Run =>
  async (database, statements) => {
    const provider = { getMigrations: async () => ({ step: { up: upWith(statements) } }) }
    const migrator = new Migrator({ db: kyselyOf(database), provider, disableTransactions })
    const { error } = await migrator.migrateToLatest()
    if (error) throw error
  }
const withMigrate = (db: Database, statements: readonly string[], overrides = {}) =>
  migrate(db, [{ name: '1', sql: statements.join(';\n') }], { baseline: 'none', overrides })

const MIGRATORS: [string, Run][] = [
  ['migrate', withMigrate],
  ['Kysely', withKysely(false)],
  ['inMigration', (db, all) => inMigration(db, () => upWith([all.join(';')])(kyselyOf(db)))],
]

const CHILDREN = ['member', 'badge']

/** Each child row has a `tag` that no other row ever gets. */
function randomMigration(seed: number): { setup: string; statements: string[] } {
  const pick = createPicker(seed)
  let tags = 100
  const id = (): number => pick([1, 2, 3, 4])
  const name = (): string => `'${pick(['a', 'B', 'c', 'd', 'e'])}'`
  const action = (): string => pick(['cascade', 'cascade', 'set null', 'no action'])
  const role = `(id integer primary key, name text collate nocase unique ${pick(['', '', 'on conflict replace'])})`
  const member = `(n integer primary key, tag, role references role on delete ${action()})`
  const setup = `create table role ${role}; create table member ${member};
    create table badge (n primary key, tag, role references role on delete ${action()}) without rowid;
    create table retired (id);
    create trigger retire after insert on retired begin delete from role where id = new.id; end;
    insert into role values (1, 'a'), (2, 'b'), (3, 'c');
    insert into member values (1, 1, 1), (2, 2, 2); insert into badge values (1, 3, ${pick([2, null])})`
  const reseed = (): string => `insert or ignore into role values (1, 'x'), (2, 'y'), (3, 'z')`
  const kinds: (() => string | string[])[] = [
    () => [`delete from role where id ${pick(['=', '>='])} ${id()}`, reseed()],
    () => `delete from role where id = ${id()}`,
    () => [`replace into role values (${id()}, ${name()}), (${id()}, ${name()})`, reseed()],
    () => `insert into role values (${id()}, ${name()}) on conflict do update set name = name`,
    () => [`update or replace role set name = ${name()} where id = ${id()}`, reseed()],
    () => [`insert into retired values (${id()})`, reseed()],
    () => ['savepoint s', 'delete from role', 'rollback to s', 'release s'],
    () => ['savepoint s', 'delete from member', 'rollback to s', 'release s'],
    () => `update or ignore role set id = 4 where id = ${id()}`,
    () => `update ${pick(CHILDREN)} set ${pick(['role', '(role)'])} = ${id()} where n = 1`,
    () => `delete from ${pick(CHILDREN)} where role ${pick(['=', '>='])} ${id()}`,
    () => ['delete from member', 'delete from badge'],
    () => `replace into ${pick(CHILDREN)} values (${id()}, ${tags++}, ${pick([1, 2, 3, 4])})`,
  ]
  const rebuild = (table: string, columns: string): string[] => [
    `create table copy ${columns}`,
    `insert into copy select * from ${table}`,
    `drop table ${table}`,
    'pragma legacy_alter_table = on',
    `alter table copy rename to ${table}`,
  ]
  const ends = [[], [], rebuild('member', member), rebuild('role', role), ['drop table badge']]
  const statements = [...[1, 2, 3].flatMap(() => pick(kinds)()), ...pick(ends)]
  return { setup, statements: ['begin', ...statements, 'commit'] }
}

const ROWS = ['role', ...CHILDREN].map((table) => `select * from ${table} order by 1`)

/** Runs the migration with foreign keys off, and each of its statements also with them on. */
function judgeInSqlite(setup: string, statements: readonly string[]) {
  const after = (count: number, isLastOn: boolean) => {
    using db = new DatabaseSync(':memory:', { enableForeignKeyConstraints: false })
    const all = (sql: string) => {
      const isDropped =
        sql.includes('badge') && statements.slice(0, count).includes('drop table badge')
      return isDropped
        ? undefined
        : db
            .prepare(sql)
            .all()
            .map((row) => ({ ...row }))
    }
    // SQLite ignores the pragma within a transaction, which a savepoint begins too.
    db.exec([setup, ...statements.slice(1, count - 1)].join(';'))
    const mayTurnOn = isLastOn && !db.isTransaction
    if (mayTurnOn) db.exec('pragma foreign_keys = on; begin; pragma defer_foreign_keys = on')
    db.exec(statements[count - 1]!)
    return { rows: ROWS.map(all), hasOrphans: all('pragma foreign_key_check')!.length > 0 }
  }
  const childrenOf = ({ rows }: ReturnType<typeof after>) => rows.slice(1).flatMap((it) => it ?? [])
  const skipped = statements.flatMap((sql, i) => {
    if (!/^(delete|replace|update|insert)/.test(sql)) return []
    const withActions = new Set(childrenOf(after(i + 1, true)).map((row) => JSON.stringify(row)))
    const rows = childrenOf(after(i + 1, false))
    return rows.filter((row) => !withActions.has(JSON.stringify(row))).map((row) => row['tag'])
  })
  const end = after(statements.length - 1, false)
  return { ...end, isAmbiguous: childrenOf(end).some((row) => skipped.includes(row['tag'])) }
}

describe.each(MIGRATORS)('%s', (_, run) => {
  test.each(seeds(scaled(20, { nightly: 2000 })))(
    'refuses a random migration exactly if it leaves an orphan or skips an action (seed %i)',
    async (seed) => {
      const { setup, statements } = randomMigration(seed)
      const { rows, hasOrphans, isAmbiguous } = judgeInSqlite(setup, statements)
      const db = await databaseWith(setup)
      const code = await run(db, statements).then(
        () => undefined,
        (error: Error & { code: string }) => error.code,
      )
      const expected = hasOrphans ? 'CONSTRAINT_FOREIGNKEY' : isAmbiguous && 'STATEMENT_REFUSED'
      expect(code, `${setup};\n${statements.join(';\n')}`).toBe(expected || undefined)
      const actual = await Promise.all(ROWS.map((sql) => db.query(sql).catch(() => undefined)))
      if (!code) expect(actual).toEqual(rows)
    },
  )
})

const ROLES = `create table role (id integer primary key, name text);
  create table member (id integer primary key, role references role on delete cascade, note);
  insert into role (name) values ('viewer'), ('admin'); insert into member values (1, 1, null);`
const RESEED = ['delete from role', "insert into role (name) values ('admin'), ('viewer')"]
const countMembers = async (db: Database) => (await db.query('select * from member')).length

describe.each([...MIGRATORS, ['Kysely without transactions', withKysely(true)]] as [string, Run][])(
  '%s',
  (_, run) => {
    test.each([
      ['on', 0],
      ['off', 1],
    ])('reseeds a table only with a pragma, such as foreign_keys = %s', async (value, count) => {
      const db = await databaseWith(ROLES)
      await expect(run(db, RESEED)).rejects.toMatchObject({
        code: 'STATEMENT_REFUSED',
        message: expect.stringMatching(/role.*ON DELETE CASCADE.*member/),
        hint: expect.stringContaining('PRAGMA foreign_keys'),
      })
      await db.execute('drop table if exists kysely_migration')
      await run(db, [`pragma foreign_keys = ${value}`, ...RESEED])
      expect(await countMembers(db)).toBe(count)
    })

    test.each([
      [0, 'create table note (id integer primary key, member references member)'],
      [0, "insert into role (name) values ('editor')"],
      [0, "update role set name = upper(name); update member set note = 'x'"],
      [0, 'alter table member add column more; create index by_role on member (role)'],
      [0, 'alter table role rename to post; alter table member rename to person'],
      [0, 'create table if not exists role (id); delete from member'],
      [1, 'update member set note = 1 is distinct from 2, role = 2'],
      [1, 'update role set rowid = 3 where id = 2'],
      [1, 'delete from role where id = 2'],
      [1, 'alter table member add column other references role default 1'],
    ])('scans %i tables for: %s', async (count, script) => {
      const db = await databaseWith(`${ROLES}
        create table event (id integer primary key, up references event); insert into event values (1, 1)`)
      // The adapters' transactions run in a thread, so their queries are counted in the driver.
      const spies = [
        vi.spyOn(WasmConnection.prototype, 'prepare'),
        vi.spyOn(TransactionLevel.prototype, 'query'),
        vi.spyOn(RemoteDatabase.prototype, 'query'),
      ]
      onTestFinished(() => void vi.restoreAllMocks())
      await run(db, script.split(';'))
      const checks = spies
        .flatMap((spy): unknown[] => spy.mock.calls.map(([sql]) => sql))
        .flatMap((sql) => /foreign_key_check\(([^,)]*)/.exec(String(sql))?.[1] ?? [])
      expect([...new Set(checks)]).toEqual(count === 0 ? [] : ["'member'"])
    })

    test.each([
      'pragma legacy_alter_table = on; alter table tag rename to label',
      'drop index tag_name',
      "alter table tag rename column name to text; update tag set text = 'b'",
      "update tag set name = 'b'",
      'update sized set n = 2',
      'insert into log values (1)',
      'create view v as select 1; create trigger t instead of update on v begin delete from tag; end; update v set "1" = 2',
      'pragma foreign_keys = on; delete from owner where id = 1',
      "delete from words where words match 'a'",
    ])('finds the fault that this causes: %s', async (script) => {
      const db = await databaseWith(`create table owner (id integer primary key);
        create table tag (name, owner references owner on delete cascade); create unique index tag_name on tag (name);
        create table post (tag references tag (name));
        create table sized (n, twice as (2 * n) references owner); create table log (n);
        create trigger logs after insert on log begin update post set tag = 'z'; end;
        create virtual table words using fts5 (text); create table cited (id references words_content);
        insert into owner values (1), (2); insert into tag values ('a', 1); insert into post values ('a');
        insert into sized values (1); insert into words values ('a'); insert into cited values (1)`)
      const statements = script.split(/;(?! end)/)
      await expect(run(db, statements)).rejects.toThrow(/foreign key/i)
    })
  },
)

test.each([
  ['foreign-keys-on', 0],
  ['foreign-keys-off', 1],
])('the override %s settles one migration, as its refusal says', async (override, count) => {
  const db = await databaseWith(ROLES)
  await expect(withMigrate(db, RESEED)).rejects.toMatchObject({
    hint: expect.stringContaining(`--override 1=${override}`),
  })
  await withMigrate(db, RESEED, { 1: [override] })
  expect(await countMembers(db)).toBe(count)
})

test('the overrides for foreign keys exclude each other', async () => {
  const both = { 1: ['foreign-keys-on', 'foreign-keys-off'] }
  await expect(withMigrate(await databaseWith(ROLES), RESEED, both)).rejects.toMatchObject({
    code: 'INVALID_MIGRATIONS',
  })
})

test.each([
  ['an earlier migration of the same commit', 'pragma foreign_keys = off; select 1', ''],
  ['ALTER COLUMN', '', 'alter table role alter column name to name text not null;'],
])('the pragmas of %s settle nothing', async (_, earlier, before) => {
  const scripts = [...Array.from({ length: 40 }, () => earlier), before + RESEED.join(';')]
  const all = scripts.map((sql, i) => ({ name: String(100 + i), sql }))
  const list = earlier ? all : all.slice(-1)
  await expect(migrate(await databaseWith(ROLES), list, { baseline: 'none' })).rejects.toThrow(
    /140.*ON DELETE CASCADE/,
  )
})

test('a watched statement keeps its effect on changes() and last_insert_rowid()', async () => {
  const db = await databaseWith(`${ROLES} create table seen (n, id)`)
  await withMigrate(db, [
    "replace into role values (7, 'x'), (8, 'y')",
    'insert into seen values (changes(), last_insert_rowid())',
  ])
  expect(await db.query('select * from seen')).toEqual([{ n: 2, id: 8 }])
})
