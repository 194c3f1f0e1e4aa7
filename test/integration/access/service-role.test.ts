// What a service can and cannot do with the write-data role, or with grants on whole tables.

import { DatabaseSync } from 'node:sqlite'
import { sql } from '@quorumlite/client'
import {
  changes,
  deliverMessages,
  enableChanges,
  liveQuery,
  message,
  OUTBOX_SCHEMA,
} from '@quorumlite/feed'
import { createSeededRandom } from '@quorumlite/runtime'
import type { QuorumliteError } from '@quorumlite/wire'
import { migrate, runExclusively } from 'quorumlite'
import { expect, test } from 'vitest'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { SyncService } from '../sync/sync-service.ts'
import { SEATS, THEATRE } from '../sync/theatre.ts'
import { startTenants } from './tenants.ts'

const DENIED = 'PERMISSION_DENIED'
const MIGRATIONS = [
  "create table job (id integer primary key, state text not null default 'new')",
  'alter table job add column priority integer',
  'create table attempt (job integer references job, note text)',
  "create index job_state on job (state); create view open_job as select * from job where state <> 'done'",
  `create table new_job (id integer primary key, state text not null default 'new', priority integer check (priority >= 0));
   insert into new_job select id, state, priority from job; drop view open_job; drop table job;
   alter table new_job rename to job; create index job_state on job (state);
   create view open_job as select * from job where state <> 'done'`,
  `create virtual table job_search using fts5 (state);
   create trigger job_added after insert on job begin insert into job_search (rowid, state) values (new.id, new.state); end`,
].map((text, i) => ({ name: `00${i}`, sql: text }))

const SCHEMA_CHANGES = [
  'create table other (a)',
  'create table if not exists other as select 1',
  'create temp table other (a); select 1',
  'drop table job',
  'alter table job add column other',
  'alter table job rename to other',
  'create index other on job (id)',
  'create view other as select 1',
  'create trigger other after insert on job begin select 1; end',
  'create virtual table other using fts5 (a)',
  'update job set state = state; drop table job',
  'pragma user_version = 7',
  "pragma writable_schema = on; update sqlite_schema set sql = ''",
  'analyze',
  'reindex',
  'vacuum',
]

test.each(['write-data', 'a table grant'])(
  'a worker with %s runs through five migrations, and cannot change the schema',
  async (credential) => {
    const { run, root, access, codeOf, connect, cluster } = await startTenants()
    const shop = root.database('shop')
    const hasRole = credential === 'write-data'
    await run(migrate(shop, MIGRATIONS.slice(0, 1), { baseline: 'none' }))
    await run(
      hasRole
        ? access.grant('worker', 'write-data', 'shop')
        : access.grant('worker', 'write', 'shop', { table: 'job' }),
    )
    const worker = await connect(await run(access.createToken('worker')))
    const failures: string[] = []
    let [isRunning, done] = [true, 0]
    const work = async (): Promise<void> => {
      const { lastInsertRowid: id } = await worker.execute('insert into job default values')
      await worker.execute(sql`update job set state = 'running' where id = ${id} returning *`)
      await worker.query('select * from job order by id desc limit 3')
      await worker.transaction(async (tx) => {
        await tx.query(sql`select * from job where id = ${id}`)
        await tx.execute(sql`update job set state = 'done' where id = ${id}`)
        await tx.execute('delete from job where id = 0')
      })
      done++
    }
    const loops = Array.from({ length: 4 }, async () => {
      while (isRunning && failures.length === 0)
        await work().catch((error: QuorumliteError) => failures.push(error.message))
    })
    for (let count = 2; count <= MIGRATIONS.length; count++) {
      await run(migrate(shop, MIGRATIONS.slice(0, count)))
      const wanted = done + 8
      await cluster.until(() => done >= wanted || failures.length > 0, 'more jobs')
    }
    isRunning = false
    await run(Promise.all(loops))
    expect(failures).toEqual([])
    expect(await run(shop.query("select count(*) n from job where state = 'done'"))).toEqual([
      { n: done },
    ])

    const schema = () => run(shop.query('select * from sqlite_schema', [], { values: true }))
    const before = [...(await schema())]
    for (const text of SCHEMA_CHANGES)
      expect.soft(await codeOf(worker.execute(text)), text).toBe(DENIED)
    const next = [...MIGRATIONS, { name: '009', sql: 'create table other (a)' }]
    expect(await codeOf(migrate(worker, next))).toBe(DENIED)
    expect(await codeOf(worker.execute("update job_search_data set block = x''"))).not.toBe('ok')
    expect([...(await schema())]).toEqual(before)
    for (const text of [
      "insert into attempt select id, 'late' from open_job",
      "insert into job_search (job_search) values ('optimize')",
      "select rowid from job_search('new')",
    ])
      expect.soft(await codeOf(worker.execute(text)), text).toBe(hasRole ? 'ok' : DENIED)
    if (hasRole) expect(await run(migrate(worker, MIGRATIONS))).toMatchObject({ applied: [] })
  },
)

