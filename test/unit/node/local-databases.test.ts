import { MessageChannel, Worker } from 'node:worker_threads'
import { createEngine, createMemory, type Engine, type PageStore } from '@quorumlite/sqlite'
import { expect, test } from 'vitest'
import { openSharedMemoryDatabases } from '../../../packages/node/src/host/local-databases.ts'
import type { AddressReport } from '@quorumlite/sql'

/** Replaces the SQL worker: forwards the reports of the test, and answers `loadDatabase` with the address of the database. */
const RELAY = `
  const { workerData: { reports, port, loaded } } = require('node:worker_threads')
  reports.on('message', (batch) => port.postMessage(batch))
  port.on('message', (batch) => {
    for (const { kind } of batch) if (kind === 'loadDatabase') port.postMessage(loaded)
  })`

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

test('a read of a database that is being evicted waits until it is loaded again', async () => {
  using engine = await createEngine({ memory: createMemory({ shared: true }) })
  const first = storeOf(engine, 'first', 1)
  const second = storeOf(engine, 'second', 2)
  const { port1, port2 } = new MessageChannel()
  const { port1: reportPort, port2: reports } = new MessageChannel()
  const addressOf = (store: PageStore | 'evicted' | undefined): AddressReport => {
    const address = typeof store === 'object' ? store.address : store
    return { kind: 'databaseAddress', database: 1, name: 'main', store: address }
  }
  const worker = new Worker(RELAY, {
    eval: true,
    workerData: { reports, port: port1, loaded: [addressOf(second)] },
    transferList: [reports, port1],
  })
  const report = (...batch: AddressReport[]): void => reportPort.postMessage(batch)
  const attached = { requestId: 1, sharing: engine.sharing!, reader: engine.attachReader() }
  report({ kind: 'readerAttached', ...attached }, addressOf(first))
  const databases = await openSharedMemoryDatabases(port2, { timeLimitMs: 30_000 })
  expect(databases.connect('main').cached('SELECT v FROM t').get()).toEqual([1])

  first[Symbol.dispose]()
  // The report arrives after the next read has started.
  report(addressOf('evicted'))
  expect(databases.connect('main').cached('SELECT v FROM t').get()).toEqual([2])

  second[Symbol.dispose]()
  report(addressOf(undefined))
  expect(() => databases.connect('main')).toThrow(expect.objectContaining({ code: 'UNAVAILABLE' }))
  databases.close()
  await worker.terminate()
})
