// Mutants in node, SQL worker, storage and client. Each one breaks a rule in the README of its package.

import { type Mutant, mutantsOf, mutantsOfTests } from './mutant.ts'

const WRITES = 'node/src/replica/writes/write-service.ts'
const RUNNER = 'node/src/replica/writes/write-runner.ts'
const PROPOSER = 'node/src/replica/writes/commit-proposer.ts'
const IF_COMPLETED =
  "if (state.sessions.lookup(session, sequenceNumber).kind === 'completed') pending.complete(write)"
const STATE = 'node/src/replica/state-machine/state-machine.ts'
const SPECULATION = 'sql/src/writer/speculative-commits.ts'
const EXECUTOR = 'sql/src/writer/database-writer.ts'
const CHECKPOINTER = 'node/src/replica/checkpoint/checkpointer.ts'

/** The state machine rejects a commit whose request is completed already. */
const APPLY_UNSETTLED =
  'const isOne = others.length === 0 && commit.count === 0\n    const reason = isOne ? this.#whyNotNew(commit.request) : this.#whyNotAllNew(commit, others)\n    if (reason) return reject(reason)\n    const { commitId } = commit'

const SIMULATED = mutantsOf('full', {
  'votes and acknowledgements are sent before the write is durable': [
    'node/src/replica/raft/ready-loop.ts',
    'if (ready.appendSequence > 0) this.#persist(ready, handlers)',
    'this.#send(ready.messagesAfterAppend, handlers)\n    if (ready.appendSequence > 0) this.#persist(ready, handlers)',
  ],
  'writes to LevelDB are not synced': [
    'storage/src/write-sequencer.ts',
    'const SYNCED = { sync: true }',
    'const SYNCED = { sync: false }',
  ],
  'log segments are deleted while they are needed': [
    'storage/src/replica-storage.ts',
    'Math.min(journal.lastSegment, needed)',
    'Math.max(journal.lastSegment, Math.min(needed, 0))',
  ],
  'a duplicate of a request in flight is executed again': [
    WRITES,
    'if (pending.join(request, respond)) {',
    'if (false) {',
  ],
  'checkpoints and snapshots contain no sessions': [
    STATE,
    'sessions: this.sessions.encode(),',
    'sessions: [],',
  ],
  'a completed request is executed again': [
    [WRITES, 'if (pending.respondFromLog(request, respond)) return false\n', ''],
    [WRITES, `${IF_COMPLETED}\n    else if`, 'if'],
    [STATE, APPLY_UNSETTLED, 'const { commitId } = commit'],
  ],
  'only one of the requests that share a transaction is recorded': [
    STATE,
    'for (const answer of others) this.#record(entry, answer)\n',
    '',
  ],
  'only one of several coalesced writes is recorded': [
    'node/src/replica/state-machine/session-table.ts',
    'number < first + count; number++) {\n      this.#store(session, number, result)',
    'number <= first; number++) {\n      this.#store(session, number, result)',
  ],
  'a linearizable read does not wait for its read index': [
    'node/src/replica/reads/read-consistency.ts',
    'this.#whenPublished(index, deadlineMs, scheduleRun, fail)',
    'this.#whenPublished(0, deadlineMs, scheduleRun, fail)',
  ],
  'a leader serves linearizable reads without a quorum': [
    'node/src/replica/reads/read-index-batcher.ts',
    "if (this.#raft.readIndex(context) !== 'accepted') return",
    "if (this.#raft.role === 'leader') {\n      for (const { run } of this.#waiting.splice(0)) run(0)\n      return\n    }\n    if (this.#raft.readIndex(context) !== 'accepted') return",
  ],
  'a follower serves linearizable reads without asking the leader': [
    'node/src/replica/reads/read-index-batcher.ts',
    "if (this.#raft.readIndex(context) !== 'accepted') return",
    "if (this.#raft.role === 'follower') {\n      for (const { run } of this.#waiting.splice(0)) run(0)\n      return\n    }\n    if (this.#raft.readIndex(context) !== 'accepted') return",
  ],
  'a session read does not wait for its position': [
    'node/src/replica/reads/read-consistency.ts',
    'published.whenPublished(index, run, {',
    'published.whenPublished(0, run, {',
  ],
  'a write is acknowledged before it is committed': [
    PROPOSER,
    'if (!epochs.isCurrent(execution)) return writes.forEach(retry)\n',
    `if (!epochs.isCurrent(execution)) return writes.forEach(retry)
    const [first] = writes
    const { appliedIndex } = this.#options.state
    for (const { respond } of first!.waiters.splice(0))
      respond({ kind: 'recorded', index: appliedIndex, result: executed.result })
`,
  ],
  'a failed write is answered before the commits that it read are published': [
    PROPOSER,
    'if (!epochs.isCurrent(execution)) return writes.forEach(retry)\n',
    `if (!epochs.isCurrent(execution)) return writes.forEach(retry)
    const [first] = writes
    const { appliedIndex } = this.#options.state
    if (speculation === 0)
      for (const { respond } of first!.waiters.splice(0))
        respond({ kind: 'recorded', index: appliedIndex, result: executed.result })
`,
  ],
  'a leader accepts writes before it has applied an entry of its term': [
    [
      'node/src/replica/leadership/leader-activation.ts',
      "const isReady = role === 'leader' && this.#state.appliedTerm === term",
      "const isReady = role === 'leader'",
    ],
    [
      'node/src/replica/apply/applier.ts',
      '    leader.endIfLost()\n    let membersChanged = false\n',
      '    leader.endIfLost()\n    leader.activate()\n    let membersChanged = false\n',
    ],
    [WRITES, "    assert(state.appliedTerm === term, 'an entry of the term is applied')\n", ''],
    [STATE, APPLY_UNSETTLED, 'const { commitId } = commit'],
  ],
  'speculative commits are kept after a leader steps down': [
    WRITES,
    "      sql.send({ kind: 'setLeadership', term: 0, epochs: epochs.all() })\n",
    '',
  ],
  'proposals of an earlier term are appended and their base is not checked': [
    [
      'node/src/replica/raft/proposals.ts',
      '  clear(): void {\n    this.#clearQueue()\n',
      '  clear(): void {\n',
    ],
    [STATE, "if (commit.term !== entry.term) return reject('termMismatch')\n", ''],
    [STATE, "if (commit.baseSequence !== database.sequence) return reject('baseMismatch')\n", ''],
  ],
  'a request that waited for leader activation is not looked up again': [
    [WRITES, IF_COMPLETED, IF_COMPLETED.replace('completed', 'belowWatermark')],
    [STATE, APPLY_UNSETTLED, 'const { commitId } = commit'],
  ],
  'the outcome notExecuted is not recorded': [
    [RUNNER, '  failureToError,\n', '  encodeRecordedResult,\n  failureToError,\n'],
    [
      RUNNER,
      '      default:\n        return this.#changeMetadata(',
      `      case 'outcome': {
        const { pending, state } = this.#options
        const waiters = write.waiters.splice(0)
        pending.fail(write, streamClosed())
        const result = encodeRecordedResult({ kind: 'notExecuted' })
        for (const { respond } of waiters)
          respond({ kind: 'recorded', index: state.appliedIndex, result })
        return
      }
      default:
        return this.#changeMetadata(`,
    ],
  ],
  'a checkpoint omits the pages of some databases': [
    CHECKPOINTER,
    'writer.keepOnly(ids)',
    'writer.keepOnly(new Set([...ids].filter((database) => database !== 2)))',
  ],
  'a checkpoint is taken inside a fragmented commit': [
    'node/src/replica/checkpoint/checkpointer.ts',
    ' || !state.isAtCommitBoundary) return',
    ') return',
  ],
  'an installed snapshot does not replace the state machine': [
    'node/src/replica/snapshot/snapshot-installer.ts',
    '    state.restore(encoded)\n',
    '',
  ],
  'speculative commits are published immediately': [
    [
      SPECULATION,
      '    this.#bytes += bytes\n',
      '    this.#bytes += bytes\n    this.#store.publish(1)\n',
    ],
    [
      SPECULATION,
      '    this.#bytes -= lowest.bytes\n    this.#store.publish(1)\n',
      '    this.#bytes -= lowest.bytes\n',
    ],
  ],
  'one commit publishes all speculative commits': [
    [
      SPECULATION,
      '    this.#bytes -= lowest.bytes\n    this.#store.publish(1)\n',
      '    this.#bytes -= lowest.bytes\n    const { speculativeCount } = this.#store.info()\n    if (speculativeCount > 0) this.#store.publish(speculativeCount)\n',
    ],
  ],
  'readers see speculative commits': [
    'sql/src/reader/connection-pool.ts',
    "this.store.connect({ view: 'committed', profile: 'reader' })",
    "this.store.connect({ view: 'speculative', profile: 'reader' })",
  ],
  'speculative commits are not aborted': [EXECUTOR, '    this.store.abort()\n', ''],
  'a transaction begins before earlier commits are published': [
    EXECUTOR,
    "task.kind === 'execute' || (task.kind === 'turn'",
    "task.kind === 'execute' || task.kind === 'begin' || (task.kind === 'turn'",
  ],
  'a write thread starts before earlier commits are published': [
    EXECUTOR,
    'lock.isWanted && !this.isSpeculative',
    'lock.isWanted',
  ],
  'other writes run while a long write has the lock': [
    EXECUTOR,
    'if (isFull || this.holder || this.long?.lock.stopsWriter)',
    'if (isFull || this.holder)',
  ],
  'connections stay open after the pages that they read are aborted': [
    'sqlite/src/page-store/wasm-page-store.ts',
    "if (connection.sawAbortedVersion) connection.close('aborted')",
    "if (connection.closed) connection.close('aborted')",
  ],
  'a sequence number below the low watermark is executed again': [
    'node/src/replica/state-machine/session-table.ts',
    'if (number < session.lowWatermark) return BELOW_WATERMARK\n',
    '',
  ],
  'sessions expire by the wall clock': [
    PROPOSER,
    'Math.floor(this.#clock.nowMs() - this.#startedAtMs)',
    'Math.floor(this.#clock.wallMs() - this.#startedAtMs)',
  ],
  'the driver acknowledges results that it has not received': [
    'client/src/writes/write-sessions.ts',
    'return this.#lowWatermark\n',
    'return this.#nextNumber\n',
  ],
  'the driver retries a write with a new sequence number': [
    'client/src/writes/write-sessions.ts',
    'return { session: this.#session.id, sequenceNumber: this.number, lowWatermark, fingerprints }',
    'return { session: this.#session.id, sequenceNumber: this.#session.acquire(), lowWatermark: lowWatermark * 0, fingerprints }',
  ],
  'a checkpoint pairs its state with pages of a later log position': [
    CHECKPOINTER,
    "pinned: sql.request({ kind: 'pinDatabases', pin }, 'pinned'),\n",
    "pinned: new Promise<void>((resolve) => void this.#options.clock.setTimer(1, resolve))\n        .then(() => sql.request({ kind: 'pinDatabases', pin }, 'pinned')),\n",
  ],
  'a log record is not shortened by a conflict inside it': [
    'storage/src/log/durable-log.ts',
    'readEntries(bytes, location.lastIndex)',
    'readEntries(bytes, Infinity)',
  ],
  'log records after a conflict are kept': [
    'storage/src/log/log-replay.ts',
    'while ((this.#records.at(-1)',
    'if ((this.#records.at(-1)',
  ],
  'a vote is not stored': [
    'storage/src/log/log-append.ts',
    'hardState: { ...hardState, commit },',
    'hardState: { ...hardState, vote: 0, commit },',
  ],
  'a failed sync is treated as success': [
    'storage/src/write-sequencer.ts',
    '      job.reject(this.fail(error))\n      return\n    }\n    assert(number',
    '    }\n    assert(number',
  ],
  'a failed sync of the journal is treated as success': [
    'storage/src/journal/journal.ts',
    'await writer.write(bytes)\n',
    'await writer.write(bytes).catch(() => undefined)\n',
  ],
  'a log that conflicts with the installed snapshot is kept': [
    'storage/src/replica-storage.ts',
    'const keepsLog = index <= this.lastIndex() && this.term(index) === term\n',
    'const keepsLog = index <= this.lastIndex()\n',
  ],
  'ids of dropped databases are reused': [
    'node/src/replica/state-machine/database-catalog.ts',
    'const database = { ...content, id: this.#nextId++, sequence: 0 }',
    'const id = Math.max(0, ...this.#byId.keys()) + 1\n    this.#nextId = Math.max(this.#nextId, id + 1)\n    const database = { ...content, id, sequence: 0 }',
  ],
  'a power failure loses a committed removal': [
    'node/src/replica/raft/ready-loop.ts',
    'const append = { entries, hardState, mustSync }',
    'const append = { entries, hardState, mustSync: mustSync && false }',
  ],
  'connections of unknown members are refused': [
    'node/src/replica/raft/peer-network.ts',
    'if (remote.nodeId > 0 && this.#members.isRemoved(remote.nodeId)) {',
    'if (remote.nodeId > 0 && !this.#members.get(remote.nodeId)) {',
  ],
  'a database copy is taken later than its log entry': [
    'node/src/replica/apply/page-applier.ts',
    "case 'copied':\n        queue.push(result)\n",
    "case 'copied':\n        queueMicrotask(() => queue.push(result))\n",
  ],
  'no snapshot is sent while a fragmented commit is incomplete': [
    'node/src/replica/snapshot/snapshot-exchange.ts',
    '        isTimedOut = true\n        resolve()\n',
    '        isTimedOut = false\n',
  ],
  'a read-only BEGIN has no timeout': [
    'client/src/transactions/begin-requests.ts',
    'if (readOnly) return reads.tryNodes(',
    'if (readOnly) deadline[Symbol.dispose]()\n    if (readOnly) return reads.tryNodes(',
  ],
  'an unresponsive node blocks reads that any node may answer': [
    'client/src/connections/connection-pool.ts',
    'return await attempt.race(this.connect(target))',
    'return await this.connect(target)',
  ],
})

export const FULL_MUTANTS: readonly Mutant[] = [
  ...SIMULATED,
  ...mutantsOfTests('test/unit/node/writes/write-service.test.ts', {
    'of an aborted epoch is executed again': {
      'a write of an earlier writer epoch is proposed': [
        PROPOSER,
        'if (!epochs.isCurrent(execution)) return writes.forEach(retry)\n',
        '',
      ],
    },
  }),
  ...mutantsOfTests('test/unit/storage/tampering.test.ts', {
    'a flipped bit in any': {
      'row checksums are not verified': [
        'storage/src/rows/checksummed-row.ts',
        'if (crc32(bytes.subarray(FORMAT_OFFSET), crc32(key)) !== checksum) {',
        'if (crc32(bytes.subarray(FORMAT_OFFSET), crc32(key)) < 0) {',
      ],
    },
  }),
]