test.each(['write-data', 'all tables'])(
  'with %s, a migration history is read-only until a grant names it',
  async (credential) => {
    const { run, root, access, codeOf, connect } = await startTenants({ nodes: 1 })
    const shop = root.database('shop')
    await run(migrate(shop, MIGRATIONS.slice(0, 2), { baseline: 'none' }))
    await run(
      shop.execute(
        'create table __drizzle_migrations (hash); create table _PRISMA_migrations (id)',
      ),
    )
    const hasRole = credential === 'write-data'
    await run(
      hasRole
        ? access.grant('app', 'write-data', 'shop')
        : access.grant('app', 'write', 'shop', { allTables: true }),
    )
    const app = await connect(await run(access.createToken('app')))
    const histories = {
      quorumlite_migrations: 'hash',
      __drizzle_migrations: 'hash',
      _PRISMA_migrations: 'id',
    }
    for (const [table, column] of Object.entries(histories)) {
      const writes = async () => [
        await codeOf(app.execute(`delete from ${table} where 0`)),
        await codeOf(app.execute(`update ${table} set ${column} = ${column}`)),
        await codeOf(app.execute(`insert into ${table} select * from ${table} where 0`)),
      ]
      expect.soft(await writes(), table).toEqual([DENIED, DENIED, DENIED])
      await run(app.query(`select * from ${table}`))
      const { tableGrants = [] } = await run(access.principal('app'))
      const listed = tableGrants.flatMap((it) => (it.table === table ? it.role : []))
      expect(listed).toEqual(hasRole ? [] : ['read'])
      await run(access.grant('app', 'write', 'shop', { table }))
      expect(await writes()).toEqual(['ok', 'ok', 'ok'])
      await run(access.grant('app', 'read', 'shop', { table }))
      expect(await writes()).toEqual([DENIED, DENIED, DENIED])
    }
    expect(await run(migrate(app, MIGRATIONS.slice(0, 2)))).toEqual({ applied: [], version: 2 })
  },
)

const TRIGGERS = `create table item (id integer primary key, tag, n default 0);
  create table tag (name primary key, item);
  create table removed (id);
  create table secret (a, b);
  create view items as select id, tag from item;
  create trigger added after insert on item begin insert into tag values (new.tag, new.id); end;
  create trigger changed after update of tag on item begin
    update item set n = n + 1 where id = new.id; insert into tag values (new.tag, new.id); end;
  create trigger deleted after delete on item begin
    insert into removed values (old.id); delete from tag where item = old.id; end;
  create trigger through instead of insert on items begin
    insert into item (id, tag) values (new.id, new.tag); end`

test(`the conflict clauses of write-data are SQLite's, unless it has a revocation (seed ${SEED})`, async () => {
  const { run, root, access, codeOf, connect, tokenFor } = await startTenants({ nodes: 1 })
  const shop = root.database('shop')
  using reference = new DatabaseSync(':memory:')
  reference.exec(TRIGGERS)
  await run(shop.execute(TRIGGERS))
  const app = await connect(await tokenFor('app', 'write-data', 'shop'))
  await run(access.revokeGrant('app', 'bank', { table: 't' }))
  const random = createSeededRandom(SEED)
  const below = (count: number): number => Math.floor(random.next() * count)
  const state = `select (select json_group_array(json_array(id, tag, n)) from item) items,
    (select json_group_array(json_array(name, item)) from tag) tags, (select count(*) from removed) removed`
  for (let i = 0; i < scaled(60, { nightly: 2000 }); i++) {
    const clause = ['', 'or replace', 'or ignore', 'or abort'][below(4)]!
    const [id, tag] = [below(4), below(6)]
    const text = [
      `insert ${clause} into item (id, tag) values (${id}, ${tag})`,
      `insert ${clause} into items values (${id}, ${tag})`,
      `insert ${clause} into item (id, tag) values (${id}, ${tag}) on conflict do update set tag = ${tag}`,
      `update ${clause} item set id = ${below(4)}, tag = ${tag} where id = ${id}`,
      `delete from item where id = ${id}`,
    ][below(5)]!
    const succeeds = await Promise.try(() => reference.exec(text)).then(
      () => true,
      () => false,
    )
    expect((await codeOf(app.execute(text))) === 'ok', text).toBe(succeeds)
    expect(await run(shop.query(state)), text).toEqual([{ ...reference.prepare(state).get() }])
  }

  await run(shop.execute("insert into tag values ('taken', 9)"))
  const ignored = () => codeOf(app.execute("insert or ignore into item (tag) values ('taken')"))
  expect(await ignored()).toBe('ok')
  await run(access.revokeGrant('app', 'shop', { table: 'secret', columns: ['b'] }))
  expect(await ignored()).toMatch(/CONSTRAINT/)
  await run(access.grant('app', 'read', 'shop', { table: 'secret', columns: ['b'] }))
  expect(await ignored()).toMatch(/CONSTRAINT/)
  await run(shop.execute('alter table secret drop b'))
  expect(await ignored()).toBe('ok')
})

