import type { Clock, Random } from '@quorumlite/runtime'
import type { Dialer } from '@quorumlite/transport'
import type { IntegerMode, LogPosition } from '@quorumlite/wire'

export interface ConnectOptions {
  /**
   * Addresses of some nodes, as `host:port` or multiaddrs. One that answers is enough: it reports
   * the others. With a multiaddr that ends in `/p2p/ID`, only the node with that key is accepted.
   */
  readonly addresses: readonly string[]
  /**
   * The cluster's secret, which `quorumlite secret` has made: its text, the bytes of that text, or
   * its file. Client and node prove to each other that they know it; it is never sent.
   */
  readonly secret?: string | Uint8Array | { readonly file: string } | undefined
  /**
   * Instead of `secret`: a token from `quorumlite tokens create`, as text, bytes or file. The
   * client has the roles of its principal. It is never sent. A file is read again for each
   * connection, so that the token can be replaced while the client runs.
   */
  readonly token?: string | Uint8Array | { readonly file: string } | undefined
  /** The default database. Default: `main`. */
  readonly database?: string
  /** The default time limit of an operation, in milliseconds. Default: 10,000. */
  readonly timeoutMs?: number
  /**
   * Whether calls wait until their time limit while a majority of the voters is down. Default:
   * false, they fail after some seconds. In both cases they wait for elections, and for a cluster
   * that is starting.
   */
  readonly waitForMajority?: boolean
  /**
   * How long the client waits for the outcome of a write after its time limit, before it throws
   * OUTCOME_UNKNOWN. Default: 3000 ms. After that it continues to ask in the background.
   */
  readonly outcomeGraceMs?: number
  /**
   * How 64-bit integers are returned: `number` (default) throws INTEGER_OUT_OF_RANGE above 2^53-1;
   * `mixed` returns those as bigints; `bigint` returns all as bigints.
   */
  readonly integers?: IntegerMode
  /** The maximum size of the rows that a query or a write returns, in bytes. Default: 128 MiB. */
  readonly rowsBytesMax?: number
  /** The default of {@link BeginOptions.concurrent} for all transactions of this client. Default: false. */
  readonly concurrent?: boolean
  /** Whether errors have the `params` of their statement beside its `sql`. Default: false, because errors are often logged. */
  readonly paramsInErrors?: boolean
  /** Whether calls are spans of OpenTelemetry, if the application has registered a tracer provider. Default: true. */
  readonly tracing?: boolean
  /** Cancels connecting. */
  readonly signal?: AbortSignal
  /** A shared transport, which the client does not close. Default: its own, with a temporary key. */
  readonly transport?: Dialer
  /** For tests. */
  readonly clock?: Clock
  /** For tests. */
  readonly random?: Random
}

/** The options of `connect` that also apply to the client of `open`. */
export type ClientOptions = Omit<
  ConnectOptions,
  'addresses' | 'secret' | 'token' | 'database' | 'transport'
>

export interface OperationOptions {
  /** The time limit in milliseconds. */
  readonly timeoutMs?: number
  /** Cancels the operation, with code ABORTED. */
  readonly signal?: AbortSignal
}

/**
 * - `linearizable`: sees all writes that were acknowledged to any client before the read began. The
 *   node that answers asks the leader once.
 * - `session`: sees everything that this client has seen. Waits until the node has it.
 * - `stale`: sees the current state of the node.
 */
export type ConsistencyLevel = 'linearizable' | 'session' | 'stale'

/** `any` node that can be reached (first the one in this process), the `leader`, or a node by its id. */
export type ReadFrom = 'leader' | 'any' | number

export interface ReadOptions {
  /** Default: `linearizable`. */
  readonly consistency?: ConsistencyLevel
  /** For `session`: the minimum log position to read from. Default: the latest that this client has received. */
  readonly position?: LogPosition
  /** For `stale`: rejects nodes that have not heard from a leader, or have stood still, for longer than this. Default: no limit. */
  readonly maxStalenessMs?: number
  /** Default: the leader if it is connected, otherwise any connected node. */
  readonly readFrom?: ReadFrom
}

export interface AttachOptions {
  /**
   * Up to 10 other databases, by the alias under which the SQL names them. All are read at one
   * position of the log, and each needs the role `read`. An alias is a letter or underscore followed
   * by letters, digits and underscores, and neither `main` nor `temp`. Only for reads: writes
   * change one database.
   *
   * @example
   * const text = 'select name, total from customer join billing.invoice using (customer_id)'
   * await db.query(text, [], { attach: { billing: 'tenant-7' } })
   */
  readonly attach?: Readonly<Record<string, string>> | undefined
}

export interface RowOptions {
  /** Returns rows as arrays of values. Values of columns with the same name are then all included. */
  readonly values?: boolean
  /** Adds `columnTypes` to the result: the declared type of each column. Nodes of release 0.2 do not send them. */
  readonly columnTypes?: boolean
  /** Default: as in the options of `connect`. */
  readonly integers?: IntegerMode
}

export interface QueryOptions extends OperationOptions, ReadOptions, AttachOptions, RowOptions {
  /** Default: as in the options of `connect`. */
  readonly rowsBytesMax?: number
}

export interface DescribeOptions extends OperationOptions, ReadOptions, AttachOptions {
  /** Adds `tables` to the description. */
  readonly tables?: boolean
}

