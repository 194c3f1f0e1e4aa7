import type { MessagePort } from 'node:worker_threads'
import type { Connection } from '@quorumlite/sqlite'
import type { BudgetedRows, ConnectionOwner, FunctionModule } from '@quorumlite/sql'
import type { Channel } from '@quorumlite/transport'
import type {
  DatabaseState,
  LocalCall,
  LocalTransactions,
  LogHistory,
  SlowPath,
  Member,
  NodeMetrics,
  Statement,
  Role,
} from '@quorumlite/wire'
import type { NodeEvent } from './events.ts'
import type { StopOptions } from './stop-options.ts'

/** A running cluster node. Disposing of the node stops it. */
export interface Node extends AsyncDisposable {
  readonly info: NodeInfo
  /**
   * Resolves with the cause if the node fails. A failed node serves no requests, and must be
   * stopped and reopened.
   */
  readonly failed: Promise<Error>
  /**
   * True if the replica runs in a worker thread, and that thread has been blocked for five election
   * timeouts.
   */
  readonly isBlocked?: boolean
  /**
   * Opens an in-process client stream to this node. The driver, identified by `peerId`,
   * authenticates with the cluster secret like any other client.
   */
  connect(peerId: string): Channel
  /**
   * Lets another thread open client streams even while the calling thread is blocked. The other
   * thread calls `connectThrough` with the other end of `port`. Absent if the node has no worker
   * threads.
   */
  acceptConnections?(port: MessagePort): void
  /**
   * Opens the databases of this node for reads in the calling thread. May be called once.
   *
   * @throws QuorumliteError UNAVAILABLE if the system provides no shared memory
   */
  openLocalDatabases(options?: LocalDatabasesOptions): Promise<LocalAccess>
  /**
   * Collects the current metrics of the node. The promise may never settle if the node has failed
   * or stopped.
   */
  collectMetrics(): Promise<NodeMetrics>
  /**
   * Transfers leadership to a member that is not shutting down, if there is one. The node then
   * rejects new writes from other processes and waits for their in-flight writes, all within about
   * `drainMs`. This lets its archiver upload the last acknowledged commit, even if this is the last
   * node to stop.
   */
  endRemoteWrites(drainMs: number): Promise<void>
  /**
   * Tells the other members that this node is about to stop, while it still serves requests. On a
   * `NodeWithMonitoring`, `health().ready` is false from now on. `drain` does this too.
   */
  announceStop(): void
  /**
   * Prepares for `stop` so that client requests do not fail: hands off the voter role and
   * leadership, and waits for open transactions and reads.
   *
   * @throws QuorumliteError only with `leave`, if the node may still be a member
   */
  drain(options?: StopOptions): Promise<void>
  /**
   * Closes all streams, finishes the disk writes in progress, and releases the data directory. It
   * does not wait for a disk that hangs. Calling it again has no further effect.
   *
   * @throws QuorumliteError STORAGE_LOST, after the node has stopped
   */
  stop(): Promise<void>
}

/** The node that `openNode` returns: a `Node` with health, metrics and a log. */
export interface NodeWithMonitoring extends Node {
  /**
   * Drains the node, then stops it. Later calls wait for the first one.
   *
   * @throws the error of `drain` or STORAGE_LOST, after the node has stopped
   */
  stop(options?: StopOptions): Promise<void>
  /** Passes an event of the host thread to the logger and to `onEvent`. */
  emit(event: NodeEvent): void
  /** Returns the health that the node has reported last. It sends no message, so it is cheap. */
  health(): NodeHealth
  readonly metrics: ReadMetrics
  /**
   * Resolves when `health().ready` is true.
   *
   * @throws the cause if the node fails; QuorumliteError CLOSED if it is stopped, ABORTED
   */
  whenReady(signal?: AbortSignal): Promise<void>
  /** Reports the node as not ready, for this reason, until the result is disposed. */
  holdReadiness(reason: string): Disposable
  /** Calls `listener` whenever `health()` may have changed, until the result is disposed. */
  watchHealth(listener: () => void): Disposable
}

