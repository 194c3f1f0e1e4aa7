// Each value names the columns that it came from, so the data itself shows who may read a copy.

import type { Client } from '@quorumlite/client'
import { enableChanges } from '@quorumlite/feed'
import { migrate } from '@quorumlite/migrations'
import { createSeededRandom, randomInteger, type SeededRandom } from '@quorumlite/runtime'
import { READABLE_COLUMNS_SQL } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { startTenants } from './tenants.ts'

const NAMES = ['a', 'b', 'c', 'd', 'e']
const GRANTED = ['a', 'b']
const REVOKED = 'c'
const CREATE = `create table docs (${NAMES.join()});
  insert into docs values (${NAMES.map((it) => `'<${it}>'`).join()})`

/** `role` reads the database, and `whole` the table, except for one column. `listed` has two columns. */
async function start() {
  const { run, root, access, connect, codeOf } = await startTenants({ nodes: 1 })
  const shop = root.database('shop')
  const clients = new Map<string, Client>()
  const columnsOf = async (client: Pick<Client, 'query'>) => {
    const rows = await run(client.query<{ table: string; column: string }>(READABLE_COLUMNS_SQL))
    return rows.flatMap(({ table, column }) => (table === 't' ? [] : `${table}.${column}`)).sort()
  }
  await run(access.grant('role', 'read', 'shop'))
  for (const name of ['whole', 'listed'])
    await run(access.grant(name, 'read', 'shop', { table: 't' }))
  for (const name of ['role', 'whole', 'listed'])
    clients.set(name, await connect(await run(access.createToken(name))))
  return {
    run,
    shop,
    access,
    codeOf,
    clients,
    columnsOf,
    readable: (name: string) => columnsOf(clients.get(name)!),
    reset: async (schema = CREATE) => {
      const all = `select type, name from sqlite_schema where type in ('view', 'table')
        and name not like 'sqlite%' and name <> 't' order by type desc`
      for (const { type, name } of await run(shop.query<{ type: string; name: string }>(all)))
        await run(shop.execute(`drop ${type} ${name}`))
      await run(shop.execute(schema))
      await run(access.grant('whole', 'read', 'shop', { table: 'docs' }))
      await run(access.grant('listed', 'read', 'shop', { table: 'docs', columns: GRANTED }))
      for (const name of ['role', 'whole'])
        await run(access.revokeGrant(name, 'shop', { table: 'docs', columns: [REVOKED] }))
    },
  }
}

interface Rebuild {
  readonly statements: string[]
  /** For each column of the resulting table, the columns whose data it has. */
  readonly sources: Map<string, string[]>
  readonly replacesTable: boolean
}

