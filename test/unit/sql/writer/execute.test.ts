import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { openLeader, sql, type TestWorker } from '../support/sql-worker.ts'

let worker: TestWorker

beforeEach(async () => {
  worker = await openLeader()
  await worker.result('CREATE TABLE t (id INTEGER PRIMARY KEY, name TEXT UNIQUE)')
})

afterEach(() => worker[Symbol.dispose]())

const names = async (): Promise<unknown[]> =>
  (await worker.rows('SELECT name FROM t ORDER BY id')).flat()

describe('results', () => {
  test('a write returns its changes and its rowid, and is one commit', async () => {
    const { executed, results } = await worker.run("INSERT INTO t (name) VALUES ('a'), ('b')")
    expect(results).toEqual([{ changes: 2, lastInsertRowid: 2, columns: [], rows: [] }])
    expect(executed).toMatchObject({ database: 1, epoch: 0, term: 1, speculation: 2 })
    expect(executed.pages.length).toBeGreaterThan(0)
    expect(await names()).toEqual(['a', 'b'])
  })

  test('a SELECT in the writer returns rows and commits no pages', async () => {
    await worker.run("INSERT INTO t (name) VALUES ('a')")
    const { executed, results } = await worker.run('SELECT id, name FROM t')
    expect(results).toEqual([
      { changes: 0, lastInsertRowid: undefined, columns: ['id', 'name'], rows: [[1, 'a']] },
    ])
    expect(executed).toMatchObject({ speculation: 0, pages: new Uint8Array(0) })
  })

  test('RETURNING rows come with the changes', async () => {
    const text = 'INSERT INTO t (name) VALUES (?), (?) RETURNING id, upper(name) AS n'
    const result = await worker.result(text, ['a', 'b'])
    expect(result).toEqual({
      changes: 2,
      lastInsertRowid: 2,
      columns: ['id', 'n'],
      rows: [
        [1, 'A'],
        [2, 'B'],
      ],
    })
  })

  test('each statement of a batch has its own result', async () => {
    const { results } = await worker.run([
      sql('INSERT INTO t (name) VALUES (?), (?)', ['a', 'b']),
      sql('CREATE TABLE u (x)'),
      sql('DELETE FROM t WHERE name = :name', { name: 'a' }),
      sql('SELECT count(*) FROM t'),
      sql('WITH one AS (SELECT 1) SELECT * FROM one'),
    ])
    expect(results.map(({ changes }) => changes)).toEqual([2, 0, 1, 0, 0])
    expect(results.map(({ lastInsertRowid }) => lastInsertRowid)).toEqual([
      2,
      undefined,
      undefined,
      undefined,
      undefined,
    ])
    expect(results[3]?.rows).toEqual([[1]])
    expect(worker.of('executed').at(-1)?.speculation).toBe(2)
  })

  test('an empty batch and a text without a statement succeed with an empty result', async () => {
    expect((await worker.run([])).results).toEqual([])
    const nothing = { changes: 0, lastInsertRowid: undefined, columns: [], rows: [] }
    expect(await worker.result('-- only a comment')).toEqual(nothing)
    expect(await worker.result(' ; ')).toEqual(nothing)
  })

  test('last_insert_rowid() returns the rowid of an earlier statement of the batch', async () => {
    const { results } = await worker.run([
      sql("INSERT INTO t VALUES (41, 'a')"),
      sql('INSERT INTO t SELECT last_insert_rowid() + 1, ?', ['b']),
    ])
    expect(results.map(({ lastInsertRowid }) => lastInsertRowid)).toEqual([41, 42])
  })
})

describe('scripts', () => {
  test('a text without parameters can have several statements, which run in one transaction', async () => {
    const result = await worker.result(
      "CREATE TABLE u (x); INSERT INTO u VALUES (1), (2); INSERT INTO t (name) VALUES ('a'); SELECT x FROM u;",
    )
    expect(result).toMatchObject({ changes: 3, columns: ['x'], rows: [[1], [2]] })
    expect(worker.of('executed').map(({ speculation }) => speculation)).toEqual([1, 2])
  })

  test('a script that fails is rolled back', async () => {
    const error = await worker.error(
      "INSERT INTO t (name) VALUES ('a'); INSERT INTO missing VALUES (1)",
    )
    expect(error).toMatchObject({ code: 'SQL_ERROR', message: 'no such table: missing' })
    expect(await names()).toEqual([])
  })

  test('a text with parameters must have exactly one statement', async () => {
    const text = 'INSERT INTO t (name) VALUES (?); INSERT INTO t (name) VALUES (?)'
    const error = await worker.error(text, ['a', 'b'])
    expect(error.code).toBe('INVALID_ARGUMENT')
    expect(error.hint).toContain('batch()')
    expect(
      (await worker.result('INSERT INTO t (name) VALUES (?) ; -- that is all', ['a'])).changes,
    ).toBe(1)
  })
})

