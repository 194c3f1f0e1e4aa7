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

/**
 * Returns the batches for the disk, each page as `database.page`, and the number of pages in each
 * answer of the SQL worker, which take the times in `waitsMs` in turn. All pages of the databases have changed.
 */
async function read(databases: readonly ChangedDatabase[], { waitsMs = [0], ...limits } = {}) {
  const counts = new Map(databases.map(({ database, pageCount }) => [database, pageCount]))
  const answers: number[] = []
  let nowMs = 0
  const request = ({ database, fromPgno, pagesMax }: Record<string, number>): Promise<unknown> => {
    const end = Math.min(counts.get(database!)!, fromPgno! + pagesMax! - 1)
    const pages = Array.from({ length: end - fromPgno! + 1 }, (_, i) => ({ pgno: fromPgno! + i }))
    nowMs += waitsMs[answers.length % waitsMs.length]!
    answers.push(pages.length)
    return Promise.resolve({ pages, next: end < counts.get(database!)! ? end + 1 : 0 })
  }
  const options = {
    sql: { request } as never,
    clock: { ...createVirtualClock(), nowMs: () => nowMs },
    pagesPerBatch: 4,
    pageMemoryBytes: 2 ** 30,
    isUrgent: () => false,
    assertWanted: () => undefined,
    ...limits,
  }
  const batches: string[][] = []
  for await (const changes of readChangedPages(options, 1, databases)) {
    const pages = changes.filter((change) => 'data' in change)
    batches.push(pages.map(({ database, pgno }) => `${database}.${pgno}`))
  }
  return { batches, answers }
}

const batchesOf = async (databases: readonly ChangedDatabase[]) => (await read(databases)).batches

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

test.each([30, 100])(
  'a checkpoint keeps its pace behind statements of %i ms',
  async (statementMs) => {
    const { batches, answers } = await read([databaseOf(1, 50_000)], {
      waitsMs: [statementMs],
      pagesPerBatch: 64,
    })
    // An UPDATE of a whole table changes about this many pages per millisecond.
    expect(50_000 / (answers.length * statementMs)).toBeGreaterThan(14)
    expect(batches.flat()).toEqual(Array.from({ length: 50_000 }, (_, i) => `1.${i + 1}`))
    expect(Math.max(...batches.map((batch) => batch.length))).toBe(256)
  },
)

test.each([
  { pageMemoryBytes: 2 ** 31, pagesMax: 2_048 },
  { pageMemoryBytes: 2 ** 27, pagesMax: 512 },
  { pageMemoryBytes: 2 ** 20, pagesMax: 256 },
])(
  'with $pageMemoryBytes bytes of page memory, at most $pagesMax pages are copied at a time',
  async ({ pageMemoryBytes, pagesMax }) => {
    const options = { waitsMs: [60_000], pagesPerBatch: 64, pageMemoryBytes }
    const { answers } = await read([databaseOf(1, 10_000)], options)
    expect(Math.max(...answers)).toBe(pagesMax)
  },
)

test('requests stay large between slow statements, and shrink once those have ended', async () => {
  const waitsMs = [100, 0, 0, 100, ...Array.from({ length: 100 }, () => 0)]
  const { answers } = await read([databaseOf(1, 10_000)], { waitsMs, pagesPerBatch: 64 })
  expect(Math.min(...answers.slice(1, 5))).toBeGreaterThan(800)
  expect(answers[12]).toBe(64)
})
