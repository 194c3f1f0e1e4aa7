// Runs the table of docs/reference/pragmas.md.
import { readFileSync } from 'node:fs'
import type { Database } from '@quorumlite/client'
import { drizzle } from '@quorumlite/orms/drizzle'
import { QuorumliteDialect } from '@quorumlite/orms/kysely'
import { CompiledQuery, Kysely } from 'kysely'
import { beforeEach, describe, expect, test } from 'vitest'
import { useCluster } from './support.ts'

const on = useCluster({ seed: 34, nodes: 1 })

const page = readFileSync(new URL('../../../docs/reference/pragmas.md', import.meta.url), 'utf8')
const TABLE = [...page.matchAll(/^\| (`[^|]*`) \| ([a-z -]+) \| (.*) \|$/gm)].flatMap(
  ([, names, rule, notes]) =>
    names!.match(/\w+/g)!.map((name) => ({ name, rule: rule!, notes: notes! })),
)

/** Runs statements together. Returns the rows of the last one. */
type Run = (...statements: string[]) => Promise<object[]>

const WAYS: [string, Run][] = [
  ['execute', async (...all) => (await on.execute(all.join(';'))).rows],
  ['batch', async (...all) => (await on.run(on.db.batch(all))).at(-1)!.rows],
  [
    'transaction',
    (...all) =>
      on.run(
        on.db.transaction(async (tx) =>
          (await Promise.all(all.map((sql) => tx.query(sql)))).at(-1)!,
        ),
      ),
  ],
  [
    'a script with BEGIN',
    async (...all) => (await on.execute(`begin; ${all.join(';')}; commit`)).rows,
  ],
  ['the shell', (...all) => inShell(all)],
  ['the shell after BEGIN', (...all) => inShell(['begin', ...all, 'commit'])],
]

const SCRIPTS = new Set(WAYS.filter(([way]) => /execute|script/.test(way)).map(([, run]) => run))

async function inShell(statements: string[]): Promise<object[]> {
  const lines = (await on.shell(statements.join(';\n'))).trim().split('\n')
  return JSON.parse(lines.at(-1) || '[]') as object[]
}

const valueOf = async (rows: Promise<object[]>): Promise<unknown> =>
  Object.values((await rows)[0]!)[0]

const RULES: Record<string, (run: Run, pragma: string) => Promise<unknown>> = {
  async setting(run, pragma) {
    const [initial, changed] = pragma === 'PRAGMA foreign_keys' ? [1, 0] : [0, 1]
    expect(await valueOf(run(`${pragma} = ${changed}`, 'select 1', pragma))).toBe(changed)
    const lasts = SCRIPTS.has(run) && !pragma.endsWith('foreign_keys')
    expect(await valueOf(run(pragma))).toBe(lasts ? changed : initial)
    await run(`${pragma} = ${initial}`)
    await expect(run(`${pragma} = of`, pragma)).rejects.toThrow(`${pragma} is ON or OFF`)
  },
  'for dumps': async (run, pragma) => {
    expect(await valueOf(run(`${pragma} = on`, pragma))).toBe(0)
    await expect(run(`${pragma} = on`, 'delete from sqlite_schema')).rejects.toThrow(
      'may not be modified',
    )
  },
  async stored(run, pragma) {
    await run(`${pragma} = 7`)
    expect(await on.rows(pragma)).toEqual([[7]])
  },
  runs: (run, pragma) => run(pragma),
  'read-only': async (run, pragma) => {
    expect(await run(pragma)).not.toEqual([])
    await expect(run(`${pragma} = 1`)).rejects.toThrow(`${pragma} cannot be set`)
  },
  async fixed(run, pragma) {
    await run(`${pragma} = '${String(await valueOf(run(pragma)))}'`)
    await expect(run(`${pragma} = 512`)).rejects.toThrow(`${pragma} cannot be set`)
  },
  async accepted(run, pragma) {
    const inForce = await run(pragma)
    await run(`${pragma} = 512`)
    expect(await run(`${pragma}('off')`, pragma)).toEqual(inForce)
  },
  'default only': async (run, pragma) => {
    if (pragma.endsWith('locking_mode')) {
      expect(await valueOf(run(`${pragma} = NORMAL`))).toBe('normal')
      return expect(run(`${pragma} = exclusive`)).rejects.toThrow(`${pragma} is not allowed`)
    }
    const isOn = /automatic_index|short_column_names/.test(pragma)
    const rows = await run(`${pragma} = '${isOn ? 'ON' : 'off'}'`, pragma)
    const isReadable = !/case_sensitive_like|legacy_file_format/.test(pragma)
    expect(rows.flatMap(Object.values)).toEqual(isReadable ? [Number(isOn)] : [])
    await expect(run(`${pragma} = ${Number(!isOn)}`)).rejects.toThrow(`${pragma} is not allowed`)
  },
  refused: (run, pragma) =>
    expect(run(`${pragma} = 1`)).rejects.toThrow(`${pragma} is not allowed`),
}

