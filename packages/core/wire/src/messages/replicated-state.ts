// The replicated state, as checkpoints and snapshots hold it.

import type * as pb from '../../generated/messages.js'
import type { PrincipalState } from './access.ts'
import type { RoleRecords } from './roles.ts'

export type { Adoption, Member, SessionRecord, SessionState } from '../../generated/messages.js'

/** The state that results from applying the log, without the pages. */
export interface ReplicatedState
  extends
    Omit<pb.ReplicatedState, 'format' | 'databases' | 'drafts' | keyof RoleRecords>,
    RoleRecords {
  /** Determines the format in which the state is encoded. */
  readonly clusterVersion: number
  readonly confState: pb.ConfState
  readonly databases: readonly DatabaseState[]
  readonly drafts?: readonly DraftState[] | undefined
  readonly principals: readonly PrincipalState[]
}

export interface DatabaseState extends Omit<pb.DatabaseState, 'checksum'> {
  /** XOR of the hashes of all pages, 16 hex digits. */
  readonly checksum: string
}

export interface DraftState extends DatabaseState {
  /** The id of the database that will adopt this draft. */
  readonly target: number
  /** A bitmap of the target's pages that have changed since the draft began. */
  readonly targetChanges?: Uint8Array | undefined
}

/** The context of every configuration change that adds or changes a member. */
export interface MemberChange extends Omit<pb.MemberChange, keyof RoleRecords>, RoleRecords {}

export type TermStart = pb.TermStart
