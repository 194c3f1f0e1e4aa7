// wa-sqlite and this package's API give the same results for the same SQL.
import {
  createEngine,
  createWaSqliteModule,
  SqliteError,
  type Connection,
  type Engine,
  type PageStore,
  type SqlValue,
} from '@quorumlite/sqlite'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import * as SQLite from 'wa-sqlite'
import { PARAMETER_CORPUS, SQL_CORPUS } from './sql-corpus.ts'
import { createDatabase, openReader, openWriter } from './support.ts'

/** The result of a statement with either API. */
type Answer =
  | { readonly columns: readonly string[]; readonly rows: readonly (readonly SqlValue[])[] }
  | { readonly error: string; readonly code: number }

let engine: Engine

beforeEach(async () => {
  engine = await createEngine({ now: () => Date.UTC(2026, 10, 21), random: (into) => into.fill(7) })
})

const drive = (connection: Connection): SQLiteAPI =>
  SQLite.Factory(createWaSqliteModule(() => connection))

afterEach(() => engine[Symbol.dispose]())

function askThin(connection: Connection, sql: string): Answer {
  try {
    const { statement } = connection.prepare(sql)
    if (statement === undefined) return { columns: [], rows: [] }
    using running = statement
    const answered = running.all(undefined, { integers: 'mixed' })
    return { columns: running.columns, rows: answered }
  } catch (error) {
    if (!(error instanceof SqliteError)) throw error
    return { error: error.message, code: error.code }
  }
}

async function askWaSqlite(sqlite3: SQLiteAPI, db: number, sql: string): Promise<Answer> {
  const text = sqlite3.str_new(db, sql)
  try {
    const prepared = await sqlite3.prepare_v2(db, sqlite3.str_value(text))
    if (prepared === null) return { columns: [], rows: [] }
    try {
      const answered: SqlValue[][] = []
      while ((await sqlite3.step(prepared.stmt)) === SQLite.SQLITE_ROW) {
        answered.push(sqlite3.row(prepared.stmt).map(asSqlValue))
      }
      return { columns: sqlite3.column_names(prepared.stmt), rows: answered }
    } finally {
      await sqlite3.finalize(prepared.stmt)
    }
  } catch (error) {
    if (!(error instanceof SqliteError)) throw error
    return { error: error.message, code: error.code }
  } finally {
    sqlite3.str_finish(text)
  }
}

function asSqlValue(value: SQLiteCompatibleType): SqlValue {
  if (Array.isArray(value)) throw new Error('wa-sqlite returns blobs as Uint8Array')
  return value
}

function publishAll(store: PageStore): void {
  store.publish(store.speculativeCount)
}

describe('the same SQL has the same answers', () => {
  test.each(SQL_CORPUS)('$name', async ({ statements }) => {
    const thin = createDatabase(engine, 'thin')
    const wide = createDatabase(engine, 'wide')
    using connection = openWriter(thin)
    const sqlite3 = drive(openWriter(wide))
    const db = await sqlite3.open_v2('wide')
    for (const sql of statements) {
      const answer = askThin(connection, sql)
      expect(await askWaSqlite(sqlite3, db, sql), sql).toEqual(answer)
      expect(sqlite3.get_autocommit(db) !== 0, sql).toBe(connection.autocommit)
      publishAll(thin)
      publishAll(wide)
      expect(wide.checksum, sql).toBe(thin.checksum)
    }
    await sqlite3.close(db)
  })

  test('the corpus has answers and errors in it', () => {
    const store = createDatabase(engine)
    using connection = openWriter(store)
    const answers = SQL_CORPUS.flatMap(({ statements }) =>
      statements.map((sql) => askThin(connection, sql)),
    )
    expect(answers.filter((answer) => 'error' in answer).length).toBeGreaterThan(20)
    expect(
      answers.filter((answer) => 'rows' in answer && answer.rows.length > 0).length,
    ).toBeGreaterThan(60)
  })
})

