import { malformed } from '../errors.ts'
import { KEY_SUCCESSIONS_MAX } from '../limits.ts'
import type { JoinGrant, KeyHistory } from '../messages/keys.ts'
import { readList, readNumber, readPlainList, readText } from '../protobuf/fields.ts'
import { decodeMessage, encodeMessage, pb } from '../protobuf/protobufjs-codec.ts'
import { readFailure } from './result-codec.ts'

const FRAME_BYTES = 1_024

export function encodeKeyHistory(history: KeyHistory): Uint8Array {
  return encodeMessage(pb.KeyHistory, history, FRAME_BYTES)
}

export function decodeKeyHistory(bytes: Uint8Array): KeyHistory {
  const history = decodeMessage(pb.KeyHistory, bytes)
  const successions = readList(history.successions, ({ from, to, signature }) => ({
    from: readText(from),
    to: readText(to),
    signature: readText(signature),
  }))
  if (successions.length > KEY_SUCCESSIONS_MAX) throw malformed(`${successions.length} former keys`)
  return { nodeId: readNumber(history.nodeId), successions }
}

export function encodeJoinGrant(grant: JoinGrant): Uint8Array {
  return encodeMessage(pb.JoinGrant, grant, FRAME_BYTES)
}

/** The secrets are views of `bytes`. */
export function decodeJoinGrant(bytes: Uint8Array): JoinGrant {
  const { secrets, failure } = decodeMessage(pb.JoinGrant, bytes)
  return failure ? { failure: readFailure(failure) } : { secrets: readPlainList(secrets) }
}
