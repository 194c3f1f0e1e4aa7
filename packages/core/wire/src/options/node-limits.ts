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
  /** Memory for pages, transactions and connections. The default is less in a container or machine below 10 GiB. */
  memoryBytesMax: [4 * GIB, 32 * MIB, 4 * GIB] as Setting,
  /** Memory for pages; others are read from disk. Without either memory limit, at most 1/4 of the RAM. */
  pageMemoryBytes: [times(3 / 4, 'memoryBytesMax'), 16 * PAGE_BYTES, 3 * GIB] as Setting,
  /** With less free disk space, a leader accepts no writes. 0: the disk is not monitored. */
  diskReserveBytes: [256 * MIB, 0] as Setting,
  /** Run time of a statement in a transaction that is not `long`. All databases wait for it. */
  statementTimeLimitMs: [1_000, 1, DAY] as Setting,
  /** Run time of a write by a client with a token. For other clients, their own timeout is the limit. */
  longWriteTimeLimitMs: [60_000, 1, DAY] as Setting,
  /** Number of long writes that run at a time, each in a thread. Further ones wait. */
  writeThreads: [times(1 / (256 * MIB), 'memoryBytesMax', 1, 4), 1, 6] as Setting,
  /** The most time that a transaction can ask for, unless it is `long`. It blocks other writes to its database. */
  transactionTotalMs: [600_000, 1, DAY] as Setting,
  /** Replaces `transactionTotalMs` for all transactions of clients with a token, if it is lower. */
  tokenTransactionTotalMs: [30_000, 1, DAY] as Setting,
  /** How long a token's transaction without a `timeoutMs` may be idle while another principal waits for it. */
  contendedTransactionIdleMs: [1_500, 1, DAY] as Setting,
  /** Run time of a query until its next chunk of rows. Other queries of its thread wait for it. */
  readerTimeLimitMs: [60_000, 1, DAY] as Setting,
  /** Duration of a query, which keeps old pages in memory. A read-only transaction can ask for more. */
  snapshotAgeMaxMs: [times(1, 'readerTimeLimitMs', 60_000), 1, DAY] as Setting,
  /** Size of new log after which a checkpoint starts. Less means faster restarts and more disk writes. */
  checkpointLogBytes: [16 * MIB, KIB] as Setting,
  /** Rate at which a node sends compressed snapshots. Below the minimum, receivers would time out. */
  snapshotBytesPerSecond: [128 * MIB, 32 * KIB] as Setting,
  /** A statement that spends at least this long in SQLite is logged with its plan. */
  slowStatementMs: [100, 1, Infinity] as Setting,
  /** A member without a vote, and without an address of its own in `peers`, is removed after this time of silence. */
  memberExpiryMs: [HOUR, 1] as Setting,
  /** The cluster version does not rise above this, so that an upgrade can be rolled back. */
  clusterVersionMax: [CLUSTER_VERSION, CLUSTER_VERSION_MIN, CLUSTER_VERSION] as Setting,
}

