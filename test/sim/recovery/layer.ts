import { createEngine } from '@quorumlite/sqlite'
import { Coverage } from '../coverage.ts'
import { describe } from '../full/cluster/machines.ts'
import type { Layer } from '../layer.ts'
import { Trace } from '../trace.ts'
import { RecoveryRun } from './run.ts'

const COUNTERS = [
  'acknowledged writes lost, as announced',
  'client told of its loss',
  'conflict in status',
  'crash during a recovery',
  'ended node refused',
  'first start refused',
  'old member ended',
  'recovered twice',
  'revoked token refused',
  'separate recovery ended',
  'tokens kept',
]

/** For `recover`, which runs outside the nodes. */
const engine = await createEngine()

export const recoveryLayer: Layer = {
  name: 'recovery',
  coverage: [
    { seeds: 100, counters: COUNTERS },
    { seeds: 500, counters: ['needless recovery ended'] },
  ],
  floors: { repaired: 1 },
  seedLimitMs: 120_000,
  async run(seed, write) {
    const trace = new Trace(write)
    const coverage = new Coverage()
    const failure = await new RecoveryRun(seed, engine, trace, coverage)
      .run()
      .then(() => undefined, describe)
    return { seed, failure, hash: trace.hash, counts: coverage.toRecord() }
  },
}
