import type { Client } from '@quorumlite/client'
import type { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { until } from '@quorumlite/harness/wait'
import { randomInteger, type SeededRandom } from '@quorumlite/runtime'
import { expect } from 'vitest'
import { auditInserts, type InsertLoad } from './insert-load.ts'

/** Kills one, two or all three nodes, and starts them again. */
export async function crashSome(cluster: ProcessCluster, random: SeededRandom): Promise<void> {
  const victims = choose(random, randomInteger(random, 1, 3))
  await Promise.all(victims.map((i) => cluster.nodes[i]!.kill()))
  await Promise.all(victims.map((i) => cluster.startNode(i)))
}

export async function acknowledgeMore(load: InsertLoad, more: number): Promise<void> {
  const goal = load.acknowledgedCount + more
  await until(() => load.acknowledgedCount >= goal, 'progress of the load')
}

export async function expectExactlyOnce(
  cluster: ProcessCluster,
  load: InsertLoad,
  client: Client,
): Promise<void> {
  const outcome = await load.stop()
  expect(outcome.rejected).toEqual([])
  expect(await auditInserts(client, outcome)).toEqual({ lost: [], doubled: [], surplus: [] })
  const checksums = await cluster.checksums(client)
  expect(new Set(checksums).size).toBe(1)
  for (const node of cluster.nodes) {
    const [row] = await client.query('pragma integrity_check', undefined, {
      values: true,
      readFrom: node.ready.nodeId,
    })
    expect(row).toEqual(['ok'])
  }
}

function choose(random: SeededRandom, count: number): number[] {
  const left = [0, 1, 2]
  return Array.from({ length: count }, () => {
    const [chosen] = left.splice(randomInteger(random, 0, left.length - 1), 1)
    return chosen!
  })
}
