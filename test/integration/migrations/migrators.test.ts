// The rules that all migrators have for foreign keys, and the files of other tools.
import { createHash } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Database } from '@quorumlite/client'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { QuorumliteDialect } from '@quorumlite/orms/kysely'
import { QuorumliteError, splitStatements } from '@quorumlite/wire'
import { Kysely, sql } from 'kysely'
import { Migrator } from 'kysely/migration'
import { migrate, type MigrationSource } from 'quorumlite'
import { createTestDatabase } from 'quorumlite/testing'
import { afterAll, describe, expect, test, vi } from 'vitest'
import * as temporary from '../../support/temporary-script.ts'

const node = await createTestDatabase()
const { client } = node
const directory = makeDirectory('migrators')
let databases = 0

afterAll(async () => {
  await node.close()
  removeDirectory(directory)
})

async function databaseWith(script: string): Promise<Database> {
  const db = client.database(`test-${databases++}`)
  await client.createDatabase(db.name)
  await db.execute(script, [], { foreignKeysOff: true })
  return db
}

function directoryWith(files: Record<string, string>): string {
  const migrationsDir = makeDirectory('migrations', directory)
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(migrationsDir, name)), { recursive: true })
    writeFileSync(join(migrationsDir, name), text)
  }
  return migrationsDir
}

/** Each statement of a script is a query. */
async function migrateKysely(
  database: Database,
  script: string | string[],
  disableTransactions = false,
) {
  const db = new Kysely({ dialect: new QuorumliteDialect({ database }) })
  async function up(target: Kysely<unknown>): Promise<void> {
    const queries = Array.isArray(script) ? script : splitStatements(script).map(({ text }) => text)
    for (const text of queries) await sql.raw(text).execute(target)
  }
  const provider = { getMigrations: async () => ({ step: { up } }) }
  const { error } = await new Migrator({ db, provider, disableTransactions }).migrateToLatest()
  if (error) throw error
}

/** The tables of these tests are created before their first migration. */
const runAll = (db: Database, source: MigrationSource) => migrate(db, source, { baseline: 'none' })
const own = (db: Database, script: string) => runAll(db, [{ name: '1', sql: script }])
const MIGRATORS: [string, (db: Database, script: string) => Promise<unknown>][] = [
  ['quorumlite', own],
  ['Kysely', migrateKysely],
]

const FAMILY = `create table parent (id integer primary key);
  create table child (parent references parent on delete cascade);
  create table pet (parent references parent on delete set null deferrable initially deferred);
  insert into parent values (1), (2);
  insert into child values (1), (2);
  insert into pet values (1);`
const ORPHANS = 'insert into child (rowid, parent) values (50, 9); insert into pet values (9);'
const ON = 'pragma foreign_keys = on;'
const rebuild = (table: string, columns: string, where = 'true'): string =>
  `create table copy (${columns}); insert into copy select * from ${table} where ${where};
  drop table ${table}; alter table copy rename to ${table};`
const REBUILD_PARENT = rebuild('parent', 'id integer primary key not null')

async function keysOf(db: Database, table: string): Promise<unknown[]> {
  return (await db.query(`select parent from ${table}`, [], { values: true })).flat()
}

describe.each([
  ...MIGRATORS,
  ['Kysely without transactions', (db: Database, it: string) => migrateKysely(db, it, true)],
])('the migrator of %s', (_, run) => {
  test.each(['', ON, `pragma foreign_keys = off; ${ON}`])(
    'keeps the children of a rebuilt table after %j',
    async (pragmas) => {
      const db = await databaseWith(FAMILY)
      await run(db, pragmas + REBUILD_PARENT)
      expect([await keysOf(db, 'child'), await keysOf(db, 'pet')]).toEqual([[1, 2], [1]])
      await expect(db.execute('insert into child values (7)')).rejects.toThrow('FOREIGN KEY')
    },
  )

  test('runs the BEGIN, COMMIT, ROLLBACK and VACUUM of a migration', async () => {
    const db = await databaseWith(`${FAMILY} create table big as select zeroblob(99999)`)
    const undone = 'begin; delete from child; rollback;'
    await run(db, `${undone} begin immediate; ${REBUILD_PARENT} drop table big; end; vacuum`)
    expect(await keysOf(db, 'child')).toEqual([1, 2])
    await expect(db.query('select * from big')).rejects.toThrow('no such table')
    expect(await db.query('pragma freelist_count')).toEqual([{ freelist_count: 0 }])
  })

  test('runs the actions of foreign keys that were turned on', async () => {
    const db = await databaseWith(FAMILY)
    await run(db, `${ON} delete from parent where id = 1`)
    expect([await keysOf(db, 'child'), await keysOf(db, 'pet')]).toEqual([[2], [null]])
  })

  test('fails for a new violation beside old ones', async () => {
    const db = await databaseWith(FAMILY + ORPHANS)
    await expect(
      run(db, 'pragma foreign_keys = off; delete from parent where id = 2'),
    ).rejects.toMatchObject({
      code: 'CONSTRAINT_FOREIGNKEY',
      message: expect.stringContaining(
        'row 2 of child, which has no parent in parent (parent = 2)',
      ),
    })
  })
})

