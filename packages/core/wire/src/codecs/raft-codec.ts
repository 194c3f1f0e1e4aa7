import assert from 'node:assert'
import type { Entry, EntryType, LogTrust, Message, MessageType } from '@quorumlite/raft'
import * as pb from '../../generated/messages.js'
import { malformed } from '../errors.ts'
import { RAFT_FRAME_BYTES } from '../limits.ts'
import type { CommittedHistory } from '../messages/log-history.ts'
import type { LeaseMessage } from '../messages/lease-message.ts'
import { decodeMessage, encodeMessage } from './protobuf.ts'

// Upper bounds for the bytes that numbers, tags and lengths take in a message, and in each of its
// entries.
const MESSAGE_FIELDS_BYTES = 96
const ENTRY_FIELDS_BYTES = 24
const MARK_BYTES = 32

/** The messages from one node to another in one event loop turn, up to the frame size limit. */
export interface RaftFrame {
  readonly messages: readonly Message[]
  /** Set while the sender is stalled: for how long it has made no progress. */
  readonly stalledMs?: number
  /** The sender is about to stop. */
  readonly isStopping?: boolean
  /** A guest process recently took over the sending node, so its instance may be shutting down. */
  readonly mayBeLeaving?: boolean
  /** The sender wants the commit index without delay. */
  readonly awaitsCommits?: boolean
  /** The longest time that a read lease may remain valid. The next leader must wait this long. */
  readonly leaseGuardMs?: number
  // The remaining fields are set only in frames without messages.
  /** What the sender has committed, in its first frame on a connection and after each new term. */
  readonly history?: CommittedHistory | undefined
  /** The sender has recorded that its committed entries differ from the receiver's. */
  readonly divergence?: pb.DivergenceNotice | undefined
  readonly lease?: LeaseMessage
}

/**
 * Encodes only the metadata of snapshots, which are sent on separate streams. The indexes of
 * entries are not encoded: they follow from that of their message.
 */
export function encodeRaftFrame(frame: RaftFrame): Uint8Array {
  const {
    stalledMs = 0,
    isStopping = false,
    mayBeLeaving = false,
    awaitsCommits = false,
    leaseGuardMs = 0,
  } = frame
  const messages = frame.messages.map(writeMessage)
  const lease = frame.lease && { body: frame.lease }
  const fields = {
    messages,
    stalledMs,
    isStopping,
    mayBeLeaving,
    awaitsCommits,
    leaseGuardMs,
    history: frame.history,
    divergence: frame.divergence,
    lease,
  }
  return encodeMessage(pb.RaftFrame, fields)
}

/**
 * Encodes the messages of one turn of the event loop in as few frames as possible. A frame ends
 * with the message that reaches `RAFT_FRAME_BYTES`, so that it never exceeds the frame limit.
 */
export function encodeRaftFrames(frame: RaftFrame): Uint8Array[] {
  const {
    messages,
    stalledMs = 0,
    isStopping = false,
    mayBeLeaving = false,
    awaitsCommits = false,
    leaseGuardMs = 0,
  } = frame
  const frames: Uint8Array[] = []
  let start = 0
  let bytes = 0
  for (let end = 1; end <= messages.length; end++) {
    bytes += messageBytesMax(messages[end - 1]!)
    if (bytes < RAFT_FRAME_BYTES && end < messages.length) continue
    frames.push(
      encodeRaftFrame({
        messages: messages.slice(start, end),
        stalledMs,
        isStopping,
        mayBeLeaving,
        awaitsCommits,
        leaseGuardMs,
      }),
    )
    start = end
    bytes = 0
  }
  return frames
}

/** The data of the decoded entries are views of `bytes`, so copy whatever is kept. */
export function decodeRaftFrame(bytes: Uint8Array): RaftFrame {
  const {
    messages,
    stalledMs,
    isStopping,
    mayBeLeaving,
    awaitsCommits,
    leaseGuardMs,
    history,
    divergence,
    lease,
  } = decodeMessage(pb.RaftFrame, bytes)
  const frame: { -readonly [Key in keyof RaftFrame]: RaftFrame[Key] } = {
    messages: messages.map(readMessage),
  }
  if (stalledMs) frame.stalledMs = stalledMs
  if (isStopping) frame.isStopping = isStopping
  if (mayBeLeaving) frame.mayBeLeaving = mayBeLeaving
  if (awaitsCommits) frame.awaitsCommits = awaitsCommits
  if (leaseGuardMs) frame.leaseGuardMs = leaseGuardMs
  if (history) frame.history = history
  if (divergence) frame.divergence = divergence
  if (lease?.body) frame.lease = lease.body
  return frame
}

// The valid types are a record instead of a list, so that the compiler reports a missing type.
const MESSAGE_TYPES: Readonly<Record<MessageType, true>> = {
  1: true,
  2: true,
  3: true,
  4: true,
  5: true,
  6: true,
  7: true,
  8: true,
  9: true,
  10: true,
  11: true,
  12: true,
  13: true,
  15: true,
  16: true,
}
const ENTRY_TYPES: Readonly<Record<EntryType, true>> = { 0: true, 1: true }

function messageBytesMax({ entries, snapshot, marks }: Message): number {
  let bytes = MESSAGE_FIELDS_BYTES + marks.length * MARK_BYTES
  if (snapshot) bytes += encodeMessage(pb.SnapshotMetadata, snapshot.metadata).length
  for (const { data } of entries) bytes += ENTRY_FIELDS_BYTES + data.length
  return bytes
}

function writeMessage(message: Message): pb.RaftMessage {
  const follow = message.entries.every(({ index }, i) => index === message.index + 1 + i)
  assert(follow, 'the entries of a message do not follow its index')
  return { ...message, snapshot: message.snapshot?.metadata }
}

/**
 * Converts a decoded message. The fields are in the same order as in Raft's `createMessage`, so
 * that all messages share one hidden class in V8.
 */
function readMessage(message: pb.RaftMessage): Message {
  const { type, index, snapshot } = message
  if (!isMessageType(type)) throw malformed(`unknown Raft message type ${type}`)
  return {
    type,
    from: message.from,
    to: message.to,
    term: message.term,
    logTerm: message.logTerm,
    index,
    entries: message.entries.map((entry, i) => readEntry(entry, index + 1 + i)),
    commit: message.commit,
    reject: message.reject,
    rejectHint: message.rejectHint,
    context: message.context,
    snapshot: snapshot && { metadata: snapshot },
    // Raft rejects unknown values.
    trust: message.trust as LogTrust,
    marks: message.marks,
  }
}

function readEntry({ term, type, data }: pb.RaftEntry, index: number): Entry {
  if (!isEntryType(type)) throw malformed(`unknown log entry type ${type}`)
  if (!Number.isSafeInteger(index)) throw malformed('log entry index exceeds 2^53-1')
  return { index, term, type, data }
}

function isMessageType(type: number): type is MessageType {
  return Object.hasOwn(MESSAGE_TYPES, type)
}

function isEntryType(type: number): type is EntryType {
  return Object.hasOwn(ENTRY_TYPES, type)
}
