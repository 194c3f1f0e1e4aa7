import { createMessage, type Message, MessageType } from '@quorumlite/raft'
import { beforeEach, expect, test } from 'vitest'
import { DurabilityChecker } from '../../sim/full/checks/durability-checker.ts'

let checker: DurabilityChecker

beforeEach(() => {
  checker = new DurabilityChecker()
})

/** Node 2 receives a message from node 1. */
function receive(type: MessageType, term: number, fields: Partial<Message> = {}): void {
  checker.onMessage({ ...createMessage(type, 1, 2, term), ...fields })
}

/** Returns the violations after node 1 has started with this state on disk. */
function startWith(term: number, vote: number, commit: number, lastIndex: number) {
  const replica = {
    initialState: () => ({ hardState: { term, vote, commit } }),
    lastIndex: () => lastIndex,
  }
  checker.onStorage({ identity: { nodeId: 1 }, replica } as never)
  return checker.violations
}

test('a vote that was received has to be on disk', () => {
  receive(MessageType.voteResponse, 5)
  expect(startWith(5, 2, 0, 0)).toEqual([])
  expect(startWith(6, 0, 0, 0)).toEqual([])
  expect(startWith(5, 0, 0, 0)).toHaveLength(1)
  expect(startWith(4, 0, 0, 0)).toHaveLength(2)
})

test('candidates and leaders have voted for themselves', () => {
  receive(MessageType.vote, 5)
  receive(MessageType.append, 5)
  expect(startWith(5, 1, 0, 0)).toEqual([])
  expect(startWith(5, 2, 0, 0)).toHaveLength(1)
})

test('refused votes and pre-votes need not be on disk', () => {
  receive(MessageType.voteResponse, 5, { reject: true })
  receive(MessageType.preVote, 6)
  receive(MessageType.preVoteResponse, 6)
  expect(startWith(4, 0, 0, 0)).toEqual([])
})

test('two votes in one term are a violation', () => {
  receive(MessageType.voteResponse, 5)
  receive(MessageType.voteResponse, 5, { to: 3 })
  expect(checker.violations).toEqual(['node 1 voted for 2 and for 3 in term 5'])
})

test('an acknowledged entry has to be on disk, unless a later leader replaced it', () => {
  receive(MessageType.appendResponse, 5, { index: 10 })
  receive(MessageType.appendResponse, 5, { index: 8 })
  expect(startWith(5, 0, 0, 10)).toEqual([])
  expect(startWith(5, 0, 0, 9)).toHaveLength(1)
  checker.onTruncate(1, 6, 7)
  // A delayed acknowledgement of the earlier term.
  receive(MessageType.appendResponse, 5, { index: 10 })
  expect(startWith(6, 0, 0, 7)).toHaveLength(1)
  receive(MessageType.appendResponse, 6, { index: 9 })
  expect(startWith(6, 0, 0, 8)).toHaveLength(2)
})

test('a crash must not undo a committed configuration change', () => {
  checker.onConfiguration(10)
  checker.onConfiguration(20)
  receive(MessageType.appendResponse, 5, { commit: 15 })
  expect(startWith(5, 0, 12, 30)).toEqual([])
  expect(startWith(5, 0, 9, 30)).toEqual([expect.stringContaining('of entry 10 in force')])
})
