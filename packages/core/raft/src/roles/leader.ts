// The leader: proposals, reads, heartbeats and leadership transfer.

import { assert } from '../assert.ts'
import { type ConfChange, encodeConfChange } from '../membership/conf-change.ts'
import { witnessedIndex } from './direct-reads.ts'
import type { Raft } from '../raft.ts'
import { type Entry, EntryType, type Index, NO_NODE, type NodeId } from '../entry.ts'
import {
  ConfChangeRefusedError,
  type ConfChangeRefusedReason,
  ProposalDroppedError,
  type RaftError,
} from '../errors.ts'
import { type HighWaterMark, NO_MARKS } from '../high-water-marks.ts'
import { changeConfiguration, isJoint, LEAVE_JOINT } from '../membership/membership.ts'
import { type Message, MessageType } from '../message.ts'
import type { StepOutcome, TransferOutcome } from '../outcomes.ts'
import type { Progress } from '../membership/progress.ts'
import {
  handleAppendResponse,
  handleHeartbeatResponse,
  isSpare,
  maybeFinishTransfer,
  sendDueAppends,
  shareCommitWith,
  stepDownIfKnown,
} from './replicate-and-commit.ts'
import { becomeTrusted, noteTrust, raiseMarks } from './rollback.ts'

export function becomeLeader(raft: Raft): void {
  assert(raft.role === 'candidate', 'only a candidate becomes leader')
  raft.reset(raft.term)
  raft.role = 'leader'
  raft.setLeader(raft.id)
  // The election has shown that this log has all committed entries.
  becomeTrusted(raft)
  const own = raft.tracker.get(raft.id)
  assert(own !== undefined, 'a leader is a member')
  own.becomeReplicate()
  own.maybeUpdate(raft.log.stableIndex())
  // The unapplied entries may have a configuration change. No other is proposed before all of them
  // are applied.
  raft.pendingConfIndex = raft.log.lastIndex()
  raft.wasElectedWithConfChange = raft.log.hasConfChange()
  // Entries of older terms commit only together with one of this term (Raft, 5.4.2).
  append(raft, EntryType.normal, [NO_BYTES])
}

export function stepLeader(raft: Raft, message: Message): StepOutcome {
  const progress = raft.tracker.get(message.from)
  if (progress === undefined) {
    return 'unknownPeer'
  }
  noteTrust(raft, progress, message)
  switch (message.type) {
    case MessageType.appendResponse:
      return stepAppendResponse(raft, progress, message)
    case MessageType.heartbeatResponse:
      return stepHeartbeatResponse(raft, progress, message)
    case MessageType.readIndex:
      return stepReadIndex(raft, progress, message)
    case MessageType.transferLeader:
      return transferTo(raft, message.context) === 'started' ? 'accepted' : 'ignored'
    default:
      return 'ignored'
  }
}

function stepReadIndex(raft: Raft, progress: Progress, message: Message): StepOutcome {
  const { from, context, logTerm } = message
  const index = witnessedIndex(raft, logTerm, [from])
  if (index === 0) {
    raft.reads.add({ from, context })
    return 'accepted'
  }
  // The reads wait for this commit index, which no heartbeat brings.
  shareCommitWith(raft, progress)
  raft.answerRead(from, context, index)
  return 'accepted'
}

function stepAppendResponse(raft: Raft, progress: Progress, message: Message): StepOutcome {
  const outcome = handleAppendResponse(raft, progress, message)
  stepDownIfKnown(raft)
  return outcome
}

function stepHeartbeatResponse(raft: Raft, progress: Progress, message: Message): StepOutcome {
  if (message.context > raft.reads.round) {
    return 'malformed'
  }
  if (message.context > progress.acknowledgedRound) {
    progress.acknowledgedRound = message.context
    progress.markActive(raft.ticks)
  }
  handleHeartbeatResponse(raft, progress)
  confirmReads(raft)
  return 'accepted'
}

export function tickLeader(raft: Raft): void {
  const { config } = raft
  raft.heartbeatElapsed++
  raiseMarks(raft)
  if (raft.transferTarget !== NO_NODE && ++raft.transferElapsed >= config.electionTicks) {
    raft.abortTransfer()
  }
  const since = raft.ticks - config.electionTicks
  if (config.checkQuorum && !raft.tracker.isQuorumActive(raft.id, since)) {
    raft.becomeFollower(raft.term, NO_NODE)
    return
  }
  if (raft.heartbeatElapsed >= config.heartbeatTicks) {
    raft.heartbeatElapsed = 0
    startHeartbeatRound(raft, raft.marks.of(raft.tracker.peers))
    confirmReads(raft)
  }
  leaveJointIfDue(raft)
}

/**
 * Called for every Ready. Sends the due appends, and starts one heartbeat round to confirm all
 * reads that arrived since the last Ready.
 */
