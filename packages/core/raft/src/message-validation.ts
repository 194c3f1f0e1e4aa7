// Validation of messages from the network. The caller authenticates peers.

import { type ConfState, type Entry, EntryType, type Term } from './entry.ts'
import type { HighWaterMark } from './high-water-marks.ts'
import { LogTrust, type Message, MessageType } from './message.ts'
import type { Raft } from './raft.ts'

/**
 * The upper limit of terms, indexes and contexts in a message. No correct node reaches it, and
 * counters that start from it still have room to grow within the safe integers.
 */
const COUNTER_MAX = 2 ** 52

/**
 * The most by which a peer's term, index or heartbeat round may exceed that of this node. No
 * correct peer is this far ahead: for terms, it would take an election every second for 34 years.
 */
const LEAD_MAX = 2 ** 30

const TYPES: ReadonlySet<number> = new Set(Object.values(MessageType))

/**
 * Whether a correct node could have sent this message. Does not depend on the state of this node.
 */
export function isWellFormed(message: Message): boolean {
  if (typeof message !== 'object' || message === null) {
    return false
  }
  const { type, from, to, term, logTerm, index, commit, rejectHint, context } = message
  const isShaped =
    isNumber(from, 1) &&
    isNumber(to, 1) &&
    isCounter(term) &&
    isCounter(logTerm) &&
    isCounter(index) &&
    isCounter(commit) &&
    isCounter(rejectHint) &&
    isCounter(context) &&
    typeof message.reject === 'boolean' &&
    Array.isArray(message.entries) &&
    isNumber(message.trust, LogTrust.trusted) &&
    message.trust <= LogTrust.witness &&
    areMarks(message.marks, term)
  if (!isShaped || !TYPES.has(type)) {
    return false
  }
  if (isRequestInNoTerm(message)) {
    return term === 0
  }
  // Only a voter that has never voted sends term 0, and only in a rejection.
  if (term === 0) {
    return type === MessageType.preVoteResponse && message.reject
  }
  if (type === MessageType.append) {
    return isAppend(message)
  }
  return type !== MessageType.snapshot || isSnapshot(message)
}

/**
 * Whether the numbers in a well-formed message are plausible, given the state of this node. Terms
 * and heartbeat rounds never decrease, so a single absurd value would have a lasting effect.
 */
export function isInRange(raft: Raft, message: Message): boolean {
  if (!isTermInRange(raft, message.term)) {
    return false
  }
  switch (message.type) {
    case MessageType.append:
    case MessageType.appendResponse:
      return message.commit <= Math.max(message.index, raft.log.lastIndex()) + LEAD_MAX
    case MessageType.heartbeat:
      return message.commit <= raft.log.lastIndex() + LEAD_MAX && isRoundInRange(raft, message)
    default:
      return true
  }
}

/**
 * Whether a correct peer can be in `term`. A node without a configuration is new and has no term to
 * compare with, so it accepts any term up to `COUNTER_MAX`.
 */
export function isTermInRange(raft: Raft, term: Term): boolean {
  return term <= (raft.tracker.conf.voters.length === 0 ? COUNTER_MAX : raft.term + LEAD_MAX)
}

/**
 * Whether the round of a heartbeat is plausible. Reads can start rounds at a high rate, so any
 * round is accepted unless this node has recently received one of the same term to compare with.
 */
function isRoundInRange(raft: Raft, { term, context }: Message): boolean {
  const isRecent = raft.ticks - raft.heartbeatTick < raft.config.electionTicks
  const isComparable = term === raft.term && raft.heartbeatRound > 0 && isRecent
  return !isComparable || context <= raft.heartbeatRound + LEAD_MAX
}

/**
 * Whether the message is a request that carries no term, so that it cannot depose the leader.
 */
export function isRequestInNoTerm(message: Message): boolean {
  return (
    message.type === MessageType.readIndex ||
    message.type === MessageType.transferLeader ||
    message.type === MessageType.termCheck
  )
}

/** Whether the message is of a type that only the leader of its term sends. */
export function isFromLeader(message: Message): boolean {
  return (
    message.type === MessageType.append ||
    message.type === MessageType.heartbeat ||
    message.type === MessageType.snapshot
  )
}

/** Whether the message responds to a request of this node. Requests are only sent to members. */
export function isResponse(message: Message): boolean {
  return (
    message.type === MessageType.appendResponse ||
    message.type === MessageType.heartbeatResponse ||
    message.type === MessageType.termCheckResponse ||
    message.type === MessageType.voteResponse ||
    message.type === MessageType.preVoteResponse
  )
}

function isAppend(message: Message): boolean {
  if ((message.index === 0) !== (message.logTerm === 0)) {
    return false
  }
  let { index, logTerm: term } = message
  for (const entry of message.entries) {
    index++
    if (!isEntry(entry) || entry.index !== index || entry.term < term || entry.term === 0) {
      return false
    }
    term = entry.term
  }
  return term <= message.term
}

function isEntry(entry: Entry): boolean {
  return (
    typeof entry === 'object' &&
    entry !== null &&
    isNumber(entry.index, 0) &&
    isNumber(entry.term, 0) &&
    (entry.type === EntryType.normal || entry.type === EntryType.confChange) &&
    ArrayBuffer.isView(entry.data)
  )
}

/** A node adopts the term of each mark that it learns, so no mark is above the sender's term. */
function areMarks(marks: readonly HighWaterMark[], senderTerm: Term): boolean {
  if (!Array.isArray(marks)) {
    return false
  }
  for (const mark of marks as readonly (HighWaterMark | undefined)[]) {
    const isShaped = mark && isNumber(mark.id, 1) && isCounter(mark.index) && isNumber(mark.term, 1)
    if (!isShaped || mark.term > senderTerm) {
      return false
    }
  }
  return true
}

function isSnapshot(message: Message): boolean {
  const metadata = message.snapshot?.metadata
  return (
    typeof metadata === 'object' &&
    metadata !== null &&
    isNumber(metadata.index, 1) &&
    isCounter(metadata.index) &&
    isNumber(metadata.term, 1) &&
    metadata.term <= message.term &&
    isConfState(metadata.confState)
  )
}

function isConfState(conf: ConfState): boolean {
  return (
    typeof conf === 'object' &&
    conf !== null &&
    isIds(conf.voters) &&
    isIds(conf.learners) &&
    isIds(conf.votersOutgoing) &&
    isIds(conf.learnersNext) &&
    typeof conf.autoLeave === 'boolean'
  )
}

function isIds(ids: readonly number[]): boolean {
  return (
    Array.isArray(ids) && !ids.includes(undefined as never) && ids.every((id) => isNumber(id, 1))
  )
}

function isCounter(value: number): boolean {
  return isNumber(value, 0) && value <= COUNTER_MAX
}

function isNumber(value: number, least: number): boolean {
  return Number.isSafeInteger(value) && value >= least
}
