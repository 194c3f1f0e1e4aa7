// Allocations outside of statements, whose failure would silently lose values if it were ignored.

import { createEngine } from '@quorumlite/sqlite'
import { SimulatedScratchDisk } from '@quorumlite/testing'
import { expect, test, vi } from 'vitest'
import { CaptureBuffer } from '../../../../packages/core/sqlite/src/connection/capture-buffer.ts'
import { FileDatabase } from '../../../../packages/core/sqlite/src/conversion/file-database.ts'
import { loadModule } from '../../../../packages/core/sqlite/src/module/instantiate.ts'
import { Runtime } from '../../../../packages/core/sqlite/src/module/runtime.ts'

test('the change feed does not begin to capture a table without the memory for it', async () => {
  using engine = await createEngine()
  const store = engine.createStore('main')
  const restore = store.restore()
  restore.put(1, engine.blankPage1())
  restore.finish(1)
  const capture = new CaptureBuffer(store.connect({ view: 'committed', profile: 'reader' }))
  capture.start()
  const column = { isReal: false, isVirtual: false }
  capture.addTable('first', [column], true)
  engine.setMemoryLimit(engine.memoryUsage().memoryBytes)
  expect(() => {
    for (let i = 0; i < 50_000; i++) capture.addTable(`t${i}`.repeat(200), [column], true)
  }).toThrow('out of memory while capturing changes for the change feed')
})

test('a conversion does not copy a text as NULL that SQLite has no memory to read', async () => {
  const runtime = new Runtime({ module: await loadModule(), monotonicMs: () => 0 })
  const database = new FileDatabase(runtime, new SimulatedScratchDisk().create(), 0)
  database.run('PRAGMA journal_mode = OFF')
  database.run('CREATE TABLE t (v)')
  const exports = runtime.exports as unknown as { sqlite3_column_text(): number }
  vi.spyOn(exports, 'sqlite3_column_text').mockReturnValueOnce(0)
  expect(() => database.copyFrom(database, "SELECT 'text'", 'INSERT INTO t VALUES (?)')).toThrow(
    'out of memory',
  )
  expect(database.run('SELECT * FROM t')).toEqual([])
})
