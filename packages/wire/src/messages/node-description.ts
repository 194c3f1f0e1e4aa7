import type * as pb from '../../generated/messages.js'

/**
 * - `waiting`: the data directory is empty.
 * - `ready`: so were those of all listed nodes when this node asked them last.
 * - `claiming`: the node may become a member of a cluster at any moment.
 * - `member`: the directory belongs to a cluster.
 */
export type FormationPhase = 'waiting' | 'ready' | 'claiming' | 'member'

/** The answer of a node on a discovery stream. */
export interface NodeDescription extends pb.NodeDescription {
  readonly phase: FormationPhase
}