/**
 * Returns this node's metrics, as an object or in the Prometheus text format. This does not require
 * a leader. See docs/reference/monitoring.md for the list of metrics.
 *
 * @throws the cause if the node has failed; QuorumliteError CLOSED, INVALID_ARGUMENT
 */
export interface ReadMetrics {
  /**
   * Returns the metrics and the slow statements as an object.
   *
   * @example
   * const { metrics, slowStatements } = await ql.metrics()
   */
  (): Promise<NodeMetrics>
  /**
   * Returns the metrics in the Prometheus text format.
   *
   * @example
   * response.end(await ql.metrics('prometheus'))
   */
  (format: 'prometheus'): Promise<string>
}

export interface NodeHealth {
  /** True if the node has neither failed nor stopped. It may still be waiting for other nodes. */
  readonly live: boolean
  /**
   * True if the node has a known leader, has caught up since startup, is not stalled, and is
   * accepting requests.
   */
  readonly ready: boolean
  readonly leader: boolean
  /**
   * The node's role. Omitted during startup, and after the node has failed or stopped. A promoted
   * spare reports `spare` until it has caught up.
   */
  readonly role?: Role
  /** Why the node is not ready. Absent if it is ready. */
  readonly reason?: string
}

export interface NodeInfo {
  readonly nodeId: number
  readonly peerId: string
  /**
   * The addresses of the node. `open` reports them as `host:port`. Internally, they are multiaddrs
   * that end with `/p2p/` and the peer ID.
   */
  readonly addresses: readonly string[]
  /** The cluster ID, in hexadecimal. */
  readonly clusterId: string
  /** The members when the node started. */
  readonly members: readonly Member[]
  /**
   * Set if the node has `readLeases: true`.
   *
   * @internal
   */
  readonly trustsClocks?: true
}

export interface LocalDatabasesOptions {
  /** How long a single SQLite call may block the calling thread. Default: 1,000 ms. */
  readonly timeLimitMs?: number
  /**
   * Reads throw STALE once the node has had no contact with a leader, or has applied no committed
   * entry, for this long. `Infinity` disables the limit. Default: 10,000 ms.
   */
  readonly maxStalenessMs?: number
}

/** The databases of a node, for reads in the calling thread. */
export interface LocalDatabases {
  /**
   * Opens a connection. Each read sees what this node has published at that time.
   *
   * @throws QuorumliteError DATABASE_NOT_FOUND; UNAVAILABLE if the database was dropped or is being
   * replaced by a snapshot; CLOSED
   */
  connect(database: string): Connection
  /**
   * Has to be called after each use of connections to this database that are kept open. They then
   * count against `limits.experimental.connectionMemoryBytes`, and their owner may be asked to close
   * them.
   */
  touch?(database: string, owner: ConnectionOwner): void
  /**
   * The id of the copy that the node serves under this name now, if any. An open connection does
   * not notice by itself that its database was dropped or has moved, so call this before each read.
   */
  idOf?(database: string): number | undefined
  /** Adds a read that has failed to the statement statistics. */
  countFailure?(database: string, sql: string, error: Error): void
  close(): void
}

/** How the calling thread reads the databases of its node. */
export interface LocalAccess {
  /** For `db.local`. Closing them also ends the reads of `reader`. */
  readonly databases: LocalDatabases
  /** For the queries of the driver. */
  readonly reader: LocalReader
}

/** What a thread needs to read the memory of a node. */
export interface LocalAccessKey {
  /** Leads to the SQL worker. */
  readonly port: MessagePort
  readonly timelineMemory: SharedArrayBuffer
  readonly publicationsMemory: SharedArrayBuffer
  readonly leaseMemory: SharedArrayBuffer
  readonly connectionMemoryBytes: number
  readonly functions: FunctionModule | undefined
}