beforeEach(() =>
  on.execute(`create table parent (id integer primary key);
    create table child (id references parent on delete cascade);
    insert into parent values (1), (2), (3); insert into child values (1), (2), (3)`),
)

test('the table has all pragmas of this SQLite, and the hints of the refused ones', async () => {
  for (const [name] of await on.rows('pragma pragma_list')) {
    const rows = TABLE.filter((row) => row.name === name)
    expect(rows, String(name)).toHaveLength(1)
    if (!['refused', 'default only'].includes(rows[0]!.rule)) continue
    await expect(on.execute(`pragma ${String(name)} = 2`)).rejects.toMatchObject({
      code: 'STATEMENT_REFUSED',
      hint: rows[0]!.notes,
    })
  }
})

describe.each(WAYS)('through %s', (_, run) => {
  test.each([...new Set(TABLE.map(({ rule }) => rule))])('the rule "%s" holds', async (rule) => {
    for (const { name } of TABLE.filter((row) => row.rule === rule))
      await RULES[rule]!(run, `PRAGMA ${name}`)
  })

  test('foreign keys are off from OFF to ON, also for a statement that is compiled already', async () => {
    const next = 'delete from parent order by id limit 1'
    await run(
      next,
      '/* off */ PRAGMA main."foreign_keys"(no)',
      next,
      'pragma foreign_keys = on',
      next,
    )
    expect(await on.rows('select id from child')).toEqual([[2]])
  })

  test('DROP TABLE leaves no orphans if foreign keys were never off', async () => {
    await expect(run('pragma foreign_keys = on', 'drop table parent')).rejects.toThrow(
      'rows in table child still reference it',
    )
    expect(await on.rows('select id from child')).toHaveLength(3)
  })

  test('optimize analyzes', async () => {
    await run('create index by_id on child (id)', 'pragma optimize = 0x10002')
    expect(await on.rows('select idx from sqlite_stat1')).toContainEqual(['by_id'])
  })
})

