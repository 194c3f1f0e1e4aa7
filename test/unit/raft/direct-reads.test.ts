// Reads that are confirmed in one round trip. The simulator checks them under random faults.

import { ConfChangeType, encodeConfChange, EntryType, MessageType } from '@quorumlite/raft'
import { describe, expect, test } from 'vitest'
import { Cluster, voters } from './support/cluster.ts'
import { append, message } from './support/messages.ts'
import { Single, type SingleOptions } from './support/single.ts'

const DIRECT = { hasDirectReads: () => true }
const FIVE = voters(1, 2, 3, 4, 5)
const READ = 7
const CHANGE = {
  transition: 0,
  changes: [{ type: ConfChangeType.addLearner, nodeId: 9 }],
  context: new Uint8Array(0),
} as const

/** The read indexes that a node reports, without doing anything else that it asks for. */
const confirmed = ({ raw }: Single): number[] => raw.ready().readStates.map(({ index }) => index)

test.each([
  ['three voters', voters(1, 2, 3), DIRECT, 2],
  ['five voters', FIVE, DIRECT, 2],
  ['a learner', { ...voters(1, 3, 4), learners: [2] }, DIRECT, 2],
  ['members of the previous release', FIVE, {}, 4],
])('the messages that confirm a read, with %s', (_, conf, options, expected) => {
  const cluster = Cluster.of(conf, options)
  const leader = cluster.elect(1)
  const index = cluster.propose(1, 'a')
  cluster.settle()
  const { raw } = cluster.node(2)
  raw.readIndex(READ)
  for (let hops = 0; ; hops++) {
    const { messages, readStates } = raw.ready()
    if (readStates.length > 0) {
      expect([hops, readStates]).toEqual([expected, [{ context: READ, index }]])
      break
    }
    expect(hops).toBeLessThan(4)
    cluster.network.push(...messages)
    for (const node of cluster.nodes.values()) if (node.id !== 2) cluster.run(node)
    cluster.deliverTo([...cluster.nodes.keys()])
  }
  expect(leader.raw.role).toBe('leader')
})

describe('a leader', () => {
  const elect = (conf = FIVE) => Cluster.of(conf, DIRECT).elect(1).raw

  test('takes the word only of a quorum', () => {
    const raw = elect()
    const indexOf = (...ids: number[]): number => raw.witnessedIndex(raw.term, ids)
    expect([indexOf(2), indexOf(2, 2), indexOf(1, 2), indexOf(2, 9)]).toEqual([0, 0, 0, 0])
    expect(indexOf(2, 3)).toBe(raw.commit)
  })

  test('takes no witness of another term', () => {
    const raw = elect()
    expect(raw.witnessedIndex(raw.term + 1, [2, 3])).toBe(0)
  })

  test('confirms nothing before its first commit', () => {
    const node = new Single({ ...DIRECT, preVote: false, log: [1, 1], commit: 1 })
    node.raw.campaign()
    node.run()
    node.step(message(MessageType.voteResponse, 2, 2))
    expect([node.raw.role, node.raw.witnessedIndex(2, [2])]).toEqual(['leader', 0])
  })

  test('names no index while the leader has a configuration change in its log', () => {
    const raw = elect()
    const named = (): number | undefined => {
      raw.step(message(MessageType.termCheck, 2, 0, { context: READ }))
      return raw.ready().messages.find(({ type }) => type === MessageType.termCheckResponse)?.index
    }
    expect(named()).toBe(raw.commit)
    raw.proposeConfChange(CHANGE)
    expect(named()).toBe(0)
  })

  test('sends its commit index with the response, although commits are deferred', () => {
    const cluster = Cluster.of(voters(1, 2, 3), { ...DIRECT, deferCommits: true })
    cluster.elect(1)
    const index = cluster.propose(1, 'a')
    cluster.settle()
    const { raw } = cluster.node(2)
    expect(raw.commit).toBeLessThan(index)
    raw.readIndex(READ)
    cluster.settle()
    expect(raw.commit).toBe(index)
  })
})

describe('a follower', () => {
  function startReading(options: SingleOptions = {}): Single {
    const node = new Single({ ...DIRECT, conf: FIVE, log: [1, 1], ...options })
    node.step(append(2, 1, [2, 1], [], 2))
    node.raw.readIndex(READ)
    node.run()
    return node
  }

  function respond(node: Single, from: number, index = 0): number[] {
    node.raw.step(message(MessageType.termCheckResponse, from, 1, { context: READ, index }))
    return confirmed(node)
  }

  test('waits for a quorum that includes the leader', () => {
    const node = startReading()
    expect([respond(node, 2, 2), respond(node, 2, 2), respond(node, 3)]).toEqual([[], [], [2]])
    const other = startReading()
    expect([respond(other, 3), respond(other, 4), respond(other, 2, 2)]).toEqual([[], [], [2]])
  })

  test('counts no quorum while the follower lacks entries', () => {
    const node = startReading()
    expect([respond(node, 2, 3), respond(node, 3)]).toEqual([[], []])
    node.raw.step(message(MessageType.readIndexResponse, 2, 1, { context: READ, index: 3 }))
    expect(confirmed(node)).toEqual([3])
  })

  test('counts no quorum while the follower has a configuration change in its log', () => {
    const node = startReading()
    const entry = { index: 3, term: 1, type: EntryType.confChange, data: encodeConfChange(CHANGE) }
    node.step({ ...append(2, 1, [2, 1], [], 2), entries: [entry] })
    expect([respond(node, 2, 2), respond(node, 3)]).toEqual([[], []])
  })

  test('is no witness until it has caught up after its start', () => {
    const node = startReading({ probationTicks: 40 })
    expect(node.sentOf(MessageType.readIndex).map(({ logTerm }) => logTerm)).toEqual([0, 0])
    expect(node.step(message(MessageType.termCheck, 3, 0, { context: READ }))).toEqual([])
    expect(node.sentOf(MessageType.termCheck)).toEqual([])
  })
})
