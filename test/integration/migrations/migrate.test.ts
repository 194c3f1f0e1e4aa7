import { type Migration, migrate } from 'quorumlite'
import { dryRunMigrations } from 'quorumlite/admin'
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
  [
    'the same number and the same contents',
    [...list(CREATE, INCREMENT), { name: '002', sql: INCREMENT }],
  ],
  ['duplicate migration name', [...list(CREATE, INCREMENT), { name: '2-step', sql: '' }]],
  ['5-step was already applied as 1-step', [{ name: '5-step', sql: CREATE }]],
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

test('applies a lower number after a merge, and accepts a renamed file', () =>
  run(async ({ db }) => {
    const first = { name: '20240101000000_create', sql: CREATE }
    const later = { name: '20240301000000_add', sql: INCREMENT }
    await migrate(db, [first, later])
    const merged = [
      { ...first, name: '20240101000000_renamed' },
      { name: '20240201000000_double', sql: 'update t set n = n * 2' },
      later,
      { name: '20240301000000_more', sql: 'update t set n = n + 10' },
    ]
    expect((await migrate(db, merged)).applied).toEqual([merged[1]!.name, merged[3]!.name])
    expect(await migrate(db, merged)).toEqual({ applied: [], version: 4 })
    expect(await db.query('select n from t')).toEqual([{ n: 12 }])
  }))

test.each([
  `begin immediate transaction; ${INCREMENT}; end transaction; begin; delete from t; rollback;`,
  `commit transaction; pragma foreign_keys = off; begin; ${INCREMENT}; commit; begin transaction;`,
  `${INCREMENT}; commit;`,
  `savepoint a; delete from t; rollback to a; release a; begin; ${INCREMENT}; commit; savepoint b; release b`,
  `${INCREMENT}; pragma legacy_alter_table = on`,
])('a migration may control its transaction: %s', (sql) =>
  run(async ({ db }) => {
    await expect(migrate(db, list(CREATE, `${sql}; nonsense`))).rejects.toThrow('syntax error')
    await migrate(db, list(CREATE, sql))
    expect(await db.query('select n from t')).toEqual([{ n: 1 }])
  }),
)

test.each([
  [
    'pragma foreign_keys = off; begin; pragma foreign_keys = on',
    'replace into parent values (1)',
    2,
  ],
  [
    'pragma foreign_keys = on; begin; pragma foreign_keys = off',
    'delete from parent where id = 1',
    1,
  ],
  ['begin; pragma foreign_keys = on', 'delete from parent where id = 1', 1],
])('the foreign keys that a file chooses before its BEGIN hold: %s', (start, change, children) =>
  run(async ({ db }) => {
    await migrate(db, list(FAMILY, `${start}; ${change}; commit`))
    expect(await db.query('select * from child')).toHaveLength(children)
  }),
)

test('DROP TABLE keeps the rows of child tables, and a new orphan fails the migration', () =>
  run(async ({ db }) => {
    const rebuildParent = (where: string): string => `
      create table copy (id integer primary key);
      insert into copy select * from parent where ${where};
      drop table parent;
      alter table copy rename to parent;`
    const applied = [FAMILY, rebuildParent('true')]
    await migrate(db, list(...applied))
    await expect(migrate(db, list(...applied, rebuildParent('id = 1')))).rejects.toMatchObject({
      code: 'CONSTRAINT_FOREIGNKEY',
    })
    expect(await db.query('select * from parent')).toEqual([{ id: 1 }, { id: 2 }])
    expect(await db.query('select * from child')).toEqual([{ parent: 1 }, { parent: 2 }])
  }))

test('VACUUM runs after its migration', () =>
  run(async ({ db }) => {
    await migrate(db, list('create table big as select zeroblob(99999)', 'drop table big; VACUUM;'))
    expect(await db.query('pragma freelist_count')).toEqual([{ freelist_count: 0 }])
  }))

test('a migration has any number of statements, and an error names their lines', () =>
  run(async ({ db }) => {
    const many = `${INCREMENT} -- ${'long '.repeat(40)}\n;`.repeat(10_000)
    await expect(migrate(db, list(CREATE, `${many}nonsense`))).rejects.toThrow(
      'failed in lines 10000 to 10001',
    )
    await migrate(db, list(CREATE, many))
    expect(await db.query('select n from t')).toEqual([{ n: 10_000 }])
  }))

test.each([
  ['begin; delete from t;', 'BEGIN has no matching COMMIT'],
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

test('a dry run counts the rows of each table before and after', () =>
  run(async ({ client, db }) => {
    const index = "create virtual table words using fts4(w, content='');"
    await migrate(db, list(index + FAMILY))
    const change = 'delete from child where parent = 1; alter table parent rename to "a ""b"" c"'
    const { tables } = await dryRunMigrations(client, list(index + FAMILY, change), {
      database: db.name,
    })
    expect(tables).toEqual([
      { name: 'a "b" c', rowsBefore: null, rowsAfter: 2 },
      { name: 'child', rowsBefore: 2, rowsAfter: 1 },
      { name: 'parent', rowsBefore: 2, rowsAfter: null },
    ])
  }))

test('a dry run finds errors that depend on the data, and leaves nothing', () =>
  run(async ({ client, db }) => {
    await migrate(db, list(CREATE))
    await db.execute('insert into t values (0)')
    const before = await client.databases()
    const dryRun = (sql: string) =>
      dryRunMigrations(client, list(CREATE, sql), { database: db.name })
    expect(await dryRun(INCREMENT)).toMatchObject({ applied: ['2-step'], version: 2 })
    await expect(dryRun('create unique index i on t (n)')).rejects.toThrow('UNIQUE')
    expect(await client.databases()).toEqual(before)
  }))

const increments = (count: number): string[] => Array<string>(count).fill(INCREMENT)

test('a long history shares commits, and reports each migration', () =>
  run(async ({ client, db }) => {
    const all = list(CREATE, ...increments(199))
    const [before, names] = [client.position!.index, []]
    const { applied } = await migrate(db, all, { onApplied: (name) => names.push(name) })
    expect([applied, names]).toEqual([all.map(({ name }) => name), applied])
    const rows = await db.query('select n from t')
    expect(rows).toEqual([{ n: 199 }])
    expect(rows.position.index - before).toBeLessThan(40)
  }))

test.each([
  ['insert into missing values (1)', 'at line 1: no such table'],
  ['insert into child values (3)', 'FOREIGN KEY'],
  ['begin; delete from child', 'BEGIN'],
  [
    'create table new as select * from log; drop table log; alter table new rename to log',
    'trigger',
  ],
])('a long history stops exactly at %j', (failing, reason) =>
  run(async ({ db }) => {
    const log = 'create table log (n); create trigger kept after insert on log begin select 1; end'
    const all = list(CREATE, ...increments(20), FAMILY, log, failing, 'commit', ...increments(5))
    const error = await migrate(db, all).catch((cause) => cause)
    expect(error.message).toMatch(new RegExp(`^migration 24-step failed.*${reason}`))
    expect(await migrate(db, all.slice(0, 23))).toEqual({ applied: [], version: 23 })
    expect(await db.query('select n from t')).toEqual([{ n: 20 }])
  }),
)

test('a temporary table of a long history does not hide a table from later migrations', () =>
  run(async ({ db }) => {
    const hiding = 'create temp table t (n); insert into t values (0)'
    await migrate(db, list(CREATE, ...increments(20), hiding, ...increments(5)))
    expect(await db.query('select n from t')).toEqual([{ n: 25 }])
  }))
