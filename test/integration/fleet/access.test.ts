import { type RemoteClient, Deadline } from '@quorumlite/client/internal'
import { clusterOf } from '@quorumlite/cluster'
import { changes, enableChanges } from '@quorumlite/feed'
import type { Fleet } from '@quorumlite/fleet'
import { type AccessRole, DIRECTORY_DATABASE } from '@quorumlite/wire'
import { openReadReplica } from 'quorumlite'
import { expect, test } from 'vitest'
import { startFleet } from './start-fleet.ts'

async function setUp(clusters = 2) {
  const test = await startFleet({ clusters })
  const { world, fleet, run, create } = test
  await create('shop', 'c2')
  await create('bank', 'c2')
  const login = async (principal: string, role: AccessRole, database: string) => {
    await run(fleet.access.grant(principal, role, database))
    const { token, id } = await run(fleet.access.createToken(principal))
    const connect = (): Promise<Fleet> =>
      world.connecting({ secret: undefined, token, database: 'shop' })
    return { id, token, connect, user: await run(connect()) }
  }
  return { ...test, login }
}

test("a move keeps the feed's entries and a token's cursor, and a copy keeps only the settings", async () => {
  const { fleet, run, login } = await setUp()
  const shop = fleet.database('shop')
  await run(enableChanges(shop))
  const { user } = await login('reader', 'read', 'shop')
  const read = (db: typeof shop, after: string) =>
    run(Array.fromAsync(changes(db, { after, follow: false })))
  const { cursor } = (await read(user.database('shop'), 'now'))[0]!
  await run(shop.execute('insert into t values (1)'))
  await run(fleet.move('shop', 'c1'))
  expect(await read(user.database('shop'), cursor)).toMatchObject([{ changes: [{ op: 'insert' }] }])
  for (const cluster of ['c1', 'c2']) {
    await run(fleet.copyDatabase('shop', `copy-${cluster}`, { cluster }))
    const stored = 'select sum(length(rows)) as bytes from sqlite_quorumlite_changes'
    expect(await run(fleet.database(`copy-${cluster}`).query(stored))).toEqual([{ bytes: 0 }])
  }
})

test("a tenant's token works wherever its database is, and gains nothing on any route", async () => {
  const { world, fleet, run, codeOf, login, copiesOf } = await setUp()
  await run(fleet.setGlobal('bank', true))
  const { user } = await login('tenant', 'admin', 'shop')
  for (const cluster of ['c1', 'c2']) {
    await run(fleet.move('shop', cluster))
    await run(user.database('shop').execute('insert into t values (1)'))
    expect((await run(user.locate('shop'))).cluster).toBe(cluster)
    const calls: Record<string, () => Promise<unknown>> = {
      read: () => user.database('bank').query('select 1'),
      missing: () => user.database('missing').query('select 1'),
      directory: () => user.database(DIRECTORY_DATABASE).query('select * from placement'),
      mirror: () => user.database('shop').query('select * from b.t', [], { attach: { b: 'bank' } }),
      staleMirror: () =>
        user
          .database('shop')
          .query('select * from b.t', [], { attach: { b: 'bank' }, consistency: 'stale' }),
      replica: () => openReadReplica(user, 'bank'),
      locate: () => user.locate('bank'),
      locateMissing: () => user.locate('missing'),
      create: () => user.createDatabase('new'),
      copy: () => user.copyDatabase('shop', 'new'),
      drop: () => user.dropDatabase('bank'),
      move: () => user.move('shop', cluster === 'c1' ? 'c2' : 'c1'),
      pin: () => user.move('shop', cluster, { pin: true }),
      drain: () => user.drain('c2'),
      undrain: () => user.undrain('c2'),
      setGlobal: () => user.setGlobal('shop', true),
      unsetGlobal: () => user.setGlobal('bank', false),
      setPolicy: () => user.setPolicy({ balance: 'off' }),
      setSizeLimit: () => user.setSizeLimit(4096),
      plan: () => user.plan(),
      overview: () => user.overview(),
      grant: () => user.access.grant('tenant', 'read', '*'),
      createToken: () => user.access.createToken('tenant'),
      principals: () => user.access.principals(),
    }
    for (const [name, call] of Object.entries(calls))
      expect([name, await codeOf(call())]).toEqual([name, 'PERMISSION_DENIED'])
    expect((await run(user.databases())).map(({ name }) => name)).toEqual(['shop'])
  }

  // These are the requests themselves, without the checks of the fleet's client.
  using deadline = new Deadline({ clock: world.clock })
  for (const cluster of ['c1', 'c2']) {
    const client = (await run(user.cluster(cluster))) as RemoteClient
    const list = { kind: 'listDatabases', value: { copies: 'all' } } as const
    const answer = await run(client.ask(list, 'databases', deadline))
    expect(JSON.stringify(answer)).not.toMatch(/bank|main|quorumlite\.fleet/)
    expect(answer.load).toBeUndefined()
    const pages = { name: 'shop', revision: 0, pages: new Uint8Array(0), isChecked: false }
    const forget = { kind: 'forgetGrants', value: { database: 'bank' } } as const
    for (const call of [
      () =>
        client.ask(
          { kind: 'exportAccess', value: { names: ['tenant'] } },
          'accessExport',
          deadline,
        ),
      () => client.submit({ kind: 'putCommit', value: pages }, deadline),
      () => client.submit({ kind: 'changeFleet', value: forget }, deadline),
    ])
      expect(await codeOf(call())).toBe('PERMISSION_DENIED')
  }
  expect(copiesOf('new')).toEqual([])
})

