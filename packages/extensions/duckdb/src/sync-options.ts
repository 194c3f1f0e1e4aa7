// The public types of syncToDuckDB, and the rules for its options.

import type { OperationOptions } from '@quorumlite/client'
import {
  DATABASES_RULE,
  type LogPosition,
  type OptionRule,
  type QuorumliteError,
  rule,
} from '@quorumlite/wire'

export interface DuckDBSyncOptions {
  /**
   * The databases to copy into shared tables, as a list of names or a filter function. Matching
   * databases that are created later are included, and the rows of a database that is dropped or no
   * longer matches are deleted. By default, only the source database is copied, without a tenant column.
   */
  readonly databases?: readonly string[] | ((name: string) => boolean) | undefined
  /**
   * The name of the column that holds each row's database name when `databases` is set. It is the
   * first column in each table. Default: `tenant`.
   */
  readonly tenantColumn?: string | undefined
  /**
   * The target DuckDB schema, which is created if necessary. Default: the current schema, usually
   * `main`.
   */
  readonly schema?: string | undefined
  /** The name of the attached DuckDB database to write to. Default: the current database. */
  readonly catalog?: string | undefined
  /**
   * If true, the sync keeps running in the background after it has caught up. Default: false, which
   * stops once it has caught up.
   */
  readonly follow?: boolean | undefined
  /**
   * The delay between sync passes when `follow` is set, in milliseconds. Commits that arrive during
   * the delay share a DuckDB transaction. Default: 250.
   */
  readonly intervalMs?: number | undefined
  /**
   * Enables the change feed, with the `enableChanges` defaults, on any database for which you have
   * not enabled it. This requires the `admin` role and adds overhead to writes. Default: false, in
   * which case a database without a change feed fails to sync.
   */
  readonly enableChanges?: boolean | undefined
  /**
   * What happens if a database's cursor can no longer be used. If true (default), its rows are
   * replaced by a new snapshot, with a warning. If false, the database fails with CURSOR_INVALID,
   * and keeps its rows.
   */
  readonly rebuild?: boolean | undefined
  /**
   * What happens if no DuckDB type holds all values of a column exactly. If false (default), the
   * database fails with DUCKDB_FAILED, and keeps its rows. If true, a value that does not match the
   * column's type is NULL there, and is stored in an extra column such as `total__text`.
   */
  readonly mixedTypes?: boolean | undefined
  /**
   * Whether to tolerate databases that fail to sync. A failure in one database never stops the
   * others. If false (default), `syncToDuckDB` and `waitFor` reject once the other databases have
   * finished. If true, they resolve, and the database is listed in `status.failed`. When both
   * `follow` and `databases` are set, a failed database never causes `syncToDuckDB` to reject.
   */
  readonly skipFailed?: boolean | undefined
  /** Called after each DuckDB transaction, and after each batch within a large transaction. */
  readonly onProgress?: ((status: DuckDBSyncStatus) => void) | undefined
  /** Receives warnings. Default: `process.emitWarning`. */
  readonly onWarning?: ((warning: DuckDBSyncWarning) => void) | undefined
  /**
   * The timeout for each request to the cluster, in milliseconds. Default: the client's timeout.
   */
  readonly timeoutMs?: number | undefined
  /**
   * Stops the sync and rolls back any incomplete transaction. A pending call rejects with ABORTED.
   */
  readonly signal?: AbortSignal | undefined
}

export interface DuckDBSyncStatus {
  /** The number of selected databases. */
  readonly databases: number
  /**
   * The number of selected databases known to have commits that are not yet in DuckDB, excluding
   * failed databases.
   */
  readonly pending: number
  /**
   * The number of inserts, updates and deletes that this sync has read, including snapshot rows.
   */
  readonly rows: number
  /**
   * The databases that could not be copied. Their rows in DuckDB are out of date or missing. With
   * `follow`, the sync keeps retrying.
   */
  readonly failed: readonly { readonly database: string; readonly error: QuorumliteError }[]
}

export interface DuckDBSyncWarning {
  /**
   * - `rebuild`: a database's rows are being replaced with a new snapshot.
   * - `column`: with `mixedTypes`, an extra column was added for values of another type.
   * - `failed`: a database failed to sync or, if `database` is not set, the whole sync failed.
   */
  readonly kind: 'rebuild' | 'column' | 'failed'
  readonly message: string
  readonly database?: string | undefined
  readonly error?: QuorumliteError | undefined
}

/** A continuous sync, started with `follow`. It survives failovers and cluster outages. */
export interface DuckDBSync extends AsyncDisposable {
  readonly status: DuckDBSyncStatus
  /**
   * Resolves with the error if the sync stops unexpectedly because its client was closed, its token
   * was revoked, or DuckDB is no longer usable. It never rejects.
   */
  readonly failed: Promise<QuorumliteError>
  /**
   * Waits until the write at `position` is in DuckDB. If `position` is omitted, waits for all
   * writes that were acknowledged before the call.
   *
   * @throws QuorumliteError the error from a database that failed to sync; TIMEOUT, ABORTED, CLOSED
   * @example
   * const { position } = await db.execute('insert into invoice (total) values (20)')
   * await sync.waitFor(position, { database: db.name })
   */
  waitFor(position?: LogPosition, options?: DuckDBWaitOptions): Promise<void>
  /**
   * Stops the sync, rolls back any incomplete transaction, and resolves once the sync is no longer
   * using DuckDB. It does not close DuckDB or the client. Calling it again has no effect.
   *
   * @example
   * const duckdb = await DuckDBInstance.create('reports.duckdb')
   * const sync = await syncToDuckDB(db, duckdb, { follow: true })
   * await sync.close()
   * duckdb.closeSync()
   */
  close(): Promise<void>
}

/**
 * Options for `waitFor`. There is no timeout by default, because copying a snapshot can take a long
 * time.
 */
export interface DuckDBWaitOptions extends OperationOptions {
  /** Rejects only if this database fails to sync, ignoring failures in other databases. */
  readonly database?: string | undefined
}

export const SYNC_OPTIONS_RULE: OptionRule = rule.object<DuckDBSyncOptions>({
  databases: DATABASES_RULE,
  tenantColumn: rule.text,
  schema: rule.text,
  catalog: rule.text,
  follow: rule.boolean,
  intervalMs: rule.number(0),
  enableChanges: rule.boolean,
  rebuild: rule.boolean,
  mixedTypes: rule.boolean,
  skipFailed: rule.boolean,
  onProgress: rule.callback,
  onWarning: rule.callback,
  timeoutMs: rule.number(1),
  signal: rule.signal,
})
