import { thrownBy } from '@quorumlite/harness/errors'
import type { PageStore, PinnedVersion } from '@quorumlite/sqlite'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { type Database, openDatabase } from '../support.ts'

let database: Database
let store: PageStore

beforeEach(async () => {
  database = await openDatabase()
  store = database.store
})

afterEach(() => database[Symbol.dispose]())

function run(sql: string): void {
  database.writer.exec(sql)
  store.publish(store.speculativeCount)
}

/** All changes since a version, as read by a checkpoint. */
function changes(pin: PinnedVersion, since: number, maxPages: number): [number, string][] {
  const all: [number, string][] = []
  for (let next: number | undefined = 1; next !== undefined;) {
    const changed = pin.changedPages(since, next, maxPages)
    expect(changed.pages.length).toBeLessThanOrEqual(maxPages)
    for (const page of changed.pages) all.push([page.pgno, page.data ? 'page' : 'deleted'])
    next = changed.next
  }
  return all
}

describe('changedPages', () => {
  test('lists only the pages that changed since a version', () => {
    run(
      "CREATE TABLE a (v); CREATE TABLE b (v); INSERT INTO a VALUES ('x'); INSERT INTO b VALUES ('y')",
    )
    const since = store.committedVersion
    run("INSERT INTO b VALUES ('z')")
    using pin = store.pin()
    expect(changes(pin, since, 100)).toEqual([[3, 'page']])
    expect(changes(pin, pin.version, 100)).toEqual([])
    expect(changes(pin, 0, 100)).toEqual([
      [1, 'page'],
      [2, 'page'],
      [3, 'page'],
    ])
  })

  test('lists the same pages in batches of any size', () => {
    run(
      "CREATE TABLE a (v); INSERT INTO a SELECT zeroblob(3000) FROM json_each('[1,2,3,4,5,6,7,8,9,10,11]')",
    )
    using pin = store.pin()
    const whole = changes(pin, 0, 1000)
    expect(whole.length).toBeGreaterThan(10)
    for (const maxPages of [1, 2, 3, 7]) expect(changes(pin, 0, maxPages)).toEqual(whole)
  })

  test('deleted pages are listed', () => {
    run('CREATE TABLE a (v); INSERT INTO a VALUES (zeroblob(40000))')
    const since = store.committedVersion
    const pagesBefore = store.pageCount
    run('DELETE FROM a; VACUUM')
    const deleted = Array.from(
      { length: pagesBefore - store.pageCount },
      (_, i) => store.pageCount + 1 + i,
    )
    expect(deleted.length).toBeGreaterThan(5)
    using pin = store.pin()
    expect(changes(pin, since, 100).filter(([, kind]) => kind === 'deleted')).toEqual(
      deleted.map((pgno) => [pgno, 'deleted']),
    )
  })

  test('lists the pages of the pinned version after later commits', () => {
    run("CREATE TABLE a (v); INSERT INTO a VALUES ('before')")
    using pin = store.pin()
    const { checksum, pageCount } = store
    const page = Buffer.from(pin.page(2) ?? []).toString('latin1')
    run("UPDATE a SET v = 'after'; INSERT INTO a VALUES (zeroblob(20000))")
    expect(pin).toMatchObject({ checksum, pageCount })
    expect(store.checksum).not.toBe(checksum)
    expect(Buffer.from(pin.page(2) ?? []).toString('latin1')).toBe(page)
    expect(page).toContain('before')
    expect(changes(pin, 0, 100).length).toBe(pageCount)
  })
})

describe('a pin', () => {
  test('keeps pages until it is released', () => {
    run('CREATE TABLE a (v); INSERT INTO a VALUES (zeroblob(40000))')
    const pin = store.pin()
    run('UPDATE a SET v = randomblob(40000)')
    expect(store.info().heldPages).toBeGreaterThanOrEqual(9)
    pin.release()
    pin.release()
    expect(store.info().heldPages).toBe(0)
    expect(thrownBy(() => pin.page(1))).toMatchObject({ code: 'CLOSED' })
    expect(thrownBy(() => pin.changedPages(0, 1, 1))).toMatchObject({ code: 'CLOSED' })
  })

  test('is not affected by an abort, because its version is committed', () => {
    run('CREATE TABLE a (v)')
    using pin = store.pin()
    database.writer.exec('INSERT INTO a VALUES (1)')
    store.abort()
    expect(pin.checksum).toBe(store.checksum)
    expect(changes(pin, 0, 10).length).toBe(2)
  })

  test('is closed with its store', () => {
    const pin = store.pin()
    store[Symbol.dispose]()
    expect(thrownBy(() => pin.page(1))).toMatchObject({ code: 'CLOSED' })
    pin.release()
  })

  test('refuses an invalid page number', () => {
    using pin = store.pin()
    for (const pgno of [0, 2, 2 ** 31]) {
      expect(thrownBy(() => pin.page(pgno))).toMatchObject({ code: 'OUT_OF_RANGE' })
    }
  })
})

describe('verify', () => {
  /** Flips a bit in place: a pin returns views of the memory. */
  function damage(pgno: number): void {
    using pin = store.pin()
    const page = pin.page(pgno)
    if (page === undefined) throw new Error(`page ${pgno} is a hole`)
    page[100] = (page[100] as number) ^ 4
  }

  beforeEach(() => run('CREATE TABLE a (v); INSERT INTO a VALUES (zeroblob(40000))'))

  test('correct pages pass', () => {
    expect(store.verify()).toEqual([])
  })

  test('corrupt pages are listed', () => {
    damage(3)
    damage(9)
    expect(store.verify()).toEqual([3, 9])
  })

  test('the last page is verified, too', () => {
    damage(store.pageCount)
    expect(store.verify()).toEqual([store.pageCount])
  })

  test('a commit that is based on a corrupt page is not encoded', () => {
    damage(2)
    database.writer.exec('INSERT INTO a VALUES (1)')
    expect(thrownBy(() => store.takeCommit())).toMatchObject({ code: 'PAGE_DAMAGED' })
  })
})
