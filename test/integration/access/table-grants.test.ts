import { disableChanges, enableChanges, liveQuery } from '@quorumlite/feed'
import { loadCsv } from '@quorumlite/load/csv'
import { READABLE_COLUMNS_SQL, type QuorumliteError } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { startTenants } from './tenants.ts'

const DENIED = 'PERMISSION_DENIED'
const USERS = 'create table users (id integer primary key, name, password)'
const SCHEMA = `${USERS}; insert into users values (1, 'ann', 'hunter2');
  create table secrets (id integer primary key, name, password); insert into secrets values (1, 'key', 'k');
  create view names as select * from users`

async function start(options = {}) {
  const tenants = await startTenants(options)
  const { run, root, access, connect } = tenants
  const shop = root.database('shop')
  await run(shop.execute(SCHEMA))
  await run(access.grant('bi', 'read', 'shop', { table: 'Users', columns: ['ID', 'name'] }))
  const token = await run(access.createToken('bi'))
  const bi = await connect(token)
  const readable = async () => {
    const rows = await run(bi.query<{ table: string; column: string }>(READABLE_COLUMNS_SQL))
    return rows.map(({ table, column }) => `${table}.${column}`).join(' ')
  }
  return { ...tenants, shop, token, bi, readable }
}

test('a denied statement is logged once without its text, up to the rate limit', async () => {
  const { access, run, codeOf, bi, audits } = await start()
  await run(access.grant('bi', 'write', 'shop', { table: 'users', columns: ['name'] }))
  const denials = () => audits().filter(({ outcome }) => outcome === 'denied')
  const attempts = [
    () => bi.query('select password from users'),
    () => bi.execute("update users set password = 'x'"),
    () => bi.transaction((tx) => tx.query('select password from users')),
    () => bi.createDatabase('other'),
  ]
  for (const [i, attempt] of attempts.entries()) {
    expect(await codeOf(attempt())).toBe(DENIED)
    expect(denials()).toHaveLength(i + 1)
  }
  for (const event of denials().slice(0, 3))
    expect(event).toMatchObject({ principal: 'bi', code: DENIED, details: { database: 'shop' } })
  await codeOf(Promise.allSettled(Array.from({ length: 20 }, attempts[1]!)))
  expect(denials().length).toBeGreaterThanOrEqual(10)
  expect(denials().length).toBeLessThan(20)
  expect(JSON.stringify(denials())).not.toContain('password')
})

test('grants add up, are listed, and are revoked from open connections', async () => {
  const { run, access, codeOf, bi, readable, cluster, audits } = await start()
  expect(await run(bi.query('select id, name from users'))).toEqual([{ id: 1, name: 'ann' }])
  await expect(run(bi.query('select password from users'))).rejects.toMatchObject({
    code: DENIED,
    message: expect.stringContaining('permission denied to read column users.password') as string,
  })
  const offsetOf = (db: typeof bi) =>
    run(db.query("select 'é', nope").catch((error: QuorumliteError) => error.details.sqlOffset))
  expect(await offsetOf(bi)).toBe(13)
  expect(await codeOf(bi.execute("update users set name = 'x'"))).toBe(DENIED)
  expect(audits()[0]).toMatchObject({
    action: 'grantTable',
    details: { table: 'Users', columns: 'ID,name' },
  })

  await run(access.grant('bi', 'write', 'shop', { table: 'users', columns: ['name'] }))
  await run(access.grant('bi', 'write', 'shop', { table: 't' }))
  await run(access.setAudit('bi', true))
  await run(bi.batch(["update users set name = 'x'", 'delete from t']))
  const listed = [
    {
      name: 'bi',
      grants: [],
      audit: true,
      tableGrants: [
        {
          database: 'shop',
          table: 'users',
          role: 'read',
          columns: ['id', 'name'],
          wholeTable: false,
        },
        { database: 'shop', table: 'users', role: 'write', columns: ['name'], wholeTable: false },
        {
          database: 'shop',
          table: 't',
          role: 'write',
          columns: ['v'],
          wholeTable: true,
          futureColumns: true,
        },
      ],
    },
  ]
  expect(await run(access.principals())).toEqual(listed)
  for (const i of cluster.running()) {
    await cluster.stopNode(i)
    await cluster.startNode(i)
  }
  expect(await run(access.principals())).toEqual(listed)

  const tx = await run(bi.begin({ readOnly: true }))
  await run(tx.query('select name from users'))
  await run(access.revokeGrant('bi', 'shop', { table: 'users', columns: ['name'] }))
  expect(await codeOf(bi.query('select name from users'))).toBe(DENIED)
  expect(await codeOf(tx.query('select name from users'))).not.toBe('ok')
  expect(await readable()).toBe('t.v users.id')
  await run(access.revokeGrant('bi', 'shop'))
  expect(await codeOf(bi.query('select 1'))).toBe(DENIED)
})

