// Frames of a snapshot stream: offer, request, begin, pages, end, response.

import { readSnapshotMetadata } from './raft-codec.ts'
import type { SnapshotFrame, SnapshotFrames } from '../messages/snapshot-frame.ts'
import {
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

export function encodeSnapshotFrame(frame: SnapshotFrame): Uint8Array {
  return encodeMessage(pb.SnapshotFrame, { [frame.kind]: frame.value }, frameCapacity(frame))
}

/** Byte fields are views of `bytes`. */
export function decodeSnapshotFrame(bytes: Uint8Array): SnapshotFrame {
  const frame = decodeMessage(pb.SnapshotFrame, bytes)
  return readOneOf<pb.SnapshotFrame.$Properties, SnapshotFrames>(
    frame,
    frame.body,
    FRAMES,
    'the body of a snapshot frame',
  )
}

const FRAMES: {
  readonly [Kind in keyof SnapshotFrames]: (
    value: NonNullable<pb.SnapshotFrame.$Properties[Kind]>,
  ) => SnapshotFrames[Kind]
} = {
  offer: (value) => ({
    group: readNumber(value.group),
    term: readNumber(value.term),
    from: readNumber(value.from),
  }),
  request: (value) => ({
    group: readNumber(value.group),
    from: readNumber(value.from),
    ranges: readList(value.ranges, (range) => ({
      database: readNumber(range.database),
      pgno: readNumber(range.pgno),
      index: readNumber(range.index),
    })),
    restIndex: readNumber(value.restIndex),
    newestIndex: readNumber(value.newestIndex),
    codecs: readPlainList(value.codecs),
    corrupt: readList(value.corrupt, (pages) => ({
      database: readNumber(pages.database),
      pageNumbers: readPlainList(pages.pageNumbers),
    })),
  }),
  begin: (value) => ({
    metadata: readRequired(value.metadata, readSnapshotMetadata, 'the metadata of a snapshot'),
    state: readBytes(value.state),
    pagesTotal: readNumber(value.pagesTotal),
  }),
  pages: (value) => ({
    database: readNumber(value.database),
    throughPgno: readNumber(value.throughPgno),
    pageNumbers: readPlainList(value.pageNumbers),
    changedIndexes: readPlainList(value.changedIndexes),
    absent: readPlainList(value.absent),
    hashes: readBytes(value.hashes),
    codec: readNumber(value.codec),
    data: readBytes(value.data),
    checksum: readNumber(value.checksum),
  }),
  end: (value) => ({ pagesSent: readNumber(value.pagesSent) }),
  response: (value) => ({
    accepted: readFlag(value.accepted),
    reason: readText(value.reason),
    newestIndex: readNumber(value.newestIndex),
  }),
}

const FIELDS_BYTES = 256

function frameCapacity(frame: SnapshotFrame): number {
  switch (frame.kind) {
    case 'begin':
      return frame.value.state.length + FIELDS_BYTES
    case 'pages':
      // While it is written, a packed array needs its largest possible length.
      return (
        frame.value.data.length +
        frame.value.hashes.length +
        frame.value.pageNumbers.length * 15 +
        frame.value.absent.length * 5 +
        FIELDS_BYTES
      )
    case 'request':
      return (
        frame.value.ranges.length * 40 +
        frame.value.corrupt.reduce((sum, { pageNumbers }) => sum + 24 + pageNumbers.length * 5, 0) +
        FIELDS_BYTES
      )
    default:
      return FIELDS_BYTES
  }
}
