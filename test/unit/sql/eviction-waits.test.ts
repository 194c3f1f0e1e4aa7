import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { InlineDatabases } from '../../../packages/node/src/host/local-databases.ts'
import {
  MAIN,
  batchOf,
  begin,
  evictBoth,
  copyDatabase,
  worker,
  load,
  query,
  runPending,
} from './support/evictable-service.ts'

beforeEach(() => begin())
afterEach(() => worker[Symbol.dispose]())

describe('a copy that waits for its source', () => {
  test('runs in the epoch that was set while it waited', async () => {
    await evictBoth()
    await copyDatabase(MAIN, 9)
    worker.post({ kind: 'abortSpeculation', database: 9, epoch: 3 })
    const insert = batchOf('INSERT INTO t VALUES (4)')
    const requestId = worker.request({ kind: 'execute', database: 9, batch: insert })
    await runPending()
    expect(worker.answer(requestId, 'executed')).toMatchObject({ database: 9, epoch: 3 })
  })
})

describe('the name of an evicted database', () => {
  let local: InlineDatabases

  beforeEach(async () => {
    local = new InlineDatabases((database) => worker.service.loadDatabase(database))
    await begin({ storeListener: local })
    await evictBoth()
  })

  const codeOf = (name: string): string => {
    try {
      local.connect(name)[Symbol.dispose]()
      return 'connected'
    } catch (error) {
      return (error as { code: string }).code
    }
  }

  const createAnother = (database: number, name: string): void =>
    worker.post({
      kind: 'createDatabase',
      database,
      name,
      family: database,
      page1: worker.engine.blankPage1(),
    })

  test('can be reused by a new database while the drop of the old one waits for pages', async () => {
    const read = query()
    worker.post({ kind: 'dropDatabase', database: MAIN })
    createAnother(5, 'name 1')
    await worker.runPending()
    expect(codeOf('name 1')).toBe('connected')
    await load()
    expect(worker.rowsOf(read)).toEqual([[1]])
    expect(codeOf('name 1')).toBe('connected')
  })

  test('can be reused by a new database while a copy and its drop wait for the source', async () => {
    await copyDatabase(MAIN, 9)
    worker.post({ kind: 'dropDatabase', database: 9 })
    createAnother(10, 'name 9')
    await runPending()
    expect(codeOf('name 9')).toBe('connected')
  })

  test('is unknown after a snapshot without that database', async () => {
    expect(codeOf('name 1')).toBe('UNAVAILABLE')
    await runPending()
    expect(codeOf('name 1')).toBe('connected')
    worker.post({ kind: 'resetDatabases' })
    createAnother(5, 'name 5')
    await worker.runPending()
    const message = /it was dropped, or is being replaced/
    expect(() => local.connect('name 1')).toThrow(message)
    expect(() => local.connect('name 2')).toThrow(message)
  })
})
