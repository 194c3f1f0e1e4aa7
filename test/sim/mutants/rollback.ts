import { mutantsOf, mutantsOfTests, type Mutant } from './mutant.ts'

const ROLLBACK = 'raft/src/roles/rollback.ts'
const CANDIDATE = 'raft/src/roles/candidate.ts'
const FOLLOWER = 'raft/src/roles/follower.ts'
const RAW_NODE = 'raft/src/raw-node.ts'
const HISTORY_CHECK = 'node/src/replica/raft/history-check.ts'
const OPEN_REPLICA = 'node/src/replica/wiring/open-replica.ts'

export const ROLLBACK_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('core-rollback', {
    'the vote of a rolled-back node counts': [
      CANDIDATE,
      'isBelowMark ? LogTrust.rolledBack : trust',
      'isBelowMark || trust > 0 ? LogTrust.trusted : trust',
    ],
    'a rolled-back candidate counts its own vote': [
      CANDIDATE,
      '() => raft.voteTrust()',
      '() => LogTrust.trusted',
    ],
    'a high-water mark covers uncommitted entries': [
      ROLLBACK,
      'Math.min(match, log.committed)',
      'match',
    ],
    'a high-water mark covers entries that the member lacks': [
      ROLLBACK,
      'Math.min(match, log.committed)',
      'match > 0 ? log.committed : 0',
    ],
  }),
  ...mutantsOf('rollback', {
    'high-water marks are not stored': [OPEN_REPLICA, 'core.rollbacks.tick()', ''],
    'a unanimous election does not count untrusted votes': [
      'raft/src/membership/quorum.ts',
      'Math.max(ofTrusted, ofAll)',
      'Math.max(ofTrusted, voters.length > 1 ? 0 : ofAll)',
    ],
    'a divergence is not reported': [
      'node/src/replica/wiring/replica-components.ts',
      'if (member) await options.storeConflict',
      'if (member?.spare) await options.storeConflict',
    ],
  }),
  ...mutantsOf('rollback-control', {
    'probation never ends without a leader': [
      ROLLBACK,
      'raft.ticks >= raft.startup.probationEndTick',
      'raft.ticks < 0',
    ],
  }),
  ...mutantsOfTests('test/unit/raft/rollback.test.ts', {
    'a restored follower catches up from the same leader': {
      'the leader keeps the match of a rolled-back follower': [
        ROLLBACK,
        'progress.forgetMatch(raft.log.lastIndex() + 1)',
        '',
      ],
    },
    'a leader cannot commit or confirm a read with only a rolled-back follower': {
      'a rolled-back follower counts towards a quorum': [
        'raft/src/membership/tracker.ts',
        'return progress.isRolledBack',
        'return false',
      ],
      'a restart forgets a rollback': [RAW_NODE, 'if (isRolledBack) {', 'if (false) {'],
    },
    'a node is trusted again only when it has stored the read index': {
      'a node is trusted before its entries are durable': [
        ROLLBACK,
        'Math.min(log.committed, log.stableIndex())',
        'log.committed',
      ],
    },
    'a heartbeat does not commit other entries': {
      'a heartbeat checks only the length of the log': [
        FOLLOWER,
        '!log.matchTerm(message.index, message.logTerm)',
        'message.index > log.lastIndex()',
      ],
    },
    'the leader forgets the match again': {
      'a second rollback goes unnoticed': [ROLLBACK, 'if (lacksMatch || (', 'if (('],
    },
    'a mark of a later term exposes a longer log': {
      'marks are compared by index only': [
        'raft/src/high-water-marks.ts',
        'mark.term > term || (mark.term === term && mark.index > index)',
        'mark.index > index',
      ],
      'a rolled-back node stays in its old term': [ROLLBACK, 'mark.term > raft.term', 'false'],
    },
    'a probe tells the follower its mark': {
      'a probe has no mark': [
        'raft/src/roles/replicate-and-commit.ts',
        'message.marks = raft.marks.of([progress])',
        '',
      ],
    },
    'a vote stops counting': {
      'a candidate believes a voter that is below its mark': [
        CANDIDATE,
        'isBelowMark ? LogTrust.rolledBack : ',
        '',
      ],
    },
    'a learner can show a starting voter': {
      'learners are not asked after startup': [CANDIDATE, ' || asksLearners', ''],
    },
    'a vote on probation counts': {
      'probation delays a failover': [
        'raft/src/membership/tracker.ts',
        '? hasWitness :',
        '? false :',
      ],
      'old marks waive the probation': ['raft/src/raft.ts', 'isRecent && ', ''],
      'a frozen node waives the probation': [
        RAW_NODE,
        'this.#raft.resumedTick = this.#raft.ticks',
        '',
      ],
    },
    'probation begins again': {
      'a voter that starts late gets no time to campaign': [
        RAW_NODE,
        'restartProbation(this.#raft, peer)',
        '',
      ],
    },
    'probation does not delay a leadership transfer': {
      'the target of a transfer stays on probation': [FOLLOWER, 'endProbation(raft)', ''],
    },
    'a leader that was resumed from old memory': {
      'a rolled-back leader keeps leading': [ROLLBACK, "raft.role === 'leader'", 'false'],
      'a rolled-back node keeps its uncommitted entries': [
        ROLLBACK,
        'raft.log.distrustUncommitted()',
        '',
      ],
    },
    'a stored mark protects its entry': {
      'stored marks do not raise the commit index': [
        RAW_NODE,
        'raft.log.maybeCommit(index, term)',
        '',
      ],
    },
  }),
  ...mutantsOfTests('test/unit/node/raft/rollback-recorder.test.ts', {
    'a detected rollback is durable before the next write': {
      'the log is written before the rollback is stored': [
        'node/src/replica/raft/rollback-recorder.ts',
        'this.flush().then(write)',
        'write()',
      ],
    },
  }),
  ...mutantsOfTests('test/integration/recovery/restored-disks.test.ts', {
    'start together': {
      'there is no probation after startup': [
        'node/src/replica/wiring/replica-core.ts',
        'PROBATION_TIMEOUTS = 4',
        'PROBATION_TIMEOUTS = 0',
      ],
    },
    'a node that returns too late keeps its writes': {
      'a term that begins below the commit index is accepted': [
        'wire/src/messages/log-history.ts',
        'index <= knownIndex',
        'index < latest.index',
      ],
    },
    'an idle cluster that has reused a term': {
      'a member may have more of a term than its leader': [
        HISTORY_CHECK,
        'this.#leads && isSameStart',
        'false',
      ],
    },
    'status reports a divergence until the node': {
      'a divergence is forgotten at a restart': [
        'node/src/formation/conflicting-nodes.ts',
        'storage.identity!.rivals ?? []',
        '[]',
      ],
    },
  }),
  ...mutantsOfTests('test/unit/node/raft/history-check.test.ts', {
    'entries that are committed but not applied': {
      'only applied entries are compared': [
        'node/src/replica/raft/committed-history.ts',
        'index < commit',
        'false',
      ],
    },
    'a member is told of a divergence only when': {
      'a divergence is announced before it is stored': [
        HISTORY_CHECK,
        "link.state !== 'diverged'",
        "link.state === 'agreed'",
      ],
    },
    'a single voter gives way': {
      'a single voter stops the members of a cluster': [
        HISTORY_CHECK,
        'hasOneVoter !== (ledVoters === 1)',
        'false',
      ],
    },
  }),
  ...mutantsOfTests('test/unit/node/snapshot/snapshot-receiver.test.ts', {
    'a snapshot of a diverged history': {
      'a snapshot of a diverged history is installed': [
        'node/src/replica/snapshot/snapshot-receiver.ts',
        'await this.#checkHistory(staging, begin, offer.from)',
        '',
      ],
    },
  }),
  ...mutantsOfTests('test/unit/wire/log-history.test.ts', {
    'two histories have diverged if a term': {
      'a term without a time matches any other': [
        'wire/src/messages/log-history.ts',
        ' && mayBeAhead',
        '',
      ],
    },
  }),
  ...mutantsOfTests('test/integration/writes/vm-snapshots.test.ts', {
    'whose machines were all restored': {
      'a client keeps its term when a node restarts': [
        'client/src/connections/cluster-topology.ts',
        ' || hasRestarted',
        '',
      ],
      'a read replica ignores that the log has become shorter': [
        'quorumlite/src/read-replica/leader-probe.ts',
        'if (previous && position)',
        'if (false)',
      ],
    },
  }),
  ...mutantsOfTests('test/unit/node/quarantined-copies.test.ts', {
    'a diverged copy': {
      'the diverged data of an expired member is deleted': [
        'node/src/lifecycle/data-directory.ts',
        'if (history && hasDiverged',
        'if (false && hasDiverged',
      ],
    },
  }),
]
