// The options of each call of the driver.

import { isSameTimeline, type LogPosition, type OptionRules, rule } from '@quorumlite/wire'
import { CallRules, OPERATION_RULES, READ_RULES, ROW_RULES, SHARED_RULES } from './call-rules.ts'
import {
  FRESHNESS,
  IGNORED_BY_ALL,
  IGNORED_BY_CHANGES,
  IGNORED_BY_COPY_WAITS,
  IGNORED_BY_READS,
  IGNORED_BY_REPORTS,
  IGNORED_BY_SQL,
  IGNORED_BY_STREAMS,
  never,
  ROW_FORMAT,
  SCHEDULING,
} from './ignored-options.ts'
import type {
  BeginOptions,
  CloseOptions,
  CopyDatabaseOptions,
  CreateDatabaseOptions,
  DescribeOptions,
  DropDatabaseOptions,
  ExecuteManyOptions,
  ExecuteOptions,
  ExportOptions,
  ImportOptions,
  OperationOptions,
  QueryOptions,
  ReadOptions,
  RowOptions,
  SizeLimitOptions,
  StatementOptions,
  StreamOptions,
  TransactionOptions,
} from './options.ts'
import type { SqlStatement } from './sql-template.ts'

const { attach, rowsBytesMax, window, foreignKeysOff, migration, chunkRows } = SHARED_RULES
const anything = rule.where('any value', () => true)

/** A call with only `timeoutMs` and `signal`, which changes something. */
export const CHANGE: CallRules<OperationOptions> = new CallRules(
  OPERATION_RULES,
  IGNORED_BY_CHANGES,
)

/** A call with only `timeoutMs` and `signal`, which changes nothing. */
export const REPORT: CallRules<OperationOptions> = new CallRules(
  OPERATION_RULES,
  IGNORED_BY_REPORTS,
)

/** A method without options, such as `database()`, where one would look like a default. */
export const NO_OPTIONS: CallRules<object> = new CallRules({}, IGNORED_BY_ALL)

/** The encoder checks the values. A `Migration` is a statement with a name. */
export const STATEMENT_OBJECT: CallRules<SqlStatement & { name?: unknown }> = new CallRules(
  { sql: anything, params: anything, name: anything },
  SCHEDULING,
)

/** `attach` is refused later, with an error that says what to do instead. */
const IGNORED_BY_WRITES = { ...IGNORED_BY_SQL, ...FRESHNESS, attach: (): boolean => true }

export const EXECUTE: CallRules<ExecuteOptions> = new CallRules(
  { ...OPERATION_RULES, ...ROW_RULES, rowsBytesMax, foreignKeysOff, migration },
  IGNORED_BY_WRITES,
)

export const EXECUTE_MANY: CallRules<ExecuteManyOptions> = new CallRules(
  {
    ...OPERATION_RULES,
    commit: SHARED_RULES.commit,
    chunkRows,
    onCommit: SHARED_RULES.onCommit,
    foreignKeysOff,
    migration,
  },
  { ...IGNORED_BY_WRITES, ...ROW_FORMAT },
)

export const QUERY_RULES: OptionRules<QueryOptions> = {
  ...OPERATION_RULES,
  ...READ_RULES,
  ...ROW_RULES,
  attach,
  rowsBytesMax,
}

export const QUERY: CallRules<QueryOptions> = new CallRules(QUERY_RULES, IGNORED_BY_READS)

export const STREAM: CallRules<StreamOptions> = new CallRules(
  { ...OPERATION_RULES, ...READ_RULES, ...ROW_RULES, attach, window },
  IGNORED_BY_STREAMS,
)

export const EXPORT: CallRules<ExportOptions> = new CallRules(
  { ...OPERATION_RULES, ...READ_RULES, window },
  { ...IGNORED_BY_STREAMS, ...ROW_FORMAT },
)

export const DESCRIBE: CallRules<DescribeOptions> = new CallRules(
  { ...OPERATION_RULES, ...READ_RULES, attach, tables: SHARED_RULES.tables },
  { ...IGNORED_BY_READS, ...ROW_FORMAT },
)

/** It cannot wait for one particular node, nor for a second position. */
export const WAIT_FOR: CallRules<OperationOptions> = new CallRules(OPERATION_RULES, {
  ...IGNORED_BY_REPORTS,
  readFrom: (value) => value === 'any',
  position: never,
})

export const COPY_WAIT_FOR: CallRules<OperationOptions> = new CallRules(
  OPERATION_RULES,
  IGNORED_BY_COPY_WAITS,
)

/** A synchronous read of a copy in this process, which may be behind. */
export const LOCAL_READ: CallRules<object> = new CallRules(
  {},
  {
    ...IGNORED_BY_READS,
    consistency: (value) => value === 'stale',
    readFrom: (value) => value === 'any',
  },
)

/** The row options are the defaults of the transaction's statements. */
const BEGIN_RULES: OptionRules<BeginOptions & RowOptions> = {
  ...OPERATION_RULES,
  ...READ_RULES,
  attach,
  readOnly: SHARED_RULES.readOnly,
  durationMs: SHARED_RULES.durationMs,
  long: SHARED_RULES.long,
  concurrent: SHARED_RULES.concurrent,
  pipelined: SHARED_RULES.pipelined,
  ...ROW_RULES,
  rowsBytesMax,
}