function randomRebuild(random: SeededRandom, columns: readonly string[], round: number): Rebuild {
  const pick = <T>(items: readonly T[]) => items[randomInteger(random, 0, items.length - 1)]!
  const shuffled = (items: readonly string[]) => {
    const rest = [...items]
    return items.map(() => rest.splice(randomInteger(random, 0, rest.length - 1), 1)[0]!)
  }
  const valueOf = (column: string) => {
    const other = pick(columns)
    const values: [string, string[]][] = [
      [column, [column]],
      [`"${column.toUpperCase()}"`, [column]],
      [`coalesce(${column}, '')`, [column]],
      [`${column} || ${other}`, [...new Set([column, other])]],
    ]
    return pick(values)
  }
  const added = `new${round}`
  if (!randomInteger(random, 0, 4)) {
    const old = pick(columns)
    const [value, read] = valueOf(old)
    const fill = pick([
      `update docs set ${added} = ${value}`,
      `update docs as d set (${added}) = (select ${value} from docs) where ${added} is null`,
      `update docs set ${added} = v from (select ${value} as v from docs)`,
      `insert into docs (rowid) select rowid from docs where true on conflict do update set ${added} = ${value}`,
    ])
    const kept = columns.filter((it) => it !== old).map((it) => [it, [it]] as [string, string[]])
    return {
      statements: [`alter table docs add ${added}`, fill, `alter table docs drop ${old}`],
      sources: new Map([...kept, [added, read]]),
      replacesTable: false,
    }
  }
  const names = shuffled(columns).slice(columns.length > 3 ? randomInteger(random, 0, 1) : 0)
  const values = shuffled(columns).slice(0, names.length).map(valueOf)
  const select = (table: string) => {
    const list = values.map(([value], i) => `${value} as ${names[i]}`).join()
    return pick([
      `select ${list} from ${table}`,
      `select * from (select ${list} from ${table})`,
      `with old as (select * from ${table}) select ${list} from old`,
    ])
  }
  const create = (table: string) => `create table ${table} (${[added, ...names].join()})`
  const insert = (table: string, query: string) => `insert into ${table} (${names.join()}) ${query}`
  const [drop, rename] = ['drop table docs', 'alter table copy rename to docs']
  const restore = [drop, create('docs'), insert('docs', 'select * from copy'), 'drop table copy']
  const statements = pick([
    [create('copy'), insert('copy', select('docs')), drop, rename],
    [`create table copy as ${select('docs')}`, drop, rename, `alter table docs add ${added}`],
    [`create table copy (${names.join()})`, insert('copy', select('docs')), ...restore],
    [[`create temp table copy as ${select('docs')}`, ...restore].join(';')],
    [
      'alter table docs rename to copy',
      create('docs'),
      insert('docs', select('copy')),
      'drop table copy',
    ],
  ])
  const sources = new Map(names.map((name, i) => [name, values[i]![1]]))
  return { statements, sources: sources.set(added, []), replacesTable: true }
}

test('grants and revocations follow the data through random rebuilds', async () => {
  const { run, shop, clients, columnsOf, readable, reset } = await start()
  const random = createSeededRandom(SEED).fork('rebuilds')
  const valuesOf = async (client: Pick<Client, 'query'>, names: readonly string[]) => {
    const queries = names.map((it) => `select ${it} as value from ${it.split('.')[0]}`)
    const rows = await run(Promise.all(queries.map((sql) => client.query<{ value: unknown }>(sql))))
    return rows.map((it) => String(it[0]?.value))
  }
  const allowed = new RegExp(`^(null|undefined|(<[${GRANTED.join('')}]>)+)$`)
  const expectNoLeak = async (context: string) => {
    for (const [name, client] of clients) {
      for (const value of await valuesOf(client, await readable(name))) {
        expect(value, `${name}: ${context}`).not.toContain(`<${REVOKED}>`)
        if (name === 'listed') expect(value, `${name}: ${context}`).toMatch(allowed)
      }
    }
  }
  const count = scaled(40, { nightly: 1000 })
  let [granted, hasTable, history] = [GRANTED, true, '']
  for (let round = 0; round < count; round++) {
    if (round === count / 2) await run(enableChanges(shop))
    if (round % 2 === 0) {
      await reset()
      ;[granted, hasTable, history] = [GRANTED, true, '']
    }
    // A column that is still empty would tell nothing.
    const before = await columnsOf(shop)
    const values = await valuesOf(shop, before)
    const filled = before.flatMap((it, i) => (values[i] === 'null' ? [] : it.split('.')[1]!))
    const { statements, sources, replacesTable } = randomRebuild(random, filled, round)
    const mode = ['script', 'migration', 'transaction', 'steps'][randomInteger(random, 0, 3)]
    history += `\n${mode}: ${statements.join('; ')}`
    if (mode === 'steps') {
      for (const sql of statements) {
        await run(shop.execute(sql))
        await expectNoLeak(history)
      }
    } else if (mode === 'transaction') {
      await run(
        shop.transaction(async (tx) => {
          for (const sql of statements) await tx.execute(sql)
        }),
      )
    } else await run(shop.execute(statements.join(';'), [], { migration: mode === 'migration' }))
    await expectNoLeak(history)

    const isAtomic = mode !== 'steps' || statements.length === 1
    granted = [...sources].flatMap(([name, [first, ...others]]) => {
      const stays = !replacesTable && name === first
      return others.length === 0 && granted.includes(first!) && (isAtomic || stays) ? name : []
    })
    hasTable &&= isAtomic || !replacesTable
    const after = await columnsOf(shop)
    const contents = await valuesOf(shop, after)
    const open = after.filter((_, i) => !contents[i]!.includes(`<${REVOKED}>`))
    expect(await readable('role'), history).toEqual(open)
    expect(await readable('whole'), history).toEqual(hasTable ? open : [])
    expect(await readable('listed'), history).toEqual(granted.map((it) => `docs.${it}`).sort())
  }
})

