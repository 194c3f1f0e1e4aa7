import type { Member } from './replicated-state.ts'
import type { Timeline } from './timeline.ts'

/**
 * - `waiting`: the data directory is empty.
 * - `ready`: so were those of all listed nodes when this node asked them last.
 * - `claiming`: the node may become a member of a cluster at any moment.
 * - `member`: the directory belongs to a cluster.
 */
export type FormationPhase = 'waiting' | 'ready' | 'claiming' | 'member'

/** The answer of a node on a discovery stream. */
export interface NodeDescription {
  readonly phase: FormationPhase
  /** Its node id is 0 before it is a member. */
  readonly self: Member
  /** Hexadecimal; empty before it is a member. */
  readonly clusterId: string
  readonly timeline?: Timeline
  /** The first members of the cluster, if this node is one of them. */
  readonly founders: readonly Member[]
  /** Of a founder: the cluster version of the first checkpoint. Before it is a member: the highest one that it accepts. */
  readonly foundingVersion: number
}