export const TRANSACTION: CallRules<TransactionOptions> = new CallRules(
  { ...BEGIN_RULES, retries: SHARED_RULES.retries },
  IGNORED_BY_SQL,
)

/** It has no callback that it could run again. */
export const BEGIN: CallRules<BeginOptions> = new CallRules(BEGIN_RULES, {
  ...IGNORED_BY_SQL,
  retries: (value) => value === 0,
})

/** The calls of a transaction also accept what `isInForceIn` allows. */
export const TRANSACTION_STATEMENT: CallRules<StatementOptions> = new CallRules(
  { ...OPERATION_RULES, ...ROW_RULES, rowsBytesMax },
  IGNORED_BY_SQL,
)

export const TRANSACTION_EXECUTE_MANY: CallRules<
  Pick<ExecuteManyOptions, 'chunkRows' | 'timeoutMs' | 'signal'>
> = new CallRules({ ...OPERATION_RULES, chunkRows }, { ...IGNORED_BY_SQL, ...ROW_FORMAT })

export const TRANSACTION_DESCRIBE: CallRules<OperationOptions> = new CallRules(OPERATION_RULES, {
  ...IGNORED_BY_READS,
  ...ROW_FORMAT,
  tables: (value) => value === false,
})

export const COMMIT: CallRules<object> = new CallRules({}, { ...IGNORED_BY_SQL, ...ROW_FORMAT })

const LEVELS = ['stale', 'session', 'linearizable']

/**
 * Whether a transaction that reads at `position` already does what an option of one of its
 * statements asks for. `checkAttachedAtBegin` decides on `attach`.
 */
export function isInForceIn(
  { readOnly, options: begun }: { readonly readOnly: boolean; readonly options: BeginOptions },
  position: LogPosition,
  name: string,
  options: Readonly<Record<string, unknown>>,
): boolean {
  const value = options[name]
  if (name === 'readOnly') return readOnly
  if (name === 'position' && options['consistency'] !== 'session') return false
  if (name === 'attach' || value === begun[name as keyof BeginOptions]) return true
  if (!Object.hasOwn(READ_RULES, name)) return false
  // A read-write transaction is serialized after all writes that were acknowledged before its commit.
  if (!readOnly) return name !== 'readFrom' || typeof value !== 'number'
  const { consistency = 'linearizable', maxStalenessMs = Infinity } = begun
  switch (name as keyof ReadOptions) {
    case 'consistency':
      return LEVELS.indexOf(value as string) <= LEVELS.indexOf(consistency)
    case 'maxStalenessMs':
      return consistency === 'linearizable' || maxStalenessMs <= (value as number)
    case 'position': {
      const wanted = value as LogPosition
      return isSameTimeline(wanted, position) && wanted.index <= position.index
    }
    case 'readFrom':
      return value === 'any' || (value === 'leader' && consistency === 'linearizable')
  }
}

export const CREATE_RULES: OptionRules<CreateDatabaseOptions & CopyDatabaseOptions> = {
  ...OPERATION_RULES,
  ifNotExists: SHARED_RULES.ifNotExists,
}

/** For a call that always creates a database, and never replaces one. */
export const IGNORED_BY_CREATION: typeof IGNORED_BY_CHANGES = {
  ...IGNORED_BY_CHANGES,
  create: never,
  ifEmpty: never,
}

export const CREATE_DATABASE: CallRules<CreateDatabaseOptions> = new CallRules(
  CREATE_RULES,
  IGNORED_BY_CREATION,
)

/** It copies only the present state. */
export const COPY_DATABASE: CallRules<CopyDatabaseOptions> = new CallRules(CREATE_RULES, {
  ...IGNORED_BY_CREATION,
  position: never,
})

export const DROP_DATABASE: CallRules<DropDatabaseOptions> = new CallRules(
  { ...OPERATION_RULES, ifExists: SHARED_RULES.ifExists },
  IGNORED_BY_CHANGES,
)

export const SET_SIZE_LIMIT: CallRules<SizeLimitOptions> = new CallRules(
  { ...OPERATION_RULES, database: rule.text },
  IGNORED_BY_CHANGES,
)

export const IMPORT_DATABASE: CallRules<ImportOptions> = new CallRules(
  {
    ...OPERATION_RULES,
    create: SHARED_RULES.create,
    replace: SHARED_RULES.replace,
    ifEmpty: SHARED_RULES.ifEmpty,
    onProgress: SHARED_RULES.onProgress,
  },
  IGNORED_BY_CHANGES,
)

/** It returns the rows of the write as objects, with bigints only for large integers. */
export const OUTCOME: CallRules<OperationOptions> = new CallRules(OPERATION_RULES, {
  ...IGNORED_BY_REPORTS,
  values: (value) => value === false,
  integers: (value) => value !== 'bigint',
})

/** Closing takes long only while it drains, which neither a timeout nor a signal ends. */
export const CLOSE: CallRules<CloseOptions> = new CallRules(
  { drainMs: SHARED_RULES.drainMs },
  {
    ...IGNORED_BY_REPORTS,
    timeoutMs: (value, { drainMs = 0 }) => (drainMs as number) <= (value as number),
    signal: (_, { drainMs }) => !drainMs,
    force: (value, { drainMs }) => !value || !drainMs,
  },
)
