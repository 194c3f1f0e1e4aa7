// Pins, purges, migrations and full clusters behave in a fleet as a user of one cluster expects.

import { clusterOf } from '@quorumlite/cluster'
import { DATABASES_MAX } from '@quorumlite/wire'
import { migrateAll } from 'quorumlite'
import { changes, enableChanges } from 'quorumlite/changes'
import { describe, expect, test } from 'vitest'
import { createMarkers, findOnDisk } from '../../support/find-markers.ts'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { InlineFleet } from '../../support/inline-fleet.ts'
import { prepareRestore } from './lose-cluster.ts'
import { startFleet, useFleet } from './start-fleet.ts'

const MIGRATIONS = [{ name: '001', sql: 'create table added (v)' }]

describe('a pin', () => {
  test.each(['arriving', 'frozen', 'sealed', 'released'])(
    'that comes while a copy is %s holds, or its call fails',
    async (state) => {
      const { world, fleet, run, codeOf, create, copiesOf } = await startFleet()
      await create('a', 'c1')
      const moving = fleet.move('a', 'c2').then(
        () => 'ok',
        (error: { code: string }) => error.code,
      )
      await world.until(() => copiesOf('a').some((it) => it.endsWith(state)), state)
      world.startsAgents = false
      world.killAgents('c2')
      world.clock.setTimer(500, () => (world.startsAgents = true))
      const pinning = await codeOf(fleet.move('a', 'c1', { pin: true }))
      const outcome = await run(moving)
      await world.clock.advance(5_000)
      const { cluster, isPinned } = await run(fleet.locate('a'))
      const cancelled = ['ok', 'MOVE_FAILED', 'c1', true]
      const allowed = {
        // The pin competes with the release, which is on its way already.
        sealed: [cancelled, ['MOVE_FAILED', 'ok', 'c2', false]],
        // After the release, the call is an ordinary move back.
        released: [['ok', 'ok', 'c1', true]],
      }[state]
      expect(allowed ?? [cancelled]).toContainEqual([pinning, outcome, cluster, isPinned])
      expect(copiesOf('a').filter((it) => it.endsWith('active'))).toEqual([`${cluster}:active`])
    },
  )

  test('stops a move of a drain that has read the database before', async () => {
    const { world, fleet, run, create, copiesOf } = await startFleet()
    await create('a', 'c2')
    await run(fleet.move('main', 'c1', { pin: true }))
    // The request of the controller arrives only after the pin has looked for moves.
    const { writes } = world.home.node(0).server.replica
    const submit = writes.submit.bind(writes)
    let release: (() => void) | undefined
    writes.submit = (key, operation, respond) => {
      if (release || operation.kind !== 'changeFleet' || operation.change.kind !== 'createCopy')
        return submit(key, operation, respond)
      release = () => submit(key, operation, respond)
      return true
    }
    await run(fleet.drain('c2', { wait: false }))
    await world.until(() => release !== undefined, 'move of the drain')
    await run(fleet.move('a', 'c2', { pin: true }))
    release!()
    await world.clock.advance(5_000)
    expect(copiesOf('a')).toEqual(['c1:failed', 'c2:active'])
  })

  test('is added to the same move if that is running, and holds for copies', async () => {
    const { world, fleet, run, create } = await startFleet({ clusters: 3 })
    await create('a', 'c1')
    world.startsAgents = false
    world.killAgents('c2')
    await run(fleet.move('a', 'c2', { wait: false }))
    await run(fleet.move('a', 'c2', { pin: true, wait: false }))
    world.startsAgents = true
    await run(fleet.move('a', 'c2'))
    for (const name of ['a', 'b', 'c', 'd', 'e']) {
      await run(fleet.copyDatabase('a', name, { ifNotExists: true }))
      expect(await run(fleet.locate(name))).toMatchObject({ cluster: 'c2', isPinned: true })
    }
  })
})

test('a move can be cancelled by another client', async () => {
  const { world, fleet, run, create, copiesOf } = await startFleet()
  await create('a', 'c1')
  world.startsAgents = false
  world.killAgents('c2')
  await run(fleet.move('a', 'c2', { wait: false }))
  await run((await world.connect()).cancelMove('a'))
  expect(copiesOf('a')).toEqual(['c1:active'])
})

test('a purge erases a dropped database from all clusters, also from the one that it has left', async () => {
  const { world, fleet, run, codeOf, create } = await startFleet({ clusters: 3 })
  const markers = createMarkers(5)
  await create('a', 'c2')
  await run(fleet.database('a').execute('insert into t values (?)', [markers.join()]))
  await run(fleet.move('a', 'c3'))
  await run(fleet.dropDatabase('a'))
  const found = () =>
    [...world.clusters.values()].map(
      ({ machines }) => findOnDisk(machines[0]!.disk, markers).length > 0,
    )
  expect(found()).toEqual([false, true, true])
  expect(await codeOf(fleet.purge({ timeoutMs: 5_000 }))).toBe('PARTIALLY_APPLIED')
  world.skipAgentTime(61_000)
  const members = await run(clusterOf(fleet).purge())
  expect(members.map(({ cluster, state }) => `${cluster} ${state}`)).toEqual([
    'c1 purged',
    'c2 purged',
    'c3 purged',
  ])
  expect(found()).toEqual([false, false, false])
  const direct = await world.home.connect()
  expect(
    await codeOf(
      clusterOf(direct)
        .purge()
        .finally(() => direct.close()),
    ),
  ).toBe('FLEET_REQUIRED')
})

