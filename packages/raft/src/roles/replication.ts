// Replication at the leader: what is sent to each peer, and how its responses are handled.

import { assert } from '../assert.ts'
import type { Raft } from '../raft.ts'
import { type Index, NO_ENTRIES, NO_NODE, totalEntryBytes } from '../log/entry.ts'
import { SnapshotTemporarilyUnavailableError } from '../errors.ts'
import { type Message, MessageType, NEEDS_SNAPSHOT } from '../message.ts'
import type { StepOutcome } from '../outcomes.ts'
import type { Progress } from '../membership/progress.ts'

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

/** Sends missing entries to one peer, as far as flow control permits, and the commit index unless it is deferred. */
export function catchUp(raft: Raft, progress: Progress): void {
  while (sendAppend(raft, progress, false)) {
    // Continues until the window is full or the peer has all entries.
  }
  if (!raft.config.deferCommits || isConfCommitted(raft)) {
    shareCommitWith(raft, progress)
  }
}

/** A configuration change is committed and not applied. A removed member has to learn it before it is no longer a peer. */
function isConfCommitted(raft: Raft): boolean {
  const { log, pendingConfIndex } = raft
  return pendingConfIndex > log.applied && pendingConfIndex <= log.committed
}

/** Sends the commit index to one peer that does not know it. */
function shareCommitWith(raft: Raft, progress: Progress): void {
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
  const isProbe = progress.state !== 'replicate' || !progress.inflights.isFull()
  const entries = isProbe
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
  progress.sentEntries(entries.length, totalEntryBytes(entries))
  progress.sentCommit = log.committed
  return true
}

function sendSnapshot(raft: Raft, progress: Progress): boolean {
  // If there is no snapshot yet, the next heartbeat response tries again.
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
  // A match at 0 proves nothing: responses to delayed messages of an older term have it too.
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
  // Below the hint the peer's log may agree, but only where our term is not above its: skip whole
  // terms.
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
  // Reads cause additional rounds. Only one response in each heartbeat interval causes a probe.
  if (raft.ticks - progress.lastProbeTick < raft.config.heartbeatTicks) {
    return
  }
  progress.lastProbeTick = raft.ticks
  progress.paused = false
  // Messages may have been lost, or the peer is probed after reportUnreachable(). The response to
  // an append tells, and has the commit index of the peer.
  if (
    progress.match < raft.log.lastIndex() ||
    progress.state === 'probe' ||
    progress.commit < raft.log.committed
  ) {
    sendAppend(raft, progress, true)
  }
}

/** The leader's own log is durable up to `stable`. Only then does the leader count for the quorum. */
export function handleOwnAppend(raft: Raft, stable: Index): void {
  const own = raft.tracker.get(raft.id)
  if (own !== undefined && own.maybeUpdate(stable)) {
    maybeCommit(raft)
  }
}

/** Advances the commit index if a quorum has an entry of this term. The next Ready sends it to the peers. */
export function maybeCommit(raft: Raft): boolean {
  if (!raft.log.maybeCommit(raft.tracker.committedIndex(), raft.term)) {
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
 * A leader that is no longer a voter steps down when a quorum of the voters knows the commit index
 * of the change. Before that, there might be no electable voter. The informed voter with the most
 * complete log campaigns.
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
