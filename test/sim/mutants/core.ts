// Mutants in the `raft` package.

import { type Mutant, mutantsOf, mutantsOfTests } from './mutant.ts'

/** A candidate counts its votes a second time without rolled-back voters, which hides a miscount. */
const WITHOUT_TRUSTED_MAJORITY = [
  'raft/src/membership/tracker.ts',
  'trustedIndex(this.#conf, granted, isTrusted) > 0',
  'trustedIndex(this.#conf, granted, isTrusted) >= 0',
] as const

const SIMULATED = mutantsOf('core', {
  'entries of an older term are committed by counting replicas': [
    'raft/src/log/log.ts',
    'if (index > this.committed && this.matchTerm(index, term)) {',
    'if (index > this.committed && term >= 0) {',
  ],
  'a vote is granted without comparing logs': [
    'raft/src/roles/vote.ts',
    'mayVote && raft.log.isUpToDate(message.index, message.logTerm)',
    'mayVote',
  ],
  'logs are compared by index only': [
    'raft/src/log/log.ts',
    'return lastTerm > ownTerm || (lastTerm === ownTerm && lastIndex >= this.lastIndex())',
    'return lastTerm >= 0 && ownTerm >= 0 && lastIndex >= this.lastIndex()',
  ],
  'a node votes twice in a term': [
    'raft/src/roles/vote.ts',
    '(raft.vote === NO_NODE && raft.leader === NO_NODE) ||',
    'raft.leader === NO_NODE ||',
  ],
  'a vote is sent before it is durable': [
    'raft/src/roles/vote.ts',
    'raft.sendAfterAppend(MessageType.voteResponse, message.from)',
    'raft.send(MessageType.voteResponse, message.from)',
  ],
  'a candidate requests votes before its term is durable': [
    'raft/src/roles/candidate.ts',
    'raft.sendAfterAppend(MessageType.vote, id)',
    'raft.send(MessageType.vote, id)',
  ],
  'a follower commits entries beyond those of the append': [
    'raft/src/log/log.ts',
    'this.commitTo(Math.min(commit, index + entries.length))',
    'this.commitTo(Math.min(commit, this.lastIndex()))',
  ],
  'an append is accepted without checking the previous entry': [
    'raft/src/log/log.ts',
    'if (!this.matchTerm(index, term)) {\n      return',
    'if (index > this.lastIndex()) {\n      return',
  ],
  'a delayed append truncates the log': [
    'raft/src/log/log.ts',
    'const conflict = this.#findConflict(entries)',
    'const conflict = entries.length > 0 ? index + 1 : this.#findConflict(entries)',
  ],
  'two configuration changes are in flight': [
    'raft/src/roles/leader.ts',
    'raft.pendingConfIndex > raft.log.applied || !raft.hasCommittedInTerm()',
    '!raft.hasCommittedInTerm()',
  ],
  'a leader changes the configuration before committing in its term': [
    'raft/src/roles/leader.ts',
    'raft.pendingConfIndex > raft.log.applied || !raft.hasCommittedInTerm()',
    'false',
  ],
  'entries are committed without the outgoing majority': [
    'raft/src/membership/quorum.ts',
    'return Math.min(incoming, outgoing)',
    'return outgoing === 0 ? incoming : incoming',
  ],
  'a leader is elected without the outgoing majority': [
    [
      'raft/src/membership/quorum.ts',
      'if (incoming === outgoing) {',
      'if (outgoing !== undefined) {',
    ],
    WITHOUT_TRUSTED_MAJORITY,
  ],
  'half of the votes are a majority': [
    [
      'raft/src/membership/quorum.ts',
      'const needed = Math.floor(voters.length / 2) + 1',
      'const needed = Math.ceil(voters.length / 2)',
    ],
    WITHOUT_TRUSTED_MAJORITY,
  ],
  'half of the replicas are a majority': [
    'raft/src/membership/quorum.ts',
    'sorted[Math.floor(count / 2)]!',
    'sorted[Math.floor((count - 1) / 2)]!',
  ],
  'a minority of replicas commits an entry': [
    'raft/src/membership/quorum.ts',
    'sorted[Math.floor(count / 2)]!',
    'sorted[Math.max(0, Math.floor(count / 2) - 1)]!',
  ],
  'an append is acknowledged before it is durable': [
    'raft/src/roles/follower.ts',
    'const response = raft.sendAfterAppend(MessageType.appendResponse, message.from)\n  response.index = index',
    'const response = raft.send(MessageType.appendResponse, message.from)\n  response.index = index',
  ],
  'the leader counts itself before its write is durable': [
    'raft/src/roles/leader.ts',
    'raft.log.append(entries)\n  raft.appendsDue = true',
    'raft.log.append(entries)\n  raft.tracker.get(raft.id)?.maybeUpdate(raft.log.lastIndex())\n  raft.appendsDue = true',
  ],
  'a late disk acknowledgement counts for newer entries': [
    'raft/src/append-queue.ts',
    'raft.log.unstable.stableTo(append.lastIndex, append.lastTerm)',
    'raft.log.unstable.stableTo(raft.log.lastIndex(), raft.log.lastTerm())',
  ],
  'entries are applied before they are durable': [
    'raft/src/log/log.ts',
    'return Math.min(committed, this.unstable.offset - 1)',
    'return committed',
  ],
  'a leader serves reads before committing in its term': [
    'raft/src/roles/leader.ts',
    'if (!raft.reads.hasWaiting || !raft.hasCommittedInTerm()) {',
    'if (!raft.reads.hasWaiting) {',
  ],
  'a leader confirms reads without a quorum': [
    'raft/src/roles/leader.ts',
    'raft.reads.confirm(raft.tracker.confirmedRound())',
    'raft.reads.confirm(raft.reads.round)',
  ],
  'a heartbeat round confirms reads of the next round': [
    'raft/src/read-index.ts',
    'this.#batches[confirmed]!.round <= round)',
    'this.#batches[confirmed]!.round <= round + 1)',
  ],
  'a response confirms reads that were requested later': [
    'raft/src/read-index.ts',
    'this.#sent.splice(0, at + 1).flat()',
    'at < 0 ? [] : this.#sent.splice(0).flat()',
  ],
  'heartbeats commit entries that the follower may not have': [
    'raft/src/roles/leader.ts',
    'message.commit = Math.min(progress.match, raft.log.committed)',
    'message.commit = raft.log.committed',
  ],
  'a new leader keeps match indexes of an earlier term': [
    'raft/src/membership/progress.ts',
    "this.#enter('probe')\n    this.match = 0\n",
    "this.#enter('probe')\n",
  ],
  'messages of older terms are processed': [
    'raft/src/roles/step.ts',
    'if (message.term < raft.term) {',
    'if (message.term < 0) {',
  ],
  'a higher term is ignored': [
    'raft/src/roles/step.ts',
    'if (bindsToTerm(message)) {',
    'if (bindsToTerm(message) && isFromLeader(message)) {',
  ],
  'a demoted leader with a slow disk never steps down': [
    'raft/src/roles/reconfigure.ts',
    '  stepDownIfKnown(raft)\n}',
    '}',
  ],
  'a joint configuration is never left': [
    'raft/src/roles/leader.ts',
    'conf.autoLeave &&\n    isJoint(conf) &&',
    'conf.autoLeave &&\n    !isJoint(conf) &&',
  ],
  'an installed snapshot does not change the configuration': [
    'raft/src/roles/follower.ts',
    '  raft.tracker.configure(conf, log.lastIndex() + 1, raft.ticks)\n',
    '',
  ],
  'a crash loses a committed configuration change': [
    'raft/src/append-queue.ts',
    'raft.log.committedConfChange > this.#hardState.commit',
    'raft.log.committedConfChange < 0',
  ],
  'a node with an empty log gets no snapshot': [
    'raft/src/roles/replicate-and-commit.ts',
    "if (progress.match > 0 || progress.state === 'snapshot') {",
    "if (progress.match >= 0 || progress.state === 'snapshot') {",
  ],
  'a candidate with an old log delays the elections of others': [
    'raft/src/roles/step.ts',
    'raft.electionElapsed = electionElapsed',
    'raft.electionElapsed = Math.min(electionElapsed, 0)',
  ],
  // Both places are changed: the response to a heartbeat triggers the next probe, too.
  'the leader does not react to a rejected append': [
    [
      'raft/src/roles/replicate-and-commit.ts',
      '  sendAppend(raft, progress, true)\n  return',
      '  return',
    ],
    [
      'raft/src/roles/replicate-and-commit.ts',
      '    sendAppend(raft, progress, true)\n  }\n}\n\n/** The leader',
      '  }\n}\n\n/** The leader',
    ],
  ],
})

export const CORE_MUTANTS: readonly Mutant[] = [
  ...SIMULATED,
  ...mutantsOfTests('test/unit/raft/snapshot.test.ts', {
    'is applied to the previous configuration until': {
      'a configuration change from before a snapshot is applied after it': [
        'raft/src/roles/reconfigure.ts',
        'if (raft.log.unstable.snapshot !== undefined) {',
        'if (raft.log.unstable.snapshot !== undefined && raft.id === 0) {',
      ],
    },
  }),
]
