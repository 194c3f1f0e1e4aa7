import type { Client } from '@quorumlite/client'
import { expect } from 'vitest'
import type { InlineCluster, InlineClusterOptions } from '../../support/inline-cluster.ts'
import { auditInserts, InsertLoad } from '../../support/insert-load.ts'

/** Slow disks keep the number of writes in a virtual second small. */
export const SLOW_DISKS: InlineClusterOptions = { seed: 24, diskDelayMs: () => 40 }

/** Runs `change` during continuous inserts, none of which may fail, be lost, or run twice. */
export async function underWrites(
  cluster: InlineCluster,
  client: Client,
  change: () => Promise<void>,
): Promise<void> {
  const load = await cluster.run(InsertLoad.start(client, 3))
  await change()
  const count = load.acknowledgedCount
  await cluster.until(() => load.acknowledgedCount > count + 6, 'further writes')
  const outcome = await cluster.run(load.stop())
  expect(outcome.rejected).toEqual([])
  expect(await cluster.run(auditInserts(client, outcome))).toEqual({
    lost: [],
    doubled: [],
    surplus: [],
  })
  expect(cluster.failures).toEqual([])
}

/** Resolves when all running nodes have applied a new write. */
export async function replicate(cluster: InlineCluster, client: Client): Promise<void> {
  await cluster.run(client.execute('create table if not exists probe (a)'))
  const { index } = client.position!
  const hasApplied = (i: number): boolean =>
    cluster.node(i).server.replica.state.appliedIndex >= index
  await cluster.until(() => cluster.running().every(hasApplied), 'write on all nodes')
}
