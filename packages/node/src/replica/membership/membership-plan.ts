// Decides which members vote and which are removed. The functions are pure; `MembershipReconciler` executes their decisions.

import type { Member } from '@quorumlite/wire'

export const VOTER_TARGET_MAX = 5

/** A member as the leader sees it. */
export interface ObservedMember extends Pick<
  Member,
  'nodeId' | 'entry' | 'staysLearner' | 'provisional'
> {
  readonly isVoter: boolean
  /** Its entry is one of the leader's `peers`. */
  readonly isListed: boolean
  /** For how long it has not answered this leader; 0 while it answers. */
  readonly silentMs: number
  readonly hasCaughtUp: boolean
}

export interface MembershipPolicy {
  readonly voterTarget: number
  /** The number of nodes that the leader's `peers` stands for. */
  readonly size: number
  /** A member is superseded after this silence, if another one answers at its entry. */
  readonly supersededMs: number
  /** Any other voter loses its vote to a spare after this silence. */
  readonly voterMs: number
  /** A member that has never caught up is removed after this silence. */
  readonly provisionalMs: number
}

export type MembershipStep =
  /** The voter `replaces` becomes a learner in the same joint change. */
  | { readonly kind: 'promote'; readonly nodeId: number; readonly replaces?: number }
  /** Records that a learner has caught up, so that it does not expire. */
  | { readonly kind: 'confirm'; readonly nodeId: number }
  | { readonly kind: 'remove'; readonly nodeId: number }

/** The number of voters for a cluster that is founded with `size` nodes. An even size is rounded up, so that all founders vote. */
export function voterTargetFor(size: number): number {
  return Math.min(size % 2 === 0 ? size + 1 : size, VOTER_TARGET_MAX)
}

/** The next change of the members; undefined if none is needed or possible. No step lowers the number of voters that answer. */
export function planMembership(
  members: readonly ObservedMember[],
  { voterTarget, size, supersededMs, voterMs, provisionalMs }: MembershipPolicy,
): MembershipStep | undefined {
  const voters = members.filter(({ isVoter }) => isVoter)
  const learners = members.filter(({ isVoter }) => !isVoter)
  const live = members.filter(({ silentMs }) => silentMs === 0)
  const superseded = members.filter(
    (member) => member.silentMs >= supersededMs && hasSuccessor(member, live),
  )
  const caughtUp = learners.filter(({ silentMs, hasCaughtUp }) => silentMs === 0 && hasCaughtUp)
  const eligible = caughtUp.filter(({ staysLearner }) => !staysLearner)

  const lost =
    superseded.find(({ isVoter }) => isVoter) ?? voters.find(({ silentMs }) => silentMs >= voterMs)
  const next = eligible.find(({ entry }) => entry === lost?.entry) ?? eligible[0]
  if (next && voters.length < voterTarget) {
    // A successor waits for the joint change: with both ids as voters, one machine would count twice in the size of a majority.
    const succeeds = voters.some(({ entry, silentMs }) => silentMs > 0 && entry === next.entry)
    if (!succeeds) return { kind: 'promote', nodeId: next.nodeId }
  }
  if (next && lost) return { kind: 'promote', nodeId: next.nodeId, replaces: lost.nodeId }

  const arrived = caughtUp.find(({ provisional }) => provisional)
  if (arrived) return { kind: 'confirm', nodeId: arrived.nodeId }

  // A removal is final. Until a member answers at every listed address, the superseded one may only have moved.
  const listed = live.filter(({ isListed }) => isListed)
  const isCertain = listed.length >= Math.max(size, voters.length)
  const obsolete = learners.find(
    (member) =>
      (isCertain && superseded.includes(member)) ||
      (member.provisional && member.silentMs >= provisionalMs),
  )
  return obsolete && { kind: 'remove', nodeId: obsolete.nodeId }
}

/** Whether the entry of a member now belongs to exactly one other node, which has caught up. */
function hasSuccessor({ entry }: ObservedMember, live: readonly ObservedMember[]): boolean {
  const [holder, another] = live.filter((member) => member.entry === entry)
  return holder !== undefined && !another && holder.hasCaughtUp
}
