// Administrative calls change only what they name, or fail.

import { accessRequestsOf } from '@quorumlite/client/internal'
import { withDroppedPermissions } from '@quorumlite/cluster'
import { changeSettings, enableChanges } from '@quorumlite/feed'
import { READABLE_COLUMNS_SQL } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { targetOf, toTableGrant } from '../../../packages/core/cluster/src/table-grants.ts'
import { startTenants } from './tenants.ts'

const REFUSED = 'INVALID_ARGUMENT'
const PASSWORD = { table: 'users', columns: ['password'] }

async function start() {
  const tenants = await startTenants({ nodes: 1 })
  const { run, root, connect, tokenFor } = tenants
  const shop = root.database('shop')
  await run(shop.execute('create table users (id integer primary key, name, password)'))
  const bi = await connect(await tokenFor('bi', 'read', 'bank'))
  const readable = async () => {
    const rows = await run(bi.query<{ table: string; column: string }>(READABLE_COLUMNS_SQL))
    return rows
      .map(({ table, column }) => `${table}.${column}`)
      .toSorted()
      .join(' ')
  }
  return { ...tenants, shop, bi, readable }
}

test('a change that would leave or give revoked access fails, and says why', async () => {
  const { run, access, codeOf, bi, shop } = await start()
  for (const [role, database] of [
    ['read', '*'],
    ['write-data', '*'],
    ['write', 'shop'],
    ['admin', 'shop'],
  ] as const) {
    await run(access.grant('bi', role, database))
    for (const scope of [PASSWORD, { table: 'users' }, ...(database === '*' ? [{}] : [])])
      await expect(run(access.revokeGrant('bi', 'shop', scope))).rejects.toMatchObject({
        code: REFUSED,
        message: expect.stringContaining(`its role '${role}' for '${database}'`) as string,
      })
    await run(access.revokeGrant('bi', database))
    await run(access.revokeGrant('bi', 'shop', PASSWORD))
    expect(await codeOf(access.grant('bi', role, database))).toBe(REFUSED)
    await run(access.grant('bi', 'write', 'shop', PASSWORD))
  }
  await run(access.grant('bi', 'write', 'shop', { table: 't' }))
  await run(access.grant('bi', 'read', 'shop', { table: 't' }))
  expect(await codeOf(bi.execute('delete from t'))).toBe('PERMISSION_DENIED')
  const narrower = { table: 't', columns: ['v'] }
  expect(await codeOf(access.grant('bi', 'read', 'shop', narrower))).toBe(REFUSED)

  await run(access.revokeGrant('bi', 'shop', PASSWORD))
  await run(shop.execute('alter table users drop password'))
  expect(await codeOf(access.grant('bi', 'write', 'shop'))).toBe('ok')
})

test('a grant on several tables is one change', async () => {
  const { run, access, codeOf, audits, readable } = await start()
  expect(await codeOf(access.grant('bi', 'read', 'shop', { table: ['t', 'no'] }))).toBe('NOT_FOUND')
  expect((await run(access.principal('bi'))).tableGrants).toBeUndefined()
  await run(access.grant('bi', 'read', 'shop', { allTables: true }))
  expect(audits().filter(({ action }) => action === 'grantTable')).toHaveLength(1)
  expect(await readable()).toBe('t.v users.id users.name users.password')
})

test('grants from release 0.8 never widen, even when all tables are granted again', async () => {
  const { run, root, access, shop, readable } = await start()
  for (const given of [{ table: 't' }, { table: 'users', columns: ['id', 'name'] }]) {
    const { value } = await run(toTableGrant(root, targetOf('bi', 'shop', given)[0]!, 'read', {}))
    const old = { kind: 'grantTable', value: { ...value, scope: undefined } }
    await run(accessRequestsOf(root).changeAccess(old as never))
  }
  await run(shop.execute('alter table t add w; alter table users add token'))
  expect(await readable()).toBe('t.v users.id users.name')
  await run(access.grant('bi', 'read', 'shop', { allTables: true }))
  expect(await readable()).toBe('t.v t.w users.id users.name')
})

/** A migration after the backup, what is then revoked, and the access and report after the restore. */
const RESTORES: [string, object, string, string[]][] = [
  ['alter table users add nickname', PASSWORD, 't.v users.id users.name', []],
  [
    'alter table users add token',
    { table: 'users', columns: ['password', 'token'] },
    't.v users.id users.name',
    ['revocation users token'],
  ],
  [
    'alter table users rename password to hash',
    { table: 'users', columns: ['hash'] },
    't.v',
    ['grant users ', 'revocation users hash', 'access users '],
  ],
  [
    'alter table users rename name to x; alter table users rename password to name; alter table users rename x to password',
    { table: 'users', columns: ['name'] },
    't.v',
    ['grant users ', 'access users '],
  ],
  [
    'alter table users rename to people',
    { table: 'people' },
    't.v',
    ['revocation people ', 'access users '],
  ],
]

test.each(RESTORES)(
  'a backup from before the first grant never shows revoked data after: %s',
  async (migration, revoked, expected, report) => {
    const { run, root, access, shop, readable } = await start()
    const file = Buffer.concat(await run(Array.fromAsync(shop.export())))
    await run(shop.execute(migration))
    await run(access.grant('bi', 'read', 'shop', { allTables: true }))
    await run(access.grant('bi', 'read', 'shop'))
    await run(access.revokeGrant('bi', 'shop', revoked))
    const [, dropped] = await run(
      withDroppedPermissions(root, 'shop', {}, () =>
        root.importDatabase('shop', file, { replace: true }),
      ),
    )
    expect(await readable()).toBe(expected)
    expect(dropped!.map((it) => [it.kind, it.table, it.columns].join(' '))).toEqual(report)
  },
)

