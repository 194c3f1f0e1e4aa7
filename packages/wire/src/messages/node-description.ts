import type * as pb from '../../generated/messages.js'

/**
 * - `waiting`: the data directory is empty.
 * - `ready`: so were those of all listed nodes when this node asked them last.
 * - `claiming`: the node may become a member of a cluster at any moment.
 * - `member`: the directory belongs to a cluster.
 */
export type FormationPhase = 'waiting' | 'ready' | 'claiming' | 'member'

/**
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
