// Draws the configuration of one seed of the fleet layer. Times are virtual.

import type { PlacementState } from '@quorumlite/wire'
import { COARSE_TIMING, drawPlan, type FullPlan } from '../full/plan.ts'
import type { SeededRandom } from '../random.ts'
import { FLEET_FAULTS, type FleetFault } from './fleet-faults.ts'

export interface FleetPlan extends Omit<FullPlan, 'nodes' | 'scenarios'> {
  /** The number of nodes of each cluster, by its name. */
  readonly clusters: ReadonlyMap<string, number>
  /** Without any fault. No call may fail then. */
  readonly isCalm: boolean
  readonly fleetFaults: readonly FleetFault[]
  /** The states of a moving copy at which faults strike. With all, few moves would get far. */
  readonly faultySteps: readonly PlacementState[]
  /** Mean time between two moves. */
  readonly moveMs: number
  readonly isLedgerGlobal: boolean
  readonly drains: boolean
  readonly recovers: boolean
  /** Whether one disk is half full at the end, so that the balancer has something to do. */
  readonly fillsDisk: boolean
}

/** Most of the CPU time of a seed goes to its nodes, so few seeds have many. */
const LAYOUTS = [
  [1, 1],
  [1, 1],
  [1, 1],
  [1, 1, 1],
  [1, 1, 1],
  [3, 1],
  [1, 3],
  [1, 3, 1],
  [3, 3],
]

const FAULTY_STEPS: readonly (readonly PlacementState[])[] = [
  ['arriving', 'copying'],
  ['frozen', 'sealed'],
  ['sealed'],
  ['released'],
  ['sealed', 'released', 'active'],
]

/** One mover sleeps on a sealed copy while another finishes. Other faults mostly disturb that. */
const COMPETING_MOVERS = {
  faults: [],
  fleetFaults: ['late mover'],
  faultySteps: ['sealed'],
} as const

export function drawFleetPlan(random: SeededRandom): FleetPlan {
  const { nodes: _nodes, scenarios: _scenarios, ...full } = drawPlan(random)
  const isCalm = random.chance(0.2)
  return {
    ...full,
    clusters: new Map(random.pick(LAYOUTS).map((nodes, i) => [`c${i + 1}`, nodes])),
    durationMs: isCalm ? 3_000 : 6_000,
    node: { ...full.node, timing: COARSE_TIMING },
    // In the other seeds, moves are rarely kept from the steps at which the fleet's faults strike.
    faults: isCalm || random.chance(0.3) ? [] : full.faults,
    faultMs: random.pick([250, 600]),
    isCalm,
    fleetFaults: isCalm ? [] : random.some([...FLEET_FAULTS, 'late mover', 'late mover'], 0.4),
    faultySteps: random.pick(FAULTY_STEPS),
    moveMs: random.pick([200, 600]),
    concurrency: 4,
    thinkMs: 500,
    localReadMs: random.pick([200, 2_000]),
    isLedgerGlobal: random.chance(0.3),
    drains: random.chance(0.15),
    recovers: !isCalm && random.chance(0.3),
    fillsDisk: random.chance(0.1),
    ...(!isCalm && random.chance(0.1) && COMPETING_MOVERS),
  }
}
