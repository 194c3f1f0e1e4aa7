// Replication at the leader: what is sent to each peer, and how its responses are handled.

import { assert } from '../assert.ts'
import type { Raft } from '../raft.ts'
import { type Index, NO_ENTRIES, NO_NODE, totalEntryBytes } from '../entry.ts'
import { SnapshotTemporarilyUnavailableError } from '../errors.ts'
import { type Message, MessageType, NEEDS_SNAPSHOT } from '../message.ts'
import type { StepOutcome } from '../outcomes.ts'
import type { Progress } from '../membership/progress.ts'
import { commitCeiling } from './commit-ceiling.ts'

/**
 * Sends missing entries to every peer. Called once per Ready, so that each peer gets one append for
 * all proposals.
 */
export function sendDueAppends(raft: Raft): void {
  raft.appendsDue = false
  for (const progress of raft.tracker.peers) {
    if (progress.id !== raft.id) {
      catchUp(raft, progress)
    }
  }
}

/**
 * Sends missing entries to one peer, as far as flow control permits, and the commit index unless it
 * is deferred.
 */
export function catchUp(raft: Raft, progress: Progress): void {
  while (sendAppend(raft, progress, false)) {
    // Continues until the window is full or the peer has all entries.
  }
  // The reads of a lease holder wait for the commit of what it has acknowledged.
  const isAwaited = raft.config.holdsLease(progress.id) || isConfChangeAwaitingApply(raft)
  if (!raft.config.deferCommits || isAwaited) {
    shareCommitWith(raft, progress)
  }
}

/**
 * Whether a configuration change is committed but not applied yet. Its commit index must not be
 * deferred, because a removed member has to learn of it while it is still a peer.
 */
function isConfChangeAwaitingApply(raft: Raft): boolean {
  const { log, pendingConfIndex } = raft
  return pendingConfIndex > log.applied && pendingConfIndex <= log.committed
}

/** Sends the commit index to one peer that does not know it. */
export function shareCommitWith(raft: Raft, progress: Progress): void {
  if (progress.canBumpCommit(raft.log.committed)) {
    sendAppend(raft, progress, true)
  }
}

/** Sends the commit index to every peer that does not know it. */
export function shareCommit(raft: Raft): void {
  for (const progress of raft.tracker.peers) {
    if (progress.id !== raft.id) {
      shareCommitWith(raft, progress)
    }
  }
}

/** Sends one append; without entries only if `evenIfEmpty`. Returns false if nothing was sent. */
function sendAppend(raft: Raft, progress: Progress, evenIfEmpty: boolean): boolean {
  if (progress.isPaused() || isSpare(raft, progress)) {
    return false
  }
  const { log } = raft
  const previous = progress.next - 1
  const previousTerm = log.term(previous)
  if (previousTerm < 0) {
    return sendSnapshot(raft, progress)
  }
  // An empty append is sent even if the window is full, to find out whether the appends in flight
  // were lost.
  const maySendEntries = progress.state !== 'replicate' || !progress.inflights.isFull()
  const entries = maySendEntries
    ? log.entriesFrom(progress.next, raft.config.maxBytesPerMessage)
    : NO_ENTRIES
  if (entries.length === 0 && !evenIfEmpty) {
    return false
  }
  const message = raft.send(MessageType.append, progress.id)
  message.index = previous
  message.logTerm = previousTerm
  message.entries = entries
  message.commit = log.committed
  if (progress.state === 'probe') {
    // A rolled-back peer has to see its mark before these entries take its log past the mark.
    message.marks = raft.marks.of([progress])
  }
  progress.sentEntries(entries.length, totalEntryBytes(entries))
  progress.sentCommit = log.committed
  return true
}

function sendSnapshot(raft: Raft, progress: Progress): boolean {
  // The peer is paused first. If no snapshot can be sent now, its next heartbeat response ends the
  // pause and causes another attempt.
  progress.paused = true
  if (!isRecentlyActive(raft, progress)) {
    return false
  }
  let snapshot
  try {
    snapshot = raft.config.storage.snapshot()
  } catch (error) {
    if (error instanceof SnapshotTemporarilyUnavailableError) {
      return false
    }
    throw error
  }
  const { index } = snapshot.metadata
  assert(index >= raft.log.firstIndex() - 1, "storage's snapshot leaves a gap before its log")
  const message = raft.send(MessageType.snapshot, progress.id)
  message.snapshot = snapshot
  progress.becomeSnapshot(index)
  return true
}

export function isSpare(raft: Raft, progress: Progress): boolean {
  return progress.isLearner && raft.config.isSpare(progress.id)
}

/** Whether the peer responded in this term and within an election timeout. */
export function isRecentlyActive(raft: Raft, progress: Progress): boolean {
  return progress.hasResponded && raft.ticks - progress.lastActiveTick < raft.config.electionTicks
}

