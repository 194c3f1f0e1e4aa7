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
   * Copies several databases into shared tables: names, or a test of each name. Databases that are
   * created later are included, and the rows of dropped ones are deleted. Default: only the
   * database that is passed, without a tenant column.
   */
  readonly databases?: readonly string[] | ((name: string) => boolean) | undefined
  /**
   * With `databases`: the first column of each table, which has the name of the database. Default:
   * `tenant`.
   */
  readonly tenantColumn?: string | undefined
  /** The schema in DuckDB. It is created if necessary. Default: the current one, usually `main`. */
  readonly schema?: string | undefined
  /** The name of an attached database in DuckDB. Default: the current one. */
  readonly catalog?: string | undefined
  /**
   * If false (default), the sync catches up and ends. If true, it catches up and continues in the
   * background.
   */
  readonly follow?: boolean | undefined
  /**
   * With `follow`, the pause between two rounds of copying, in milliseconds. Commits that arrive
   * during it share a transaction of DuckDB. Default: 250.
   */
  readonly intervalMs?: number | undefined
  /**
   * True: turns the change feed on where it is off, with the defaults of `enableChanges`. That
   * needs the role `admin`, and makes writes more expensive. Default: false, such a database fails.
   */
  readonly enableChanges?: boolean | undefined
  /**
   * What happens if a database's cursor can no longer be used. If true (default), its rows are
   * replaced by a new snapshot, with a warning. If false, the database fails with CURSOR_INVALID,
   * and keeps its rows.
   */
  readonly rebuild?: boolean | undefined
  /**
   * A database that fails never stops the others. If false (default), the call and `waitFor` reject
   * once the other databases are done. If true, they resolve, and `status.failed` lists the
   * database. With both `follow` and `databases`, the call always resolves.
   */
  readonly skipFailed?: boolean | undefined
  /** Called after each transaction of DuckDB, and for each batch of a large one. */
  readonly onProgress?: ((status: DuckDBSyncStatus) => void) | undefined
  /** Receives warnings. Default: `process.emitWarning`. */
  readonly onWarning?: ((warning: DuckDBSyncWarning) => void) | undefined
  /** How long each request to the cluster may take. Default: the client's time limit. */
  readonly timeoutMs?: number | undefined
  /**
   * Rolls back what is incomplete, and ends the sync. A call that has not resolved rejects with
   * ABORTED.
   */
  readonly signal?: AbortSignal | undefined
}

export interface DuckDBSyncStatus {
  /** The number of selected databases. */
  readonly databases: number
  /**
   * The number of selected databases that are known to have commits which DuckDB lacks, without the
   * failed ones.
   */
  readonly pending: number
  /** The inserts, updates and deletes that this sync has read, those of snapshots included. */
  readonly rows: number
  /**
   * The databases that could not be copied. Their rows in DuckDB are those of an earlier state, or
   * absent. With `follow`, the sync keeps trying.
   */
  readonly failed: readonly { readonly database: string; readonly error: QuorumliteError }[]
}

export interface DuckDBSyncWarning {
  /**
   * - `rebuild`: the rows of a database are replaced by a new snapshot;
   * - `column`: a column was added for values of another type than that of their column;
   * - `failed`: a database has failed, or without `database` the sync as a whole.
   */
  readonly kind: 'rebuild' | 'column' | 'failed'
  readonly message: string
  readonly database?: string | undefined
  readonly error?: QuorumliteError | undefined
}

/**
 * A sync that was started with `follow`. It continues through failovers and outages of the cluster.
 */
export interface DuckDBSync extends AsyncDisposable {
  readonly status: DuckDBSyncStatus
  /**
   * Resolves with the cause if the sync ends by itself: its client was closed, its token revoked,
   * or DuckDB cannot be used any more. It never rejects.
   */
  readonly failed: Promise<QuorumliteError>
  /**
   * Resolves when DuckDB has the write with this position; without one, all writes that were
   * acknowledged before the call.
   *
   * @throws QuorumliteError the error of a database that fails; TIMEOUT, ABORTED, CLOSED
   * @example
   * const { position } = await db.execute('insert into invoice (total) values (20)')
   * await sync.waitFor(position, { database: db.name })
   */
  waitFor(position?: LogPosition, options?: DuckDBWaitOptions): Promise<void>
  /**
   * Rolls back what is incomplete, and resolves when DuckDB is no longer used. It closes neither
   * DuckDB nor the client. Closing again has no further effect.
   *
   * @example
   * const duckdb = await DuckDBInstance.create('reports.duckdb')
   * const sync = await syncToDuckDB(db, duckdb, { follow: true })
   * await sync.close()
   * duckdb.closeSync()
   */
  close(): Promise<void>
}

/** `timeoutMs` has no limit by default, because a snapshot can take long. */
export interface DuckDBWaitOptions extends OperationOptions {
  /** Only a failure of this database rejects the call. Failures of other databases are ignored. */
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
  skipFailed: rule.boolean,
  onProgress: rule.callback,
  onWarning: rule.callback,
  timeoutMs: rule.number(1),
  signal: rule.signal,
})
