// Positions within the messages that are written and read without protobufjs' objects.

import type { LogPosition } from '../messages/client-request.ts'
import { readBytes, readNumber } from '../protobuf/fields.ts'
import { ABSENT, type ProtobufReader } from '../protobuf/protobuf-reader.ts'
import {
  bytesFieldBytes,
  type ProtobufWriter,
  numberFieldBytes,
} from '../protobuf/protobuf-writer.ts'
import type { pb } from '../protobuf/protobufjs-codec.ts'

/** The length of what `writePosition` writes. */
export function positionBytes({ group, timelineId, index }: LogPosition): number {
  return numberFieldBytes(group) + bytesFieldBytes(timelineId) + numberFieldBytes(index)
}

export function writePosition(
  writer: ProtobufWriter,
  { group, timelineId, index }: LogPosition,
): void {
  writer.number(1, group)
  writer.bytes(2, timelineId)
  writer.number(3, index)
}

/** Undefined if the field is not there. */
export function readOrderedPosition(
  reader: ProtobufReader,
  field: number,
): LogPosition | undefined {
  const message = reader.enter(field)
  if (message === ABSENT) return undefined
  const position: LogPosition = {
    group: reader.number(1),
    timelineId: reader.bytes(2),
    index: reader.number(3),
  }
  reader.leave(message)
  return position
}

export function readPosition(position: pb.LogPosition.$Properties): LogPosition {
  return {
    group: readNumber(position.group),
    timelineId: readBytes(position.timelineId),
    index: readNumber(position.index),
  }
}