export function handleAppendResponse(
  raft: Raft,
  progress: Progress,
  message: Message,
): StepOutcome {
  if (message.reject) {
    return handleRejection(raft, progress, message)
  }
  if (message.index > raft.log.lastIndex()) {
    return 'malformed'
  }
  progress.commit = Math.max(progress.commit, message.commit)
  const isNews = progress.maybeUpdate(message.index)
  // A response that repeats the known match ends probing, unless the match is 0. Responses to
  // delayed messages of an older term also have index 0, so that value proves nothing.
  const provesProbe =
    message.index > 0 && progress.match === message.index && progress.state === 'probe'
  if (!isNews && !provesProbe) {
    return 'ignored'
  }
  progress.markActive(raft.ticks)
  if (progress.state === 'replicate') {
    progress.inflights.freeThrough(message.index)
  } else if (progress.state === 'probe' || progress.match + 1 >= raft.log.firstIndex()) {
    // Leaves the snapshot state when the log has the entry after the match, whichever snapshot the
    // peer installed.
    progress.becomeReplicate()
  }
  if (!maybeCommit(raft)) {
    catchUp(raft, progress)
  }
  maybeFinishTransfer(raft, progress)
  return 'accepted'
}

function handleRejection(raft: Raft, progress: Progress, message: Message): StepOutcome {
  if (message.context === NEEDS_SNAPSHOT) {
    if (progress.match > 0 || progress.state === 'snapshot') {
      return 'ignored'
    }
    progress.markActive(raft.ticks)
    sendSnapshot(raft, progress)
    return 'accepted'
  }
  // The two logs can only match at or below the hint, at an entry whose term is not above the
  // peer's term there. Searching for that entry skips whole terms instead of single entries.
  const hint =
    message.logTerm > 0
      ? raft.log.findConflictByTerm(message.rejectHint, message.logTerm)
      : message.rejectHint
  if (!progress.maybeDecrease(message.index, hint)) {
    return 'ignored'
  }
  progress.markActive(raft.ticks)
  if (progress.state === 'replicate') {
    progress.becomeProbe()
  }
  sendAppend(raft, progress, true)
  return 'accepted'
}

export function handleHeartbeatResponse(raft: Raft, progress: Progress): void {
  // Reads cause additional heartbeat rounds. To limit the traffic, only one response in each
  // heartbeat interval causes a probe.
  if (raft.ticks - progress.lastProbeTick < raft.config.heartbeatTicks) {
    return
  }
  progress.lastProbeTick = raft.ticks
  progress.paused = false
  // Appends may have been lost, or the peer is being probed after reportUnreachable(). The response
  // to another append shows what the peer has, and includes its commit index.
  if (
    progress.match < raft.log.lastIndex() ||
    progress.state === 'probe' ||
    progress.commit < raft.log.committed
  ) {
    sendAppend(raft, progress, true)
  }
}

/** The leader counts towards a quorum only up to `stable`, the durable end of its own log. */
export function handleOwnAppend(raft: Raft, stable: Index): void {
  const own = raft.tracker.get(raft.id)
  if (own !== undefined && own.maybeUpdate(stable)) {
    maybeCommit(raft)
  }
}

/**
 * Advances the commit index if a quorum and all holders of read leases have an entry of this term.
 * The next Ready sends it to the peers.
 */
export function maybeCommit(raft: Raft): boolean {
  const index = raft.tracker.committedIndex()
  const ceiling = commitCeiling(raft)
  raft.heldBackIndex = index > Math.max(ceiling, raft.log.committed) ? index : 0
  if (!raft.log.maybeCommit(Math.min(index, ceiling), raft.term)) {
    return false
  }
  raft.appendsDue = true
  return true
}

/** Lets the target of a transfer campaign when it has the whole log. */
export function maybeFinishTransfer(raft: Raft, progress: Progress): void {
  if (progress.id === raft.transferTarget && progress.match === raft.log.lastIndex()) {
    raft.send(MessageType.timeoutNow, progress.id)
  }
}

/**
 * A leader that is no longer a voter steps down when a quorum of the voters knows that its removal
 * or demotion is committed. Before that, there might be no electable voter. Among the voters that
 * know, the one with the most complete log is told to campaign.
 */
export function stepDownIfKnown(raft: Raft): void {
  if (raft.stepDownCommit === 0 || raft.tracker.knownCommit() < raft.stepDownCommit) {
    return
  }
  let successor = NO_NODE
  let bestMatch = 0
  for (const { id, match, commit } of raft.tracker.peers) {
    const isInformed = commit >= raft.stepDownCommit && raft.tracker.conf.voters.includes(id)
    if (isInformed && match > bestMatch) {
      successor = id
      bestMatch = match
    }
  }
  if (successor !== NO_NODE) {
    raft.send(MessageType.timeoutNow, successor)
  }
  raft.becomeFollower(raft.term, NO_NODE)
}
