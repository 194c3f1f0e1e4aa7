import * as pb from '../../generated/messages.js'
import type { FormationPhase, NodeDescription } from '../messages/node-description.ts'
import { checkTimelineId } from '../messages/timeline.ts'
import { FIRST_CLUSTER_VERSION } from '../version.ts'
import { decodeMessage, encodeMessage, readEnum } from './protobuf.ts'

const PHASES: readonly FormationPhase[] = ['waiting', 'ready', 'claiming', 'member']

export function encodeNodeDescription(description: NodeDescription): Uint8Array {
  return encodeMessage(pb.NodeDescription, description)
}

export function decodeNodeDescription(bytes: Uint8Array): NodeDescription {
  const description = decodeMessage(pb.NodeDescription, bytes)
  checkTimelineId(description.timeline)
  return {
    ...description,
    phase: readEnum(PHASES, description.phase, 'the phase of a node'),
    foundingVersion: description.foundingVersion || FIRST_CLUSTER_VERSION,
  }
}