describe('failures', () => {
  test('a failure is recorded with its code and statement, and the batch is rolled back', async () => {
    await worker.run("INSERT INTO t (name) VALUES ('a')")
    const error = await worker.error([
      sql("INSERT INTO t (name) VALUES ('b')"),
      sql("INSERT INTO t (name) VALUES ('a')"),
    ])
    expect(error).toMatchObject({ code: 'CONSTRAINT_UNIQUE', retryable: false })
    expect(error.message).toContain('UNIQUE constraint failed: t.name')
    expect(error.details).toMatchObject({ sqliteCode: 2067, statementIndex: 1 })
    expect(await names()).toEqual(['a'])
  })

  test('the offset of an error is in bytes of the text', async () => {
    const error = await worker.error("SELECT 'äö', nonsense FROM t")
    expect(error.details.sqlOffset).toBe(Buffer.byteLength("SELECT 'äö', "))
  })

  test.each([
    ['INSERT OR ROLLBACK', "INSERT OR ROLLBACK INTO t (name) VALUES ('a')"],
    ['RAISE(ROLLBACK)', 'INSERT INTO refuse VALUES (1)'],
  ])('%s rolls back the whole batch', async (_name, text) => {
    await worker.run("INSERT INTO t (name) VALUES ('a')")
    await worker.run(
      "CREATE TABLE refuse (x); CREATE TRIGGER r BEFORE INSERT ON refuse BEGIN SELECT RAISE(ROLLBACK, 'no'); END",
    )
    const error = await worker.error([
      sql("INSERT INTO t (name) VALUES ('before')"),
      sql(text),
      sql("INSERT INTO t (name) VALUES ('after')"),
    ])
    expect(error.code).toMatch(/^CONSTRAINT_/)
    expect(error.details.statementIndex).toBe(1)
    expect(await names()).toEqual(['a'])
  })

  test.each([
    ['INSERT OR FAIL', "INSERT OR FAIL INTO t (name) VALUES ('b'), ('a'), ('c')"],
    ['UPDATE OR FAIL', "UPDATE OR FAIL t SET name = 'z'"],
    ['ON CONFLICT FAIL', 'INSERT INTO picky VALUES (1), (1)'],
    ['RAISE(FAIL)', 'INSERT INTO watched VALUES (1), (2), (3)'],
  ])(
    '%s rolls back the rows before the conflict, and the worker continues',
    async (_name, text) => {
      await worker.run("INSERT INTO t (name) VALUES ('a'), ('d')")
      await worker.run('CREATE TABLE picky (x UNIQUE ON CONFLICT FAIL)')
      await worker.run(
        "CREATE TABLE watched (x); CREATE TRIGGER r BEFORE INSERT ON watched WHEN new.x = 3 BEGIN SELECT RAISE(FAIL, 'no'); END",
      )
      expect((await worker.error(text)).code).toMatch(/^CONSTRAINT_/)
      expect((await worker.error(text)).code).toMatch(/^CONSTRAINT_/)
      expect(await names()).toEqual(['a', 'd'])
      expect(await worker.rows('SELECT x FROM picky UNION ALL SELECT x FROM watched')).toEqual([])
    },
  )

  test('a deferred constraint that fails in COMMIT fails the request', async () => {
    await worker.run('CREATE TABLE c (t REFERENCES t DEFERRABLE INITIALLY DEFERRED)')
    for (const statements of [
      [sql('INSERT INTO c VALUES (99)')],
      [sql('INSERT INTO c VALUES (99)'), sql('SELECT 1')],
    ]) {
      const error = await worker.error(statements)
      expect(error.details.sqliteCode).toBe(787)
    }
    expect(await worker.rows('SELECT * FROM c')).toEqual([])
  })

  test.each([
    ['too few', 'INSERT INTO t VALUES (?, ?)', [1], 'INVALID_PARAMETER'],
    ['no', 'INSERT INTO t VALUES (?, ?)', [], 'INVALID_PARAMETER'],
    ['too many', 'INSERT INTO t VALUES (?, ?)', [1, 'a', 'b'], 'INVALID_PARAMETER'],
  ])('a statement with %s parameters fails', async (_name, text, parameters, code) => {
    expect((await worker.error(text, parameters)).code).toBe(code)
  })

  test('an unknown database is refused, not executed', async () => {
    const batch = { database: 'other', statements: [], foreignKeysOff: false }
    const requestId = worker.request({ kind: 'execute', database: 77, batch })
    await worker.runPending()
    expect(worker.refusal(requestId).code).toBe('DATABASE_NOT_FOUND')
  })
})

