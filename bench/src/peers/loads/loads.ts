// What `peers` measures, against whom, and the ratios that quorumlite has to reach.

import type { Embedding } from '../servers/servers.ts'
import { queriesWith, transactionsWith } from './habits.ts'
import { bulkInserts, inserts, insertsInSequence, largeResults, pointReads } from './key-value.ts'
import { hotRow, save, saveBesidePayments, wrappedReads } from './save.ts'
import { ORMS, saveThrough, WEB_ORMS, webRequestsThrough } from './orms.ts'
import { tpcc } from './tpcc.ts'
import { insertsDuringTransactions, transactions } from './transactions.ts'
import { webRequests } from './web-requests.ts'
import type { StartWorkload } from './workload.ts'

/**
 * `base` is the build of `--base`. `default mode` is this build without `concurrent`, and
 * `no transaction` is this build without BEGIN and COMMIT. `control` is this build without the habit
 * of the load. The last two are what the cluster of a circumstance is compared with.
 */
export type Baseline =
  | 'PostgreSQL'
  | 'etcd'
  | 'base'
  | 'default mode'
  | 'no transaction'
  | 'control'
  | 'no circumstance'
  | 'fastest process'

/** For each baseline the bar of the ratio, or null if it has none. `base` takes part unless it has false. */
export type Bars = Readonly<Partial<Record<Baseline, number | null | false>>>

/** A rate. Its ratios have to be at least the bars. */
export interface RateLoad {
  readonly name: string
  readonly bars: Bars
  readonly workload: StartWorkload
  readonly concurrent?: true
  /** The callers run in processes of quorumlite. Those of other systems get as many of their own. */
  readonly embedded?: Embedding
  /** The load runs on a cluster of its own, whose nodes have this option. */
  readonly readLeases?: boolean
  /** The number of client processes. Default: 3 if `embedded` is `all`, and otherwise 1. */
  readonly processes?: number
  /** The size of the page cache of each remote client or guest. */
  readonly pageCacheMib?: number
  /** Remote clients connect with a `write` token, which allows no page cache. */
  readonly usesWriteToken?: true
  /** Each round starts new remote clients or guests, and measures their first seconds. */
  readonly startsCold?: true
  /** The bars are for `--round-trip` with this value. Default: 0. */
  readonly roundTripMs?: number
  /** One call is measured on fresh servers, without a warm-up. */
  readonly isFirst?: true
  readonly usesOrm?: true
  /** Runs only if `--only` selects it, because its results are misleading in a run of all loads. */
  readonly isOptIn?: true
  /** The load also runs in each circumstance of `--with`. */
  readonly takesCircumstances?: true
  /** A sentence for the report. */
  readonly remark?: string
}

/** A cost. Its ratios have to be at most the bars. */
export interface CostLoad {
  readonly name: string
  readonly bars: Bars
  readonly cost: 'memory' | 'idle' | 'freeze'
  readonly unit: string
  /** Runs before, as a warm-up. */
  readonly workload?: StartWorkload
}

export type Load = RateLoad | CostLoad

const PAUSE_MS = 2

const TPCC = {
  embedded: 'all',
  remark:
    'The load "TPC-C" is derived from TPC-C. It gives no tpmC, and is not comparable with published results.',
} as const

