import { malformed } from '../errors.ts'
import type { FormationPhase, NodeDescription } from '../messages/node-description.ts'
import { readList, readNumber, readRequired, readText } from '../protobuf/fields.ts'
import { decodeMessage, encodeMessage, pb } from '../protobuf/protobufjs-codec.ts'
import { FIRST_CLUSTER_VERSION } from '../version.ts'
import { readMember } from './state-codec.ts'
import { readTimeline } from '../messages/timeline.ts'

const PHASES: readonly FormationPhase[] = ['waiting', 'ready', 'claiming', 'member']
const DESCRIPTION_BYTES = 2_048

export function encodeNodeDescription(description: NodeDescription): Uint8Array {
  return encodeMessage(pb.NodeDescription, description, DESCRIPTION_BYTES)
}

export function decodeNodeDescription(bytes: Uint8Array): NodeDescription {
  const description = decodeMessage(pb.NodeDescription, bytes)
  const phase = PHASES.find((each) => each === description.phase)
  if (!phase) throw malformed('a node in an unknown phase')
  return {
    phase,
    self: readRequired(description.self, readMember, 'the node of a description'),
    clusterId: readText(description.clusterId),
    ...readTimeline(description.timeline),
    founders: readList(description.founders, readMember),
    foundingVersion: readNumber(description.foundingVersion) || FIRST_CLUSTER_VERSION,
  }
}