test('table grants move with their database, and follow a rename in any cluster', async () => {
  const { world, fleet, run, codeOf } = await setUp()
  const shop = fleet.database('shop')
  await run(shop.execute('create table users (name, password)'))
  await run(fleet.access.grant('bi', 'read', 'shop', { table: 'users', columns: ['name'] }))
  const { token } = await run(fleet.access.createToken('bi'))
  const bi = (await run(world.connecting({ secret: undefined, token }))).database('shop')
  const read = (column: string) => codeOf(bi.query(`select ${column} from users`))
  await run(
    shop.execute(
      'alter table users rename name to alias; alter table users rename password to name',
    ),
  )
  for (const cluster of ['c1', 'c2']) {
    await run(fleet.move('shop', cluster))
    expect([await read('alias'), await read('name')]).toEqual(['ok', 'PERMISSION_DENIED'])
  }
  await run(fleet.access.revokeGrant('bi', 'shop', { table: 'users' }))
  expect(await read('alias')).toBe('PERMISSION_DENIED')

  await run(fleet.access.grant('bi', 'write-data', 'shop'))
  for (const cluster of ['c1', 'c2']) {
    await run(fleet.move('shop', cluster))
    const write = await codeOf(bi.execute('insert into t values (1)'))
    expect([write, await read('alias')]).toEqual(['ok', 'PERMISSION_DENIED'])
  }
})

test('a token for all databases manages the fleet as the secret does', async () => {
  const { run, login } = await setUp()
  const { user } = await login('operator', 'admin', '*')
  await run(user.copyDatabase('shop', 'new', { cluster: 'c1' }))
  await run(user.move('new', 'c2'))
  await run(user.access.grant('reader', 'read', 'new'))
  await run(user.dropDatabase('new'))
  expect((await run(user.overview())).problems).toEqual([])
})

test('a revocation returns when all clusters have it, or names those that lack it', async () => {
  const { world, fleet, run, codeOf, login } = await setUp(3)
  const { id, user, connect } = await login('tenant', 'write', 'shop')
  await run(user.database('shop').query('select 1'))
  world.cluster('c2').crash(0)
  for (let attempt = 0; attempt < 2; attempt++) {
    await expect(run(fleet.access.revokeToken(id))).rejects.toMatchObject({
      code: 'PARTIALLY_APPLIED',
      message: expect.stringMatching(/still in effect on c2:/),
    })
  }
  await world.cluster('c2').startNode(0)
  await world.clock.advance(15_000)
  expect(await codeOf(user.database('shop').query('select 1'))).toBe('AUTHENTICATION_FAILED')
  expect(await codeOf(connect())).toBe('AUTHENTICATION_FAILED')

  const other = await login('other', 'write', 'shop')
  await run(other.user.database('shop').query('select 1'))
  await run(fleet.access.revokeGrant('other', 'shop'))
  expect(await codeOf(other.user.database('shop').query('select 1'))).toBe('PERMISSION_DENIED')
})

test('a later database of the same name does not inherit the grants, in any cluster', async () => {
  const { world, fleet, run, codeOf, login } = await setUp()
  const { user } = await login('tenant', 'write', 'shop')
  world.startsAgents = false
  world.killAgents('c1')
  await run(fleet.dropDatabase('shop'))
  await run(fleet.createDatabase('shop', { cluster: 'c2' }))
  expect(await codeOf(user.database('shop').query('select 1'))).toBe('PERMISSION_DENIED')
})

test('a cluster that joins later gets the tokens', async () => {
  const { world, fleet, run, login } = await setUp()
  const { user } = await login('tenant', 'write', 'shop')
  await run(fleet.move('shop', await world.addCluster()))
  await run(user.database('shop').execute('insert into t values (1)'))
})

test('the list of tokens shows a use in a cluster other than the home', async () => {
  const { world, fleet, run } = await setUp()
  await run(fleet.access.grant('tenant', 'admin', 'shop'))
  const { token } = await run(fleet.access.createToken('tenant'))
  await world.cluster('c2').connect({ secret: undefined, token, database: 'shop' })
  expect(await run(fleet.access.tokens())).toMatchObject([{ lastUse: { at: expect.any(Date) } }])
})

test('the client of one cluster manages its join tokens, but no other permissions', async () => {
  const { fleet, run, codeOf } = await setUp()
  const { access } = clusterOf(await run(fleet.cluster('c2')))
  const { id } = await run(access.createJoinToken())
  expect(await codeOf(access.revokeToken(id))).toBe('ok')
  expect(await codeOf(access.grant('tenant', 'admin', 'shop'))).toBe('FLEET_REQUIRED')
  const ofFleet = await run(fleet.access.createJoinToken())
  expect(await codeOf(fleet.access.revokeToken(ofFleet.id))).toBe('ok')
})