describe('refused statements', () => {
  test.each(['BEGIN', 'COMMIT', 'ROLLBACK', 'END', 'SAVEPOINT s', 'RELEASE s', 'BEGIN IMMEDIATE'])(
    '%s is refused and the hint names batch() and transaction()',
    async (text) => {
      const error = await worker.error(text)
      expect(error.code).toBe('STATEMENT_REFUSED')
      expect(error.hint).toMatch(/batch\(\).*transaction\(\)/)
      expect((await worker.error([sql("INSERT INTO t (name) VALUES ('a')"), sql(text)])).code).toBe(
        'STATEMENT_REFUSED',
      )
      expect(await names()).toEqual([])
    },
  )

  test.each([
    "ATTACH 'x' AS x",
    'CREATE TEMP TABLE x (y)',
    'CREATE TEMP VIEW x AS SELECT 1',
    'PRAGMA query_only = ON',
    'PRAGMA secure_delete = ON',
    'PRAGMA writable_schema = ON',
    'SELECT total_changes()',
  ])('%s is refused with the reason', async (text) => {
    const error = await worker.error(text)
    expect(error.code).toBe('STATEMENT_REFUSED')
    expect(error.message).not.toBe('')
  })

  test('COMMIT in a script is refused, too', async () => {
    expect((await worker.error("INSERT INTO t (name) VALUES ('a'); COMMIT;")).code).toBe(
      'STATEMENT_REFUSED',
    )
    expect(await names()).toEqual([])
  })

  test('VACUUM is allowed', async () => {
    await worker.run("INSERT INTO t (name) VALUES ('a')")
    expect((await worker.run('VACUUM')).error).toBeUndefined()
    expect(await names()).toEqual(['a'])
  })
})

describe('a request is not affected by the previous one', () => {
  test('last_insert_rowid() and changes() are reset', async () => {
    await worker.run("INSERT INTO t VALUES (7, 'a')")
    expect(await worker.result('SELECT last_insert_rowid(), changes()')).toMatchObject({
      rows: [[0, 0]],
    })
    expect(await worker.result('CREATE TABLE u (x)')).toMatchObject({
      changes: 0,
      lastInsertRowid: undefined,
    })
  })

  test('PRAGMA settings are reset', async () => {
    for (const setting of ['foreign_keys', 'defer_foreign_keys', 'recursive_triggers']) {
      const before = await worker.result(`PRAGMA ${setting}`)
      const { error } = await worker.run(`PRAGMA ${setting} = ${before.rows[0]?.[0] === 1 ? 0 : 1}`)
      // The PRAGMA may be refused, or accepted and reset.
      if (error) expect(error.code).toBe('STATEMENT_REFUSED')
      expect(await worker.result(`PRAGMA ${setting}`)).toEqual(before)
    }
  })

  test('foreign keys are enforced again after a request that disabled them', async () => {
    await worker.run('CREATE TABLE c (t REFERENCES t)')
    expect((await worker.error('INSERT INTO c VALUES (99)')).details.sqliteCode).toBe(787)
    expect((await worker.run('INSERT INTO c VALUES (99)', [], true)).error).toBeUndefined()
    expect(
      (await worker.run([sql('INSERT INTO c VALUES (98)'), sql('SELECT 1')], [], true)).error,
    ).toBeUndefined()
    expect((await worker.error('INSERT INTO c VALUES (97)')).details.sqliteCode).toBe(787)
    expect((await worker.rows('SELECT t FROM c')).flat()).toEqual([99, 98])
  })

  test('a failed request is rolled back', async () => {
    await worker.error([sql("INSERT INTO t VALUES (9, 'a')"), sql('nonsense')])
    expect(
      (await worker.result('SELECT last_insert_rowid(), changes(), count(*) FROM t')).rows,
    ).toEqual([[0, 0, 0]])
  })
})
