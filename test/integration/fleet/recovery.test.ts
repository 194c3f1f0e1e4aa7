// Restore and recovery of one cluster, or of all, never yield two active copies of a name.

import type { Database } from '@quorumlite/client'
import type { QuorumliteError } from '@quorumlite/wire'
import { describe, expect, test } from 'vitest'
import { prepareRecovery, prepareRestore, replaceByEmptyNode, type Rewind } from './lose-cluster.ts'
import { startFleet } from './start-fleet.ts'

/** Three clusters, with the database `a` in c2. Those in `large` have three nodes. */
async function setUp(large: readonly string[] = []) {
  const optionsOf = (name: string) => ({ nodes: large.includes(name) ? 3 : 1 })
  const started = await startFleet({ clusters: 3, optionsOf })
  const { world, fleet, run, create } = started
  const insert = (name: string, v: number) =>
    run(fleet.database(name).execute('insert into t values (?)', [v]))
  await create('a', 'c2')
  await insert('a', 1)

  /** The clusters that serve each name, according to their first running node. */
  const owners = (): Map<string, string[]> => {
    const all = new Map<string, string[]>()
    for (const [owner, cluster] of world.clusters) {
      const [machine] = cluster.running()
      const state = machine === undefined ? machine : cluster.node(machine).server.replica.state
      for (const { name } of state?.fleet ? state.databases.list() : [])
        all.set(name, [...(all.get(name) ?? []), owner])
    }
    return all
  }
  const isConfirmed = (): boolean =>
    [...world.clusters.values()].every((cluster) =>
      cluster
        .running()
        .every((i) => cluster.node(i).server.replica.state.fleet?.unconfirmedIndex === 0),
    )
  /** Replaces these clusters, and checks after each event that no name has two owners. */
  const settle = async (...names: string[]): Promise<void> => {
    const operator = await world.connect()
    const replaceAll = async (): Promise<void> => {
      for (const name of names) await operator.replace(name)
    }
    const replacing = replaceAll()
    let [isReplaced, hasFailed] = [false, false]
    replacing.then(
      () => (isReplaced = true),
      () => (hasFailed = true),
    )
    await world.until(() => {
      for (const [name, clusters] of owners())
        if (clusters.length > 1) throw new Error(`${clusters.join(' and ')} serve '${name}'`)
      return hasFailed || (isReplaced && isConfirmed())
    }, 'confirmed fleet')
    await replacing
    await world.awaitConfirmed()
  }
  /** Where a new client finds a database, and its rows. The client from before must get the same. */
  const find = async (name: string): Promise<[string, unknown[]]> => {
    const late = await world.connect()
    const { cluster } = await run(late.locate(name))
    expect(owners().get(name)).toEqual([cluster])
    const values = await run(valuesOf(late.database(name)))
    const again = (error: QuorumliteError): Promise<unknown[]> =>
      error.code === 'TIMELINE_CHANGED' ? valuesOf(fleet.database(name)) : Promise.reject(error)
    expect(await run(valuesOf(fleet.database(name)).catch(again))).toEqual(values)
    return [cluster, values]
  }
  return { ...started, insert, owners, settle, find }
}

async function valuesOf(database: Database): Promise<unknown[]> {
  return (await database.query('select v from t order by rowid')).map(({ v }) => v)
}

