// What a node answers a driver.

import { readRoleRecords } from '../../roles/roles-codec.ts'
import { decodeWriteResult, encodeWriteResult } from './write-result-codec.ts'
import { readNodeMetrics, writeNodeMetrics } from './metrics-codec.ts'
import { decodeRowsResponse, encodeRows } from './rows-codec.ts'
import { readAccessList } from '../../access/access-codec.ts'
import { readPosition } from '../position-codec.ts'
import { readConfState } from '../raft-codec.ts'
import { readFailure } from '../result-codec.ts'
import { readDatabaseState, readMember, writeDatabaseState } from '../state-codec.ts'
import type {
  ClientResponse,
  ClientResponseBodies,
  ClientResponseBody,
} from '../../messages/client-response.ts'
import type {
  IntegrityStatus,
  MemoryStatus,
  NodeStatus,
  PeerStatus,
  SnapshotProgress,
  StorageStatus,
} from '../../messages/node-status.ts'
import {
  readBytes,
  readFlag,
  readList,
  readNumber,
  readOneOf,
  readOptional,
  readPlainList,
  readRequired,
  readText,
} from '../../protobuf/fields.ts'
import { decodeMessage, encodeMessage, pb } from '../../protobuf/protobufjs-codec.ts'
import { FIRST_CLUSTER_VERSION } from '../../version.ts'

export function encodeClientResponse(response: ClientResponse): Uint8Array {
  const { id, body } = response
  if (body.kind === 'writeResult') return encodeWriteResult(id, body.value)
  if (body.kind === 'rows') return encodeRows(id, body.value)
  return encodeMessage(
    pb.ClientResponse,
    { id, [body.kind]: writeBody(body) },
    responseCapacity(body),
  )
}

/** Byte fields are views of `bytes`. */
export function decodeClientResponse(bytes: Uint8Array): ClientResponse {
  const frequent = decodeWriteResult(bytes) ?? decodeRowsResponse(bytes)
  if (frequent) return frequent
  const response = decodeMessage(pb.ClientResponse, bytes)
  return {
    id: readNumber(response.id),
    body: readOneOf<pb.ClientResponse.$Properties, ClientResponseBodies>(
      response,
      response.body,
      BODIES,
      'the body of a response',
    ),
  }
}

/** Most bodies have the shape of their message; the rest is brought into it. */
function writeBody(body: ClientResponseBody): object {
  switch (body.kind) {
    case 'metrics':
      return writeNodeMetrics(body.value)
    case 'databases':
    case 'status':
      return { ...body.value, databases: body.value.databases.map(writeDatabaseState) }
    default:
      return body.value
  }
}

const BODIES: {
  readonly [Kind in keyof ClientResponseBodies]: (
    value: NonNullable<pb.ClientResponse.$Properties[Kind]>,
  ) => ClientResponseBodies[Kind]
} = {
  failure: readFailure,
  sessionOpened: (value) => ({
    session: readNumber(value.session),
    ttlMs: readNumber(value.ttlMs),
    position: readRequired(value.position, readPosition, 'the position of a session'),
  }),
  done: (value) => ({ position: readOptional(value.position, readPosition) }),
  writeResult: (value) => ({
    position: readRequired(value.position, readPosition, 'the position of an outcome'),
    result: readBytes(value.result),
    count: readNumber(value.count),
  }),
  rows: (value) => ({
    columns: readPlainList(value.columns),
    rowCount: readNumber(value.rowCount),
    cells: readBytes(value.cells),
    last: readFlag(value.last),
    unfinished: readFlag(value.unfinished),
    position: readOptional(value.position, readPosition),
    nodeId: readNumber(value.nodeId),
  }),
  begun: (value) => ({
    transaction: readNumber(value.transaction),
    position: readOptional(value.position, readPosition),
    nodeId: readNumber(value.nodeId),
  }),
  stepResult: readBytes,
  access: readAccessList,
  databases: (value) => ({
    databases: readList(value.databases, readDatabaseState),
    databasePagesMax: readNumber(value.databasePagesMax),
    position: readOptional(value.position, readPosition),
  }),
  status: readNodeStatus,
  metrics: readNodeMetrics,
  joined: (value) => ({
    nodeId: readNumber(value.nodeId),
    clusterId: readBytes(value.clusterId),
    members: readList(value.members, readMember),
  }),
  exportChunk: (value) => ({
    offset: readNumber(value.offset),
    data: readBytes(value.data),
    last: readFlag(value.last),
    bytesTotal: readNumber(value.bytesTotal),
    position: readOptional(value.position, readPosition),
    nodeId: readNumber(value.nodeId),
  }),
}

