// Responses to clients.

import type * as pb from '../../generated/messages.js'
import type { AccessDelta, AccessList, PrincipalState } from './access.ts'
import type { NodeMetrics } from './node-metrics.ts'
import type { NodeStatus } from './node-status.ts'
import type { DatabaseState } from './replicated-state.ts'

export type {
  Begun,
  Done,
  ExportChunk,
  ImportProgress,
  Joined,
  MemberPurge,
  PageRun,
  PagesChunk,
  Rows,
  SessionOpened,
  WriteResult,
  GrantInfo,
} from '../../generated/messages.js'

export interface ClientResponse extends Omit<pb.ClientResponse, 'body'> {
  readonly body: ClientResponseBody
}

export type ClientResponseBody = pb.OneOf<ClientResponseBodies>

export interface ClientResponseBodies extends Omit<
  pb.ClientResponseAlternatives,
  'databases' | 'status' | 'metrics' | 'commitsChunk' | 'accessExport'
> {
  readonly commitsChunk: CommitsChunk
  readonly databases: DatabaseList
  readonly access: AccessList
  readonly accessExport: AccessExport
  readonly status: NodeStatus
  readonly metrics: NodeMetrics
}

export interface CommitsChunk extends Omit<pb.CommitsChunk, 'records'> {
  readonly records: readonly CommitRecord[]
}

export interface CommitRecord extends Omit<pb.CommitRecord, 'database' | 'access'> {
  readonly access?: AccessDelta | undefined
  readonly database: DatabaseState | undefined
}

export interface AccessExport extends pb.AccessExport {
  readonly principals: readonly PrincipalState[]
}

export interface DatabaseList extends Omit<pb.DatabaseList, 'databases'> {
  readonly databases: readonly DatabaseState[]
}