test('the hint of a denial fits the statement, and a view can allow only updates', async () => {
  const { run, access, codeOf, bi, shop } = await start()
  await run(access.grant('bi', 'write', 'shop', { table: 'users', columns: ['name'] }))
  const hintOf = (sql: string) => run(bi.execute(sql).catch((error: QuorumliteError) => error.hint))
  for (const sql of ['select * from users', "update users set name = '' returning *"])
    expect(await hintOf(sql)).toContain('instead of using *')
  for (const sql of ['select count(*), password from users', 'select * from secrets'])
    expect(await hintOf(sql)).toContain('. Ask an administrator')
  expect(await hintOf('delete from users')).toContain('on the whole table')
  expect(await hintOf('drop view names')).toContain('on the whole database')
  expect(await codeOf(bi.execute("replace into users (name) values ('new')"))).toBe('ok')

  await run(
    shop.execute(`create view labels as select id, name from secrets;
      create trigger relabel instead of update of name on labels
      begin update secrets set name = new.name where id = old.id; end`),
  )
  await run(access.grant('bi', 'write', 'shop', { table: 'labels' }))
  await run(bi.execute("update labels set name = 'new' where id = 1"))
  for (const sql of ["insert into labels values (2, 'x')", 'delete from labels'])
    expect(await codeOf(bi.execute(sql))).toBe('SQL_ERROR')
  expect(await run(shop.query('select id, name from secrets'))).toEqual([{ id: 1, name: 'new' }])
})

test('a CSV file loads only into granted columns, also if the table refers to itself', async () => {
  const { run, access, codeOf, bi, shop } = await start()
  await run(shop.execute('create table staff (id integer primary key, boss references staff, pay)'))
  await run(access.grant('bi', 'write', 'shop', { table: 'staff', columns: ['id', 'boss'] }))
  const load = (text: string, table = 'staff') => codeOf(loadCsv(bi, Buffer.from(text), { table }))
  expect(await load('id,boss\n1,\n2,1\n')).toBe('ok')
  expect(await load('id,boss\n3,9\n')).toBe('CONSTRAINT_FOREIGNKEY')
  expect(await load('id,pay\n3,9\n')).toBe(DENIED)
  for (const table of ['secrets', 'absent'])
    expect(await load('id,name\n3,x\n', table)).toBe(DENIED)
  expect(await run(shop.query('select id from staff'))).toEqual([{ id: 1 }, { id: 2 }])
})

test('a mistake in a grant grants nothing', async () => {
  const { run, access, codeOf, shop } = await start()
  await run(shop.execute('create virtual table search using fts5 (a, b)'))
  await run(access.grant('reader', 'read', 'shop'))
  const grant = (options: object, role = 'read', database = 'shop', name = 'new') =>
    codeOf(access.grant(name, role as 'read', database, options))
  for (const options of [
    { table: undefined },
    { tables: ['users'] },
    { columns: ['id'] },
    { table: 'users', column: 'id' },
    { table: 'users', columns: [] },
    { table: 'users', columns: 'id' },
    { table: 'search', columns: ['a'] },
  ])
    expect(await grant(options), JSON.stringify(options)).toBe('INVALID_ARGUMENT')
  for (const table of ['nope', 'sqlite_master', 'search_data'])
    expect(await grant({ table })).toBe('NOT_FOUND')
  expect(await grant({ table: 'users', columns: ['nope'] })).toBe('NOT_FOUND')
  expect(await grant({ table: 'users' }, 'admin')).toBe('INVALID_ARGUMENT')
  expect(await grant({ table: 'users' }, 'read', '*')).toBe('INVALID_ARGUMENT')
  expect(await grant({ table: 'users' }, 'read', 'nope')).toBe('DATABASE_NOT_FOUND')
  expect(await grant({ table: 'users' }, 'read', 'shop', 'reader')).toBe('INVALID_ARGUMENT')
  expect((await run(access.principals())).map(({ name }) => name)).toEqual(['bi', 'reader'])
})