describe('Kysely without transactions', () => {
  test.each([
    ['', 'without a COMMIT'],
    ['nonsense', 'syntax error'],
    ['delete from parent; commit', 'FOREIGN KEY'],
  ])('keeps nothing of a BEGIN that ends with %j', async (end, message) => {
    const db = await databaseWith(FAMILY)
    await expect(migrateKysely(db, `begin; delete from child; ${end}`, true)).rejects.toThrow(
      message,
    )
    await db.execute('delete from pet')
    expect(await keysOf(db, 'child')).toEqual([1, 2])
    expect(await db.query('select * from kysely_migration')).toEqual([])
  })

  test('commits no drop that leaves orphans while foreign keys are on', async () => {
    const db = await databaseWith(FAMILY)
    await expect(migrateKysely(db, `${ON} drop table parent`, true)).rejects.toThrow('cannot drop')
    expect(await db.query('select * from parent')).toHaveLength(2)
    expect(await db.query('select * from kysely_migration')).toEqual([])
  })

  test('keeps the children of a table that one query rebuilds', async () => {
    const db = await databaseWith(FAMILY)
    await migrateKysely(db, [ON, `delete from parent where id = 1; ${REBUILD_PARENT}`], true)
    expect(await keysOf(db, 'child')).toEqual([2])
  })
})

describe.each(MIGRATORS)('the transaction of %s', (_, run) => {
  test('is rolled back for a violation', async () => {
    const db = await databaseWith(FAMILY)
    await expect(run(db, `${ON} drop table parent`)).rejects.toThrow('FOREIGN KEY')
    expect(await db.query('select * from parent')).toHaveLength(2)
    await run(db, REBUILD_PARENT)
  })

  test('copies old violations with foreign keys on', async () => {
    const db = await databaseWith(FAMILY + ORPHANS)
    const deferred = 'parent references parent deferrable initially deferred'
    await run(db, ON + rebuild('child', 'parent references parent') + rebuild('pet', deferred))
    expect(await keysOf(db, 'child')).toEqual([1, 2, 9])
  })
})

describe.each(MIGRATORS)('%s', (_, run) => {
  const MISMATCH = `create table loose (name); insert into loose values ('a');
    create table tied (name references loose (name), parent references parent);
    insert into tied values ('a', 1);`
  const KEYED = `create table pair (a text collate nocase, b, primary key (a, b));
    create table keyed (a, b, primary key (a, b), foreign key (a, b) references pair) without rowid;
    insert into pair values ('x', 1), ('7', 1); insert into keyed values ('X', 1), (7, 1), ('y', x'ff');`
  const MANY = `with recursive n (i) as (select 100 union all select i + 1 from n where i < 1300)
    insert into child select i from n;`

  test.each([
    ['another table', ORPHANS, 'create table other (n)'],
    ['new rowids and types', ORPHANS, rebuild('child', 'parent text references parent')],
    [
      'renamed tables',
      ORPHANS,
      'alter table child rename to kid; alter table parent rename to adult',
    ],
    [
      'a missing parent',
      'create table lost (n references gone); insert into lost values (1)',
      REBUILD_PARENT,
    ],
    ['a mismatch', MISMATCH, `insert into tied values ('a', 2); ${REBUILD_PARENT}`],
    ['a table without rowid', KEYED, "insert into keyed values ('7', 1)"],
    ['many values', MANY, 'delete from child where parent between 100 and 150'],
  ])('accepts old faults: %s', async (_name, before, script) => {
    await expect(run(await databaseWith(FAMILY + before), script)).resolves.not.toThrow()
  })

  test.each([
    ['instead of a repaired one', ORPHANS, 'update child set parent = 8 where parent = 9'],
    ['with the value of an old one', ORPHANS, 'insert into child values (9)'],
    ['in another table', ORPHANS, 'delete from pet; insert into child values (9)'],
    ['in a table with a mismatch', MISMATCH, 'update tied set parent = 8'],
    ['in a table without rowid', KEYED, "delete from pair where a = '7'"],
    ['among many', MANY, 'insert into child values (9999)'],
    ['that is a mismatch', '', 'drop table parent; create table parent (id)'],
  ])('fails for a new fault %s', async (_name, before, script) => {
    await expect(run(await databaseWith(FAMILY + before), script)).rejects.toThrow(/foreign key/i)
  })
})