function readNodeStatus(status: pb.NodeStatus.$Properties): NodeStatus {
  return {
    nodeId: readNumber(status.nodeId),
    peerId: readText(status.peerId),
    secretFingerprints: readPlainList(status.secretFingerprints),
    clusterId: readBytes(status.clusterId),
    timelineId: readBytes(status.timelineId),
    role: readText(status.role),
    leaderId: readNumber(status.leaderId),
    term: readNumber(status.term),
    commitIndex: readNumber(status.commitIndex),
    appliedIndex: readNumber(status.appliedIndex),
    firstIndex: readNumber(status.firstIndex),
    lastIndex: readNumber(status.lastIndex),
    confState: readConfState(status.confState),
    members: readList(status.members, readMember),
    databases: readList(status.databases, readDatabaseState),
    databasePagesMax: readNumber(status.databasePagesMax),
    voterTarget: readNumber(status.voterTarget),
    ...readRoleRecords(status),
    evictedDatabases: readPlainList(status.evictedDatabases),
    peers: readList(status.peers, readPeerStatus),
    sessions: readNumber(status.sessions),
    limits: readList(status.limits, ({ name, used, max }) => ({
      name: readText(name),
      used: readNumber(used),
      max: readNumber(max),
    })),
    uptimeMs: readNumber(status.uptimeMs),
    version: readText(status.version),
    clusterVersion: {
      current: readNumber(status.clusterVersion?.current) || FIRST_CLUSTER_VERSION,
      supported: readNumber(status.clusterVersion?.supported) || FIRST_CLUSTER_VERSION,
      accepted: readNumber(status.clusterVersion?.accepted) || FIRST_CLUSTER_VERSION,
    },
    checkpointIndex: readNumber(status.checkpointIndex),
    failure: readText(status.failure),
    storage: readStorageStatus(status.storage ?? {}),
    memory: readMemoryStatus(status.memory ?? {}),
    receiving: readOptional(status.receiving, readSnapshotProgress),
    integrity: readIntegrityStatus(status.integrity ?? {}),
  }
}

function readIntegrityStatus(status: pb.IntegrityStatus.$Properties): IntegrityStatus {
  return {
    outOfService: readText(status.outOfService),
    mismatches: readNumber(status.mismatches),
    repairs: readNumber(status.repairs),
    memoryPagesScrubbed: readNumber(status.memoryPagesScrubbed),
    diskPagesScrubbed: readNumber(status.diskPagesScrubbed),
    lastRepair: readOptional(status.lastRepair, (repair) => ({
      from: readText(repair.from),
      nodeId: readNumber(repair.nodeId),
      atMs: readNumber(repair.atMs),
      tookMs: readNumber(repair.tookMs),
    })),
  }
}

function readStorageStatus(status: pb.StorageStatus.$Properties): StorageStatus {
  const { diskFreeBytes } = status
  return {
    checkpoints: readNumber(status.checkpoints),
    checkpointPages: readNumber(status.checkpointPages),
    checkpointBytes: readNumber(status.checkpointBytes),
    lastCheckpointMs: readNumber(status.lastCheckpointMs),
    checkpointRunning: readFlag(status.checkpointRunning),
    logBytesSinceCheckpoint: readNumber(status.logBytesSinceCheckpoint),
    diskFreeBytes: readOptional(diskFreeBytes, readNumber),
    diskReserveBytes: readNumber(status.diskReserveBytes),
    databaseLoads: readNumber(status.databaseLoads),
  }
}

function readMemoryStatus(status: pb.MemoryStatus.$Properties): MemoryStatus {
  return {
    wasmBytes: readNumber(status.wasmBytes),
    wasmLimitBytes: readNumber(status.wasmLimitBytes),
    pageBytes: readNumber(status.pageBytes),
    freePageBytes: readNumber(status.freePageBytes),
    pinnedBytes: readNumber(status.pinnedBytes),
    otherBytes: readNumber(status.otherBytes),
    growthBytes: readNumber(status.growthBytes),
    residentBytes: readOptional(status.residentBytes, readNumber),
    heapBytes: readOptional(status.heapBytes, readNumber),
  }
}

function readPeerStatus(status: pb.PeerStatus.$Properties): PeerStatus {
  return {
    nodeId: readNumber(status.nodeId),
    match: readNumber(status.match),
    state: readText(status.state),
    connected: readFlag(status.connected),
    sentBytes: readNumber(status.sentBytes),
    snapshot: readOptional(status.snapshot, readSnapshotProgress),
  }
}

function readSnapshotProgress(progress: pb.SnapshotProgress.$Properties): SnapshotProgress {
  return {
    nodeId: readNumber(progress.nodeId),
    pagesDone: readNumber(progress.pagesDone),
    pagesTotal: readNumber(progress.pagesTotal),
    bytes: readNumber(progress.bytes),
    elapsedMs: readNumber(progress.elapsedMs),
    resumed: readNumber(progress.resumed),
  }
}

const FIELDS_BYTES = 128

function responseCapacity(body: ClientResponseBody): number {
  switch (body.kind) {
    case 'stepResult':
      return FIELDS_BYTES + body.value.length
    case 'exportChunk':
      return FIELDS_BYTES + body.value.data.length
    case 'status':
      return 2048
    default:
      return FIELDS_BYTES
  }
}
