// Measures one-row inserts into three node processes.

import { clusterOf } from '@quorumlite/cluster'
import type { Client } from '@quorumlite/client'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { runLoad } from './load/load.ts'
import { cpuSeconds } from './cluster/process-usage.ts'
import { CREATE_TABLE } from './load/rows.ts'
import { labelOf, repeated, type Result, type SuiteOptions } from './suite.ts'

export interface InsertLoad {
  readonly callers: number
  readonly connections: number
}

const KEYS_PER_RUN = 100_000_000

export async function measureInserts(
  options: SuiteOptions,
  loads: readonly InsertLoad[],
): Promise<Result[]> {
  await using cluster = await ProcessCluster.start()
  await using client = await cluster.connect()
  await client.execute(CREATE_TABLE)
  let firstKey = 0
  const results: Result[] = []
  for (const load of loads) {
    const measured = await repeated(options, labelOf({ name: 'insert', ...load }), () =>
      measureLoad(cluster, client, load, (firstKey += KEYS_PER_RUN), options),
    )
    results.push(...measured)
  }
  return results
}

/** One repeat of a load, into the table of `CREATE_TABLE`. */
async function measureLoad(
  cluster: ProcessCluster,
  client: Client,
  { callers, connections }: InsertLoad,
  firstKey: number,
  { seconds, warmUpSeconds }: SuiteOptions,
): Promise<Result> {
  let before: Promise<Usage> | undefined
  const settings = {
    addresses: cluster.addresses,
    secretFile: cluster.secretFile,
    callers,
    connections,
    seconds,
    warmUpSeconds,
    firstKey,
  } as const
  const { operations, opsPerSecond, p50Ms, p99Ms, cpuMicrosPerOp } = await runLoad(settings, {
    onBegan: () => {
      before = usageOf(cluster, client)
    },
  })
  const [from, to] = [await before, await usageOf(cluster, client)]
  if (!from) throw new Error('a load begins before it ends')
  const followers = cluster.nodes.length - 1
  return {
    name: 'insert',
    callers,
    connections,
    opsPerSecond,
    p50Ms,
    p99Ms,
    extra: {
      nodesCpuMicrosPerOp: ((to.cpuSeconds - from.cpuSeconds) * 1e6) / operations,
      clientCpuMicrosPerOp: cpuMicrosPerOp,
      followerBytesPerOp: (to.sentBytes - from.sentBytes) / followers / operations,
    },
  }
}

/** Totals of all nodes. */
interface Usage {
  readonly cpuSeconds: number
  /** Bytes of Raft messages that the leader has sent to all followers, including heartbeats. */
  readonly sentBytes: number
}

async function usageOf(cluster: ProcessCluster, client: Client): Promise<Usage> {
  const spent = cluster.nodes.reduce((sum, { ready }) => sum + cpuSeconds(ready.pid), 0)
  const { nodes } = await clusterOf(client).status()
  const peers = nodes.flatMap(({ status }) => (status?.role === 'leader' ? status.peers : []))
  return { cpuSeconds: spent, sentBytes: peers.reduce((sum, peer) => sum + peer.sentBytes, 0) }
}