test.each([
  ['plain files', '.sql'],
  ['Prisma', '/migration.sql'],
  ['Drizzle', '.sql'],
])(
  'with %s, a violation is committed together with the migration that repairs it',
  async (tool, suffix) => {
    const scripts = [
      // The children follow the renamed table.
      `alter table parent rename to old; create table parent (id integer primary key);
      insert into parent select * from old; drop table old; drop table pet; ${ON}`,
      'insert into child values (1)',
      rebuild('child', 'parent references parent'),
      'insert into child values (2)',
      'delete from child where rowid = 1',
    ]
    const migrationsDir = (count: number): string => {
      const entries = scripts.slice(0, count).map((_, i) => ({ when: i, tag: `${i}_step` }))
      const files = Object.fromEntries(entries.map(({ tag }, i) => [tag + suffix, scripts[i]!]))
      if (tool === 'Drizzle') files['meta/_journal.json'] = JSON.stringify({ entries })
      return directoryWith(files)
    }
    const db = await databaseWith(FAMILY)
    await expect(runAll(db, migrationsDir(2))).rejects.toThrow(/0_step.* has no parent in old/)
    expect(await keysOf(db, 'child')).toEqual([1, 2])
    await Promise.all([runAll(db, migrationsDir(5)), runAll(db, migrationsDir(5))])
    expect(await keysOf(db, 'child')).toEqual([2, 1, 2])
  },
)

test.each([false, true])(
  'a migration of Kysely may have transactions of its own (disableTransactions: %s)',
  async (disableTransactions) => {
    const database = await databaseWith(FAMILY)
    const steps = [
      'create table copy (id integer primary key)',
      'insert into copy select id from parent',
      'drop table parent',
      'alter table copy rename to parent',
    ]
    async function up(db: Kysely<unknown>): Promise<void> {
      await sql`pragma foreign_keys = off`.execute(db)
      await db.transaction().execute(async (tx) => {
        for (const step of steps) await sql.raw(step).execute(tx)
      })
      const undone = db.transaction().execute(async (tx) => {
        await sql`delete from child`.execute(tx)
        throw new Error('undo')
      })
      await expect(undone).rejects.toThrow('undo')
      await sql`pragma foreign_keys = on`.execute(db)
    }
    const db = new Kysely<unknown>({ dialect: new QuorumliteDialect({ database }) })
    const provider = { getMigrations: async () => ({ step: { up } }) }
    const { error } = await new Migrator({ db, provider, disableTransactions }).migrateToLatest()
    expect(error).toBeUndefined()
    expect(await keysOf(database, 'child')).toEqual([1, 2])
  },
)

test("a connection has foreign keys again after Kysely's Migrator", async () => {
  const database = await databaseWith(FAMILY)
  const up = async (db: Kysely<unknown>) => {
    await sql`create table other (n)`.execute(db)
  }
  const provider = { getMigrations: async () => ({ step: { up } }) }
  const kysely = new Kysely<unknown>({ dialect: new QuorumliteDialect({ database }) })
  await kysely.connection().execute(async (db) => {
    expect((await new Migrator({ db, provider }).migrateToLatest()).error).toBeUndefined()
    await sql`delete from parent where id = 1`.execute(db)
  })
  expect(await keysOf(database, 'child')).toEqual([2])
})

test('a file may have `PRAGMA foreign_key_check` although the database has a mismatch', async () => {
  const db = await databaseWith('create table a (n); create table b (n references a (n))')
  expect(await own(db, 'PRAGMA foreign_key_check;')).toMatchObject({ version: 1 })
})