/** Transactions without any option, between the zones of a region. `base` is meant to be 0.5.0. */
const DISTANT_LOADS: readonly RateLoad[] = [
  {
    name: "save, 1 caller in a follower's process",
    bars: { PostgreSQL: null, base: 0.95 },
    workload: save({ callers: 1 }),
    embedded: 'follower',
  },
  {
    name: 'save, 3 callers',
    bars: { PostgreSQL: 0.5 },
    workload: save({ callers: 3 }),
    embedded: 'all',
  },
  {
    name: 'save, 15 callers',
    bars: { PostgreSQL: 0.9, base: 0.95 },
    workload: save({ callers: 15 }),
    embedded: 'all',
  },
  {
    name: 'save, 48 callers',
    bars: { PostgreSQL: 1.5, base: 0.95 },
    workload: save({ callers: 48 }),
    takesCircumstances: true,
    embedded: 'all',
  },
  ...ORMS.map((orm): RateLoad => ({
    name: `save through ${orm}, 48 callers`,
    bars: { PostgreSQL: orm === 'Prisma' ? 0.8 : 0.7, base: 0.95 },
    workload: saveThrough(orm, 48),
    embedded: 'all',
    usesOrm: true,
  })),
  {
    name: 'save with pauses, 15 callers',
    bars: { PostgreSQL: null, base: 0.95 },
    workload: save({ callers: 15, pauseMs: PAUSE_MS }),
    embedded: 'all',
  },
  {
    name: 'concurrent save with pauses, 48 callers',
    bars: { PostgreSQL: 1.5, base: false },
    workload: save({ callers: 48, pauseMs: PAUSE_MS }),
    concurrent: true,
    embedded: 'all',
  },
  {
    name: 'save beside concurrent payments',
    bars: { control: 0.67, base: false },
    workload: saveBesidePayments,
    concurrent: true,
    embedded: 'follower',
  },
  {
    name: 'save with rare long waits, 48 callers',
    bars: { PostgreSQL: null, base: 0.95 },
    workload: save({ callers: 48, rareWait: { every: 100, ms: 100 } }),
    embedded: 'all',
  },
  {
    name: 'save with a slow query, 15 callers',
    bars: { PostgreSQL: null, base: 0.95 },
    workload: save({ callers: 15, hasSlowQuery: true }),
    embedded: 'all',
  },
  {
    name: 'save from a remote client, 15 callers',
    bars: { PostgreSQL: null, base: 0.95 },
    workload: save({ callers: 15 }),
  },
  {
    name: 'one counter, 48 callers',
    bars: { PostgreSQL: 1 },
    workload: hotRow(48),
    embedded: 'all',
  },
  {
    name: 'one counter, read beside the transaction, 48 callers',
    bars: { base: 0.9 },
    workload: hotRow(48, true),
    embedded: 'all',
  },
  {
    name: 'two queries between BEGIN and COMMIT',
    bars: { 'no transaction': 0.5, base: false },
    workload: wrappedReads,
    embedded: 'follower',
  },
  {
    ...TPCC,
    name: 'TPC-C, 30 callers',
    bars: { PostgreSQL: 2.2 },
    workload: tpcc(30),
    takesCircumstances: true,
  },
  { ...TPCC, name: 'TPC-C, 3 callers', bars: { PostgreSQL: 2 }, workload: tpcc(3) },
  ...(['a caught constraint error', 'executeMany', '5,000 SQL texts', '200 tenants'] as const).map(
    (habit): RateLoad => ({
      name: `habit: ${habit} in transactions`,
      bars: { control: 0.5 },
      workload: transactionsWith(habit, 48),
      embedded: 'all',
    }),
  ),
  ...(['5,000 SQL texts', '200 tenants'] as const).map((habit): RateLoad => ({
    name: `habit: ${habit} in queries`,
    bars: { control: 0.5 },
    workload: queriesWith(habit),
    embedded: 'follower',
  })),
]

const CLIENTS = { processes: 3, pageCacheMib: 512, isOptIn: true } as const
const GUESTS = { processes: 6, embedded: 'pairs', isOptIn: true } as const

/**
 * `base` is meant to be 0.6.0. The tables of all loads share a database, which has to fit into the
 * caches, so run each TPC-C load separately, with two warehouses.
 */
