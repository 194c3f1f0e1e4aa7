// Mutants in read leases: one for each condition whose absence lets a read be stale. The numbers
// are those of the rules in packages/core/node/README.md.
//
// Two conditions have no bug, because the index of a grant covers them too: that a snapshot raises
// all indexes, and that a former leader sends no grant.

import { type Mutant, mutantsOf, mutantsOfTests } from './mutant.ts'

const CEILING = 'raft/src/roles/commit-ceiling.ts'
const GRANTOR = 'node/src/replica/leases/lease-grantor.ts'
const HOLDER = 'node/src/replica/leases/lease-holder.ts'
const LEASES = 'node/src/replica/leases/read-leases.ts'
const READER = 'node/src/host/calling-thread-reader.ts'
const REGISTRY = 'node/src/replica/leases/lease-registry.ts'
const REQUIRED = 'node/src/replica/leases/required-indexes.ts'
const SHARED = 'node/src/replica/leases/shared-lease.ts'

const REGISTER = 'if (from !== raft.id) registry.register(from, request)'
const GRANT = "send(from, { kind: 'grant', value: { request, index } })"
const IS_VALID = 'nowMs < this.#load(END) && wallMs < this.#load(WALL_END)'
const HAS_PASSED = 'clock.nowMs() >= ms || clock.wallMs() >= wallMs'
const IS_OUTDATED = 'term !== this.#term || hasConfChangeInLog'
const IS_KEPT = 'request < first || request > last'
const CHECK_LEASE = 'return this.#hasLease(nowMs) && ('
const RUN = 'const run = (): LocalAnswer'

