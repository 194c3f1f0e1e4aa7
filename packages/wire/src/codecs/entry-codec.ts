// Encoding of log entries.

import * as pb from '../../generated/messages.js'
import { QuorumliteError } from '../errors.ts'
import type { EntryPayload } from '../messages/log-entry.ts'
import { readAccessChange } from './access-codec.ts'
import { decodeMessage, encodeMessage } from './protobuf.ts'

export function encodeEntryPayload({ logClockMs, timeMs, body }: EntryPayload): Uint8Array {
  if (body.kind !== 'changeAccess')
    return encodeMessage(pb.EntryPayload, { logClockMs, timeMs, body })
  const value = { ...body.value, change: { change: body.value.change } }
  return encodeMessage(pb.EntryPayload, { logClockMs, timeMs, body: { ...body, value } })
}

/** Byte fields are views of `bytes`. Throws MALFORMED, and FORMAT_VERSION for an unknown kind. */
export function decodeEntryPayload(bytes: Uint8Array): EntryPayload {
  const { logClockMs, timeMs, body } = decodeMessage(pb.EntryPayload, bytes)
  if (body === undefined) {
    throw new QuorumliteError(
      'FORMAT_VERSION',
      'a log entry has a kind that this version does not know',
    )
  }
  if (body.kind !== 'changeAccess') return { logClockMs, timeMs, body }
  const value = { ...body.value, change: readAccessChange(body.value.change) }
  return { logClockMs, timeMs, body: { ...body, value } }
}