test('migrateAll waits for a copy of the template that another cluster is making', async () => {
  const { world, fleet, run, create, copiesOf } = await startFleet()
  await create('template', 'c1')
  const slow = await run(world.connecting({}, 'slow'))
  const copying = slow.copyDatabase('template', 'tenant', { cluster: 'c2' })
  await world.until(() => copiesOf('tenant').includes('c2:created'), 'complete copy')
  world.network.freeze('slow')
  world.clock.setTimer(2_000, () => world.network.thaw('slow'))
  const [{ migrated }] = await run(
    Promise.all([
      migrateAll(fleet, MIGRATIONS, { databases: () => true, baseline: 'none' }),
      copying,
    ]),
  )
  expect(migrated.map(({ database }) => database)).toEqual(['main', 'template', 'tenant'])
})

test('a service can take the steps of its start while the home is down', async () => {
  const { world, fleet, run, codeOf, create } = await startFleet()
  await create('template', 'c2')
  await create('tenant', 'c2')
  await run(fleet.databases())
  world.home.crash(0)
  const late = await world.connect({ timeoutMs: 3_000 })
  await run(late.createDatabase('template', { ifNotExists: true }))
  await run(late.copyDatabase('template', 'tenant', { ifNotExists: true }))
  expect(await codeOf(late.createDatabase('template'))).toBe('DATABASE_EXISTS')
  expect(await codeOf(late.createDatabase('new', { ifNotExists: true }))).toBe('TIMEOUT')
  expect(
    await run(migrateAll(late, MIGRATIONS, { databases: () => true, baseline: 'none' })),
  ).toMatchObject({
    migrated: [{ database: 'template' }, { database: 'tenant' }],
    failed: [{ database: 'c1/*' }],
  })
})

test('a cluster whose disk is full bootstraps a fleet, and is relieved by it', async () => {
  const home = await InlineCluster.start({ seed: 1, nodes: 1 })
  const client = await home.connect()
  await home.run(client.execute('create table t as select 1 v'))
  await home.run(client.setSizeLimit(4 * 4096))
  home.machines[0]!.disk.freeBytes = 1 << 20
  await home.clock.advance(12_000)
  const world = new InlineFleet(home, { seed: 1, nodes: 1 })
  await world.addCluster()
  const { fleet, run, codeOf, copiesOf } = await useFleet(world)
  expect(
    await codeOf(client.execute('insert into t values (2)').finally(() => client.close())),
  ).toBe('DISK_LOW')
  await world.until(() => copiesOf('main').includes('c2:active'), 'move of the balancer')
  await run(fleet.execute('insert into t values (2)'))
  // The directory outgrows the size limit of the tenants.
  await run(
    Promise.all(
      Array.from({ length: 200 }, (_, i) => fleet.createDatabase(`${i}`.padStart(60, 'x'))),
    ),
  )
})

test(
  'a cluster with the maximum of databases bootstraps a fleet, and is relieved by it',
  { tags: ['nightly'] },
  async () => {
    const home = await InlineCluster.start({ seed: 1, nodes: 1 })
    const client = await home.connect()
    for (let i = 1; i < DATABASES_MAX; i += 101) {
      const names = Array.from({ length: Math.min(101, DATABASES_MAX - i) }, (_, k) => `t${i + k}`)
      await home.run(Promise.all(names.map((name) => client.createDatabase(name))))
    }
    await home.run(client.close())
    const world = new InlineFleet(home, { seed: 1, nodes: 1 })
    await world.addCluster()
    const { fleet, run } = await useFleet(world)
    await run(fleet.setPolicy({ balance: 'off' }))
    await run(fleet.createDatabase('new'))
    await run(fleet.move('t9999', 'c2'))
    expect(await run(fleet.locate('new'))).toMatchObject({ cluster: 'c2' })
  },
)

test('the last cluster of a fleet becomes a plain one, and keeps the cursors of its feeds', async () => {
  const { world, fleet, run, codeOf, create } = await startFleet()
  await create('a', 'c2')
  await run(enableChanges(fleet.database('a')))
  const read = async (db: Parameters<typeof changes>[0], after: string) => {
    const batches = []
    for await (const batch of changes(db, { after, follow: false })) batches.push(batch)
    return batches
  }
  await run(fleet.database('a').execute('insert into t values (1)'))
  const { cursor } = (await run(read(fleet.database('a'), 'snapshot'))).at(-1)!
  expect(await codeOf(fleet.dissolve())).toBe('INVALID_ARGUMENT')
  await run(fleet.drain('c2'), 300_000)
  world.cluster('c2').crash(0)
  // An agent, which only a node with the option `fleet` runs, bootstraps the fleet again.
  expect(await codeOf(fleet.dissolve())).toBe('INVALID_ARGUMENT')
  world.startsAgents = false
  world.killAgents('c1')
  await run(fleet.dissolve())
  await (
    await prepareRestore(world.home)
  )()
  expect(world.home.node(0).server.replica.state.fleet).toBeUndefined()
  const client = await world.home.connect()
  await run(client.createDatabase('b'))
  await run(client.database('a').execute('insert into t values (2)'))
  expect((await run(read(client.database('a'), cursor))).flatMap((it) => it.changes)).toHaveLength(
    1,
  )
  expect((await run(client.databases())).map(({ name }) => name)).toEqual(['main', 'a', 'b'])
  await run(client.close())
})

test('a failed import leaves no new database behind, and keeps one that existed', async () => {
  const { fleet, run, codeOf } = await startFleet()
  await run(fleet.createDatabase('old'))
  for (const name of ['old', 'new'])
    expect(await codeOf(fleet.importDatabase(name, new Uint8Array(4096)))).not.toBe('ok')
  expect((await run(fleet.databases())).map(({ name }) => name)).toEqual(['main', 'old'])
})
