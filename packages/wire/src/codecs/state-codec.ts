// Encoding of the replicated state, for checkpoints and snapshots, and of its parts.

import { checksumFromHex, checksumToHex } from '../checksum.ts'
import { readPrincipalState, readTokenState } from '../access/access-codec.ts'
import { readPlacement, readRoleRecords } from '../roles/roles-codec.ts'
import { readConfState } from './raft-codec.ts'
import { malformed } from '../errors.ts'
import type {
  DatabaseState,
  Member,
  MemberChange,
  ReplicatedState,
  SessionState,
} from '../messages/replicated-state.ts'
import {
  readBytes,
  readFlag,
  readList,
  readNumber,
  readPlainList,
  readRequired,
  readText,
} from '../protobuf/fields.ts'
import { decodeMessage, encodeMessage, pb } from '../protobuf/protobufjs-codec.ts'
import { clusterVersionOfState, formatsOf } from '../version.ts'

export function encodeReplicatedState(state: ReplicatedState): Uint8Array {
  return encodeMessage(
    pb.ReplicatedState,
    {
      ...state,
      format: formatsOf(state.clusterVersion).stateFormat,
      databases: state.databases.map(writeDatabaseState),
    },
    stateCapacity(state),
  )
}

/**
 * Byte fields are views of `bytes`. The number of fields is not limited. Throws MALFORMED, and FORMAT_VERSION for an unknown
 * format.
 */
export function decodeReplicatedState(bytes: Uint8Array): ReplicatedState {
  const state = decodeMessage(pb.ReplicatedState, bytes, Infinity)
  const format = readNumber(state.format)
  if (format === 0) throw malformed('a replicated state without a format')
  return {
    clusterVersion: clusterVersionOfState(format),
    appliedIndex: readNumber(state.appliedIndex),
    appliedTerm: readNumber(state.appliedTerm),
    confState: readRequired(state.confState, readConfState, 'the configuration of a state'),
    logClockMs: readNumber(state.logClockMs),
    databases: readList(state.databases, readDatabaseState),
    sessions: readList(state.sessions, readSessionState),
    principals: readList(state.principals, readPrincipalState),
    tokens: readList(state.tokens, readTokenState),
    members: readList(state.members, readMember),
    nextDatabaseId: readNumber(state.nextDatabaseId),
    nextNodeId: readNumber(state.nextNodeId),
    removedNodes: readPlainList(state.removedNodes),
    clusterId: readBytes(state.clusterId),
    timelineId: readBytes(state.timelineId),
    databasePagesMax: readNumber(state.databasePagesMax),
    voterTarget: readNumber(state.voterTarget),
    ...readRoleRecords(state),
  }
}

export function encodeMemberChange(change: MemberChange): Uint8Array {
  return encodeMessage(pb.MemberChange, change, MEMBER_BYTES)
}

export function decodeMemberChange(bytes: Uint8Array): MemberChange {
  const change = decodeMessage(pb.MemberChange, bytes)
  return {
    member: readRequired(change.member, readMember, 'the member of a change'),
    voterTarget: readNumber(change.voterTarget),
    ...readRoleRecords(change),
  }
}

export function readMember(member: pb.Member.$Properties): Member {
  return {
    nodeId: readNumber(member.nodeId),
    peerId: readText(member.peerId),
    storageId: readText(member.storageId),
    addresses: readPlainList(member.addresses),
    name: readText(member.name),
    ...readPlacement(member),
    entry: readText(member.entry),
    provisional: readFlag(member.provisional),
    ...(member.spare && { spare: true }),
  }
}

export function writeDatabaseState(state: DatabaseState): pb.DatabaseState.$Properties {
  return { ...state, checksum: checksumFromHex(state.checksum) }
}

export function readDatabaseState(state: pb.DatabaseState.$Properties): DatabaseState {
  return {
    id: readNumber(state.id),
    name: readText(state.name),
    sequence: readNumber(state.sequence),
    checksum: checksumToHex(readBytes(state.checksum)),
    pageCount: readNumber(state.pageCount),
    createdIndex: readNumber(state.createdIndex),
    family: readNumber(state.family),
    pagesMax: readNumber(state.pagesMax),
  }
}

function readSessionState(state: pb.SessionState.$Properties): SessionState {
  return {
    id: readNumber(state.id),
    peer: readText(state.peer),
    ...(state.owner && { owner: state.owner }),
    ttlMs: readNumber(state.ttlMs),
    lastActiveMs: readNumber(state.lastActiveMs),
    lowWatermark: readNumber(state.lowWatermark),
    records: readList(state.records, (record) => ({
      sequenceNumber: readNumber(record.sequenceNumber),
      index: readNumber(record.index),
      result: readBytes(record.result),
    })),
  }
}

const MEMBER_BYTES = 512
const DATABASE_BYTES = 160
const SESSION_BYTES = 48
const RECORD_BYTES = 24

function stateCapacity(state: ReplicatedState): number {
  let bytes = MEMBER_BYTES * (1 + state.members.length) + DATABASE_BYTES * state.databases.length
  for (const session of state.sessions) {
    bytes += SESSION_BYTES + session.peer.length
    for (const record of session.records) bytes += RECORD_BYTES + record.result.length
  }
  return bytes
}
