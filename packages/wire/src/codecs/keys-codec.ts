import { malformed } from '../errors.ts'
import { KEY_SUCCESSIONS_MAX } from '../limits.ts'
import type { KeyHistory } from '../messages/keys.ts'
import { readList, readNumber, readText } from '../protobuf/fields.ts'
import { decodeMessage, encodeMessage, pb } from '../protobuf/protobufjs-codec.ts'

const HISTORY_BYTES = 1_024

export function encodeKeyHistory(history: KeyHistory): Uint8Array {
  return encodeMessage(pb.KeyHistory, history, HISTORY_BYTES)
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
