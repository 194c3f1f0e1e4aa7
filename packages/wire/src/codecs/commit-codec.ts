// Fast encoding and decoding of commits, the most frequent log entries.

import type {
  RequestOutcome,
  Commit,
  EntryPayload,
  GroupCommit,
  RequestKey,
} from '../messages/log-entry.ts'
import { ABSENT, ProtobufReader } from '../protobuf/protobuf-reader.ts'
import {
  bytesFieldBytes,
  ProtobufWriter,
  lengthFieldBytes,
  numberFieldBytes,
} from '../protobuf/protobuf-writer.ts'

const COMMIT = 2
const GROUP_COMMIT = 12

export function encodeCommitPayload(logClockMs: number, commit: Commit): Uint8Array {
  const commitBytes = bytesOfCommit(commit)
  const writer = new ProtobufWriter(numberFieldBytes(logClockMs) + lengthFieldBytes(commitBytes))
  writer.number(1, logClockMs)
  writer.begin(COMMIT, commitBytes)
  writeCommit(writer, commit)
  return writer.finish()
}

export function encodeGroupCommitPayload(
  logClockMs: number,
  { commit, others }: GroupCommit,
): Uint8Array {
  const commitBytes = bytesOfCommit(commit)
  let groupBytes = lengthFieldBytes(commitBytes)
  for (const answer of others) groupBytes += lengthFieldBytes(bytesOfAnswer(answer))
  const writer = new ProtobufWriter(numberFieldBytes(logClockMs) + lengthFieldBytes(groupBytes))
  writer.number(1, logClockMs)
  writer.begin(GROUP_COMMIT, groupBytes)
  writer.begin(1, commitBytes)
  writeCommit(writer, commit)
  for (const answer of others) writeAnswer(writer, answer)
  return writer.finish()
}

/** Undefined if the entry is not a commit, or has to be read by the generated decoder. */
export function decodeCommitPayload(bytes: Uint8Array): EntryPayload | undefined {
  const reader = new ProtobufReader(bytes)
  const logClockMs = reader.number(1)
  const payload = reader.enter(COMMIT)
  if (payload !== ABSENT) {
    const value = readCommit(reader)
    reader.leave(payload)
    return reader.isComplete ? { logClockMs, body: { kind: 'commit', value } } : undefined
  }
  const group = reader.enter(GROUP_COMMIT)
  if (group === ABSENT) return undefined
  const first = reader.enter(1)
  if (first === ABSENT) return undefined
  const commit = readCommit(reader)
  reader.leave(first)
  const others = readAnswers(reader)
  reader.leave(group)
  if (!reader.isComplete) return undefined
  return { logClockMs, body: { kind: 'groupCommit', value: { commit, others } } }
}

export function readOrderedKey(reader: ProtobufReader, field: number): RequestKey {
  const message = reader.enter(field)
  if (message === ABSENT) return NO_KEY
  const key: RequestKey = {
    session: reader.number(1),
    sequenceNumber: reader.number(2),
    lowWatermark: reader.number(3),
  }
  reader.leave(message)
  return key
}

const NO_KEY: RequestKey = Object.freeze({ session: 0, sequenceNumber: 0, lowWatermark: 0 })

export function keyBytes({ session, sequenceNumber, lowWatermark }: RequestKey): number {
  return (
    numberFieldBytes(session) + numberFieldBytes(sequenceNumber) + numberFieldBytes(lowWatermark)
  )
}

export function writeKey(writer: ProtobufWriter, key: RequestKey): void {
  writer.number(1, key.session)
  writer.number(2, key.sequenceNumber)
  writer.number(3, key.lowWatermark)
}

function readCommit(reader: ProtobufReader): Commit {
  return {
    database: reader.number(1),
    term: reader.number(2),
    request: readOrderedKey(reader, 3),
    result: reader.bytes(4),
    baseSequence: reader.number(5),
    pages: reader.bytes(6),
    fragments: reader.uint32(7),
    commitId: reader.number(8),
    count: reader.uint32(9),
  }
}

function readAnswers(reader: ProtobufReader): RequestOutcome[] {
  const answers: RequestOutcome[] = []
  for (let outer = reader.enter(2); outer !== ABSENT; outer = reader.enter(2)) {
    answers.push({
      request: readOrderedKey(reader, 1),
      result: reader.bytes(2),
      count: reader.uint32(3),
    })
    reader.leave(outer)
  }
  return answers
}

function bytesOfCommit(commit: Commit): number {
  return (
    numberFieldBytes(commit.database) +
    numberFieldBytes(commit.term) +
    lengthFieldBytes(keyBytes(commit.request)) +
    bytesFieldBytes(commit.result) +
    numberFieldBytes(commit.baseSequence) +
    bytesFieldBytes(commit.pages) +
    numberFieldBytes(commit.fragments) +
    numberFieldBytes(commit.commitId) +
    numberFieldBytes(commit.count)
  )
}

function writeCommit(writer: ProtobufWriter, commit: Commit): void {
  writer.number(1, commit.database)
  writer.number(2, commit.term)
  writer.begin(3, keyBytes(commit.request))
  writeKey(writer, commit.request)
  writer.bytes(4, commit.result)
  writer.number(5, commit.baseSequence)
  writer.bytes(6, commit.pages)
  writer.number(7, commit.fragments)
  writer.number(8, commit.commitId)
  writer.number(9, commit.count)
}

function bytesOfAnswer({ request, result, count }: RequestOutcome): number {
  return lengthFieldBytes(keyBytes(request)) + bytesFieldBytes(result) + numberFieldBytes(count)
}

function writeAnswer(writer: ProtobufWriter, answer: RequestOutcome): void {
  const { request, result, count } = answer
  writer.begin(2, bytesOfAnswer(answer))
  writer.begin(1, keyBytes(request))
  writeKey(writer, request)
  writer.bytes(2, result)
  writer.number(3, count)
}
