// Entries of the replicated log.

import type * as pb from '../../generated/messages.js'
import type { AccessChange } from './access.ts'

export type {
  AdoptDraft,
  BeginDraft,
  CloseSession,
  Commit,
  CopyDatabase,
  CreateDatabase,
  DropDatabase,
  Fragment,
  GroupCommit,
  KeepSessions,
  NotExecuted,
  OpenSession,
  RaiseClusterVersion,
  RequestKey,
  RequestOutcome,
  SetSizeLimit,
} from '../../generated/messages.js'

export interface EntryPayload extends Omit<pb.EntryPayload, 'body'> {
  readonly body: EntryBody
}

export type EntryBody = pb.OneOf<EntryBodies>

export interface EntryBodies extends Omit<pb.EntryPayloadAlternatives, 'changeAccess'> {
  readonly changeAccess: ChangeAccess
}

export interface ChangeAccess extends Omit<pb.ChangeAccess, 'change'> {
  readonly change: AccessChange
}
