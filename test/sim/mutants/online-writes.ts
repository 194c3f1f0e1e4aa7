// Mutants in the long writes beside which other writes continue.

import { type Mutant, mutantsOf, mutantsOfTests } from './mutant.ts'

const LONG = 'sql/src/writer/long-writes/long-write.ts'
const BESIDE = 'sql/src/writer/long-writes/concurrent-writes.ts'
const JOURNAL = 'sql/src/writer/long-writes/row-journal.ts'
const THREAD = 'sql/src/writer/threads/write-thread-service.ts'
const ONLINE = 'sql/src/writer/online/online-write.ts'
const PLAN = 'sql/src/writer/online/plan/write-plan.ts'
const STEPS = 'sql/src/writer/online/plan/row-steps.ts'
const FORMS = 'sql/src/writer/online/plan/statement-forms.ts'
const REPLAY = 'sql/src/writer/online/catch-up/replay.ts'
const CHANGED = 'sql/src/writer/online/catch-up/changed-rows.ts'
const ROWS = 'sql/src/writer/online/catch-up/draft-rows.ts'

export const ONLINE_WRITE_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('online', {
    'a failed long write leaves its draft': [
      'node/src/replica/writes/draft-proposer.ts',
      'this.#drop(transfer.draft, wanted.term)',
      '',
    ],
    'a long write keeps the version on which it ran': [
      LONG,
      'this.#beside?.[Symbol.dispose]()',
      '',
    ],
  }),
  ...mutantsOfTests('test/integration/writes/online-rules.test.ts', {
    'replays a table that is emptied': {
      'the journal misses that a table is emptied': [JOURNAL, `keys.set(root, 'all')`, ''],
    },
    'replays keys of every type': {
      'the journal misreads negative keys': [
        'sql/src/writer/row-cells.ts',
        'BigInt.asIntN',
        'BigInt.asUintN',
      ],
    },
    'replays rows, and corrects the count': {
      'the number of changes is not corrected': [
        THREAD,
        'online.correct(built.result)',
        'built.result',
      ],
      'replayed rows skip the statements of the write': [
        PLAN,
        '    group.isMapped = true\n    group.isRandom',
        '    group.isRandom',
      ],
    },
    'replays unique values that have changed places': {
      'a passing duplicate ends a replay': [ROWS, '[1555, 2067, 2579]', '[0]'],
    },
    'replays a new child of a deleted row': {
      'a replay leaves out the parents of a row': [
        CHANGED,
        `follow(this.#parents.get(table), 'parent')`,
        '',
      ],
    },
    'replays the children of a row that is no longer deleted': {
      'a replay leaves out the children of a row': [
        CHANGED,
        `follow(this.#children.get(table), 'child')`,
        '',
      ],
    },
    'replays a full-text index': {
      'a replay does not fire the triggers of an index': [
        REPLAY,
        'replayWith(draft, triggers,',
        'replayWith(draft, [],',
      ],
    },
    'replays counters': {
      'a replay does not copy the counters': [REPLAY, 'if (tables.countersRoot)', 'if (false)'],
    },
    'replays a changed key without raising the counter': {
      'a replay copies only the counters that have changed': [
        REPLAY,
        'if (tables.countersRoot)',
        'if (keys.has(tables.sourceCountersRoot!))',
      ],
    },
    'replays the deletion of the highest key of a copy': {
      'a copy keeps the counter of a deleted row': [PLAN, `table.isAsCopied = kind === 'copy'`, ''],
    },
    'replays at the time of the write': {
      'a replay reads the clock again': [REPLAY, 'withInputs({ nowMs },', 'withInputs({},'],
    },
    'replays random values': {
      'a replay expects random values to repeat': [PLAN, 'group.isRandom ||= step.isRandom', ''],
    },
    'replays into the feed of an update': {
      'the entry in the feed is not corrected': [
        REPLAY,
        'this.feedEntry.correct([old.records, now.records])',
        'void 0',
      ],
    },
    'replays into the feed of a schema change': {
      'an entry that cannot be corrected has no reload': [
        REPLAY,
        'this.feedEntry.staleRoots.add(source!.root)',
        'void 0',
      ],
    },
    'starts again if a replay gives another row': {
      'a replayed row is not verified': [
        ROWS,
        '(isRandom || idOf(stored) === idOf(expected))',
        'true',
      ],
    },
    'fails for a new orphan': {
      'a replay does not look for orphans': [ROWS, 'this.#orphans.check()', ''],
    },
    'fails for a deleted parent': {
      'a replay does not suspect the children of a deleted row': [
        ROWS,
        'this.#orphans.beforeChanges(shape, changes)',
        '',
      ],
    },
    'starts again if the schema has changed since its plan': {
      'a long write misses a change of the schema': [
        ONLINE,
        'headerOf(database) !== this.#header',
        'false',
      ],
    },
    'locks the schema': {
      'the schema is not locked': [PLAN, '[SCHEMA_ROOT, ...systemRoots', '[...systemRoots'],
    },
    'locks everything in the last round': {
      'the last round runs without the lock': [
        BESIDE,
        'if (!isLast) this.release()',
        'this.release()',
      ],
    },
    'gives way to one transaction': {
      'a transaction changes a locked table unnoticed': [
        LONG,
        'if (beside.journal.hasMetLock)',
        'if (false)',
      ],
    },
    'locks its tables after two gaps': {
      'a long write keeps replaying after gaps': [LONG, 'gaps < REPLAYING_ATTEMPTS', 'true'],
    },
    'locks everything after three gaps': {
      'a long write never becomes exclusive': [LONG, 'gaps <= REPLAYING_ATTEMPTS', 'gaps >= 0'],
    },
    'locks everything below cluster version 8': {
      'writes are online at any cluster version': [LONG, 'leadership.allowsOnlineWrites &&', ''],
    },
    'locks everything for a pragma': {
      'any pragma runs online': [
        PLAN,
        '!SCHEMA_PRAGMAS.includes(',
        'false && !SCHEMA_PRAGMAS.includes(',
      ],
    },
    'locks everything for the counters': {
      'a change of the counters runs online': [PLAN, 'this.isExclusive ||= usesCounters', ''],
    },
    'locks for a subquery': {
      'a subquery is replayed': [
        FORMS,
        '!hasWord(words, RELATING) && !hasWord(words, LIMITING) && !words.some(readsTable)',
        'true',
      ],
      'a table lock does not stop a write': [JOURNAL, 'return !this.#isEnforced', 'return true'],
    },
    'locks for IN with a table': {
      'IN with a table is replayed': [FORMS, `word === 'in' &&`, 'false &&'],
    },
    'locks for UPDATE FROM': {
      'UPDATE FROM is replayed': [FORMS, 'isFrom(words, at) ||', ''],
    },
    'locks for an aggregate': {
      'an aggregate is replayed': [STEPS, 'program.aggregates ||', ''],
    },
    'locks for a limit': {
      'a limit is replayed': [FORMS, `'limit', `, ''],
    },
    'locks for a join': {
      'a join is replayed': [FORMS, 'alias.length <= 1 &&', ''],
    },
    'locks for a copy into a table with rows': {
      'a copy into a table with rows is replayed': [STEPS, '!target.isEmpty ||', ''],
    },
    'locks for a copy without a key': {
      'a copy with generated keys is replayed': [
        STEPS,
        'renumbers === undefined ? undefined : { ...step, renumbers }',
        'step',
      ],
    },
    'locks for CREATE TABLE AS': {
      'CREATE TABLE AS does not lock its source': [
        PLAN,
        'this.#lockUsed(this.#programOf(copy.inContext(copy.query)))',
        'void 0',
      ],
    },
    'locks for the conflict clause of a table': {
      'a table with a conflict clause is replayed': [
        STEPS,
        'shapes[i]!.hasConflictClause',
        'false',
      ],
    },
    'locks for a random filter': {
      'a random filter is replayed': [STEPS, 'hasName(condition, random)', 'false'],
    },
    'locks for a filter on random values': {
      'a filter on random values is replayed': [STEPS, '(hasRandomValues ||', '('],
    },
    'locks for changes()': {
      'changes() is replayed': [
        PLAN,
        '!program.functions.isDisjointFrom(COUNTING_FUNCTIONS)',
        'false',
      ],
    },
    'locks for a trigger that reads other rows': {
      'any trigger is replayed': [
        STEPS,
        'program.triggers.has(name))',
        'program.triggers.delete(name) && false)',
      ],
    },
    'locks for a trigger that changes other rows': {
      'a trigger that changes other rows is replayed': [
        FORMS,
        `=== 'update' && isOwnRow`,
        `=== 'update'`,
      ],
    },
    'locks for a trigger whose key has another collation': {
      'a trigger is trusted to compare keys as their index does': [
        'sql/src/writer/online/plan/index-triggers.ts',
        ' && !hasKeyCollation',
        '',
      ],
    },
    'locks for a trigger whose key can be NULL': {
      'a trigger may find its row with IS': [FORMS, '/^==? (new', '/^(==?|is) (new'],
    },
    'locks for SET DEFAULT': {
      'SET DEFAULT is replayed': [STEPS, `key.onDelete !== 'SET DEFAULT' &&`, ''],
    },
    'locks for a cascade after a change of the children': {
      'a cascade is replayed along keys that the write has changed': [
        STEPS,
        'written.every(isAsStored) &&',
        '',
      ],
    },
    'locks a table that VACUUM renumbers': {
      'VACUUM replays rows that it has renumbered': [PLAN, 'this.#lock([planned])', 'void 0'],
    },
    'catches up in a transaction before it locks': {
      'a transaction reads a table that it has locked too late': [
        BESIDE,
        'if (this.journal.backlog === 0) done()',
        'if (true) done()',
      ],
    },
    'is lost in a transaction that cannot catch up': {
      'a real duplicate is dropped in a replay': [ROWS, 'this.#postponed.push([shape, row])', ''],
    },
  }),
]