describe.each([
  ['recovery', prepareRecovery],
  ['restore', prepareRestore],
])('after a %s', (how, prepare) => {
  const start = async (...victims: string[]) => {
    const started = await setUp(how === 'recovery' ? victims : [])
    const mark = (name: string): Promise<Rewind> => prepare(started.world.cluster(name))
    return { ...started, mark, settle: () => started.settle(...victims) }
  }

  test('a source that has forgotten a move does not serve the database again', async () => {
    const { world, fleet, run, codeOf, insert, mark, owners, settle, find } = await start('c2')
    const rewind = await mark('c2')
    await run(fleet.move('a', 'c3'))
    await insert('a', 2)
    world.cluster('c3').crash(0)
    await rewind()
    // Only the cluster that is down has the later copy.
    const { clusters } = await run(fleet.replace('c2'))
    expect(clusters[1]).toMatchObject({ state: 'unconfirmed' })
    await world.clock.advance(15_000)
    expect(owners().get('a')).toBeUndefined()
    const direct = await world.cluster('c2').connect({ timeoutMs: 1_000 })
    expect(await codeOf(direct.database('a').execute('insert into t values (9)'))).not.toBe('ok')
    await run(direct.close())
    await world.cluster('c3').startNode(0)
    await settle()
    expect(await find('a')).toEqual(['c3', [1, 2]])
    await run(fleet.move('a', 'c2'))
    expect(await find('a')).toEqual(['c2', [1, 2]])
  })

  test('a cluster serves nothing before the controller has compared its copies', async () => {
    const { world, fleet, run, mark, owners } = await start('c2')
    const rewind = await mark('c2')
    await run(fleet.move('a', 'c3'))
    world.startsAgents = false
    for (const name of world.clusters.keys()) world.killAgents(name)
    await rewind()
    expect(owners().get('a')).toEqual(['c3'])
  })

  test('a target that has forgotten a move leaves the database to its source', async () => {
    const { fleet, run, insert, mark, settle, find } = await start('c3')
    const rewind = await mark('c3')
    await insert('a', 2)
    await run(fleet.move('a', 'c3'))
    await insert('a', 3)
    await rewind()
    await settle()
    expect(await find('a')).toEqual(['c2', [1, 2]])
  })

  test('old moves send no client in a circle after the database was dropped', async () => {
    const { world, fleet, run, codeOf, create, mark, settle } = await start('c2')
    // The cluster remembers that `a` has returned to it, but only that `b` has left it.
    await create('b', 'c2')
    await run(fleet.move('b', 'c3'))
    await run(fleet.move('a', 'c3'))
    await run(fleet.move('a', 'c2'))
    const rewind = await mark('c2')
    await run(fleet.move('b', 'c2'))
    await world.clock.advance(2_000)
    await run(fleet.dropDatabase('b'))
    await rewind()
    await settle()
    const late = await world.connect()
    await run(late.dropDatabase('a'))
    const direct = await world.cluster('c2').connect()
    const ask = (name: string) => codeOf(direct.database(name).query('select 1'))
    expect([await ask('a'), await ask('b')]).toEqual(['DATABASE_NOT_FOUND', 'DATABASE_NOT_FOUND'])
    await run(direct.close())
    expect((await run(late.databases())).map(({ name }) => name)).toEqual(['main'])
  })

  test('the home learns of the databases that were created, moved and dropped since', async () => {
    const { world, fleet, run, codeOf, create, insert, mark, settle, find } = await start('c1')
    await create('dropped', 'c3')
    const rewind = await mark('c1')
    await create('b', 'c2')
    await insert('b', 2)
    await run(fleet.move('a', 'c3'))
    await run(fleet.dropDatabase('dropped'))
    await rewind()
    await settle()
    expect([await find('a'), await find('b')]).toEqual([
      ['c3', [1]],
      ['c2', [2]],
    ])
    const late = await world.connect()
    expect(await codeOf(late.createDatabase('b', { cluster: 'c1' }))).toBe('DATABASE_EXISTS')
    expect(await codeOf(late.createDatabase('dropped'))).toBe('ok')
  })

  test('of all clusters, each from another time, the latest copy serves', async () => {
    const { fleet, run, insert, mark, settle, find } = await start('c1', 'c2', 'c3')
    const rewinds = [await mark('c2')]
    await run(fleet.move('a', 'c3'))
    await insert('a', 2)
    rewinds.push(await mark('c3'))
    await run(fleet.move('a', 'c1'))
    await insert('a', 3)
    rewinds.push(await mark('c1'))
    await insert('a', 4)
    for (const rewind of rewinds) await rewind()
    await settle()
    expect(await find('a')).toEqual(['c1', [1, 2, 3]])
  })

  test('a database whose name has got a new one is kept under another name', async () => {
    const { fleet, run, create, insert, mark, owners, settle, find } = await start('c2')
    const rewind = await mark('c2')
    await run(fleet.dropDatabase('a'))
    await create('a', 'c3')
    await insert('a', 2)
    await rewind()
    await settle()
    expect(await find('a')).toEqual(['c3', [2]])
    const kept = [...owners().keys()].find((name) => name.startsWith('a.conflict-'))!
    expect(await find(kept)).toEqual(['c2', [1]])
    expect((await run(fleet.overview())).problems).toEqual([expect.stringContaining(kept)])
  })

  test('without the fleet, a cluster serves its own databases at once', async () => {
    const { world, fleet, run, create, mark } = await start('c1')
    await create('left', 'c1')
    await run(fleet.move('left', 'c3'))
    await run(fleet.move('a', 'c1'))
    const rewind = await mark('c1')
    world.startsAgents = false
    for (const name of ['c2', 'c3']) world.cluster(name).crash(0)
    await rewind({ withoutFleet: true })
    const client = await world.home.connect()
    await run(client.createDatabase('new'))
    expect((await run(client.databases())).map(({ name }) => name)).toEqual(['main', 'a', 'new'])
    expect(await run(valuesOf(client.database('a')))).toEqual([1])
    await run(client.close())
  })
})

