// The rules of docs/reference/pragmas.md#dropping-and-rebuilding-tables, through each kind of request.
import { readFileSync } from 'node:fs'
import { OUTBOX_SCHEMA } from '@quorumlite/feed'
import { migrate } from '@quorumlite/migrations'
import { drizzle } from '@quorumlite/orms/drizzle'
import { LEASE_DEFINITION } from '@quorumlite/wire'
import { beforeEach, describe, expect, test } from 'vitest'
import { useCluster } from './support.ts'

const on = useCluster({ seed: 112, nodes: 1 })

type Run = (statements: readonly string[]) => Promise<unknown>

async function inTurn(statements: readonly string[], run: (sql: string) => PromiseLike<unknown>) {
  for (const sql of statements) await run(sql)
}
const inTransaction =
  (options: object): Run =>
  (all) =>
    on.run(on.db.transaction((tx) => inTurn(all, (sql) => tx.execute(sql)), options))

const TOGETHER: [string, Run][] = [
  ['a script', (all) => on.execute(all.join(';'))],
  ['a batch', (all) => on.run(on.db.batch(all))],
  ['a transaction', inTransaction({})],
  ['a long transaction', inTransaction({ long: true })],
  ['a concurrent transaction', inTransaction({ concurrent: true })],
  [
    'a transaction of Drizzle',
    (all) => on.run(drizzle(on.db).transaction((tx) => inTurn(all, (sql) => tx.run(sql)))),
  ],
  ['the shell after BEGIN', (all) => on.shell(['begin', ...all, 'commit;'].join(';\n'))],
]
const MIGRATION: [string, Run] = [
  'a migration',
  (all) => on.run(migrate(on.db, [{ name: '1', sql: all.join(';') }], { baseline: 'none' })),
]
const APART: [string, Run][] = [
  ['separate calls', (all) => inTurn(all, on.execute)],
  [
    'separate handles',
    (all) => inTurn(all, (sql) => on.run(on.client.database(on.db.name).execute(sql))),
  ],
]

const refusal = (message: string) => ({ message: expect.stringContaining(message) })
const names = async (type: string) =>
  (await on.rows(`select name from sqlite_schema where type = '${type}' order by 1`)).flat()

const rebuild = (table = 't', copy = 'new_t') => [
  `create table ${copy} (id integer primary key, body text default 'x')`,
  `insert into ${copy} select * from ${table}`,
  `drop table ${table}`,
  `alter table ${copy} rename to ${table}`,
]
const REBUILDS: [string, string[]][] = [
  ['renames its copy', rebuild()],
  ['has a copy with an unrelated name', rebuild('t', 'scratch')],
  [
    'copies the rows back',
    [
      'create table `t_backup` as select * from t',
      '/* old */ DROP TABLE IF EXISTS main . [T]',
      'create table t (id integer primary key, body text)',
      'insert into t select * from t_backup',
      'drop table t_backup',
    ],
  ],
  [
    'renames the old table first',
    [
      'pragma legacy_alter_table = on; alter table t rename to t_old',
      'create table t (id integer primary key, body text)',
      'insert into t select * from t_old',
      'drop table t_old',
    ],
  ],
]

beforeEach(() =>
  on.execute(`create table t (id integer primary key, body text);
    insert into t values (1, 'a'), (2, 'b')`),
)

