import { Coverage } from '../coverage.ts'
import { describe } from '../full/cluster/machines.ts'
import type { Layer } from '../layer.ts'
import { Trace } from '../trace.ts'
import { FLEET_FAULTS } from './fleet-faults.ts'
import { runFleet } from './run.ts'

const COUNTERS = [
  ...FLEET_FAULTS,
  'arriving becomes failed',
  'calm seed',
  'copying becomes created',
  'DATABASE_MOVED lost',
  'drain',
  'drop during a move',
  'frozen becomes active',
  'local read',
  'mirror read',
  'move of the balancer',
  'pages held back',
  'recovery from an old log',
  'recovery from the best log',
  'revocation',
  'revocation incomplete',
  'sealed becomes active',
  'sealed becomes arriving',
  'tenant',
]

export const fleetLayer: Layer = {
  name: 'fleet',
  coverage: [
    { seeds: 100, counters: COUNTERS },
    { seeds: 500, counters: ['follower missed a move and its return'] },
  ],
  floors: { 'sealed becomes active': 2, 'transaction committed': 5 },
  seedLimitMs: 120_000,
  async run(seed, write) {
    const trace = new Trace(write)
    const coverage = new Coverage()
    const failure = await runFleet(seed, trace, coverage).then(() => undefined, describe)
    return { seed, failure, hash: trace.hash, counts: coverage.toRecord() }
  },
}
