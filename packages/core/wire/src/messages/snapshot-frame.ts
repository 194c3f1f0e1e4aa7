// Frames of a snapshot stream.

import type * as pb from '../../generated/messages.js'

export type {
  CorruptPages,
  SharedRange,
  SnapshotBegin,
  SnapshotEnd,
  SnapshotOffer,
  SnapshotPages,
  SnapshotRange,
  SnapshotRequest,
  SnapshotResponse,
} from '../../generated/messages.js'

export type SnapshotFrames = pb.SnapshotFrameAlternatives
export type SnapshotFrame = pb.OneOf<SnapshotFrames>
