// Draws the configuration of one seed: its faults, its cluster and its limits. Times are virtual.

import { DEFAULT_TIMING, type RaftTiming } from '@quorumlite/node'
import type { SeededRandom } from '../random.ts'
import { FAN_OUTS } from './checks/block-checker.ts'
import { PAGE_MEMORIES } from './checks/page-memory-checker.ts'
import type { ScenarioName } from './faults/fault-injector.ts'
import type { InlineNodeOptions } from '../../support/inline-cluster.ts'

export const FAULTS = [
  'add machine',
  'crash at event',
  'bit flip',
  'checkpoint',
  'isolate client',
  'clock jump',
  'crash',
  'crash all',
  'crash at write',
  'crash in checkpoint',
  'delay',
  'demote',
  'disk EIO',
  'disk ENOSPC',
  'disk low',
  'failing syncs',
  'frozen network',
  'write burst',
  'heal',
  'hung disk',
  'hung worker',
  'isolate machine',
  'repeat frames',
  'repeat requests',
  'one way',
  'open draft',
  'pause',
  'power loss',
  'promote',
  're-elect leader',
  'remove machine',
  'reset connections',
  'restart',
  'ring',
  'slow disk',
  'split',
  'split record',
  'suspend',
  'lagging voter',
  'transfer',
  'isolate leader',
  'wipe',
] as const
export type Fault = (typeof FAULTS)[number]

/** In every seed: without them nothing would recover. */
const ALWAYS: readonly Fault[] = ['heal', 'restart']

/** In a seed together or not at all: only a machine that was added or demoted can be promoted. */
const MEMBERSHIP: readonly Fault[] = ['add machine', 'demote', 'promote']

/** Relative frequency; 1 if absent. */
const WEIGHTS: Partial<Record<Fault, number>> = {
  'add machine': 2,
  'crash at event': 5,
  'bit flip': 3,
  crash: 2,
  'crash at write': 3,
  demote: 2,
  'disk EIO': 2,
  'crash in checkpoint': 2,
  'failing syncs': 2,
  heal: 7,
  'isolate machine': 2,
  'repeat frames': 2,
  'repeat requests': 2,
  pause: 2,
  'power loss': 2,
  promote: 2,
  're-elect leader': 2,
  'remove machine': 2,
  'reset connections': 2,
  restart: 11,
  'lagging voter': 3,
  transfer: 2,
  'isolate leader': 2,
}

/** A seed of the full layer needs so many acknowledged writes, so that there is enough to check. */
const ACKNOWLEDGED_MIN = 200

/** Factor for the clients' think time. After enough writes, a seed spends its CPU time on faults instead of more writes. */
export function thinkTimeFactor(acknowledged: number): number {
  return acknowledged < ACKNOWLEDGED_MIN ? 1 : 16
}

export const COARSE_TIMING: RaftTiming = { ...DEFAULT_TIMING, heartbeatMs: 200 }

export interface FullPlan {
  readonly nodes: number
  /** For how long faults are injected. */
  readonly durationMs: number
  /** The run goes on until it has reached both of these. */
  readonly runMsMin: number
  readonly acknowledgedMin: number
  /** Mean time between two faults. */
  readonly faultMs: number
  readonly faults: readonly Fault[]
  /** Run one after the other at the end, when all other faults are over. */
  readonly scenarios: readonly (ScenarioName | 'write burst' | 'frozen machine' | 'stalled node')[]
  /** Clock rate of each machine. */
  readonly rates: readonly number[]
  /** Duration of a disk write. */
  readonly diskMs: number
  readonly clients: number
  /** Operations that run at the same time. */
  readonly concurrency: number
  /** Mean time between two operations. */
  readonly thinkMs: number
  /** Mean time between two groups of transactions in a service. */
  readonly serviceMs: number
  /** If set, the services are guests, whose caches have this many pages. */
  readonly cachedPages?: number
  /** Mean time between two reads in the calling threads of all nodes. */
  readonly localReadMs: number
  readonly node: InlineNodeOptions
  readonly pipeline: boolean
  readonly fanOut: number
}

