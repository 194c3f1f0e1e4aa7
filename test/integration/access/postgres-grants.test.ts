// The same grants and statements on quorumlite and on PostgreSQL. docs/reference/security.md
// describes each difference.

import { execFileSync } from 'node:child_process'
import { chownSync } from 'node:fs'
import { join } from 'node:path'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { quoteText } from '@quorumlite/wire'
import { globSync } from 'tinyglobby'
import { expect, onTestFinished, test } from 'vitest'
import { startTenants } from './tenants.ts'

const SCHEMA = `create table users (id integer primary key, name text, password text);
  create table orders (id integer primary key, user_id integer references users, total integer);
  create table items (order_id integer references orders on delete cascade, product text);
  create table notes (id integer primary key, body text);
  create table vault (id integer primary key, password text);
  create table log (entry text);
  create view large as select id, password from vault where id > 100;
  insert into users values (1, 'ann', 'x'); insert into orders values (1, 1, 5); insert into items values (1, 'p')`
const LATER = 'alter table notes add column added text; create table later (id integer)'

const GRANTS = [
  ['read', 'users', ['id', 'name']],
  ['write', 'users', ['name']],
  ['write', 'orders', undefined],
  ['write', 'notes', undefined],
  ['read', 'large', undefined],
] as const

const ALLOWED = [
  'select id, name from users',
  'select count(*) from users',
  'select 1 from users limit 1',
  "select upper(name) from users where name like 'a%' order by id",
  'select * from orders',
  'select added from notes',
  'select name, sum(total) from users join orders on user_id = users.id group by name',
  'select name from users join orders using (id)',
  'select name from users natural join orders',
  'select rank() over (order by name) from users',
  'select * from (select id, name from users) as s',
  'with vault as (select id from users) select * from vault',
  'select id from users union select id from orders',
  'select * from large',
  'select password from large where id in (select id from users)',
  "update users set name = 'b' where id = 1 returning id",
  'update orders set total = users.id from users where users.id = user_id',
  'insert into orders values (2, 1, 7) returning *',
  'insert into orders values (1, 1, 7) on conflict (id) do update set total = excluded.total',
  'insert into notes (id, body) select id, name from users',
  'delete from orders where id = 1',
]
const DENIED = [
  'select * from users',
  'select users.* from users',
  'select password from users',
  "select id from users where password = 'x'",
  'select id from users order by password',
  'select count(password) from users',
  'select rank() over (order by password) from users',
  'select 1 from users join large using (password)',
  'select 1 from users natural join large',
  'select exists (select * from users)',
  'select (select u.password) from users as u',
  'select count(*) from vault',
  'select 1 where 1 in (select id from vault)',
  'with large as (select * from vault) select * from large',
  'select * from items',
  'select * from later',
  "update users set password = 'y'",
  'update users set id = 2',
  'update users set name = password',
  "update users set name = 'b' where password = 'x'",
  "update users set name = 'b' returning *",
  "insert into users values (2, 'b', 'y')",
  'insert into notes (id, body) select * from vault',
  'delete from users',
  'delete from items',
  'create table mine (id integer)',
  'alter table orders add column note text',
  'drop table notes',
  'create index mine on orders (total)',
]
const ONLY_POSTGRESQL = [
  'create temp table mine (id integer)',
  'select name from orders, (users join notes on users.id = notes.id)',
]
const ONLY_QUORUMLITE = ["update notes set body = 'fires a trigger that writes to the log'"]
const ALL = [...ALLOWED, ...DENIED, ...ONLY_POSTGRESQL, ...ONLY_QUORUMLITE]
const NOTE = "insert into notes (id, body) values (9, 'a')"
const LOGGING = 'insert into log values (old.body);'

test('quorumlite allows the listed statements', async () => {
  const { run, root, access, connect, codeOf } = await startTenants({ nodes: 1 })
  const shop = root.database('shop')
  await run(
    shop.execute(
      `${SCHEMA}; ${NOTE}; create trigger logs after update on notes begin ${LOGGING} end`,
    ),
  )
  for (const [role, table, columns] of GRANTS)
    await run(access.grant('bi', role, 'shop', { table, columns }))
  await run(shop.execute(LATER))
  const bi = await connect(await run(access.createToken('bi')))
  const codes = []
  for (const sql of ALL) codes.push([sql, await codeOf(bi.execute(`begin; ${sql}; rollback`))])
  const isAllowed = new Set([...ALLOWED, ...ONLY_QUORUMLITE])
  expect(codes).toEqual(ALL.map((sql) => [sql, isAllowed.has(sql) ? 'ok' : 'PERMISSION_DENIED']))
})

const [INITDB] = globSync('*/bin/initdb', { cwd: '/usr/lib/postgresql', absolute: true })

test.skipIf(!INITDB)('so does PostgreSQL', { tags: ['nightly', 'linux'] }, () => {
  const cwd = makeDirectory('postgres')
  onTestFinished(() => removeDirectory(cwd))
  // PostgreSQL refuses to run as root.
  const user = process.getuid!() === 0 && { uid: 65_534, gid: 65_534 }
  if (user) chownSync(cwd, user.uid, user.gid)
  const options = { ...user, cwd, env: { LC_ALL: 'C' }, encoding: 'utf8', stdio: 'pipe' } as const
  execFileSync(INITDB!, ['-D', 'data', '-U', 'owner', '--no-sync'], options)
  const grants = GRANTS.map(([role, table, columns]) => {
    const list = columns ? ` (${columns.join()})` : ''
    const privileges = ['select', ...(role === 'write' ? ['insert', 'update'] : [])].map(
      (it) => it + list,
    )
    return `grant ${privileges.join()}${role === 'write' && !columns ? ', delete' : ''} on ${table} to bi`
  })
  const script = [
    `${SCHEMA}; ${NOTE}; create role bi`,
    `create function logs() returns trigger language plpgsql as $$ begin ${LOGGING} return new; end $$`,
    'create trigger logs after update on notes for each row execute function logs()',
    ...grants,
    LATER,
    // The exception rolls each statement back. P0001 is its code, and 42501 that of a denial.
    `create function attempt(sql text) returns text language plpgsql as $$ begin
      set local role bi; execute sql; raise exception 'done'; exception when others then return sqlstate; end $$`,
    ...ALL.map((sql) => `select attempt(${quoteText(sql)})`),
  ]
  // Single-user mode needs no port, and reads one command from each line.
  const input = script.map((sql) => `${sql.replaceAll('\n', ' ')}\n`).join('')
  const output = execFileSync(
    join(INITDB!, '../postgres'),
    ['--single', '-D', 'data', 'postgres'],
    { ...options, input },
  )
  const codes = [...output.matchAll(/attempt = "(\w+)"/g)].map(([, code], i) => [ALL[i], code])
  const isAllowed = new Set([...ALLOWED, ...ONLY_POSTGRESQL])
  expect(codes).toEqual(ALL.map((sql) => [sql, isAllowed.has(sql) ? 'P0001' : '42501']))
})
