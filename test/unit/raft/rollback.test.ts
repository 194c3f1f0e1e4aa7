// The rules for rolled-back disks that random runs rarely depend on. The simulator's layers
// core-rollback and rollback cover the others.

import { LogTrust, MessageType, type RawNode } from '@quorumlite/raft'
import { expect, test } from 'vitest'
import { bytes, Cluster, voters } from './support/cluster.ts'
import { acknowledge, leading, peerOf, propose } from './support/leading.ts'
import { append, message } from './support/messages.ts'
import { Single } from './support/single.ts'

const ROLLED_BACK = { trust: LogTrust.rolledBack }

const stateOf = (raw: RawNode) => ({ ...raw.status(), trust: raw.trust })

/** Node 1 leads. Node 2 has lost an entry that all nodes know it had. */
function withRestoredFollower(conf = voters(1, 2, 3), probationTicks = 0): Cluster {
  const cluster = Cluster.of(conf, { probationTicks })
  cluster.elect(1)
  const image = cluster.node(2).copyDisk()
  cluster.propose(1, 'a')
  cluster.settle()
  beat(cluster)
  cluster.node(2).restoreDisk(image)
  cluster.node(2).restart()
  return cluster
}

function beat(cluster: Cluster, count = 1): void {
  for (let i = 0; i < count; i++) {
    cluster.tick(1)
    cluster.tick(2)
    cluster.settle()
  }
}

test('a restored follower catches up from the same leader (etcd #10166)', () => {
  const cluster = withRestoredFollower()
  beat(cluster, 2)
  expect(cluster.node(2).state).toEqual(cluster.node(1).state)
  expect(stateOf(cluster.node(2).raw)).toMatchObject({ trust: LogTrust.trusted, term: 1 })
})

test('a leader cannot commit or confirm a read with only a rolled-back follower', () => {
  // Nodes 2 and 3 may have elected another leader, which node 2 has forgotten.
  const cluster = withRestoredFollower()
  cluster.isolate(3)
  const index = cluster.propose(1, 'b')
  cluster.node(1).raw.readIndex(7)
  beat(cluster, 3)
  expect(stateOf(cluster.node(2).raw)).toMatchObject({
    trust: LogTrust.rolledBack,
    lastIndex: index,
  })
  expect(cluster.node(1).raw.commit).toBe(index - 1)
  expect(cluster.node(1).readStates).toEqual([])
  // Its log has passed its mark, so only the stored state shows the rollback.
  cluster.node(2).restart()
  expect(cluster.node(2).raw.trust).toBe(LogTrust.rolledBack)
})

test('a node is trusted again only when it has stored the read index', () => {
  const node = new Single({ log: [1], commit: 1, rollbackState: { marks: [], isRolledBack: true } })
  node.step(append(2, 1, [1, 1], [1], 2))
  const { context } = node.sentOf(MessageType.readIndex)[0]!
  node.step(message(MessageType.readIndexResponse, 2, 1, { context, index: 3 }))
  node.raw.step(append(2, 1, [2, 1], [1], 3))
  expect(node.raw.trust).toBe(LogTrust.rolledBack)
  node.run()
  expect(node.raw.trust).toBe(LogTrust.trusted)
})

test('a heartbeat does not commit other entries than the node had acknowledged', () => {
  const node = new Single({ log: [1, 1, 1], commit: 1 })
  node.step(message(MessageType.heartbeat, 2, 2, { index: 3, logTerm: 2, commit: 3, context: 1 }))
  expect(stateOf(node.raw)).toMatchObject({ commit: 1, trust: LogTrust.rolledBack })
})

test('the leader forgets the match again if a follower is restored twice', () => {
  const node = leading()
  node.step(message(MessageType.appendResponse, 2, 1, { ...ROLLED_BACK, index: 1 }))
  expect(peerOf(node, 2).match).toBe(1)
  node.step(
    message(MessageType.heartbeatResponse, 2, 1, { ...ROLLED_BACK, reject: true, index: 1 }),
  )
  expect(peerOf(node, 2).match).toBe(0)
})

