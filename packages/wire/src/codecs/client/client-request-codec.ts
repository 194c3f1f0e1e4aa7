// What a driver asks of a node.

import { readPlacement } from '../../roles/roles-codec.ts'
import {
  CONSISTENCIES,
  decodeFrequentRequest,
  encodeFrequentRequest,
} from './frequent-requests-codec.ts'
import { readAccessChange, writeAccessChange } from '../../access/access-codec.ts'
import { readCloseSession, readKeepSessions, readRequestKey } from '../entry-codec.ts'
import { readPosition } from '../position-codec.ts'
import { decodeBatch } from '../statement-codec.ts'
import { malformed } from '../../errors.ts'
import type {
  ClientRequest,
  ClientRequestBodies,
  ClientRequestBody,
  ChangeRoleRequest,
  StepRequest,
  WriteOperation,
  WriteOperations,
} from '../../messages/client-request.ts'
import {
  type Maybe,
  readBytes,
  readEmpty,
  readFlag,
  readNumber,
  readOneOf,
  readOptional,
  readPlainList,
  readRequired,
  readText,
} from '../../protobuf/fields.ts'
import { decodeMessage, encodeMessage, pb } from '../../protobuf/protobufjs-codec.ts'

export function encodeClientRequest(request: ClientRequest): Uint8Array {
  const frequent = encodeFrequentRequest(request)
  if (frequent) return frequent
  const { id, group, timeoutMs, body } = request
  return encodeMessage(
    pb.ClientRequest,
    { id, group, timeoutMs, [body.kind]: writeBody(body) },
    requestCapacity(body),
  )
}

/** Byte fields are views of `bytes`. */
export function decodeClientRequest(bytes: Uint8Array): ClientRequest {
  const frequent = decodeFrequentRequest(bytes)
  if (frequent) return frequent
  const request = decodeMessage(pb.ClientRequest, bytes)
  return {
    id: readNumber(request.id),
    group: readNumber(request.group),
    timeoutMs: readNumber(request.timeoutMs),
    body: readOneOf<pb.ClientRequest.$Properties, ClientRequestBodies>(
      request,
      request.body,
      BODIES,
      'the body of a request',
    ),
  }
}

/** By the numbers that stand for them. */
const ROLES: readonly ChangeRoleRequest['role'][] = ['voter', 'standby', 'spare', 'auto']

/** Most bodies have the shape of their message. */
function writeBody(body: ClientRequestBody): object {
  switch (body.kind) {
    case 'write': {
      const { request, operation } = body.value
      const value =
        operation.kind === 'changeAccess' ? writeAccessChange(operation.value) : operation.value
      return { request, [operation.kind]: value }
    }
    case 'begin':
    case 'export':
      return { ...body.value, consistency: CONSISTENCIES.indexOf(body.value.consistency) }
    case 'step': {
      const { transaction, statement } = body.value
      return 'upload' in statement
        ? { transaction, upload: statement.upload }
        : { transaction, statement }
    }
    case 'changeRole':
      return { ...body.value, role: ROLES.indexOf(body.value.role) }
    default:
      return body.value
  }
}

function readOperation(value: pb.WriteRequest.$Properties): WriteOperation {
  if (value.operation === 'coalescedWrites') {
    const database = readText(value.coalescedWrites?.database)
    const count = readNumber(value.coalescedWrites?.count)
    const statements = readBytes(value.coalescedWrites?.statements)
    if (count === 0) throw malformed('a request has no writes')
    return { kind: 'execute', value: { database, count, statements } }
  }
  return readOneOf<pb.WriteRequest.$Properties, WriteOperations>(
    value,
    value.operation as keyof WriteOperations | undefined,
    OPERATIONS,
    'the operation of a write request',
  )
}

function readEnum<Name>(names: readonly Name[], value: Maybe<number>): Name {
  const name = names[readNumber(value)]
  if (name === undefined) throw malformed(`${value} stands for none of: ${names.join(', ')}`)
  return name
}

const readNodeId = (value: { nodeId?: Maybe<number> }): { nodeId: number } => ({
  nodeId: readNumber(value.nodeId),
})

const OPERATIONS: {
  readonly [Kind in keyof WriteOperations]: (
    value: NonNullable<pb.WriteRequest.$Properties[Kind]>,
  ) => WriteOperations[Kind]
} = {
  execute: decodeBatch,
  changeAccess: readAccessChange,
  createDatabase: (value) => ({
    name: readText(value.name),
    ifNotExists: readFlag(value.ifNotExists),
  }),
  dropDatabase: (value) => ({ name: readText(value.name), ifExists: readFlag(value.ifExists) }),
  copyDatabase: (value) => ({
    source: readText(value.source),
    name: readText(value.name),
    ifNotExists: readFlag(value.ifNotExists),
  }),
  import: (value) => ({
    database: readText(value.database),
    upload: readNumber(value.upload),
    create: readFlag(value.create),
  }),
  executeUploaded: (value) => ({ upload: readNumber(value.upload) }),
  setSizeLimit: (value) => ({
    database: readText(value.database),
    pagesMax: readNumber(value.pagesMax),
  }),
}

