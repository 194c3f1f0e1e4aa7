// The parts of the gateway's responses that the console reads. test/unit/console/types.test.ts
// compares these types with the schemas of the gateway. Times are ISO 8601 strings.

export type AccessRole = 'read' | 'write-data' | 'write' | 'admin'

export interface Grant {
  readonly database: string
  readonly role: AccessRole
}

export interface TableGrant extends Grant {
  readonly table: string
  readonly columns: readonly string[]
  readonly wholeTable: boolean
  readonly futureColumns?: boolean | undefined
}

/** `role` is the lowest role that is revoked. */
export interface Revocation extends Grant {
  readonly table: string
  /** Undefined for the whole table. */
  readonly columns?: readonly string[] | undefined
  readonly inherited?: boolean | undefined
}

/** The access of the user to one database. */
export interface OwnGrants {
  readonly role: AccessRole | null
  readonly revocations: readonly Omit<Revocation, 'database'>[]
  readonly tableGrants: readonly Omit<TableGrant, 'database'>[]
}

export interface Principal {
  readonly name: string
  readonly grants: readonly Grant[]
  readonly tableGrants?: readonly TableGrant[] | undefined
  readonly revocations?: readonly Revocation[] | undefined
  readonly audit?: boolean | undefined
}

export interface Me extends Pick<Principal, 'name' | 'grants'> {
  /** The principal's roles on some tables of a database. */
  readonly tableRoles: readonly Grant[]
  readonly hasArchive: boolean
  readonly fleet: { readonly cluster: string; readonly clusters: readonly string[] } | null
}

export interface Member {
  readonly id: number
  readonly name: string
  readonly address: string
  readonly failureDomain: string
  readonly role: 'voter' | 'standby' | 'spare'
  readonly state: 'leader' | 'follower' | 'electing' | 'stalled' | 'failed' | 'unreachable'
  readonly problem: string | null
  readonly version: string | null
  readonly uptimeMs: number | null
  readonly lagEntries: number | null
  readonly hasReadLease: boolean
  readonly snapshotProgress: number | null
}

export interface Cluster {
  readonly healthy: boolean
  readonly problems: readonly string[]
  readonly leaderId: number | null
  readonly term: number
  readonly toleratedFailures: number
  readonly members: readonly Member[]
  readonly archiver: {
    readonly state: string
    readonly lagMs: number
    readonly error: string | null
  } | null
}

export type Figure =
  | 'writesPerSecond'
  | 'readsPerSecond'
  | 'errorsPerSecond'
  | 'writeP99Ms'
  | 'readP99Ms'
  | 'fsyncP99Ms'
  | 'lagEntries'
  | 'residentBytes'
  | 'logBytesPerSecond'

export type NodeFigures = { readonly nodeId: number } & Readonly<Record<Figure, number | null>>

export interface Activity {
  readonly id: string
  readonly nodeId: number
  readonly kind: string
  readonly state: string
  readonly waitsFor: string | null
  readonly blockedBy: string | null
  readonly database: string | null
  readonly principal: string
  readonly address: string
  readonly ageMs: number
  readonly sql: string | null
  readonly progress: number | null
  readonly migration: string | null
  readonly phase: string | null
  readonly statementNumber: number | null
  readonly statementCount: number | null
  readonly scanPercent: number | null
  readonly bytesWritten: number | null
}

export interface ActivityList {
  readonly activities: readonly Activity[]
  readonly omitted: number
  readonly unanswered: readonly number[]
}

export interface StatementStatistics {
  readonly database: string
  readonly sql: string
  readonly calls: number
  readonly totalMs: number
  readonly meanMs: number
  readonly maxMs: number
  readonly rows: number
  readonly errors: number
  readonly writeLockMs: number
  readonly plan: readonly string[]
}

export interface StatementList {
  readonly statements: readonly StatementStatistics[]
  readonly since: string
  readonly unanswered: readonly number[]
}

export interface SlowStatement {
  readonly nodeId: number
  readonly database: string
  readonly sql: string
  readonly plan: readonly string[]
  readonly count: number
  readonly totalMs: number
  readonly maxMs: number
  readonly lastAt: string
}

export interface Database {
  readonly name: string
  readonly bytes: number
  readonly bytesMax: number
  readonly commits: number
  readonly cluster?: string | undefined
}

export interface Token {
  readonly id: string
  readonly principal: string
  readonly createdAt: string
  readonly expiresAt: string | null
  readonly lastUse: { readonly at: string; readonly address: string } | null
}

export interface ArchivedDatabase {
  readonly id: string
  readonly name: string
  readonly state: 'current' | 'dropped' | 'moved' | 'earlier timeline'
  readonly ranges: readonly { readonly from: string; readonly to: string }[]
}

export interface FleetCluster {
  readonly name: string
  readonly addresses: readonly string[]
  readonly state: 'joining' | 'serving' | 'fenced' | 'unconfirmed' | 'draining' | 'drained'
  readonly usage: Readonly<
    Record<'databases' | 'bytes' | 'fill' | 'disk' | 'count' | 'busy', number>
  > | null
}

export interface PlannedMove {
  readonly database: string
  readonly from: string
  readonly to: string
  readonly reason: string
}

export interface Move extends PlannedMove {
  readonly phase: 'copying' | 'following' | 'switching' | 'done' | 'failed'
  readonly bytes: number
  readonly bytesTotal: number
}

export interface Fleet {
  readonly clusters: readonly FleetCluster[]
  readonly moves: readonly Move[]
  readonly balance: 'auto' | 'suggest' | 'off'
  readonly globals: readonly string[]
  readonly problems: readonly string[]
}

/** The response of each `GET`, by its path below `api/`. */
export interface Resources {
  readonly me: Me
  readonly cluster: Cluster
  readonly 'cluster/figures': { readonly nodes: readonly NodeFigures[] }
  readonly fleet: Fleet
  readonly 'fleet/plan': {
    readonly moves: readonly PlannedMove[]
    readonly obstacles: readonly string[]
  }
  readonly activity: ActivityList
  readonly statements: StatementList
  readonly 'slow-statements': { readonly statements: readonly SlowStatement[] }
  readonly databases: { readonly databases: readonly Database[] }
  readonly principals: { readonly principals: readonly Principal[] }
  readonly tokens: { readonly tokens: readonly Token[] }
  readonly archive: { readonly databases: readonly ArchivedDatabase[] }
}
