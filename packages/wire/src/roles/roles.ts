// The roles of members, and the policy that assigns them.

import { QuorumliteError } from '../errors.ts'

/** A voter replicates and votes. A standby only replicates. A spare does neither. To Raft, the last two are learners. */
export type Role = 'voter' | 'standby' | 'spare'

/** A role that the policy does not change. */
export type FixedRole = Exclude<Role, 'voter'>

/** What a node asks for when it joins. The optional fields exist from cluster version 2 on. */
export interface Placement {
  /** The policy never makes the node a voter. Read it with `fixedRoleOf`. */
  readonly staysLearner: boolean
  /** With `staysLearner`: its fixed role is spare, not standby. */
  readonly staysSpare?: boolean
  /** Nodes with the same one may fail together. */
  readonly failureDomain?: string
}

/** The policy, apart from the number of voters. */
export interface RoleSettings {
  /** `MEMBERS_MAX`: all nodes that do not vote. */
  readonly standbys: number
  readonly replaceAfterMs: number
}

export interface RoleChange {
  readonly nodeId: number
  /** `none`: the node has joined. */
  readonly from: Role | 'none'
  /** `none`: the node was removed. */
  readonly to: Role | 'none'
  readonly reason: string
  /** Milliseconds since 1970, by the leader's clock. */
  readonly atMs: number
  /** Of its log entry. */
  readonly index: number
}

/** Part of the replicated state, and of changes of members, from cluster version 2 on. */
export interface RoleRecords {
  readonly roleSettings?: RoleSettings | undefined
  /** The oldest first. */
  readonly roleChanges?: readonly RoleChange[] | undefined
}

/** The first cluster version with spares, failure domains and `RoleRecords`. */
export const ROLES_VERSION = 2

export function roleOf(
  { nodeId, spare }: { readonly nodeId: number; readonly spare?: boolean },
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