test('empty nodes replace a lost cluster, and the names of its databases stay taken', async () => {
  const { world, fleet, run, codeOf, create, insert, settle, find } = await setUp()
  await create('lost', 'c3')
  await run(fleet.move('a', 'c3'))
  await insert('a', 2)
  await replaceByEmptyNode(world.cluster('c3'))
  await settle('c3')
  // The source still has the copy that it has released.
  expect(await find('a')).toEqual(['c2', [1]])
  expect(await codeOf(fleet.database('lost').query('select 1'))).toBe('DATABASE_NOT_FOUND')
  expect(await codeOf(fleet.createDatabase('lost', { ifNotExists: true }))).toBe('DATABASE_EXISTS')
  expect((await run(fleet.overview())).problems).toEqual([
    expect.stringContaining("missing from every cluster: 'lost'."),
  ])
  await run(fleet.dropDatabase('lost'))
  await create('lost', 'c3')
  expect(await find('lost')).toEqual(['c3', []])
})

test('empty nodes replace a lost home, and its directory is rebuilt from the others', async () => {
  const { world, fleet, run, codeOf, settle, find } = await setUp()
  await run(fleet.execute('create table t as select 7 as v'))
  await run(fleet.move('main', 'c3'))
  await replaceByEmptyNode(world.home)
  await settle('c1')
  expect([await find('a'), await find('main')]).toEqual([
    ['c2', [1]],
    ['c3', [7]],
  ])
  expect(await codeOf(fleet.createDatabase('a', { cluster: 'c1' }))).toBe('DATABASE_EXISTS')
  expect(await codeOf(fleet.createDatabase('b', { cluster: 'c1' }))).toBe('ok')
})

test.each(['c1', 'c3'])(
  'a database that was moved to %s and dropped stays dropped after a recovery',
  async (target) => {
    const { world, fleet, run, owners, settle } = await setUp([target])
    await run(fleet.move('a', target))
    await run(fleet.dropDatabase('a'))
    const rewind = await prepareRecovery(world.cluster(target))
    await rewind()
    await settle(target)
    expect(owners().get('a')).toBeUndefined()
  },
)

test('the source of a move keeps its copy until the target has activated its own', async () => {
  const { world, fleet, copiesOf, find } = await setUp()
  fleet.move('a', 'c3').catch(() => undefined)
  await world.until(() => copiesOf('a').includes('c2:released'), 'release')
  world.startsAgents = false
  world.killAgents('c3')
  await world.clock.advance(90_000)
  expect(copiesOf('a')).toEqual(['c2:released', 'c3:sealed'])
  world.startsAgents = true
  await world.until(() => copiesOf('a').includes('c3:active'), 'activation')
  expect(await find('a')).toEqual(['c3', [1]])
})
