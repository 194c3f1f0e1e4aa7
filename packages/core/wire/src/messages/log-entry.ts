// Entries of the replicated log.

import type * as pb from '../../generated/messages.js'
import type { AccessChange } from './access.ts'
import type { FleetChange } from './fleet.ts'

export type {
  AdoptDraft,
  BeginDraft,
  CloseSession,
  Commit,
  CopyDatabase,
  CreateDatabase,
  DropDatabase,
  ForeignKeysOfToken,
  Fragment,
  GroupCommit,
  KeepSessions,
  NotExecuted,
  OpenSession,
  RaiseClusterVersion,
  RequestClaim,
  RequestKey,
  RequestOutcome,
  SetSizeLimit,
} from '../../generated/messages.js'

export interface EntryPayload extends Omit<pb.EntryPayload, 'body'> {
  readonly body: EntryBody
}

export type EntryBody = pb.OneOf<EntryBodies>

export interface EntryBodies extends Omit<
  pb.EntryPayloadAlternatives,
  'changeAccess' | 'changeFleet'
> {
  readonly changeAccess: ChangeAccess
  readonly changeFleet: ChangeFleet
}

export interface ChangeFleet extends Omit<pb.ChangeFleet, 'change'> {
  readonly change: FleetChange
}

export interface ChangeAccess extends Omit<pb.ChangeAccess, 'change'> {
  readonly change: AccessChange
}
