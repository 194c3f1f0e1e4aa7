// Requests of clients.

import type * as pb from '../../generated/messages.js'
import type { AccessChange } from './access.ts'
import type { FleetChange } from './fleet.ts'
import type { Role } from './roles.ts'
import type { EncodedWrites } from './statement.ts'

export type {
  CancelRequest,
  CommitRequest,
  CommitsRequest,
  CopyDatabaseRequest,
  CreateDatabaseRequest,
  DropDatabaseRequest,
  GrantCreditRequest,
  ImportChunk,
  ImportRequest,
  JoinRequest,
  GrantCommit,
  LogPosition,
  OutcomeRequest,
  PinnedSnapshot,
  RemoveNodeRequest,
  ReplayAheadRequest,
  RollbackRequest,
  ListDatabasesRequest,
  SetPolicyRequest,
  SetSizeLimitRequest,
  TransferLeadershipRequest,
  TrimChangesRequest,
  UploadedBatch,
  WaitForRequest,
} from '../../generated/messages.js'

export interface ClientRequest extends Omit<pb.ClientRequest, 'body'> {
  readonly body: ClientRequestBody
}

export type ClientRequestBody = pb.OneOf<ClientRequestBodies>

export interface ClientRequestBodies
  extends ConvertedBodies, Omit<pb.ClientRequestAlternatives, keyof ConvertedBodies> {}

/** The request bodies whose types in the code differ from their generated protobuf types. */
interface ConvertedBodies {
  readonly openSession: Pick<pb.OpenSession, 'ttlMs'>
  readonly write: WriteRequest
  readonly query: QueryRequest
  readonly begin: BeginRequest
  readonly export: ExportRequest
  readonly pages: PagesRequest
  readonly step: StepRequest
  readonly status: StatusRequest
  readonly changeRole: ChangeRoleRequest
}

/** A write with a session and sequence number: it is executed exactly once. */
export interface WriteRequest extends Omit<pb.WriteRequest, 'operation'> {
  readonly operation: WriteOperation
}

export type WriteOperation = pb.OneOf<WriteOperations>

export interface WriteOperations extends Omit<
  pb.WriteRequestAlternatives,
  'execute' | 'coalescedWrites' | 'changeAccess' | 'changeFleet'
> {
  readonly execute: EncodedWrites
  readonly changeAccess: AccessChange
  readonly changeFleet: FleetChange
}

export type Consistency = 'linearizable' | 'session' | 'stale'

type WithConsistency<Request> = Omit<Request, 'consistency'> & { readonly consistency: Consistency }

export type QueryRequest = WithConsistency<pb.QueryRequest>
export type BeginRequest = Omit<WithConsistency<pb.BeginRequest>, keyof BeginDuration> &
  Partial<BeginDuration>
type BeginDuration = Pick<pb.BeginRequest, 'durationMs' | 'isDefaultDuration'>
export type ExportRequest = WithConsistency<pb.ExportRequest>

export type PagesRequest = WithConsistency<pb.PagesRequest>

export interface StepRequest {
  /** 0 if a driver of protocol 7 has not waited for the answer to its BEGIN. */
  readonly transaction: number
  /** The encoded statement, or the id under which it was uploaded on this stream before. */
  readonly statement: Uint8Array | { readonly upload: number }
}

export type StatusRequest = Partial<pb.StatusRequest>

export interface ChangeRoleRequest extends Omit<pb.ChangeRoleRequest, 'role'> {
  /** The new role. With `auto`, the cluster's role policy chooses it. */
  readonly role: Role | 'auto'
}
