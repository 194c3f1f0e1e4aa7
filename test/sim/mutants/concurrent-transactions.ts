// Mutants in concurrent transactions. Their rules are in packages/core/client/README.md.

import { type Mutant, mutantsOf, mutantsOfTests } from './mutant.ts'

const LOG = 'sql/src/writer/transactions/replay-logs.ts'
const EXECUTOR = 'sql/src/writer/transactions/unlocked-executor.ts'
const INPUTS = 'sql/src/execution/recorded-inputs.ts'
const HANDLER = 'node/src/server/transaction-handler.ts'
const BEGINS = 'node/src/server/begin-handler.ts'
const DRIVER = 'client/src/transactions/interactive-transaction.ts'
const ORDER = 'sql/src/writer/transactions/serial-order.ts'
const KEY_ORDER = 'sql/src/writer/transactions/key-order.ts'
const GRANT = 'client/src/transactions/write-lock-grant.ts'
const ENGINE = 'sqlite/src/engine/engine-base.ts'

export const CONCURRENT_TRANSACTION_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('full', {
    'a concurrent transaction ignores that its results have changed': [
      LOG,
      '!hasSameOutcome(logged, again.result)',
      'false',
    ],
  }),
  ...mutantsOfTests('test/integration/transactions/concurrent-transactions.test.ts', {
    'conflicts when another write changes': {
      'a statement that failed may succeed when it runs again': [
        LOG,
        '!hasSameOutcome(logged, again.result)',
        'logged.outcome[0] !== 1 && !hasSameOutcome(logged, again.result)',
      ],
    },
    'keeps the time and the random values of each statement': {
      'later statements continue the random values of a concurrent transaction': [
        ENGINE,
        'if (inputs.seed && !this.closed)',
        'if (false)',
      ],
    },
    'is not passed on by': {
      'a concurrent transaction is rolled back without a confirmation': [
        HANDLER,
        'if (!confirms) done()',
        'if (!confirms || basis) done()',
      ],
      'the error of a function is passed on before what it saw is committed': [
        DRIVER,
        'return (await this.#confirm()) ?? error',
        'return (void this.#confirm()) ?? error',
      ],
      'a function can hide that its rollback was not confirmed': [
        DRIVER,
        'if (this.#isRolledBack) return this.confirm()',
        'if (this.#isRolledBack) return',
      ],
      'an error that ends a concurrent transaction is passed on at once': [
        DRIVER,
        'this.#isUnconfirmed && mayDependOnData(error)',
        'this.#isUnconfirmed && !this.ended && mayDependOnData(error)',
      ],
    },
  }),
  ...mutantsOfTests('test/integration/transactions/committed-reads.test.ts', {
    'a concurrent transaction sees no unconfirmed write': {
      'a concurrent transaction takes the write lock on top of speculative commits': [
        EXECUTOR,
        'this.#lock(false,',
        'this.#lock(true,',
      ],
    },
  }),
  ...mutantsOfTests('test/integration/page-cache/permissions.test.ts', {
    'a token cannot reserve keys': {
      'a token reserves keys': [BEGINS, ' && !this.#stream.principal', ''],
    },
  }),
  ...mutantsOfTests('test/integration/transactions/key-order.test.ts', {
    'equal a serial order on plain SQLite with its own keys': {
      'key order: a transaction may read what a later one writes': [
        ORDER,
        'writes.some((item) => read.has(item))',
        'false',
      ],
      'key order: a later transaction may read what an earlier one writes': [
        ORDER,
        '!written.has(item) ||',
        'true ||',
      ],
      'key order: only the overtaking commit has to commute': [
        ORDER,
        'slice(index))',
        'slice(index, index + 1))',
      ],
    },
    'conflicts if its keys are above and below those of another': {
      'key order: a later transaction may have a lower key': [
        ORDER,
        'highest < other.lowest',
        'true',
      ],
    },
    'does not reuse an AUTOINCREMENT key after a failover': {
      'key order: a key without a reservation may be overtaken': [
        KEY_ORDER,
        'since !== undefined &&',
        'since === undefined ||',
      ],
    },
    'reserves no keys of a table that is dropped': {
      'key order: reservations outlast a schema change': [
        KEY_ORDER,
        'if (this.#changesSchema)',
        'if (false)',
      ],
    },
    'reserves no keys after its': {
      'key order: reservations outlast their transaction': [
        'client/src/transactions/transaction-state.ts',
        'this.unlocked?.releaseKeys()',
        'void 0',
      ],
    },
    'costs the other transactions of a grant nothing': {
      'key order: a transaction that was left out counts as committed': [
        GRANT,
        'group.conflicts = conflicts',
        '',
      ],
      'key order: a default transaction follows one that may be left out': [
        'client/src/transactions/grant-holder.ts',
        'grant.mayConflict && !wanted.mayConflict',
        'false',
      ],
    },
    'is never reported as committed': {
      'key order: a commit is repeated although a caller may ask for its outcome': [
        GRANT,
        'if (group.hasLostCaller)',
        'if (false)',
      ],
    },
  }),
  ...mutantsOfTests('test/integration/transactions/unlocked-transactions.test.ts', {
    'does not take the key of a transaction of its client': {
      'a reservation overtakes a transaction that resumes after a failover': [
        'client/src/transactions/begin-requests.ts',
        'isReplay ? undefined',
        'isReplay || mode.concurrent ? undefined',
      ],
    },
    'keeps its keys, which every other kind of insert skips': {
      'the leader generates reserved keys': [
        'sql/src/writer/writer-connection.ts',
        'keySource = this.#keys.source',
        'keySource = undefined',
      ],
      'a grant generates reserved keys': [
        GRANT,
        'withLowestKeys(statement, this.#freeKeys)',
        'statement',
      ],
      'a write thread generates reserved keys': [
        'sql/src/writer/long-writes/long-write-setup.ts',
        'host.keyOrder.reserved.free',
        '[]',
      ],
      'a key is reserved twice': [
        'sql/src/writer/transactions/reserved-keys.ts',
        'known !== undefined && known > next ? known : next',
        'next',
      ],
    },
    'gets keys above those that were committed before it began': {
      'a spare key is below a committed one': [
        'sql/src/execution/spare-keys.ts',
        'spare.next < lowest && spare.next < spare.end',
        'false',
      ],
    },
    'reserves no key on top of an unconfirmed one': {
      'a reservation reveals a speculative key': [
        EXECUTOR,
        'this.#awaitTurn(false,',
        'this.#awaitTurn(true,',
      ],
    },
    'gets its hidden rowids at its commit': {
      'a provisional rowid is reported': [INPUTS, 'isOutermost && !isDeclared', 'false'],
    },
    'is not committed in a new database of the same name': {
      'a concurrent transaction commits in another database': [
        'client/src/transactions/move-transaction.ts',
        'database !== begun.grant?.database',
        'false',
      ],
    },
    'equals the order of the commits on plain SQLite': {
      'the commit in a grant ignores that results have changed': [
        'client/src/transactions/replay.ts',
        'if (hasSameOutcome(logged, again)) continue',
        'if (logged) continue',
      ],
    },
    'a write token cannot supply keys': {
      'a token supplies the inputs of a concurrent transaction': [
        EXECUTOR,
        'mayChooseInputs(this.#begin)',
        'true',
      ],
    },
    'until the cluster is upgraded': {
      'keys are reserved while a leader of 0.7 can be elected': [
        BEGINS,
        'clusterVersion >= RESERVED_KEYS_VERSION',
        'clusterVersion >= 0',
      ],
    },
  }),
]