test('no view, generated column or index leads a role to a revoked column', async () => {
  const { run, root, access, codeOf, connect, tokenFor } = await startTenants({ nodes: 1 })
  const shop = root.database('shop')
  await run(shop.execute('create table users (id integer primary key, name, password)'))
  const app = await connect(await tokenFor('app', 'write-data', 'shop'))
  await run(access.revokeGrant('app', 'shop', { table: 'users', columns: ['password'] }))
  await run(
    shop.execute(`insert into users values (1, 'ann', 'hunter2');
      alter table users add column hint as (substr(password, 1, 3));
      alter table users add column loud_hint as (upper(hint));
      alter table users add column loud_name as (upper(name));
      create view names as select id, loud_name from users;
      create view everything as select * from users;
      create view weak as select id from names where id in (select id from everything where password < 'i');
      create virtual table search using fts5 (password, content = users)`),
  )
  for (const text of ['select name, loud_name from users', 'select * from names'])
    expect.soft(await codeOf(app.query(text)), text).toBe('ok')
  for (const text of [
    'select password from users',
    'select hint from users',
    'select loud_hint from users',
    'select id from everything',
    'select count(*) from weak',
    'select * from search',
    'delete from users',
    "update users set password = ''",
    'insert into t select password from users',
  ])
    expect.soft(await codeOf(app.execute(text)), text).toBe(DENIED)
  const { revocations } = await run(access.principal('app'))
  expect(
    revocations!.map((it) => [it.table, it.columns, it.inherited].join(' ')).toSorted(),
  ).toEqual([
    'everything  true',
    'search  true',
    'users hint,loud_hint true',
    'users password ',
    'weak  true',
  ])
  await run(access.grant('app', 'read', 'shop', { table: 'weak' }))
  await run(access.grant('app', 'read', 'shop', { table: 'users', columns: ['hint'] }))
  expect(await run(app.query('select hint from users, weak'))).toEqual([{ hint: 'hun' }])
})

test.each(['write-data', 'write-data and a revocation', 'table grants'])(
  'the built-in features work with %s',
  async (credential) => {
    const { run, root, access, connect, cluster } = await startTenants({ nodes: 1 })
    const shop = root.database('shop')
    await run(shop.execute(`${OUTBOX_SCHEMA} create table users (id, password)`))
    await run(runExclusively(shop, 'setup', () => Promise.resolve()))
    await run(enableChanges(shop))
    const context = { cluster, client: root, db: shop }
    await run(
      (async () => {
        await using first = await SyncService.start(context, THEATRE)
        await first.device('ann')
      })(),
    )
    if (credential === 'table grants') {
      const own = ['quorumlite_lease', 'quorumlite_outbox', 'quorumlite_inbox']
      await run(access.grant('app', 'write', 'shop', { allTables: true }))
      await run(access.grant('app', 'write', 'shop', { table: own }))
    } else await run(access.grant('app', 'write-data', 'shop'))
    if (credential !== 'write-data')
      await run(access.revokeGrant('app', 'shop', { table: 'users', columns: ['password'] }))
    const app = await connect(await run(access.createToken('app')))

    const [start] = await run(Array.fromAsync(changes(app, { follow: false })))
    const live = liveQuery(app, 'select v from t')[Symbol.asyncIterator]()
    await run(live.next())
    await run(
      runExclusively(app, 'new name', ({ fence }) =>
        app.batch([fence, message(app, 'add', 'sent')]),
      ),
    )
    const errors: unknown[] = []
    const add = (v: unknown) => ({
      database: 'shop',
      statements: [sql`insert into t values (${String(v)})`],
    })
    const delivery = await run(deliverMessages(app, { add }, { onError: (it) => errors.push(it) }))
    expect((await run(live.next())).value).toEqual([{ v: 'sent' }])
    await run(Promise.all([delivery.close(), live.return?.()]))
    const batches = await run(
      Array.fromAsync(changes(app, { after: start!.cursor, follow: false })),
    )
    expect(batches.flatMap((it) => it.changes)).toContainEqual(
      expect.objectContaining({ table: 't', after: { v: 'sent' } }),
    )

    // The handler then has to store the database's ID again.
    await run(shop.execute('delete from sync_database'))
    await run(
      (async () => {
        const own = { cluster, client: app, db: app }
        await using service = await SyncService.start(own, { ...THEATRE, schema: 'select 1' })
        const [ann, bob] = [await service.device('ann'), await service.device('bob')]
        expect(await (await ann.mutate.book({ seat: 1 })).settled).toEqual({ status: 'applied' })
        expect(await service.untilEqual(bob, SEATS)).toEqual([{ seat: 1, owner: 'ann' }])
        errors.push(...service.errors)
      })(),
    )
    expect(errors).toEqual([])
  },
)
