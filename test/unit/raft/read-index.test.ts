// Linearizable reads (dissertation, 6.4).

import { type Message, MessageType } from '@quorumlite/raft'
import { describe, expect, test } from 'vitest'
import { Cluster, voters } from './support/cluster.ts'
import { message } from './support/messages.ts'
import type { NodeOptions } from '../../sim/core/simulated-node.ts'
import { Single } from './support/single.ts'

function electedCluster(options: NodeOptions = {}): Cluster {
  const cluster = Cluster.of(voters(1, 2, 3), options)
  cluster.elect(1)
  cluster.propose(1, 'a')
  cluster.settle()
  return cluster
}

const heartbeats = (messages: readonly Message[]): Message[] =>
  messages.filter(({ type }) => type === MessageType.heartbeat)

describe('a read on the leader', () => {
  test('returns the commit index when a quorum has answered a heartbeat that was sent after the read', () => {
    const cluster = electedCluster()
    const leader = cluster.node(1)
    leader.raw.readIndex(7)
    cluster.run(leader)
    expect(leader.readStates).toEqual([])
    cluster.deliverTo([2])
    cluster.run(cluster.node(2))
    cluster.deliverTo([1])
    cluster.run(leader)
    expect(leader.readStates).toEqual([{ index: 2, context: 7 }])
  })

  test('shares one round of heartbeats with all other waiting reads', () => {
    const cluster = electedCluster()
    const leader = cluster.node(1)
    for (let context = 1; context <= 50; context++) {
      leader.raw.readIndex(context)
    }
    cluster.run(leader)
    expect(heartbeats(cluster.network)).toHaveLength(2)
    cluster.settle()
    expect(leader.readStates).toHaveLength(50)
  })

  test('is not confirmed by late, repeated or reordered responses to earlier rounds', () => {
    const cluster = electedCluster()
    const leader = cluster.node(1)
    const answers: Message[] = []
    for (let round = 1; round <= 3; round++) {
      leader.raw.readIndex(round)
      cluster.run(leader)
      cluster.deliverTo([2, 3])
      cluster.run(cluster.node(2))
      cluster.run(cluster.node(3))
      answers.push(...cluster.drop(({ to }) => to === 1))
    }
    leader.raw.readIndex(4)
    cluster.run(leader)
    for (const answer of [...answers.toReversed(), ...answers, ...answers]) {
      leader.raw.step(answer)
    }
    cluster.run(leader)
    expect(leader.readStates.map(({ context }) => context)).toEqual([1, 2, 3])
    cluster.settle()
    expect(leader.readStates.map(({ context }) => context)).toEqual([1, 2, 3, 4])
  })

  test('is confirmed by the response to a later round if its own round was lost', () => {
    const cluster = electedCluster()
    const leader = cluster.node(1)
    leader.raw.readIndex(1)
    cluster.run(leader)
    cluster.network.length = 0
    cluster.tick(1)
    cluster.settle()
    expect(leader.readStates).toEqual([{ index: 2, context: 1 }])
  })

  test('is not confirmed by learners', () => {
    const cluster = Cluster.of({ ...voters(1, 2, 3), learners: [4, 5] })
    const leader = cluster.elect(1)
    leader.raw.readIndex(1)
    cluster.settle([1, 4, 5])
    expect(leader.readStates).toEqual([])
  })

  test('waits until an entry of the leader’s term is committed, because its commit index may be outdated before (etcd, dqlite #258)', () => {
    const node = new Single({ preVote: false, log: [1, 1], term: 1 })
    node.raw.campaign()
    node.run()
    node.step(message(MessageType.voteResponse, 2, 2))
    node.raw.readIndex(5)
    expect(node.raw.hasReady()).toBe(false)
    node.step(message(MessageType.appendResponse, 2, 2, { index: 3 }))
    const round = heartbeats(node.sent).at(-1)!.context
    node.raw.step(message(MessageType.heartbeatResponse, 2, 2, { context: round }))
    expect(node.raw.ready().readStates).toEqual([{ index: 3, context: 5 }])
  })

  test('in a cluster with one voter needs no heartbeats', () => {
    const cluster = Cluster.of(voters(1))
    const leader = cluster.elect(1)
    leader.raw.readIndex(1)
    cluster.run(leader)
    expect(leader.readStates).toEqual([{ index: 1, context: 1 }])
  })

  test('needs both majorities while the configuration is joint', () => {
    const conf = { ...voters(1, 2, 3), votersOutgoing: [1, 4, 5] }
    const node = new Single({ conf, preVote: false })
    node.raw.campaign()
    node.run()
    for (const from of [2, 4]) {
      node.step(message(MessageType.voteResponse, from, 1))
    }
    for (const from of [2, 4]) {
      node.step(message(MessageType.appendResponse, from, 1, { index: 1 }))
    }
    node.raw.readIndex(1)
    node.run()
    const context = heartbeats(node.sent).at(-1)!.context
    node.raw.step(message(MessageType.heartbeatResponse, 2, 1, { context }))
    node.raw.step(message(MessageType.heartbeatResponse, 3, 1, { context }))
    expect(node.raw.ready().readStates).toEqual([])
    node.raw.step(message(MessageType.heartbeatResponse, 5, 1, { context }))
    expect(node.raw.ready().readStates).toHaveLength(1)
  })

  test('is dropped when the leader steps down', () => {
    const cluster = electedCluster()
    const leader = cluster.node(1)
    leader.raw.readIndex(1)
    cluster.run(leader)
    leader.raw.readIndex(2)
    leader.raw.step(message(MessageType.heartbeat, 2, 9, { context: 1 }))
    cluster.run(leader)
    expect(leader.droppedReads).toEqual([1, 2])
    expect(leader.readStates).toEqual([])
  })
})

