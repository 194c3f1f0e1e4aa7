// Runs one seed of the core layer: a cluster of Raft nodes under random faults, then without faults, when it has to recover.

import { Coverage } from '../coverage.ts'
import type { Layer, SeedResult } from '../layer.ts'
import { SeededRandom } from '../random.ts'
import { Trace } from '../trace.ts'
import { Clients } from './clients.ts'
import { DiskRollbacks } from './disk-rollbacks.ts'
import { injectFault } from './faults.ts'
import { checkRecovery } from './recovery-check.ts'
import { MembershipChanges } from './membership-changes.ts'
import { PARTITIONS } from './network.ts'
import { drawPlan, drawRollbackPlan } from './plan.ts'
import { ACCEPTED_COUNTERS, SimulatedCluster } from './simulated-cluster.ts'

/** Number of events before the faults end. */
const STEPS = 5_000

export interface CoreRun {
  readonly cluster: SimulatedCluster
  readonly membership: MembershipChanges
}

/** Throws the first violation. */
function runCore(seed: number, draw: typeof drawPlan, trace: Trace): Coverage {
  const coverage = new Coverage()
  const random = new SeededRandom(seed)
  const plan = draw(random)
  const cluster = new SimulatedCluster(plan, random, trace, coverage)
  cluster.log(`plan ${JSON.stringify({ ...plan, faults: [...new Set(plan.faults)] })}`)
  const run: CoreRun = { cluster, membership: new MembershipChanges(cluster) }
  const clients = new Clients(cluster)
  clients.begin()
  if (plan.faults.length > 0) {
    repeat(cluster, plan.faultMs, () => injectFault(run))
  }
  if (plan.restoresDisks) {
    const rollbacks = new DiskRollbacks(cluster, run.membership)
    repeat(cluster, 300, () => rollbacks.takeImage(cluster.machine(random.pick(cluster.ids))))
    repeat(cluster, 2_000, () => rollbacks.restore(cluster.machine(random.pick(cluster.ids))))
  }
  while (cluster.steps < STEPS) {
    cluster.step()
  }
  checkRecovery(run, clients)
  const { committedCount, electedTerms } = cluster.invariants
  coverage.count('entry committed', committedCount)
  coverage.count('term with a leader', electedTerms)
  coverage.count('event', cluster.steps)
  return coverage
}

/** Repeats at random intervals with the mean `meanMs`, until the faults end. */
function repeat(cluster: SimulatedCluster, meanMs: number, act: () => void): void {
  cluster.call(cluster.random.next() * 2 * meanMs, () => {
    if (cluster.isHealed) {
      return
    }
    act()
    repeat(cluster, meanMs, act)
  })
}

const CORE_COUNTERS: readonly string[] = [
  ...ACCEPTED_COUNTERS,
  ...PARTITIONS.map((kind) => `partition ${kind}`),
  'append from further back',
  'campaign notPromotable',
  'campaign started',
  'compaction',
  'crash',
  'crash keeps a write',
  'crash loses a write',
  'crash of all',
  'entry committed',
  'joint change accepted',
  'leader forgotten',
  'message delayed',
  'message ignored',
  'message leaderAlive',
  'message lost',
  'message repeated',
  'message unknownPeer',
  'pause',
  'power cut before healing',
  'proposal accepted',
  'read confirmed',
  'read dropped',
  'refused CONF_CHANGE_REFUSED',
  'refused NOT_LEADER',
  'refused PROPOSAL_DROPPED',
  'simple change accepted',
  'slow disk',
  'snapshot installed',
  'snapshot unavailable',
  'term with a leader',
  'transfer started',
  'wipe',
]

export const coreLayer: Layer = {
  name: 'core',
  coverage: [{ seeds: 100, counters: CORE_COUNTERS }],
  floors: { event: 2_000 },
  seedLimitMs: 30_000,
  run: (seed, write) => runSeed(seed, drawPlan, new Trace(write)),
}

export const coreRollbackLayer: Layer = {
  ...coreLayer,
  name: 'core-rollback',
  coverage: [
    { seeds: 100, counters: ['disk restored', 'joint change accepted', 'snapshot installed'] },
  ],
  run: (seed, write) => runSeed(seed, drawRollbackPlan, new Trace(write)),
}

function runSeed(seed: number, draw: typeof drawPlan, trace: Trace): Promise<SeedResult> {
  let failure: string | undefined
  let counts: Record<string, number> = {}
  try {
    counts = runCore(seed, draw, trace).toRecord()
  } catch (error) {
    failure = error instanceof Error ? (error.stack ?? error.message) : String(error)
  }
  return Promise.resolve({ seed, failure, hash: trace.hash, counts })
}