test.each([
  'alter table users add z; alter table users rename name to nickname',
  'alter table users rename password to hash',
  'alter table users rename to people',
  'alter table users drop name',
  `create table copy (password, id integer primary key, name); insert into copy select password, id, name from users;
    drop table users; alter table copy rename to users`,
])('a backup from before a revocation keeps just that revocation after: %s', async (migration) => {
  const { run, root, access, shop, readable } = await start()
  const file = Buffer.concat(await run(Array.fromAsync(shop.export())))
  await run(access.grant('bi', 'write-data', 'shop'))
  await run(access.revokeGrant('bi', 'shop', PASSWORD))
  await run(shop.execute(migration))
  const [, dropped] = await run(
    withDroppedPermissions(root, 'shop', {}, () =>
      root.importDatabase('shop', file, { replace: true }),
    ),
  )
  expect([await readable(), dropped]).toEqual(['t.v users.id users.name', []])
  expect((await run(access.principal('bi'))).revocations).toEqual([
    { database: 'shop', role: 'read', ...PASSWORD },
  ])
})

/** A migration after the revocation, the columns of the file, and what the repair makes readable. */
test.each([
  ['select 1', 'id, password, name', 'users.id users.name'],
  ['select 1', 'id, PASSWORD, name', 'users.id users.name'],
  ['select 1', 'id, hash, name', 'users.id users.name'],
  ['select 1', 'id, login, password', 'users.id'],
  [
    'alter table users rename name to x; alter table users rename password to name; alter table users rename x to password',
    'id, name, password',
    'users.id users.password',
  ],
])(
  'a table that a load does not identify is reported, and granting it keeps its revocation: %s, then (%s)',
  async (migration, columns, repaired) => {
    const { run, root, access, shop, readable } = await start()
    const bank = root.database('bank')
    await run(bank.execute(`create table users (${columns})`))
    const file = Buffer.concat(await run(Array.fromAsync(bank.export())))
    const load = () => root.importDatabase('shop', file, { replace: true })
    await run(access.grant('bi', 'read', 'shop'))
    await run(access.revokeGrant('bi', 'shop', PASSWORD))
    await run(shop.execute(migration))
    const [, dropped] = await run(withDroppedPermissions(root, 'shop', {}, load))
    expect(await readable()).toBe('t.v')
    const lost = { principal: 'bi', role: 'read', table: 'users' }
    expect
      .soft(dropped)
      .toEqual([
        ...(columns.includes('hash') ? [{ ...lost, ...PASSWORD, kind: 'revocation' }] : []),
        { ...lost, kind: 'access' },
      ])
    await run(access.grant('bi', 'read', 'shop', { table: 'users' }))
    expect(await readable()).toBe(`t.v ${repaired}`)
    await run(load())
    expect(await readable()).toBe(`t.v ${repaired}`)
  },
)

test('granting read on a revoked column makes its copies read-only too', async () => {
  const { run, access, codeOf, shop, bi } = await start()
  await run(access.grant('bi', 'write-data', 'shop'))
  await run(access.revokeGrant('bi', 'shop', PASSWORD))
  await run(shop.execute('create table saved as select * from users'))
  await run(access.grant('bi', 'read', 'shop', PASSWORD))
  await run(bi.execute('update saved set name = password'))
  for (const text of ['update saved set password = 1', 'delete from saved'])
    expect.soft(await codeOf(bi.execute(text)), text).toBe('PERMISSION_DENIED')
  const original = { database: 'shop', ...PASSWORD, role: 'write' }
  expect((await run(access.principal('bi'))).revocations).toEqual([
    original,
    { ...original, table: 'saved', inherited: true },
  ])
  await run(access.grant('bi', 'write', 'shop', { ...PASSWORD, table: 'saved' }))
  await run(bi.execute('update saved set password = 1'))
  expect((await run(access.principal('bi'))).revocations).toEqual([original])
})

test('a copy of revoked data is still hidden when a restore brings it back', async () => {
  const { run, root, access, shop, readable } = await start()
  await run(access.grant('bi', 'read', 'shop'))
  await run(access.revokeGrant('bi', 'shop', PASSWORD))
  await run(shop.execute('create table saved as select id, password as p from users'))
  const file = Buffer.concat(await run(Array.fromAsync(shop.export())))
  await run(shop.execute('drop table saved'))
  await run(root.importDatabase('shop', file, { replace: true }))
  expect(await readable()).toBe('saved.id t.v users.id users.name')
})

test('enableChanges keeps the settings that it is not given', async () => {
  const { run, shop } = await start()
  const settingsAfter = async (...calls: Parameters<typeof enableChanges>[1][]) => {
    await run(Promise.all(calls.map((it) => enableChanges(shop, it))))
    return run(changeSettings(shop))
  }
  const first = { tables: ['t'], keepMs: 7000, keepBytes: 1 << 20, bytesMax: 1 << 16 }
  expect(await settingsAfter(first)).toEqual(first)
  expect(await settingsAfter({})).toEqual(first)
  const second = { ...first, tables: ['t', 'users'], keepMs: 9000, bytesMax: 1 << 17 }
  expect(
    await settingsAfter({ keepMs: 9000 }, { addTables: ['users', 'T'] }, { bytesMax: 1 << 17 }),
  ).toEqual(second)
  expect(await settingsAfter({ tables: 'all' })).toEqual({ ...second, tables: undefined })
  expect(await settingsAfter({ addTables: ['t'] })).toEqual({ ...second, tables: undefined })
})
