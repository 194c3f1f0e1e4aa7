// @quorumlite/client/internal: the parts of the driver that the other packages of quorumlite build
// on. They are not public API, and any release may change them.

export {
  CallRules,
  HANDLE_SETTINGS,
  OPERATION_RULES,
  READ_RULES,
  SHARED_RULES,
} from './api/call-rules.ts'
export {
  CHANGE,
  CLOSE,
  COPY_WAIT_FOR,
  CREATE_RULES,
  DROP_DATABASE,
  IGNORED_BY_CREATION,
  IMPORT_DATABASE,
  LOCAL_READ,
  NO_OPTIONS,
  OUTCOME,
  QUERY_RULES,
  REPORT,
  SET_SIZE_LIMIT,
  TRANSACTION,
} from './api/calls.ts'
export {
  IGNORED_BY_CHANGES,
  IGNORED_BY_COPY_WAITS,
  IGNORED_BY_MIGRATIONS,
  IGNORED_BY_READS,
  IGNORED_BY_REPORTS,
  IGNORED_BY_STREAMS,
  never,
} from './api/ignored-options.ts'
export { CLIENT_RULES, CONNECT_RULE } from './api/check-options.ts'
export {
  checkConcurrencyConflicts,
  checkReadConflicts,
  checkTransactionConflicts,
} from './api/conflicting-options.ts'
export { MIGRATION_LABELS } from './writes/send-batch.ts'
export { NEVER_SHED } from './connections/call-admission.ts'
export { namesInSqliteOrder, toRow, toRows } from './encoding/decode-result.ts'
export { encodeQuery, parametersOf } from './encoding/encode-statement.ts'
export { connectEmbedded, connectWithHooks } from './connect.ts'
export type { ResultMeter } from './gateway-hooks.ts'
export { MIGRATION_TIMEOUT_MS, OPERATION_TIMEOUT_MS, UPLOAD_KEPT_BYTES_MAX } from './limits.ts'
export {
  accessRequestsOf,
  administer,
  beginsConcurrent,
  checkDatabase,
  claimRequest,
  type DatabaseOrigin,
  lineageOf,
  listForJob,
  forwarding,
  nodeRequestsOf,
  originOf,
  reportForeignKeys,
  usesSeveralDatabases,
} from './client-internals.ts'
export { fleetStateOf, reachesFleet, requireAllDatabases } from './fleet.ts'
export {
  type CommitListener,
  type CommitSubscription,
  replaceCommitWatch,
  watchAllCommits,
  watchCommits,
} from './commit-watch.ts'
export { CopyFeed, hasLeft, needsPages } from './page-streams/copy-feed.ts'
export { MIRRORS } from './reads/attachments.ts'
export {
  type JobListing,
  RemoteClient,
  type RemoteClientOptions,
  toDatabaseInfo,
} from './remote-client.ts'
export type { ClientContext, DatabaseRouter, RoutedOptions } from './client-context.ts'
export { RemoteDatabase, sendCaptureRequest } from './remote-database.ts'
export { alterColumn } from './sql-text/alter-column.ts'
export { rebuildTable, type RebuildTarget } from './sql-text/rebuild-table.ts'
export { Deadline } from './timing/deadline.ts'
export { Semaphore } from './timing/semaphore.ts'
export { TransactionGuard } from './transactions/transaction-guard.ts'
export { TransactionLevel } from './transactions/transaction-level.ts'
export { findOpenTelemetryProvider } from './tracing/open-telemetry-tracer.ts'
export { mayBeCommitted } from './api/write-error.ts'
export {
  NO_RESULT,
  type RunResult,
  type SessionCall,
  type SessionStatement,
  type SqlSessionOptions,
} from './sql-session/session-options.ts'
export type { SessionMemory } from './sql-session/session-options.ts'
export { SqlSession } from './sql-session/sql-session.ts'
export { MENTIONS_COUNTER } from './sql-text/check-counters.ts'
export {
  addKnownText,
  parseCommon,
  type ParsedSql,
  parseScript,
  parseSql,
  parseStatement,
  type SettingChange,
} from './sql-text/parse-sql.ts'
export {
  HandleSettings,
  keepingForeignKeys,
  settingsAfterScript,
  settingsIn,
} from './sql-text/handle-settings.ts'
