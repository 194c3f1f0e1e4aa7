// Two databases differ only in what a principal may not read. Its random statements must have the
// same results and errors in both, through every interface, and change hidden rows only as the
// triggers say.

import type { Database } from '@quorumlite/client'
import { enableChanges } from '@quorumlite/feed'
import { createSeededRandom, randomInteger, type SeededRandom } from '@quorumlite/runtime'
import { expect, onTestFinished, test } from 'vitest'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { startGateway } from '../http/gateway-fixture.ts'
import { interfacesOf, outcomeOf, type Way } from './principal-interfaces.ts'
import {
  contentsSql,
  DEFINITIONS,
  randomWrite,
  Reference,
  rowsSql,
  TABLES,
  tablesSql,
} from './triggered-writes.ts'

const SCHEMA = `
  create table users (id integer primary key, team, name text, secret, hint as (secret % 7));
  create index users_secret on users (secret);
  create index users_team on users (team, secret);
  create index users_hint on users (hint, name);
  create index users_negated on users (name, -secret) where team > 0;
  create table notes (id integer primary key, team, name text);
  create table keyless (id, team, name text);
  create table events (secret integer primary key, team, name text);
  create table vault (id integer primary key, team, name text, secret);
  create table orders (id integer primary key, team, name text, secret, is_open);
  create index orders_name on orders (name, team);
  create index orders_secret on orders (secret, is_open, team);
  create view open_orders as select id, team, name from orders where (select is_open);
  create view totals as select team as id, team, max(name) as name, sum(secret) as secret from users group by team;
  create virtual table search using fts5 (name, secret);
  create trigger audits after update on users begin insert into vault (secret) values (old.secret); end;
  create trigger leaks after delete on events begin insert into notes (name) values (old.secret); end;
  analyze`

const GRANTS = [
  ['write', 'users', ['id', 'team', 'name']],
  ['write', 'notes', undefined],
  ['write', 'keyless', undefined],
  ['write', 'events', undefined],
  ['read', 'open_orders', undefined],
  ['read', 'totals', ['id', 'team', 'name']],
] as const

const SOURCES = ['users', 'users', 'users', 'notes', 'open_orders', 'open_orders', 'totals']
const HIDDEN_SOURCES = [
  'vault',
  'orders',
  'search',
  'search_content',
  'sqlite_stat4',
  'sqlite_stat1',
  'dbstat',
  'sqlite_quorumlite_changes',
]
const FIXED = [
  'select * from sqlite_schema',
  'select team, name from events',
  "insert into events (name) values ('a'); select last_insert_rowid()",
  "insert into events (name) values ('a') returning rowid",
  'delete from events',
  'insert into notes select * from vault',
  'select * from pragma_page_count',
  'pragma integrity_check',
  'pragma freelist_count',
  "select * from search('1*')",
  'explain select id from users',
  'vacuum',
]

async function fill(db: Database, hidden: SeededRandom) {
  const shown = createSeededRandom(SEED)
  const secret = () => randomInteger(hidden, 0, 10 ** randomInteger(hidden, 1, 9))
  const visible = () => [randomInteger(shown, 0, 3), `n${randomInteger(shown, 0, 5)}`]
  const rows = <T>(row: (i: number) => T, length = 30) =>
    Array.from({ length }, (_, i) => row(i + 1))
  await db.executeMany(
    'insert into users values (?, ?, ?, ?)',
    rows((i) => [i, ...visible(), secret()]),
  )
  await db.executeMany(
    'insert into notes values (?, ?, ?)',
    rows((i) => [i, ...visible()], 5),
  )
  // The order of a table's own key is a documented channel, so these keys have the same order.
  await db.executeMany(
    'insert into events values (?, ?, ?)',
    rows((i) => [i * 1e10 + secret(), ...visible()], 5),
  )
  const closed = () => [randomInteger(hidden, 0, 1) ? -(2n ** 63n) : secret(), `n${secret() % 9}`]
  await db.executeMany(
    'insert into orders values (?, ?, ?, ?, ?)',
    rows((i) => [i, ...(i % 2 ? visible() : closed()), secret(), i % 2]),
  )
  await db.executeMany(
    'insert into vault values (?, ?, ?, ?)',
    rows((i) => [i, secret(), 'x'.repeat(secret() % 2000), secret()], 1 + (secret() % 40)),
  )
  await db.execute('insert into search select name, secret from vault; analyze')
}

