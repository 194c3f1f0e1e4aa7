import type { OperationOptions } from '@quorumlite/client'
import type { IntegerMode, LogPosition, QuorumliteError } from '@quorumlite/wire'
import type { LocalDatabase } from '../local/local-database.ts'

export interface ReadReplicaOptions {
  /**
   * Reads throw STALE if the replica may lack a write that was acknowledged longer ago than this,
   * in milliseconds. Minimum: 100. With `Infinity`, reads return the last known state however long
   * an outage lasts. Default: 10,000.
   */
  readonly maxStalenessMs?: number | undefined
  /**
   * The size of the largest database that the replica accepts, in bytes; at most 3 GiB. With the
   * old pages of open iterators, a load and the memory of queries, the replica takes up to twice
   * that plus 64 MiB. Default: 1 GiB.
   */
  readonly bytesMax?: number | undefined
  /**
   * A read is interrupted after this time, in milliseconds: it blocks the thread. Default: 1,000.
   */
  readonly timeLimitMs?: number | undefined
  /** How integers are returned. Default: as in the options of the client. */
  readonly integers?: IntegerMode | undefined
  /** The path or file URL of a module with SQL functions, as in the options of `open`. */
  readonly functions?: string | URL | undefined
  /**
   * Called for every 256 KiB that is loaded while the replica opens. If it throws, opening fails.
   */
  readonly onProgress?: ((progress: ReadReplicaProgress) => void) | undefined
  /** For how long opening may make no progress, in milliseconds. Default: 60,000. */
  readonly timeoutMs?: number | undefined
  /** Cancels opening, with ABORTED. It has no effect later. */
  readonly signal?: AbortSignal | undefined
}

/** How much of the database has been loaded. It starts again from 0 if the sending node is lost. */
export interface ReadReplicaProgress {
  readonly bytes: number
  readonly bytesTotal: number
}

/**
 * A copy of one database in the memory of this process, which follows the cluster. It is read
 * synchronously, as `db.local` is. It changes only between turns of the event loop, from one
 * committed state to a later one.
 *
 * Besides the errors of {@link LocalDatabase}, reads throw:
 * - STALE: it has been cut off, or behind, for longer than `maxStalenessMs`.
 * - UNAVAILABLE: it has discarded its pages, and loads them again.
 * - DATABASE_NOT_FOUND: the database was dropped. The replica continues with a new one of that
 *   name.
 * - The error of {@link ReadReplica.failed}, from then on.
 */
export interface ReadReplica extends LocalDatabase, AsyncDisposable {
  readonly name: string
  /** Reads see exactly the commits up to this position. */
  readonly position: LogPosition
  /**
   * An upper bound of the replica's staleness, in milliseconds: reads see all writes that were
   * acknowledged longer ago than this. It is checked with the leader once a second, so the usual
   * delay is much shorter.
   */
  readonly lagMs: number
  /**
   * Resolves with the cause if the replica ends by itself, and has freed its memory:
   * PERMISSION_DENIED or AUTHENTICATION_FAILED after a revocation, MEMORY_LOW above `bytesMax`,
   * CANCELLED by an operator, CLOSED with its client. It outlasts outages, recoveries and restores
   * of the cluster.
   */
  readonly failed: Promise<QuorumliteError>
  /**
   * Resolves when reads see this position, which may be that of any result of any database.
   * Default: the latest that the client has received, so the replica has all its writes.
   *
   * @throws QuorumliteError TIMEOUT, ABORTED, TIMELINE_CHANGED, and the error of `failed`
   * @example
   * const { position } = await db.execute('update item set price = 5 where id = 1')
   * await replica.waitFor(position)
   */
  waitFor(position?: LogPosition, options?: OperationOptions): Promise<void>
  /**
   * Resolves when reads see all writes that were acknowledged to any client before this call, as a
   * linearizable query would. It asks the leader; concurrent calls share a request.
   *
   * @throws QuorumliteError TIMEOUT, ABORTED, and the error of `failed`
   * @example
   * await replica.sync({ timeoutMs: 1000 })
   * const item = replica.get('select * from item where id = ?', [1])
   */
  sync(options?: OperationOptions): Promise<void>
  /**
   * Frees the memory of the replica. Later reads throw CLOSED, and the client stays open. Closing
   * again has no further effect.
   *
   * @example
   * await replica.close()
   */
  close(): Promise<void>
}
