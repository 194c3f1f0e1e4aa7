// The roles of members, and the policy that assigns them.

import type * as pb from '../../generated/messages.js'
import { QuorumliteError } from '../errors.ts'

export type { RoleSettings } from '../../generated/messages.js'

/** A voter replicates and votes. A standby only replicates. A spare does neither. To Raft, the last two are learners. */
export type Role = 'voter' | 'standby' | 'spare'

/** A role that the policy does not change. */
export type FixedRole = Exclude<Role, 'voter'>

/** What a node asks for when it joins. The optional fields exist from cluster version 2 on. */
export type Placement = Pick<pb.Member, 'staysLearner' | 'staysSpare' | 'failureDomain'>

export interface RoleChange extends pb.RoleChange {
  /** `none`: the node has joined. */
  readonly from: Role | 'none'
  /** `none`: the node was removed. */
  readonly to: Role | 'none'
}

/** Part of the replicated state, and of changes of members, from cluster version 2 on. */
export interface RoleRecords {
  readonly roleSettings?: pb.RoleSettings | undefined
  /** The oldest first. */
  readonly roleChanges?: readonly RoleChange[] | undefined
}

/** The first cluster version with spares, failure domains and `RoleRecords`. */
export const ROLES_VERSION = 2

export function roleOf(
  { nodeId, spare }: Pick<pb.Member, 'nodeId' | 'spare'>,
  voters: readonly number[],
): Role {
  if (voters.includes(nodeId)) return 'voter'
  return spare ? 'spare' : 'standby'
}

export function fixedRoleOf({ staysLearner, staysSpare }: Placement): FixedRole | undefined {
  if (!staysLearner) return undefined
  return staysSpare ? 'spare' : 'standby'
}

export function toPlacement(fixedRole: FixedRole | undefined): Placement {
  return { staysLearner: fixedRole !== undefined, staysSpare: fixedRole === 'spare' }
}

/** Such as "node 4 changes from standby to voter: it replaces node 2". */
export function describeRoleChange({ nodeId, from, to, reason }: RoleChange): string {
  if (from === 'none') return `node ${nodeId} joins as a ${to}: ${reason}`
  if (to === 'none') return `node ${nodeId} is removed: ${reason}`
  return `node ${nodeId} changes from ${from} to ${to}: ${reason}`
}

/** For requests that need the data of a node that is a spare. */
export function spareRefusal(nodeId: number): QuorumliteError {
  return new QuorumliteError('UNAVAILABLE', `node ${nodeId} is a spare, and has no current data`, {
    hint: 'Read from another node, or make this one a standby.',
  })
}
