import { createSeededRandom, randomInteger } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import { openLeader, outcomeOf, sql, type TestWorker } from '../support/sql-worker.ts'
import { SEED } from '../../../support/seed.ts'

// Requests can share a transaction or be coalesced. They must have the same results and leave the same rows as requests that
// run one by one.

type Grouping = 'alone' | 'together' | 'coalesced'

/** Returns the results in the order of the requests. */
async function answersTo(
  worker: TestWorker,
  texts: readonly string[],
  grouping: Grouping,
): Promise<unknown[]> {
  const from = worker.of('executed').length
  let published = from
  const publish = async (): Promise<void> => {
    await worker.runPending()
    const executed = worker.of('executed')
    for (const each of executed.slice(published)) worker.publish(each)
    published = executed.length
  }
  const requestIds =
    grouping === 'coalesced' ? worker.executeCoalesced(texts.map((text) => sql(text))) : []
  for (const text of grouping === 'coalesced' ? [] : texts) {
    requestIds.push(worker.execute(text))
    if (grouping === 'alone') await publish()
  }
  await publish()
  const answers = new Map<number, unknown>()
  for (const executed of worker.of('executed').slice(from)) {
    for (const each of worker.answersOf(executed)) {
      const { error, results } = outcomeOf({ ...executed, result: each.result })
      answers.set(each.requestId, error ? `${error.code} ${error.message}` : results)
    }
  }
  return requestIds.map((requestId) => answers.get(requestId))
}

interface Scenario {
  readonly schema: readonly string[]
  /** Written with foreign keys off. */
  readonly orphans?: string
  /** Requests that are sent together or one by one. */
  readonly waves: readonly (readonly string[])[]
  readonly queries: readonly string[]
}

async function play(
  { schema, orphans, waves, queries }: Scenario,
  grouping: Grouping,
): Promise<unknown[]> {
  using worker = await openLeader()
  for (const text of schema) await worker.result(text)
  if (orphans) await worker.run(orphans, [], true)
  const seen: unknown[] = []
  for (const wave of waves) {
    const answers = await answersTo(worker, wave, grouping)
    const rows: unknown[] = []
    for (const query of queries) rows.push(await worker.rows(query))
    seen.push({ requests: wave.map((text, i) => [text, answers[i]]), rows })
  }
  return seen
}

const scenarios: Record<string, Scenario> = {
  'a request that happens to fix an earlier violation of a constraint': {
    schema: [
      'CREATE TABLE t (id INTEGER PRIMARY KEY, up REFERENCES t (id) DEFERRABLE INITIALLY DEFERRED)',
    ],
    orphans: 'INSERT INTO t VALUES (1, 100)',
    waves: [['INSERT INTO t VALUES (3, 100), (100, NULL)', 'INSERT INTO t VALUES (4, 999)']],
    queries: ['SELECT * FROM t'],
  },
  'changes() in a trigger after a write to an FTS5 table': {
    schema: [
      'CREATE VIRTUAL TABLE words USING fts5(word)',
      'CREATE TABLE t (a)',
      'CREATE TABLE log (n)',
      'CREATE TRIGGER tr AFTER INSERT ON t BEGIN INSERT INTO log VALUES (changes()); END',
    ],
    waves: [["INSERT INTO words VALUES ('a')", 'INSERT INTO t VALUES (1)']],
    queries: ['SELECT n FROM log'],
  },
  'changes() as a default value after a write to an FTS5 table': {
    schema: [
      'CREATE VIRTUAL TABLE words USING fts5(word)',
      'CREATE TABLE t (a, n DEFAULT (changes()))',
    ],
    waves: [["INSERT INTO words VALUES ('a')", 'INSERT INTO t (a) VALUES (1) RETURNING n']],
    queries: ['SELECT n FROM t'],
  },
}

test.each(Object.entries(scenarios))(
  '%s has the same result in each grouping',
  async (_name, scenario) => {
    const alone = await play(scenario, 'alone')
    expect(await play(scenario, 'together')).toEqual(alone)
    expect(await play(scenario, 'coalesced')).toEqual(alone)
  },
)