const SWAP = `create table copy (a, b, c); insert into copy select a, c, b from docs; drop table docs;
  pragma legacy_alter_table = on; alter table copy rename to docs`

/** Each case is a list of transactions, with the columns outside `docs` that a role then reads. */
const COPIES: [string[], string][] = [
  [['create table x as select a, upper(c) as p from docs'], 'x.a'],
  [['create table x (o, p)', "insert into x values ('', (select c from docs))"], 'x.o'],
  [['create table x (p); insert into x values ((select a from docs)), ((select c from docs))'], ''],
  [['create table x (o, p)', "insert into x select 'o', c from docs where c > ''"], 'x.o'],
  [['create table x (p)', 'insert into x select value from docs, json_each(json_array(c))'], ''],
  [['create table x (p); insert into x values ((select c from docs)), ((select a from docs))'], ''],
  [['create table x as select * from (values ((select c from docs)), ((select a from docs)))'], ''],
  // The analysis fails because of this name, so any column may have been copied.
  [
    [
      'create table x (o); with quorumlite_copy as (select a from docs) insert into x select a + 1 from quorumlite_copy',
    ],
    '',
  ],
  [['create table x as select a from docs union all select c from docs'], ''],
  [
    [
      'create table x as select c from docs',
      'drop table docs',
      'create table y as select * from x',
    ],
    '',
  ],
  [['alter table docs add g as (c || 1)', 'create table x as select g, a from docs'], 'x.a'],
  [
    [
      'create virtual table f using fts5 (c); insert into f select c from docs; create table x as select * from f; drop table f',
    ],
    '',
  ],
  [
    [
      'create table x (o primary key, p); insert into x (o) select c from docs where 1 on conflict do update set p = excluded.o',
    ],
    '',
  ],
  [
    [
      'create table x (o, p); with replace as (select c from docs) update or ignore main.x set o = o is distinct from 1, p = (select * from replace)',
    ],
    'x.o',
  ],
  [['create table x (o, p); with x as (select 1) insert into x select a, c from docs'], 'x.o'],
  [
    ['begin; create table x as select c from docs; rollback; create table x as select a from docs'],
    'x.a',
  ],
]

test('a revocation passes to every copy, and a grant to none', async () => {
  const { run, shop, readable, reset } = await start()
  for (const [transactions, expected] of COPIES) {
    await reset()
    for (const sql of transactions) await run(shop.execute(sql))
    const outside = async (name: string) =>
      (await readable(name)).filter((it) => !it.startsWith('docs'))
    expect.soft((await outside('role')).join(' '), transactions.join(' | ')).toBe(expected)
    expect.soft(await outside('listed'), transactions.join(' | ')).toEqual([])
  }
})

test('a migration passes a revocation to an old column, and a later write does not', async () => {
  const { run, shop, readable, reset } = await start()
  await reset()
  await run(shop.execute('update docs set d = a, e = a'))
  await run(shop.execute('update docs set d = c'))
  await run(shop.execute('update docs set e = c', [], { migration: true }))
  expect(await readable('whole')).toEqual(['docs.a', 'docs.b', 'docs.d'])
  await run(migrate(shop, [{ name: '1_copy', sql: 'update docs set d = c' }], { baseline: 'none' }))
  expect(await readable('whole')).toEqual(['docs.a', 'docs.b'])
})

