import assert from 'node:assert'
import {
  CLUSTER_VERSION,
  ENTRY_PAGES_BYTES_MAX,
  OUTSTANDING_REQUESTS_MAX,
  TRANSACTION_BYTES_MAX,
  UPLOADS_PER_STREAM_MAX,
} from '@quorumlite/wire'
import { invalidOption } from './address-options.ts'

/** All limits of a node. docs/limits.md says what happens to a client beyond them. */
export interface NodeLimits {
  /** Requests that a session may have in flight. `packages/wire/src/limits.ts` has the limit of the driver. */
  readonly outstandingRequestsMax: number
  /** Writes that wait at the leader, of all sessions together. */
  readonly pendingWritesMax: number
  /** Page records in one log entry. Larger commits are fragmented. */
  readonly fragmentBytesMax: number
  /** Fragments of a commit that may be in the log without being applied. Other writes wait behind them, and every node has them in memory. */
  readonly partsInFlightMax: number
  /** Log bytes that a leader appends ahead of the commit index. */
  readonly uncommittedBytesMax: number
  /** Applied page bytes that the SQL worker has not published yet. Above this, applying pauses. */
  readonly appliedAheadBytesMax: number
  /** Log bytes after which a checkpoint starts. */
  readonly checkpointLogBytes: number
  /** A checkpoint also starts when the oldest entry since the last one has this age. Limits what a restart has to replay. */
  readonly checkpointIntervalMs: number
  /** Entries kept before a checkpoint, so that a follower that lags a little needs no snapshot. */
  readonly trailingEntries: number
  /** Bytes of these entries. If they are large, fewer are kept. */
  readonly trailingBytes: number
  /** With less free disk space than this, the leader accepts no writes. 0: disk space is not monitored. */
  readonly diskReserveBytes: number
  /**
   * WebAssembly memory of the SQL worker, for all databases. The leader refuses writes above 7/8 of it. Should be the same on all
   * nodes: a follower with less fails when its memory is used up.
   */
  readonly memoryBytesMax: number
  /** Interval at which the free disk space is checked. */
  readonly diskCheckMs: number
  /** Entries kept at most for a peer that receives a snapshot, and then continues from the log. */
  readonly keptEntriesMax: number
  /** Rate of all snapshots that this node sends, in compressed bytes. */
  readonly snapshotBytesPerSecond: number
  /** Rate at which pages are checked against their hashes, in memory and again on disk. 0: they are not checked. */
  readonly scrubBytesPerSecond: number
  /** Pages that a checkpoint reads and writes at a time. */
  readonly checkpointPagesPerBatch: number
  /**
   * A database is evicted from memory after it was idle for this time, and as long again for each MiB of its size. The next use loads it
   * from disk. Infinity: databases are evicted only if memory is short.
   */
  readonly evictIdleMs: number
  /** A statement that spends so long in SQLite is logged with its plan. Infinity: none is. */
  readonly slowStatementMs: number
  /** Size of an imported database file. It becomes one transaction. */
  readonly importBytesMax: number
  /** Bytes of uploads to this node besides the largest, until their writes are answered. Default: a sixteenth of `memoryBytesMax`. */
  readonly uploadBytesMax: number
  /** Files that are being uploaded on one client stream. */
  readonly uploadsPerStreamMax: number
  /** Bytes of the writes that wait at the leader. A single write of any size is accepted. */
  readonly pendingBytesMax: number
  /** Open sessions of the cluster. */
  readonly sessionsMax: number
  /** Open sessions of one peer id. */
  readonly sessionsPerClientMax: number
  /** Results that the cluster stores for retries. Above it, a session may have only a few. */
  readonly storedResultsMax: number
  /** Bytes of these results, including writes in flight: in total, and of one peer id. Further results are not kept. */
  readonly storedResultBytesMax: number
  readonly storedResultBytesPerClientMax: number
  /** Bytes of requests above 16 KiB that are not answered: on this node, and on one client stream. */
  readonly requestBytesMax: number
  readonly requestBytesPerStreamMax: number
  /** Bytes of responses that clients have not read: on this node, and on one client stream. */
  readonly unreadBytesMax: number
  readonly unreadBytesPerStreamMax: number
  /** A stream is closed if its client leaves responses unread for this time. */
  readonly unreadTimeoutMs: number
  /** Read-only transactions, row streams and exports: on this node, and on one client stream. */
  readonly openReadsMax: number
  readonly openReadsPerStreamMax: number
  /** A write transaction is rolled back if it is idle for this time while another client waits for its database. */
  readonly contendedTransactionIdleMs: number
  /** Memory of all reader threads together, for sorting and caches. Default: a quarter of `memoryBytesMax`. */
  readonly readerMemoryBytesMax: number
  /** How long a write may block the thread of all databases: a statement, a batch, and VACUUM, CREATE INDEX or a migration. */
  readonly statementTimeLimitMs: number
  readonly batchTimeLimitMs: number
  readonly maintenanceTimeLimitMs: number
  /** How long a query may run in a reader thread until its next chunk of rows. */
  readonly readerTimeLimitMs: number
  /**
   * Reader threads beyond `readerThreads` that are kept for other clients and databases. A node starts at most three times as many,
   * each when it is needed. From 0 to 4.
   */
  readonly readerThreadsReserve: number
  /** Of all clients of one principal together, on this node; sessions in the cluster. They do not apply to the cluster secret. */
  readonly connectionsPerPrincipalMax: number
  readonly relayedStreamsPerPrincipalMax: number
  readonly sessionsPerPrincipalMax: number
  readonly requestsPerPrincipalMax: number
  readonly requestBytesPerPrincipalMax: number
  readonly transactionsPerPrincipalMax: number
  readonly openReadsPerPrincipalMax: number
  readonly unreadBytesPerPrincipalMax: number
  readonly uploadBytesPerPrincipalMax: number
  /** Sessions that one request may keep alive. */
  readonly keptSessionsMax: number
  /** How long a leadership transfer waits for open transactions, and then for writes in flight. */
  readonly transferDrainMs: number
  /** A node that has joined and never caught up is removed when it has not answered a leader for this time. */
  readonly joinExpiryMs: number
  /** Timeout of reads and administrative requests that have none of their own. */
  readonly requestTimeoutMs: number
  /** The cluster version does not rise above this while this node is a member, so that an upgrade can be rolled back. */
  readonly clusterVersionMax: number
}