function statementsFrom(random: SeededRandom) {
  const number = (max: number) => randomInteger(random, 0, max)
  const pick = <T>(items: readonly T[]) => items[number(items.length - 1)]!
  const oneOf = (...makers: (() => string)[]) => pick(makers)()
  const column = () =>
    number(24) ? pick(['id', 'team', 'name']) : pick(['secret', 'hint', 'rowid'])
  const source = (depth: number): string =>
    depth > 0 && !number(5)
      ? `(select ${pick(['', 'distinct'])} id, team, name from ${source(depth - 1)} a where ${condition('a', depth - 1)})`
      : number(14)
        ? pick([(it: string) => it, (it: string) => `(${it})`])(pick(SOURCES))
        : pick(HIDDEN_SOURCES)
  const value = (alias: string, depth: number): string =>
    oneOf(
      () => `${alias}.${column()}`,
      () => `${alias}.${column()}`,
      () => `abs(${alias}.${column()})`,
      () => `json(iif(${alias}.name > 'n5', '{', 1))`,
      () =>
        depth > 0 ? `(select ${column()} from ${source(0)} c where c.team = ${alias}.team)` : '1',
    )
  const condition = (alias: string, depth: number): string =>
    oneOf(
      () =>
        `${value(alias, depth)} ${pick(['=', '<', '>', '<>'])} ${pick([number(4), `'n${number(5)}'`])}`,
      () => `${alias}.name > '' and ${value(alias, depth)}`,
      () => `${alias}.team in (${number(3)}, ${number(3)})`,
      () =>
        depth > 0 ? `${condition(alias, 0)} ${pick(['and', 'or'])} ${condition(alias, 0)}` : '1',
      () =>
        depth > 0
          ? `exists (select 1 from ${source(0)} d where d.id = ${alias}.id and ${condition('d', 0)})`
          : '1',
    )
  const from = () =>
    `from ${source(1)} a ${oneOf(
      () => '',
      () => '',
      () => `${pick(['', 'left', 'full'])} join ${source(0)} b using (${column()})`,
      () => `natural join ${source(0)} b`,
      () => `join ${source(0)} b on a.${column()} = ${value('b', 0)}`,
    )} where ${condition('a', 1)}`
  const select = (): string =>
    oneOf(
      () =>
        `select ${value('a', 1)}, a.id ${from()} ${pick(['', 'limit 3', `order by a.${column()} limit 5`])}`,
      () =>
        `select a.${column()} from ${source(1)} a ${pick(['', "where name > ''", 'where team = 1'])}`,
      () => `select group_concat(${value('a', 0)}), a.id ${from()} group by a.${column()}`,
      () => `select a.id, row_number() over (partition by a.${column()}) ${from()} limit 9`,
      () =>
        `with ${pick(['open_orders', 'vault', 'w'])} as (select id, team, ${column()} as name from ${source(0)}) select a.name ${from()} limit 9`,
      () => `select ${pick(['*', 'count(*)', 'min(id), name'])} from ${source(1)}`,
    )
  const returning = () => pick(['', 'returning id', `returning ${column()}`])
  const target = () => pick(['users', 'users', 'notes', 'notes', 'vault'])
  const write = () =>
    oneOf(
      () =>
        `update ${target()} as a set ${pick(['team', 'name', 'name', 'secret'])} = ${value('a', 1)} where ${condition('a', 1)} ${returning()} ${pick(['', 'limit 2'])}`,
      () =>
        `insert ${pick(['', 'or replace'])} into notes (team, name) select a.team, ${value('a', 0)} ${from()} limit 2 ${returning()}`,
      () =>
        `insert into ${target()} as a (id, name) values (${number(40)}, 'n1') on conflict do update set name = ${value(pick(['a', 'excluded']), 0)} ${returning()}`,
      () => `delete from ${target()} as a where id > 5 and ${condition('a', 1)} ${returning()}`,
    )
  return () => {
    if (!number(14)) return { sql: pick(FIXED), isRead: false }
    return number(2) ? { sql: select(), isRead: true } : { sql: write(), isRead: false }
  }
}

async function start() {
  const gateway = await startGateway()
  onTestFinished(() => gateway.close())
  for (const name of ['one', 'two']) await gateway.ql.client.createDatabase(name)
  return { gateway, ql: gateway.ql, access: gateway.ql.cluster.access }
}

