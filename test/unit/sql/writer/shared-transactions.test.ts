import { createVirtualClock } from '@quorumlite/testing'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import type { Executed } from '../../../../packages/core/sql/src/protocol/request-messages.ts'
import { SHARED_REQUESTS_MAX } from '../../../../packages/core/sql/src/writer/group-commit.ts'
import { openLeader, outcomeOf, sql, type TestWorker, type Outcome } from '../support/sql-worker.ts'

// Requests that arrive together run in one transaction, with the same results as if they ran alone.

let worker: TestWorker

beforeEach(async () => {
  worker = await openLeader()
  await worker.result('CREATE TABLE t (id INTEGER PRIMARY KEY, name TEXT UNIQUE)')
})

afterEach(() => worker[Symbol.dispose]())

/** Returns the outcome of each request and the requests of each commit. */
async function together(
  ...texts: string[]
): Promise<{ outcomes: (Outcome | undefined)[]; commits: number[][] }> {
  const requestIds = texts.map((text) => worker.execute(text))
  await worker.runPending()
  const reports = worker.of('executed').filter(({ requestId }) => requestId >= requestIds[0]!)
  for (const executed of reports) worker.publish(executed)
  const outcomes = new Map<number, Outcome>()
  for (const executed of reports) {
    for (const { requestId, result } of answersOf(executed)) {
      outcomes.set(requestId, outcomeOf({ ...executed, result }))
    }
  }
  return {
    outcomes: requestIds.map((requestId) => outcomes.get(requestId)),
    commits: reports.map((executed) =>
      answersOf(executed).map(({ requestId }) => requestIds.indexOf(requestId)),
    ),
  }
}

function answersOf({ requestId, result, others }: Executed): Executed['others'] {
  return [{ requestId, result }, ...others]
}

const names = async (): Promise<unknown[]> =>
  (await worker.rows('SELECT name FROM t ORDER BY id')).flat()

describe('requests that arrive together', () => {
  test('are one commit, and each has its own result', async () => {
    const { outcomes, commits } = await together(
      "INSERT INTO t (name) VALUES ('a'), ('b')",
      "UPDATE t SET name = 'c' WHERE name = 'b'",
      "INSERT INTO t (name) VALUES ('d') RETURNING id",
      'DELETE FROM t WHERE id > 100',
    )
    expect(commits).toEqual([[0, 1, 2, 3]])
    expect(outcomes.map((outcome) => outcome?.results[0])).toMatchObject([
      { changes: 2, lastInsertRowid: 2 },
      { changes: 1, lastInsertRowid: undefined },
      { changes: 1, lastInsertRowid: 3, rows: [[3]] },
      { changes: 0, lastInsertRowid: undefined },
    ])
    expect(await names()).toEqual(['a', 'c', 'd'])
  })

  test('each start with a last_insert_rowid() of 0', async () => {
    const { commits } = await together(
      "INSERT INTO t VALUES (41, 'a')",
      "INSERT INTO t SELECT 50, 'rowid ' || last_insert_rowid()",
    )
    expect(commits).toEqual([[0, 1]])
    expect(await names()).toEqual(['a', 'rowid 0'])
  })

  test('do not count changes that FTS5 deferred from the previous request', async () => {
    await worker.result('CREATE VIRTUAL TABLE words USING fts5(word)')
    await worker.result("CREATE VIRTUAL TABLE terms USING fts5vocab('words', 'row')")
    const { outcomes } = await together(
      "INSERT INTO words VALUES ('a')",
      'WITH one AS (SELECT 1) SELECT term FROM terms',
      "INSERT INTO words VALUES ('b')",
      "INSERT INTO t (name) SELECT 'changes ' || changes()",
    )
    expect(outcomes[1]?.results).toMatchObject([{ changes: 0, rows: [['a']] }])
    expect(await names()).toEqual(['changes 0'])
  })

  test('share a transaction up to a maximum number', async () => {
    const texts = Array.from(
      { length: SHARED_REQUESTS_MAX + 2 },
      (_, i) => `INSERT INTO t VALUES (${i}, NULL)`,
    )
    const { commits } = await together(...texts)
    expect(commits.map(({ length }) => length)).toEqual([SHARED_REQUESTS_MAX, 2])
  })

  test('share a transaction up to a total size of their parameters', async () => {
    const insert = (bytes: number): number =>
      worker.execute('INSERT INTO t (name) VALUES (?)', [new Uint8Array(bytes).fill(bytes)])
    const requestIds = [100, 200_000, 100_000, 101, 102].map(insert)
    await worker.runPending()
    const commits = worker.of('executed').slice(-2)
    expect(commits.map(({ requestId }) => requestIds.indexOf(requestId))).toEqual([0, 3])
    expect(commits.map(({ others }) => others.length)).toEqual([2, 1])
  })

  test('share a transaction up to a total size of their results, including column names', async () => {
    const name = 'x'.repeat(20_000)
    const insert = (id: number): string =>
      `INSERT INTO t VALUES (${id}, NULL) RETURNING id "${name}"`
    const { commits } = await together(...[1, 2, 3, 4, 5].map(insert))
    expect(commits).toEqual([[0, 1], [2, 3], [4]])
  })

  test('do not share a transaction without pipelining', async () => {
    worker[Symbol.dispose]()
    worker = await openLeader({ pipeline: false })
    await worker.result('CREATE TABLE t (id INTEGER PRIMARY KEY, name TEXT UNIQUE)')
    const { commits } = await together("INSERT INTO t VALUES (1, 'a')", 'DELETE FROM t')
    expect(commits).toEqual([[0]])
  })
})

