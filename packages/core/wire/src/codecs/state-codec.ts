// Encoding of the replicated state, for checkpoints and snapshots, and of its parts.

import * as pb from '../../generated/messages.js'
import { checksumFromHex, checksumToHex } from '../checksum-hex.ts'
import { malformed } from '../errors.ts'
import type { DatabaseState, MemberChange, ReplicatedState } from '../messages/replicated-state.ts'
import type { RoleChange, RoleRecords } from '../messages/roles.ts'
import { clusterVersionOfState, formatsOf } from '../version.ts'
import { readPrincipalState, readTokenState } from './access-codec.ts'
import { decodeMessage, encodeMessage, readEnum } from './protobuf.ts'

const ROLES: readonly RoleChange['to'][] = ['voter', 'standby', 'spare', 'none']
const FORMAT_TAG = 0x08

export function encodeReplicatedState(state: ReplicatedState): Uint8Array {
  return encodeMessage(pb.ReplicatedState, {
    ...state,
    format: formatsOf(state.clusterVersion).stateFormat,
    databases: state.databases.map(writeDatabaseState),
    drafts: (state.drafts ?? []).map((draft) => ({
      content: writeDatabaseState(draft),
      target: draft.target,
      targetChanges: draft.targetChanges,
    })),
  })
}

/**
 * Byte fields are views of `bytes`. The number of fields is not limited. Throws MALFORMED, and
 * FORMAT_VERSION for an unknown format.
 */
export function decodeReplicatedState(bytes: Uint8Array): ReplicatedState {
  // The format is the first field. The other fields of a newer format may not be decodable.
  if (bytes[0] === FORMAT_TAG && bytes[1]) clusterVersionOfState(bytes[1])
  const { format, confState, drafts, ...state } = decodeMessage(pb.ReplicatedState, bytes, Infinity)
  if (format === 0) throw malformed('replicated state has no format version')
  const clusterVersion = clusterVersionOfState(format)
  if (!confState) throw malformed('replicated state has no Raft configuration')
  checkRoleRecords(state)
  return {
    ...state,
    clusterVersion,
    confState,
    databases: state.databases.map(readDatabaseState),
    ...(drafts && {
      drafts: drafts.map(({ content, ...draft }) => ({ ...readDatabaseState(content), ...draft })),
    }),
    principals: state.principals.map(readPrincipalState),
    tokens: state.tokens.map(readTokenState),
  }
}

/** Returns everything that has pages, both databases and drafts, in the order of their ids. */
export function storedDatabases({ databases, drafts = [] }: ReplicatedState): DatabaseState[] {
  return [...databases, ...drafts].sort((a, b) => a.id - b.id)
}

export function encodeMemberChange(change: MemberChange): Uint8Array {
  return encodeMessage(pb.MemberChange, change)
}

export function decodeMemberChange(bytes: Uint8Array): MemberChange {
  const change = decodeMessage(pb.MemberChange, bytes)
  checkRoleRecords(change)
  return change
}

export function checkRoleRecords(
  records: Pick<pb.MemberChange, keyof RoleRecords>,
): asserts records is RoleRecords {
  for (const { from, to } of records.roleChanges ?? []) {
    readEnum(ROLES, from, 'previous member role')
    readEnum(ROLES, to, 'new member role')
  }
}

export function writeDatabaseState(state: DatabaseState): pb.DatabaseState {
  return { ...state, checksum: checksumFromHex(state.checksum) }
}

export function readDatabaseState(state: pb.DatabaseState): DatabaseState {
  return { ...state, checksum: checksumToHex(state.checksum) }
}