describe('the files of other tools', () => {
  const step = (n: number): string => `insert into log values (${n})`
  const [ONE, TWO, DOWN] = [`${step(1)};`, `${step(2)};`, 'drop table log;']
  const LOG = 'create table log (parent);'
  const table = (name: string, columns: string, rows: string): string =>
    `create table ${name} (${columns}); insert into ${name} values ${rows}`
  const hashOfOne = createHash('sha256').update(step(1)).digest('hex')

  /** Two migrations, and the table of the tool after the first one. */
  const LAYOUTS: [string, Record<string, string>, string][] = [
    [
      'golang-migrate',
      {
        '0_none.up.sql': '',
        '9_a.up.sql': ONE,
        '9_a.down.sql': DOWN,
        '10_b.up.sql': TWO,
        'embed.go': '',
      },
      table('schema_migrations', 'version, dirty', '(9, 0)'),
    ],
    [
      'goose',
      {
        '00001_2_a.sql': `-- +goose Up\n-- +goose StatementBegin\n${step(1)}\n-- +goose StatementEnd\nselect '\n-- +goose Down';\n-- +goose Down\n${DOWN}`,
        '00002_b.sql': `-- +goose NO TRANSACTION\r\n-- +goose Up\r\n${TWO}\r\n-- +goose Down\r\n${DOWN}`,
      },
      table(
        'goose_db_version',
        'id, version_id, is_applied',
        '(1, 0, 1), (2, 1, 1), (3, 2, 1), (4, 2, 0)',
      ),
    ],
    [
      'dbmate',
      {
        '20240101000000_a.sql': `-- migrate:up\n${ONE}\n-- migrate:down\n${DOWN}`,
        '20240102000000_b.sql': `-- migrate:up\n-- migrate:down\n${DOWN}\n-- migrate:up transaction:false\n${TWO}`,
      },
      table('schema_migrations', 'version', "('20240101000000')"),
    ],
    [
      'Flyway',
      {
        'V1__none.sql': '',
        'z/V1_9__a.sql': ONE,
        'U1_9__a.sql': DOWN,
        'B1.9__all.sql': `select 1; ${ONE}`,
        'V1.10__b.sql': TWO,
      },
      table(
        'flyway_schema_history',
        'installed_rank, version, type, success',
        "(1, '1', 'SQL', 1), (2, '1.9', 'SQL', 1)",
      ),
    ],
    [
      'sqlx',
      { '20240101000000_a.sql': ONE, '20240102000000_scale_down.sql': TWO, 'seeds/1.sql': DOWN },
      table('_sqlx_migrations', 'version, success', '(20240101000000, 1)'),
    ],
    [
      'Diesel',
      {
        '2024-01-02-000000_a/up.sql': ONE,
        '2024-01-02-000000_a/down.sql': DOWN,
        '2024-01-02_100000_b/up.sql': TWO,
      },
      table('__diesel_schema_migrations', 'version', "('20240102000000')"),
    ],
    [
      'Prisma',
      {
        '0_init/migration.sql': ONE,
        '20240102000000_b/migration.sql': TWO,
        'migration_lock.toml': '',
      },
      table(
        '_prisma_migrations',
        'migration_name, finished_at, rolled_back_at, id not null default 0, checksum, started_at, applied_steps_count',
        "('0_init', 1, null, 1, '', 0, 1), ('20240102000000_b', null, 1, 2, '', 0, 0)",
      ),
    ],
    [
      'Drizzle',
      {
        'meta/_journal.json': JSON.stringify({
          entries: [
            { tag: '0001_z', when: 1 },
            { tag: '0001_b', when: 2 },
          ],
        }),
        '0001_z.sql': step(1),
        '0001_b.sql': `select 1\n--> statement-breakpoint\n${TWO}`,
      },
      table('__drizzle_migrations', 'hash not null, created_at', `('${hashOfOne}', 1)`),
    ],
    [
      'Atlas',
      {
        '20240101_a.sql': ONE,
        '20240102_all.sql': `-- atlas:checkpoint\n\n${ONE}`,
        '20240103_b.sql': TWO,
        'atlas.sum': '',
      },
      table('atlas_schema_revisions', 'version, applied, total', "('20240102', 1, 1)"),
    ],
    [
      'wrangler',
      { '0001_a.sql': ONE, '0001_b.sql': `-- Down\n${TWO}` },
      table('d1_migrations', 'name', "('0001_a.sql')"),
    ],
    [
      'sql-migrate',
      {
        '1_a.sql': `-- +migrate Up\n${ONE}\n-- +migrate Down\n${DOWN}`,
        '2_b-up.sql': TWO,
        '2_b-down.sql': DOWN,
      },
      table('gorp_migrations', 'id', "('1_a.sql')"),
    ],
    [
      'Liquibase',
      {
        '1_a.sql': `--liquibase formatted sql\n--changeset "Ada King":a\n${ONE}\n--rollback ${DOWN}`,
        '2_b.sql': `--liquibase formatted sql\n--changeset ada:b\n${TWO}`,
      },
      table(
        'DATABASECHANGELOG',
        'ID, AUTHOR, FILENAME, EXECTYPE',
        "('a', 'Ada King', 'db/1_a.sql', 'EXECUTED')",
      ),
    ],
    [
      'MyBatis',
      { '001_first_step.sql': `${ONE}\n-- //@UNDO\n${DOWN}`, '002_b.sql': TWO },
      table('CHANGELOG', 'ID, APPLIED_AT, DESCRIPTION', "(1, '', 'first step')"),
    ],
    [
      'npm sqlite',
      { '001-a.sql': `-- Up\n${ONE}\n-----\n-- Down\n-----\n${DOWN}`, '002-b.sql': TWO },
      table('migrations', 'id, up, down', "(1, '', '')"),
    ],
  ]

  test.each(LAYOUTS)(
    '%s: run in order, and continue after its records',
    async (_, files, records) => {
      const migrationsDir = directoryWith(files)
      for (const before of ['', ONE + records]) {
        const db = await databaseWith(LOG + before)
        await Promise.all([1, 2].map(() => (before ? migrate : runAll)(db, migrationsDir)))
        expect((await migrate(db, migrationsDir)).applied).toEqual([])
        expect(await keysOf(db, 'log')).toEqual([1, 2])
      }
    },
  )

  test.each([
    ['-- !Ups', '-- !Downs'],
    ['-- ==== UP ====', '-- ==== DOWN ===='],
    ['-- Up', '-- Down:'],
  ])('of the sections %s and %s, only the first runs', async (up, down) => {
    const db = await databaseWith(LOG)
    await runAll(db, directoryWith({ '1.sql': `${up}\n${ONE}\n${down}\n${DOWN}` }))
    expect(await keysOf(db, 'log')).toEqual([1])
  })

  test.each([
    ['1_a.sql', '1_a_down.sql'],
    ['1_a.sql', '1_a-rollback.sql'],
    ['1_a.sql', '1_a.revert.sql'],
    ['1_up_a.sql', '1_down_a.sql'],
    ['1_a/deploy.sql', '1_a/revert.sql'],
    ['V1.0__a.sql', 'undo/U1__b.sql'],
    ['V1__a.sql', 'U1__a.sql'],
    ['B2__all.sql', 'U1__a.sql'],
  ])('beside %s, %s does not run', async (up, down) => {
    const db = await databaseWith(LOG)
    expect((await runAll(db, directoryWith({ [up]: ONE, [down]: DOWN }))).applied).toEqual([up])
  })

  test('a baseline file does not run on a database that has migrations', async () => {
    const db = await databaseWith(LOG)
    await runAll(db, directoryWith({ 'V1__a.sql': ONE }))
    await expect(runAll(db, directoryWith({ 'B2__all.sql': ONE + TWO }))).rejects.toThrow(
      'B2__all.sql can only be applied to an empty database',
    )
    await runAll(db, directoryWith({ 'V1__a.sql': ONE, 'V2__b.sql': TWO }))
    await runAll(db, directoryWith({ 'B2__all.sql': ONE + TWO, 'V3__c.sql': step(3) }))
    expect(await keysOf(db, 'log')).toEqual([1, 2, 3])
  })

  test('directories of versions are ordered by their numbers', async () => {
    const db = await databaseWith(LOG)
    await runAll(db, directoryWith({ '0.10/00__b.sql': TWO, '0.9/01__a.sql': ONE }))
    expect(await keysOf(db, 'log')).toEqual([1, 2])
  })

  test('a repeatable migration runs last, and again when it has changed', async () => {
    const db = await databaseWith(LOG)
    for (const n of [2, 2, 3, 2]) {
      const { version } = await runAll(db, directoryWith({ 'R__a.sql': step(n), 'V1__b.sql': ONE }))
      expect(version).toBe(1)
    }
    expect(await keysOf(db, 'log')).toEqual([1, 2, 3, 2])
  })

  test.each([
    ['was not completed', '(1, 0)'],
    ['not among the provided migrations', '(1, 1), (7, 1)'],
  ])('records that need a baseline are refused: %s', async (message, rows) => {
    const db = await databaseWith(LOG + ONE + table('_sqlx_migrations', 'version, success', rows))
    const migrationsDir = directoryWith({ '1.sql': ONE, '2.sql': TWO })
    await expect(migrate(db, migrationsDir)).rejects.toThrow(message)
    await expect(migrate(db, migrationsDir, { baseline: '3.sql' })).rejects.toThrow(
      'migration 3.sql does not exist',
    )
    expect(await migrate(db, migrationsDir, { baseline: '1.sql' })).toEqual({
      applied: ['2.sql'],
      version: 2,
    })
    expect(await keysOf(db, 'log')).toEqual([1, 2])
  })

  test('a new series of numbers is not taken for that of the former tool', async () => {
    const db = await databaseWith(LOG + table('schema_migrations', 'version, dirty', '(40, 0)'))
    const migrationsDir = directoryWith({ '1.sql': ONE })
    await expect(migrate(db, migrationsDir)).rejects.toThrow('lists migration 40')
    await migrate(db, migrationsDir, { baseline: 'none' })
    expect(await keysOf(db, 'log')).toEqual([1])
  })

  test.each([
    ['2_b.go', 'package migrations'],
    ['2_b.sql', '-- +goose ENVSUB ON'],
    ['2_b.sql', `${TWO}\n-- down\n${DOWN}`],
    ['schema.sql', ''],
    ['2023-archive/1_old.sql', ''],
    ['U2__b.sql', TWO],
    ['U1__b.sql', TWO],
  ])('%s is refused by name before anything runs', async (name, text) => {
    const db = await databaseWith(LOG)
    await expect(runAll(db, directoryWith({ '1_a.sql': ONE, [name]: text }))).rejects.toMatchObject(
      {
        code: 'INVALID_MIGRATIONS',
        message: expect.stringContaining(name),
      },
    )
    expect(await keysOf(db, 'log')).toEqual([])
  })
})

