import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { test } from 'vitest'
import { acknowledgeMore, expectExactlyOnce } from '../../support/crash-workload.ts'
import { InsertLoad } from '../../support/insert-load.ts'
import { scaled } from '../../support/scale.mjs'

const LEADER_KILLS = scaled(3, { nightly: 20 })
/** For each round. Starting three nodes takes long on a busy machine. */
const ROUND_TIMEOUT_MS = 60_000

test(
  `after ${LEADER_KILLS} killed leaders, the table has exactly the acknowledged inserts`,
  async () => {
    await using cluster = await ProcessCluster.start()
    const client = await cluster.connect()
    const load = await InsertLoad.start(client, 8)
    for (let round = 0; round < LEADER_KILLS; round++) {
      await acknowledgeMore(load, 50)
      const leader = await cluster.leader(client)
      await cluster.nodes[leader]!.kill()
      await acknowledgeMore(load, 50)
      await cluster.startNode(leader)
    }
    await expectExactlyOnce(cluster, load, client)
  },
  (LEADER_KILLS + 5) * ROUND_TIMEOUT_MS,
)