test("a principal's statements do not depend on what it may not read", async () => {
  const { gateway, ql, access } = await start()
  const random = createSeededRandom(SEED).fork('statements')
  for (const name of ['one', 'two']) {
    await ql.database(name).execute(SCHEMA)
    await enableChanges(ql.database(name))
    for (const [role, table, columns] of GRANTS)
      await access.grant('bi', role, name, { table, columns })
    await access.revokeGrant('bi', name, { table: 'events', columns: ['secret'] })
    await fill(ql.database(name), random.fork(name))
  }
  await access.grant('bi', 'read', 'main')
  const { anyWays, readWays, rareWays } = await interfacesOf(gateway, 'bi')

  const next = statementsFrom(random)
  const count = scaled(400, { nightly: 10_000 })
  const counts = { denied: 0, allowed: 0 }
  for (let i = 0; i < count; i++) {
    const { sql, isRead } = next()
    const ways = Object.entries(i % 100 < 4 ? rareWays : isRead ? readWays : anyWays)
    const [label, way] = ways[i % ways.length]!
    const one = await outcomeOf(way, 'one', sql)
    expect(await outcomeOf(way, 'two', sql), `${label}: ${sql}`).toBe(one)
    expect(one, label).not.toContain('NOT_FOUND')
    if (one.includes('permission denied')) counts.denied++
    else if (!/error/i.test(one)) counts.allowed++
  }
  expect(counts.denied).toBeGreaterThan(count / 10)
  expect(counts.allowed).toBeGreaterThan(count / 3)
  const hiddenOf = (name: string) => ql.database(name).query('select id from users order by secret')
  expect(await hiddenOf('one')).not.toEqual(await hiddenOf('two'))
})

test("a principal's writes change hidden rows only as the triggers' own text does", async () => {
  const { gateway, ql, access } = await start()
  const random = createSeededRandom(SEED).fork('writes')
  for (const name of ['one', 'two']) {
    await ql.database(name).execute(tablesSql() + DEFINITIONS)
    for (const table of ['french', 'outer_french', 'tags'])
      await access.grant('clerk', 'write', name, { table })
  }
  const ways = Object.entries((await interfacesOf(gateway, 'clerk')).anyWays)
  const references = new Map<string, Reference>()
  const reset = async (name: string) => {
    const rows = rowsSql(random)
    const triggers = [...DEFINITIONS.matchAll(/create view (\w+)|create trigger (\w+) [ab]/g)]
    const drops = triggers.map(([, view, trigger]) =>
      view ? `drop view ${view};` : `drop trigger ${trigger};`,
    )
    const deletes = TABLES.map((table) => `delete from ${table};`)
    await ql.database(name).execute([...drops, ...deletes, rows, DEFINITIONS].join(''))
    references.set(name, new Reference(rows))
  }
  const contentsOf = async (name: string) => {
    const results = await ql.database(name).batch(TABLES.map(contentsSql))
    const rows = results.map((result) => result.rows.map((row) => Object.values(row)))
    return Object.fromEntries(TABLES.map((table, i) => [table, rows[i]]))
  }

  const count = scaled(200, { nightly: 5000 })
  let successes = 0
  for (let i = 0; i < count; i++) {
    if (i % 25 === 0) for (const name of ['one', 'two']) await reset(name)
    const write = randomWrite(random)
    const [label, way] = ways[i % ways.length]!
    const outcomes: string[] = []
    for (const [name, reference] of references) {
      const outcome = await outcomeOf(way, name, write.sql)
      const context = `${label}: ${write.sql}: ${outcome}`
      const hasSucceeded = reference.apply(write)
      expect(await contentsOf(name), context).toEqual(reference.contents)
      expect(!/error|constraint|permission/i.test(outcome), context).toBe(hasSucceeded)
      successes += Number(hasSucceeded) / references.size
      outcomes.push(outcome)
    }
    expect(outcomes[1], `${label}: ${write.sql}`).toBe(outcomes[0])
  }
  expect(successes).toBeGreaterThan(count / 5)
  expect(successes).toBeLessThan(count * 0.9)
})

/** Each of these reads the data of the schema that replaces `SCHEMA`. */
const SCHEMA_READERS = [
  "select id from vector_top_k('SCHEMA.face_v', vector32('[1,0]'), 9)",
  "select rowid as id from pragma_foreign_key_check('claim', 'SCHEMA')",
  "select integrity_check as id from pragma_integrity_check('claim', 'SCHEMA')",
  "select quick_check as id from pragma_quick_check('claim', 'SCHEMA')",
  "select j.id from json_each(json_array('SCHEMA')) j where exists (select 1 from pragma_foreign_key_check('claim', j.value))",
]