describe('a setting that no statement follows holds for its handle', () => {
  const ORPHAN = 'insert into child values (9)'
  const VIOLATION = { code: 'CONSTRAINT_FOREIGNKEY' }
  const newHandle = (): Database => on.client.database(on.db.name)

  test.each<[string, (db: Database) => Promise<unknown>]>([
    ['by itself', (db) => db.execute('PRAGMA foreign_keys = OFF;')],
    [
      'among other pragmas',
      (db) => db.execute('pragma foreign_keys = off; pragma journal_mode = wal'),
    ],
    ['at the end of a batch', (db) => db.batch(['delete from child', 'pragma foreign_keys = 0'])],
  ])('%s, in every kind of call, and for no other handle', (_, turnOff) =>
    on.run(
      (async () => {
        const db = newHandle()
        await turnOff(db)
        await db.execute(ORPHAN)
        await db.batch([ORPHAN, ORPHAN])
        await db.executeMany('insert into child values (?)', [[9]])
        await db.transaction((tx) => tx.execute(ORPHAN))
        await using tx = await db.begin()
        await tx.execute(ORPHAN)
        await tx.commit()
        await db.execute('vacuum')
        expect(await db.query('pragma foreign_keys')).toEqual([{ foreign_keys: 0 }])
        expect((await db.execute('pragma foreign_keys')).rows).toEqual([{ foreign_keys: 0 }])
        await expect(newHandle().execute(ORPHAN)).rejects.toMatchObject(VIOLATION)
        await db.execute('pragma foreign_keys = on')
        await expect(db.execute(ORPHAN)).rejects.toMatchObject(VIOLATION)
      })(),
    ),
  )

  test.each([
    ['pragma foreign_keys = on; select 1', 1],
    ['begin; commit; pragma foreign_keys = on; select 1', 1],
    ['begin; savepoint s; rollback to s; pragma foreign_keys = on; commit', 0],
    ['pragma foreign_keys = on; select 1; pragma foreign_keys = off; select 2', 0],
  ])('until a script turns it on as in SQLite: %s', async (script, expected) => {
    await on.execute('pragma foreign_keys = off')
    await on.execute(script)
    expect(await on.rows('pragma foreign_keys')).toEqual([[expected]])
  })

  test('but not after a request that has failed', async () => {
    const db = newHandle()
    await expect(on.run(db.execute(`${ORPHAN}; pragma foreign_keys = off`))).rejects.toMatchObject(
      VIOLATION,
    )
    await expect(on.run(db.execute(ORPHAN))).rejects.toMatchObject(VIOLATION)
  })

  test('recursive_triggers applies only to its own writes among those that are sent at once', async () => {
    await on.execute(`create table tick (who, n);
      create trigger next after insert on tick when new.n < 5 begin insert into tick values (new.who, new.n + 1); end`)
    const db = newHandle()
    await on.run(db.execute('pragma recursive_triggers = on'))
    const writes = [on.db, db, on.db, db].map((each, who) =>
      each.execute('insert into tick values (?, 1)', [who]),
    )
    await on.run(Promise.all(writes))
    expect(await on.rows('select count(*) from tick group by who')).toEqual([[2], [5], [2], [5]])
  })

  test('legacy_alter_table applies to a statement that is sent alone', async () => {
    const db = newHandle()
    await on.execute('create view all_children as select * from child')
    await on.run(db.execute('pragma legacy_alter_table = on'))
    await on.run(db.execute('alter table child rename to kid'))
    expect(
      await on.rows("select sql like '%from child' from sqlite_schema where type = 'view'"),
    ).toEqual([[1]])
  })

  test('defer_foreign_keys lasts for one transaction', async () => {
    const db = newHandle()
    const childFirst = (id: number): Promise<unknown> =>
      on.run(db.batch([`insert into child values (${id})`, `insert into parent values (${id})`]))
    await on.run(db.execute('pragma defer_foreign_keys = on'))
    await childFirst(8)
    await expect(childFirst(9)).rejects.toMatchObject(VIOLATION)
  })

  test('an adapter inherits the settings of its database, and keeps its own to itself', async () => {
    const db = newHandle()
    const orm = drizzle(db)
    const kysely = new Kysely({ dialect: new QuorumliteDialect({ database: db }) })
    const inKysely = (text: string): Promise<unknown> =>
      on.run(kysely.transaction().execute((tx) => tx.executeQuery(CompiledQuery.raw(text))))
    await on.run(Promise.resolve(orm.run('pragma foreign_keys = off')))
    await on.run(Promise.resolve(orm.run(ORPHAN)))
    await on.run(orm.transaction((tx) => tx.run(ORPHAN)))
    await expect(on.run(db.execute(ORPHAN))).rejects.toMatchObject(VIOLATION)
    await expect(inKysely(ORPHAN)).rejects.toMatchObject(VIOLATION)
    await on.run(db.execute('pragma foreign_keys = off'))
    await inKysely(ORPHAN)
    await kysely.destroy()
  })
})

