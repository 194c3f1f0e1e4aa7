// Planted bugs in transactions that run in the calling thread, or run again after a failover. The
// numbers are those of the rules in packages/core/client/README.md.

import { type Mutant, mutantsOf, mutantsOfTests } from './mutant.ts'

const MOVING = 'client/src/transactions/moving-transaction.ts'
const THREAD = 'sql/src/reader/budgeted-transactions.ts'

export const LOCAL_TRANSACTION_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('transactions', {
    '3: a snapshot reads the changes of the open loan': [
      [THREAD, 'this.#isWriting = true', 'this.#isWriting = connection as never'],
      [
        THREAD,
        'return this.#run(connection, runner, statement)',
        `{ const own = (this.#isWriting || connection) as Connection
           return this.#run(own, new StatementRunner(own, 'interactive'), statement) }`,
      ],
    ],
    '4: a query beside a transaction does not wait for earlier logs': [
      MOVING,
      'return this.#loan?.awaitEarlier(sql)',
      'return void sql',
    ],
    '6: the end of a transaction without writes is not verified': [
      MOVING,
      'const loss = sent && (await',
      "const loss = sent && how === 'rollback' ? void sent.catch(() => undefined) : sent && (await",
    ],
    '9: a transaction goes on although its results have changed': [
      MOVING,
      'if (!differing) return',
      'if (!differing || loss) return',
    ],
    '10: a log runs again although its commit may have succeeded': [
      MOVING,
      "const sent = this.#endInLoan(how !== 'commit', deadline)",
      `const log = this.#endInLoan(how !== 'commit', deadline)
       const silence = deadline.sleep(300).then(() => new Promise<void>((_, reject) =>
         reject(new QuorumliteError('NOT_EXECUTED', 'no answer', { cause: lost(undefined) }))))
       silence.catch(() => undefined)
       const sent = log && Promise.race([log, silence])`,
    ],
  }),
  ...mutantsOfTests('test/integration/transactions/local-transactions.test.ts', {
    'is not committed if the leader finds another outcome': {
      '1: the leader commits a log without comparing its outcomes': [
        'sql/src/writer/transactions/replay-log.ts',
        '!hasSameOutcome(logged, again.result)',
        'false',
      ],
      '1: a transaction continues on the leader without comparing its outcomes': [
        MOVING,
        'if (!differing) return',
        'if (!differing || !loss) return',
      ],
    },
    'when others have changed': {
      '9: a transaction goes on although it has read beside it, and others have committed': [
        'client/src/transactions/replay.ts',
        'turn?.hasReadBeside && !isUnchanged(before, now)',
        'false',
      ],
    },
    'does not run again after it': {
      '10: a transaction runs again after it was cancelled or has timed out': [
        MOVING,
        "if (ended && (ended.code === 'CANCELLED' || isOwnTimeout))",
        'if (ended && false)',
      ],
    },
    'cannot choose the time': {
      '11: the holder of a token chooses the time of a statement': [
        'sql/src/writer/transactions/short-executor.ts',
        'statement.inputs && !this.#owner.principal',
        'statement.inputs',
      ],
    },
  }),
]
