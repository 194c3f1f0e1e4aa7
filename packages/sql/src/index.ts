// What the replica and the host thread use. The SQL worker itself is `@quorumlite/sql/service`.

export { type OpenReader, PointReads } from './client/point-reads.ts'
export { PublishedIndex } from './client/published-index.ts'
export {
  SqlClient,
  type SqlEvent,
  type WriteCommand,
  type WriteReport,
} from './client/sql-client.ts'
export { readError } from './execution/errors.ts'
export type {
  AddressCommand,
  AddressReport,
  DatabaseAddress,
  ReaderAttached,
} from './protocol/address-messages.ts'
export type { PinnedDatabase, PinnedPage, PinnedPages } from './protocol/checkpoint-messages.ts'
export type { PagesRequested } from './protocol/eviction-messages.ts'
export type { Corruption } from './protocol/integrity-messages.ts'
export {
  PACKED_BYTES_MAX,
  SQL_COMMAND_PACKING,
  SQL_REPORT_PACKING,
} from './protocol/message-codec.ts'
export type {
  CopyDatabaseCommand,
  CreateDatabaseCommand,
  DropDatabaseCommand,
  MemoryFigures,
  SetSizeLimitCommand,
  Started,
} from './protocol/database-messages.ts'
export type { SqlCommand, SqlReport } from './protocol/messages.ts'
export type { EncodedFragment } from './protocol/replication-messages.ts'
export type { Executed, Execution, Refused } from './protocol/request-messages.ts'
export { packPages } from './protocol/page-batch.ts'
export { openReader } from './reader/open-reader.ts'
export { PointReaderCache } from './reader/point-reader-cache.ts'
export { POINT_READ, type PointRows } from './reader/point-reader.ts'
export type { SqlOptions } from './service/sql-options.ts'
export { startSqlWorker, type SqlWorkerData } from './service/start-sql-worker.ts'
export type { SlowStatementReport } from './protocol/slow-statement-messages.ts'