describe('a read on a follower', () => {
  test('is sent to the leader in one request with all other waiting reads', () => {
    const cluster = electedCluster()
    const follower = cluster.node(3)
    for (const context of [31, 32, 33]) {
      expect(follower.raw.readIndex(context)).toBe('accepted')
    }
    cluster.run(follower)
    expect(cluster.network).toMatchObject([{ type: MessageType.readIndex, context: 33, term: 0 }])
    cluster.settle()
    expect(follower.readStates).toEqual([31, 32, 33].map((context) => ({ index: 2, context })))
  })

  test('is refused without a leader', () => {
    expect(new Single().raw.readIndex(1)).toBe('noLeader')
  })

  test('is requested again if the request or the response was lost, and completes once', () => {
    const cluster = electedCluster()
    const follower = cluster.node(3)
    follower.raw.readIndex(31)
    cluster.run(follower)
    const [lost] = cluster.drop(() => true)
    cluster.tick(3, 2)
    cluster.settle()
    expect(follower.readStates).toEqual([{ index: 2, context: 31 }])
    cluster.deliver(lost!)
    cluster.settle()
    expect(follower.readStates).toHaveLength(1)
  })

  test('is also completed by the response to a later read', () => {
    const cluster = electedCluster()
    const follower = cluster.node(3)
    follower.raw.readIndex(31)
    cluster.run(follower)
    cluster.network.length = 0
    cluster.propose(1, 'b')
    cluster.settle()
    follower.raw.readIndex(32)
    cluster.settle()
    expect(follower.readStates).toEqual([
      { index: 3, context: 31 },
      { index: 3, context: 32 },
    ])
  })

  test('is dropped when the leader changes or is forgotten', () => {
    const cluster = electedCluster()
    const follower = cluster.node(3)
    follower.raw.readIndex(31)
    follower.raw.forgetLeader()
    follower.raw.step(message(MessageType.heartbeat, 1, 1, { context: 9 }, 3))
    follower.raw.readIndex(32)
    cluster.run(follower)
    follower.raw.step(message(MessageType.heartbeat, 2, 5, { context: 1 }, 3))
    cluster.run(follower)
    expect(follower.droppedReads).toEqual([31, 32])
  })

  test('is not answered by a former leader', () => {
    const cluster = electedCluster()
    cluster.node(3).raw.readIndex(31)
    cluster.run(cluster.node(3))
    cluster.node(1).raw.step(message(MessageType.heartbeat, 2, 9, { context: 1 }))
    const [request] = cluster.network
    expect(cluster.deliver(request!)).toBe('notLeader')
  })
})
