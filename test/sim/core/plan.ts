// Draws the faults and options of one seed. Every seed has another subset of the faults, because a fault that is always present can hide
// bugs that occur without it (Groce et al., "Swarm Testing").

import type { SeededRandom } from '../random.ts'
import type { NodeOptions } from './simulated-node.ts'

export const FAULTS = [
  'campaign',
  'compact',
  'crash',
  'crash all',
  'forget leader',
  'membership',
  'partition',
  'pause',
  'slow disk',
  'snapshot unavailable',
  'transfer',
  'wipe',
] as const
export type Fault = (typeof FAULTS)[number]

/** Relative frequency of each fault, if the seed has it. */
const WEIGHTS: Readonly<Record<Fault, number>> = {
  campaign: 4,
  compact: 4,
  crash: 4,
  'crash all': 1,
  'forget leader': 1,
  membership: 8,
  partition: 4,
  pause: 2,
  'slow disk': 1,
  'snapshot unavailable': 1,
  transfer: 4,
  wipe: 1,
}

/** Times are virtual, in milliseconds. */
export interface CorePlan {
  readonly voters: number
  /** Nodes that run and are not members at first. */
  readonly spares: number
  readonly tickMs: number
  readonly electionTicks: number
  readonly heartbeatTicks: number
  /** Largest deviation of a node's clock rate from 1. */
  readonly drift: number
  readonly lossRate: number
  readonly repeatRate: number
  /** Share of appends that are extended with earlier entries. */
  readonly rewindRate: number
  readonly delayMs: number
  /** Share of messages that are delayed for up to `tailMs`. */
  readonly tailRate: number
  readonly tailMs: number
  readonly writeMs: number
  readonly applyMs: number
  /** The state machine is in memory: a restarted node replays its log from the last snapshot. */
  readonly losesState: boolean
  readonly preVote: boolean
  readonly checkQuorum: boolean
  /** Nodes differ in options that should be the same on all. */
  readonly isMixed: boolean
  readonly proposalMs: number
  /** Most proposals that are sent together. */
  readonly burst: number
  readonly readMs: number
  readonly faultMs: number
  readonly faults: readonly Fault[]
  /** Disks are restored to earlier points, in addition to the faults. */
  readonly restoresDisks: boolean
  readonly probationTicks: number
}

export function drawPlan(random: SeededRandom): CorePlan {
  const electionTicks = random.pick([4, 5, 10])
  const chosen = random.some(FAULTS, random.pick([0.3, 0.6]))
  return {
    voters: random.pick([1, 2, 3, 3, 3, 3, 4, 5, 5, 7]),
    spares: random.below(3),
    tickMs: random.pick([100, 300]),
    electionTicks,
    heartbeatTicks: random.pick([1, 1, 2]),
    drift: random.pick([0, 0.05, 0.4]),
    lossRate: random.pick([0, 0.02, 0.2]),
    repeatRate: random.pick([0, 0.05, 0.3]),
    rewindRate: random.pick([0, 0, 0.05]),
    delayMs: random.pick([2, 30, 150]),
    tailRate: random.pick([0, 0.05, 0.2]),
    tailMs: random.pick([300, 3_000]),
    writeMs: random.pick([1, 20, 200]),
    applyMs: random.pick([0, 5, 200]),
    losesState: random.chance(0.5),
    preVote: random.chance(0.65),
    checkQuorum: random.chance(0.8),
    isMixed: random.chance(0.15),
    proposalMs: random.pick([50, 200, 800]),
    burst: random.pick([3, 3, 12]),
    readMs: random.pick([50, 300]),
    faultMs: random.pick([300, 1_000, 4_000]),
    faults: chosen.flatMap((each) => Array.from({ length: WEIGHTS[each] }, () => each)),
    restoresDisks: false,
    probationTicks: 0,
  }
}

/** The same faults with three or five voters, but disks are restored instead of being lost. */
export function drawRollbackPlan(random: SeededRandom): CorePlan {
  const plan = drawPlan(random)
  return {
    ...plan,
    voters: random.pick([3, 5]),
    faults: plan.faults.filter((fault) => fault !== 'wipe'),
    restoresDisks: true,
    probationTicks: random.pick([0, 4]) * plan.electionTicks,
  }
}

/** Draws the options of one node. Options that have to be the same on all nodes are taken from the plan. */
export function drawOptions(plan: CorePlan, random: SeededRandom): NodeOptions {
  return {
    random: random.next,
    electionTicks: plan.electionTicks,
    heartbeatTicks: plan.heartbeatTicks,
    probationTicks: plan.probationTicks,
    preVote: plan.isMixed ? random.chance(0.5) : plan.preVote,
    checkQuorum: plan.isMixed ? random.chance(0.5) : plan.checkQuorum,
    maxBytesPerMessage: random.pick([0, 60, 200, 1 << 20]),
    maxInflightMessages: random.pick([1, 3, 256]),
    maxCommittedBytesPerReady: random.pick([0, 100, 1 << 20]),
    maxAppendsInFlight: random.pick([1, 1, 2, Number.MAX_SAFE_INTEGER]),
    maxUncommittedBytes: random.pick([20, 200, 1 << 20]),
    deferCommits: random.chance(0.5),
    hasDirectReads: () => true,
  }
}
