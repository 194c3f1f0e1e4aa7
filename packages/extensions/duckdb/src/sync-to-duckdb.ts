import type { Database } from '@quorumlite/client'
import {
  CallRules,
  Deadline,
  IGNORED_BY_COPY_WAITS,
  OPERATION_RULES,
  originOf,
  READ_RULES,
} from '@quorumlite/client/internal'
import {
  checkOption,
  checkOptions,
  foldName,
  type LogPosition,
  OptionError,
  QuorumliteError,
  rule,
} from '@quorumlite/wire'
import {
  type DuckDBConnectionLike,
  duckDBFailed,
  type DuckDBInstanceLike,
  DuckDBSchema,
} from './duckdb-connection.ts'
import {
  type DuckDBSync,
  type DuckDBSyncOptions,
  type DuckDBSyncStatus,
  type DuckDBWaitOptions,
  SYNC_OPTIONS_RULE,
} from './sync-options.ts'
import { SyncRounds, toQuorumliteError } from './sync-rounds.ts'
import type { SyncSource } from './sync-state.ts'
import { KEY_COLUMN } from './table-layout.ts'

const WAIT_FOR = new CallRules<DuckDBWaitOptions>(
  { ...OPERATION_RULES, database: rule.text },
  IGNORED_BY_COPY_WAITS,
)

/**
 * Continuously replicates one database to DuckDB, or several databases into shared tables with a
 * tenant column. Resolves once DuckDB has caught up, then keeps applying new commits until the sync
 * is closed. See docs/guides/duckdb.md.
 *
 * @param duckdb the DuckDB instance. The sync opens a dedicated connection, so your queries never
 * run inside its transactions
 * @throws QuorumliteError the same errors as a sync without `follow`
 * @example
 * const duckdb = await DuckDBInstance.create('reports.duckdb')
 * await using sync = await syncToDuckDB(client, duckdb, {
 *   databases: (name) => name.startsWith('tenant-'),
 *   follow: true,
 * })
 */
export function syncToDuckDB(
  db: Database,
  duckdb: DuckDBInstanceLike,
  options: DuckDBSyncOptions & { readonly follow: true },
): Promise<DuckDBSync>
/**
 * Copies all writes that were acknowledged before the call to DuckDB, either from one database, or
 * from several databases into shared tables with a tenant column. The first call copies a snapshot,
 * and later calls are incremental. Each change is applied exactly once, even after a crash. See
 * docs/guides/duckdb.md.
 *
 * @param db the database to copy or, with the `databases` option, any database handle from the
 * client
 * @param duckdb an instance or connection from `@duckdb/node-api` 1.4 or later. If you pass a
 * connection, do not use it for anything else until the call finishes.
 * @throws QuorumliteError CHANGES_NOT_ENABLED, DATABASE_NOT_FOUND, DUCKDB_FAILED, ABORTED, or any
 * query error
 * @example
 * const duckdb = await DuckDBInstance.create('reports.duckdb')
 * await syncToDuckDB(client, duckdb, { databases: (name) => name.startsWith('tenant-') })
 * const connection = await duckdb.connect()
 * const report = await connection.runAndReadAll('select tenant, sum(total) from invoice group by all')
 */
export function syncToDuckDB(
  db: Database,
  duckdb: DuckDBInstanceLike | DuckDBConnectionLike,
  options?: DuckDBSyncOptions & { readonly follow?: false | undefined },
): Promise<DuckDBSyncStatus>
export async function syncToDuckDB(
  db: Database,
  duckdb: DuckDBInstanceLike | DuckDBConnectionLike,
  options: DuckDBSyncOptions = {},
): Promise<DuckDBSync | DuckDBSyncStatus> {
  const { client, clock } = originOf(db)
  checkOptions(options, SYNC_OPTIONS_RULE)
  // `follow: false` is allowed, because the caller may decide at run time whether to follow.
  if (options.intervalMs !== undefined && options.follow === undefined)
    throw new OptionError('intervalMs', 'requires the follow option')
  const source = sourceOf(db, options)
  const connection = await connectionOf(duckdb, options)
  const deadline = new Deadline({ clock, signal: options.signal })
  const release = (): void => {
    deadline.end(new QuorumliteError('CLOSED', 'the DuckDB sync was closed'))
    if (connection !== duckdb) connection.closeSync()
  }
  let sync: FollowingSync | undefined
  try {
    const schema = await DuckDBSchema.open(connection, options)
    const rounds = new SyncRounds({ client, schema, source, options, deadline })
    await rounds.catchUp()
    if (!options.skipFailed && !(options.follow && options.databases)) throwFailure(rounds.status)
    if (options.follow) sync = new FollowingSync(rounds, deadline, options, release)
    return sync ?? rounds.status
  } finally {
    if (!sync) release()
  }
}

