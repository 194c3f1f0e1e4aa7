import type { RawNode } from '@quorumlite/raft'
import { expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'

/**
 * A vote takes longer to become durable than the remaining nodes take to try the dead leader again.
 */
const DISK_STEP_MS = 60
const SEEDS = 6

test('nodes with slow disks do not interrupt each other’s elections', async () => {
  const terms: number[] = []
  for (let seed = 1; seed <= SEEDS; seed++) {
    const cluster = await InlineCluster.start({ seed, diskDelayMs: () => DISK_STEP_MS })
    const coreOf = (i: number): RawNode => cluster.node(i).server.replica.raft
    const knowsAll = (i: number): boolean => coreOf(i).status().confState.voters.length === 3
    await cluster.until(
      () => cluster.running().every(knowsAll),
      'configuration that all nodes know',
    )
    const dead = await cluster.awaitLeader()
    const { term } = coreOf(dead)
    cluster.crash(dead)
    const next = await cluster.awaitLeader()
    terms.push(coreOf(next).term - term)
    await cluster.close()
  }
  expect(Math.max(...terms)).toBeLessThanOrEqual(3)
})