test('every way to run SQL is checked, and all other access to the data is closed', async () => {
  const { run, root, access, codeOf, bi, shop, token, openRaw, cluster } = await start()
  await run(access.grant('bi', 'write', 'shop', { table: 't' }))
  await run(access.grant('bi', 'read', 'bank'))
  await run(root.copyDatabase('shop', 'copy'))
  await run(access.grant('bi', 'read', 'copy', { table: 't' }))
  await run(enableChanges(shop))
  const ways: Record<string, (column: string) => Promise<unknown>> = {
    query: (it) => bi.query(`select ${it} from users`),
    stale: (it) => bi.query(`select ${it} from users`, [], { consistency: 'stale', readFrom: 2 }),
    stream: (it) => bi.stream(`select ${it} from users`)[Symbol.asyncIterator]().next(),
    describe: (it) => bi.describe(`select ${it} from users`),
    attach: (it) =>
      bi.database('bank').query(`select ${it} from s.users, t`, [], { attach: { s: 'shop' } }),
    attachedSnapshot: (it) =>
      bi.database('bank').transaction((tx) => tx.query(`select ${it} from s.users`), {
        readOnly: true,
        attach: { s: 'shop' },
      }),
    execute: (it) => bi.execute(`insert into t select ${it} from users`),
    coalesced: (it) =>
      Promise.all([1, 2, 3].map(() => bi.execute(`insert into t select ${it} from users`))),
    script: (it) =>
      bi.execute(`begin; delete from t; insert into t select ${it} from users; commit`),
    batch: (it) => bi.batch(['delete from t', `select ${it} from users`]),
    many: (it) => bi.executeMany(`insert into t select ${it} from users where id = ?`, [[1], [2]]),
    upload: (it) =>
      bi.execute(`insert into t select ${it} from users where ? is null`, [new Uint8Array(5e6)]),
    ...Object.fromEntries(
      [{}, { readOnly: true }, { concurrent: true }, { concurrent: false }, { long: true }].map(
        (options) => [
          `transaction ${JSON.stringify(options)}`,
          (it: string) => bi.transaction((tx) => tx.query(`select ${it} from users`), options),
        ],
      ),
    ),
    live: (it) => liveQuery(bi, `select ${it} from users`)[Symbol.asyncIterator]().next(),
  }
  for (const [name, way] of Object.entries(ways)) {
    // The secret's statement of the same text is then in the caches.
    await run(shop.query('select password from users'))
    await run(shop.execute('insert into t select password from users where 0'))
    expect
      .soft([await codeOf(way('name')), await codeOf(way('password'))], name)
      .toEqual(['ok', DENIED])
  }
  const closed = {
    clone: bi.query('select name from c.users', [], { attach: { c: 'copy' } }),
    export: bi.export().head(),
    migration: bi.execute('delete from t', [], { migration: true }),
    foreignKeys: bi.execute('delete from t', [], { foreignKeysOff: true }),
    grant: bi
      .execute("PRAGMA quorumlite_grantable = 'secrets'")
      .catch(() => bi.execute('drop table t')),
  }
  const codes = await run(
    Promise.all(
      Object.values(closed).map((it) =>
        it.then(
          () => 'ok',
          ({ code }: QuorumliteError) => code,
        ),
      ),
    ),
  )
  expect(codes).toEqual(Object.keys(closed).map(() => DENIED))
  const raw = await openRaw(token, await cluster.awaitLeader())
  for (const body of [
    { kind: 'fetchPages', value: { database: 'shop', checksum: '', missed: 1, prefetched: [] } },
    { kind: 'commits', value: { database: 'shop', pages: true, window: 1 } },
    {
      kind: 'begin',
      value: {
        database: 'shop',
        readOnly: false,
        durationMs: 0,
        consistency: 'stale',
        stalenessMaxMs: 0,
        cache: { hits: 0, misses: 0, paths: [] },
      },
    },
  ])
    expect.soft(await raw.codeOf(body as never), body.kind).toBe(DENIED)
})

test('a live query follows commits, also through a view', async () => {
  const { run, access, bi, shop } = await start()
  await run(access.grant('bi', 'read', 'shop', { table: 'names', columns: ['name'] }))
  const results = liveQuery(bi, 'select name from names')[Symbol.asyncIterator]()
  expect((await run(results.next())).value).toEqual([{ name: 'ann' }])
  await run(shop.execute("update users set name = 'bob'"))
  expect((await run(results.next())).value).toEqual([{ name: 'bob' }])
  const next = results.next()
  next.catch(() => undefined)
  await run(access.revokeGrant('bi', 'shop', { table: 'names' }))
  await run(shop.execute("update users set name = 'cy'"))
  await expect(run(next)).rejects.toMatchObject({ code: DENIED })
})

const REBUILD = `create table new_users (password, NAME, id integer primary key, added);
  insert into new_users (id, name, password) select id, name, password from users; drop table users`
const KEPT = 'users.id users.name'