const PAGE_CACHE_LOADS: readonly RateLoad[] = [
  ...[
    { name: 'save', workload: save({ callers: 15 }), bar: 1 },
    { name: 'TPC-C', workload: tpcc(15), bar: 2, remark: TPCC.remark },
  ].flatMap(({ name, bar, ...load }): RateLoad[] => {
    const common = { ...load, processes: 3, isOptIn: true } as const
    return [
      { ...common, name: `connect(): ${name}, secret`, bars: { PostgreSQL: bar } },
      {
        ...common,
        name: `connect(): ${name}, write token`,
        bars: { PostgreSQL: null },
        usesWriteToken: true,
      },
    ]
  }),
  {
    ...CLIENTS,
    name: 'page cache: save, 3 clients',
    bars: { PostgreSQL: 0.7 },
    workload: save({ callers: 15 }),
  },
  {
    ...CLIENTS,
    name: 'page cache: save, 12 clients',
    bars: { PostgreSQL: 0.45, base: false },
    workload: save({ callers: 24 }),
    processes: 12,
  },
  {
    ...GUESTS,
    name: 'page cache: save, guests',
    bars: { base: 1.5 },
    workload: save({ callers: 48 }),
  },
  ...[
    { setup: CLIENTS, who: 'clients', callers: 15, warm: { PostgreSQL: 1.3 } },
    { setup: GUESTS, who: 'guests', callers: 30, warm: { base: 1.5 } },
  ].flatMap(({ setup, who, callers, warm }): RateLoad[] => {
    const common = { ...setup, bars: { base: 0.8 } }
    const onTpcc = { ...common, workload: tpcc(callers), remark: TPCC.remark }
    return [
      {
        ...common,
        name: `page cache: 200 tenants, ${who}`,
        workload: transactionsWith('200 tenants', callers),
      },
      { ...onTpcc, name: `page cache: TPC-C, warm ${who}`, bars: warm },
      { ...onTpcc, name: `page cache: TPC-C, cold ${who}`, startsCold: true },
      { ...onTpcc, name: `page cache: TPC-C, 32 MiB ${who}`, pageCacheMib: 32 },
    ]
  }),
]