/** The address space of WebAssembly. */
const WASM_BYTES_MAX = 2 ** 32
/** Static data and stack take 16 MiB of it. */
const WASM_BYTES_MIN = 32 << 20

export const DEFAULT_NODE_LIMITS: NodeLimits = checked({
  outstandingRequestsMax: OUTSTANDING_REQUESTS_MAX,
  pendingWritesMax: 16_384,
  fragmentBytesMax: ENTRY_PAGES_BYTES_MAX,
  partsInFlightMax: 4,
  uncommittedBytesMax: 64 << 20,
  appliedAheadBytesMax: 64 << 20,
  checkpointLogBytes: 16 << 20,
  checkpointIntervalMs: 300_000,
  trailingEntries: 8_192,
  trailingBytes: 64 << 20,
  diskReserveBytes: 256 << 20,
  ...memoryLimits(WASM_BYTES_MAX),
  diskCheckMs: 1_000,
  keptEntriesMax: 131_072,
  snapshotBytesPerSecond: 128 << 20,
  scrubBytesPerSecond: 1 << 20,
  checkpointPagesPerBatch: 64,
  evictIdleMs: 60_000,
  slowStatementMs: 100,
  importBytesMax: TRANSACTION_BYTES_MAX,
  uploadsPerStreamMax: UPLOADS_PER_STREAM_MAX,
  pendingBytesMax: 2 * TRANSACTION_BYTES_MAX,
  sessionsMax: 65_536,
  sessionsPerClientMax: 128,
  storedResultsMax: 262_144,
  storedResultBytesMax: 32 << 20,
  storedResultBytesPerClientMax: 4 << 20,
  requestBytesPerStreamMax: 64 << 20,
  unreadBytesPerStreamMax: 32 << 20,
  unreadTimeoutMs: 30_000,
  openReadsMax: 128,
  openReadsPerStreamMax: 64,
  contendedTransactionIdleMs: 1_500,
  statementTimeLimitMs: 1_000,
  batchTimeLimitMs: 5_000,
  maintenanceTimeLimitMs: 60_000,
  readerTimeLimitMs: 60_000,
  readerThreadsReserve: 1,
  connectionsPerPrincipalMax: 1_024,
  relayedStreamsPerPrincipalMax: 128,
  sessionsPerPrincipalMax: 8_192,
  requestsPerPrincipalMax: 8_192,
  transactionsPerPrincipalMax: 1_024,
  openReadsPerPrincipalMax: 192,
  keptSessionsMax: 1_024,
  transferDrainMs: 1_000,
  joinExpiryMs: 3_600_000,
  requestTimeoutMs: 10_000,
  clusterVersionMax: CLUSTER_VERSION,
})