class FollowingSync implements DuckDBSync {
  readonly failed: Promise<QuorumliteError>
  readonly #rounds: SyncRounds
  readonly #deadline: Deadline
  readonly #options: DuckDBSyncOptions
  readonly #ended: Promise<void>
  #isClosed = false

  constructor(
    rounds: SyncRounds,
    deadline: Deadline,
    options: DuckDBSyncOptions,
    release: () => void,
  ) {
    this.#rounds = rounds
    this.#deadline = deadline
    this.#options = options
    let fail: (error: QuorumliteError) => void
    this.failed = new Promise((resolve) => (fail = resolve))
    this.#ended = rounds.follow().catch((cause: unknown) => {
      const error = toQuorumliteError(cause)
      deadline.end(error)
      release()
      if (this.#isClosed || options.signal?.aborted) return
      fail(error)
      // CLOSED deserves no warning: a service closes its client when it stops.
      if (error.code === 'CLOSED') return
      rounds.warn({
        kind: 'failed',
        message: `the DuckDB sync has stopped: ${error.message}`,
        error,
      })
    })
  }

  get status(): DuckDBSyncStatus {
    return this.#rounds.status
  }

  async waitFor(position?: LogPosition, options: DuckDBWaitOptions = {}): Promise<void> {
    const { database, timeoutMs, signal } = WAIT_FOR.pick('waitFor()', options, { position })
    checkOption('position', position, READ_RULES.position)
    const parent = this.#deadline
    using deadline = new Deadline({ clock: parent.clock, timeoutMs, signal, parent })
    await this.#rounds.waitFor(position, deadline)
    if (database !== undefined || !this.#options.skipFailed) throwFailure(this.status, database)
  }

  close(): Promise<void> {
    this.#isClosed = true
    this.#deadline.end(new QuorumliteError('CLOSED', 'the DuckDB sync was closed'))
    return this.#ended
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}

function sourceOf(db: Database, { databases, tenantColumn }: DuckDBSyncOptions): SyncSource {
  if (tenantColumn !== undefined && (!databases || foldName(tenantColumn) === KEY_COLUMN)) {
    const message = `tenantColumn requires the databases option, and cannot be ${KEY_COLUMN}`
    throw new QuorumliteError('INVALID_ARGUMENT', message)
  }
  return databases ? { tenantColumn: tenantColumn ?? 'tenant' } : { database: db.name }
}

async function connectionOf(
  duckdb: DuckDBInstanceLike | DuckDBConnectionLike,
  { follow }: DuckDBSyncOptions,
): Promise<DuckDBConnectionLike> {
  const given = Object(duckdb) as Partial<DuckDBInstanceLike & DuckDBConnectionLike>
  if (given.createAppender && given.closeSync) {
    if (!follow) return duckdb as DuckDBConnectionLike
    throw new QuorumliteError('INVALID_ARGUMENT', 'the follow option requires a DuckDBInstance', {
      hint: "Pass the instance instead of a connection. On a shared connection, your queries would run inside the sync's transactions.",
    })
  }
  const connection = await Promise.resolve(given.connect?.()).catch((error: unknown) => {
    throw duckDBFailed(error)
  })
  if (typeof connection?.createAppender === 'function' && 'closeSync' in connection)
    return connection
  throw new QuorumliteError('INVALID_ARGUMENT', 'expected a DuckDBInstance or a DuckDBConnection', {
    hint: "Install @duckdb/node-api 1.4 or later, and pass the result of `await DuckDBInstance.create('reports.duckdb')`.",
  })
}

/** Throws if a database has failed. With `only`, just that database counts. */
function throwFailure(status: DuckDBSyncStatus, only?: string): void {
  const [first, ...others] = status.failed.filter((it) => (only ?? it.database) === it.database)
  if (!first) return
  const { database, error } = first
  const more = others.length > 0 ? ` (and ${others.length} more)` : ''
  const message = `could not copy database '${database}'${more} to DuckDB: ${error.message}`
  const { hint, retryable } = error
  throw new QuorumliteError(error.code, message, { cause: error, hint, retryable })
}
