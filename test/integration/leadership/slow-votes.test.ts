import { expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'

/**
 * A vote needs two syncs in a row, one at the candidate and one at the voter: longer than an
 * election timeout.
 */
const SYNC_MS = 1_200
const SEEDS = 4

test('a leader is elected also if votes take long to become durable', async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    let stepMs = 0.05
    const cluster = await InlineCluster.start({ seed, diskDelayMs: () => stepMs })
    const voters = (i: number): number =>
      cluster.node(i).server.replica.state.confState.voters.length
    await cluster.until(() => cluster.running().every((i) => voters(i) === 3), 'three voters')
    const dead = await cluster.awaitLeader()
    stepMs = SYNC_MS / 2
    cluster.crash(dead)
    await cluster.until(() => cluster.leader() !== undefined, 'a leader', 60_000)
    expect(cluster.leader()).not.toBe(dead)
    await cluster.close()
  }
})