/** Answers short queries, and runs short transactions, in the calling thread. */
export interface LocalReader {
  /** The timeline of the node's log indexes. Undefined while the reader cannot be used. */
  readonly timelineId: Uint8Array | undefined
  /** Tries a query, linearizably or on a state that has at least the log index `minimum`. */
  query(database: string, statement: Statement, minimum: number | 'linearizable'): LocalAttempt
  /** Counts a transaction, or a query that `query` has not answered, for the metrics and the status. */
  countPath(call: LocalCall, path: SlowPath | 'local'): void
  /** Whether the node last knew that it was current more than `ageMs` ago. Absent in a guest process. */
  isOlderThan?(ageMs: number): boolean
  /** Absent in a guest process. */
  readonly transactions?: LocalTransactions
}

/**
 * The result of trying a query locally. It is a slow-path reason if the node may be out of date,
 * and a promise if the query has to wait, which takes a few milliseconds.
 */
export type LocalAttempt = LocalAnswer | SlowPath | Promise<LocalAnswer | SlowPath>

export interface LocalAnswer {
  readonly timelineId: Uint8Array
  /** The log index of the rows. Without rows, any state from this index on is recent enough. */
  readonly index: number
  /**
   * The rows, or a slow-path reason if the query exceeded its budget or failed and must run in a
   * worker.
   */
  readonly rows: BudgetedRows | SlowPath
}

export interface StartupContext {
  /** Reports what the start waits for, to the log, `onWaiting` and the health of the node. */
  readonly onWaiting: (reason: string) => void
  readonly emit: (event: NodeEvent) => void
}

export interface BootstrapContext extends StartupContext {
  /** Whether this node bootstraps the cluster next. Otherwise one of its peers will. */
  readonly isBootstrapNode: boolean
  /** A path for temporary files, on the disk of the node. The next start deletes it. */
  readonly scratchDirectory: string
}

/** The node keeps looking for a cluster to join, and asks again soon. */
export interface BootstrapDelay {
  readonly kind: 'wait'
  readonly reason: string
  /** If true, the node's peers cannot bootstrap the cluster either. */
  readonly blocksPeers?: boolean
}

export type BootstrapDecision =
  | { readonly kind: 'bootstrap' }
  | BootstrapDelay
  /**
   * Only for the bootstrap node. The node releases its directory, calls `fill`, and starts again.
   * If the directory is still empty then, it asks again.
   */
  | { readonly kind: 'fill'; readonly fill: () => Promise<void> }

/**
 * A hook that is called, perhaps several times, when all listed nodes have empty directories and
 * are about to bootstrap a cluster. If it rejects, the start fails.
 */
export type BeforeBootstrap = (context: BootstrapContext) => Promise<BootstrapDecision>

/** The state at the end of the log in a data directory. */
export interface DiskState extends LogHistory {
  readonly clusterId: Uint8Array
  readonly timelineId: Uint8Array
  readonly databases: readonly DatabaseState[]
  readonly nextDatabaseId: number
  /** Whether a restore or a recovery wrote this state, and no node has served it yet. */
  readonly awaitsFirstStart: boolean
}

export interface RestartContext extends StartupContext {
  readonly disk: DiskState
  /** Whether the node's options would also let it start with an empty directory. */
  readonly canStartEmpty: boolean
}

export type RestartDecision =
  | { readonly kind: 'start' }
  /** The node releases its directory, calls `replace`, and starts again without this hook. */
  | { readonly kind: 'replace'; readonly replace: () => Promise<void> }

/**
 * A hook that is called when the only member of a cluster starts with existing data, before it
 * listens or appends to its log. If it rejects, startup fails.
 */
export type BeforeRestart = (context: RestartContext) => Promise<RestartDecision>

export interface StartupHooks {
  /** Called before the data directory is opened, while the health checks are already served. */
  readonly beforeOpen?: ((context: StartupContext) => Promise<void>) | undefined
  readonly beforeBootstrap?: BeforeBootstrap | undefined
  readonly beforeRestart?: BeforeRestart | undefined
}
