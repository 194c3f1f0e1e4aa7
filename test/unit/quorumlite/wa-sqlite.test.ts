import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { createLocalDatabase } from '../../../packages/quorumlite/src/local/local-database.ts'
import type { WaSqlite } from '../../../packages/quorumlite/src/local/wa-sqlite.ts'
import { arrival, openInline, openThreaded, type LocalCopy } from './support/local-copy.ts'

let copy: LocalCopy
let local: WaSqlite

async function open(opening: Promise<LocalCopy>): Promise<void> {
  copy = await opening
  const { databases } = copy
  const waitFor = (): Promise<void> => Promise.resolve()
  local = await createLocalDatabase({ name: 'main', databases, waitFor }).waSqlite()
}

const all = async (sql: string): Promise<unknown[][]> =>
  (await local.sqlite3.execWithParams(local.db, sql, [])).rows

/** Registers a function that returns its argument. */
function defineSame(): void {
  const { sqlite3, db, SQLite } = local
  sqlite3.create_function(db, 'same', 1, SQLite.SQLITE_UTF8, 0, (context, [value]) =>
    sqlite3.result(context, sqlite3.value(value!)),
  )
}

afterEach(() => {
  local.close()
  copy.close()
})

describe.each([
  ['of a node with threads', () => openThreaded()],
  ['of an inline node', openInline],
] as const)('wa-sqlite on the local copy %s', (_, openCopy) => {
  beforeEach(() => open(openCopy()))

  test.each(['create_module', 'set_authorizer', 'progress_handler', 'vfs_register'])(
    'says that %s is not supported',
    (name) => {
      const api = local.sqlite3 as unknown as Record<string, (...values: unknown[]) => unknown>
      expect(() => api[name]!(local.db, () => 0)).toThrow(`${name} is not supported`)
    },
  )

  test("an error of a binding has SQLite's message", async () => {
    for await (const statement of local.sqlite3.statements(local.db, 'SELECT ?')) {
      const api = local.sqlite3 as unknown as Record<string, (...values: number[]) => number>
      expect(() => api['bind_int']!(statement, 2, 0)).toThrow('column index out of range')
    }
  })

  test('reports changes and limits', () => {
    const api = local.sqlite3 as unknown as Record<string, (...values: number[]) => number>
    const SQLITE_LIMIT_COLUMN = 2
    expect(api['changes']!(local.db)).toBe(0)
    expect(api['limit']!(local.db, SQLITE_LIMIT_COLUMN, -1)).toBe(2000)
  })

  test('reads values of every type and passes them to functions', async () => {
    const values = ['naïve\0☃', '', new Uint8Array([0, 255]), new Uint8Array(), 1.5, null]
    const integers = [7, -(2 ** 40), 9_007_199_254_740_993n]
    defineSame()
    for (const value of [...values, ...integers]) {
      const found = await local.sqlite3.execWithParams(local.db, 'SELECT ?1 AS v, same(?1)', [
        value,
      ])
      expect(found.rows).toEqual([[value, value]])
    }
  })

  test('sees a commit in the next statement, but not in an open one', async () => {
    copy.pages.fill(1_000)
    const { sqlite3, db, SQLite } = local
    let count = 0
    for await (const statement of sqlite3.statements(db, 'SELECT v FROM t')) {
      while ((await sqlite3.step(statement)) === SQLite.SQLITE_ROW) {
        expect(sqlite3.row(statement)).toEqual([`value ${++count}`])
        if (count === 1) copy.pages.commit("UPDATE t SET v = 'new' WHERE id > 1")
        if (count === 2) copy.pages.commit('DELETE FROM t WHERE id > 1')
      }
    }
    expect(count).toBe(1_000)
    expect(await all('SELECT count(*) FROM t')).toEqual([[1]])
  })

  test('sees one version from BEGIN to COMMIT', async () => {
    copy.pages.fill(2)
    await all('BEGIN')
    expect(await all('SELECT count(*) FROM t')).toEqual([[2]])
    copy.pages.commit('DELETE FROM t')
    expect(await all('SELECT count(*) FROM t')).toEqual([[2]])
    await all('COMMIT')
    expect(await all('SELECT count(*) FROM t')).toEqual([[0]])
  })

  test('binds by name, and again after a reset', async () => {
    copy.pages.fill(3)
    const { sqlite3, db, SQLite } = local
    const seen: unknown[] = []
    for await (const statement of sqlite3.statements(db, 'SELECT v FROM t WHERE id = :id')) {
      for (const id of [1, 3]) {
        sqlite3.bind_collection(statement, { ':id': id })
        while ((await sqlite3.step(statement)) === SQLite.SQLITE_ROW)
          seen.push(sqlite3.row(statement))
        await sqlite3.reset(statement)
      }
    }
    expect(seen).toEqual([['value 1'], ['value 3']])
  })

  test.each([
    ["INSERT INTO t VALUES (1, 'x')", 'STATEMENT_REFUSED', 'execute()'],
    ['CREATE TEMP TABLE x (y)', 'STATEMENT_REFUSED', 'transaction()'],
    ['BEGIN IMMEDIATE', 'STATEMENT_REFUSED', 'execute()'],
    ['SELECT * FROM missing', 'SQL_ERROR', ''],
  ])('refuses %j with %s', async (sql, code, hint) => {
    const hinted = expect.stringContaining(hint) as string
    await expect(all(sql)).rejects.toMatchObject({ code, hint: hinted })
    expect(await all('SELECT 1')).toEqual([[1]])
  })

  test('reports the error that a function threw', async () => {
    const { sqlite3, db, SQLite } = local
    sqlite3.create_function(db, 'fails', 0, SQLite.SQLITE_UTF8, 0, () => {
      throw new RangeError('no score')
    })
    await expect(all('SELECT fails()')).rejects.toMatchObject({
      code: 'SQL_ERROR',
      message: 'no score',
      cause: { cause: new RangeError('no score') },
    })
  })

  test('keeps its functions after the database was replaced', async () => {
    copy.pages.fill(1)
    defineSame()
    expect(await all('SELECT same(v) FROM t')).toEqual([['value 1']])
    copy.pages.replace()
    await arrival()
    expect(await all('SELECT same(v) FROM t')).toEqual([['new']])
  })

  test('does not mix versions when the database is replaced in a transaction', async () => {
    copy.pages.fill(1_000)
    await all('BEGIN')
    await all('SELECT 1 FROM sqlite_schema')
    copy.pages.replace()
    await arrival()
    await expect(all('SELECT v FROM t')).rejects.toMatchObject({ code: 'SNAPSHOT_TOO_OLD' })
    // The error may have ended the transaction.
    await all('ROLLBACK').catch(() => undefined)
    expect(await all('SELECT v FROM t')).toEqual([['new']])
  })

  test('says that the database was dropped', async () => {
    copy.pages.drop()
    await arrival()
    await expect(all('SELECT 1 FROM t')).rejects.toMatchObject({ code: 'UNAVAILABLE' })
  })

  test('ends its open statements when it is closed', async () => {
    copy.pages.fill(1_000)
    const reading = local.sqlite3.exec(local.db, 'SELECT v FROM t', () => local.close())
    await expect(reading).rejects.toMatchObject({ code: 'CLOSED' })
    await expect(all('SELECT 1')).rejects.toMatchObject({ code: 'CLOSED' })
    copy.pages.commit('DELETE FROM t')
    copy.pages.engine.collectReaders()
    expect(copy.pages.store.info()).toMatchObject({ pinnedVersions: 0, heldPages: 0 })
  })
})

describe('wa-sqlite in a node with threads', () => {
  test('is interrupted when it blocks the thread for too long', async () => {
    await open(openThreaded({ timeLimitMs: 1 }))
    const endless = 'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) '
    await expect(all(`${endless} SELECT max(i) FROM n`)).rejects.toMatchObject({
      code: 'INTERRUPTED',
    })
  })

  test('says that the node was closed, also in an open statement', async () => {
    await open(openThreaded())
    copy.pages.fill(1_000)
    const reading = local.sqlite3.exec(local.db, 'SELECT v FROM t', () => copy.databases.close())
    await expect(reading).rejects.toMatchObject({ code: 'CLOSED', message: 'the node was closed' })
    await expect(all('SELECT 1')).rejects.toMatchObject({ code: 'CLOSED' })
  })
})
