// Validation of messages from the network. The caller authenticates peers.

import { type ConfState, type Entry, EntryType } from './log/entry.ts'
import { type Message, MessageType } from './message.ts'

/** Whether a correct node could have sent this message. Does not depend on the state of this node. */
export function isWellFormed(message: Message): boolean {
  if (typeof message !== 'object' || message === null) {
    return false
  }
  const { type, from, to, term, logTerm, index, commit, rejectHint, context } = message
  const isShaped =
    isNumber(from, 1) &&
    isNumber(to, 1) &&
    isNumber(term, 0) &&
    isNumber(logTerm, 0) &&
    isNumber(index, 0) &&
    isNumber(commit, 0) &&
    isNumber(rejectHint, 0) &&
    isNumber(context, 0) &&
    typeof message.reject === 'boolean' &&
    Array.isArray(message.entries)
  if (!isShaped || !isNumber(type, MessageType.preVote) || type > MessageType.transferLeader) {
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

/** Requests to a leader have no term, so that they cannot depose it. */
export function isRequestInNoTerm(message: Message): boolean {
  return message.type === MessageType.readIndex || message.type === MessageType.transferLeader
}

/** Messages that only the leader of their term sends. */
export function isFromLeader(message: Message): boolean {
  return (
    message.type === MessageType.append ||
    message.type === MessageType.heartbeat ||
    message.type === MessageType.snapshot
  )
}

/** Responses to requests of this node, which sends them only to members. */
export function isResponse(message: Message): boolean {
  return (
    message.type === MessageType.appendResponse ||
    message.type === MessageType.heartbeatResponse ||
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
  return term <= message.term && Number.isSafeInteger(index)
}

function isEntry(entry: Entry): boolean {
  return (
    typeof entry === 'object' &&
    entry !== null &&
    isNumber(entry.index, 0) &&
    isNumber(entry.term, 0) &&
    (entry.type === EntryType.normal || entry.type === EntryType.confChange) &&
    entry.data instanceof Uint8Array
  )
}

function isSnapshot(message: Message): boolean {
  const metadata = message.snapshot?.metadata
  return (
    typeof metadata === 'object' &&
    metadata !== null &&
    isNumber(metadata.index, 1) &&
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

function isNumber(value: number, least: number): boolean {
  return Number.isSafeInteger(value) && value >= least
}
