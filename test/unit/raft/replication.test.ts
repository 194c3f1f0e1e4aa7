// The leader: replication and commitment (Raft, 5.3 and 5.4.2; dissertation, 10.2).

import {
  ConfChangeType,
  type Message,
  MessageType,
  NotLeaderError,
  singleConfChange,
} from '@quorumlite/raft'
import { describe, expect, test } from 'vitest'
import { bytes, Cluster, voters } from './support/cluster.ts'
import { acknowledge, leading, peerOf, propose, reject } from './support/leading.ts'
import { message } from './support/messages.ts'
import { Single } from './support/single.ts'

describe('a proposal', () => {
  test('gets the next index, and several proposals get consecutive ones', () => {
    const node = leading()
    expect(node.raw.propose(bytes('a'))).toBe(2)
    expect(node.raw.propose([bytes('b'), bytes('c')])).toBe(3)
    expect(node.raw.propose(bytes('d'))).toBe(5)
  })

  test('is sent with all other proposals of the same Ready in one message per peer', () => {
    const node = leading()
    node.raw.propose(bytes('a'))
    node.raw.propose([bytes('b'), bytes('c')])
    expect(node.run().map(({ to, entries }) => [to, entries.length])).toEqual([
      [2, 3],
      [3, 3],
    ])
  })

  test('is refused by a follower with an error that names the leader', () => {
    const cluster = Cluster.of(voters(1, 2, 3))
    cluster.elect(1)
    try {
      cluster.propose(2, 'a')
      expect.unreachable()
    } catch (error) {
      expect(error).toBeInstanceOf(NotLeaderError)
      expect(error).toMatchObject({ code: 'NOT_LEADER', leader: 1, retryable: true })
    }
  })

  test('is sent to the followers while the leader writes it to disk', () => {
    const node = leading()
    node.raw.propose(bytes('a'))
    const first = node.raw.ready()
    expect(first.messages).toHaveLength(2)
    expect(first.entries).toHaveLength(1)
    // New proposals are sent immediately during the write, and written together after it.
    node.raw.propose(bytes('b'))
    node.raw.propose(bytes('c'))
    const second = node.raw.ready()
    expect(second.messages.map(({ entries }) => entries.length)).toEqual([2, 2])
    expect(second).toMatchObject({ entries: [], appendSequence: 0, hardState: undefined })
    node.persist(first)
    node.raw.acknowledgeAppend(first.appendSequence)
    expect(node.raw.ready().entries).toHaveLength(2)
  })
})

describe('an entry', () => {
  test('can be committed by two followers before it is durable on the leader, which counts itself only afterwards', () => {
    const node = leading()
    node.raw.propose(bytes('a'))
    const ready = node.raw.ready()
    node.raw.step(message(MessageType.appendResponse, 2, 1, { index: 2 }))
    // Node 2 and the leader are a majority only when the entry is durable on the leader.
    expect(node.raw.commit).toBe(1)
    node.persist(ready)
    node.raw.acknowledgeAppend(ready.appendSequence)
    expect(node.raw.commit).toBe(2)

    node.raw.propose(bytes('b'))
    const next = node.raw.ready()
    node.raw.step(message(MessageType.appendResponse, 2, 1, { index: 3 }))
    node.raw.step(message(MessageType.appendResponse, 3, 1, { index: 3 }))
    expect(node.raw.commit).toBe(3)
    // The leader applies the entry only when it is durable on its own disk.
    expect(next.committedEntries.map(({ index }) => index)).toEqual([2])
    expect(node.raw.ready().committedEntries).toEqual([])
    node.persist(next)
    node.raw.acknowledgeAppend(next.appendSequence)
    expect(node.raw.ready().committedEntries.map(({ index }) => index)).toEqual([3])
  })

  test('is not committed by acknowledgements of learners', () => {
    const node = leading({ conf: { ...voters(1, 2, 3), learners: [4, 5] } })
    node.raw.propose(bytes('a'))
    node.run()
    acknowledge(node, 4)
    acknowledge(node, 5)
    expect(node.raw.commit).toBe(1)
    acknowledge(node, 3)
    expect(node.raw.commit).toBe(2)
  })

  test('of an older term is committed only with an entry of the leader’s term (Raft, figure 8)', () => {
    const node = new Single({ preVote: false, log: [1, 2], term: 3 })
    node.raw.campaign()
    node.run()
    node.step(message(MessageType.voteResponse, 2, 4))
    expect(node.raw.role).toBe('leader')
    acknowledge(node, 2, 2)
    expect(node.raw.commit).toBe(0)
    acknowledge(node, 2, 3)
    expect(node.raw.commit).toBe(3)
  })
})

describe('an acknowledgement', () => {
  test('of an older term, from an unknown node or beyond the log is ignored', () => {
    const node = leading()
    node.raw.propose(bytes('a'))
    node.run()
    const response = (from: number, term: number, index: number) =>
      node.raw.step(message(MessageType.appendResponse, from, term, { index }))
    expect(response(9, 1, 2)).toBe('unknownPeer')
    expect(response(2, 1, 3)).toBe('malformed')
    expect(peerOf(node, 2).match).toBe(1)
    expect(node.raw.commit).toBe(1)

    const later = new Single({ preVote: false, log: [1, 1], term: 1 })
    later.raw.campaign()
    later.run()
    later.step(message(MessageType.voteResponse, 2, 2))
    expect(later.raw.step(message(MessageType.appendResponse, 2, 1, { index: 3 }))).toBe('ignored')
    expect(peerOf(later, 2).match).toBe(0)
  })

  test('of index 0, which can be caused by a late message of an older term, does not end probing', () => {
    const node = new Single({ preVote: false, log: [1, 1, 1], term: 1 })
    node.raw.campaign()
    node.run()
    node.step(message(MessageType.voteResponse, 2, 2))
    const answer = message(MessageType.appendResponse, 3, 2, { index: 0 })
    expect(node.raw.step(answer)).toBe('ignored')
    expect(peerOf(node, 3)).toMatchObject({ state: 'probe', match: 0, next: 4 })
  })

  test('that arrives late or twice does not decrease the match index', () => {
    const node = leading()
    propose(node, 'a')
    propose(node, 'b')
    acknowledge(node, 2, 3)
    acknowledge(node, 2, 2)
    reject(node, 2, 2, 0, 0)
    expect(peerOf(node, 2)).toMatchObject({ match: 3, next: 4, state: 'replicate' })
  })
})

