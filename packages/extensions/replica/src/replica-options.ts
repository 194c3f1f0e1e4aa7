// The public types of replicateToFile, and the rules for its options.

import type { OperationOptions } from '@quorumlite/client'
import { type Omission, type OptionRule, type QuorumliteError, rule } from '@quorumlite/wire'

export interface FileReplicaOptions {
  /**
   * The permissions of the file and its WAL, such as `0o640`. Default: `0o600` for a new file. An
   * existing file keeps its permissions.
   */
  readonly mode?: number | undefined
  /**
   * The minimum delay between two transactions on the file, in milliseconds. Commits that arrive
   * during the delay share a transaction. Default: 50.
   */
  readonly intervalMs?: number | undefined
  /** Receives warnings. Default: `process.emitWarning`. */
  readonly onWarning?: ((warning: FileReplicaWarning) => void) | undefined
  /** Called after each batch of changes, including during the initial load. */
  readonly onProgress?: ((status: FileReplicaStatus) => void) | undefined
  /** Stops the replica. A pending call rejects with ABORTED. */
  readonly signal?: AbortSignal | undefined
  /**
   * Writes the file in this process, which is safe only if no other code in it opens the file.
   *
   * @internal
   */
  readonly inProcess?: boolean | undefined
}

export interface FileReplicaStatus {
  /**
   * The file has all commits that were acknowledged before this time. Undefined if the file has no
   * data, either because the initial load is incomplete or because the data was erased.
   */
  readonly syncedAt: Date | undefined
  /** The time since `syncedAt`, in milliseconds. */
  readonly lagMs: number | undefined
  /** The number of inserts, updates and deletes read so far, including snapshot rows. */
  readonly rows: number
  /** The parts of the schema that the token may read, but that the file lacks. */
  readonly omitted: readonly Omission[]
  /** Why the file is currently not being updated. The replica keeps retrying. */
  readonly error: QuorumliteError | undefined
}

export interface FileReplicaWarning {
  /**
   * - `omitted`: the file lacks a table, view, column, index or constraint.
   * - `reload`: the file's contents are being replaced with a new snapshot.
   * - `erased`: the token has lost access, so all tables were removed from the file.
   * - `blocked`: a reader's open transaction prevents the WAL from being emptied.
   * - `failed`: the file could not be updated, and the replica retries.
   * - `stopped`: the replica has stopped, and its `failed` promise has resolved.
   */
  readonly kind: 'omitted' | 'reload' | 'erased' | 'blocked' | 'failed' | 'stopped'
  readonly message: string
  readonly error?: QuorumliteError | undefined
}

/** A running replica. It survives failovers, outages, schema changes and changes to its grants. */
export interface FileReplica extends AsyncDisposable {
  readonly status: FileReplicaStatus
  /**
   * Resolves with the error if the replica stops because its client was closed, its token was
   * revoked, its file was deleted, or the process that writes the file was killed. It never rejects.
   */
  readonly failed: Promise<QuorumliteError>
  /**
   * Waits until the file has all writes that were acknowledged before the call. By default, it waits
   * through an outage.
   *
   * @throws QuorumliteError any other error that prevents an update of the file; TIMEOUT, ABORTED,
   * CLOSED
   * @example
   * await using file = await replicateToFile(db, 'shop.db')
   * await db.execute('delete from cart')
   * await file.catchUp()
   */
  catchUp(options?: OperationOptions): Promise<void>
  /**
   * Stops the replica, and rolls back any incomplete transaction. The file remains readable. Calling
   * it again has no effect.
   *
   * @example
   * const file = await replicateToFile(db, 'shop.db')
   * await file.close()
   */
  close(): Promise<void>
}

export const REPLICA_OPTIONS_RULE: OptionRule = rule.object<FileReplicaOptions>({
  mode: rule.where('permissions that let the owner read and write, such as 0o640', (it) =>
    rule.integer(0o600, 0o777).accepts(it),
  ),
  intervalMs: rule.milliseconds(0),
  onWarning: rule.callback,
  onProgress: rule.callback,
  signal: rule.signal,
  inProcess: rule.internal(rule.boolean),
})
