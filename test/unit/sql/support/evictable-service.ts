import { expect } from 'vitest'
import type { ExecuteBatch } from '@quorumlite/wire'
import { packPages, type StoredPage } from '../../../../packages/sql/src/protocol/page-batch.ts'
import type {
  PagesRequested,
  PinnedDatabase,
} from '../../../../packages/sql/src/protocol/page-messages.ts'
import { openLeader, outcomeOf, sql, type TestWorker } from './sql-worker.ts'

// A SQL worker with two databases. Checkpoints write to a map, and evicted databases are loaded from it. Each test file has one worker.

export const IDLE_MS = 1_000
export const MAIN = 1
export const OTHER = 2

export let worker: TestWorker = undefined as never
/** The pages of each database in the last checkpoint, and their version. */
export let disk: Map<number, { version: number; pages: Map<number, StoredPage> }>
let nextPin: number
let loaded: Set<number>

export async function begin(options: Parameters<typeof openLeader>[0] = {}): Promise<void> {
  worker?.[Symbol.dispose]()
  worker = await openLeader({ ...options, limits: { evictIdleMs: IDLE_MS, ...options.limits } })
  worker.createDatabase(OTHER)
  disk = new Map()
  loaded = new Set()
  nextPin = 1
}

export function batchOf(text: string): ExecuteBatch {
  return { database: 'any', statements: [sql(text)], foreignKeysOff: false }
}

export async function run(text: string, database = MAIN): Promise<void> {
  const requestId = worker.request({ kind: 'execute', database, batch: batchOf(text) })
  await runPending()
  const executed = worker.answer(requestId, 'executed')
  worker.publish(executed)
  expect(outcomeOf(executed).error).toBeUndefined()
}

export function query(database = MAIN): number {
  return worker.request({
    kind: 'query',
    database,
    statement: sql('SELECT v FROM t ORDER BY rowid'),
  })
}

export async function values(database = MAIN): Promise<unknown[]> {
  const requestId = query(database)
  await runPending()
  return worker.rowsOf(requestId).map(([value]) => value)
}

/** Writes the changes since the last checkpoint, as the replica does. Returns the numbers of the written pages by database. */
export async function checkpoint(): Promise<Map<number, number[]>> {
  const pin = nextPin++
  const requestId = worker.request({ kind: 'pinDatabases', pin })
  await runPending()
  const { databases } = worker.answer(requestId, 'pinned')
  return await write(pin, databases)
}

export async function write(
  pin: number,
  pinned: readonly PinnedDatabase[],
): Promise<Map<number, number[]>> {
  const written = new Map<number, number[]>()
  for (const { database, version } of pinned) {
    const saved = disk.get(database) ?? { version: 0, pages: new Map<number, StoredPage>() }
    disk.set(database, saved)
    written.set(database, [])
    if (saved.version === version) continue
    for (let fromPgno = 1; fromPgno > 0;) {
      const range = { sinceVersion: saved.version, fromPgno, pagesMax: 1_000 }
      const read = worker.request({ kind: 'readPinnedPages', pin, database, ...range })
      await worker.runPending()
      const { pages, next } = worker.answer(read, 'pinnedPages')
      for (const { pgno, data, hash } of pages) {
        written.get(database)!.push(pgno)
        if (data && hash) saved.pages.set(pgno, { pgno, data, hash })
        else saved.pages.delete(pgno)
      }
      fromPgno = next
    }
    saved.version = version
  }
  worker.post({ kind: 'unpinDatabases', pin, durable: true })
  await worker.runPending()
  return written
}

export function pendingLoads(): PagesRequested[] {
  return worker.of('pagesRequested').filter(({ load }) => !loaded.has(load))
}

/** Sends the requested pages, in two messages for each database. */
export async function load(): Promise<void> {
  for (const { database, load: number } of pendingLoads()) {
    loaded.add(number)
    const pages = [...disk.get(database)!.pages.values()].sort((a, b) => a.pgno - b.pgno)
    const command = { kind: 'loadPages', database, load: number } as const
    worker.request({ ...command, pages: packPages(pages.slice(0, 1)), last: false })
    worker.request({ ...command, pages: packPages(pages.slice(1)), last: true })
  }
  await worker.runPending()
}

export async function runPending(): Promise<void> {
  await worker.runPending()
  while (pendingLoads().length > 0) await load()
}

/** Databases without pages in memory. */
export function evicted(): number[] {
  const evictedNow = new Set<number>()
  for (const report of worker.reports) {
    if (report.kind === 'databaseEvicted') evictedNow.add(report.database)
    else if (report.kind === 'evictionEnded') evictedNow.delete(report.database)
  }
  return [...evictedNow].toSorted((a, b) => a - b)
}

export async function waitUntilIdle(): Promise<void> {
  await worker.clock.advance(2 * IDLE_MS)
  worker.expectHealthy()
}

/** Creates a table with a row in both databases, writes a checkpoint and waits until both are evicted. */
export async function evictBoth(): Promise<void> {
  for (const database of [MAIN, OTHER]) {
    await run('CREATE TABLE t (v)', database)
    await run(`INSERT INTO t VALUES (${database})`, database)
  }
  await checkpoint()
  await waitUntilIdle()
  expect(evicted()).toEqual([MAIN, OTHER])
}

export const memory = (): { pageBytes: number; connections: number } => worker.engine.memoryUsage()

export async function pinnedDatabases(): Promise<readonly PinnedDatabase[]> {
  const pin = nextPin++
  const requestId = worker.request({ kind: 'pinDatabases', pin })
  await worker.runPending()
  worker.post({ kind: 'unpinDatabases', pin, durable: false })
  return worker.answer(requestId, 'pinned').databases
}

/** Copies the committed state of `source` to the new database `database`. */
export async function copyDatabase(source: number, database: number): Promise<void> {
  const { checksum } = (await pinnedDatabases()).find((it) => it.database === source)!
  const name = `name ${database}`
  const copy = { kind: 'copyDatabase', database, name, family: 1, source } as const
  worker.post({ ...copy, checksum })
}
