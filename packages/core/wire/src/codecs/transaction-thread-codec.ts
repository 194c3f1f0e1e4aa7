import * as pb from '../../generated/messages.js'
import { decodeMessage, encodeMessage } from './protobuf.ts'

export type { ThreadBegin, ThreadRequest, ThreadResponse } from '../../generated/messages.js'

export function encodeThreadRequest(request: pb.ThreadRequest): Uint8Array {
  return encodeMessage(pb.ThreadRequest, request)
}

/** Byte fields are views of `bytes`. A request of an unknown kind has no body. Throws MALFORMED. */
export function decodeThreadRequest(bytes: Uint8Array): pb.ThreadRequest {
  return decodeMessage(pb.ThreadRequest, bytes)
}

export function encodeThreadResponse(response: pb.ThreadResponse): Uint8Array {
  return encodeMessage(pb.ThreadResponse, response)
}

/** Byte fields are views of `bytes`. Throws MALFORMED. */
export function decodeThreadResponse(bytes: Uint8Array): pb.ThreadResponse {
  return decodeMessage(pb.ThreadResponse, bytes)
}