export interface ChunkedReadOptions extends ReadOptions {
  /**
   * The time limit for each chunk, in milliseconds. The time that the reader needs does not count.
   * To limit the total time, use `signal` with `AbortSignal.timeout()`.
   */
  readonly timeoutMs?: number
  /** Cancels the stream, also on the node, with code ABORTED. */
  readonly signal?: AbortSignal
  /** Chunks of up to 256 KiB that are sent ahead of the reader, and kept in memory. 1 to 64; default: 8. */
  readonly window?: number
}

export interface StreamOptions extends ChunkedReadOptions, AttachOptions, RowOptions {}

export type ExportOptions = ChunkedReadOptions

export interface ExecuteOptions extends OperationOptions, RowOptions {
  /** Executes with `PRAGMA foreign_keys = OFF`, which some schema changes need. */
  readonly foreignKeysOff?: boolean
  /**
   * For schema changes: foreign keys are off at first, and the write fails if it leaves a violation
   * that was not there before. Like any write, it may run for its `timeoutMs`.
   */
  readonly migration?: boolean
  /** For the rows of all statements together. Above it, nothing is changed. Default: as in the options of `connect`. */
  readonly rowsBytesMax?: number
}

/** `timeoutMs` applies to each commit. */
export interface ExecuteManyOptions extends OperationOptions {
  /**
   * - `all` (default): one transaction. The rows are collected first, and may take 128 MiB.
   * - `chunk`: one transaction for each chunk, in order. Any number of rows takes bounded memory.
   *   After an error, earlier chunks stay committed.
   */
  readonly commit?: 'all' | 'chunk'
  /** Rows of a chunk, which also ends at 512 KiB. Default: 4096. */
  readonly chunkRows?: number
  /** Called after each commit with the number of rows that are committed so far. */
  readonly onCommit?: (rowCount: number) => void
}

/** The options of {@link ReadOptions} and `attach` apply to read-only transactions. Others run on the leader. */
export interface BeginOptions extends ReadOptions, AttachOptions {
  /** Reads from one snapshot, on any node, and does not block writers. */
  readonly readOnly?: boolean
  /**
   * How long the transaction may stay open, in milliseconds, however long it pauses. It is also the
   * time limit for BEGIN (which waits for the writer), for each statement and for COMMIT. More than
   * the node's limit `transactionTotalMs` (with a token: `tokenTransactionTotalMs`) is refused with
   * INVALID_ARGUMENT; `Infinity` asks for that maximum. Default: it may stay open for 30 s, or for
   * the client's `timeoutMs` if that is longer. A read-only one gets at least `snapshotAgeMaxMs`.
   */
  readonly timeoutMs?: number
  /** Only how long the transaction may stay open, if that differs from `timeoutMs`. */
  readonly durationMs?: number
  /**
   * Runs in a write thread of the leader, and waits for one if all are busy. Its statements may then
   * take the whole `timeoutMs` instead of a second, and each costs a little more. With the cluster
   * secret, `transactionTotalMs` does not apply. Default: in a write thread if `timeoutMs` is given
   * here, is above 10 s, and a thread is free.
   *
   * @example
   * await db.transaction((tx) => tx.execute('DELETE FROM visit'), { long: true, timeoutMs: 600_000 })
   */
  readonly long?: boolean
  /**
   * Lets other writes and transactions run between the statements of this one. All stay strictly
   * serializable: if they change a result that it has got, it fails with TRANSACTION_CONFLICT.
   * `transaction()` then calls its function again, at most twice, so the function must have no
   * other effects. `lastInsertRowid` is only reported for tables with an INTEGER PRIMARY KEY.
   * Ignored with `long` and `readOnly`. Default: as in the options of `connect`, or false.
   *
   * @example
   * await db.transaction((tx) => transfer(tx, from, to, 100), { concurrent: true })
   */
  readonly concurrent?: boolean
  /** Rolls back, with code ABORTED. */
  readonly signal?: AbortSignal
  readonly integers?: IntegerMode
  /** For the rows of each statement. One that writes and exceeds it rolls the transaction back. */
  readonly rowsBytesMax?: number
}

export interface TransactionOptions extends BeginOptions {
  /** How often the function may run again after its leader was lost and nothing was committed. Conflicts do not count. Default: 0. */
  readonly retries?: number
}

export interface CreateDatabaseOptions extends OperationOptions {
  /** Succeeds if the database exists. */
  readonly ifNotExists?: boolean
}

export interface CopyDatabaseOptions extends OperationOptions {
  /** Succeeds, and copies nothing, if the new database exists. */
  readonly ifNotExists?: boolean
}

export interface SizeLimitOptions extends OperationOptions {
  /** Default: all databases that have no limit of their own. */
  readonly database?: string
}

export interface DropDatabaseOptions extends OperationOptions {
  /** Succeeds if the database does not exist. */
  readonly ifExists?: boolean
}

export interface ImportOptions extends OperationOptions {
  /** Creates the database if it does not exist, and the import succeeds. Before cluster version 3, a failed import leaves it empty. Default: true. */
  readonly create?: boolean
  /** For how long the import may make no progress. Default: ten minutes. `signal` can limit its duration. */
  readonly timeoutMs?: number
  /** Called a few times a second or more. If it throws, the import ends as by its signal. */
  readonly onProgress?: ((progress: ImportProgress) => void) | undefined
}

/** A phase that is short may not be reported. After a change of the leader, they start again. */
export interface ImportProgress {
  readonly phase: 'uploading' | 'checking' | 'replicating'
  readonly bytes: number
  /** Undefined while a stream is uploaded. */
  readonly bytesTotal: number | undefined
}

export interface CloseOptions {
  /** How long pending calls, transactions and streams may take before they are aborted. Default: 0 ms. */
  readonly drainMs?: number
}
