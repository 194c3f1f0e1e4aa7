// Requests of clients.

import type { AccessChange } from '../access/messages.ts'
import type { CloseSession, KeepSessions, OpenSession, RequestKey } from './log-entry.ts'
import type { Empty, OneOf } from './one-of.ts'
import type { Placement, Role } from '../roles/roles.ts'
import type { EncodedWrites } from './statement.ts'

/** A position in the log of one group and one timeline. */
export interface LogPosition {
  readonly group: number
  readonly timelineId: Uint8Array
  readonly index: number
}

export interface ClientRequest {
  /** Chosen by the client, unique among those in flight on the stream. */
  readonly id: number
  readonly group: number
  /** How long the client will wait, from now. 0: no limit. */
  readonly timeoutMs: number
  readonly body: ClientRequestBody
}

export type ClientRequestBody = OneOf<ClientRequestBodies>

export interface ClientRequestBodies {
  readonly openSession: Pick<OpenSession, 'ttlMs'>
  readonly keepSessions: KeepSessions
  readonly closeSession: CloseSession
  readonly write: WriteRequest
  readonly query: QueryRequest
  readonly begin: BeginRequest
  readonly step: StepRequest
  readonly commit: CommitRequest
  readonly rollback: RollbackRequest
  readonly outcome: OutcomeRequest
  readonly cancel: CancelRequest
  readonly listDatabases: Empty
  readonly listAccess: Empty
  readonly status: StatusRequest
  readonly metrics: Empty
  readonly join: JoinRequest
  readonly changeRole: ChangeRoleRequest
  readonly setPolicy: SetPolicyRequest
  readonly removeNode: RemoveNodeRequest
  readonly transferLeadership: TransferLeadershipRequest
  readonly importChunk: ImportChunk
  readonly waitFor: WaitForRequest
  readonly export: ExportRequest
  readonly backup: BackupRequest
  readonly grantCredit: GrantCreditRequest
}

/** A write with a session and sequence number: it is executed exactly once. */
export interface WriteRequest {
  readonly request: RequestKey
  readonly operation: WriteOperation
}

export type WriteOperation = OneOf<WriteOperations>

export interface WriteOperations {
  readonly execute: EncodedWrites
  readonly createDatabase: CreateDatabaseRequest
  readonly dropDatabase: DropDatabaseRequest
  readonly copyDatabase: CopyDatabaseRequest
  readonly import: ImportRequest
  readonly executeUploaded: UploadedBatch
  readonly setSizeLimit: SetSizeLimitRequest
  readonly changeAccess: AccessChange
}

/** An encoded ExecuteBatch that was uploaded on this stream, because it is too large for one request. */
export interface UploadedBatch {
  readonly upload: number
}

export interface CreateDatabaseRequest {
  readonly name: string
  readonly ifNotExists: boolean
}

export interface DropDatabaseRequest {
  readonly name: string
  readonly ifExists: boolean
}

/** A new database with the content of another one. */
export interface CopyDatabaseRequest {
  readonly source: string
  readonly name: string
  readonly ifNotExists: boolean
}

/** Sets the size limit of a database, or with an empty name the default. 0 pages: removes the limit. */
export interface SetSizeLimitRequest {
  readonly database: string
  readonly pagesMax: number
}

/** Replaces the content of a database by a file that was uploaded on this stream. */
export interface ImportRequest {
  readonly database: string
  readonly upload: number
  readonly create: boolean
}

export interface ImportChunk {
  readonly upload: number
  readonly offset: number
  readonly data: Uint8Array
}

export type Consistency = 'linearizable' | 'session' | 'stale'

export interface QueryRequest {
  readonly database: string
  /** An encoded Statement. */
  readonly statement: Uint8Array
  readonly consistency: Consistency
  /** session: the node responds when it has published this position. */
  readonly minimum?: LogPosition | undefined
  /** stale: the node refuses if its last contact to a leader is older. 0: no limit. */
  readonly stalenessMaxMs: number
  /** Chunks that the node may send before the client grants credit. 0: all, as fast as the stream accepts them. */
  readonly window: number
}

/** Requests a consistent copy of a database as an SQLite file, in chunks. */
export interface ExportRequest {
  readonly database: string
  readonly consistency: Consistency
  readonly minimum?: LogPosition | undefined
  readonly stalenessMaxMs: number
  /** As for a query, but at least 1. */
  readonly window: number
}

/**
 * All databases at one log position, answered like an export. The bytes are a u32 length, a `ReplicatedState` of that length, and a
 * record of `BACKUP_RECORD_BYTES` for each page of each of its databases.
 */
export interface BackupRequest {
  /** Otherwise linearizable. */
  readonly stale: boolean
  readonly window: number
}

/** Allows this many more chunks of a response with a window. Has no response. */
export interface GrantCreditRequest {
  readonly requestId: number
  readonly chunks: number
}

/** Starts an explicit transaction. It holds the writer of the database, or with `readOnly` a snapshot. */
export interface BeginRequest {
  readonly database: string
  readonly readOnly: boolean
  readonly consistency: Consistency
  readonly minimum?: LogPosition | undefined
  readonly stalenessMaxMs: number
}

export interface StepRequest {
  readonly transaction: number
  /** Itself, or the number under which it was uploaded on this stream before. */
  readonly statement: Uint8Array | { readonly upload: number }
}

export interface CommitRequest {
  readonly transaction: number
  readonly request: RequestKey
}

export interface RollbackRequest {
  readonly transaction: number
}

/** Asks for the result of a write. If there is none, the write is recorded as not executed. */
export interface OutcomeRequest {
  readonly request: RequestKey
}

export interface CancelRequest {
  readonly requestId: number
}

export interface StatusRequest {
  /** Omits the list of databases, which may have thousands of entries. */
  readonly withoutDatabases?: boolean
  /** A node without a known leader delays its response until there is one, or for this time. */
  readonly waitForLeaderMs?: number
  /** The client cannot reach this node: as a leader, it counts as unknown. */
  readonly unreachableLeaderId?: number
}

export interface JoinRequest extends Placement {
  readonly storageId: string
  readonly addresses: readonly string[]
  readonly name: string
  readonly entry: string
}

/** Absent fields stay as they are. */
export interface SetPolicyRequest {
  readonly voters?: number | undefined
  readonly standbys?: number | undefined
  readonly replaceAfterMs?: number | undefined
}

export interface ChangeRoleRequest {
  readonly nodeId: number
  /** `auto`: the policy decides. */
  readonly role: Role | 'auto'
  /** As for `RemoveNodeRequest`. */
  readonly force: boolean
}

export interface RemoveNodeRequest {
  readonly nodeId: number
  /** Makes the change also if the cluster then tolerates fewer failures while a voter is down. */
  readonly force: boolean
}

export interface TransferLeadershipRequest {
  readonly nodeId: number
}

export interface WaitForRequest {
  readonly position: LogPosition
}
