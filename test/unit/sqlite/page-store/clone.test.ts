// Clones share pages, but changes of one database do not affect the other.
import { thrownBy } from '@quorumlite/harness/errors'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { PageStoreError, type Connection, type PageStore } from '@quorumlite/sqlite'
import { type Database, openDatabase, openReader, openWriter, rows, value } from '../support.ts'

let database: Database
let store: PageStore
let writer: Connection

beforeEach(async () => {
  database = await openDatabase()
  store = database.store
  writer = database.writer
  writer.exec('CREATE TABLE t (id INTEGER PRIMARY KEY, v)')
  writer.exec(
    'INSERT INTO t (v) WITH n(i) AS (VALUES(1) UNION ALL SELECT i+1 FROM n WHERE i<500) SELECT randomblob(3000) FROM n',
  )
  store.publish(store.speculativeCount)
})

afterEach(() => database[Symbol.dispose]())

const COUNT = 'SELECT count(*) FROM t'

function pageBytes(): number {
  return database.engine.memoryUsage().pageBytes
}

describe('a clone', () => {
  test('has the committed content of its source without speculative changes', () => {
    writer.exec('DELETE FROM t')
    const clone = store.clone('clone')
    using reader = openReader(clone)
    expect(value(reader, COUNT)).toBe(500)
    expect(clone.checksum).toBe(store.checksum)
    store.abort()
    expect(value(reader, COUNT)).toBe(500)
  })

  test('shares pages with its source until one of them changes them', () => {
    const before = pageBytes()
    const clone = store.clone('clone')
    expect(pageBytes()).toBe(before)
    using other = openWriter(clone)
    other.exec("UPDATE t SET v = 'x' WHERE id = 1")
    clone.publish(1)
    expect(pageBytes() - before).toBeGreaterThan(0)
    expect(pageBytes() - before).toBeLessThan(8 * 4096)
    clone[Symbol.dispose]()
    expect(pageBytes()).toBe(before)
  })

  test('and its source change independently, and either can be dropped first', () => {
    const clone = store.clone('clone')
    const again = clone.clone('again')
    using other = openWriter(clone)
    other.exec('DELETE FROM t WHERE id > 10')
    clone.publish(1)
    writer.exec('DROP TABLE t')
    store.publish(1)
    using reader = openReader(again)
    expect(value(reader, COUNT)).toBe(500)
    store[Symbol.dispose]()
    expect(value(reader, COUNT)).toBe(500)
    expect(value(openReader(clone), COUNT)).toBe(10)
    clone[Symbol.dispose]()
    expect(rows(reader, 'PRAGMA integrity_check')).toEqual([['ok']])
    expect(again.verify()).toEqual([])
  })

  test('can apply the commits of its source', () => {
    const clone = store.clone('clone')
    writer.exec("UPDATE t SET v = 'y' WHERE id % 7 = 0")
    const commit = store.takeCommit()
    clone.apply(commit!.bytes)
    store.publish(1)
    expect(clone.checksum).toBe(store.checksum)
    expect(clone.committedVersion).not.toBe(store.committedVersion)
  })

  test('is refused if its name exists or the source has no content', () => {
    expect(thrownBy(() => store.clone('main'))).toMatchObject({ code: 'EXISTS' })
    const empty = database.engine.createStore('empty')
    expect(thrownBy(() => empty.clone('clone'))).toBeInstanceOf(PageStoreError)
    expect(thrownBy(() => empty.clone('clone'))).toMatchObject({ code: 'STATE' })
  })

  test('that fails for lack of memory frees what it has allocated', () => {
    const { engine } = database
    const before = engine.memoryUsage()
    engine.setMemoryLimit(before.memoryBytes)
    let made = 0
    const error = thrownBy(() => {
      for (;;) store.clone(`clone ${++made}`)
    })
    expect(error).toMatchObject({ code: 'NO_MEMORY' })
    expect(pageBytes()).toBe(before.pageBytes)
    engine.setMemoryLimit(2 ** 32)
    expect(store.clone(`clone ${made}`).verify()).toEqual([])
  })
})
