// The frames of yamux (github.com/hashicorp/yamux/blob/master/spec.md). All numbers are big-endian.
//
//   version u8 | type u8 | flags u16 | stream id u32 | length u32
//
// Only a data frame has a body. In the others, `length` is the credit, the id of the ping, or the
// reason.

export const YAMUX_PROTOCOL = '/yamux/1.0.0'
export const YAMUX_VERSION = 0
export const HEADER_BYTES = 12

export const FrameType = { data: 0, windowUpdate: 1, ping: 2, goAway: 3 } as const
export const Flag = { syn: 1, ack: 2, fin: 4, reset: 8 } as const
export const GoAwayReason = { normal: 0, protocolError: 1, internalError: 2 } as const

export interface FrameHeader {
  readonly type: number
  readonly flags: number
  readonly streamId: number
  readonly length: number
}

export function writeHeader(target: Buffer, at: number, header: FrameHeader): void {
  target[at] = YAMUX_VERSION
  target[at + 1] = header.type
  target.writeUInt16BE(header.flags, at + 2)
  target.writeUInt32BE(header.streamId, at + 4)
  target.writeUInt32BE(header.length, at + 8)
}

export function readHeader(bytes: Buffer): FrameHeader {
  return {
    type: bytes[1]!,
    flags: bytes.readUInt16BE(2),
    streamId: bytes.readUInt32BE(4),
    length: bytes.readUInt32BE(8),
  }
}
