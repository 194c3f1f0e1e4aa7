// The tables of a node's limits. The types and checks of the option `limits`, the flag `--limit`,
// the names in errors and the tables of docs/reference/limits.md are all derived from them. The docstring of
// each settable limit is copied into docs/reference/limits.md, and has to stay on one line.
// `isolatedDeclarations` needs the `as` in each row.

import { COMMIT_HEADER } from '../commit-header.ts'
import {
  ENTRY_PAGES_BYTES_MAX,
  OUTSTANDING_REQUESTS_MAX,
  PAGE_BYTES,
  RESULT_BYTES_MAX,
  TRANSACTION_BYTES_MAX,
  UPLOADS_PER_STREAM_MAX,
} from '../limits.ts'
import { CLUSTER_VERSION, CLUSTER_VERSION_MIN } from '../version.ts'

/** A value that is a multiple of an earlier limit in the tables, rounded up. */
export interface Ratio {
  readonly factor: number
  readonly of: string
  readonly atLeast: number
  readonly atMost: number
}

type Value = number | Ratio
type Setting = readonly [byDefault: Value, min: number, max?: number]

const KIB = 1024
const MIB = 1024 * KIB
const GIB = 1024 * MIB
const HOUR = 3_600_000
const DAY = 24 * HOUR
/** The sizes within an encoded commit: see wasm/README.md. */
const PAGE_RECORD_BYTES = 8 + PAGE_BYTES
const COMMIT_PAGES = Math.floor((TRANSACTION_BYTES_MAX - COMMIT_HEADER.bytes) / PAGE_RECORD_BYTES)

export const STABLE_LIMITS = {
  /** Maximum memory for pages, transactions and connections. The default is lower if the container or machine has less than 10 GiB. */
  memoryBytesMax: [4 * GIB, 32 * MIB, 4 * GIB] as Setting,
  /** Page cache size. Uncached pages are read from disk. If neither memory limit is set, the default is capped at 1/4 of RAM. */
  pageMemoryBytes: [times(3 / 4, 'memoryBytesMax'), 16 * PAGE_BYTES, 3 * GIB] as Setting,
  /** The leader rejects writes if its free disk space falls below this value. 0 disables disk monitoring. */
  diskReserveBytes: [256 * MIB, 0] as Setting,
  /** Maximum run time of a statement in a transaction that is not `long`. All databases wait while the statement runs. */
  statementTimeLimitMs: [1_000, 1, DAY] as Setting,
  /** Maximum run time of a write from a client that uses a token. Other clients are limited only by their own timeout. */
  longWriteTimeLimitMs: [60_000, 1, DAY] as Setting,
  /** Maximum number of concurrent long writes, each of which uses a thread. Additional long writes wait. */
  writeThreads: [times(1 / (256 * MIB), 'memoryBytesMax', 1, 4), 1, 6] as Setting,
  /** Maximum timeout that a transaction can request, unless it is `long`. An open transaction blocks other writes to its database. */
  transactionTotalMs: [600_000, 1, DAY] as Setting,
  /** Maximum timeout for any transaction from a client that uses a token, if lower than `transactionTotalMs`. */
  tokenTransactionTotalMs: [30_000, 1, DAY] as Setting,
  /** How long a token client's transaction can be idle while another principal is waiting, unless the transaction sets `timeoutMs`. */
  contendedTransactionIdleMs: [1_500, 1, DAY] as Setting,
  /** Maximum time for a query to produce its next chunk of rows. Other queries in the same thread wait while it runs. */
  readerTimeLimitMs: [60_000, 1, DAY] as Setting,
  /** How long a query can hold its snapshot, which retains old pages in memory. A read-only transaction can request more time. */
  snapshotAgeMaxMs: [times(1, 'readerTimeLimitMs', 60_000), 1, DAY] as Setting,
  /** Amount of new log data that triggers a checkpoint. Beyond its first 32 KiB, an entry counts at 1/8 of its size. Lower values mean faster restarts but more disk writes. */
  checkpointLogBytes: [16 * MIB, KIB] as Setting,
  /** Rate limit for sending compressed snapshots. The minimum prevents receivers from timing out. */
  snapshotBytesPerSecond: [128 * MIB, 32 * KIB] as Setting,
  /** Statements that spend at least this long in SQLite are logged with their query plan. */
  slowStatementMs: [100, 1, Infinity] as Setting,
  /** Number of normalized statements for which each node keeps statistics. 0 disables statement statistics. */
  statementStatisticsMax: [5_000, 0, 100_000] as Setting,
  /** How long a non-voting member can be unreachable before it is removed, unless it is listed individually in `peers`. */
  memberExpiryMs: [HOUR, 1] as Setting,
  /** Caps the cluster version, so that an upgrade can be rolled back. */
  clusterVersionMax: [CLUSTER_VERSION, CLUSTER_VERSION_MIN, CLUSTER_VERSION] as Setting,
}

