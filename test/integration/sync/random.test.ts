// The random test in virtual time, where requests reach `handler.fetch` without a socket.
// random-http.test.ts runs it with real processes.

import { sleep } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { InlineFleet } from '../../support/inline-fleet.ts'
import { scaled } from '../../support/scale.mjs'
import { seeds } from '../../support/seed.ts'
import { runRandomSync, type SyncWorld } from './random/random-sync.ts'

const SEEDS = seeds(scaled(1, { nightly: 10 }))
/** How often each fault happens in a cluster. */
const ROUNDS = scaled(1, { nightly: 2 })
const LIMIT_MS = 600_000

const serve: SyncWorld['serve'] = (handler) =>
  Promise.resolve((url, init) => handler.fetch(new Request(url, init)))

/** Cuts the power of the leader, and starts it again when another one leads. */
async function killLeader(cluster: InlineCluster): Promise<void> {
  const awaitLeader = async (): Promise<number> => {
    while (cluster.leader() === undefined) await sleep(cluster.clock, 20)
    return cluster.leader()!
  }
  const leader = await awaitLeader()
  cluster.crash(leader, 'any')
  await awaitLeader()
  await cluster.launchNode(leader)
  while (!cluster.machines[leader]!.node) await sleep(cluster.clock, 20)
}

test.for(SEEDS)('devices of a cluster converge, with each mutation once: seed %i', async (seed) => {
  const cluster = await InlineCluster.start({ seed })
  const clients = [await cluster.connect(), await cluster.connect()]
  await cluster.run(clients[0]!.createDatabase('ledger'))
  const faults = { 'killed leader': () => killLeader(cluster) }
  const world = { clock: cluster.clock, clients, faults, serve }
  const events = [
    'doubled request',
    'killed device',
    'restored backup',
    'changed login',
    'broken link',
  ]
  const counts = await cluster.run(runRandomSync(world, seed, ROUNDS, events), LIMIT_MS)
  expect(counts['killed leader']).toBe(ROUNDS)
  for (const it of ['applied', 'rejected', 'sight with pending'])
    expect(counts[it], it).toBeGreaterThan(ROUNDS)
  await cluster.run(Promise.all(clients.map((it) => it.close())))
  await cluster.close()
  expect(cluster.failures).toEqual([])
})

test.for(SEEDS)(
  'devices converge while their database moves in a fleet: seed %i',
  { tags: ['nightly'] },
  async (seed) => {
    const fleet = await InlineFleet.start({ seed })
    const clients = [await fleet.connect(), await fleet.connect()]
    await fleet.run(clients[0]!.createDatabase('ledger', { cluster: 'c1' }))
    let place = 'c1'
    const move = (): Promise<unknown> =>
      clients[0]!.move('ledger', (place = place === 'c1' ? 'c2' : 'c1'))
    const faults = {
      move,
      'move with a killed leader': () => Promise.all([move(), killLeader(fleet.cluster(place))]),
    }
    const world = { clock: fleet.clock, clients, faults, serve }
    const counts = await fleet.run(runRandomSync(world, seed, 1), LIMIT_MS)
    expect(counts['applied']).toBeGreaterThan(4)
    await fleet.close()
    expect(fleet.failures).toEqual([])
  },
)
