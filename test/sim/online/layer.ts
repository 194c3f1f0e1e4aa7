import { loadModule } from '@quorumlite/sqlite'
import { PHASES } from '../../support/write-phases.ts'
import { Coverage } from '../coverage.ts'
import { describe } from '../full/cluster/machines.ts'
import type { Layer } from '../layer.ts'
import { Trace } from '../trace.ts'
import { FAULTS } from './plan.ts'
import { OnlineRun } from './run.ts'

const COMMON_COUNTERS = [
  'draft adopted',
  'draft dropped by a later term',
  'feed checked',
  'long write committed',
  'long write in a transaction',
  'small write by batch',
  'small write by transaction',
]
const RARE_COUNTERS = [
  ...FAULTS.flatMap((fault) => PHASES.map((phase) => `${fault} in ${phase}`)),
  'long write CANCELLED',
  'long write DISK_LOW',

  'long write with a token',
  'pages fetched',
  'retry after a gap',
  'round in a transaction',
  'scratch write refused',
  'small write by concurrent transaction',
  'small write by service',
  'small write by token',
  'snapshot sent',
  'table granted',
]

export const onlineLayer: Layer = {
  name: 'online',
  coverage: [
    { seeds: 100, counters: COMMON_COUNTERS },
    { seeds: 2_000, counters: RARE_COUNTERS },
  ],
  floors: { 'write checked': 1 },
  seedLimitMs: 120_000,
  async run(seed, write) {
    // Compiling SQLite takes real time, so it must not happen while the virtual clock runs.
    await loadModule()
    const trace = new Trace(write)
    const coverage = new Coverage()
    const failure = await new OnlineRun(seed, trace, coverage).run().then(() => undefined, describe)
    return { seed, failure, hash: trace.hash, counts: coverage.toRecord() }
  },
}
