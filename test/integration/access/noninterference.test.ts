// Two databases differ only in what a principal may not read. Its random statements must have the
// same results and errors in both, through every interface.

import { join } from 'node:path'
import { writeFileSync } from 'node:fs'
import type { Database } from '@quorumlite/client'
import { enableChanges, liveQuery } from '@quorumlite/feed'
import { createSeededRandom, randomInteger, type SeededRandom } from '@quorumlite/runtime'
import { connect } from 'quorumlite'
import { expect, onTestFinished, test } from 'vitest'
import { quorumlite } from '../../support/command-line.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { send, startGateway } from '../http/gateway-fixture.ts'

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

async function collect(rows: AsyncIterable<unknown>, countMax = Infinity) {
  const all: unknown[] = []
  for await (const row of rows) if (all.push(row) === countMax) break
  return all
}

test("a principal's statements do not depend on what it may not read", async () => {
  const gateway = await startGateway()
  onTestFinished(() => gateway.close())
  const { ql, url, directory } = gateway
  const { access } = ql.cluster
  const random = createSeededRandom(SEED).fork('statements')
  for (const name of ['one', 'two']) {
    await ql.client.createDatabase(name)
    await ql.database(name).execute(SCHEMA)
    await enableChanges(ql.database(name))
    for (const [role, table, columns] of GRANTS)
      await access.grant('bi', role, name, { table, columns })
    await access.revokeGrant('bi', name, { table: 'events', columns: ['secret'] })
    await fill(ql.database(name), random.fork(name))
  }
  await access.grant('bi', 'read', 'main')
  const { token } = await access.createToken('bi')
  const tokenFile = join(directory, 'token')
  writeFileSync(tokenFile, token, { mode: 0o600 })
  const { addresses } = ql.node
  await using bi = await connect({ addresses, token, timeoutMs: 120_000 })

  const execute = async (db: Pick<Database, 'execute'>, sql: string) => {
    const { rows, changes, lastInsertRowid } = await db.execute(sql, [], { integers: 'bigint' })
    return [rows, changes, lastInsertRowid]
  }
  const transact = (name: string, sql: string, options: object) =>
    bi.database(name).transaction((tx) => execute(tx, sql), options)
  // Log positions and durations are left out.
  const http = async (name: string, path: string, body?: unknown) =>
    (await (await send(`${url}/db/${name}${path}`, token, body)).text()).replaceAll(
      /"(replication_index|query_duration_ms|raft_index)":"?[\d.]+/g,
      '',
    )
  type Way = (name: string, sql: string) => Promise<unknown>
  const anyWays: Record<string, Way> = {
    execute: (name, sql) => execute(bi.database(name), sql),
    transaction: (name, sql) => transact(name, sql, { concurrent: false }),
    long: (name, sql) => transact(name, sql, { long: true }),
    // Reserved keys leave gaps that depend on timing, and would differ between the two databases.
    concurrent: (name, sql) =>
      transact(name, sql.replace('into notes (team', 'into keyless (team'), { concurrent: true }),
    libsql: (name, sql) =>
      http(name, '/v3/pipeline', {
        requests: [{ type: 'execute', stmt: { sql } }, { type: 'close' }],
      }),
    rqlite: (name, sql) => http(name, '/db/request', [sql]),
  }
  const readWays: Record<string, Way> = {
    ...anyWays,
    query: (name, sql) => bi.database(name).query(sql),
    stream: (name, sql) => collect(bi.database(name).stream(sql)),
    describe: (name, sql) => bi.database(name).describe(sql),
    attach: (name, sql) => bi.query(sql, [], { attach: { other: name } }),
    snapshot: (name, sql) =>
      bi.database(name).transaction((tx) => tx.query(sql), { readOnly: true }),
    live: (name, sql) => collect(liveQuery(bi.database(name), sql), 1),
    plan: (name, sql) => bi.database(name).query(`explain query plan ${sql}`),
  }
  const rareWays: Record<string, Way> = {
    cli: (name, sql) =>
      quorumlite('sql', '--connect', addresses[0]!, '--token', tokenFile, '--db', name, sql),
    dump: (name) => http(name, '/dump'),
  }
  const outcomeOf = (way: Way, name: string, sql: string) =>
    way(name, sql).then(
      (result) =>
        JSON.stringify(result, (_, it: unknown) => (typeof it === 'bigint' ? `${it}` : it)),
      ({ code, message }: Error & { code: string }) => `${code}: ${message}`,
    )

  const next = statementsFrom(random)
  const count = scaled(400, { nightly: 10_000 })
  const counts = { denied: 0, allowed: 0 }
  for (let i = 0; i < count; i++) {
    const { sql, isRead } = next()
    const ways = Object.entries(i % 100 < 4 ? rareWays : isRead ? readWays : anyWays)
    const [label, way] = ways[i % ways.length]!
    const one = await outcomeOf(way, 'one', sql)
    expect(await outcomeOf(way, 'two', sql), `${label}: ${sql}`).toBe(one)
    if (one.includes('permission denied')) counts.denied++
    else if (!/error/i.test(one)) counts.allowed++
  }
  expect(counts.denied).toBeGreaterThan(count / 10)
  expect(counts.allowed).toBeGreaterThan(count / 3)
  const hiddenOf = (name: string) => ql.database(name).query('select id from users order by secret')
  expect(await hiddenOf('one')).not.toEqual(await hiddenOf('two'))
})
