// For each kind of call, the options of other calls that cannot change its effect: either the call
// has nothing that they apply to, or it does what they ask for anyway.

import type { IgnoredOptions } from './call-rules.ts'

const always = (): boolean => true
const ifFalse = (value: unknown): boolean => value === false

/** Overrides an entry of a set. */
export const never = (): boolean => false

/** These values ask for nothing. */
export const IGNORED_BY_ALL: IgnoredOptions = {
  attach: (value) => Object.keys(value as object).length === 0,
  commit: (value) => value === 'all',
  retries: (value) => value === 0,
  values: ifFalse,
  columnTypes: ifFalse,
  tables: ifFalse,
  readOnly: ifFalse,
  long: ifFalse,
  concurrent: ifFalse,
  foreignKeysOff: ifFalse,
  migration: ifFalse,
  ifExists: ifFalse,
  ifNotExists: ifFalse,
  ifEmpty: ifFalse,
  create: ifFalse,
  replace: ifFalse,
  force: ifFalse,
}

/**
 * These say how work is scheduled and observed, but not what it does. A call other than
 * `transaction()` needs no `retries`, because it survives a failover by itself.
 */
export const SCHEDULING: IgnoredOptions = {
  ...IGNORED_BY_ALL,
  retries: always,
  long: always,
  concurrent: always,
  pipelined: always,
  chunkRows: always,
  window: always,
  onProgress: always,
}

/** For a call that returns no rows. */
export const ROW_FORMAT: IgnoredOptions = {
  values: always,
  columnTypes: always,
  integers: always,
  rowsBytesMax: always,
}

/** For a call that uses the latest state, which satisfies every consistency level. */
export const FRESHNESS: IgnoredOptions = {
  consistency: always,
  maxStalenessMs: always,
  readFrom: always,
  // Alone, a position could also ask for the state of the past.
  position: (_, { consistency }) => consistency === 'session',
}

/** For SQL that may write. It leaves nothing open that `durationMs` or `drainMs` could limit. */
export const IGNORED_BY_SQL: IgnoredOptions = {
  ...SCHEDULING,
  tables: always,
  durationMs: always,
  drainMs: always,
}

/** For a call that changes nothing. */
export const IGNORED_BY_READS: IgnoredOptions = {
  ...IGNORED_BY_SQL,
  readOnly: always,
  foreignKeysOff: always,
  migration: always,
  commit: always,
  onCommit: always,
  ifExists: always,
  ifNotExists: always,
  ifEmpty: always,
  create: always,
  replace: always,
  force: always,
}

/** For a read that stays open. It holds only a few rows at a time, whatever `rowsBytesMax` is. */
export const IGNORED_BY_STREAMS: IgnoredOptions = {
  ...IGNORED_BY_READS,
  rowsBytesMax: always,
  durationMs: never,
}

/** For a call that reports or awaits a state of the cluster, and runs none of the caller's SQL. */
export const IGNORED_BY_REPORTS: IgnoredOptions = {
  ...IGNORED_BY_READS,
  ...ROW_FORMAT,
  ...FRESHNESS,
  attach: always,
}

/** For a call that waits until a copy of a database, rather than the cluster, has a position. */
export const IGNORED_BY_COPY_WAITS: IgnoredOptions = {
  ...IGNORED_BY_REPORTS,
  consistency: (value) => value !== 'linearizable',
  maxStalenessMs: never,
  position: never,
}

/** For a call that changes databases, members or permissions. */
export const IGNORED_BY_CHANGES: IgnoredOptions = { ...SCHEDULING, ...ROW_FORMAT, ...FRESHNESS }

/** For a call that runs migrations, which always start with foreign keys off. */
export const IGNORED_BY_MIGRATIONS: IgnoredOptions = {
  ...IGNORED_BY_SQL,
  ...ROW_FORMAT,
  ...FRESHNESS,
  foreignKeysOff: (value) => value === true,
  migration: (value) => value === true,
  durationMs: never,
}