test('rows that the application moves keep their revocations, and lose their grants', async () => {
  const { run, shop, readable, reset } = await start()
  await reset()
  await run(shop.execute(`drop table docs; ${CREATE}`))
  expect(await readable('role')).toEqual(['docs.a', 'docs.b', 'docs.d', 'docs.e'])
  expect(await readable('listed')).toEqual([])
})

test('a copy of a revoked table stays hidden until it is granted', async () => {
  const { run, shop, access, clients, codeOf, readable, reset } = await start()
  await reset(`${CREATE}; create table vault (key)`)
  await run(access.revokeGrant('role', 'shop', { table: 'vault' }))
  await run(
    shop.execute(`alter table vault add added; create table x as select added from vault;
      alter table docs add key; update docs set key = (select key from vault); drop table vault`),
  )
  expect(await codeOf(clients.get('role')!.query('select count(*) from x'))).toBe(
    'PERMISSION_DENIED',
  )
  await run(access.grant('role', 'read', 'shop'))
  expect(await readable('role')).toEqual(['docs.a', 'docs.b', 'docs.d', 'docs.e'])
  await run(access.grant('role', 'read', 'shop', { table: 'x' }))
  expect((await readable('role')).slice(4)).toEqual(['x.added'])
  await run(access.grant('role', 'read', 'shop', { table: 'docs', columns: ['key'] }))
  expect((await readable('role')).slice(4)).toEqual(['docs.key', 'x.added'])
})

test('a table that may only be read stays so, as do its copies', async () => {
  const { run, shop, access, clients, codeOf, reset } = await start()
  await reset()
  await run(access.grant('role', 'write-data', 'shop'))
  await run(access.grant('role', 'read', 'shop', { table: 'docs' }))
  const update = (table: string) =>
    codeOf(clients.get('role')!.execute(`update ${table} set a = 1`))
  await run(shop.execute('create table x as select a from docs'))
  expect(await update('x')).toBe('PERMISSION_DENIED')
  await run(shop.execute('drop table docs'))
  await run(shop.execute('alter table x rename to docs'))
  expect(await update('docs')).toBe('PERMISSION_DENIED')
})

test('a generated column keeps its grant if it is computed from the same data', async () => {
  const { run, shop, access, readable, reset } = await start()
  const rebuild = (
    inputs: string,
  ) => `create table copy (a, b, c, h as ("G" || 1), g as (substr(c, 1, 1)));
    insert into copy select a, ${inputs} from docs; drop table docs; alter table copy rename to docs`
  await reset('create table docs (a, b, c, g as (substr(c, 1, 1)), h as (g || 1))')
  await run(access.grant('listed', 'read', 'shop', { table: 'docs', columns: ['g', 'h'] }))
  await run(shop.execute(rebuild('b, c')))
  expect(await readable('listed')).toEqual(['docs.a', 'docs.b', 'docs.g', 'docs.h'])
  await run(shop.execute(rebuild('c, b')))
  expect(await readable('listed')).toEqual(['docs.a', 'docs.c'])
})

test('a view loses its grants if a name in it comes to stand for other data', async () => {
  const { run, shop, access, readable, reset } = await start()
  const view = 'create view v as select b from docs'
  const renames = 'alter table docs rename b to x; alter table docs rename c to b'
  for (const [sql, isKept] of [
    [SWAP, false],
    [`drop view v; ${SWAP}; ${view}`, false],
    [`drop view v; ${renames}; ${view}`, false],
    [SWAP.replace('a, c, b', 'c, b, a'), true],
    [renames, true],
    [`drop view v; ${SWAP}; create view v as select c as b from docs`, true],
  ] as const) {
    await reset(`${CREATE}; ${view}`)
    await run(access.grant('listed', 'read', 'shop', { table: 'v' }))
    await run(shop.execute(sql))
    const columns = await readable('listed')
    expect.soft(columns.join().includes('v.'), sql).toBe(isKept)
  }
})
