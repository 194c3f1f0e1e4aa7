/** @module quorumlite */

export {
  type BeginOptions,
  type ChunkedReadOptions,
  type Client,
  connect,
  type ClientOptions,
  type CloseOptions,
  type ColumnDescription,
  type ColumnTypes,
  type ConnectOptions,
  type ConsistencyLevel,
  type CopyDatabaseOptions,
  type CreateDatabaseOptions,
  type Database,
  type DatabaseInfo,
  type DropDatabaseOptions,
  type ExecuteManyOptions,
  type ExecuteManyResult,
  type ExecuteOptions,
  type ExecuteResult,
  type ExportHead,
  type ExportOptions,
  type ExportStream,
  type ImportFile,
  type ImportOptions,
  type ImportProgress,
  type ImportSource,
  type KnownOutcome,
  type Migration,
  type OpenTransaction,
  type OperationOptions,
  OutcomeUnknownError,
  type QueryOptions,
  type ReadFrom,
  type ReadOptions,
  type Real,
  real,
  type Row,
  type RowOptions,
  type Rows,
  type RowSource,
  type RowStream,
  type SizeLimitOptions,
  sql,
  type SqlStatement,
  type StatementDescription,
  type StatementInput,
  StreamError,
  type StreamErrorDetails,
  type StreamHead,
  type StreamOptions,
  type Transaction,
  type TransactionOptions,
  WriteError,
  type WriteErrorDetails,
  type WriteHandle,
  type WriteOutcome,
} from '@quorumlite/client'
export {
  type Activity,
  type Cluster,
  type ClusterAccess,
  type ClusterActivity,
  type CreatedToken,
  type CreateTokenOptions,
  type PrincipalInfo,
  type TokenInfo,
  type ClusterStatus,
  type FaultTolerance,
  type RolePolicy,
  openCluster,
} from '@quorumlite/cluster'
export type {
  AuditEvent,
  LimitOptions,
  LogFields,
  Logger,
  NodeEvent,
  NodeHealth,
  NodeInfo,
  NodeOptions,
  SqlAggregate,
  SqlFunction,
  StopOptions,
} from '@quorumlite/node'
export { addSecret, generateSecret, retireSecret } from '@quorumlite/transport'
export {
  recover,
  type RecoverOptions,
  type RecoverResult,
  type RecoveryPlan,
  setDataAside,
  type Survivor,
} from '@quorumlite/node'
export {
  type AccessRole,
  type ErrorCode,
  type Grant,
  type LogPosition,
  type Metric,
  type NodeMetrics,
  type SlowStatement,
  toPrometheusText,
  OptionError,
  QuorumliteError,
  type Role,
  type RoleChange,
  type SqlValue,
} from '@quorumlite/wire'
export type { BackupDatabase, BackupManifest } from './backup/manifest.ts'
export type { BackupProgress, ProgressOptions } from './backup/progress.ts'
export {
  restoreCluster,
  type RestoreClusterOptions,
  restoreDatabase,
  type RestoreDatabaseOptions,
  verifyBackup,
} from './backup/restore.ts'
export { freeAddresses } from './free-addresses.ts'
export { readDatabaseFile } from './load/read-database-file.ts'
export type { LocalDatabase, LocalStatement } from './local-database.ts'
export type { MigrationSource } from './migrations/load-migrations.ts'
export {
  dryRunMigrations,
  type DryRunOptions,
  type DryRunResult,
  type TableRows,
} from './migrations/dry-run.ts'
export { migrate, type MigrateOptions, type MigrateResult } from './migrations/migrate.ts'
export type { HttpOptions } from './node-gateway.ts'
export { type EmbeddedDatabase, open, type OpenOptions, type Quorumlite } from './open.ts'
export type { WaSqlite, WaSqliteApi, WaSqliteConstants, WaSqliteParameters } from './wa-sqlite.ts'