describe.each(['cascade', 'set null', 'set default'])('rows with ON DELETE %s', (action) => {
  const children = async () => (await on.rows('select id from child')).flat()
  beforeEach(() =>
    on.execute(`create table child (id default 2 references "T" on delete ${action});
      insert into child values (1), (1)`),
  )

  test.each(TOGETHER)('survive a rebuild in %s, and keep their table', async (_, run) => {
    await run(rebuild())
    expect(await children()).toEqual([1, 1])
    const refused = refusal('cannot drop table t: rows in table child still reference it')
    await expect(run(['drop table t'])).rejects.toMatchObject(refused)
    await expect(
      run(['drop table t', 'create table t (id integer primary key)']),
    ).rejects.toMatchObject(refused)
    expect(await children()).toEqual([1, 1])
    await run(['drop table t', 'drop table child'])
  })

  test.each(APART)('survive a rebuild in %s whose pragma was lost', async (_, run) => {
    const [create, ...rest] = rebuild()
    await expect(run([`pragma foreign_keys = off; ${create}`, ...rest])).rejects.toMatchObject({
      code: 'STATEMENT_REFUSED',
    })
    expect(await children()).toEqual([1, 1])
    await run(['delete from child', 'drop table t'])
  })

  test('do not keep a temporary table of the same name', async () => {
    await on.execute('create temp table t (id); drop table t')
    expect(await names('table')).toEqual(['child', 't'])
  })
})

test('a table whose name has quotes keeps its child rows', async () => {
  await on.execute(`create table "a""b'" (id primary key); insert into "a""b'" values (1);
    create table child (id references 'a"b''' on delete cascade); insert into child values (1)`)
  await expect(on.execute('drop table `a"b\'`')).rejects.toMatchObject(refusal('child'))
})

test.each(['restrict', 'no action'])('a key with %s fails as in SQLite', async (action) => {
  await on.execute(`create table child (a references t on delete cascade, b references t on delete ${action});
    insert into child values (1, 2)`)
  await expect(on.execute('drop table t')).rejects.toMatchObject({ code: 'CONSTRAINT_FOREIGNKEY' })
})

test('rows that reference their own table do not keep it', async () => {
  await on.execute(`create table node (id primary key, parent references node on delete cascade);
    insert into node values (1, 1), (2, 1)`)
  await on.execute('drop table node')
})

describe('triggers', () => {
  const trigger = (name: string, body = 'insert into log values (new.id)') =>
    `create trigger ${name} after insert on t begin ${body}; end`
  const LOST = refusal('would drop trigger noted')
  beforeEach(() => on.execute(`create table log (entry); ${trigger('noted')}`))

  describe.each([...TOGETHER, MIGRATION, ...APART])('in %s', (_, run) => {
    test.each(REBUILDS)('are not lost by a rebuild that %s', async (_name, statements) => {
      await expect(run(statements)).rejects.toMatchObject(LOST)
      expect(await names('trigger')).toEqual(['noted'])
    })

    test('may be dropped before a rebuild', async () => {
      await run(['drop trigger noted', ...rebuild()])
      expect(await names('trigger')).toEqual([])
    })

    test('go with a table that is dropped, or replaced without its rows', async () => {
      await run(['drop table t', 'create table t (id integer primary key, body text)'])
      expect(await names('trigger')).toEqual([])
    })
  })

  describe.each([TOGETHER[0]!, TOGETHER[2]!, MIGRATION])('after a rebuild in %s', (_, run) => {
    test.each([
      ['be created again', trigger('NOTED', 'select 1')],
      ['get another name', trigger('other', 'insert into "log" values (new.body)')],
      ['be dropped by name', 'drop trigger if exists main."noted"'],
    ])('may %s', (_name, last) => run([...rebuild(), last]))

    test('are not replaced by one that does something else', () =>
      expect(run([...rebuild(), trigger('other', 'select 1')])).rejects.toMatchObject(LOST))

    test('are missed in an empty table, and with a temporary copy', async () => {
      await on.execute('delete from t')
      await expect(run(rebuild('t', 'scratch'))).rejects.toMatchObject(LOST)
      await expect(
        run([
          'create temp table s as select * from t',
          'drop table t',
          'create table t (id primary key)',
          'insert into t select id from s',
        ]),
      ).rejects.toMatchObject(LOST)
    })

    test('are kept if it is rolled back', () => run([`begin; ${rebuild().join(';')}; rollback`]))
  })

  test('may be created again or dropped by a later migration', async () => {
    const list = [rebuild().join(';'), 'create table unrelated (a)', trigger('noted')]
    const migrations = list.map((sql, i) => ({ name: String(i + 1), sql }))
    await expect(
      on.run(migrate(on.db, migrations.slice(0, 2), { baseline: 'none' })),
    ).rejects.toMatchObject({
      code: 'STATEMENT_REFUSED',
      message: 'migration 1 failed: rebuilding table t would drop trigger noted',
    })
    await on.run(migrate(on.db, migrations, { baseline: 'none' }))
    expect(await names('trigger')).toEqual(['noted'])
  })
})