describe.each<[string, (db: Database, statements: string[]) => Promise<unknown>]>([
  [
    'Drizzle, nested',
    (db, all) =>
      drizzle(db).transaction((outer) =>
        outer.transaction((tx) => Promise.all(all.map((sql) => tx.run(sql)))),
      ),
  ],
  [
    'Kysely',
    async (database, all) => {
      const kysely = new Kysely({ dialect: new QuorumliteDialect({ database }) })
      await kysely.transaction().execute(async (tx) => {
        for (const sql of all) await tx.executeQuery(CompiledQuery.raw(sql))
      })
      await kysely.destroy()
    },
  ],
])('a transaction of %s keeps the foreign keys with which it began', (_, transaction) => {
  test.each([
    ['on', 'off', 'delete from parent', 0],
    ['off', 'on', 'delete from parent', 3],
    ['off', 'off', 'delete from parent', 3],
    ['off', 'on', 'drop table parent', 3],
  ])('%s, then %s: %s leaves %i children', async (before, within, sql, children) => {
    const db = on.client.database(on.db.name)
    await on.run(db.execute(`pragma foreign_keys = ${before}`))
    await on.run(transaction(db, [`PRAGMA foreign_keys = ${within};`, sql]))
    expect(await on.rows('select count(*) from child')).toEqual([[children]])
  })
})

test('the pragmas of a start answer as in SQLite, with the value in force', async () => {
  await on.execute('pragma encoding = "utf8"')
  expect(await on.rows('pragma journal_mode = delete')).toEqual([['wal']])
  expect((await on.execute('PRAGMA main."busy_timeout"(5000);')).rows).toEqual([{ timeout: 0 }])
  expect((await on.execute("-- it's fast\npragma synchronous /* = */ = NORMAL")).columns).toEqual(
    [],
  )
  expect((await on.execute('pragma cache_size = -64000; pragma synchronous')).rows).toEqual([
    { synchronous: 2 },
  ])
  await on.execute(`/* é */ pragma temp_store_directory = 'a;b'; delete from child where id = 1`)
  expect(await on.rows('select count(*) from child')).toEqual([[2]])
})

test.each([
  'pragma synchronous = off delete from child',
  'pragma synchronous off',
  'pragma synchronous =',
])('a malformed pragma is not accepted: %s', (sql) =>
  expect(on.execute(sql)).rejects.toThrow(/syntax error|not allowed|incomplete/),
)

test('a query cannot change a setting', async () => {
  await expect(on.rows('pragma foreign_keys = off')).rejects.toMatchObject({
    code: 'STATEMENT_REFUSED',
  })
})

test('a setting does not reach writes that are sent at the same time, or after its failure', async () => {
  const orphan = 'insert into child values (9)'
  const results = await on.run(
    Promise.allSettled(
      [
        orphan,
        `pragma foreign_keys = off; ${orphan}`,
        orphan,
        'pragma foreign_keys = off; wrong',
        orphan,
        `explain pragma foreign_keys = off; ${orphan}`,
      ].map((sql) => on.db.execute(sql)),
    ),
  )
  expect(results.map(({ status }) => status === 'fulfilled')).toEqual([
    false,
    true,
    false,
    false,
    false,
    false,
  ])
})

test('defer_foreign_keys allows children before parents, and checks them at the commit', async () => {
  const early = 'pragma defer_foreign_keys = on; insert into child values (9)'
  await expect(on.execute(early)).rejects.toMatchObject({ code: 'CONSTRAINT_FOREIGNKEY' })
  await on.execute(`${early}; insert into parent values (9)`)
})

test('in the shell, settings last across transactions as in SQLite, and VACUUM still runs', async () => {
  const shown = await on.shell(`pragma defer_foreign_keys = on;
    begin; pragma foreign_keys = off; pragma recursive_triggers = on; savepoint s; /* back */ rollback to s; commit; vacuum;
    pragma defer_foreign_keys; pragma foreign_keys; pragma recursive_triggers`)
  expect(shown).toBe(
    '[{"defer_foreign_keys":0}]\n[{"foreign_keys":1}]\n[{"recursive_triggers":1}]\n',
  )
})
