import { MessageChannel, Worker } from 'node:worker_threads'
import { systemClock } from '@quorumlite/runtime'
import { createEngine, createMemory, type Engine, type PageStore } from '@quorumlite/sqlite'
import { expect, test, vi } from 'vitest'
import { openSharedMemoryDatabases } from '../../../../packages/core/node/src/host/local-databases.ts'
import { type AddressReport, Publications, VersionHistory } from '@quorumlite/sql'
import { sql, PATIENT_LIMITS, TestWorker } from '../../sql/support/sql-worker.ts'
import { TestDisk } from '../../sql/support/test-disk.ts'

/** Replaces the SQL worker: forwards the reports of the test, each after a delay. */
const RELAY = `
  const { workerData: { reports, port } } = require('node:worker_threads')
  reports.on('message', (batch) => setTimeout(() => port.postMessage(batch), 5))`

function storeOf(engine: Engine, name: string, value: number): PageStore {
  const store = engine.createStore(name)
  const restore = store.restore()
  restore.put(1, engine.blankPage1())
  restore.finish(1)
  using writer = store.connect({ view: 'speculative', writable: true, profile: 'writer' })
  writer.exec(`CREATE TABLE t (v); INSERT INTO t VALUES (${value})`)
  store.publish(store.speculativeCount)
  return store
}

test('a read of a database that is being replaced waits for its new address', async () => {
  using engine = await createEngine({ memory: createMemory({ shared: true }) })
  const first = storeOf(engine, 'first', 1)
  const second = storeOf(engine, 'second', 2)
  const { port1, port2 } = new MessageChannel()
  const { port1: reportPort, port2: reports } = new MessageChannel()
  const addressOf = (store: PageStore | undefined): AddressReport => {
    return { kind: 'databaseAddress', database: 1, name: 'main', store: store?.address }
  }
  const worker = new Worker(RELAY, {
    eval: true,
    workerData: { reports, port: port1 },
    transferList: [reports, port1],
  })
  const report = (...batch: AddressReport[]): void => reportPort.postMessage(batch)
  const attached = { requestId: 1, sharing: engine.sharing!, reader: engine.attachReader() }
  report(
    { kind: 'readerAttached', ...attached, versions: new VersionHistory().memory },
    addressOf(first),
  )
  const databases = await openSharedMemoryDatabases(port2, { timeLimitMs: 30_000 })
  expect(databases.connect('main').cached('SELECT v FROM t').get()).toEqual([1])

  first[Symbol.dispose]()
  // The report arrives after the next read has started.
  report(addressOf(second))
  expect(databases.connect('main').cached('SELECT v FROM t').get()).toEqual([2])

  second[Symbol.dispose]()
  report(addressOf(undefined))
  expect(() => databases.connect('main')).toThrow(expect.objectContaining({ code: 'UNAVAILABLE' }))
  databases.close()
  await worker.terminate()
})

test('a query of the driver reads the disk while that is fast, and other reads always', async () => {
  using worker = new TestWorker(await createEngine({ memory: createMemory({ shared: true }) }), {
    limits: PATIENT_LIMITS,
  })
  const { engine } = worker
  const disk = await TestDisk.open()
  disk.serve(worker)
  worker.createDatabase()
  worker.lead()
  await worker.run([
    sql('CREATE TABLE t (id INTEGER PRIMARY KEY)'),
    sql('INSERT INTO t VALUES (7)'),
  ])
  await disk.checkpoint(worker)
  worker.request({ kind: 'attachReader' })
  await worker.runPending()
  engine.evictPages(1 << 30)
  const { port1, port2 } = new MessageChannel()
  port1.postMessage([
    ...worker.of('databaseAddress'),
    { ...worker.of('readerAttached')[0], requestId: 1 },
  ])
  const publications = new Publications()
  publications.countAnnouncement()
  const databases = await openSharedMemoryDatabases(port2, {}, publications, [], disk.pages())
  const select = sql('SELECT id FROM t WHERE id = 7')
  const { database, store } = databases.addressOf('name 1')!
  expect(databases.reader!.query(database, store!, select)).toMatchObject({ rowCount: 1 })
  expect(disk.reads).toBeGreaterThan(0)
  // From now on, each read takes a second.
  using _slow = vi.spyOn(systemClock, 'nowMs').mockImplementation(() => disk.reads * 1_000)
  databases.reader!.forget!(database)
  expect(databases.reader!.query(database, store!, select)).toBe('slow_disk')
  disk.reads = 0
  expect(databases.reader!.query(database, store!, select)).toBe('slow_disk')
  expect(disk.reads).toBe(0)
  expect(databases.connect('name 1').cached(select.sql).get()).toEqual([7])
  expect(disk.reads).toBeGreaterThan(0)
  await worker.rows(select.sql)
  expect(databases.reader!.query(database, store!, select)).toMatchObject({ rowCount: 1 })
  databases.close()
  port1.close()
})