/** In the order of the run: the first three need fresh servers, and large writes leave work behind. */
export const LOADS: readonly Load[] = [
  {
    name: 'memory of fresh servers',
    bars: { PostgreSQL: null, etcd: null, base: 1 },
    cost: 'memory',
    unit: 'MiB',
  },
  {
    name: "the first 1,000 inserts in a follower's process",
    bars: { PostgreSQL: null },
    workload: insertsInSequence(1_000),
    embedded: 'follower',
    isFirst: true,
  },
  // PostgreSQL does not replace a primary by itself.
  {
    name: 'pause after a frozen leader',
    bars: { etcd: null, base: 1 },
    cost: 'freeze',
    unit: 'ms',
  },
  {
    name: "web requests in a follower's process",
    bars: { PostgreSQL: 4 },
    roundTripMs: 1,
    workload: webRequests({ callers: 1 }),
    takesCircumstances: true,
    embedded: 'follower',
  },
  {
    name: "web requests in the leader's process",
    bars: { PostgreSQL: 4 },
    roundTripMs: 1,
    workload: webRequests({ callers: 1 }),
    embedded: 'leader',
  },
  {
    name: "web requests in a second process on a follower's machine",
    bars: { PostgreSQL: null },
    workload: webRequests({ callers: 1 }),
    embedded: 'guest',
  },
  ...[16, 64].map((callers): RateLoad => ({
    name: `web requests, ${callers} callers`,
    bars: { PostgreSQL: callers === 16 ? 3 : 4 },
    roundTripMs: 1,
    workload: webRequests({ callers }),
    embedded: 'follower',
  })),
  ...WEB_ORMS.map((orm): RateLoad => ({
    name: `web requests through ${orm}, 16 callers`,
    bars: { PostgreSQL: orm === 'Prisma' ? 1.5 : 2.5 },
    roundTripMs: 1,
    workload: webRequestsThrough(orm, 16),
    embedded: 'follower',
    usesOrm: true,
  })),
  {
    name: 'web requests from a remote client',
    bars: { PostgreSQL: 0.7 },
    roundTripMs: 1,
    workload: webRequests({ callers: 1 }),
  },
  ...[true, false].flatMap((readLeases) =>
    [1, 16].map((callers): RateLoad => ({
      name: `web requests with readLeases: ${readLeases}, ${callers === 1 ? '1 caller' : '16 callers'}`,
      bars: { PostgreSQL: readLeases ? 4 : 0.85 },
      roundTripMs: 1,
      workload: webRequests({ callers }),
      embedded: 'follower',
      readLeases,
    })),
  ),
  {
    name: 'web requests beside writes to another table',
    bars: { PostgreSQL: 3 },
    roundTripMs: 1,
    workload: webRequests({ callers: 1, busyWriter: 'other table' }),
    embedded: 'follower',
  },
  {
    name: 'web requests beside writes to the same table',
    bars: { PostgreSQL: null },
    workload: webRequests({ callers: 1, busyWriter: 'same table' }),
    embedded: 'follower',
  },
  {
    name: 'inserts, 64 callers on one client',
    bars: { PostgreSQL: 3, etcd: null },
    workload: inserts({ callers: 64 }),
  },
  {
    name: 'inserts, 64 connections',
    bars: { PostgreSQL: 1.1, etcd: null },
    workload: inserts({ callers: 64, clients: 64 }),
  },
  {
    name: 'inserts, 16 connections',
    bars: { PostgreSQL: 0.8, etcd: null },
    workload: inserts({ callers: 16, clients: 16 }),
  },
  {
    name: 'inserts, 1 caller',
    bars: { PostgreSQL: null, etcd: 0.8 },
    workload: inserts({ callers: 1 }),
  },
  {
    name: "inserts, 1 caller in a follower's process",
    bars: { PostgreSQL: null, etcd: 0.7 },
    workload: inserts({ callers: 1 }),
    embedded: 'follower',
  },
  {
    name: 'CPU time when idle',
    bars: { PostgreSQL: null, etcd: 2 },
    cost: 'idle',
    unit: 'ms/s',
    workload: inserts({ callers: 1 }),
  },
  { name: 'bulk rows, 1,000 in each commit', bars: { PostgreSQL: 1 }, workload: bulkInserts },
  { name: 'point reads, 1 caller', bars: { PostgreSQL: 0.55, etcd: 1.4 }, workload: pointReads },
  { name: 'results of 10,000 rows', bars: { PostgreSQL: 0.8 }, workload: largeResults },
  {
    name: 'default transactions, 16 callers',
    bars: { PostgreSQL: null, base: 1 },
    workload: transactions({ callers: 16 }),
  },
  {
    name: 'default transactions, 1 caller',
    bars: { PostgreSQL: null, base: 1 },
    workload: transactions({ callers: 1 }),
  },
  {
    name: 'concurrent transactions, 16 callers',
    bars: { PostgreSQL: 0.9 },
    workload: transactions({ callers: 16 }),
    concurrent: true,
  },
  {
    name: 'concurrent transactions with pauses',
    bars: { PostgreSQL: 0.65 },
    workload: transactions({ callers: 16, pauseMs: PAUSE_MS }),
    concurrent: true,
  },
  {
    name: 'inserts beside 4 concurrent transactions',
    bars: { PostgreSQL: 0.5 },
    workload: insertsDuringTransactions({ callers: 4, pauseMs: PAUSE_MS }),
    concurrent: true,
  },
  {
    name: 'concurrent transactions, generated ids',
    bars: { 'default mode': 0.7 },
    workload: transactions({ callers: 16, variant: 'generated ids' }),
    concurrent: true,
  },
  {
    name: 'concurrent transactions, hot row',
    bars: { 'default mode': 0.7 },
    workload: transactions({ callers: 16, variant: 'hot row' }),
    concurrent: true,
  },
  ...[...DISTANT_LOADS, ...PAGE_CACHE_LOADS].map((load) => ({ ...load, roundTripMs: 1 })),
  {
    name: 'writes of 1 MB',
    bars: { PostgreSQL: 0.65, etcd: null },
    workload: inserts({ callers: 1, valueBytes: 1_000_000 }),
  },
]

/** Returns the load without its bars if they are meant for another round trip. */
export function withBarsFor(load: Load, roundTripMs: number): Load {
  if (roundTripMs === (('roundTripMs' in load && load.roundTripMs) || 0)) return load
  const bars = Object.entries(load.bars).map(([baseline, bar]) => [
    baseline,
    bar === false ? bar : null,
  ])
  return { ...load, bars: Object.fromEntries(bars) as Bars }
}
