/**
 * APIs for operators and their tooling: membership, access control, secret rotation, metrics,
 * import and export, migration dry runs, and cluster recovery. See docs/guides/operations.md.
 *
 * @module quorumlite/admin
 */

export type { ExportStream, ImportFile, ImportOptions } from '@quorumlite/client'
export {
  type Activity,
  type Cluster,
  type ClusterAccess,
  type ClusterActivity,
  type ClusterStatements,
  type ClusterStatus,
  type CreatedToken,
  type GrantOptions,
  type MemberPurge,
  openCluster,
  type PrincipalInfo,
  PurgeError,
  type RevocationInfo,
  type RolePolicy,
  type StatementStatistics,
  type TableGrantInfo,
  type TokenInfo,
} from '@quorumlite/cluster'
export { dryRunMigrations, type DryRunOptions, type DryRunResult } from '@quorumlite/migrations'
export {
  type AuditEvent,
  recover,
  type RecoverOptions,
  type RecoverResult,
  type RecoveryPlan,
  setDataAside,
} from '@quorumlite/node'
export { addSecret, retireSecret } from '@quorumlite/transport'
export type { AccessRole, NodeMetrics, Role } from '@quorumlite/wire'
export { readDatabaseFile } from '@quorumlite/sqlite-files'
