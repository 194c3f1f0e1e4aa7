// Encodes and decodes the requests that a driver sends to a node.

import * as pb from '../../generated/messages.js'
import { malformed } from '../errors.ts'
import type {
  ChangeRoleRequest,
  ClientRequest,
  ClientRequestBody,
  Consistency,
  WriteOperation,
} from '../messages/client-request.ts'
import { PREFETCH_PAGES_MAX } from '../limits.ts'
import { readAccessChange } from './access-codec.ts'
import { readFleetChange, writeFleetChange } from './fleet-codec.ts'
import { decodeMessage, EMPTY_BYTES, encodeMessage, readEnum, readOneOf } from './protobuf.ts'
import { decodeBatch, encodeBatch } from './statement-codec.ts'

// Both lists are in the order of the numbers of their enums in client.proto.
const CONSISTENCIES: readonly Consistency[] = ['linearizable', 'session', 'stale']
const ROLES: readonly ChangeRoleRequest['role'][] = ['voter', 'standby', 'spare', 'auto']

export function encodeClientRequest(request: ClientRequest): Uint8Array {
  const { id, timeoutMs, forwardedFor = '', body } = request
  const message = { id, timeoutMs, forwardedFor, body: writeBody(body) }
  return encodeMessage(pb.ClientRequest, message)
}

/** The byte fields of the result are views of `bytes`, not copies. */
export function decodeClientRequest(bytes: Uint8Array): ClientRequest {
  const { id, timeoutMs, forwardedFor, body: given } = decodeMessage(pb.ClientRequest, bytes)
  const body = readBody(readOneOf(given, 'request body'))
  return forwardedFor ? { id, timeoutMs, forwardedFor, body } : { id, timeoutMs, body }
}

type Body = pb.OneOf<pb.ClientRequestAlternatives>

function writeBody(body: ClientRequestBody): Body {
  switch (body.kind) {
    case 'openSession':
      return { ...body, value: { ...pb.OpenSession.create(), ...body.value } }
    case 'status':
      return { ...body, value: { ...pb.StatusRequest.create(), ...body.value } }
    case 'write': {
      const { request, operation } = body.value
      return { kind: 'write', value: { request, operation: writeOperation(operation) } }
    }
    case 'begin': {
      const consistency = CONSISTENCIES.indexOf(body.value.consistency)
      const value = Object.assign(pb.BeginRequest.create(), body.value, { consistency })
      return { kind: 'begin', value }
    }
    case 'query':
    case 'pages':
    case 'export': {
      const consistency = CONSISTENCIES.indexOf(body.value.consistency)
      return { kind: body.kind, value: { ...body.value, consistency } } as Body
    }
    case 'step': {
      const { transaction, statement } = body.value
      const value =
        'upload' in statement
          ? { transaction, statement: EMPTY_BYTES, upload: statement.upload }
          : { transaction, statement, upload: 0 }
      return { kind: 'step', value }
    }
    case 'changeRole':
      return { ...body, value: { ...body.value, role: ROLES.indexOf(body.value.role) } }
    default:
      return body
  }
}

function readBody(body: Body): ClientRequestBody {
  const needsWindow = body.kind === 'export' || body.kind === 'pages' || body.kind === 'commits'
  if (needsWindow && body.value.window === 0)
    throw malformed('stream request has no flow control window')
  if (body.kind === 'fetchPages' && body.value.prefetched.length > PREFETCH_PAGES_MAX)
    throw malformed(`page request prefetches more than ${PREFETCH_PAGES_MAX} pages`)
  switch (body.kind) {
    case 'openSession':
      // A client must not choose the other fields, such as the owner.
      return { ...body, value: { ttlMs: body.value.ttlMs } }
    case 'write':
      return {
        kind: 'write',
        value: { request: body.value.request, operation: readOperation(body.value) },
      }
    case 'query':
    case 'begin':
    case 'pages':
    case 'export': {
      const consistency = readEnum(CONSISTENCIES, body.value.consistency, 'consistency level')
      return { kind: body.kind, value: { ...body.value, consistency } } as ClientRequestBody
    }
    case 'step': {
      const { transaction, statement, upload } = body.value
      return {
        kind: 'step',
        value: { transaction, statement: upload > 0 ? { upload } : statement },
      }
    }
    case 'changeRole':
      return {
        ...body,
        value: { ...body.value, role: readEnum(ROLES, body.value.role, 'node role') },
      }
    default:
      return body
  }
}

function writeOperation(operation: WriteOperation): pb.WriteRequest['operation'] {
  switch (operation.kind) {
    case 'execute':
      return operation.value.count > 1
        ? { kind: 'coalescedWrites', value: operation.value }
        : { kind: 'execute', value: encodeBatch(operation.value) }
    case 'changeAccess':
      return { ...operation, value: { change: operation.value } }
    case 'changeFleet':
      return { ...operation, value: writeFleetChange(operation.value) }
    default:
      return operation
  }
}

function readOperation(write: pb.WriteRequest): WriteOperation {
  const operation = readOneOf(write.operation, 'write operation')
  switch (operation.kind) {
    case 'execute':
      return { kind: 'execute', value: decodeBatch(operation.value) }
    case 'coalescedWrites':
      if (operation.value.count === 0) throw malformed('write request contains no writes')
      return { kind: 'execute', value: operation.value }
    case 'changeAccess':
      return { ...operation, value: readAccessChange(operation.value) }
    case 'changeFleet':
      return { ...operation, value: readFleetChange(operation.value) }
    default:
      return operation
  }
}
