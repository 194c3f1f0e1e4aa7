// Leaders and candidates that are removed by a configuration change (dissertation, 4.2.2).

import {
  ConfChangeType,
  encodeConfChange,
  EntryType,
  MessageType,
  ProposalDroppedError,
  RaftError,
  singleConfChange,
} from '@quorumlite/raft'
import { describe, expect, test } from 'vitest'
import { bytes, Cluster, voters } from './support/cluster.ts'
import { message } from './support/messages.ts'
import { Single } from './support/single.ts'

const { addLearner, remove } = ConfChangeType

function started(): Cluster {
  const cluster = Cluster.of(voters(1, 2, 3), { electionTicks: 10 })
  cluster.elect(1).compact(100)
  return cluster
}

function refusalOf(act: () => unknown): string {
  try {
    act()
    return 'accepted'
  } catch (error) {
    return error instanceof RaftError ? error.code : String(error)
  }
}

describe('a leader that is removed', () => {
  test('commits the change without counting itself and transfers its leadership when a quorum knows the commit index', () => {
    const cluster = started()
    const leader = cluster.node(1)
    leader.raw.proposeConfChange(singleConfChange(remove, 1))
    cluster.run(leader)
    cluster.deliverTo([2])
    cluster.run(cluster.node(2))
    cluster.deliverTo([1])
    // Nodes 1 and 2 are a majority of the old configuration. Node 3 has not received the change.
    cluster.run(leader)
    expect(leader.confState.voters).toEqual([2, 3])
    expect(leader.raw.role).toBe('leader')
    expect(() => leader.raw.propose(bytes('a'))).toThrow(ProposalDroppedError)
    cluster.settle([1, 2])
    expect(leader.raw.role).toBe('leader')
    cluster.settle()
    expect(leader.raw.role).toBe('follower')
    expect(cluster.leaders).toHaveLength(1)
    expect(cluster.leaders[0]!.confState.voters).toEqual([2, 3])
  })

  test('also transfers its leadership when it becomes a learner', () => {
    const cluster = started()
    cluster.node(1).raw.proposeConfChange(singleConfChange(addLearner, 1))
    cluster.settle()
    expect(cluster.leaders.map(({ id }) => id)).not.toContain(1)
    expect(cluster.leaders).toHaveLength(1)
    expect(cluster.node(1).confState).toEqual({ ...voters(2, 3), learners: [1] })
    cluster.propose(cluster.leaders[0]!.id, 'a')
    cluster.settle()
    expect(cluster.node(1).state).toEqual(cluster.node(2).state)
  })

  test('refuses proposals until it steps down', () => {
    const cluster = started()
    const leader = cluster.node(1)
    leader.raw.proposeConfChange(singleConfChange(remove, 1))
    cluster.run(leader)
    cluster.deliverTo([2, 3])
    cluster.run(cluster.node(2))
    cluster.run(cluster.node(3))
    cluster.deliverTo([1])
    // It applies its removal before the others learn that the change is committed.
    cluster.run(leader)
    expect(leader.confState.voters).toEqual([2, 3])
    expect(leader.raw.role).toBe('leader')
    expect(() => leader.raw.propose(bytes('a'))).toThrow(/no longer a voter/)
    expect(refusalOf(() => leader.raw.proposeConfChange(singleConfChange(remove, 2)))).toBe(
      'PROPOSAL_DROPPED',
    )
  })

  test('steps down even if its successor has not applied the change yet', () => {
    const cluster = started()
    const leader = cluster.node(1)
    leader.raw.proposeConfChange(singleConfChange(remove, 1))
    for (let i = 0; i < 8; i++) {
      cluster.run(leader)
      cluster.deliverTo([1, 2, 3])
      for (const id of [2, 3]) {
        // Do not apply committed entries.
        cluster.take(cluster.node(id))
        cluster.write(cluster.node(id))
      }
    }
    expect(leader.raw.role).toBe('follower')
    expect(cluster.leaders).toHaveLength(0)
    cluster.settle()
    expect(cluster.leaders).toHaveLength(1)
  })

  test('steps down immediately if all others have applied its removal before it', () => {
    const cluster = started()
    const leader = cluster.node(1)
    leader.raw.proposeConfChange(singleConfChange(remove, 1))
    while (cluster.node(2).confState.voters.length > 2) {
      // Do not apply committed entries.
      cluster.take(leader)
      if (leader.writes.length > 0) {
        cluster.write(leader)
      }
      cluster.deliverTo([2, 3])
      cluster.run(cluster.node(2))
      cluster.run(cluster.node(3))
      cluster.deliverTo([1])
    }
    cluster.deliverTo([1])
    expect(leader.confState.voters).toEqual([1, 2, 3])
    cluster.take(leader)
    leader.apply()
    expect(leader.raw.role).toBe('follower')
    cluster.settle()
    expect(cluster.leaders.map(({ confState }) => confState.voters)).toEqual([[2, 3]])
  })
})

describe('a candidate that is removed', () => {
  test.each([MessageType.vote, MessageType.preVote])(
    'becomes a follower when a vote request shows that its removal is committed, and ignores later votes (type %i)',
    (type) => {
      const preVote = type === MessageType.preVote
      const conf = voters(1, 2, 3, 4, 5)
      const node = new Single({ preVote, checkQuorum: false, conf })
      const change = singleConfChange(remove, 1)
      const data = encodeConfChange(change)
      const entry = { index: 1, term: 1, type: EntryType.confChange, data }
      node.step(message(MessageType.append, 2, 1, { entries: [entry] }))
      node.raw.campaign()
      node.run()
      const term = node.raw.term + (preVote ? 1 : 0)
      const last = { index: 1, logTerm: 1, commit: 1, rejectHint: 1 }
      node.raw.step(message(type, 5, term, last))
      expect(node.raw.role).toBe('follower')
      node.raw.acknowledgeAppend(node.raw.ready().appendSequence)
      expect(node.raw.ready().committedEntries).toEqual([entry])
      expect(node.raw.applyConfChange(change).voters).toEqual([2, 3, 4, 5])
      node.raw.advance()
      const granted = preVote ? MessageType.preVoteResponse : MessageType.voteResponse
      node.step(...[2, 3, 4].map((from) => message(granted, from, term)))
      expect(node.raw.role).toBe('follower')
      expect(node.raw.campaign()).toBe('notPromotable')
    },
  )
})
