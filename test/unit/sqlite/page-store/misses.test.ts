// A database whose pages are on disk, in the engine that owns it and in a reader engine.
// wasm/test/model.c tests the rules of the page table.
import { thrownBy } from '@quorumlite/harness/errors'
import {
  type Connection,
  createEngine,
  createMemory,
  createReaderEngine,
  type Engine,
  exportDatabase,
  type PageSource,
  type PageStore,
  type ReaderEngine,
} from '@quorumlite/sqlite'
import { beforeEach, describe, expect, test } from 'vitest'
import { createDatabase, openReader, openWriter, rows, value } from '../support.ts'

const ROWS = 600
const COUNT = 'SELECT count(*) FROM t'
const UNREADABLE = { name: 'SQLITE_IOERR_DATA' }
/** A leaf of the table. */
const LEAF = 100

interface StoredPage {
  readonly hash: Uint8Array
  readonly data: Uint8Array
}

/** A root is the position of its version, from 1 on. */
class Disk implements PageSource {
  readonly versions: Map<number, StoredPage>[] = [new Map()]
  reads = 0

  checkpoint(of: PageStore): Uint8Array {
    using pin = of.pin()
    const pages = new Map(this.versions[pin.root[0]!])
    for (const { pgno, hash, data } of pin.changedPages(pin.rootVersion, 1, 2 * ROWS).pages) {
      if (hash && data) pages.set(pgno, { hash, data: data.slice() })
      else pages.delete(pgno)
    }
    const root = new Uint8Array(32).fill(this.versions.push(pages) - 1, 0, 1)
    of.addRoot(pin.version, root)
    return root
  }

  read(root: Uint8Array, pgno: number, hash: Uint8Array, page: Uint8Array | undefined): boolean {
    this.reads++
    const stored = this.versions[root[0]!]!.get(pgno)
    if (!stored) return false
    hash.set(stored.hash)
    page?.set(stored.data)
    return true
  }
}

let disk: Disk
let engine: Engine
let store: PageStore
let reader: ReaderEngine
let remote: Connection

/** Each read of the disk takes a millisecond, and nothing else takes time. */
const monotonicMs = (): number => disk.reads

beforeEach(async () => {
  disk = new Disk()
  engine = await createEngine({ memory: createMemory({ shared: true }), monotonicMs })
  engine.setPageSource(disk)
  {
    using built = createDatabase(engine, 'built')
    openWriter(built).exec(`CREATE TABLE t (v); INSERT INTO t
      WITH n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n LIMIT ${ROWS}) SELECT randomblob(3000) FROM n`)
    built.publish(built.speculativeCount)
    store = engine.createStore('main')
    store.openRoot(disk.checkpoint(built), built.pageCount, built.checksum)
  }
  const sharing = engine.sharing!
  reader = await createReaderEngine({ sharing, reader: engine.attachReader(), monotonicMs })
  reader.setPageSource(disk)
  remote = reader.open(store.address).connect({ profile: 'reader' })
  return () => {
    reader[Symbol.dispose]()
    engine[Symbol.dispose]()
  }
})

/** Returns the pages that are reported as damaged. */
function maintain(): number[] {
  const damaged: number[] = []
  engine.maintainPages((_, pgno) => damaged.push(pgno))
  return damaged
}

const pagesInMemory = (): number => engine.memoryUsage().pageBytes / 4096

test('a scan stays near the limit of the page memory', () => {
  expect(pagesInMemory()).toBe(0)
  engine.setPageMemory(64 * 4096)
  expect(value(openReader(store), COUNT)).toBe(ROWS)
  expect(pagesInMemory()).toBeLessThanOrEqual(68)
  maintain()
  expect(pagesInMemory()).toBeLessThanOrEqual(64)
  expect(pagesInMemory()).toBeGreaterThan(48)
})

