import type { ConnectOptions } from '@quorumlite/client'
import { createSecretFile } from '@quorumlite/transport'
import { freeAddresses } from 'quorumlite'
import { connectFleet, type Fleet } from 'quorumlite/fleet'
import { ProcessCluster, type StartOptions } from './process-cluster.ts'
import { until } from './wait.ts'

const CLUSTER_SIZE = 3

/**
 * A fleet of real processes on loopback, for benchmarks, tests and the demo. Each three `nodes` form
 * a cluster: `c1`, `c2` and so on.
 */
export class ProcessFleet extends ProcessCluster {
  override peersFlag: ProcessCluster['peersFlag'] = '--fleet-peers'

  /** Chooses the secret. The fleet has no process until `grow` is called. */
  static async create(): Promise<ProcessFleet> {
    const fleet = new ProcessFleet([])
    await createSecretFile(fleet.secretFile)
    return fleet
  }

  get clusterNames(): string[] {
    return Array.from({ length: this.peers.length / CLUSTER_SIZE }, (_, i) => `c${i + 1}`)
  }

  /** Returns the indexes in `nodes` of the processes of a cluster. */
  indexesOf(cluster: string): number[] {
    const first = this.clusterNames.indexOf(cluster) * CLUSTER_SIZE
    return Array.from({ length: CLUSTER_SIZE }, (_, i) => first + i)
  }

  /** Appends addresses to the list, and starts their processes. The others keep running. */
  async grow(clusters = 1, options: StartOptions = {}): Promise<void> {
    const first = this.peers.length
    const size = first + clusters * CLUSTER_SIZE
    // The address of a killed process is free, too.
    while (this.peers.length < size)
      this.peers = [...new Set([...this.peers, ...(await freeAddresses(1))])]
    const starts = this.peers.slice(first).map((_, i) => {
      this.startOptions[first + i] = options
      return this.startNode(first + i)
    })
    await Promise.all(starts)
  }

  /** Resolves with a client of the fleet when all its clusters have joined. */
  override async connect(options: Partial<ConnectOptions> = {}): Promise<Fleet> {
    const fleet = await this.openClient(connectFleet, options)
    await this.untilJoined(fleet)
    return fleet
  }

  /** Waits until all clusters have joined the fleet. */
  async untilJoined(fleet: Fleet): Promise<void> {
    const haveJoined = async (): Promise<boolean> => {
      const { clusters } = await fleet.overview()
      const joined = clusters.filter(({ state }) => state !== 'joining' && state !== 'unconfirmed')
      return joined.length === this.clusterNames.length
    }
    await until(haveJoined, 'all clusters to join the fleet')
  }

  /** Returns the index in `nodes` of the leader of a cluster. */
  async leaderOf(fleet: Fleet, cluster: string): Promise<number> {
    const leaderId = await (await fleet.cluster(cluster)).waitForLeader()
    return this.indexesOf(cluster).find((i) => this.nodes[i]!.ready.nodeId === leaderId)!
  }
}
