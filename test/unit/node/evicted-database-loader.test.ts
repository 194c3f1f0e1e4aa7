import type { StoredPage } from '@quorumlite/pages'
import { QuorumliteError, type ErrorCode } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { EvictedDatabaseLoader } from '../../../packages/node/src/replica/checkpoint/evicted-database-loader.ts'
import { SqlEvents } from './support/checkpointer.ts'

const PAGE: StoredPage = {
  pgno: 1,
  changedIndex: 1,
  data: new Uint8Array(4096),
  hash: new Uint8Array(8),
}

const pagesRequested = (database: number, pageCount: number): Parameters<SqlEvents['emit']>[0] => ({
  kind: 'pagesRequested',
  database,
  load: 1,
  pageCount,
})

/** Loads databases with two batches of pages each. `read` and `load` return the error of the disk or of the SQL worker. */
async function load(
  databases: readonly number[],
  fails: {
    readonly read?: (database: number, batch: number) => Error | undefined
    readonly load?: (database: number, last: boolean) => ErrorCode | undefined
  },
): Promise<{ loads: number; failures: unknown[]; sent: string[] }> {
  const failures: unknown[] = []
  const sent: string[] = []
  async function* readPages(database: number): AsyncGenerator<StoredPage[]> {
    for (const batch of [1, 2]) {
      const error = fails.read?.(database, batch)
      if (error) throw error
      yield [PAGE]
    }
  }
  const { on, emit } = new SqlEvents()
  const sql = {
    on,
    send: ({ kind, database }: { kind: string; database: number }) => {
      sent.push(`${kind} ${database}`)
    },
    request: ({ database, last }: { database: number; last: boolean }) => {
      const code = fails.load?.(database, last)
      sent.push(`${code ?? (last ? 'last pages' : 'pages')} ${database}`)
      return code ? Promise.reject(new QuorumliteError(code, 'no')) : Promise.resolve({})
    },
  }
  const onFailure = (cause: unknown): void => void failures.push(cause)
  const loader = new EvictedDatabaseLoader({ readPages }, sql as never, onFailure)
  for (const database of databases) emit(pagesRequested(database, 2))
  await new Promise((resolve) => setImmediate(resolve))
  return { loads: loader.loads, failures, sent }
}

test.each([1, 2])('a read error of the disk at batch %i ends the node', async (batch) => {
  const broken = new QuorumliteError('NODE_FAILED', 'cannot read a row: EIO')
  const { failures, sent } = await load([7], {
    read: (_, at) => (at === batch ? broken : undefined),
  })
  expect(failures).toEqual([broken])
  expect(sent).not.toContain('last pages 7')
})

test('corruption on disk is reported to the SQL worker', async () => {
  const damaged = new QuorumliteError('STORAGE_DAMAGED', 'a row does not match')
  const { failures, sent } = await load([7], { read: () => damaged })
  expect(failures).toEqual([])
  expect(sent).toEqual(['failLoad 7'])
})

test.each(['ABORTED', 'CLOSED', 'DIVERGED', 'MEMORY_LOW', 'NODE_FAILED'] as const)(
  'no more pages are sent after a refusal with %s, and other databases are loaded',
  async (code) => {
    const { loads, failures, sent } = await load([1, 2, 3, 4, 5, 6], {
      load: (database, last) => (database !== 6 && (last || database > 3) ? code : undefined),
    })
    expect(failures).toEqual([])
    expect(loads).toBe(1)
    expect(sent.filter((what) => what.endsWith(' 5'))).toEqual([`${code} 5`])
    expect(sent.filter((what) => what.endsWith(' 6'))).toEqual(['pages 6', 'last pages 6'])
  },
)

test('a storage that is closed meanwhile does not fail the node', async () => {
  const closed = new QuorumliteError('CLOSED', 'the storage is closed')
  expect((await load([7], { read: () => closed })).failures).toEqual([])
})

test('small databases do not wait for large ones, which are loaded in order', async () => {
  const begun: number[] = []
  const ends = new Map<number, () => void>()
  async function* readPages(database: number): AsyncGenerator<StoredPage[]> {
    begun.push(database)
    if (database < 10) await new Promise<void>((resolve) => ends.set(database, resolve))
    yield [PAGE]
  }
  const { on, emit } = new SqlEvents()
  const sql = { on, send: () => undefined, request: () => Promise.resolve({}) }
  const onFailure = (cause: unknown): void => expect.fail(String(cause))
  const loader = new EvictedDatabaseLoader({ readPages }, sql as never, onFailure)
  const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))
  for (const large of [1, 2, 3, 4, 5]) emit(pagesRequested(large, 100_000))
  for (const small of [11, 12, 13]) emit(pagesRequested(small, 10))
  await nextTurn()
  expect(begun).toEqual([1, 2, 11, 12, 13])
  expect(loader.loads).toBe(3)
  ends.get(2)!()
  await nextTurn()
  expect(begun.at(-1)).toBe(3)
})
