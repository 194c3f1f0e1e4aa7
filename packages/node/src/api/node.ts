import type { MessagePort } from 'node:worker_threads'
import type { Connection } from '@quorumlite/sqlite'
import type { PointRows } from '@quorumlite/sql'
import type { Channel } from '@quorumlite/transport'
import type { LogPosition, Member, NodeMetrics, Statement, Role } from '@quorumlite/wire'
import type { NodeEvent } from './events.ts'
import type { StopOptions } from './stop-options.ts'

/** A running node of a cluster. Disposing stops it. */
export interface Node extends AsyncDisposable {
  readonly info: NodeInfo
  /** Resolves with the cause if the node fails. It then answers no requests, and has to be stopped and opened again. */
  readonly failed: Promise<Error>
  /** Its replica runs in another thread, which has been blocked for five election timeouts. */
  readonly isBlocked?: boolean
  /**
   * Opens a client stream to this node within the process. The driver at its other end, which calls
   * itself `peerId`, proves the cluster secret like any other client.
   */
  connect(peerId: string): Channel
  /** The same for another thread, which calls `openPortChannel` with the other end of `port`. Absent if the node has no threads. */
  connectPort?(peerId: string, port: MessagePort): void
  /**
   * Lets another thread open streams while this one is blocked: it calls `connectThrough` with the
   * other end of `port`. Absent if the node has no threads.
   */
  acceptConnections?(port: MessagePort): void
  /**
   * Opens the databases of this node for reads in the calling thread. May be called once.
   *
   * @throws QuorumliteError UNAVAILABLE if the system provides no shared memory
   */
  openLocalDatabases(options?: LocalDatabasesOptions): Promise<LocalDatabases>
  /** May never resolve after the node has ended. */
  collectMetrics(): Promise<NodeMetrics>
  /**
   * If this node is the only voter, it refuses new work from other processes, and waits at most
   * `drainMs` for their open writes. Its archiver can then upload the very last commit before `stop`.
   * With several voters it does nothing, since the next leader archives what follows.
   */
  endRemoteWrites(drainMs: number): Promise<void>
  /**
   * Prepares `stop`, so that no call of a client fails: transfers the leadership, and waits for
   * transactions and reads.
   *
   * @throws QuorumliteError only with `leave`, if the node may still be a member
   */
  drain(options?: StopOptions): Promise<void>
  /** Closes all streams, finishes what is being written and releases the data directory. Does not wait for a disk that hangs. Idempotent. */
  stop(): Promise<void>
}

/** A node as `openNode` returns it. */
export interface MonitoredNode extends Node {
  /** `health().ready` is false from now on, while the node still serves requests. `stop` implies it. */
  announceStop(): void
  /** Drains the node, then stops it. Later calls share the first one. @throws as `drain`, after the node has stopped */
  stop(options?: StopOptions): Promise<void>
  /** Passes an event of the host thread to the logger and to `onEvent`. */
  emit(event: NodeEvent): void
  /** The last health that the node has reported. Sends nothing. */
  health(): NodeHealth
  readonly metrics: ReadMetrics
  /**
   * Resolves when `health().ready` is true.
   *
   * @throws the cause if the node fails; QuorumliteError CLOSED if it is stopped, ABORTED
   */
  whenReady(signal?: AbortSignal): Promise<void>
}

/**
 * What this node has measured, as an object or in the text format of Prometheus. docs/monitoring.md
 * lists the metrics. Needs no leader.
 *
 * @throws the cause if the node has failed; QuorumliteError CLOSED, INVALID_ARGUMENT
 */
export interface ReadMetrics {
  (): Promise<NodeMetrics>
  (format: 'prometheus'): Promise<string>
}

export interface NodeHealth {
  /** The node has neither failed nor stopped. It may still wait for others. */
  readonly live: boolean
  /** It knows a leader, has caught up since its start, is not stalled, and accepts requests. */
  readonly ready: boolean
  readonly leader: boolean
  /** Absent while the node starts, and after its end. A promoted spare reports `spare` until it has caught up. */
  readonly role?: Role
  /** Why it is not ready. */
  readonly reason?: string
}

export interface NodeInfo {
  readonly nodeId: number
  readonly peerId: string
  /** Multiaddrs with `/p2p/`. */
  readonly addresses: readonly string[]
  /** Hexadecimal. */
  readonly clusterId: string
  /** The members when the node started. */
  readonly members: readonly Member[]
}

export interface LocalDatabasesOptions {
  /** How long one call of SQLite may block the calling thread. Default: 1,000 ms. */
  readonly timeLimitMs?: number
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
  /** All rows of a query that takes microseconds. Undefined: the query has to be sent to the node, which has the rows or the error. */
  pointRead(database: string, statement: Statement): LocalPointRows | undefined
  close(): void
}

export interface LocalPointRows extends PointRows {
  /** The rows reflect exactly the commits up to this position. */
  readonly position: LocalLogPosition
}

/** A position in the log of the node's group. */
export type LocalLogPosition = Omit<LogPosition, 'group'>

export interface FoundingContext {
  /** Whether this node founds the cluster next. Otherwise one of its peers will. */
  readonly isFounder: boolean
  /** Reports what the start waits for, to the log, `onWaiting` and the health of the node. */
  readonly onWaiting: (reason: string) => void
  readonly emit: (event: NodeEvent) => void
  /** A path for temporary files, on the disk of the node. The next start deletes it. */
  readonly scratchDirectory: string
}

/**
 * Called, perhaps several times, when all listed nodes have empty directories and are about to found
 * a cluster. It rejects to fail the start. For the founder it may instead resolve with a function that
 * fills the data directory: the node releases the directory, calls that function, and starts again.
 */
export type BeforeFounding = (
  context: FoundingContext,
) => Promise<(() => Promise<void>) | undefined>
