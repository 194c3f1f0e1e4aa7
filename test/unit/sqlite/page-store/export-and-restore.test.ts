// Export and restore of whole databases.
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { thrownBy } from '@quorumlite/harness/errors'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { createEngine, exportDatabase, type PageStore } from '@quorumlite/sqlite'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { createDatabase, type Database, openDatabase, openReader, rows, value } from '../support.ts'

let database: Database
let store: PageStore

beforeEach(async () => {
  database = await openDatabase()
  store = database.store
  database.writer.exec(`CREATE TABLE t (id INTEGER PRIMARY KEY, v);
    INSERT INTO t (v) VALUES ('old')`)
  store.publish(2)
})

afterEach(() => database[Symbol.dispose]())

/** Exports a database as a file. */
function fileOf(from: PageStore): Uint8Array {
  using pin = from.pin()
  return new Uint8Array(Buffer.concat([...exportDatabase(pin)]))
}

/** A database file with tables of every kind. */
async function sampleFile(): Promise<Uint8Array> {
  using other = await openDatabase()
  other.writer.exec(`CREATE TABLE sample (id INTEGER PRIMARY KEY, text, blob);
    CREATE INDEX sample_text ON sample (text);
    CREATE VIRTUAL TABLE words USING fts5 (word);
    INSERT INTO sample (text, blob) SELECT 'text ' || value, zeroblob(value * 700) FROM json_each('[1,2,3,4,5,6,7,8,9]');
    INSERT INTO words VALUES ('apple pie'), ('cherry pie');
    DELETE FROM sample WHERE id = 4`)
  other.store.publish(other.store.speculativeCount)
  return fileOf(other.store)
}

function storeOf(file: Uint8Array): PageStore {
  const into = database.engine.createStore('other')
  const writer = into.restore()
  const pageCount = file.length / 4096
  for (let pgno = 1; pgno <= pageCount; pgno++) {
    writer.put(pgno, file.subarray((pgno - 1) * 4096, pgno * 4096))
  }
  writer.finish(pageCount)
  return into
}

describe('export', () => {
  test('has whole pages and is in rollback-journal mode', async () => {
    const file = await sampleFile()
    expect(file.length % 4096).toBe(0)
    expect(Buffer.from(file.subarray(0, 15)).toString()).toBe('SQLite format 3')
    expect([file[18], file[19]]).toEqual([1, 1])
  })

  test('has the state that was committed when it was pinned', () => {
    using pin = store.pin()
    database.writer.exec("INSERT INTO t (v) VALUES ('later')")
    store.publish(1)
    const file = new Uint8Array(Buffer.concat([...exportDatabase(pin)]))
    using reader = openReader(storeOf(file))
    expect(rows(reader, 'SELECT v FROM t')).toEqual([['old']])
  })

  test('can be opened by stock SQLite', async (context) => {
    if (!hasStockSqlite()) return context.skip(NO_STOCK_SQLITE)
    const directory = makeDirectory('test')
    try {
      const path = join(directory, 'exported.db')
      writeFileSync(path, await sampleFile())
      const ask = (sql: string): string =>
        execFileSync('sqlite3', [path, sql], { encoding: 'utf8' })
      expect(ask('PRAGMA integrity_check')).toBe('ok\n')
      expect(ask('SELECT count(*), sum(length(blob)) FROM sample')).toBe(`8|${(45 - 4) * 700}\n`)
      ask(
        "INSERT INTO sample (text) VALUES ('by stock SQLite'); PRAGMA journal_mode = DELETE; VACUUM",
      )
      using reader = openReader(storeOf(readFileSync(path)))
      expect(value(reader, 'SELECT text FROM sample WHERE blob IS NULL')).toBe('by stock SQLite')
      expect(rows(reader, "SELECT word FROM words ('cherry')")).toEqual([['cherry pie']])
      expect(value(reader, 'PRAGMA integrity_check')).toBe('ok')
    } finally {
      removeDirectory(directory)
    }
  })
})

const NO_STOCK_SQLITE = 'no sqlite3 command-line tool on this machine'

/** Whether the command-line tool of SQLite is installed. */
function hasStockSqlite(): boolean {
  try {
    execFileSync('sqlite3', ['--version'])
    return true
  } catch {
    return false
  }
}

describe('restore', () => {
  /** Copies all pages, as a checkpoint does. */
  function keep(from: PageStore): { pgno: number; data: Uint8Array; hash: Uint8Array }[] {
    using pin = from.pin()
    const kept: { pgno: number; data: Uint8Array; hash: Uint8Array }[] = []
    for (let next: number | undefined = 1; next !== undefined;) {
      const changed = pin.changedPages(0, next, 7)
      for (const page of changed.pages) {
        if (page.data === undefined || page.hash === undefined) continue
        kept.push({ pgno: page.pgno, data: page.data.slice(), hash: page.hash })
      }
      next = changed.next
    }
    return kept
  }

  test('returns the same pages', async () => {
    store = storeOf(await sampleFile())
    using engine = await createEngine()
    const restored = engine.createStore('main')
    const restore = restored.restore()
    for (const page of keep(store).toReversed()) restore.put(page.pgno, page.data, page.hash)
    expect(restored.pageCount).toBe(0)
    restore.finish(store.pageCount, store.checksum)
    expect(restored.info()).toMatchObject({ checksum: store.checksum, pageCount: store.pageCount })
    expect(restored.verify()).toEqual([])
    using reader = openReader(restored)
    expect(value(reader, 'PRAGMA integrity_check')).toBe('ok')
    expect(value(reader, 'SELECT count(*) FROM sample')).toBe(8)
  })

  test('refuses a page that does not match its hash', async () => {
    using engine = await createEngine()
    const restore = engine.createStore('main').restore()
    const page = keep(store)[0]
    if (page === undefined) throw new Error('the store has pages')
    page.data[4095] = (page.data[4095] as number) ^ 1
    expect(thrownBy(() => restore.put(page.pgno, page.data, page.hash))).toMatchObject({
      code: 'PAGE_DAMAGED',
    })
  })

  test('with an unexpected checksum disposes the store', async () => {
    using engine = await createEngine()
    const restored = engine.createStore('main')
    const restore = restored.restore()
    for (const page of keep(store)) restore.put(page.pgno, page.data)
    expect(thrownBy(() => restore.finish(store.pageCount, '0123456789abcdef'))).toMatchObject({
      code: 'DIVERGED',
    })
    expect(
      thrownBy(() => restored.connect({ view: 'committed', profile: 'reader' })),
    ).toMatchObject({
      code: 'CLOSED',
    })
    createDatabase(engine)
  })

  test('is refused for a store with pages', () => {
    const restore = store.restore()
    const page = keep(store)[0]
    expect(thrownBy(() => restore.put(1, page?.data ?? new Uint8Array(4096)))).toMatchObject({
      code: 'STATE',
    })
  })
})