describe('a reader engine', () => {
  test('reads missing pages by itself, and loads none', () => {
    expect(value(remote, COUNT)).toBe(ROWS)
    expect(value(remote, 'PRAGMA integrity_check')).toBe('ok')
    maintain()
    expect(pagesInMemory()).toBe(0)
  })

  test('has some of the pages loaded that it misses within a budget', () => {
    expect(reader.withinBudget(60_000, disk, () => value(remote, COUNT))).toBe(ROWS)
    maintain()
    expect(pagesInMemory()).toBe(1)
  })

  test('delays no eviction while it reads the disk', () => {
    expect(value(openReader(store), 'SELECT length(v) FROM t WHERE rowid = 1')).toBe(3000)
    const left: number[] = []
    reader.setPageSource({
      read(...args) {
        engine.evictPages(2 ** 30)
        left.push(pagesInMemory())
        return disk.read(...args)
      },
    })
    expect(pagesInMemory()).toBeGreaterThan(0)
    expect(value(remote, `SELECT length(v) FROM t WHERE rowid = ${ROWS}`)).toBe(3000)
    expect(new Set(left)).toEqual(new Set([0]))
  })

  test('keeps the root of its snapshot in use', () => {
    const rootsInUse = (): unknown[] => engine.rootsInUse().map(([position]) => position)
    const cursor = remote.cached('SELECT length(v) FROM t')
    expect(cursor.step(1)).toMatchObject({ done: false })
    openWriter(store).exec("UPDATE t SET v = 'x'")
    store.publish(1)
    disk.checkpoint(store)
    engine.evictPages(2 ** 30)
    expect(pagesInMemory()).toBe(0)
    expect(rootsInUse()).toEqual([2, 1])
    expect(value(remote, 'SELECT sum(length(v)) FROM t')).toBe(ROWS * 3000)
    cursor.reset()
    engine.collectReaders()
    expect(rootsInUse()).toEqual([2])
    expect(value(remote, 'SELECT sum(length(v)) FROM t')).toBe(ROWS)
  })

  test('without a source fails, and the writer then loads the page', () => {
    reader.setPageSource(undefined)
    const lookUp = (): unknown => value(remote, 'SELECT length(v) FROM t WHERE rowid = 300')
    // Page 1, the root of the table, an inner page and the leaf.
    for (let pages = 1; pages <= 4; pages++) {
      expect(thrownBy(lookUp)).toMatchObject(UNREADABLE)
      expect(maintain()).toEqual([])
      expect(pagesInMemory()).toBe(pages)
    }
    expect(lookUp()).toBe(3000)
  })
})

describe.each([
  ['the owning engine', () => [engine, openReader(store)] as const],
  ['a reader engine', () => [reader, remote] as const],
])('in %s', (_, open) => {
  test.each([
    ['does not match its hash', new Uint8Array(4096)],
    ['out of bounds', new Uint8Array(4097)],
  ])('a page that cannot be read (%s) fails its statements and is reported', (why, data) => {
    const [, connection] = open()
    const pages = disk.versions[1]!
    const sound = pages.get(LEAF)!
    pages.set(LEAF, { ...sound, data })
    for (const sql of [COUNT, 'PRAGMA integrity_check', 'PRAGMA quick_check']) {
      const error = thrownBy(() => rows(connection, sql))
      expect(error).toMatchObject({ ...UNREADABLE, message: expect.stringContaining(why) })
      expect(maintain()).toEqual([LEAF])
    }
    expect(value(connection, 'SELECT length(v) FROM t WHERE rowid = 1')).toBe(3000)
    expect(maintain()).toEqual([])
    pages.set(LEAF, sound)
    expect(value(connection, 'PRAGMA integrity_check')).toBe('ok')
  })

  test('count(*) stops at its deadline', () => {
    const [own, connection] = open()
    own.setTimeLimit(20)
    expect(thrownBy(() => value(connection, COUNT))).toMatchObject({
      name: 'SQLITE_INTERRUPT',
      interruptedBy: 'time-limit',
    })
    expect(disk.reads).toBeLessThan(30)
    own.setTimeLimit(undefined)
    expect(value(connection, COUNT)).toBe(ROWS)
    expect(maintain()).toEqual([])
  })
})

test('an unreadable page fails a write, an export and a delta, and changes nothing', () => {
  const follower = store.clone('follower')
  const writer = openWriter(store)
  const update = (): void => writer.exec('UPDATE t SET v = substr(v, 1, 3000 - 8) || randomblob(8)')
  const pages = disk.versions[1]!
  const sound = pages.get(LEAF)!
  const damaged = { ...sound, data: new Uint8Array(4096) }
  pages.set(LEAF, damaged)
  expect(thrownBy(update)).toMatchObject(UNREADABLE)
  expect(store.speculativeCount).toBe(0)
  expect(thrownBy(() => [...exportDatabase(store.pin())])).toMatchObject({ code: 'UNREADABLE' })
  pages.set(LEAF, sound)
  update()
  const { bytes } = store.takeCommit()!
  pages.set(LEAF, damaged)
  expect(thrownBy(() => follower.apply(bytes))).toMatchObject({ code: 'UNREADABLE' })
  expect(follower.checksum).toBe(store.checksum)
  pages.set(LEAF, sound)
  follower.apply(bytes)
  store.publish(1)
  expect(follower.checksum).toBe(store.checksum)
})
