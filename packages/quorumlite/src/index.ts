/**
 * The core API: `open`, `connect`, statements, transactions, errors, migrations and read replicas.
 * Backups, the change feed and administration have separate entry points, so that their code is
 * loaded only by programs that use them.
 *
 * @module quorumlite
 */

export {
  type BeginOptions,
  type Client,
  type ClientOptions,
  type ConnectOptions,
  type ConsistencyLevel,
  type Database,
  type DatabaseInfo,
  type ExecuteManyOptions,
  type ExecuteManyResult,
  type ExecuteOptions,
  type ExecuteResult,
  type OpenTransaction,
  type OperationOptions,
  OutcomeUnknownError,
  type QueryOptions,
  type Real,
  real,
  type Row,
  type Rows,
  type RowStream,
  sql,
  type SqlStatement,
  type StatementDescription,
  type StatementInput,
  StreamError,
  type StreamOptions,
  type Transaction,
  type TransactionOptions,
  WriteError,
  type WriteHandle,
  type WriteOutcome,
} from '@quorumlite/client'
export {
  migrate,
  migrateAll,
  type MigrateAllOptions,
  type MigrateAllResult,
  type MigrateOptions,
  type MigrateResult,
  type Migration,
  type MigrationSource,
} from '@quorumlite/migrations'
export type {
  LimitOptions,
  Logger,
  NodeEvent,
  NodeHealth,
  NodeInfo,
  SqlAggregate,
  SqlFunction,
  StopOptions,
} from '@quorumlite/node'
export { generateSecret } from '@quorumlite/transport'
export {
  type ErrorCode,
  type LogPosition,
  OptionError,
  QuorumliteError,
  type SqlParameters,
  type SqlValue,
} from '@quorumlite/wire'
export type { ArchiveOptions } from './options/archive-options.ts'
export { connect } from './connect.ts'
export { type ExclusiveOptions, type Exclusivity, runExclusively } from '@quorumlite/locks'
export { freeAddresses } from './free-addresses.ts'
export type { LocalDatabase, LocalStatement } from './local/local-database.ts'
export type { HttpOptions } from './options/http-options.ts'
export { open } from './open.ts'
export type { CloseResult, EmbeddedDatabase, OpenOptions, Quorumlite } from './open-types.ts'
export { openReadReplica } from './read-replica/open-read-replica.ts'
export type { ReadReplica, ReadReplicaOptions } from './read-replica/read-replica-types.ts'
export type { WaSqlite } from './local/wa-sqlite.ts'