describe('the same parameters have the same answers', () => {
  test.each(PARAMETER_CORPUS.map((parameter, index) => ({ index, parameter })))(
    'parameter $index',
    async ({ parameter }) => {
      const sql = 'INSERT INTO t VALUES (?1, typeof(?1), length(?1)) RETURNING *'
      const thin = createDatabase(engine, 'thin')
      const wide = createDatabase(engine, 'wide')
      using connection = openWriter(thin)
      connection.exec('CREATE TABLE t (v, type, length)')
      const direct = connection.cached(sql).all([parameter], { integers: 'mixed' })

      const sqlite3 = drive(openWriter(wide))
      const db = await sqlite3.open_v2('wide')
      await sqlite3.exec(db, 'CREATE TABLE t (v, type, length)')
      const text = sqlite3.str_new(db, sql)
      const prepared = await sqlite3.prepare_v2(db, sqlite3.str_value(text))
      if (prepared === null) throw new Error('there is a statement')
      sqlite3.bind_collection(prepared.stmt, [parameter])
      expect(await sqlite3.step(prepared.stmt)).toBe(SQLite.SQLITE_ROW)
      expect([sqlite3.row(prepared.stmt)]).toEqual(direct)
      expect(await sqlite3.step(prepared.stmt)).toBe(SQLite.SQLITE_DONE)
      await sqlite3.finalize(prepared.stmt)
      sqlite3.str_finish(text)
      publishAll(thin)
      publishAll(wide)
      expect(wide.checksum).toBe(thin.checksum)
      await sqlite3.close(db)
    },
  )
})

describe('a connection that only reads', () => {
  test('sees committed data and cannot write', async () => {
    const store = createDatabase(engine)
    using writer = openWriter(store)
    writer.exec("CREATE TABLE t (a); INSERT INTO t VALUES ('committed')")
    publishAll(store)
    writer.exec("INSERT INTO t VALUES ('speculative')")
    const sqlite3 = drive(openReader(store))
    const db = await sqlite3.open_v2('main')
    const read = async (): Promise<unknown> =>
      (await sqlite3.execWithParams(db, 'SELECT a FROM t', [])).rows
    expect(await read()).toEqual([['committed']])
    await expect(sqlite3.exec(db, "INSERT INTO t VALUES ('x')")).rejects.toMatchObject({
      code: SQLite.SQLITE_READONLY,
    })
    publishAll(store)
    expect(await read()).toEqual([['committed'], ['speculative']])
    await sqlite3.close(db)
  })
})

describe('functions in JavaScript', () => {
  let sqlite3: SQLiteAPI
  let db: number

  beforeEach(async () => {
    sqlite3 = drive(openWriter(createDatabase(engine)))
    db = await sqlite3.open_v2('main')
  })

  const first = async (sql: string): Promise<unknown> =>
    (await sqlite3.execWithParams(db, sql, [])).rows[0]?.[0]

  const define = (name: string, call: (...values: SQLiteCompatibleType[]) => unknown): number =>
    sqlite3.create_function(db, name, -1, SQLite.SQLITE_UTF8, 0, (context, values) => {
      const given = Array.from(values, (value) => sqlite3.value(value))
      sqlite3.result(context, call(...given) as SQLiteCompatibleType)
    })

  test.each(PARAMETER_CORPUS.map((parameter, index) => ({ index, parameter })))(
    'accept and return every value: parameter $index',
    async ({ parameter }) => {
      define('same', (value) => (value instanceof Uint8Array ? value.slice() : value))
      const sql = 'SELECT ?1, same(?1)'
      const { rows } = await sqlite3.execWithParams(db, sql, [parameter] as SQLiteCompatibleType[])
      expect(rows[0]![1]).toEqual(rows[0]![0])
    },
  )

  test('are called for each row, with any number of arguments', async () => {
    define('count_of', (...values) => values.length)
    expect(await first('SELECT count_of() || count_of(1) || count_of(1, 2, NULL)')).toBe('013')
  })

  test('may be replaced, and read their user data', async () => {
    define('version', () => 1)
    expect(await first('SELECT version()')).toBe(1)
    sqlite3.create_function(db, 'VERSION', -1, SQLite.SQLITE_UTF8, 42, (context) =>
      sqlite3.result(context, sqlite3.user_data(context) as number),
    )
    expect(await first('SELECT version()')).toBe(42)
  })

  test('fail their statement when they throw, and the next one runs', async () => {
    const thrown = new RangeError('no score below 0')
    define('fails', () => {
      throw thrown
    })
    await expect(first('SELECT fails()')).rejects.toMatchObject({
      message: 'no score below 0',
      code: SQLite.SQLITE_ERROR,
      cause: thrown,
    })
    await expect(first('SELECT nosuchcolumn')).rejects.not.toMatchObject({ cause: thrown })
    expect(await first('SELECT 1')).toBe(1)
  })

  test.each([async () => {}, () => 5])('must not return anything: %s', async (call) => {
    sqlite3.create_function(db, 'returns', 0, SQLite.SQLITE_UTF8, 0, call)
    await expect(first('SELECT returns()')).rejects.toThrow('result(context, value)')
  })

  test('can run other statements, but cannot use the one that calls them', async () => {
    let running = 0
    define('inner', () => sqlite3.data_count(running))
    for await (const statement of sqlite3.statements(db, 'SELECT inner()')) {
      running = statement
      await expect(sqlite3.step(statement)).rejects.toThrow('cannot use the statement')
    }
  })

  test('can close their connection: the statement fails, and the engine stays usable', async () => {
    const store = createDatabase(engine, 'other')
    const connection = openReader(store)
    const other = drive(connection)
    const handle = await other.open_v2('other')
    const call = (): void => connection[Symbol.dispose]()
    other.create_function(handle, 'ends', 0, SQLite.SQLITE_UTF8, 0, call)
    await expect(other.exec(handle, 'SELECT ends()')).rejects.toMatchObject({ code: 'CLOSED' })
    expect(await first('SELECT 1')).toBe(1)
    expect(engine.memoryUsage().connections).toBe(1)
  })

  test('that are aggregates are refused with an alternative', () => {
    const none = (): void => undefined
    const aggregate = (): number =>
      sqlite3.create_function(db, 'f', 1, SQLite.SQLITE_UTF8, 0, undefined, none, none)
    expect(aggregate).toThrow('json_group_array')
    expect(() => sqlite3.update_hook(db, none)).toThrow('update_hook is not supported')
  })
})