export function flushLeader(raft: Raft): void {
  if (raft.appendsDue) {
    sendDueAppends(raft)
  }
  if (!raft.reads.hasWaiting || !raft.hasCommittedInTerm()) {
    return
  }
  const requests = raft.reads.takeWaiting()
  startHeartbeatRound(raft, NO_MARKS)
  raft.reads.waitForRound(raft.log.committed, requests)
  confirmReads(raft)
}

/** A heartbeat round resets election timeouts, distributes the commit index and confirms reads. */
function startHeartbeatRound(raft: Raft, marks: readonly HighWaterMark[]): void {
  const round = raft.reads.startRound()
  for (const progress of raft.tracker.peers) {
    if (progress.id === raft.id) {
      progress.acknowledgedRound = round
      continue
    }
    const message = raft.send(MessageType.heartbeat, progress.id)
    // Without the term of its last acknowledged entry, the peer could not check that it still has
    // the entry. If that entry is compacted, the peer learns the commit index from a snapshot.
    const matchTerm = raft.log.term(progress.match)
    if (matchTerm > 0) {
      message.index = progress.match
      message.logTerm = matchTerm
      // The commit index is limited to the last index that is known to match, because the peer's
      // later entries may be from an earlier leader.
      message.commit = Math.min(progress.match, raft.log.committed)
    }
    message.marks = marks
    message.context = round
    message.reject = isSpare(raft, progress)
  }
}

function confirmReads(raft: Raft): void {
  if (!raft.reads.hasPending) {
    return
  }
  for (const batch of raft.reads.confirm(raft.tracker.confirmedRound())) {
    for (const { from, context } of batch.requests) {
      raft.answerRead(from, context, batch.index)
    }
  }
}

/**
 * Appends proposals. Returns the index of the first entry, or the reason why nothing was appended.
 */
export function proposeEntries(
  raft: Raft,
  type: EntryType,
  list: readonly Uint8Array[],
): Index | RaftError {
  if (raft.stepDownCommit > 0 || !raft.tracker.isVoter(raft.id)) {
    return new ProposalDroppedError('removed')
  }
  if (raft.transferTarget !== NO_NODE) {
    return new ProposalDroppedError('transferInProgress')
  }
  let bytes = 0
  for (const data of list) {
    bytes += data.length
  }
  const waiting = raft.uncommittedBytes
  // A proposal above the limit is accepted if no other is uncommitted. Empty ones are always
  // accepted.
  if (waiting > 0 && bytes > 0 && waiting + bytes > raft.config.maxUncommittedBytes) {
    return new ProposalDroppedError('uncommittedLimit')
  }
  raft.uncommittedBytes += bytes
  return append(raft, type, list)
}

export function proposeChange(raft: Raft, change: ConfChange): Index | RaftError {
  const reason = whyRefused(raft, change)
  if (reason !== undefined) {
    return new ConfChangeRefusedError(reason)
  }
  const index = proposeEntries(raft, EntryType.confChange, [encodeConfChange(change)])
  if (typeof index === 'number') {
    raft.pendingConfIndex = index
  }
  return index
}

/**
 * Returns the reason why a change cannot be proposed now, if any. A change is only proposed if it
 * is valid for the current configuration, so that it is still valid when it is committed.
 */
function whyRefused(raft: Raft, change: ConfChange): ConfChangeRefusedReason | undefined {
  // A leader has to commit an entry of its term before it changes the configuration. This is
  // Ongaro's correction of single-server changes (raft-dev, July 2015).
  if (raft.pendingConfIndex > raft.log.applied || !raft.hasCommittedInTerm()) {
    return 'pending'
  }
  const result = changeConfiguration(raft.tracker.conf, change)
  return typeof result === 'string' ? result : undefined
}

function append(raft: Raft, type: EntryType, list: readonly Uint8Array[]): Index {
  const first = raft.log.lastIndex() + 1
  const entries: Entry[] = []
  for (const data of list) {
    entries.push({ index: first + entries.length, term: raft.term, type, data })
  }
  raft.log.append(entries)
  raft.appendsDue = true
  return first
}

/**
 * Proposes to leave a joint configuration with `autoLeave` once it is applied, even if an earlier
 * leader entered it.
 */
export function leaveJointIfDue(raft: Raft): void {
  const { conf } = raft.tracker
  if (
    raft.role === 'leader' &&
    conf.autoLeave &&
    isJoint(conf) &&
    raft.log.applied >= raft.pendingConfIndex
  ) {
    // This proposal is refused only during a leadership transfer. The next tick then tries again.
    proposeChange(raft, LEAVE_JOINT)
  }
}

export function transferTo(raft: Raft, target: NodeId): TransferOutcome {
  const progress = raft.tracker.get(target)
  if (target === raft.id) {
    return 'alreadyLeader'
  }
  if (progress === undefined || progress.isLearner) {
    return 'notVoter'
  }
  if (raft.transferTarget === target) {
    return 'alreadyInProgress'
  }
  raft.transferTarget = target
  raft.transferElapsed = 0
  raft.appendsDue = true
  maybeFinishTransfer(raft, progress)
  return 'started'
}

const NO_BYTES = new Uint8Array(0)
