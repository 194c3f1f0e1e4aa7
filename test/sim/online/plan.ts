// Draws the configuration of one seed: its long writes, its faults and their phases, and its limits.

import { LONG_WRITES, type LongWrite } from '../../support/help-desk.ts'
import type { InlineNodeOptions } from '../../support/inline-cluster.ts'
import { type Phase, PHASES } from '../../support/write-phases.ts'
import { PAGE_MEMORIES } from '../full/checks/page-memory-checker.ts'
import { COARSE_TIMING } from '../full/plan.ts'
import type { SeededRandom } from '../random.ts'

const NODE_FAULTS = [
  'leader crash',
  'power loss',
  'full disk',
  'full scratch disk',
  'cancellation',
  'abort',
  'timeout',
] as const
export const FAULTS = [
  ...NODE_FAULTS,
  'transfer',
  'isolated leader',
  'lagging follower',
  'follower restart',
] as const
export type Fault = (typeof FAULTS)[number]

export interface AimedFault {
  readonly fault: Fault
  readonly phase: Phase
}

export interface PlannedWrite {
  readonly write: LongWrite
  readonly database: string
  readonly inTransaction: boolean
  readonly usesToken: boolean
  /** Whether it begins while the write before it still runs. */
  readonly overlaps: boolean
}

export interface OnlinePlan {
  readonly nodes: number
  readonly databases: readonly string[]
  readonly writes: readonly PlannedWrite[]
  /** Each is injected once, when a long write is in its phase. */
  readonly faults: readonly AimedFault[]
  /** The ways in which small writes are sent, by frequency. */
  readonly senders: readonly Sender[]
  /** If set, the services are guests, whose caches have this many pages. */
  readonly cachedPages: number | undefined
  readonly hasFeed: boolean
  readonly longTimeoutMs: number
  readonly node: InlineNodeOptions
  readonly pipeline: boolean
}

export type Sender = 'batch' | 'transaction' | 'concurrent transaction' | 'service' | 'token'

export const DISK_CHECK_MS = 50
const SHORT_LOG = { trailingEntries: 4, keptEntriesMax: 16 }

export function drawPlan(random: SeededRandom): OnlinePlan {
  const nodes = random.chance(0.65) ? 3 : 1
  const databases = random.chance(0.1) ? ['main', 'other'] : ['main']
  const others = ['transaction', 'concurrent transaction', 'service', 'token'] as const
  const senders: Sender[] = ['batch', 'batch', 'batch', ...random.some(others, 0.25)]
  const count = Math.max(databases.length, random.pick([1, 1, 1, 1, 1, 2]))
  const writes = Array.from({ length: count }, (_, i) => ({
    write: random.pick(LONG_WRITES),
    database: databases[i % databases.length]!,
    inTransaction: random.chance(0.35),
    usesToken: senders.includes('token') && random.chance(0.4),
    overlaps: random.chance(0.7),
  }))
  const faults = Array.from({ length: random.pick([0, 1, 1, 1, 2, 2, 3]) }, () => ({
    fault: random.pick<Fault>(nodes > 1 ? FAULTS : NODE_FAULTS),
    phase: random.pick(PHASES),
  }))
  // VACUUM cannot be part of a slow batch, so it has to be too large instead.
  const hasSmallCommits = writes.some(({ write }) => write.name === 'vacuum') || random.chance(0.3)
  return {
    nodes,
    databases,
    writes,
    faults,
    senders,
    cachedPages: random.pick([undefined, 8, 1_024]),
    hasFeed: random.chance(0.25),
    longTimeoutMs: faults.some(({ fault }) => fault === 'timeout') ? 1_000 : 30_000,
    node: {
      limits: {
        shortWriteSteps: 20_000,
        fragmentBytesMax: random.pick([9 << 10, 32 << 10]),
        fragmentsInFlightMax: random.pick([1, 4]),
        checkpointLogBytes: random.chance(0.2) ? 128 << 10 : 16 << 20,
        ...(faults.some(({ fault }) => fault === 'lagging follower') && SHORT_LOG),
        pageMemoryBytes: random.pick(random.chance(0.3) ? PAGE_MEMORIES : [16 << 20]),
        writeThreads: random.pick([1, 2]),
        diskCheckMs: DISK_CHECK_MS,
        scrubBytesPerSecond: 0,
        ...(hasSmallCommits && { transactionPagesMax: 32 }),
        // Other writes soon have to stop, or the version that a long write reads is closed.
        ...(random.chance(0.1) && { snapshotBytesMax: 96 << 10 }),
      },
      timing: COARSE_TIMING,
    },
    pipeline: random.chance(0.9),
  }
}
