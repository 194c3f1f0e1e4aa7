import assert from 'node:assert'
import {
  ENTRY_PAGES_BYTES_MAX,
  FRAME_BYTES_MAX,
  MESSAGE_OVERHEAD_BYTES_MAX,
  PAGE_BYTES,
  RECORDED_RESULT_BYTES_MAX,
  ROWS_CHUNK_BYTES,
  TRANSACTION_BYTES_MAX,
} from '@quorumlite/wire'

/** All limits of the SQL worker. */
export interface SqlLimits {
  /** Pages that one transaction may write. */
  readonly transactionPagesMax: number
  /** Page records of one log entry. A larger commit is split into fragments. */
  readonly fragmentBytesMax: number
  /** The recorded result of one request. */
  readonly recordedResultBytesMax: number
  /** The result of one statement in an interactive transaction. */
  readonly stepResultBytesMax: number
  /** One run of SQLite, which blocks this thread: also the log is not applied meanwhile. */
  readonly statementTimeLimitMs: number
  /** The same for VACUUM, REINDEX, ANALYZE, and CREATE INDEX, which cannot be split. */
  readonly maintenanceTimeLimitMs: number
  /** After a write had to be stopped, further writes of its session are refused for so long. */
  readonly sessionPauseMs: number
  /** The check of a file before it is imported, in a reader thread. */
  readonly importCheckMs: number
  /** Reading the schema of such a file, and compiling each table and view. Each new connection does so within its first statement. */
  readonly importCompileMs: number
  /** A query that takes longer in the SQL worker starts again in a reader thread. */
  readonly shortReadMs: number
  /** One run of SQLite in a reader thread, which blocks the other reads of that thread. */
  readonly readerTimeLimitMs: number
  /** Page caches and sorting of all reader threads. */
  readonly readerMemoryBytesMax: number
  /** All statements of a batch. Checked between statements. */
  readonly batchTimeLimitMs: number
  /** A statement that runs so long is reported. */
  readonly slowStatementMs: number
  /** A time slice: how long queues run before new messages are read. */
  readonly sliceMs: number
  /** What a query returns in one time slice. */
  readonly sliceRowsMax: number
  readonly sliceBytes: number
  /** Commits that wait for their quorum. Writer queues pause above it, because the next write would wait behind them. */
  readonly speculativeBytesMax: number
  /** An interactive write transaction blocks other writes: its idle time and its total time. */
  readonly transactionIdleMs: number
  readonly transactionTotalMs: number
  /** Its idle time while a request of another client stream waits for the writer. */
  readonly contendedTransactionIdleMs: number
  /** The age of a query or a read-only transaction, whose snapshot keeps old pages in memory. */
  readonly snapshotAgeMaxMs: number
  /** An export takes as long as its reader. Usually `snapshotBytesMax` ends it first. */
  readonly exportAgeMaxMs: number
  /** Old pages that are kept for snapshots. Above it the oldest snapshots are closed. */
  readonly snapshotBytesMax: number
  /** How often the age and the size of snapshots are checked. */
  readonly snapshotSweepMs: number
  /** Concurrent reads of one database, and the idle connections that are kept for the next ones. */
  readonly readersMax: number
  readonly idleReadersMax: number
  /** Databases with open connections. The least recently used ones are disconnected above it. */
  readonly connectedDatabasesMax: number
  /**
   * Connections of a database are closed after it was idle for so long. Its pages are evicted after
   * the same time, and once more for each MiB, if the last checkpoint has them.
   */
  readonly evictIdleMs: number
  /** Commands that wait for one evicted database. More reads are refused. */
  readonly heldCommandsMax: number
  /** Commits that wait for evicted databases. Above it `markApplied` waits, and so does the log. */
  readonly heldBytesMax: number
}

const MIB = 1024 * 1024
/** A page record in an encoded commit (wasm/README.md): its header and the page. */
const PAGE_RECORD_BYTES = 8 + PAGE_BYTES
const COMMIT_HEADER_BYTES = 32

export const DEFAULT_SQL_LIMITS: SqlLimits = checkedSqlLimits({
  transactionPagesMax: Math.floor(
    (TRANSACTION_BYTES_MAX - COMMIT_HEADER_BYTES) / PAGE_RECORD_BYTES,
  ),
  fragmentBytesMax: ENTRY_PAGES_BYTES_MAX,
  recordedResultBytesMax: RECORDED_RESULT_BYTES_MAX,
  stepResultBytesMax: 8 * MIB,
  statementTimeLimitMs: 1_000,
  maintenanceTimeLimitMs: 60_000,
  sessionPauseMs: 250,
  importCheckMs: 20_000,
  importCompileMs: 500,
  shortReadMs: 2,
  readerTimeLimitMs: 60_000,
  readerMemoryBytesMax: 1024 * MIB,
  batchTimeLimitMs: 5_000,
  slowStatementMs: Infinity,
  sliceMs: 10,
  sliceRowsMax: 1_024,
  sliceBytes: ROWS_CHUNK_BYTES,
  speculativeBytesMax: 8 * MIB,
  transactionIdleMs: 5_000,
  transactionTotalMs: 30_000,
  contendedTransactionIdleMs: 1_500,
  snapshotAgeMaxMs: 60_000,
  exportAgeMaxMs: 3_600_000,
  snapshotBytesMax: 512 * MIB,
  snapshotSweepMs: 250,
  readersMax: 256,
  idleReadersMax: 8,
  connectedDatabasesMax: 64,
  evictIdleMs: 60_000,
  heldCommandsMax: 4_096,
  heldBytesMax: 64 * MIB,
})

/** Checks the limits against each other and against those of the wire protocol. */
export function checkedSqlLimits(limits: SqlLimits): SqlLimits {
  const { transactionPagesMax, recordedResultBytesMax, stepResultBytesMax } = limits
  assert(
    transactionPagesMax * PAGE_RECORD_BYTES + COMMIT_HEADER_BYTES <= TRANSACTION_BYTES_MAX,
    'the largest transaction fits into its parts',
  )
  assert(limits.fragmentBytesMax <= ENTRY_PAGES_BYTES_MAX, 'peers accept a part')
  assert(limits.fragmentBytesMax >= 2 * PAGE_BYTES, 'a part holds a page')
  assert(recordedResultBytesMax <= RECORDED_RESULT_BYTES_MAX, 'peers accept what is recorded')
  assert(
    stepResultBytesMax + MESSAGE_OVERHEAD_BYTES_MAX <= FRAME_BYTES_MAX,
    'a result fits into a frame',
  )
  assert(limits.sliceBytes <= ROWS_CHUNK_BYTES, 'a slice is a piece of rows')
  assert(limits.transactionIdleMs <= limits.transactionTotalMs, 'idle time is part of the total')
  for (const [name, value] of Object.entries(limits)) assert(value > 0, `${name} is positive`)
  return limits
}
