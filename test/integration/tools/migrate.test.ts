import { dryRunMigrations, type Migration, migrate } from 'quorumlite'
import { expect, test } from 'vitest'
import { useSharedCluster } from '../../support/shared-cluster.ts'

const run = useSharedCluster(72)

const list = (...scripts: string[]): Migration[] =>
  scripts.map((sql, i) => ({ name: `${i + 1}-step`, sql }))

const CREATE = 'create table t (n);\ninsert into t values (0)'
const INCREMENT = 'update t set n = n + 1'
const FAMILY = `
  create table parent (id integer primary key);
  create table child (parent references parent on delete cascade);
  insert into parent values (1), (2);
  insert into child values (1), (2);`
const rebuild = (where: string): string => `
  create table copy (id integer primary key, name);
  insert into copy (id) select id from parent where ${where};
  drop table parent;
  alter table copy rename to parent;`

test('applies what is missing in the order of the numbers, and accepts a newer database', () =>
  run(async ({ db }) => {
    const all = list(
      CREATE,
      ...Array<string>(9).fill(INCREMENT),
      'update t set n = n * 2',
      '-- empty',
    )
    expect(await migrate(db, all.slice(0, 2))).toEqual({
      applied: ['1-step', '2-step'],
      version: 2,
    })
    expect((await migrate(db, all.toReversed())).applied).toHaveLength(10)
    expect(await migrate(db, all.slice(0, 2))).toEqual({ applied: [], version: 12 })
    expect(await db.query('select n from t')).toEqual([{ n: 18 }])
  }))

test('each migration runs once when five processes start together and the leader is killed', () =>
  run(async ({ cluster, db }) => {
    const all = list(CREATE, INCREMENT, INCREMENT, INCREMENT)
    const clients = await Promise.all(
      Array.from({ length: 5 }, () => cluster.connecting({ database: db.name })),
    )
    const onApplied = (name: string) => name === '2-step' && cluster.crash(cluster.leader()!)
    const applied = await Promise.all(
      clients.map(async (client) => {
        const result = await migrate(client, all, { onApplied })
        expect(await client.query('select n from t')).toEqual([{ n: 3 }])
        await client.close()
        return result.applied
      }),
    )
    expect(applied.flat().toSorted()).toEqual(all.map(({ name }) => name))
  }))

test('of two different migrations with one number, the slower one is refused', () =>
  run(async ({ db }) => {
    const both = [migrate(db, list('create table a (n)')), migrate(db, list('create table b (n)'))]
    const refused = (await Promise.allSettled(both)).filter(({ status }) => status === 'rejected')
    expect(refused).toMatchObject([{ reason: { code: 'INVALID_MIGRATIONS' } }])
  }))

test.each<[string, Migration[]]>([
  ['1-step differs', list(`${CREATE}, (1)`, INCREMENT)],
  ['migration 3 is missing', [...list(CREATE, INCREMENT), { name: '4', sql: '' }]],
  ['the same number', [...list(CREATE, INCREMENT), { name: '002', sql: '' }]],
  ['does not begin with a number', [...list(CREATE, INCREMENT), { name: 'last', sql: '' }]],
])('refuses before it applies anything: %s', (message, migrations) =>
  run(async ({ db }) => {
    await migrate(db, list(CREATE.replace('\n', '\r\n')))
    await expect(migrate(db, migrations)).rejects.toThrow(message)
    expect(await migrate(db, list(CREATE))).toEqual({ applied: [], version: 1 })
  }),
)

test('a failed migration names its line, changes nothing, and can be corrected', () =>
  run(async ({ db }) => {
    const wrong = `begin; ${INCREMENT}; commit;\n-- a comment\n\nupdate nowhere set n = 1;`
    await expect(migrate(db, list(CREATE, wrong))).rejects.toThrow(
      'migration 2-step failed at line 4: no such table: nowhere',
    )
    await migrate(db, list(CREATE, INCREMENT))
    expect(await db.query('select n from t')).toEqual([{ n: 1 }])
  }))

test.each([
  'PRAGMA foreign_keys=OFF;',
  "/* why */ pragma main.foreign_keys ('no');",
  'pragma foreign_keys = 0; pragma foreign_keys = on;',
])('a rebuilt table keeps its children after %s', (pragma) =>
  run(async ({ db }) => {
    await migrate(db, list(FAMILY, pragma + rebuild('true'), 'delete from parent where id = 1'))
    expect(await db.query('select * from child')).toEqual([{ parent: 2 }])
  }),
)

test.each([
  ['begin; delete from t;', 'BEGIN has no COMMIT'],
  [`begin\n${INCREMENT}; commit;`, 'syntax error'],
  [`pragma foreign_keys = off\n${INCREMENT};`, 'syntax error'],
])('an incomplete migration is neither applied nor recorded: %j', (sql, message) =>
  run(async ({ db }) => {
    await expect(migrate(db, list(CREATE, sql))).rejects.toThrow(message)
    await migrate(db, list(CREATE, INCREMENT))
    expect(await db.query('select n from t')).toEqual([{ n: 1 }])
  }),
)

test('a migration can use savepoints after BEGIN', () =>
  run(async ({ db }) => {
    const sql = `begin; ${INCREMENT}; savepoint s; delete from t; rollback to s; commit;`
    await migrate(db, list(CREATE, sql))
    expect(await db.query('select n from t')).toEqual([{ n: 1 }])
  }))

test('foreign keys that were off are checked before the commit', () =>
  run(async ({ db }) => {
    const migrations = list(FAMILY, `pragma foreign_keys = off; ${rebuild('id = 1')}`)
    await expect(migrate(db, migrations)).rejects.toThrow(
      'row 2 of child, which has no parent in parent',
    )
    expect(await db.query('select * from parent')).toEqual([{ id: 1 }, { id: 2 }])
  }))

test('a dry run finds errors that depend on the data, and leaves nothing', () =>
  run(async ({ client, db }) => {
    await migrate(db, list(CREATE))
    await db.execute('insert into t values (0)')
    const before = await client.databases()
    const dryRun = (sql: string) =>
      dryRunMigrations(client, list(CREATE, sql), { database: db.name })
    expect(await dryRun(INCREMENT)).toEqual({ applied: ['2-step'], version: 2 })
    await expect(dryRun('create unique index i on t (n)')).rejects.toThrow('UNIQUE')
    expect(await client.databases()).toEqual(before)
  }))
