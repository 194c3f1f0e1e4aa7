// The follower, and the handling of leader messages in all roles.

import { campaign } from './candidate.ts'
import { attestedTerm, countTerm, requestTerms } from './direct-reads.ts'
import type { Raft } from '../raft.ts'
import { type Index, NO_NODE, type Snapshot } from '../entry.ts'
import { normalizeConfState } from '../membership/membership.ts'
import { type Message, MessageType, NEEDS_SNAPSHOT } from '../message.ts'
import type { StepOutcome } from '../outcomes.ts'
import { becomeRolledBack, endProbation } from './rollback.ts'

export function stepFollower(raft: Raft, message: Message): StepOutcome {
  switch (message.type) {
    case MessageType.append:
    case MessageType.heartbeat:
    case MessageType.snapshot:
      return stepLeaderMessage(raft, message)
    case MessageType.timeoutNow:
      return stepTimeoutNow(raft, message)
    case MessageType.readIndexResponse:
      return stepReadIndexResponse(raft, message)
    case MessageType.termCheckResponse:
      return stepTermCheckResponse(raft, message)
    case MessageType.readIndex:
    case MessageType.transferLeader:
      return 'notLeader'
    default:
      return 'ignored'
  }
}

/**
 * Handles the leader's request to campaign at once, which completes a leadership transfer. This
 * node may be a follower or a pre-candidate.
 */
export function stepTimeoutNow(raft: Raft, message: Message): StepOutcome {
  const isFromLeader = raft.leader === message.from || raft.leader === NO_NODE
  if (!isFromLeader) {
    return 'ignored'
  }
  // The leader chooses a successor that has its log.
  endProbation(raft)
  return campaign(raft, 'transfer') === 'started' ? 'accepted' : 'ignored'
}

/**
 * Handles a message of the current leader; a candidate becomes its follower. Only new information
 * resets the election timeout: a heartbeat round, entries, a commit index or a snapshot. A message
 * that the network repeats minutes later does not prove that the leader is alive.
 */
export function stepLeaderMessage(raft: Raft, message: Message): StepOutcome {
  if (raft.role !== 'follower') {
    raft.becomeFollower(raft.term, message.from)
  } else if (raft.leader === NO_NODE) {
    raft.setLeader(message.from)
  } else if (raft.leader !== message.from) {
    // There is at most one leader in a term.
    return 'malformed'
  }
  switch (message.type) {
    case MessageType.append:
      return handleAppend(raft, message)
    case MessageType.heartbeat:
      return handleHeartbeat(raft, message)
    default:
      return handleSnapshot(raft, message)
  }
}

function handleAppend(raft: Raft, message: Message): StepOutcome {
  const { log } = raft
  if (raft.tracker.conf.voters.length === 0) {
    // The initial configuration of the cluster is in no entry. A node without it would compute a
    // wrong configuration from the configuration changes in the log.
    reject(raft, message, 0).context = NEEDS_SNAPSHOT
    return 'accepted'
  }
  if (log.contradicts(message.index, message.logTerm, message.entries)) {
    return 'diverged'
  }
  if (message.index < log.committed) {
    // This append is delayed or repeated. The committed entries are known to match, so they are
    // acknowledged in case the leader does not know that yet.
    acknowledge(raft, message, log.committed)
    return 'ignored'
  }
  const result = log.maybeAppend(message.index, message.logTerm, message.entries, message.commit)
  if (result !== 'mismatch') {
    if (result === 'news') {
      raft.electionElapsed = 0
    }
    acknowledge(raft, message, message.index + message.entries.length)
    return 'accepted'
  }
  reject(raft, message, Math.min(message.index, log.lastTrustedIndex()))
  return 'accepted'
}

/** Rejects an append with a hint: the last entry up to `index` that may match. */
function reject(raft: Raft, message: Message, index: Index): Message {
  const hint = raft.log.findConflictByTerm(index, message.logTerm)
  const response = raft.sendAfterAppend(MessageType.appendResponse, message.from)
  response.reject = true
  response.index = message.index
  response.rejectHint = hint
  response.commit = raft.log.committed
  response.logTerm = Math.max(raft.log.term(hint), 0)
  return response
}

/**
 * Acknowledges the entries up to `index`. Acknowledgements that wait for the same write are merged
 * into one, because a higher index covers the lower ones.
 */