describe("quorumlite's own tables", () => {
  const syncSource = ['database-ids', 'sync-tables']
    .map((file) => `../../../packages/extensions/sync/src/server/${file}.ts`)
    .map((path) => readFileSync(new URL(path, import.meta.url), 'utf8'))
    .join('')
  const SYNC_TABLES = [
    ...syncSource.matchAll(/`create table if not exists \$\{(\w+)\}([^`]+)`/g),
  ].map(
    ([, constant, columns]) =>
      `create table ${new RegExp(`${constant} = '(\\w+)'`).exec(syncSource)![1]} ${columns}`,
  )
  const ownTables = async () => (await names('table')).filter((name) => name !== 't')

  beforeEach(async () => {
    await on.execute(`${OUTBOX_SCHEMA} create table ${LEASE_DEFINITION}; ${SYNC_TABLES.join(';')};
      insert into quorumlite_outbox (source, kind, payload) values ('a', 'b', 'c')`)
    await on.run(migrate(on.db, [{ name: '0', sql: 'select 1' }], { baseline: 'none' }))
  })

  test.each([...TOGETHER, APART[0]!])('are not dropped or renamed in %s', async (_, run) => {
    const tables = await ownTables()
    expect(tables).toHaveLength(7)
    for (const table of tables) {
      const name = `\`${String(table).toUpperCase()}\``
      for (const sql of [`DROP TABLE ${name}`, `alter table main.${name} rename to other`])
        await expect(run([sql])).rejects.toMatchObject(refusal(`change table ${String(table)}`))
    }
    expect(await ownTables()).toEqual(tables)
  })

  test.each([
    'alter table quorumlite_outbox drop column error',
    'alter table quorumlite_outbox rename kind to type',
    `drop table quorumlite_outbox; ${OUTBOX_SCHEMA}`,
    'pragma foreign_keys = off; drop table if exists quorumlite_outbox',
  ])('lose no column and no row: %s', (sql) =>
    expect(on.execute(sql)).rejects.toMatchObject({ code: 'STATEMENT_REFUSED' }),
  )

  test('may be rebuilt with their rows, or dropped on purpose', async () => {
    await on.execute(`create table copy as select * from quorumlite_outbox;
      drop table quorumlite_outbox; ${OUTBOX_SCHEMA} insert into quorumlite_outbox select * from copy`)
    await on.execute('pragma writable_schema = on; drop table quorumlite_outbox')
    await expect(on.execute('drop table quorumlite_inbox')).rejects.toMatchObject({
      code: 'STATEMENT_REFUSED',
    })
  })

  test("do not include an application's table of the same name", async () => {
    await on.execute('pragma writable_schema = on; drop table sync_device')
    await on.execute('create table sync_device (id, name); drop table sync_device')
  })
})

test('data_version is refused, but full-text search can use it', async () => {
  await on.execute(
    `create virtual table words using fts5(body); insert into words values ('a');
    create view version as select * from pragma_data_version`,
  )
  for (const sql of [
    'pragma main.DATA_VERSION',
    'select * from pragma_data_version()',
    'select count(*) from pragma_data_version',
    'select * from version',
  ]) {
    const refused = { code: 'STATEMENT_REFUSED', hint: expect.stringContaining('live query') }
    await expect(on.rows(sql), sql).rejects.toMatchObject(refused)
    await expect(on.execute(sql), sql).rejects.toMatchObject(refused)
  }
  expect(await on.rows("select rowid from words('a')")).toEqual([[1]])
})
