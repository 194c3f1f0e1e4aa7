// Encodes and decodes the responses that a node sends to a driver.

import * as pb from '../../generated/messages.js'
import type { ClientResponse, ClientResponseBody } from '../messages/client-response.ts'
import type { NodeStatus } from '../messages/node-status.ts'
import { readAccessDelta, readPrincipalState } from './access-codec.ts'
import { readNodeMetrics, writeNodeMetrics } from './metrics-codec.ts'
import { decodeMessage, encodeMessage, readOneOf } from './protobuf.ts'
import { checkRoleRecords, readDatabaseState, writeDatabaseState } from './state-codec.ts'

export function encodeClientResponse({ id, body }: ClientResponse): Uint8Array {
  return encodeMessage(pb.ClientResponse, { id, body: writeBody(body) })
}

/** The byte fields of the result are views of `bytes`, not copies. */
export function decodeClientResponse(bytes: Uint8Array): ClientResponse {
  const { id, body } = decodeMessage(pb.ClientResponse, bytes)
  return { id, body: readBody(readOneOf(body, 'response body')) }
}

type Body = pb.OneOf<pb.ClientResponseAlternatives>

function writeBody(body: ClientResponseBody): Body {
  switch (body.kind) {
    case 'metrics':
      return { ...body, value: writeNodeMetrics(body.value) }
    case 'commitsChunk': {
      const records = body.value.records.map((record) => ({
        ...record,
        database: record.database && writeDatabaseState(record.database),
      }))
      return { ...body, value: { ...body.value, records } }
    }
    case 'databases':
    case 'status': {
      const databases = body.value.databases.map(writeDatabaseState)
      return { ...body, value: { ...body.value, databases } } as Body
    }
    default:
      return body
  }
}

function readBody(body: Body): ClientResponseBody {
  switch (body.kind) {
    case 'metrics':
      return { ...body, value: readNodeMetrics(body.value) }
    case 'status':
      return { ...body, value: readNodeStatus(body.value) }
    case 'databases': {
      const databases = body.value.databases.map(readDatabaseState)
      return { ...body, value: { ...body.value, databases } }
    }
    case 'commitsChunk': {
      const records = body.value.records.map((record) => ({
        ...record,
        database: record.database && readDatabaseState(record.database),
        access: record.access && readAccessDelta(record.access),
      }))
      return { ...body, value: { ...body.value, records } }
    }
    case 'access':
    case 'accessExport': {
      const principals = body.value.principals.map(readPrincipalState)
      return { ...body, value: { ...body.value, principals } } as ClientResponseBody
    }
    default:
      return body
  }
}

function readNodeStatus({ caller, ...status }: pb.NodeStatus): NodeStatus {
  checkRoleRecords(status)
  return {
    ...status,
    ...(caller && { caller: readPrincipalState(caller) }),
    databases: status.databases.map(readDatabaseState),
  }
}
