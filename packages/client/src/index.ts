// This import comes first because it defines Symbol.dispose, which Node 20 may lack.
import '@quorumlite/runtime'

export type { Client, DatabaseInfo, ImportFile, ImportSource } from './api/client.ts'
export type {
  CommitEvent,
  CommitNotice,
  CommitStream,
  CommitStreamOptions,
  DatabaseCopied,
  DatabaseCreated,
  DatabaseDropped,
  DatabaseNotice,
  DraftAdopted,
  DraftsDiscarded,
  EventPosition,
  PagesCommitted,
  SettingsChanged,
  StreamProgress,
} from './api/commit-stream.ts'
export type {
  Catalog,
  Page,
  PageBatch,
  PageStream,
  PageStreamOptions,
  StoredDatabase,
} from './api/page-stream.ts'
export type { Database } from './api/database.ts'
export type {
  AttachOptions,
  BeginOptions,
  ChunkedReadOptions,
  ClientOptions,
  CloseOptions,
  ConnectOptions,
  ConsistencyLevel,
  CopyDatabaseOptions,
  CreateDatabaseOptions,
  DescribeOptions,
  DropDatabaseOptions,
  ExecuteManyOptions,
  ExecuteOptions,
  ExportOptions,
  ImportOptions,
  ImportProgress,
  OperationOptions,
  QueryOptions,
  ReadFrom,
  ReadOptions,
  RowOptions,
  SizeLimitOptions,
  StreamOptions,
  TransactionOptions,
} from './api/options.ts'
export type {
  ColumnDescription,
  ColumnTypes,
  ExecuteManyResult,
  ExecuteResult,
  Row,
  Rows,
  StatementDescription,
  WriteHandle,
  WriteOutcome,
} from './api/result.ts'
export { type RowSource, sql, type SqlStatement, type StatementInput } from './api/statement.ts'
export {
  type ExportHead,
  type ExportStream,
  type RowStream,
  StreamError,
  type StreamErrorDetails,
  type StreamHead,
} from './api/streams.ts'
export type { OpenTransaction, Transaction } from './api/transaction.ts'
export {
  type KnownOutcome,
  OutcomeUnknownError,
  WriteError,
  type WriteErrorDetails,
} from './api/write-error.ts'
export { connect } from './connect.ts'
export { type Real, real } from '@quorumlite/wire'

// The exports below are for the other packages of quorumlite. They are not public API.
export { checkCallOptions, CLIENT_RULES } from './api/check-options.ts'
export { toRow, toRows } from './encoding/decode-result.ts'
export { encodeQuery } from './encoding/encode-statement.ts'
export { connectWithHooks } from './connect.ts'
export type { ResultMeter } from './gateway-hooks.ts'
export { MIGRATION_TIMEOUT_MS, UPLOAD_KEPT_BYTES_MAX } from './limits.ts'
export {
  accessRequestsOf,
  administer,
  type DatabaseOrigin,
  forwarding,
  nodeRequestsOf,
  originOf,
  queryInProcess,
  sharedClientOf,
} from './remote-client.ts'
export { sendCaptureRequest } from './remote-database.ts'
export {
  type AdapterOptions,
  type AdapterSettings,
  checkDatabase,
  isRead,
  runStatement,
  toAdapterSettings,
} from './adapters/run-statement.ts'
export { fromDriverRows, toDriverParameters } from './adapters/adapter-values.ts'
export { applyMigration, type Migration } from './migrations/apply-migration.ts'
export {
  type SplitStatement,
  splitStatements,
  StatementSplitter,
} from './sql-text/statement-splitter.ts'
export { Deadline } from './timing/deadline.ts'
export { Semaphore } from './timing/semaphore.ts'
export { trackAsyncContext } from './transactions/running-function.ts'
export { TransactionGuard } from './transactions/transaction-guard.ts'
export { findOpenTelemetryProvider } from './tracing/open-telemetry.ts'
export { mayBeCommitted } from './api/write-error.ts'
export {
  NO_RESULT,
  type RunResult,
  type SessionCall,
  type SessionStatement,
  type SqlSessionOptions,
} from './sql-session/session-options.ts'
export { SqlSession } from './sql-session/sql-session.ts'
export {
  parseCommon,
  type ParsedSql,
  parseScript,
  parseSql,
  parseStatement,
  type SettingChange,
} from './sql-text/parse-sql.ts'