function acknowledge(raft: Raft, message: Message, index: number): void {
  const last = raft.messagesAfterAppend.at(-1)
  if (
    last !== undefined &&
    last.type === MessageType.appendResponse &&
    last.to === message.from &&
    last.term === raft.term &&
    !last.reject
  ) {
    last.index = Math.max(last.index, index)
    last.commit = raft.log.committed
    return
  }
  const response = raft.sendAfterAppend(MessageType.appendResponse, message.from)
  response.index = index
  response.commit = raft.log.committed
}

function handleHeartbeat(raft: Raft, message: Message): StepOutcome {
  const { log } = raft
  const lacksMatch = message.index > log.committed && !log.matchTerm(message.index, message.logTerm)
  if (lacksMatch) {
    becomeRolledBack(raft)
  } else if (message.commit > log.lastTrustedIndex()) {
    // A leader never commits beyond the entry that it knows to match (etcd #10166).
    return 'diverged'
  } else {
    log.commitTo(message.commit)
  }
  if (message.context > raft.heartbeatRound) {
    raft.marksTick = message.marks.length > 0 ? raft.ticks : raft.marksTick
    raft.heartbeatTick = raft.ticks
    raft.heartbeatRound = message.context
    raft.electionElapsed = 0
  }
  const response = raft.send(MessageType.heartbeatResponse, message.from)
  response.context = message.context
  response.reject = lacksMatch
  response.index = lacksMatch ? message.index : 0
  if (message.marks.length > 0) {
    response.marks = raft.marks.of([{ id: message.from }])
  }
  return 'accepted'
}

function handleSnapshot(raft: Raft, message: Message): StepOutcome {
  const { snapshot } = message
  if (snapshot === undefined) {
    return 'malformed'
  }
  const outcome = restore(raft, snapshot)
  if (outcome !== 'malformed') {
    acknowledge(raft, message, raft.log.committed)
  }
  return outcome
}

/**
 * Replaces the log by a newer snapshot. Its configuration need not contain this node: the change
 * that adds it may be in a later entry.
 */
function restore(raft: Raft, snapshot: Snapshot): StepOutcome {
  const { log } = raft
  const { index, term } = snapshot.metadata
  const conf = normalizeConfState(snapshot.metadata.confState)
  if (conf === undefined || conf.voters.length === 0) {
    return 'malformed'
  }
  if (index <= log.committed) {
    return 'ignored'
  }
  if (log.matchTerm(index, term)) {
    // The log has all entries of the snapshot, so only the commit index advances.
    log.commitTo(index)
    return 'ignored'
  }
  if (log.unstable.snapshot === undefined) {
    raft.replacedConf = raft.tracker.conf
  }
  raft.electionElapsed = 0
  log.restore(snapshot)
  raft.tracker.configure(conf, log.lastIndex() + 1, raft.ticks)
  return 'accepted'
}

function stepReadIndexResponse(raft: Raft, message: Message): StepOutcome {
  if (message.from !== raft.leader) {
    return 'ignored'
  }
  if (message.context === raft.catchUp?.context) {
    raft.catchUp.index ??= message.index
    return 'accepted'
  }
  return answerForwarded(raft, message.context, message.index)
}

function stepTermCheckResponse(raft: Raft, message: Message): StepOutcome {
  const index = countTerm(raft, message)
  return index > 0 ? answerForwarded(raft, message.context, index) : 'ignored'
}

function answerForwarded(raft: Raft, request: number, index: Index): StepOutcome {
  const contexts = raft.forwardedReads.answered(request)
  for (const context of contexts) {
    raft.answerRead(raft.id, context, index)
  }
  return contexts.length > 0 ? 'accepted' : 'ignored'
}

/** Called for every Ready: sends one request to the leader for all reads since the last one. */
export function flushFollower(raft: Raft): void {
  if (raft.forwardedReads.hasWaiting) {
    const context = raft.forwardedReads.send()
    // The leader's response comes a round trip later, and helps if too few voters respond in time.
    askLeader(raft, context)
    requestTerms(raft, context)
  }
}

/** Repeats a read request that was not answered in time. */
export function retryForwardedReads(raft: Raft): void {
  const context = raft.forwardedReads.retryAfter(2 * raft.config.heartbeatTicks)
  if (context !== undefined) {
    askLeader(raft, context)
  }
}

function askLeader(raft: Raft, context: number): void {
  if (raft.leader !== NO_NODE) {
    const request = raft.send(MessageType.readIndex, raft.leader, 0)
    request.context = context
    request.logTerm = attestedTerm(raft)
  }
}