export const LEASE_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('leases', {
    '1: a grant counts for the latest request': [
      HOLDER,
      'this.#requests.get(request)',
      'this.#requests.get(this.#nextRequest - 1)',
    ],
    '1: the host thread ignores the wall clock': [
      SHARED,
      IS_VALID,
      'nowMs < this.#load(END) && wallMs > 0',
    ],
    '1: the replica ignores the wall clock': [
      HOLDER,
      HAS_PASSED,
      'clock.nowMs() >= ms || wallMs < 0',
    ],
    '2: a request is registered after its index is taken': [
      [GRANTOR, REGISTER, ''],
      [GRANTOR, GRANT, `${REGISTER}\n${GRANT}`],
    ],
    '2: a registration lasts no longer than the lease': [
      REGISTRY,
      'endMs: this.#clock.nowMs() + LEASE_GUARD_MS',
      'endMs: this.#clock.nowMs() + 250',
    ],
    '2: a lease is granted without a round of heartbeats': [
      GRANTOR,
      'readIndexes.enqueue(onConfirmed, () => this.#endRequest())',
      'if (readIndexes) onConfirmed(raft.commit)',
    ],
    '2: a lease is granted before a commit in the term': [
      [GRANTOR, '!raft.hasCommittedInTerm || ', ''],
      [HOLDER, 'if (!raft.hasCommittedInTerm) return', ''],
      [
        'raft/src/roles/leader.ts',
        '!raft.reads.hasWaiting || !raft.hasCommittedInTerm()',
        '!raft.reads.hasWaiting',
      ],
    ],
    '2: a lease is granted during a change of members': [
      GRANTOR,
      'raft.hasConfChangeInLog || ',
      '',
    ],
    '2: a lease is granted to a removed node': [
      GRANTOR,
      'if (match === undefined) return false',
      'if (match === undefined) return true',
    ],
    '2: a leader that has removed itself gets a lease': [
      GRANTOR,
      'if (match === undefined) return false',
      'if (match === undefined) return nodeId === raft.id',
    ],
    '3: the leader commits without a holder': [
      CEILING,
      'Math.min(ceiling, match)',
      'Math.max(ceiling, match)',
    ],
    '4: a follower acknowledges entries without noting them': [
      LEASES,
      'this.holder.noteEntries(index)',
      'this.holder.noteEntries(index * 0)',
    ],
    '4: the leader commits entries without noting them': [
      LEASES,
      'this.holder.noteEntries(this.#options.raft.commit)',
      '',
    ],
    '4: a commit does not raise the index of its database': [
      REQUIRED,
      'this.#raise(FIRST_DATABASE + (database % DATABASE_SLOTS), index)',
      '',
    ],
    '4: a commit does not raise the indexes of its tables': [
      REQUIRED,
      'this.#raise(tableSlot(database, table), index)',
      'void table',
    ],
    '4: the names of tables are case-sensitive': [REQUIRED, ' | 0x20', ''],
    '4: a commit without tables does not raise the index of the schema': [
      REQUIRED,
      'return this.#raise(FIRST_SCHEMA + (database % DATABASE_SLOTS), index)',
      'return',
    ],
    '4: a group commit raises nothing': [
      REQUIRED,
      'this.#raiseForCommit(body.value.commit, index)',
      'return',
    ],
    '4: an adopted draft keeps the tables of queries': [
      REQUIRED,
      "'adoptDraft') this.raiseAll(index)",
      "'adoptDraft') this.raiseCommon(index)",
    ],
    '4: other entries do not raise the common index': [
      REQUIRED,
      '!body || !INVISIBLE_KINDS.has(body.kind)',
      '!body && INVISIBLE_KINDS.size > 0',
    ],
    '4: an entry does not raise the index of the node': [
      REQUIRED,
      'payload?.body\n    this.#raise(NODE, index)',
      'payload?.body',
    ],
    '5: a lease begins without the end of the log': [
      HOLDER,
      'setAll(Math.max(index, this.#notedIndex, this.#confirmedIndex))',
      'setAll(index)',
    ],
    '6: a query does not check the lease': [READER, CHECK_LEASE, 'return nowMs > -Infinity && ('],
    '6: a query ignores the common index': [
      READER,
      'const { common } = required',
      'const common = 0',
    ],
    '6: a query uses its tables although the schema is changing': [
      READER,
      'if (schema > publishedIndex) return Math.max(ofDatabase, schema)',
      '',
    ],
    '6: a query that has waited in vain runs anyway': [
      READER,
      "if (nowMs >= endMs) return 'node_behind'",
      'if (nowMs >= endMs) return work()',
    ],
    '7: a lease outlasts its term': [HOLDER, IS_OUTDATED, 'this.#term < 0 || hasConfChangeInLog'],
    '7: a lease outlasts a change of members': [
      HOLDER,
      IS_OUTDATED,
      'term !== this.#term || (hasConfChangeInLog && term < 0)',
    ],
    '7: requests outlast a dropped lease': [HOLDER, 'this.#requests.clear()', ''],
    '8: a returned lease is still used': [
      HOLDER,
      'giveBack(leader: number): void {\n    this.#drop()',
      'giveBack(leader: number): void {',
    ],
    '8: a return releases later requests': [
      REGISTRY,
      IS_KEPT,
      'request < first || request > last + 1_000',
    ],
    '9: a new leader does not wait': [
      CEILING,
      'if (waitsForEarlierLeases(raft)) {',
      'if (waitsForEarlierLeases(raft) && raft.term < 0) {',
    ],
    '9: heartbeats do not say that they confirm a lease': [
      LEASES,
      'guardMs = LEASE_GUARD_MS',
      'guardMs = LEASE_GUARD_MS * 0',
    ],
    '9: a node that starts knows of no lease': [
      REGISTRY,
      'this.#guardEndMs = clock.nowMs() + LEASE_GUARD_MS',
      'this.#guardEndMs = 0',
    ],
    '9: a new leader waits only for the voters': [
      CEILING,
      'id === raft.id || hasResponded',
      'id === raft.id || hasResponded || !raft.tracker.isVoter(id)',
    ],
    '12: a query without tables is no barrier': [READER, '!FROM.test(sql)', '!FROM'],
    '12: a query with unknown tables does not wait for its database': [
      READER,
      'if (!tables) return ofDatabase',
      'if (!tables) return common',
    ],
    '12: the replica waits only for the common index': [
      HOLDER,
      'const index = shared.required.ofNode',
      'const index = shared.required.common',
    ],
  }),
  ...mutantsOfTests('test/unit/node/leases/read-leases.test.ts', {
    'if grants arrive late': {
      '1: a lease counts from its grant': [
        HOLDER,
        '    if (!end) return\n',
        '    if (!end) return\n    const { clock } = this.#options\n    Object.assign(end, { ms: clock.nowMs() + LEASE_MS, wallMs: clock.wallMs() + LEASE_MS })\n',
      ],
    },
    'if the wall clock is set back': {
      '1: the replica ignores the monotonic clock': [
        HOLDER,
        HAS_PASSED,
        'ms < 0 || clock.wallMs() >= wallMs',
      ],
    },
    'if the host thread has only its own monotonic clock to go by': {
      '1: the host thread takes times of the replica for its own': [
        HOLDER,
        'end.ms + this.#hostOffsetMs',
        'end.ms',
      ],
      '1: the host thread ignores the monotonic clock': [
        SHARED,
        IS_VALID,
        IS_VALID.replace('nowMs <', 'nowMs * 0 <'),
      ],
    },
    'if grants for an earlier run arrive': {
      '1: each run of a node begins with the same request': [
        HOLDER,
        'options.random.next() * 2 ** 51',
        'options.random.next()',
      ],
    },
    'if the return of an earlier run arrives': {
      '8: a return releases requests of another run': [
        REGISTRY,
        IS_KEPT,
        'first < 0 || request > last',
      ],
    },
    'if a renewal reaches the leader after a commit without the holder': {
      '5: a renewal does not raise the common index': [
        HOLDER,
        'shared.required.raiseCommon(index)\n    this.#end = end',
        'this.#end = end',
      ],
    },
    'if the former leader is the only voter that knows of the lease': {
      '9: a leader forgets the leases that it has granted': [
        GRANTOR,
        'registry.extendGuard(LEASE_GUARD_MS)',
        'registry.extendGuard(LEASE_GUARD_MS * 0)',
      ],
      '9: votes do not report leases': [
        LEASES,
        'Math.max(guardMs, registry.guardMs)',
        'Math.min(guardMs, registry.guardMs)',
      ],
    },
    'if the new leader does not know that the holder is a member': {
      '10: a new leader overlooks a change of members': [
        CEILING,
        'raft.wasElectedWithConfChange || ',
        '',
      ],
    },
  }),
  ...mutantsOfTests('test/unit/node/host/calling-thread-reader.test.ts', {
    'loads the required indexes after it has checked the lease': {
      '6: a query loads the indexes before it checks the lease': [
        [READER, CHECK_LEASE, 'return nowMs > -Infinity && ('],
        [READER, RUN, `if (isLinearizable && !this.#hasLease(nowMs)) return 'no_lease'\n${RUN}`],
      ],
    },
    'finds its tables again after a change of the schema': {
      '6: the tables of a text outlast their schema': [
        'sql/src/reader/budgeted-connection.ts',
        'known.tables?.schema !== schema',
        '!known.tables',
      ],
    },
    'is not answered from a dropped database that is still readable': {
      '11: the host thread reads without all addresses': [
        'sql/src/databases/publications.ts',
        '=== (received | 0)',
        '>= (received | 0)',
      ],
      '11: the SQL worker does not count an address': [
        'sql/src/databases/page-addresses.ts',
        'publications.countAnnouncement()',
        'if (store[2]) publications.countAnnouncement()',
      ],
    },
    'gets no rows of a database that is dropped while it runs': {
      '11: the address is not checked after the query': [
        READER,
        '!timelineId || !this.#isCurrent(address)',
        '!timelineId',
      ],
    },
    'waits for all entries if it reads no table': {
      '12: a query with FROM and without tables is no barrier': [
        READER,
        'if (tables.length === 0) return ofNode',
        '',
      ],
    },
    'never sees a lower index on the way': {
      '5: the required indexes are cleared before they are set': [
        REQUIRED,
        'const value = BigInt(index)\n',
        'const value = BigInt(index)\nfor (let slot = 0; slot < SLOTS; slot++) Atomics.store(this.#slots, slot, 0n)\n',
      ],
    },
  }),
]