const BODIES: {
  readonly [Kind in keyof ClientRequestBodies]: (
    value: NonNullable<pb.ClientRequest.$Properties[Kind]>,
  ) => ClientRequestBodies[Kind]
} = {
  openSession: (value) => ({ ttlMs: readNumber(value.ttlMs) }),
  keepSessions: readKeepSessions,
  closeSession: readCloseSession,
  write: (value) => ({
    request: readRequestKey(value.request),
    operation: readOperation(value),
  }),
  query: (value) => ({
    database: readText(value.database),
    statement: readBytes(value.statement),
    consistency: readEnum(CONSISTENCIES, value.consistency),
    minimum: readOptional(value.minimum, readPosition),
    stalenessMaxMs: readNumber(value.stalenessMaxMs),
    window: readNumber(value.window),
  }),
  begin: (value) => ({
    database: readText(value.database),
    readOnly: readFlag(value.readOnly),
    consistency: readEnum(CONSISTENCIES, value.consistency),
    minimum: readOptional(value.minimum, readPosition),
    stalenessMaxMs: readNumber(value.stalenessMaxMs),
  }),
  step: (value) => ({
    transaction: readNumber(value.transaction),
    statement: readStepStatement(value),
  }),
  commit: (value) => ({
    transaction: readNumber(value.transaction),
    request: readRequestKey(value.request),
  }),
  rollback: (value) => ({ transaction: readNumber(value.transaction) }),
  outcome: (value) => ({ request: readRequestKey(value.request) }),
  cancel: (value) => ({ requestId: readNumber(value.requestId) }),
  listDatabases: readEmpty,
  metrics: readEmpty,
  listAccess: readEmpty,
  status: (value) => ({
    withoutDatabases: readFlag(value.withoutDatabases),
    waitForLeaderMs: readNumber(value.waitForLeaderMs),
    unreachableLeaderId: readNumber(value.unreachableLeaderId),
  }),
  join: (value) => ({
    storageId: readText(value.storageId),
    addresses: readPlainList(value.addresses),
    name: readText(value.name),
    ...readPlacement(value),
    entry: readText(value.entry),
  }),
  changeRole: (value) => ({
    nodeId: readNumber(value.nodeId),
    role: readEnum(ROLES, value.role),
    force: readFlag(value.force),
  }),
  setPolicy: (value) => ({
    voters: readOptional(value.voters, readNumber),
    standbys: readOptional(value.standbys, readNumber),
    replaceAfterMs: readOptional(value.replaceAfterMs, readNumber),
  }),
  removeNode: (value) => ({ nodeId: readNumber(value.nodeId), force: readFlag(value.force) }),
  transferLeadership: readNodeId,
  importChunk: (value) => ({
    upload: readNumber(value.upload),
    offset: readNumber(value.offset),
    data: readBytes(value.data),
  }),
  waitFor: (value) => ({
    position: readRequired(value.position, readPosition, 'the position to wait for'),
  }),
  export: (value) => ({
    database: readText(value.database),
    consistency: readEnum(CONSISTENCIES, value.consistency),
    minimum: readOptional(value.minimum, readPosition),
    stalenessMaxMs: readNumber(value.stalenessMaxMs),
    window: readWindow(value.window),
  }),
  backup: (value) => ({ stale: value.stale === true, window: readWindow(value.window) }),
  grantCredit: (value) => ({
    requestId: readNumber(value.requestId),
    chunks: readNumber(value.chunks),
  }),
}

function readStepStatement({
  statement,
  upload,
}: pb.StepRequest.$Properties): StepRequest['statement'] {
  const number = readNumber(upload)
  return number > 0 ? { upload: number } : readBytes(statement)
}

function readWindow(value: Maybe<number>): number {
  const window = readNumber(value)
  if (window === 0) throw malformed('an export has no window')
  return window
}

const FIELDS_BYTES = 128

function requestCapacity(body: ClientRequestBody): number {
  switch (body.kind) {
    case 'step': {
      const { statement } = body.value
      return FIELDS_BYTES + ('upload' in statement ? 0 : statement.length)
    }
    case 'importChunk':
      return FIELDS_BYTES + body.value.data.length
    default:
      return FIELDS_BYTES
  }
}
