// Confirms a read in one round trip from any member. A heartbeat round only shows that a quorum was
// still in the leader's term after the read began, and the member that has the read can collect that
// evidence itself. README.md has the rules, under "Direct reads".

import { type Index, type NodeId, NO_NODE, type Term } from '../entry.ts'
import { LogTrust, type Message, MessageType } from '../message.ts'
import type { StepOutcome } from '../outcomes.ts'
import type { Raft } from '../raft.ts'

/**
 * The term of this node, as evidence that it has not voted in a later one. It is 0 until the node has
 * caught up after its start, because its disk may have been rolled back to an earlier term.
 */
export function attestedTerm(raft: Raft): Term {
  const hasCaughtUp = raft.trust === LogTrust.trusted && raft.startup === undefined
  return hasCaughtUp && raft.config.hasDirectReads() ? raft.term : 0
}

/** The commit index of a leader that knows it; otherwise 0. */
function leaderIndex(raft: Raft): Index {
  return raft.role === 'leader' && raft.hasCommittedInTerm() ? raft.log.committed : 0
}

/**
 * On the leader: the index for a read, if `witnesses` were in `term` after the read began, and form a
 * quorum with the leader. Otherwise 0.
 */
export function witnessedIndex(raft: Raft, term: Term, witnesses: readonly NodeId[]): Index {
  const isConfirmed = term === raft.term && raft.tracker.isQuorum([raft.id, ...witnesses])
  return isConfirmed ? leaderIndex(raft) : 0
}

/** Asks the other voters for their terms, unless this node and the leader form a quorum. */
export function requestTerms(raft: Raft, context: number): void {
  const { id: self, leader, tracker } = raft
  if (leader === NO_NODE || attestedTerm(raft) === 0 || tracker.isQuorum([self, leader])) {
    return
  }
  raft.forwardedReads.termChecks.set(context, { index: 0, witnesses: [self] })
  for (const { id } of tracker.peers) {
    if (id !== self && tracker.isVoter(id)) {
      raft.send(MessageType.termCheck, id, 0).context = context
    }
  }
}

export function stepTermCheck(raft: Raft, message: Message): StepOutcome {
  if (raft.tracker.get(message.from) === undefined) {
    return 'unknownPeer'
  }
  if (attestedTerm(raft) === 0) {
    return 'ignored'
  }
  const response = raft.send(MessageType.termCheckResponse, message.from)
  response.context = message.context
  // The requester counts the quorum, so the configuration must follow from the log up to the index.
  response.index = raft.log.hasConfChange() ? 0 : leaderIndex(raft)
  return 'accepted'
}

/**
 * Counts a response of the current term. Returns the index for its reads once a quorum has
 * responded, and 0 until then.
 */
export function countTerm(raft: Raft, { from, context, index }: Message): Index {
  const { log, tracker } = raft
  const check = raft.forwardedReads.termChecks.get(context)
  if (check === undefined) {
    return 0
  }
  check.witnesses.push(from)
  check.index ||= index
  const hasLeadersConf = log.matchTerm(check.index, raft.term) && !log.hasConfChange()
  return hasLeadersConf && tracker.isQuorum(check.witnesses) ? check.index : 0
}
