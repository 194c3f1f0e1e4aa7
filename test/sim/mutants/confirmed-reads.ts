// Mutants in the confirmation of reads. The letters are those of the rules in
// packages/core/node/README.md, and the numbers those of the direct reads in packages/core/raft.

import { type Mutant, mutantsOf, mutantsOfTests } from './mutant.ts'

const CONFIRMATIONS = 'node/src/host/read-confirmations.ts'
const DIRECT = 'raft/src/roles/direct-reads.ts'
const HOLDER = 'node/src/replica/leases/lease-holder.ts'
const REQUESTS = 'client/src/reads/read-requests.ts'
const WITNESSES = 'client/src/reads/term-witnesses.ts'

const HAS_LEADERS_CONF = 'log.matchTerm(check.index, raft.term) && !log.hasConfChange()'

export const CONFIRMED_READ_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('pauses', {
    'A: a read uses the lease outside a chain': [
      CONFIRMATIONS,
      'this.#mode === true || this.#chainStartMs !== undefined',
      'this.#mode !== false',
    ],
    'A: a read joins a round that has begun': [
      CONFIRMATIONS,
      '    this.#next = undefined\n',
      '    void round.promise.then(() => (this.#next = undefined))\n',
    ],
    'B: a chain does not end': [
      CONFIRMATIONS,
      'this.#clock.setImmediate(() => (this.#chainStartMs = undefined))',
      '',
    ],
    'C: the required indexes do not cover a confirmation': [
      'node/src/replica/leases/read-leases.ts',
      'this.holder.cover(index)',
      '',
    ],
    'C: a lease is taken to cover entries that are not committed here': [
      HOLDER,
      'if (this.#end && index <= raft.commit) this.noteEntries(index)',
      'if (this.#end) this.noteEntries(Math.min(index, raft.commit))',
    ],
    'E: the replica uses the lease without a confirmation': [
      HOLDER,
      '!trustsClocks)',
      'trustsClocks === undefined)',
    ],
    'F: each leader takes itself for the only voter': [
      HOLDER,
      'shared.isOfOnlyVoter = raft.leadsAlone',
      "shared.isOfOnlyVoter = raft.role === 'leader'",
    ],
  }),
  ...mutantsOfTests('test/unit/node/host/read-confirmations.test.ts', {
    'starts no chain if it fails': {
      'B: a failed confirmation starts a chain': [
        CONFIRMATIONS,
        'if (index > 0) this.#c',
        'this.#c',
      ],
    },
    'blocks once': {
      'B: an answer that arrives as an event starts a chain': [
        CONFIRMATIONS,
        '    this.#finish(number, index)\n',
        `    this.#clock.setImmediate(() => {
        if (index > 0 && this.#mode === 'confirmed') this.#chainStartMs = 0
        this.#finish(number, index)
      })
      this.#clock.setImmediate(() => (this.#chainStartMs = undefined))\n`,
      ],
      'D: the thread blocks while confirmations are slow': [
        CONFIRMATIONS,
        'index > 0 && tookMs <= FAST_MS',
        'tookMs + FAST_MS > 0',
      ],
    },
    'blocks ever more rarely': {
      'D: the penalty does not grow': [CONFIRMATIONS, '2 * this.#penalty + 2', '2'],
    },
    'an answer to another round': {
      'B: a blocked thread takes the answer to an earlier round': [
        'node/src/host/shared-confirmation.ts',
        'const awaited = BigInt(round)\n    // The host',
        'const awaited = Atomics.load(words, AWAITED) || BigInt(round)\n    // The host',
      ],
    },
    'a late grant': {
      'C: a new lease forgets a confirmation': [HOLDER, ', this.#confirmedIndex))', '))'],
    },
  }),
  ...mutantsOfTests('test/unit/raft/direct-reads.test.ts', {
    'of another term': {
      '2: a witness of another term counts': [DIRECT, 'term === raft.term && ', 'term > 0 && '],
    },
    'only of a quorum': {
      '2: the leader does not count the witnesses': [
        DIRECT,
        'raft.tracker.isQuorum([raft.id, ...witnesses])',
        'witnesses.length > 0',
      ],
    },
    'before its first commit': {
      '2: a new leader names its commit index': [DIRECT, ' && raft.hasCommittedInTerm()', ''],
    },
    'until it has caught up': {
      '1: a node attests its term before it has caught up': [
        DIRECT,
        'hasCaughtUp && raft.config',
        '(hasCaughtUp || true) && raft.config',
      ],
    },
    'waits for a quorum': {
      '3: a follower does not count the witnesses': [
        DIRECT,
        ' && tracker.isQuorum(check.witnesses)',
        ' && tracker',
      ],
    },
    'while the leader has a configuration change': {
      '4: the leader names an index during a change of members': [
        DIRECT,
        'raft.log.hasConfChange() ? 0 : leaderIndex(raft)',
        'leaderIndex(raft)',
      ],
    },
    'while the follower lacks entries': {
      '4: a follower that lags counts a quorum': [DIRECT, HAS_LEADERS_CONF, '!log.hasConfChange()'],
    },
    'while the follower has a configuration change': {
      '4: a follower counts a quorum during a change of members': [
        DIRECT,
        HAS_LEADERS_CONF,
        'log.matchTerm(check.index, raft.term)',
      ],
    },
  }),
  ...mutantsOfTests('test/integration/reads/paused-machine.test.ts', {
    'a driver that trusts the paused leader': {
      'G: the driver accepts rows without its witnesses': [
        REQUESTS,
        '!check || (await deadline.race(check.isConfirmed))',
        'rows',
      ],
      'G: the driver accepts an error without its witnesses': [
        REQUESTS,
        '!check || deadline.reason || (await check.isConfirmed)',
        'error',
      ],
      'G: the driver ignores the term of a witness': [
        WITNESSES,
        'report?.term === term',
        'report !== undefined && term > 0',
      ],
      'G: the driver reuses a check': [WITNESSES, 'plan.next = undefined', ''],
    },
    'keeps its guarantee': {
      'E: a node uses its lease for a client whose own node would not': [
        HOLDER,
        '(distrustsClocks || !trustsClocks)',
        '(distrustsClocks === undefined || !trustsClocks)',
      ],
    },
    'a new permission': {
      'E: a paused leader refuses a read without catching up': [
        'node/src/server/request-gate.ts',
        ' && !isRead(request)',
        ' && Boolean(isRead)',
      ],
    },
  }),
]