export const EXPERIMENTAL_LIMITS = {
  /** Maximum run time of a script in a transaction that is not `long`. Checked between statements. */
  batchTimeLimitMs: [times(5, 'statementTimeLimitMs', 5_000), 1, DAY] as Setting,
  /** An export is aborted if the client stops reading for this long. Its total duration is unlimited. */
  exportAgeMaxMs: [HOUR, 1, DAY] as Setting,
  /** Maximum memory for old page versions retained by open reads. When it is exceeded, the oldest reads fail. */
  snapshotBytesMax: [times(1 / 4, 'pageMemoryBytes', MIB), MIB, 4 * GIB] as Setting,
  /** Maximum memory for SQLite connections per thread. When it is exceeded, the least recently used connections are closed. */
  connectionMemoryBytes: [times(1 / 8, 'pageMemoryBytes', 64 * MIB), 64 * KIB, 2 * GIB] as Setting,
  /** Maximum memory for sorts and caches across all reader threads. Each write thread can use the same amount, or up to 128 MiB if that is more. */
  readerMemoryBytesMax: [times(1 / 4, 'memoryBytesMax', 64 * MIB), 64 * MIB, 4 * GIB] as Setting,
  /** Maximum size of the temporary tables and indexes in a transaction that is not `long`. */
  temporaryBytesMax: [times(1 / 16, 'memoryBytesMax'), 64 * KIB, 4 * GIB] as Setting,
  // The maximum is 2 because the page store has room for only 32 readers, including write threads.
  /** Reader threads reserved for other clients, in addition to `readerThreads`. A node may start up to three times this many extra threads. */
  readerThreadsReserve: [1, 0, 2] as Setting,
  /** Maximum number of open read-only transactions, row streams and exports per node. */
  openReadsMax: [128, 1] as Setting,
  /** Maximum number of commit streams and change notification streams per node. */
  commitStreamsMax: [1_024, 1] as Setting,
  /** Maximum number of page streams per node. Each stream pins a checkpoint's pages on disk. */
  pageStreamsMax: [16, 1] as Setting,
  /** Maximum result size for a write, or for a statement in a transaction. The node buffers the result in memory. */
  resultBytesMax: [
    times(1 / 8, 'memoryBytesMax', 16 * MIB, 128 * MIB),
    MIB,
    RESULT_BYTES_MAX,
  ] as Setting,
  /** Maximum total size of the responses that clients have not read yet. */
  unreadBytesMax: [times(1 / 32, 'memoryBytesMax', 32 * MIB), MIB] as Setting,
  /** A stream is closed if the client leaves responses unread for this long. */
  unreadTimeoutMs: [30_000, 1, DAY] as Setting,
  /** Maximum total size of in-flight requests larger than 16 KiB. */
  requestBytesMax: [times(1 / 32, 'memoryBytesMax', 32 * MIB), MIB] as Setting,
  /** Maximum number of writes queued on the leader. Must be large enough for all of one session's in-flight writes. */
  pendingWritesMax: [16_384, OUTSTANDING_REQUESTS_MAX] as Setting,
  /** Maximum total size of queued writes. Must exceed `importBytesMax`, so that one large write cannot fill the queue. */
  pendingBytesMax: [
    times(1 / 2, 'memoryBytesMax', 64 * MIB, 2 * TRANSACTION_BYTES_MAX),
    1,
  ] as Setting,
  /** Maximum size of a large write, which is uploaded to memory. Database files are uploaded to disk instead. */
  importBytesMax: [
    times(1 / 4, 'memoryBytesMax', 32 * MIB, TRANSACTION_BYTES_MAX),
    1,
    TRANSACTION_BYTES_MAX,
  ] as Setting,
  /** Scratch space that a write can use in addition to 8 times its database's size limit. */
  scratchBaseBytes: [32 * MIB, 0] as Setting,
  /** Maximum total size of the files awaiting import on the leader's disk, per principal that uses a token. */
  scratchBytesPerPrincipalMax: [4 * GIB, 1] as Setting,
  /** Maximum total size of a node's uploads, excluding the largest. An upload counts until the node responds to its write. */
  uploadBytesMax: [times(1 / 16, 'memoryBytesMax'), 1] as Setting,
  /** An upload is discarded if it receives no data for this long. */
  uploadIdleMs: [30_000, 1, DAY] as Setting,
  /** Maximum number of open sessions in the cluster. A client usually needs two. */
  sessionsMax: [65_536, 1] as Setting,
  /** Maximum number of open sessions per client. Clients are identified by peer ID. */
  sessionsPerClientMax: [128, 1] as Setting,
  /** Number of write results that the cluster stores for retries. Beyond this, each session can store only a few. */
  storedResultsMax: [262_144, 1] as Setting,
  /** Maximum total size of stored results, including in-flight writes. Additional results are not stored. */
  storedResultBytesMax: [32 * MIB, MIB] as Setting,
  /** Maximum number of streams that one principal can have open to a node. */
  connectionsPerPrincipalMax: [1_024, 1] as Setting,
  /** Maximum number of in-flight requests per principal. */
  requestsPerPrincipalMax: [8_192, 1] as Setting,
  /** Maximum number of transactions holding or waiting for a write lock, per principal. */
  transactionsPerPrincipalMax: [1_024, 1] as Setting,
  /** Maximum amount of page data in one log entry. Larger commits are split into fragments. */
  fragmentBytesMax: [ENTRY_PAGES_BYTES_MAX, 2 * PAGE_BYTES, ENTRY_PAGES_BYTES_MAX] as Setting,
  /** Maximum number of unapplied fragments in the log. Other writes queue behind them. */
  fragmentsInFlightMax: [4, 1, 32] as Setting,
  /** Triggers a checkpoint when the oldest log entry that has not been checkpointed reaches this age. */
  checkpointIntervalMs: [300_000, 1] as Setting,
  /** Number of log entries retained from before a checkpoint. A follower that falls further behind needs a snapshot. */
  trailingEntries: [8_192, 0] as Setting,
  /** Maximum total size of the `trailingEntries`. If entries are large, fewer are retained. */
  trailingBytes: [64 * MIB, 0] as Setting,
  /** How long log entries are retained for commit streams that are lagging or that resume on this node. */
  commitHistoryMs: [60_000, 0, DAY] as Setting,
  /** Maximum total size of the log entries retained for `commitHistoryMs`. */
  commitHistoryBytes: [512 * MIB, 0] as Setting,
  /** Maximum rate at which pages are verified against their hashes, both in memory and on disk. 0 disables scrubbing. */
  scrubBytesPerSecond: [MIB, 0] as Setting,
  /** Minimum duration of a full scrub. The scrub rate is lowered to match. With 0, scrubbing always runs at the maximum rate. */
  scrubCycleMs: [600_000, 0] as Setting,
  /** How often free disk space is checked. */
  diskCheckMs: [1_000, 1, DAY] as Setting,
}