/** Each change is a list of transactions, with the columns that are readable afterwards. */
const SCHEMA_CHANGES: [string[], string][] = [
  [['alter table users add column added', 'create table later (id)', 'vacuum', 'analyze'], KEPT],
  [
    ['alter table users rename to people', 'alter table secrets rename to users'],
    'people.id people.name',
  ],
  [
    [
      'alter table users rename to x; alter table secrets rename to users; alter table x rename to secrets',
    ],
    'secrets.id secrets.name',
  ],
  [
    ['alter table users rename name to "it\'s é"', 'alter table users rename password to name'],
    "users.id users.it's é",
  ],
  [['alter table users drop name', 'alter table users rename password to name'], 'users.id'],
  [['alter table users drop name; alter table users add name'], 'users.id'],
  [['drop table users', USERS], ''],
  [[`drop table users; ${USERS}`], ''],
  [
    [
      'create table b as select * from users; drop table users; alter table secrets rename to users',
    ],
    '',
  ],
  [
    ['create table s as select * from secrets; drop table users; alter table s rename to users'],
    '',
  ],
  [[`${REBUILD}; alter table new_users rename to users`], 'users.NAME users.id'],
  [
    [
      `${REBUILD}; alter table new_users rename to users; ${REBUILD}; alter table new_users rename to users`,
    ],
    'users.NAME users.id',
  ],
  [
    [
      `${REBUILD}; alter table new_users drop name; alter table new_users rename password to name; alter table new_users rename to users`,
    ],
    'users.id',
  ],
  [[REBUILD, 'alter table new_users rename to users'], ''],
  [
    [
      `alter table users rename to old; ${USERS}; insert into users select * from old; drop table old`,
    ],
    KEPT,
  ],
  [
    [
      `create temp table b as select * from users; drop table users; ${USERS}; insert into users select * from b`,
    ],
    KEPT,
  ],
  [['create temp table users (a); alter table users rename to x; drop table x'], KEPT],
  [
    [
      'begin; alter table users rename to x; rollback; create index i on secrets (name); alter table secrets rename to x',
    ],
    KEPT,
  ],
  [
    [
      'create table if not exists secrets (a); insert into t select id from users; drop table users; alter table secrets rename to users',
    ],
    '',
  ],
]

test.each([false, true])('a grant stays with its object (change feed: %s)', async (hasFeed) => {
  const { run, access, shop, readable } = await start({ nodes: 1 })
  await run(shop.execute('drop view names'))
  if (hasFeed) await run(enableChanges(shop))
  for (const [transactions, expected] of SCHEMA_CHANGES) {
    const tables = await run(
      shop.query<{ name: string }>(
        "select name from sqlite_schema where type = 'table' and name not like 'sqlite%' and name <> 't'",
      ),
    )
    await run(shop.execute(tables.map(({ name }) => `drop table ${name}`).join(';')))
    await run(shop.execute(`${SCHEMA}; drop view names`))
    await run(access.grant('bi', 'read', 'shop', { table: 'users', columns: ['id', 'name'] }))
    for (const sql of transactions) await run(shop.execute(sql))
    expect.soft(await readable(), transactions.join(' | ')).toBe(expected)
  }
})

test("a view's grant lasts until it is dropped, and follows its columns", async () => {
  const { run, access, shop, readable } = await start({ nodes: 1 })
  await run(access.grant('bi', 'read', 'shop', { table: 'names', columns: ['name'] }))
  await run(access.revokeGrant('bi', 'shop', { table: 'users' }))
  await run(
    shop.execute(
      `drop view names; ${REBUILD}; alter table new_users rename to users; create view names as select * from users`,
      [],
      { migration: true },
    ),
  )
  expect(await readable()).toBe('names.NAME')
  await run(
    shop.transaction(async (tx) => {
      await tx.execute('alter table users rename name to alias')
      await tx.execute('alter table users rename password to name')
    }),
  )
  expect(await readable()).toBe('names.alias')
  await run(shop.execute('drop view names'))
  await run(shop.execute('create view names as select name as alias from users'))
  expect(await readable()).toBe('')
})

test('grants outlast the change feed and a load, but not their database', async () => {
  const { run, root, access, shop, readable, codeOf, bi } = await start({ nodes: 1 })
  await run(enableChanges(shop))
  await run(disableChanges(shop))
  await run(access.grant('bi', 'read', 'shop', { table: 't' }))
  const chunks: Uint8Array[] = []
  await run(
    (async () => {
      for await (const chunk of shop.export()) chunks.push(chunk)
    })(),
  )
  await run(shop.execute('alter table t rename to x; alter table secrets rename to t'))
  await run(access.grant('bi', 'read', 'shop', { table: 't' }))
  await run(root.importDatabase('shop', Buffer.concat(chunks), { replace: true }))
  expect(await readable()).toBe(`t.v ${KEPT}`)
  await run(root.dropDatabase('shop'))
  await run(root.importDatabase('shop', Buffer.concat(chunks)))
  expect(await codeOf(bi.query('select 1'))).toBe(DENIED)
})