describe('a request that fails', () => {
  const insert = (name: string): string => `INSERT INTO t (name) VALUES ('${name}')`

  test('does not affect those before and after it', async () => {
    const { outcomes, commits } = await together(
      insert('a'),
      insert('b'),
      insert('a'),
      insert('c'),
      insert('d'),
    )
    expect(outcomes.map((outcome) => outcome?.error?.code)).toEqual([
      undefined,
      undefined,
      'CONSTRAINT_UNIQUE',
      undefined,
      undefined,
    ])
    expect(commits).toEqual([[0, 1], [2], [3, 4]])
    expect(await names()).toEqual(['a', 'b', 'c', 'd'])
  })

  test('runs at most twice, however many time slices the requests before it need', async () => {
    worker[Symbol.dispose]()
    const clock = createVirtualClock()
    worker = await openLeader({ clock })
    await worker.result('CREATE TABLE t (id INTEGER PRIMARY KEY, name TEXT)')
    // Each reading of the clock adds a millisecond.
    const start = clock.nowMs()
    let readings = 0
    clock.nowMs = () => start + readings++
    const wallMs = vi.spyOn(clock, 'wallMs')
    // A request that happens to be the first of its time slice runs only once.
    const runs = []
    for (let length = 9; length <= 13; length++) {
      await worker.result('DELETE FROM t')
      wallMs.mockClear()
      const before = Array.from({ length }, (_, id) => `INSERT INTO t VALUES (${id}, NULL)`)
      const { outcomes } = await together(...before, "INSERT INTO t VALUES (0, datetime('now'))")
      expect(outcomes.map((outcome) => outcome?.error?.code)).toEqual([
        ...before.map(() => undefined),
        'CONSTRAINT_PRIMARYKEY',
      ])
      runs.push(wallMs.mock.calls.length)
    }
    expect(Math.max(...runs)).toBe(2)
  })

  test.each(['FAIL', 'ROLLBACK'])(
    'with OR %s does not roll back other requests',
    async (resolution) => {
      const { outcomes } = await together(
        insert('a'),
        `INSERT OR ${resolution} INTO t (name) VALUES ('x'), ('a')`,
        insert('b'),
      )
      expect(outcomes.map((outcome) => outcome?.error?.code)).toEqual([
        undefined,
        'CONSTRAINT_UNIQUE',
        undefined,
      ])
      expect(await names()).toEqual(['a', 'b'])
    },
  )

  test('because of a deferred constraint fails even if the next request would satisfy it', async () => {
    await worker.result('CREATE TABLE parent (id INTEGER PRIMARY KEY)')
    await worker.result(
      'CREATE TABLE child (parent REFERENCES parent (id) DEFERRABLE INITIALLY DEFERRED)',
    )
    const { outcomes } = await together(
      insert('a'),
      'INSERT INTO child VALUES (7)',
      'INSERT INTO parent VALUES (7)',
    )
    expect(outcomes.map((outcome) => outcome?.error?.message)).toEqual([
      undefined,
      'FOREIGN KEY constraint failed',
      undefined,
    ])
    expect(await worker.rows('SELECT * FROM child')).toEqual([])
  })

  test('to compile does not prevent others from sharing a transaction', async () => {
    const { outcomes, commits } = await together(
      insert('a'),
      insert('b'),
      'INSERT INTO missing VALUES (1)',
    )
    expect(outcomes.at(-1)?.error?.message).toBe('no such table: missing')
    expect(commits).toEqual([[0, 1], [2]])
  })
})

describe('a request runs alone', () => {
  test.each([
    ['if it is a script', "INSERT INTO t VALUES (8, 'x'); INSERT INTO t VALUES (9, 'y')"],
    ['if it changes the schema', 'CREATE TABLE u (x)'],
    ['if it cannot run in a transaction', 'VACUUM'],
    ['if it has a large result', "INSERT INTO t VALUES (8, 'x') RETURNING zeroblob(100000)"],
  ])('%s', async (_, text) => {
    const { outcomes, commits } = await together(
      "INSERT INTO t VALUES (1, 'a')",
      "INSERT INTO t VALUES (2, 'b')",
      text,
      "INSERT INTO t VALUES (3, 'c')",
      "INSERT INTO t VALUES (4, 'd')",
    )
    expect(outcomes.map((outcome) => outcome?.error)).toEqual(Array(5).fill(undefined))
    expect(commits).toEqual([[0, 1], [2], [3, 4]])
  })

  test('if it has several statements or disables foreign keys', async () => {
    worker.execute('DELETE FROM t')
    worker.execute([sql('DELETE FROM t'), sql('DELETE FROM t')])
    worker.execute('DELETE FROM t', [], true)
    worker.execute('DELETE FROM t')
    await worker.runPending()
    expect(worker.of('executed').filter(({ others }) => others.length > 0)).toEqual([])
  })
})
