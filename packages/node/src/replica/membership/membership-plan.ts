// Decides which members vote and which are removed. The functions are pure; `MembershipReconciler` executes their decisions.

import type { Member } from '@quorumlite/wire'

export const VOTER_TARGET_MAX = 5

/** A member as the leader sees it. */
export interface ObservedMember extends Pick<
  Member,
  'nodeId' | 'entry' | 'staysLearner' | 'provisional'
> {
  readonly isVoter: boolean
  /** For how long it has not answered this leader; 0 while it answers. */
  readonly silentMs: number
  readonly hasCaughtUp: boolean
}

/** For how long a member has to be silent before the leader acts. */
export interface SilenceLimits {
  /** If another node answers at its entry. */
  readonly supersededMs: number
  /** Before any other voter loses its vote to a learner. */
  readonly voterMs: number
  /** Before a member that has never caught up is removed. */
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
  voterTarget: number,
  limits: SilenceLimits,
): MembershipStep | undefined {
  const voters = members.filter(({ isVoter }) => isVoter)
  const learners = members.filter(({ isVoter }) => !isVoter)
  const silent = members.filter(({ silentMs }) => silentMs > 0)
  const live = members.filter(({ silentMs }) => silentMs === 0)
  const superseded = silent.filter(
    (member) => member.silentMs >= limits.supersededMs && hasSuccessor(member, live),
  )
  const caughtUp = learners.filter(({ silentMs, hasCaughtUp }) => silentMs === 0 && hasCaughtUp)
  const eligible = caughtUp.filter(({ staysLearner }) => !staysLearner)

  const lost =
    superseded.find(({ isVoter }) => isVoter) ??
    voters.find(({ silentMs }) => silentMs >= limits.voterMs)
  const next = eligible.find(({ entry }) => entry === lost?.entry) ?? eligible[0]
  if (next && voters.length < voterTarget) {
    // A successor waits for the joint change: with both ids as voters, one machine would count twice in the size of a majority.
    const succeeds = voters.some(({ entry, silentMs }) => silentMs > 0 && entry === next.entry)
    if (!succeeds) return { kind: 'promote', nodeId: next.nodeId }
  }
  if (next && lost) return { kind: 'promote', nodeId: next.nodeId, replaces: lost.nodeId }

  const arrived = caughtUp.find(({ provisional }) => provisional)
  if (arrived) return { kind: 'confirm', nodeId: arrived.nodeId }

  // A removal is final. While any other member is silent, the superseded one may have moved to that member's address.
  const isCertain = silent.every((member) => superseded.includes(member))
  const obsolete = learners.find(
    (member) =>
      (isCertain && superseded.includes(member)) ||
      (member.provisional && member.silentMs >= limits.provisionalMs),
  )
  return obsolete && { kind: 'remove', nodeId: obsolete.nodeId }
}

/** Whether the entry of a member now belongs to one other node, which has joined later and has caught up. */
function hasSuccessor({ nodeId, entry }: ObservedMember, live: readonly ObservedMember[]): boolean {
  const [holder, another] = live.filter((member) => member.entry === entry)
  return holder !== undefined && !another && holder.nodeId > nodeId && holder.hasCaughtUp
}