describe('with deferred commits', () => {
  const commits = (messages: readonly Message[]): number[] =>
    messages.filter(({ to, type }) => to === 2 && type === MessageType.append).map((m) => m.commit)

  test('the commit index is sent with the next entries, not in a separate message', () => {
    const node = leading({ deferCommits: true })
    propose(node, 'a')
    expect(commits(acknowledge(node, 2))).toEqual([])
    expect(node.raw.commit).toBe(2)
    expect(commits(propose(node, 'b'))).toEqual([2])
  })

  test('shareCommit() sends the commit index once', () => {
    const node = leading({ deferCommits: true })
    propose(node, 'a')
    acknowledge(node, 2)
    node.raw.shareCommit()
    expect(commits(node.run())).toEqual([2])
    node.raw.shareCommit()
    expect(commits(node.run())).toEqual([])
  })

  test('heartbeats send the commit index to followers that have the entries', () => {
    const cluster = Cluster.of(voters(1, 2, 3), { deferCommits: true })
    cluster.elect(1)
    cluster.propose(1, 'a')
    cluster.settle()
    expect(cluster.node(2).raw.commit).toBe(1)
    cluster.tick(1)
    cluster.settle()
    expect(cluster.node(2).raw.commit).toBe(2)
  })

  test('the commit index of a configuration change is sent immediately, also to removed nodes', () => {
    const cluster = Cluster.of(voters(1, 2, 3), { deferCommits: true })
    cluster.elect(1)
    cluster.node(1).raw.proposeConfChange(singleConfChange(ConfChangeType.remove, 3))
    cluster.settle()
    expect(cluster.node(3).raw.status().confState.voters).toEqual([1, 2])
  })

  test('a follower receives the commit index that a read needs', () => {
    const cluster = Cluster.of(voters(1, 2, 3), { deferCommits: true })
    cluster.elect(1)
    cluster.propose(1, 'a')
    cluster.settle()
    cluster.node(2).raw.readIndex(7)
    cluster.settle()
    expect(cluster.node(2).readStates).toEqual([{ index: 2, context: 7 }])
    expect(cluster.node(2).raw.applied).toBe(2)
  })
})

describe('probing', () => {
  /** Elects a leader with `leaderLog` and counts the appends of its next proposal to a follower with `followerLog`. */
  function countAppends(leaderLog: number[], followerLog: number[]): number {
    const cluster = new Cluster()
    const options = { preVote: false, checkQuorum: false }
    const add = (id: number, log: number[], term: number): void => {
      const node = cluster.add(id, voters(1, 2), options)
      node.storage.append(new Single({ log, term }).storage.entries(1, log.length + 1, 1e9))
      node.storage.setHardState({ term, vote: 0, commit: 0 })
      node.restart()
    }
    const term = Math.max(...leaderLog, ...followerLog)
    add(1, leaderLog, term)
    add(2, followerLog, term)
    cluster.elect(1)
    // The election has already repaired the log of the follower.
    let appends = 0
    cluster.propose(1, 'x')
    cluster.run(cluster.node(1))
    appends += cluster.network.filter(({ type }) => type === MessageType.append).length
    cluster.settle()
    expect(cluster.node(2).storage.lastIndex()).toBe(cluster.node(1).storage.lastIndex())
    expect(cluster.node(2).state).toEqual(cluster.node(1).state)
    return appends
  }

  test('repairs a shorter log during the election, so that the next proposal needs one append', () => {
    expect(countAppends([1, 1, 1, 1, 1, 1], [1, 1])).toBe(1)
  })

  test('needs one round trip per conflicting term, not per entry', () => {
    const times = (count: number, term: number): number[] =>
      Array.from({ length: count }, () => term)
    const leader = [1, ...times(200, 2), ...times(200, 6), ...times(200, 8)]
    const follower = [1, ...times(300, 3), ...times(100, 5), ...times(100, 7)]
    const node = new Single({ preVote: false, log: leader, term: 8, conf: voters(1, 2, 3) })
    node.raw.campaign()
    node.run()
    node.step(message(MessageType.voteResponse, 3, 9))
    const other = new Single({ preVote: false, log: follower, term: 8 })
    let probes = 0
    let pending = node.sent.filter(({ to, type }) => to === 2 && type === MessageType.append)
    while (peerOf(node, 2).match < node.raw.lastIndex) {
      probes++
      expect(probes).toBeLessThan(10)
      const responses = pending.flatMap((each) => other.step({ ...each, from: 2, to: 1 }))
      pending = responses
        .filter(({ type }) => type === MessageType.appendResponse)
        .flatMap((response) => node.step({ ...response, from: 2, to: 1 }))
        .filter(({ to, type }) => to === 2 && type === MessageType.append)
    }
    expect(probes).toBeLessThanOrEqual(6)
    expect(other.log).toEqual(node.log)
  })
})