describe('the end of a connection', () => {
  test('closes its statements and frees its memory', async () => {
    const store = createDatabase(engine)
    const openAndClose = async (): Promise<void> => {
      const sqlite3 = drive(openReader(store))
      const db = await sqlite3.open_v2('main')
      sqlite3.create_function(db, 'f', 0, SQLite.SQLITE_UTF8, 0, () => undefined)
      const text = sqlite3.str_new(db, 'SELECT f() FROM sqlite_schema')
      const prepared = await sqlite3.prepare_v2(db, sqlite3.str_value(text))
      sqlite3.str_finish(text)
      await sqlite3.close(db)
      await expect(sqlite3.step(prepared!.stmt)).rejects.toMatchObject({ code: 'CLOSED' })
      expect(await sqlite3.finalize(prepared!.stmt)).toBe(SQLite.SQLITE_OK)
    }
    await openAndClose()
    const before = engine.memoryUsage()
    for (let i = 0; i < 100; i++) await openAndClose()
    expect(engine.memoryUsage()).toEqual(before)
  })

  test('open statements fail with an error when their store is disposed', async () => {
    const store = createDatabase(engine)
    const sqlite3 = drive(openWriter(store))
    const db = await sqlite3.open_v2('main')
    await sqlite3.exec(db, 'CREATE TABLE t (a); INSERT INTO t VALUES (1), (2)')
    const reading = sqlite3.exec(db, 'SELECT * FROM t', () => store[Symbol.dispose]())
    await expect(reading).rejects.toMatchObject({ code: 'CLOSED' })
    await expect(sqlite3.exec(db, 'SELECT * FROM t')).rejects.toMatchObject({ code: 'CLOSED' })
    await sqlite3.close(db)
    createDatabase(engine)
  })

  test('calls after the engine was disposed fail with an error', async () => {
    const sqlite3 = drive(openReader(createDatabase(engine)))
    const db = await sqlite3.open_v2('main')
    engine[Symbol.dispose]()
    await expect(sqlite3.exec(db, 'SELECT 1')).rejects.toMatchObject({ code: 'CLOSED' })
    await sqlite3.close(db)
  })
})

test('thousands of statements, with functions and errors, do not leak memory', async () => {
  const sqlite3 = drive(openWriter(createDatabase(engine)))
  const db = await sqlite3.open_v2('main')
  sqlite3.create_function(db, 'same', 1, SQLite.SQLITE_UTF8, 0, (context, [value]) =>
    sqlite3.result(context, sqlite3.value(value!)),
  )
  const run = async (count: number): Promise<number> => {
    for (let i = 0; i < count; i++) {
      const blob = new Uint8Array(1_000)
      await sqlite3.execWithParams(db, 'SELECT same(?), same(?)', ['x'.repeat(1_000), blob])
      await expect(sqlite3.exec(db, 'SELECT same(1, 2)')).rejects.toThrow('wrong number')
    }
    return engine.memoryUsage().allocatedBytes
  }
  const before = await run(100)
  expect(await run(3_000)).toBe(before)
})

test('a script continues after an empty statement', async () => {
  const sqlite3 = drive(openWriter(createDatabase(engine)))
  const db = await sqlite3.open_v2('main')
  const seen: unknown[] = []
  await sqlite3.exec(db, "SELECT 'é';; -- none\n; SELECT 2;", (row) => seen.push(row[0]))
  expect(seen).toEqual(['é', 2])
})
