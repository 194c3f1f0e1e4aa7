import { PageStoreError, SqliteError, type PageStore } from '@quorumlite/sqlite'
import { QuorumliteError, memoryLow, sizeOf } from '@quorumlite/wire'
import { assert } from '@quorumlite/runtime'
import { contentPages, readSqliteFile, unsupported, type DatabaseFile } from './sqlite-file.ts'
import { heapCapacity } from '../execution/heap-usage.ts'
import { encodeOk } from '../execution/result-encoding.ts'
import { toStatementFailure } from '../execution/errors.ts'
import { failedOutcome, type WriteOutcome } from './batch-execution.ts'
import type { WriterServices } from './writer-services.ts'

const SQLITE_NOMEM = 7

/**
 * Replaces the content of a database by that of an SQLite file, in one commit. There must be no
 * speculative commits: a corrupt file is found after its pages were written, and aborted. No time
 * limit applies, because the integrity check reads every page.
 */
export function importDatabase(
  services: WriterServices,
  store: PageStore,
  database: number,
  bytes: Uint8Array,
): WriteOutcome {
  assert(store.speculativeCount === 0, 'an import can be aborted alone')
  try {
    const file = readSqliteFile(bytes)
    checkSize(services, database, file)
    putPages(store, file)
    checkContent(services, store)
    return { result: encodeOk([], services.limits.recordedResultBytesMax), failed: false }
  } catch (error) {
    if (store.speculativeCount > 0) store.abort()
    return failedOutcome(toStatementFailure(toRefusal(error), {}))
  }
}

function checkSize(services: WriterServices, database: number, { pageCount }: DatabaseFile): void {
  const { engine, limits, sizeLimits, memory } = services
  const { transactionPagesMax } = limits
  const pagesMax = sizeLimits.of(database)
  const size = `the file has ${sizeOf(pageCount)} (${pageCount} pages)`
  if (pageCount > pagesMax) {
    const message = `${size}, more than the ${sizeOf(pagesMax)} (${pagesMax} pages) that the database may have`
    const hint =
      "Raise the limit first: 'quorumlite databases limit', or setSizeLimit() of a client."
    throw new QuorumliteError('DATABASE_FULL', message, { hint })
  }
  if (pageCount > transactionPagesMax) {
    const message = `${size}, more than the ${sizeOf(transactionPagesMax)} (${transactionPagesMax} pages) of one commit`
    const hint = 'Create the schema, and copy the rows in several transactions.'
    throw new QuorumliteError('TRANSACTION_TOO_LARGE', message, { hint })
  }
  // The old pages are freed only after the new ones were written.
  memory.reserve(pageCount)
  const { growthPages } = heapCapacity(engine)
  if (pageCount > growthPages) throw memoryLow(size, growthPages)
}

function putPages(store: PageStore, file: DatabaseFile): void {
  const writer = store.beginImport()
  try {
    for (const { pgno, page } of contentPages(file)) writer.put(pgno, page)
    writer.finish(file.pageCount)
  } catch (error) {
    writer.cancel()
    throw error
  }
}

/** https://sqlite.org/pragma.html#pragma_quick_check */
function checkContent({ engine, limits }: WriterServices, store: PageStore): void {
  using reader = store.connect({ view: 'speculative', profile: 'unrestricted' })
  engine.setTimeLimit(undefined)
  try {
    const finding = reader.cached('PRAGMA quick_check(1)').get()?.[0]
    if (finding !== 'ok') throw unsupported(`it is damaged (${String(finding)})`)
  } catch (error) {
    if (!(error instanceof SqliteError)) throw error
    if (error.primaryCode === SQLITE_NOMEM) throw outOfMemory()
    throw unsupported(`it is damaged (${error.message})`)
  } finally {
    engine.setTimeLimit(limits.statementTimeLimitMs)
  }
}

function toRefusal(error: unknown): unknown {
  if (!(error instanceof PageStoreError)) return error
  if (error.code === 'UNSUPPORTED_DATABASE_FILE') return unsupported(error.message)
  return error.code === 'NO_MEMORY' ? outOfMemory() : error
}

function outOfMemory(): QuorumliteError {
  const message = 'the memory of the leader does not hold the old and the new content together'
  return new QuorumliteError('MEMORY_LOW', message)
}
