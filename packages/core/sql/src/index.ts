// What the replica and the host thread use. The SQL worker itself is `@quorumlite/sql/service`.

export { raisedTimeOf } from './reader/read-time.ts'
export { type OpenReader, ReplicaReader } from './client/replica-reader.ts'
export { PublishedIndex } from './client/published-index.ts'
export {
  SqlClient,
  type SqlEvent,
  type WriteCommand,
  type WriteReport,
} from './client/sql-client.ts'
export { StatementRecorder } from './execution/statement-recorder.ts'
export type * from './protocol/statistics-messages.ts'
export type { LongWriteProgress } from './execution/thread-signals.ts'
export { readError } from './execution/errors.ts'
export type { SqlAggregate, SqlFunction } from './execution/validate-user-functions.ts'
export {
  type FunctionModule,
  importFunctions,
  inspectFunctions,
  toFailingFunctions,
} from './execution/function-module.ts'
export { checkSize as checkImportSize } from './import/sqlite-file.ts'
export type {
  AddressCommand,
  AddressReport,
  Corruption,
  CorruptPage,
  DatabaseAddress,
  DirtyLevel,
  HostThreadReport,
  PinnedDatabase,
  PinnedPage,
  PinnedPages,
  ReaderAttached,
} from './protocol/page-messages.ts'
export {
  PACKED_BYTES_MAX,
  SQL_COMMAND_PACKING,
  SQL_REPORT_PACKING,
} from './protocol/message-codec.ts'
export type {
  CopyDatabaseCommand,
  CreateDatabaseCommand,
  DraftPart,
  DraftWanted,
  DropDatabaseCommand,
  EncodedFragment,
  MemoryFigures,
  SetSizeLimitCommand,
  Started,
} from './protocol/replication-messages.ts'
export type { MeasuredTables, StatisticsUpdate } from './protocol/planner-messages.ts'
export type { SqlCommand, SqlReport } from './protocol/messages.ts'
export type {
  AttachedDatabase,
  Executed,
  Execution,
  Refused,
  TransactionTime,
  UploadedFile,
} from './protocol/request-messages.ts'
export { packPages } from './protocol/page-batch.ts'
export { openReader } from './reader/open-reader.ts'
export { VersionHistory } from './execution/version-history.ts'
export { ConnectionBudget, type ConnectionOwner } from './execution/connection-budget.ts'
export type { BudgetedRows } from './reader/budgeted-connection.ts'
export { BudgetedReader } from './reader/budgeted-reader.ts'
export { Publications } from './databases/publications.ts'
export type { SqlOptions } from './service/sql-options.ts'
export { startSqlWorker, type SqlWorkerData } from './service/start-sql-worker.ts'
export { directoryScratchDisk } from './writer/threads/directory-scratch-disk.ts'
export {
  scratchError,
  type ScratchDisk,
  type UploadFile,
} from './writer/threads/scratch-disk-types.ts'
export { DriverPageCache } from './page-cache/driver-page-cache.ts'
export { PagePool } from './page-cache/page-pool.ts'