/** Adds the defaults of the limits that are not given. @throws QuorumliteError INVALID_ARGUMENT */
export function resolveNodeLimits(given: Partial<NodeLimits> = {}): NodeLimits {
  const { memoryBytesMax = WASM_BYTES_MAX } = given
  try {
    return checked({ ...DEFAULT_NODE_LIMITS, ...memoryLimits(memoryBytesMax), ...given })
  } catch (cause) {
    throw invalidOption('limits', `breaks this rule: ${(cause as Error).message}`)
  }
}

/** A node with less memory for databases also uses less for other purposes. */
function memoryLimits(
  memoryBytesMax: number,
): Pick<
  NodeLimits,
  | 'memoryBytesMax'
  | 'uploadBytesMax'
  | 'requestBytesPerPrincipalMax'
  | 'unreadBytesPerPrincipalMax'
  | 'uploadBytesPerPrincipalMax'
  | 'readerMemoryBytesMax'
  | 'requestBytesMax'
  | 'unreadBytesMax'
> {
  const bufferBytesMax = Math.max(32 << 20, Math.floor(memoryBytesMax / 32))
  return {
    memoryBytesMax,
    requestBytesMax: bufferBytesMax,
    unreadBytesMax: bufferBytesMax,
    requestBytesPerPrincipalMax: Math.floor(1.5 * bufferBytesMax),
    unreadBytesPerPrincipalMax: Math.floor(1.5 * bufferBytesMax),
    uploadBytesMax: Math.floor(memoryBytesMax / 16),
    uploadBytesPerPrincipalMax: Math.floor(memoryBytesMax / 32),
    readerMemoryBytesMax: Math.max(2 * WASM_BYTES_MIN, Math.floor(memoryBytesMax / 4)),
  }
}

/** Checks that the limits fit together. */
function checked(limits: NodeLimits): NodeLimits {
  assert(
    limits.pendingWritesMax >= limits.outstandingRequestsMax,
    'the queue has space for all requests of one session',
  )
  assert(
    limits.fragmentBytesMax <= ENTRY_PAGES_BYTES_MAX,
    'a fragment fits into a message to peers',
  )
  const fragmentsBytes = limits.partsInFlightMax * limits.fragmentBytesMax
  assert(
    fragmentsBytes <= limits.uncommittedBytesMax / 2,
    'fragments leave space for other entries',
  )
  assert(limits.partsInFlightMax > 0, 'at least one fragment may be in flight')
  assert(
    limits.pendingBytesMax > limits.importBytesMax,
    'other writes are accepted beside an import',
  )
  assert(
    limits.keptEntriesMax >= limits.trailingEntries,
    'the log for a peer has at least the trailing entries',
  )
  // Otherwise a chunk of 64 pages would take so long that the receiver gives up.
  assert(limits.snapshotBytesPerSecond >= 32 << 10, 'a snapshot makes progress')
  assert(limits.scrubBytesPerSecond >= 0, 'the rate of scrubbing is not negative')
  assert(limits.appliedAheadBytesMax >= 0, 'the apply queue has a limit')
  assert(limits.checkpointPagesPerBatch > 0, 'a checkpoint writes pages')
  assert(
    limits.checkpointIntervalMs > 0 && limits.checkpointLogBytes > 0,
    'checkpoints have an interval',
  )
  // The page store has room for 32 readers.
  assert(
    [0, 1, 2, 3, 4].includes(limits.readerThreadsReserve),
    'readerThreadsReserve is from 0 to 4',
  )
  for (const kind of ['statement', 'batch', 'maintenance', 'reader'] as const)
    assert(limits[`${kind}TimeLimitMs`] > 0, `${kind}TimeLimitMs is positive`)
  assert(limits.joinExpiryMs > 0, 'nodes have time to catch up')
  assert(limits.slowStatementMs > 0, 'slow statements take some time')
  assert(limits.evictIdleMs > 0, 'databases in use are not evicted')
  assert(limits.trailingEntries >= 0 && limits.trailingBytes >= 0, 'the trailing log has a size')
  const { memoryBytesMax } = limits
  assert(
    memoryBytesMax >= WASM_BYTES_MIN && memoryBytesMax <= WASM_BYTES_MAX,
    'the memory fits into the address space and is enough for SQLite',
  )
  assert(limits.diskReserveBytes >= 0 && limits.diskCheckMs > 0, 'the disk check has an interval')
  const { clusterVersionMax } = limits
  assert(
    Number.isInteger(clusterVersionMax) &&
      clusterVersionMax >= 1 &&
      clusterVersionMax <= CLUSTER_VERSION,
    'clusterVersionMax is a version that this release knows',
  )
  return limits
}