export function drawPlan(random: SeededRandom): FullPlan {
  const changesMembers = random.chance(0.55)
  const chosen = FAULTS.filter((fault) =>
    MEMBERSHIP.includes(fault) ? changesMembers : ALWAYS.includes(fault) || random.chance(0.55),
  )
  // Read leases allow the clocks of two machines to differ by 20 %.
  const drift = random.pick([0, 0.02, 0.09])
  const fragmentBytesMax = random.pick([8 << 10, 32 << 10])
  const fragmentsInFlightMax = random.pick([1, 4])
  return {
    nodes: random.pick([1, 3, 3, 3, 3, 5]),
    durationMs: 38_000,
    runMsMin: 60_000,
    acknowledgedMin: ACKNOWLEDGED_MIN,
    scenarios: [
      ...random.some(
        [
          'write burst',
          'frozen machine',
          'stalled node',
          're-elect leader',
          'isolate leader',
          'split record',
          'open draft',
        ] as const,
        0.45,
      ),
      // Only a third of the seeds have the voters and limits that it needs.
      'lagging voter',
    ],
    faultMs: random.pick([500, 1_000, 2_500]),
    faults: chosen.flatMap((each) => Array.from({ length: WEIGHTS[each] ?? 1 }, () => each)),
    rates: Array.from({ length: 12 }, () => random.between(1 - drift, 1 + drift)),
    diskMs: random.pick([0.05, 0.05, 0.5]),
    clients: 3,
    concurrency: 8,
    thinkMs: random.pick([300, 600]),
    serviceMs: 2_000,
    // With the longer time, leases end and begin again between the reads.
    localReadMs: random.pick([400, 4_000]),
    node: {
      // Small limits, so that fragmented commits, checkpoints and snapshots happen often.
      limits: {
        checkpointLogBytes: random.pick([64 << 10, 128 << 10]),
        trailingEntries: random.pick([4, 16, 200]),
        keptEntriesMax: 250,
        checkpointPagesPerBatch: random.pick([4, 16]),
        // Some are slow, so that faults happen during a snapshot.
        snapshotBytesPerSecond: random.pick([128 << 20, 128 << 20, 64 << 10, 32 << 10]),
        fragmentBytesMax,
        fragmentsInFlightMax,
        // The lowest value that is allowed.
        uncommittedBytesMax: 2 * fragmentsInFlightMax * fragmentBytesMax,
        requestTimeoutMs: 2_000,
        // SQLite counts steps across the runs of a statement, so some short writes reach it, too.
        shortWriteSteps: random.pick([1_000, 1_000, Infinity]),
        // Bulk writes and VACUUM exceed this limit, and become drafts. Transactions have to fit.
        ...(random.chance(0.6) && { transactionPagesMax: 10 }),
        writeThreads: random.pick([1, 2]),
        pageMemoryBytes: random.pick(PAGE_MEMORIES),
        // At the default rate, scrubbing these few pages takes a second.
        scrubBytesPerSecond: random.pick([1 << 20, 128 << 10, 128 << 10]),
        scrubCycleMs: 0,
      },
      timing: random.pick([DEFAULT_TIMING, COARSE_TIMING]),
      // By default, no read of a node in one thread relies on its lease.
      ...(drift > 0 && { readLeases: true }),
    },
    pipeline: random.chance(0.9),
    fanOut: random.pick(FAN_OUTS),
  }
}

/** The faults that can end a write lock grant, refuse its commits, or lose their answers. */
const GRANT_FAULTS: readonly Fault[] = [
  'crash',
  'crash at event',
  'crash at write',
  'delay',
  'disk low',
  'frozen network',
  'isolate machine',
  'one way',
  'pause',
  'power loss',
  'repeat requests',
  'reset connections',
  'split',
  'suspend',
  'transfer',
]

/** A short run with default limits, in which services make most of the transactions. */
export function drawTransactionsPlan(random: SeededRandom): FullPlan {
  const chosen = [...ALWAYS, ...random.some(GRANT_FAULTS, 0.5)]
  return {
    ...drawPlan(random),
    nodes: 3,
    durationMs: 4_000,
    runMsMin: 0,
    acknowledgedMin: 30,
    scenarios: [],
    faultMs: random.pick([200, 500]),
    faults: chosen.flatMap((each) => Array.from({ length: WEIGHTS[each] ?? 1 }, () => each)),
    clients: 1,
    concurrency: 1,
    serviceMs: random.pick([150, 400]),
    node: { limits: { requestTimeoutMs: 2_000 }, timing: COARSE_TIMING },
  }
}

export function drawPageCachePlan(random: SeededRandom): FullPlan {
  return { ...drawTransactionsPlan(random), cachedPages: random.pick([4, 8, 1_024]) }
}
