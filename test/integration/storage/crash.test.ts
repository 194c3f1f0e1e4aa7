import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { createSeededRandom } from '@quorumlite/runtime'
import { test } from 'vitest'
import { acknowledgeMore, crashSome, expectExactlyOnce } from '../../support/crash-workload.ts'
import { InsertLoad } from '../../support/insert-load.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'

// A seed repeats the choice of nodes, not the timing.
const ROUNDS = scaled(3, { nightly: 100 })
/** For each round. Starting three nodes takes long on a busy machine. */
const ROUND_TIMEOUT_MS = 60_000

test(
  `${ROUNDS} rounds of SIGKILL to one, two or all three nodes lose and duplicate nothing`,
  async () => {
    const random = createSeededRandom(SEED)
    await using cluster = await ProcessCluster.start()
    const client = await cluster.connect()
    const load = await InsertLoad.start(client, 8)
    for (let round = 0; round < ROUNDS; round++) {
      await acknowledgeMore(load, 20)
      await crashSome(cluster, random)
    }
    await acknowledgeMore(load, 20)
    await expectExactlyOnce(cluster, load, client)
  },
  (ROUNDS + 5) * ROUND_TIMEOUT_MS,
)