describe.each(MIGRATORS)('temporary objects in a migration of %s', (_, run) => {
  test('work as in SQLite, and end with it', async () => {
    const db = await databaseWith('select 1')
    await run(db, temporary.SCRIPT)
    expect([...(await db.query(temporary.STATE, [], { values: true }))]).toEqual([
      [temporary.EXPECTED],
    ])
    await expect(db.execute('delete from kept')).rejects.toThrow('no such table')
  })

  test.each(['parent', 'child'])('hide no violation under the name %s', async (table) => {
    const script = `create temp table ${table} as select 9 as id; insert into main.child values (9)`
    await expect(run(await databaseWith(FAMILY), script)).rejects.toMatchObject({
      code: 'CONSTRAINT_FOREIGNKEY',
    })
  })
})

test('temporary objects outlive the COMMIT of a file, but not its migration', async () => {
  const db = await databaseWith('select 1')
  await migrate(db, [
    { name: '1', sql: temporary.IN_BLOCKS },
    { name: '2', sql: 'create temp table kept (again)' },
  ])
  expect([...(await db.query(temporary.STATE, [], { values: true }))]).toEqual([
    [temporary.EXPECTED],
  ])
})

test("Kysely's migrator says that the migrations are applied if only their VACUUM fails", async () => {
  const db = await databaseWith(FAMILY)
  const execute = db.execute.bind(db)
  const full = new QuorumliteError('DISK_LOW', 'the disk is nearly full')
  vi.spyOn(db, 'execute').mockImplementation((statement, ...rest) =>
    statement === 'VACUUM' ? Promise.reject(full) : execute(statement, ...rest),
  )
  await expect(migrateKysely(db, 'delete from child; vacuum')).rejects.toMatchObject({
    code: 'DISK_LOW',
    message: expect.stringContaining('the migrations were applied, but their VACUUM failed'),
  })
  expect(await keysOf(db, 'child')).toEqual([])
})