test('a mark of a later term exposes a longer log, and restores the term', () => {
  const node = new Single({ log: [1, 1, 1] })
  const marks = [{ id: 1, index: 2, term: 4 }]
  node.step(message(MessageType.preVote, 2, 5, { index: 2, logTerm: 4, marks }))
  expect(stateOf(node.raw)).toMatchObject({ trust: LogTrust.rolledBack, term: 4 })
})

test('a probe tells the follower its mark', () => {
  const node = leading()
  node.raw.tick()
  node.raw.reportUnreachable(2)
  expect(propose(node, 'a')[0]).toMatchObject({ to: 2, marks: [{ id: 2, index: 1, term: 1 }] })
})

test('a vote stops counting when another voter shows that its sender was rolled back', () => {
  const node = new Single({ conf: voters(1, 2, 3, 4, 5), log: [1], preVote: false })
  const log = { index: 1, logTerm: 1 }
  node.raw.campaign()
  node.step(message(MessageType.voteResponse, 2, 2, log))
  const marks = [{ id: 2, index: 2, term: 1 }]
  node.step(message(MessageType.voteResponse, 3, 2, { ...log, marks }))
  expect(node.raw.role).toBe('candidate')
  node.step(message(MessageType.voteResponse, 4, 2, log))
  expect(node.raw.role).toBe('leader')
})

test('a learner can show a starting voter that it was rolled back', () => {
  const cluster = withRestoredFollower({ ...voters(1, 2, 3), learners: [4] }, 40)
  cluster.split([2, 4])
  cluster.node(4).raw.forgetLeader()
  cluster.node(2).raw.campaign()
  cluster.settle()
  expect(cluster.node(2).raw.trust).toBe(LogTrust.rolledBack)
})

test('probation does not delay a leadership transfer', () => {
  const node = new Single({ log: [1], probationTicks: 40 })
  node.step(message(MessageType.timeoutNow, 2, 1))
  node.step(message(MessageType.voteResponse, 2, 2))
  expect(node.raw.role).toBe('leader')
})

test('a leader that was resumed from old memory steps down, and its new entries are replaced', () => {
  const node = leading()
  node.raw.propose(bytes('after the resume'))
  acknowledge(node, 2, 1)
  const marks = [{ id: 1, index: 3, term: 1 }]
  node.step(message(MessageType.heartbeatResponse, 2, 1, { marks }))
  expect(node.raw.role).toBe('follower')
  node.step(append(2, 2, [1, 1], [1, 1, 2], 4))
  expect(node.applied[1]!.data).toEqual(bytes('2/1'))
})

test('a stored mark protects its entry, although the stored commit index is lower', () => {
  const rollbackState = { marks: [{ id: 1, index: 2, term: 1 }], isRolledBack: false }
  const node = new Single({ log: [1, 1], commit: 1, rollbackState })
  expect(node.raw.step(append(2, 2, [1, 1], [2]))).toBe('diverged')
})

test('probation begins again when a voter first becomes reachable, but not when it reconnects', () => {
  const { raw } = new Single({ probationTicks: 1 })
  const trustAfterConnecting = (peer: number): LogTrust => {
    raw.tick()
    raw.reportReachable(peer)
    return raw.trust
  }
  const { probation, trusted } = LogTrust
  expect([2, 2, 9, 3].map(trustAfterConnecting)).toEqual([probation, trusted, trusted, probation])
})

test.each([
  { silentTicks: 1, wasPaused: false, role: 'candidate' },
  { silentTicks: 21, wasPaused: false, role: 'preCandidate' },
  { silentTicks: 1, wasPaused: true, role: 'preCandidate' },
])(
  'a vote on probation counts only beside current marks: %o',
  ({ silentTicks, wasPaused, role }) => {
    const node = new Single({ log: [1] })
    if (wasPaused) node.raw.reportPause()
    node.step(
      message(MessageType.heartbeat, 3, 1, { context: 1, marks: [{ id: 2, index: 1, term: 1 }] }),
    )
    for (let i = 0; i < silentTicks; i++) node.raw.tick()
    node.raw.campaign()
    node.step(
      message(MessageType.preVoteResponse, 2, 2, {
        index: 1,
        logTerm: 1,
        trust: LogTrust.probation,
      }),
    )
    expect(node.raw.role).toBe(role)
  },
)