const SCHEMA = [
  `CREATE TABLE parent (id INTEGER PRIMARY KEY, n UNIQUE, up REFERENCES parent (id) ON DELETE SET NULL)`,
  `CREATE TABLE child (id INTEGER PRIMARY KEY AUTOINCREMENT, p REFERENCES parent (id) ON DELETE CASCADE,
    x CHECK (x <> 7), UNIQUE (p, x))`,
  'CREATE TABLE word (k TEXT PRIMARY KEY, v INTEGER, twice AS (v * 2) STORED) WITHOUT ROWID',
  'CREATE TABLE log (id INTEGER PRIMARY KEY, what, seen)',
  'CREATE VIRTUAL TABLE body USING fts5(text)',
  'CREATE VIRTUAL TABLE box USING rtree(id, a, b)',
  "CREATE TRIGGER t1 BEFORE INSERT ON word WHEN new.v = 3 BEGIN SELECT RAISE(ROLLBACK, 'three'); END",
  "CREATE TRIGGER t2 BEFORE INSERT ON word WHEN new.v = 4 BEGIN SELECT RAISE(FAIL, 'four'); END",
  'CREATE TRIGGER t3 BEFORE INSERT ON word WHEN new.v = 5 BEGIN SELECT RAISE(IGNORE); END',
  `CREATE TRIGGER t4 AFTER UPDATE ON parent
    BEGIN INSERT INTO log (what, seen) VALUES ('parent', last_insert_rowid()); END`,
]
const QUERIES = [
  'SELECT * FROM parent ORDER BY id',
  'SELECT * FROM child ORDER BY id',
  'SELECT * FROM word ORDER BY k',
  'SELECT * FROM log ORDER BY id',
  'SELECT rowid, * FROM body ORDER BY rowid',
  "SELECT rowid FROM body WHERE body MATCH 'a' ORDER BY rowid",
  'SELECT * FROM box ORDER BY id',
  'SELECT * FROM sqlite_sequence',
  'PRAGMA integrity_check',
]
const CONFLICTS = ['', '', '', 'OR IGNORE', 'OR REPLACE', 'OR FAIL', 'OR ROLLBACK', 'OR ABORT']
const TEXTS = ["'a'", "'b'", "'a b'", "'c'", "''"]

/** `below(n)` returns a random integer from 0 to n - 1. */
function randomRequest(below: (n: number) => number): string {
  const n = (): number => below(8)
  const or = (): string => CONFLICTS[below(CONFLICTS.length)]!
  const text = (): string => TEXTS[below(TEXTS.length)]!
  const returning = (what: string): string => (below(3) === 0 ? ` RETURNING ${what}` : '')
  const kinds = [
    () => `INSERT ${or()} INTO parent VALUES (${n()}, ${n()}, NULL)${returning('id, n')}`,
    () => `INSERT ${or()} INTO parent (n, up) VALUES (${n()}, NULL), (${n()}, ${n()})`,
    () => `UPDATE ${or()} parent SET n = ${n()} WHERE id = ${n()}${returning('*')}`,
    () => `UPDATE ${or()} parent SET up = ${n()} WHERE id < ${n()}`,
    () => `DELETE FROM parent WHERE id = ${n()}${returning('*')}`,
    () => `INSERT ${or()} INTO child (p, x) VALUES (${n()}, ${n()}), (${n()}, ${n()})`,
    () =>
      `INSERT INTO child (p, x) VALUES (${n()}, ${n()}) ON CONFLICT (p, x) DO UPDATE SET x = x + 1`,
    () => `INSERT ${or()} INTO word (k, v) VALUES (${text()}, ${n()}), (${text()}, ${n()})`,
    () => `REPLACE INTO word (k, v) SELECT k, v + 1 FROM word${returning('k, twice')}`,
    () => `INSERT ${or()} INTO body (rowid, text) VALUES (${n()}, ${text()})`,
    () => `UPDATE body SET text = ${text()} WHERE body MATCH 'a'`,
    () => `INSERT ${or()} INTO box VALUES (${n()}, ${n()}, ${n()})`,
    () => `INSERT INTO log (what, seen) SELECT 'x' || changes(), last_insert_rowid()`,
    () => `WITH a AS (SELECT ${n()} AS z) INSERT INTO log (what) SELECT z FROM a WHERE z > 3`,
    () => `WITH a AS (SELECT count(*) AS z FROM body) SELECT z FROM a`,
    () => 'PRAGMA defer_foreign_keys = ON',
    () => 'PRAGMA recursive_triggers = ON',
    () => 'COMMIT',
    () => 'SAVEPOINT x',
    () => `INSERT INTO log (what) VALUES ('s1'); INSERT INTO log (what) VALUES ('s2')`,
  ]
  return kinds[below(kinds.length)]!()
}

test(
  'random requests have the same results together, coalesced and alone',
  { timeout: 120_000 },
  async () => {
    const random = createSeededRandom(SEED)
    const below = (n: number): number => randomInteger(random, 0, n - 1)
    const waves = Array.from({ length: 60 }, () =>
      Array.from({ length: 1 + below(12) }, () => randomRequest(below)),
    )
    const scenario = { schema: SCHEMA, waves, queries: QUERIES }
    const alone = await play(scenario, 'alone')
    for (const grouping of ['together', 'coalesced'] as const) {
      for (const [i, wave] of (await play(scenario, grouping)).entries()) {
        expect(wave, `wave ${i}, ${grouping}`).toEqual(alone[i])
      }
    }
  },
)
