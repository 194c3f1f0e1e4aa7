// Handles a message from a peer: validates it, compares its term, and passes it to the current
// role.

import { stepCandidate } from './candidate.ts'
import { stepTermCheck } from './direct-reads.ts'
import type { Raft } from '../raft.ts'
import { NO_NODE } from '../entry.ts'
import { stepFollower, stepLeaderMessage, stepTimeoutNow } from './follower.ts'
import { stepLeader } from './leader.ts'
import { CAMPAIGN_TRANSFER, type Message, MessageType } from '../message.ts'
import {
  isFromLeader,
  isInRange,
  isRequestInNoTerm,
  isResponse,
  isWellFormed,
} from '../message-validation.ts'
import type { StepOutcome } from '../outcomes.ts'
import { continueCatchUp, learnMarks } from './rollback.ts'
import { handleVoteRequest } from './vote.ts'

export function step(raft: Raft, message: Message): StepOutcome {
  if (!isWellFormed(message) || !isInRange(raft, message)) {
    return 'malformed'
  }
  if (message.to !== raft.id || message.from === raft.id) {
    return 'misrouted'
  }
  // A delayed response of a removed member must not depose the leader.
  if (isResponse(message) && raft.tracker.get(message.from) === undefined) {
    return 'unknownPeer'
  }
  if (message.marks.length > 0) {
    learnMarks(raft, message.marks)
  }
  if (message.type === MessageType.termCheck) {
    return stepTermCheck(raft, message)
  }
  if (isRequestInNoTerm(message)) {
    return raft.role === 'leader' ? stepLeader(raft, message) : 'notLeader'
  }
  const isCampaign = message.type === MessageType.vote || message.type === MessageType.preVote
  if (message.term < raft.term) {
    return stepOlderTerm(raft, message)
  }
  if (message.term > raft.term) {
    if (isCampaign && message.context !== CAMPAIGN_TRANSFER && raft.isLeaderAlive()) {
      return 'leaderAlive'
    }
    if (bindsToTerm(message)) {
      const { electionElapsed } = raft
      raft.becomeFollower(message.term, isFromLeader(message) ? message.from : NO_NODE)
      if (isCampaign) {
        // Only a granted vote resets the election timeout (Raft, 5.2). Otherwise an unelectable
        // candidate could prevent the campaigns of others forever.
        raft.electionElapsed = electionElapsed
      }
    }
  }
  const outcome = isCampaign ? handleVoteRequest(raft, message) : stepRole(raft, message)
  continueCatchUp(raft)
  return outcome
}

function stepRole(raft: Raft, message: Message): StepOutcome {
  switch (raft.role) {
    case 'leader':
      return stepLeader(raft, message)
    case 'follower':
      return stepFollower(raft, message)
    case 'preCandidate':
    case 'candidate':
      if (isFromLeader(message)) {
        return stepLeaderMessage(raft, message)
      }
      if (message.type === MessageType.timeoutNow && raft.role === 'preCandidate') {
        return stepTimeoutNow(raft, message)
      }
      return stepCandidate(raft, message)
  }
}

/**
 * Whether a higher term in this message makes the receiver adopt that term. Pre-votes and their
 * grants do not, because they carry a term that has not begun.
 */
function bindsToTerm(message: Message): boolean {
  return (
    message.type !== MessageType.preVote &&
    !(message.type === MessageType.preVoteResponse && !message.reject)
  )
}

/**
 * Responds to a message of an older term, so that the sender learns the current term (Ongaro's
 * dissertation, 9.6). Without the response, a node whose campaigns are ignored because of leader
 * stickiness could stay in a term above the leader's. This is done whatever the options of this
 * node are, because the other nodes may have different ones.
 */
function stepOlderTerm(raft: Raft, message: Message): StepOutcome {
  if (isFromLeader(message)) {
    raft.sendAfterAppend(MessageType.appendResponse, message.from)
  } else if (message.type === MessageType.vote) {
    // Without pre-vote, the only electable node needs this rejection to catch up with the term of
    // an unelectable candidate.
    const response = raft.sendAfterAppend(MessageType.voteResponse, message.from)
    response.reject = true
    raft.describeLog(response)
  } else if (message.type === MessageType.preVote) {
    const response = raft.send(MessageType.preVoteResponse, message.from)
    response.reject = true
    raft.describeLog(response)
  }
  return 'ignored'
}