test('a definition has no authority over another database', async () => {
  const { gateway, ql, access } = await start()
  const random = createSeededRandom(SEED).fork('attached')
  const fillWith = (db: Database, secret: number) =>
    db.execute(
      `create table product (id integer primary key);
      create table face (email text primary key, v f32_blob(2)) without rowid;
      create index face_v on face (libsql_vector_idx(v));
      create table claim (id integer primary key, product references product);
      create virtual table shapes using rtree (id, a, b);
      create view faces as select id from vector_top_k('shop.face_v', vector32('[1,0]'), 9);
      insert into face values ('${secret}', vector32('[1,0]')); insert into claim values (${secret}, 9)`,
      [],
      { foreignKeysOff: true },
    )
  for (const name of ['one', 'two']) {
    await fillWith(ql.database(name), randomInteger(random, 1e6, 1e9))
    for (const table of ['product', 'faces']) await access.grant('analyst', 'read', name, { table })
  }
  await fillWith(ql.db, 7)
  await access.grant('analyst', 'write', 'main')
  const { client } = await interfacesOf(gateway, 'analyst')

  /** Returns queries that read a schema through the analyst's own definitions. */
  const define = async (prefix: string, schema: string, readers: string[]) => {
    const queries: string[] = []
    for (const [i, reader] of readers.entries()) {
      const name = `${prefix}${i}`
      await client.execute(`create view ${name} as ${reader.replaceAll('SCHEMA', schema)};
        create view ${name}_outer as with c as (select 1 as k, id from ${name}) select * from c;
        create virtual table ${name}_fts5 using fts5 (id, content = ${name}_outer, content_rowid = k);
        create view ${name}_rows as select 1 as rowid, id from ${name};
        create virtual table ${name}_fts4 using fts4 (id, content=${name}_rows)`)
      queries.push(...['', '_outer', '_fts5', '_fts4'].map((it) => `select id from ${name}${it}`))
    }
    return [...queries, `select count(*) > 0 from pages('${schema}')`]
  }
  await client.execute('create virtual table pages using dbstat')
  const attachShop: Way = (name, sql) => client.query(sql, [], { attach: { shop: name } })
  const attachOwn: Way = (name, sql) =>
    client.database(name).transaction((tx) => tx.query(sql), {
      readOnly: true,
      attach: { own: 'main' },
    })
  const hiddenReaders = [...SCHEMA_READERS, "select rtreecheck('SCHEMA', 'shapes') as id"]
  const unqualified = ['select page_count as id from pragma_page_count']
  const everywhere = ['select quick_check as id from pragma_quick_check']
  for (const [way, prefix, hidden, own, more] of [
    [attachShop, 'a', 'shop', 'main', everywhere],
    [attachOwn, 'b', 'main', 'own', [...everywhere, ...unqualified]],
  ] as const) {
    for (const sql of await define(`${prefix}_hidden`, hidden, [...hiddenReaders, ...more])) {
      const one = await outcomeOf(way, 'one', sql)
      expect.soft(one, sql).toMatch(/^(PERMISSION_DENIED|SQL_ERROR): /)
      expect.soft(await outcomeOf(way, 'two', sql), sql).toBe(one)
      if (!sql.includes('_fts')) expect.soft(one, sql).toContain('PERMISSION_DENIED')
    }
    const ownQueries = await define(`${prefix}_own`, own, SCHEMA_READERS)
    for (const sql of ownQueries.filter((it) => !it.includes('_fts')))
      expect.soft(await outcomeOf(way, 'one', sql), sql).toMatch(/^\[\{/)
  }
  // A granted view keeps its authority over its own database, and every schema can be described.
  const [{ email }] = (await ql.database('one').query('select email from face')) as [
    { email: string },
  ]
  expect(await attachShop('one', 'select id from shop.faces')).toEqual([{ id: email }])
  await client.execute(
    "create view described as select name from pragma_table_info('face', 'shop')",
  )
  expect(await attachShop('one', 'select * from described')).toHaveLength(2)
  await access.grant('analyst', 'read', 'two')
  const attach = { shop: 'two', partly: 'one' }
  expect(await client.query('select id from a_hidden0', [], { attach })).toHaveLength(1)
})
