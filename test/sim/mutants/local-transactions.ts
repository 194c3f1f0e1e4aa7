// Mutants in transactions that run in the calling thread, or run again after a failover. The
// numbers are those of the rules in packages/core/client/README.md.

import { type Mutant, mutantsOf, mutantsOfTests } from './mutant.ts'

const MOVING = 'client/src/transactions/moving-transaction.ts'
const GRANT = 'client/src/transactions/write-lock-grant.ts'
const MOVE = 'client/src/transactions/move-transaction.ts'
const VIEW = 'client/src/transactions/committed-view.ts'
const THREAD = 'sql/src/reader/budgeted-transactions.ts'

export const LOCAL_TRANSACTION_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('transactions', {
    '2: a snapshot reads the changes of the open grant': [
      [THREAD, 'let isHeld = true', 'let isHeld = true; Object.assign(this, { last: connection })'],
      [
        THREAD,
        'return this.#read(version, statement)',
        `{ const own = this.#hasWriter ? (this as unknown as { last: Connection }).last : version.connection
           return this.#run(own, new StatementRunner(own, 'interactive'), statement) }`,
      ],
    ],
    '3: a query beside a transaction does not wait for earlier logs': [
      MOVING,
      'return this.#tx.grant?.awaitEarlier(sql)',
      'return void sql',
    ],
    '9: a callback sees the changes of an unconfirmed transaction': [
      GRANT,
      'isSeen || !this.#committed.isBehind',
      'isSeen || Boolean(this)',
    ],
    '7: a log runs again although its commit may have succeeded': [
      MOVING,
      "const sent = this.#endInGrant(how !== 'commit', deadline)",
      `const log = this.#endInGrant(how !== 'commit', deadline)
       const silence = deadline.sleep(300).then(() => new Promise<void>((_, reject) =>
         reject(new QuorumliteError('NOT_EXECUTED', 'no answer', { cause: lost(undefined) }))))
       silence.catch(() => undefined)
       const sent = log && Promise.race([log, silence])`,
    ],
  }),
  ...mutantsOfTests('test/integration/transactions/local-transactions.test.ts', {
    'is not committed if the leader finds another outcome': {
      '1: the leader commits a log without comparing its outcomes': [
        'sql/src/writer/transactions/replay-logs.ts',
        '!hasSameOutcome(logged, again.result)',
        'false',
      ],
      '1: a transaction continues on the leader without comparing its outcomes': [
        MOVE,
        "typeof replayed !== 'number') {\n      tx.log = replayed",
        "typeof replayed !== 'number' || !loss) {",
      ],
    },
    'is verified by the leader before it reports': {
      '5: the end of a transaction without writes is not verified': [
        MOVING,
        'const loss = sent && (await',
        "const loss = sent && how === 'rollback' ? void sent.catch(() => undefined) : sent && (await",
      ],
    },
    'when others have changed': {
      '6: a transaction goes on although it has read beside it, and others have committed': [
        MOVE,
        'ticket?.hasReadOutside && !isUnchanged(before, now)',
        'false',
      ],
    },
    'does not run again after it': {
      '7: a transaction runs again after it was cancelled or has timed out': [
        MOVE,
        "if (ended && (ended.code === 'CANCELLED' || isOwnTimeout))",
        'if (ended && false)',
      ],
    },
    'cannot choose the time': {
      '8: the holder of a token chooses the time of a statement': [
        'sql/src/writer/transactions/short-executor.ts',
        '!principal || cache !== undefined',
        'true',
      ],
    },
  }),
  ...mutantsOfTests('test/integration/transactions/committed-reads.test.ts', {
    'waits for an outcome that would reveal it': {
      '9: outcomes are not compared with those of committed data': [
        VIEW,
        'isSame(outcome, again) && isHidden',
        'isHidden',
      ],
      '9: the writes of earlier transactions are not noted': [VIEW, 'this.#note(write, false)', ''],
      '9: a statement with unknown writes is taken to write nothing': [
        VIEW,
        'return (this.#differing = undefined)',
        'return',
      ],
      '9: a statement copies unconfirmed data to a row that is then read': [
        VIEW,
        'of [outcome, again]',
        'of [again].slice(1)',
      ],
      '9: what a statement writes only on committed data is ignored': [
        VIEW,
        'of [outcome, again]',
        'of [outcome]',
      ],
      '9: a key reveals whether unconfirmed data has made a trigger insert': [
        VIEW,
        'if (withGeneratedKeys)',
        'if (false)',
      ],
      '9: a key reveals an unconfirmed explicit key': [
        VIEW,
        'if (first === natural) return true',
        'return true',
      ],
    },
    'gets an outcome at once': {
      '9: a second run lacks the earlier writes of its transaction': [
        VIEW,
        'this.#writes.slice(this.#repeatedCount)',
        'this.#writes.slice(-1, 0)',
      ],
    },
    'never sees it if it fails for lack of space': {
      '9: an outcome is returned although the earlier transaction has failed': [
        GRANT,
        'this.#committed.isBehind || this.#running !== transaction',
        'false',
      ],
    },
  }),
  ...mutantsOfTests('test/integration/transactions/replay-ahead.test.ts', {
    'each log runs once on the leader': {
      '4: a commit keeps other logs than its own, which were sent ahead': [
        'sql/src/writer/transactions/logs-ahead.ts',
        'Buffer.compare(logs, rest.subarray(0, logs.length)) !== 0',
        'false',
      ],
    },
    'a mismatch in a log that was sent ahead': {
      '4: a mismatch in a log that was sent ahead is forgotten': [
        'sql/src/writer/transactions/write-transaction.ts',
        'ahead.mismatch = why',
        'void why',
      ],
    },
  }),
  ...mutantsOfTests('test/integration/transactions/replay.test.ts', {
    'if its results have changed during a failover': {
      '6: a transaction goes on although its results have changed': [
        MOVE,
        "typeof replayed !== 'number') {\n      tx.log = replayed",
        "typeof replayed !== 'number' || loss) {",
      ],
    },
    'in a new database of the same name': {
      '6: a transaction goes on in a database that was dropped and created again': [
        MOVE,
        'database !== begun.grant?.database',
        'false',
      ],
    },
    'only after the earlier one': {
      '6: a transaction runs again before the one whose rows it has seen': [
        MOVE,
        'if (ticket) await deadline.race(ticket.queue.afterEarlier(ticket))',
        '',
      ],
    },
    'does not hide a cancellation': {
      '7: a transaction runs again on a leader that may have cancelled it': [
        MOVE,
        '(wasInGrant && connection.isOpen)',
        'true',
      ],
    },
  }),
  ...mutantsOfTests('test/integration/semantics/plain-begin.test.ts', {
    'it cannot write after a change of what it has read': {
      'a plain BEGIN writes without replaying its reads': [
        MOVE,
        'const replayed = await replay(tx.log,',
        'const replayed = this.#isResuming ? tx.log : await replay(tx.log,',
      ],
    },
    'it fails if it has lost the write lock before': {
      'a plain BEGIN trusts a snapshot that it has opened without the write lock': [
        MOVING,
        "await this.#verify('rollback', deadline)",
        '',
      ],
    },
  }),
  ...mutantsOfTests('test/integration/recovery/open-transaction.test.ts', {
    'after the recovery of a lost majority': {
      '6: a transaction goes on in another timeline': [
        MOVE,
        '!isSameTimeline(position, begun.position)',
        'false',
      ],
    },
  }),
  ...mutantsOfTests('test/integration/transactions/shared-grant.test.ts', {
    'keeps its own duration': {
      '2: a transaction gets the duration of the one before it': [
        'client/src/transactions/grant-holder.ts',
        'hasSameDuration(terms, wanted)',
        'true',
      ],
    },
    'no update is lost': {
      '3: a query whose tables are unknown does not wait for earlier logs': [
        'wire/src/sql/table-list.ts',
        'if (!read?.length) return true',
        'if (!read?.length) return false',
      ],
      '3: a query does not wait for the logs of a database that it attaches': [
        'client/src/transactions/transaction-runner.ts',
        '[database, ...Object.values(options.attach)]',
        '[database]',
      ],
    },
    'does not cancel out the violation': {
      '4: transactions share a commit although the schema has a deferred constraint': [
        GRANT,
        '!writer.mayShareCommit',
        'false',
      ],
    },
  }),
]
