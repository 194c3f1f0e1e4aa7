import { afterEach, beforeEach, expect, test } from 'vitest'
import {
  MAIN,
  batchOf,
  begin,
  checkpoint,
  evicted,
  worker,
  run,
  runPending,
} from './support/evictable-service.ts'
import { outcomeOf, sql } from './support/sql-worker.ts'

const MIB = 1 << 20

beforeEach(() => begin({ memoryLimitBytes: 24 * MIB, limits: { evictIdleMs: 1e9 } }))
afterEach(() => worker[Symbol.dispose]())

test('a database can be dropped while a read waits for its pages and memory is too short to load them', async () => {
  worker.createDatabase(10)
  await run('CREATE TABLE t (v)', 10)
  for (let i = 0; i < 3; i++) await run('INSERT INTO t VALUES (zeroblob(3 << 20))', 10)
  await checkpoint()
  await run('CREATE TABLE t (v)')
  for (;;) {
    const insert = batchOf('INSERT INTO t VALUES (zeroblob(1 << 20))')
    const requestId = worker.request({ kind: 'execute', database: MAIN, batch: insert })
    await runPending()
    const executed = worker.answer(requestId, 'executed')
    worker.publish(executed)
    if (outcomeOf(executed).error) break
  }
  expect(evicted()).toContain(10)
  worker.request({ kind: 'query', database: 10, statement: sql('SELECT count(*) FROM t') })
  worker.post({ kind: 'dropDatabase', database: 10 })
  await runPending()
  expect(worker.of('sqlFailed')).toEqual([])
  worker.expectHealthy()
})
