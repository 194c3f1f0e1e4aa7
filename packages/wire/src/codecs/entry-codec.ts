// Encoding of log entries.

import { readAccessChange, writeAccessChange } from '../access/access-codec.ts'
import {
  decodeCommitPayload,
  encodeCommitPayload,
  encodeGroupCommitPayload,
} from './commit-codec.ts'
import { QuorumliteError } from '../errors.ts'
import type {
  CloseSession,
  Commit,
  EntryBodies,
  EntryBody,
  EntryPayload,
  KeepSessions,
  OpenSession,
  RequestKey,
} from '../messages/log-entry.ts'
import {
  type Maybe,
  readBytes,
  readFlag,
  readList,
  readNumber,
  readOneOf,
  readPlainList,
  readRequired,
  readText,
} from '../protobuf/fields.ts'
import { decodeMessage, encodeMessage, pb } from '../protobuf/protobufjs-codec.ts'

/** Byte fields are copied once, into the result. */
export function encodeEntryPayload(payload: EntryPayload): Uint8Array {
  const { logClockMs, body } = payload
  if (body.kind === 'commit') return encodeCommitPayload(logClockMs, body.value)
  if (body.kind === 'groupCommit') {
    return encodeGroupCommitPayload(logClockMs, body.value)
  }
  const value =
    body.kind === 'changeAccess'
      ? { ...body.value, change: writeAccessChange(body.value.change) }
      : body.value
  return encodeMessage(pb.EntryPayload, { logClockMs, [body.kind]: value }, bodyCapacity(body))
}

/** Byte fields are views of `bytes`. Throws MALFORMED, and FORMAT_VERSION for a kind of a newer version. */
export function decodeEntryPayload(bytes: Uint8Array): EntryPayload {
  const commit = decodeCommitPayload(bytes)
  if (commit) return commit
  const payload = decodeMessage(pb.EntryPayload, bytes)
  if (payload.body === undefined) {
    throw new QuorumliteError(
      'FORMAT_VERSION',
      'a log entry has a kind that this version does not know',
    )
  }
  return {
    logClockMs: readNumber(payload.logClockMs),
    body: readOneOf<pb.EntryPayload.$Properties, EntryBodies>(
      payload,
      payload.body,
      BODIES,
      'the body of an entry',
    ),
  }
}

export function readRequestKey(key: Maybe<pb.RequestKey.$Properties>): RequestKey {
  return {
    session: readNumber(key?.session),
    sequenceNumber: readNumber(key?.sequenceNumber),
    lowWatermark: readNumber(key?.lowWatermark),
  }
}

const readOpenSession = (value: pb.OpenSession.$Properties): OpenSession => ({
  ttlMs: readNumber(value.ttlMs),
  peer: readText(value.peer),
  replacesUnused: readFlag(value.replacesUnused),
  ...(value.owner && { owner: value.owner }),
})
export const readKeepSessions = (value: pb.KeepSessions.$Properties): KeepSessions => ({
  sessions: readPlainList(value.sessions),
  lowWatermarks: readPlainList(value.lowWatermarks),
})
export const readCloseSession = (value: pb.CloseSession.$Properties): CloseSession => ({
  session: readNumber(value.session),
})

function readCommit(value: Maybe<pb.Commit.$Properties>): Commit {
  return {
    database: readNumber(value?.database),
    term: readNumber(value?.term),
    request: readRequestKey(value?.request),
    result: readBytes(value?.result),
    baseSequence: readNumber(value?.baseSequence),
    pages: readBytes(value?.pages),
    fragments: readNumber(value?.fragments),
    commitId: readNumber(value?.commitId),
    count: readNumber(value?.count),
  }
}

const BODIES: {
  readonly [Kind in keyof EntryBodies]: (
    value: NonNullable<pb.EntryPayload.$Properties[Kind]>,
  ) => EntryBodies[Kind]
} = {
  commit: readCommit,
  groupCommit: (value) => ({
    commit: readCommit(value.commit),
    others: readList(value.others, ({ request, result, count }) => ({
      request: readRequestKey(request),
      result: readBytes(result),
      count: readNumber(count),
    })),
  }),
  fragment: (value) => ({
    database: readNumber(value.database),
    term: readNumber(value.term),
    commitId: readNumber(value.commitId),
    ordinal: readNumber(value.ordinal),
    pages: readBytes(value.pages),
  }),
  raiseClusterVersion: (value) => ({ version: readNumber(value.version) }),
  openSession: readOpenSession,
  keepSessions: readKeepSessions,
  closeSession: readCloseSession,
  notExecuted: (value) => ({ request: readRequestKey(value.request) }),
  createDatabase: (value) => ({
    name: readText(value.name),
    page1: readBytes(value.page1),
    checksum: readBytes(value.checksum),
    request: readRequestKey(value.request),
    ifNotExists: readFlag(value.ifNotExists),
  }),
  dropDatabase: (value) => ({
    name: readText(value.name),
    request: readRequestKey(value.request),
    ifExists: readFlag(value.ifExists),
  }),
  copyDatabase: (value) => ({
    source: readText(value.source),
    name: readText(value.name),
    request: readRequestKey(value.request),
    ifNotExists: readFlag(value.ifNotExists),
  }),
  changeAccess: (value) => ({
    change: readRequired(value.change, readAccessChange, 'a change of access'),
    request: readRequestKey(value.request),
  }),
  setSizeLimit: (value) => ({
    database: readText(value.database),
    pagesMax: readNumber(value.pagesMax),
    request: readRequestKey(value.request),
  }),
}

const FIELDS_BYTES = 96

function bodyCapacity(body: EntryBody): number {
  switch (body.kind) {
    case 'fragment':
      return body.value.pages.length + FIELDS_BYTES
    case 'createDatabase':
      return body.value.page1.length + FIELDS_BYTES + body.value.name.length * 3
    case 'copyDatabase':
      return FIELDS_BYTES + (body.value.source.length + body.value.name.length) * 3
    case 'setSizeLimit':
      return FIELDS_BYTES + body.value.database.length * 3
    case 'keepSessions':
      return body.value.sessions.length * 5 + FIELDS_BYTES
    default:
      return FIELDS_BYTES
  }
}
