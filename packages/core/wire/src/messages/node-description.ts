import type * as pb from '../../generated/messages.js'

/**
 * How far a node is on its way to becoming a member:
 * - `waiting`: its data directory is empty.
 * - `ready`: the directories of all listed nodes were empty too when this node last asked them.
 * - `claiming`: the node may become a member of a cluster at any moment.
 * - `member`: its directory belongs to a cluster.
 */
export type FormationPhase = 'waiting' | 'ready' | 'claiming' | 'member'

/**
 * How established a node's timeline is, which helps to decide which of two timelines continues:
 * - `starting`: the node is loading its data, or has not served since its recovery.
 * - `unused`: it is the only member since its recovery, and has accepted no write.
 * - `alone`: it is the only member.
 * - `shared`: the timeline has several members.
 */
export type TimelineStage = 'starting' | 'unused' | 'alone' | 'shared'

export interface TimelineState extends pb.TimelineState {
  readonly stage: TimelineStage
}

/** The answer of a node on a discovery stream. */
export interface NodeDescription extends pb.NodeDescription {
  readonly phase: FormationPhase
  readonly state?: TimelineState | undefined
}