export const EXPERIMENTAL_LIMITS = {
  /** Run time of a script in a transaction that is not `long`. It is checked between statements. */
  batchTimeLimitMs: [times(5, 'statementTimeLimitMs', 5_000), 1, DAY] as Setting,
  /** An export ends if its client reads nothing for this time. Its duration has no limit. */
  exportAgeMaxMs: [HOUR, 1, DAY] as Setting,
  /** Memory for old page versions that open reads keep. Above it, the oldest reads fail. */
  snapshotBytesMax: [times(1 / 4, 'pageMemoryBytes', MIB), MIB, 4 * GIB] as Setting,
  /** Memory of the SQLite connections of one thread. Above it, the least recently used ones are closed. */
  connectionMemoryBytes: [times(1 / 8, 'pageMemoryBytes', 64 * MIB), 64 * KIB, 2 * GIB] as Setting,
  /** Memory of all reader threads together, for sorting and caches. Each write thread may have as much, or up to 128 MiB. */
  readerMemoryBytesMax: [times(1 / 4, 'memoryBytesMax', 64 * MIB), 64 * MIB, 4 * GIB] as Setting,
  /** Size of the temporary tables and indexes of a transaction that is not `long`. */
  temporaryBytesMax: [times(1 / 16, 'memoryBytesMax'), 64 * KIB, 4 * GIB] as Setting,
  // The maximum is 2 because the page store has room for only 32 readers, including write threads.
  /** Threads beyond `readerThreads` for other clients. A node may start three times as many. */
  readerThreadsReserve: [1, 0, 2] as Setting,
  /** Number of open read-only transactions, row streams and exports on a node. */
  openReadsMax: [128, 1] as Setting,
  /** Number of streams of commits or notices on a node. */
  commitStreamsMax: [1_024, 1] as Setting,
  /** Number of streams of pages on a node. Each keeps the pages of a checkpoint on disk. */
  pageStreamsMax: [16, 1] as Setting,
  /** Size of the result of a write, or of a statement in a transaction. The node holds it in memory. */
  resultBytesMax: [
    times(1 / 8, 'memoryBytesMax', 16 * MIB, 128 * MIB),
    MIB,
    RESULT_BYTES_MAX,
  ] as Setting,
  /** Total size of the responses that clients have not read yet. */
  unreadBytesMax: [times(1 / 32, 'memoryBytesMax', 32 * MIB), MIB] as Setting,
  /** A stream is closed if its client leaves responses unread for this time. */
  unreadTimeoutMs: [30_000, 1, DAY] as Setting,
  /** Total size of the unanswered requests that are larger than 16 KiB. */
  requestBytesMax: [times(1 / 32, 'memoryBytesMax', 32 * MIB), MIB] as Setting,
  /** Number of writes that wait at the leader. All writes of one session have to fit. */
  pendingWritesMax: [16_384, OUTSTANDING_REQUESTS_MAX] as Setting,
  /** Total size of the waiting writes. It must exceed `importBytesMax`, or one large write keeps others out. */
  pendingBytesMax: [
    times(1 / 2, 'memoryBytesMax', 64 * MIB, 2 * TRANSACTION_BYTES_MAX),
    1,
  ] as Setting,
  /** Size of a large write, which is uploaded into memory. Database files go to disk instead. */
  importBytesMax: [
    times(1 / 4, 'memoryBytesMax', 32 * MIB, TRANSACTION_BYTES_MAX),
    1,
    TRANSACTION_BYTES_MAX,
  ] as Setting,
  /** The scratch files of a write may take this, and 8 times the size limit of its database. */
  scratchBaseBytes: [32 * MIB, 0] as Setting,
  /** Files of one principal with a token on the leader's disk, until they are loaded. */
  scratchBytesPerPrincipalMax: [4 * GIB, 1] as Setting,
  /** Total size of the uploads to a node besides the largest, until their writes are answered. */
  uploadBytesMax: [times(1 / 16, 'memoryBytesMax'), 1] as Setting,
  /** An upload that gets no data for this time is discarded. */
  uploadIdleMs: [30_000, 1, DAY] as Setting,
  /** Number of open sessions in the cluster. A client usually needs two. */
  sessionsMax: [65_536, 1] as Setting,
  /** Number of open sessions of one client, identified by its peer id. */
  sessionsPerClientMax: [128, 1] as Setting,
  /** Number of results that the cluster stores for retries. Above it, a session may have only a few. */
  storedResultsMax: [262_144, 1] as Setting,
  /** Total size of the stored results, including writes in flight. Further results are not kept. */
  storedResultBytesMax: [32 * MIB, MIB] as Setting,
  /** Number of streams that one principal may have open to a node. */
  connectionsPerPrincipalMax: [1_024, 1] as Setting,
  /** Number of unanswered requests of one principal. */
  requestsPerPrincipalMax: [8_192, 1] as Setting,
  /** Number of transactions of one principal that hold or wait for a database. */
  transactionsPerPrincipalMax: [1_024, 1] as Setting,
  /** Size of the pages in one log entry. Larger commits are split into fragments. */
  fragmentBytesMax: [ENTRY_PAGES_BYTES_MAX, 2 * PAGE_BYTES, ENTRY_PAGES_BYTES_MAX] as Setting,
  /** Number of fragments in the log that are not applied yet. Other writes wait behind them. */
  fragmentsInFlightMax: [4, 1, 32] as Setting,
  /** A checkpoint also starts when the oldest entry since the last one has this age. */
  checkpointIntervalMs: [300_000, 1] as Setting,
  /** Log entries kept from before a checkpoint. A follower that lags further needs a snapshot. */
  trailingEntries: [8_192, 0] as Setting,
  /** Total size of the `trailingEntries`. If the entries are large, fewer are kept. */
  trailingBytes: [64 * MIB, 0] as Setting,
  /** How long log entries are kept for streams of commits that lag or move to this node. */
  commitHistoryMs: [60_000, 0, DAY] as Setting,
  /** Total size of the log entries that are kept for `commitHistoryMs`. */
  commitHistoryBytes: [512 * MIB, 0] as Setting,
  /** Highest rate at which pages are checked against their hashes, in memory and again on disk. 0: never. */
  scrubBytesPerSecond: [MIB, 0] as Setting,
  /** Shortest time for one check of all pages; the rate is lowered to fit. 0: always the highest rate. */
  scrubCycleMs: [600_000, 0] as Setting,
  /** Interval at which the free disk space is checked. */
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
  /**
   * A write that takes longer in the SQL worker starts again in a write thread. `shortWriteMs`
   * applies while other databases are in use, and `loneWriteMs` otherwise.
   */
  shortWriteMs: times(1 / 20, 'statementTimeLimitMs') as Value,
  loneWriteMs: times(3 / 4, 'statementTimeLimitMs') as Value,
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

/** The limits that can be set. docs/reference/limits.md has their defaults and ranges. */
export interface LimitOptions extends Partial<Numbers<typeof STABLE_LIMITS>> {
  /** Experimental limits, which any release may change or remove. */
  readonly experimental?: Partial<Numbers<typeof EXPERIMENTAL_LIMITS>>
}

/** The value of each limit of a node. */
export type NodeLimits = Numbers<
  typeof STABLE_LIMITS & typeof EXPERIMENTAL_LIMITS & typeof FIXED_LIMITS
>

export type LimitName = keyof NodeLimits | (typeof CONSTANT_LIMITS)[number] | 'databaseBytesMax'

function times(factor: number, of: string, atLeast = 0, atMost: number = Infinity): Ratio {
  return { factor, of, atLeast, atMost }
}