/** Limits that no option can set. Tests lower them, to reach them sooner. */
export const FIXED_LIMITS = {
  openReadsPerStreamMax: times(1 / 2, 'openReadsMax') as Value,
  openReadsPerPrincipalMax: times(1.5, 'openReadsMax') as Value,
  commitStreamsPerStreamMax: times(1 / 4, 'commitStreamsMax') as Value,
  commitStreamsPerPrincipalMax: times(1 / 2, 'commitStreamsMax') as Value,
  pageStreamsPerStreamMax: times(1 / 2, 'pageStreamsMax') as Value,
  pageStreamsPerPrincipalMax: times(1 / 2, 'pageStreamsMax') as Value,
  requestBytesPerPrincipalMax: times(1.5, 'requestBytesMax') as Value,
  unreadBytesPerPrincipalMax: times(1.5, 'unreadBytesMax') as Value,
  uploadBytesPerStreamMax: times(1 / 2, 'uploadBytesMax') as Value,
  uploadBytesPerPrincipalMax: times(1 / 2, 'uploadBytesMax') as Value,
  sessionsPerPrincipalMax: times(1 / 8, 'sessionsMax', 2) as Value,
  storedResultBytesPerClientMax: times(1 / 8, 'storedResultBytesMax') as Value,
  /**
   * These two limits are not ratios, because a stream needs room for large messages even on a small
   * node.
   */
  requestBytesPerStreamMax: (64 * MIB) as Value,
  unreadBytesPerStreamMax: (32 * MIB) as Value,
  relayedStreamsPerPrincipalMax: 128,
  outstandingRequestsMax: OUTSTANDING_REQUESTS_MAX as Value,
  uploadsPerStreamMax: UPLOADS_PER_STREAM_MAX as Value,
  /**
   * The memory may grow to this for a commit of another node, which cannot be refused. It is higher
   * than `memoryBytesMax` if that has its default, because the leader may have a larger machine.
   */
  committedMemoryBytesMax: times(1, 'memoryBytesMax') as Value,
  /** The number of sessions that one request may keep alive. */
  keptSessionsMax: 1_024,
  /** Timeout of reads and administrative requests that have none of their own. */
  requestTimeoutMs: 10_000,
  /**
   * How many bytes of log a leader may append ahead of the commit index. Fragments take at most
   * half of this.
   */
  uncommittedBytesMax: (64 * MIB) as Value,
  /**
   * The size of the applied pages that the SQL worker has not published yet. Above this or 64 MiB,
   * applying pauses.
   */
  appliedAheadBytesMax: times(1 / 8, 'pageMemoryBytes') as Value,
  /**
   * The number of log entries that are kept for a peer that receives a snapshot, if the disk has
   * space. Each one takes memory.
   */
  keptEntriesMax: times(16, 'trailingEntries', 4_194_304) as Value,
  /** The number of pages that a checkpoint reads and writes at a time. */
  checkpointPagesPerBatch: 64,
  /** How long a leadership transfer waits for open transactions, and then for writes in flight. */
  transferDrainMs: 1_000,
  /**
   * A client that sends no keep-alive for this long loses its transaction if another one is
   * waiting.
   */
  transactionSilenceMs: times(2, 'contendedTransactionIdleMs') as Value,
  /** The number of pages that one transaction may write. */
  transactionPagesMax: COMMIT_PAGES as Value,
  /**
   * The time limit for reading the schema of an imported file, or for compiling one of its objects.
   * It is short because every connection repeats that work.
   */
  importCompileMs: 500,
  /** A query that takes longer in the SQL worker starts again in a reader thread. */
  shortReadMs: 2,
  /** A write that takes longer in the SQL worker starts again in a write thread. */
  shortWriteMs: times(1 / 20, 'statementTimeLimitMs') as Value,
  /**
   * Like `shortWriteMs`, but in steps of SQLite's virtual machine. Simulations need this, because
   * their clock stands still during a statement.
   */
  shortWriteSteps: Number.MAX_SAFE_INTEGER as Value,
  /**
   * The limits of one time slice: how long queued work runs before new messages are read, and how
   * many rows a query returns in it.
   */
  sliceMs: 10,
  sliceRowsMax: 1_024,
  /**
   * The size of the commits that wait for a majority. Above it, writers pause, because a new write
   * would only wait behind those commits.
   */
  speculativeBytesMax: (8 * MIB) as Value,
  /** How often the age and the size of the snapshots of reads are checked. */
  snapshotSweepMs: 250,
  /**
   * The number of concurrent reads of one database, and of the idle connections that are kept for
   * later reads.
   */
  readersMax: 256,
  idleReadersMax: 8,
}

