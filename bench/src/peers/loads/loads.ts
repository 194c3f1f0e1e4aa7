// What `peers` measures, against whom, and the ratios that quorumlite has to reach.

import { bulkInserts, inserts, largeResults, pointReads } from './key-value.ts'
import { insertsBeside, transactions } from './transactions.ts'
import { webRequests } from './web-requests.ts'
import type { StartWorkload } from './workload.ts'

/** `base` is the build of `--base`. `default mode` is this build without `concurrent`. */
export type Rival = 'PostgreSQL' | 'etcd' | 'base' | 'default mode'

/** For each rival the bar of the ratio, or null if it has none. `base` takes part in every load. */
export type Bars = Readonly<Partial<Record<Rival, number | null>>>

/** A rate. Its ratios have to be at least the bars. */
export interface RateLoad {
  readonly name: string
  readonly bars: Bars
  readonly workload: StartWorkload
  readonly concurrent?: true
  /** The callers run in the process of this node, or in one that shares the directory of a follower. Those of PostgreSQL and etcd cannot. */
  readonly embedded?: 'follower' | 'leader' | 'guest'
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

/** In the order of the run: the first two need fresh servers, and large writes leave work behind. */
export const LOADS: readonly Load[] = [
  {
    name: 'memory of fresh servers',
    bars: { PostgreSQL: null, etcd: null, base: 1 },
    cost: 'memory',
    unit: 'MiB',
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
    bars: { PostgreSQL: 3 },
    workload: webRequests({ callers: 1 }),
    embedded: 'follower',
  },
  {
    name: "web requests in the leader's process",
    bars: { PostgreSQL: 3 },
    workload: webRequests({ callers: 1 }),
    embedded: 'leader',
  },
  {
    name: "web requests in a second process on a follower's machine",
    bars: { PostgreSQL: 1.5 },
    workload: webRequests({ callers: 1 }),
    embedded: 'guest',
  },
  {
    name: 'web requests, 16 callers',
    bars: { PostgreSQL: 4 },
    workload: webRequests({ callers: 16 }),
    embedded: 'follower',
  },
  {
    name: 'web requests beside writes to another table',
    bars: { PostgreSQL: 3 },
    workload: webRequests({ callers: 1, busyWriter: 'other table' }),
    embedded: 'follower',
  },
  {
    name: 'web requests beside writes to the same table',
    bars: { PostgreSQL: 2 },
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
    name: 'processor time when idle',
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
    workload: insertsBeside({ callers: 4, pauseMs: PAUSE_MS }),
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
  {
    name: 'writes of 1 MB',
    bars: { PostgreSQL: 0.65, etcd: null },
    workload: inserts({ callers: 1, valueBytes: 1_000_000 }),
  },
]
