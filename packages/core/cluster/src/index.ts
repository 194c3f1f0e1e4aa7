export type { ClusterAccess, CreatedToken, CreateTokenOptions, TokenInfo } from './access.ts'
export { type Activity, type ClusterActivity, nodeOfActivity } from './activity.ts'
export {
  type Cluster,
  type ClusterOptions,
  clusterOf,
  type NodeInfo,
  nodeIdOf,
  type NodeReference,
  openCluster,
  type OwnedCluster,
  type RemovalOptions,
  type StatusOptions,
} from './cluster.ts'
export { type DroppedPermission, withDroppedPermissions } from './dropped-permissions.ts'
export type { FaultTolerance } from './fault-tolerance.ts'
export {
  type MemberPurge,
  purgeCluster,
  PurgeError,
  type PurgeOptions,
  resolvePurgeOptions,
} from './purge.ts'
export type { RolePolicy } from './role-policy-request.ts'
export type { ClusterStatements, StatementStatistics } from './statements.ts'
export type { ClusterStatus, NodeReport } from './status.ts'
export {
  describePrincipals,
  type PrincipalInfo,
  type RevocationInfo,
  type TableGrantInfo,
} from './effective-access.ts'
export type { GrantOptions } from './table-grants.ts'
export type { MemberMetrics } from './metrics.ts'
export { type Figures, type NodeFigures, toFigures } from './node-figures.ts'
