import { decodeRows, NO_PARAMETERS, stateOf } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { startFleet } from './start-fleet.ts'

const COUNT = { sql: 'select count(*) from t', parameters: NO_PARAMETERS }

test('a follower that has stored a release does not read the old copy under its lease', async () => {
  const { world, fleet, run, create, copiesOf } = await startFleet({
    optionsOf: (name) => ({ nodes: name === 'c1' ? 3 : 1, node: { readLeases: true } }),
  })
  await create('a', 'c1')
  const { home } = world
  // A write that asked the source first would wait there until the lease has ended.
  const target = await world.cluster('c2').connect()
  const leader = home.leader()!
  const follower = (leader + 1) % 3
  const { reader } = await home.node(follower).openLocalDatabases()
  const countLocally = async (): Promise<unknown> => {
    const answer = await reader.query('a', COUNT, 'linearizable')
    const rows = typeof answer === 'string' ? answer : answer.rows
    if (typeof rows === 'string') return undefined
    return decodeRows(rows.cells, rows.rowCount, rows.columns)[0]![0]
  }
  // The first reads get the calling thread a lease, after which it answers synchronously. The
  // node's status is no proof of that, because the replica worker's own reads also take a lease.
  while (reader.query('a', COUNT, 'linearizable') instanceof Promise) await world.clock.advance(50)
  expect(await run(countLocally())).toBe(0)

  const moving = fleet.move('a', 'c2')
  const copyAt = (machine: number): string =>
    stateOf(home.node(machine).server.replica.state.databases.copiesOf('a')[0]!)
  await world.until(() => copyAt(leader) === 'released', 'the release')
  world.network.partition(home.machines[leader]!.peerId, home.machines[follower]!.peerId)
  await world.until(() => copiesOf('a').includes('c2:active'), 'the activation')
  await run(target.database('a').execute('insert into t values (1)'))
  expect(copyAt(follower)).toBe('frozen')
  expect(await run(countLocally())).toBeUndefined()
  world.network.heal()
  await run(Promise.all([moving, target.close()]))
})
