import { PageStoreError, type PageStore } from '@quorumlite/sqlite'
import { memoryLow, sizeOf, type Failure, limitExceeded } from '@quorumlite/wire'
import {
  contentPages,
  readSqliteFile,
  unsupported,
  type DatabaseFile,
} from '../import/sqlite-file.ts'
import { heapCapacity } from '../execution/heap-usage.ts'
import { encodeDone } from '../execution/result-encoding.ts'
import { toStatementFailure } from '../execution/errors.ts'
import { failedOutcome, type WriteOutcome } from './batch-execution.ts'
import type { WriterServices } from './writer-services.ts'

/** Replaces the content of a database by that of an SQLite file that was checked, in one commit. */
export function importDatabase(
  services: WriterServices,
  store: PageStore,
  database: number,
  bytes: Uint8Array,
): WriteOutcome {
  const failure = writeFile(services, store, database, bytes)
  if (failure) return failedOutcome(failure)
  return { result: encodeDone(), failed: false }
}

/** Makes the file a speculative version of `store`, within the limits of `database`. If it returns a failure, the store is unchanged. */
export function writeFile(
  services: WriterServices,
  store: PageStore,
  database: number,
  bytes: Uint8Array,
): Failure | undefined {
  try {
    const file = readSqliteFile(bytes)
    checkSize(services, database, file)
    services.memory.retry(() => putPages(store, file))
    return undefined
  } catch (error) {
    return toStatementFailure(toRefusal(error), {})
  }
}

function checkSize(services: WriterServices, database: number, { pageCount }: DatabaseFile): void {
  const { engine, limits, sizeLimits } = services
  const { transactionPagesMax } = limits
  const pagesMax = sizeLimits.of(database)
  const size = `the file has ${sizeOf(pageCount)} (${pageCount} pages)`
  if (pageCount > pagesMax) {
    const message = `${size}, more than the ${sizeOf(pagesMax)} (${pagesMax} pages) that the database may have`
    const hint =
      "Raise the limit first: 'quorumlite databases limit', or setSizeLimit() of a client."
    throw limitExceeded('DATABASE_FULL', 'databaseBytesMax', message, { hint })
  }
  if (pageCount > transactionPagesMax) {
    const message = `${size}, more than the ${sizeOf(transactionPagesMax)} (${transactionPagesMax} pages) of one commit`
    const hint = 'Create the schema, and copy the rows in several transactions.'
    throw limitExceeded('TRANSACTION_TOO_LARGE', 'transactionBytesMax', message, { hint })
  }
  // The old pages are freed only after the new ones were written.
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

function toRefusal(error: unknown): unknown {
  if (!(error instanceof PageStoreError)) return error
  if (error.code === 'UNSUPPORTED_DATABASE_FILE') return unsupported(error.message)
  return error.code === 'NO_MEMORY' ? outOfMemory() : error
}

function outOfMemory(): Error {
  const message = 'the memory of the leader does not hold the old and the new content together'
  return limitExceeded('MEMORY_LOW', 'memoryBytesMax', message)
}
