import { randomInteger, type SeededRandom } from '@quorumlite/runtime'
import { clusterOf } from '@quorumlite/cluster'
import type { Client } from '@quorumlite/client'
import type { InlineCluster } from './inline-cluster.ts'

/** Makes the leader lose its leadership. Resolves when the fault is over and another node leads. */
export type LeaderFault = (
  cluster: InlineCluster,
  leader: number,
  random: SeededRandom,
  client: Client,
) => Promise<void>

export const LEADER_FAULTS: readonly { readonly name: string; readonly inject: LeaderFault }[] = [
  {
    name: 'kill',
    inject: async (cluster, leader) => {
      cluster.crash(leader)
      await waitForNewLeader(cluster, leader)
      await cluster.startNode(leader)
    },
  },
  {
    name: 'power loss',
    inject: async (cluster, leader) => {
      cluster.crash(leader, 'any')
      await waitForNewLeader(cluster, leader)
      await cluster.startNode(leader)
    },
  },
  {
    name: 'partition',
    inject: async (cluster, leader) => {
      isolate(cluster, leader, 'both')
      await waitForNewLeader(cluster, leader)
      cluster.network.heal()
    },
  },
  {
    name: 'one-way partition',
    inject: async (cluster, leader) => {
      isolate(cluster, leader, 'in')
      await waitForNewLeader(cluster, leader)
      cluster.network.heal()
    },
  },
  {
    name: 'pause',
    inject: async (cluster, leader) => {
      const { peerId } = cluster.machines[leader]!
      cluster.network.freeze(peerId)
      await waitForNewLeader(cluster, leader)
      cluster.network.thaw(peerId)
    },
  },
  {
    name: 'reset',
    inject: async (cluster, leader, random) => {
      const others = [...cluster.machines.keys()].filter((i) => i !== leader)
      for (const i of others) {
        cluster.network.resetConnections(
          cluster.machines[leader]!.peerId,
          cluster.machines[i]!.peerId,
        )
      }
      await cluster.clock.advance(randomInteger(random, 0, 50))
    },
  },
  {
    name: 'transfer',
    inject: async (cluster, _leader, _random, client) => {
      // The transfer may fail, for example if the leader has changed meanwhile. The load must not
      // be affected.
      await cluster.run(
        clusterOf(client)
          .transferLeadership()
          .catch(() => undefined),
      )
    },
  },
]

function isolate(cluster: InlineCluster, i: number, way: 'in' | 'both'): void {
  const { peerId } = cluster.machines[i]!
  for (const other of cluster.machines) {
    cluster.network.partition(other.peerId, peerId)
    if (way === 'both') cluster.network.partition(peerId, other.peerId)
  }
}

async function waitForNewLeader(cluster: InlineCluster, before: number): Promise<void> {
  const found = (): boolean =>
    cluster.running().some((i) => i !== before && cluster.node(i).server.replica.writes.isOpen)
  await cluster.until(found, 'another leader')
}
