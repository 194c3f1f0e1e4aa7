import { createVirtualClock } from '@quorumlite/testing'
import { expect, test } from 'vitest'
import { readChangedPages } from '../../../../packages/core/node/src/replica/checkpoint/changed-page-reader.ts'
import type { ChangedDatabase } from '../../../../packages/core/node/src/replica/checkpoint/checkpoint-plan.ts'

const databaseOf = (database: number, pageCount: number): ChangedDatabase => ({
  database,
  pageCount,
  version: 2,
  root: new Uint8Array(32),
  rootVersion: 1,
  sinceVersion: 1,
  checksum: '',
})

/** Returns the batches for the disk, each page as `database.page`. All pages of the databases have changed. */
async function batchesOf(databases: readonly ChangedDatabase[]): Promise<string[][]> {
  const counts = new Map(databases.map(({ database, pageCount }) => [database, pageCount]))
  const request = ({ database, fromPgno, pagesMax }: Record<string, number>): Promise<unknown> => {
    const end = Math.min(counts.get(database!)!, fromPgno! + pagesMax! - 1)
    const pages = Array.from({ length: end - fromPgno! + 1 }, (_, i) => ({ pgno: fromPgno! + i }))
    return Promise.resolve({ pages, next: end < counts.get(database!)! ? end + 1 : 0 })
  }
  const sql = { request } as never
  const options = {
    sql,
    clock: createVirtualClock(),
    pagesPerBatch: 4,
    isUrgent: () => false,
    assertWanted: () => undefined,
  }
  const batches: string[][] = []
  for await (const changes of readChangedPages(options, 1, databases)) {
    const pages = changes.filter((change) => 'data' in change)
    batches.push(pages.map(({ database, pgno }) => `${database}.${pgno}`))
  }
  return batches
}

test('pages of many small databases go to the disk together', async () => {
  const databases = Array.from({ length: 9 }, (_, i) => databaseOf(i + 1, 1))
  expect(await batchesOf(databases)).toEqual([
    ['1.1', '2.1', '3.1', '4.1'],
    ['5.1', '6.1', '7.1', '8.1'],
    ['9.1'],
  ])
})

test('large databases are written in several batches, each page once', async () => {
  const batches = await batchesOf([databaseOf(1, 9), databaseOf(2, 2), databaseOf(3, 1)])
  expect(batches.flat()).toHaveLength(12)
  expect(new Set(batches.flat()).size).toBe(12)
  expect(Math.max(...batches.map((batch) => batch.length))).toBeLessThan(8)
})

test('no batch is written if no database has changed', async () => {
  expect(await batchesOf([])).toEqual([])
})
