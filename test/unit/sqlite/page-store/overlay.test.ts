import { createEngine } from '@quorumlite/sqlite'
import { SimulatedScratchDisk } from '@quorumlite/testing'
import { expect, test } from 'vitest'

const PAGE_COUNT_AT = 28
const PAGES_OF_GIB = 2 ** 30 / 4096

test.each([
  ['the lock page at 1 GiB', PAGES_OF_GIB],
  ['the offset 2^32', 4 * PAGES_OF_GIB],
])('an overlay grows across %s', async (_, border) => {
  using engine = await createEngine({ localReaders: true })
  const store = engine.createStore('main')
  // All pages but the first are holes, which no table uses.
  const page1 = engine.blankPage1()
  new DataView(page1.buffer, page1.byteOffset).setUint32(PAGE_COUNT_AT, border - 10)
  const restore = store.restore()
  restore.put(1, page1)
  restore.finish(border - 10)

  const disk = new SimulatedScratchDisk()
  using reader = engine.createLocalReader(engine.attachReader(), () => disk.create())
  const limits = { pagesMax: Infinity, hasJournal: true }
  using overlay = reader.open(store.address).beginOverlay(limits)
  overlay.connection.exec("CREATE TABLE t AS SELECT printf('%0200000d', 7) AS v")
  expect(overlay.changes.pageCount).toBeGreaterThan(border + 10)
  for (let part; (part = overlay.encodeNext(64 * 1024, false));) store.apply(part)

  const connection = store.connect({ view: 'committed', profile: 'reader' })
  expect(connection.cached("SELECT v = printf('%0200000d', 7) FROM t").get()).toEqual([1])
})