/** The names by which errors refer to limits that are constants in the code. */
export const CONSTANT_LIMITS = [
  'accessRecordsMax',
  'attachedDatabasesMax',
  'batchBytesMax',
  'batchStatementsMax',
  'columnNamesBytesMax',
  'concurrentTransactionsMax',
  'databasesMax',
  'keptResultBytesMax',
  'localIterationsMax',
  'membersMax',
  'metricsPerStreamMax',
  'parametersMax',
  'queryParameterBytesMax',
  'relayedStreamsMax',
  'requestsPerStreamMax',
  'rowBytesMax',
  'sqlTextBytesMax',
  'stepsPerTransactionMax',
  'transactionBytesMax',
  'transactionsPerStreamMax',
  'valueBytesMax',
] as const

type Numbers<Table> = { readonly [Name in keyof Table]: number }

/** The configurable limits. See docs/reference/limits.md for their defaults and ranges. */
export interface LimitOptions extends Partial<Numbers<typeof STABLE_LIMITS>> {
  /** Experimental limits, which may be changed or removed in any release. */
  readonly experimental?: Partial<Numbers<typeof EXPERIMENTAL_LIMITS>>
}

/** The effective values of all of a node's limits. */
export type NodeLimits = Numbers<
  typeof STABLE_LIMITS & typeof EXPERIMENTAL_LIMITS & typeof FIXED_LIMITS
>

export type LimitName = keyof NodeLimits | (typeof CONSTANT_LIMITS)[number] | 'databaseBytesMax'

function times(factor: number, of: string, atLeast = 0, atMost: number = Infinity): Ratio {
  return { factor, of, atLeast, atMost }
}
