import { ClosedError, type PageStore, type PinnedVersion } from '@quorumlite/sqlite'
import { DamagedFile } from '@quorumlite/wire'
import type { Database } from '../databases/database.ts'
import type { Databases } from '../databases/databases.ts'
import { failure, isOrdinarySqlError, toStatementFailure } from '../execution/errors.ts'
import { lacksStatistics, measureTables } from '../planner/measure-tables.ts'
import { type PlannedTable, type Query, queryOn, readTables } from '../planner/read-tables.ts'
import type { MeasuredTables, MeasureTablesCommand } from '../protocol/planner-messages.ts'
import type { WriterServices } from '../writer/writer-services.ts'

/** https://sqlite.org/fileformat2.html#schema_cookie */
const COOKIE_OFFSET = 40
/** A measurement pauses after this time, or after this many pages, to let requests run. */
const TURN_MS = 1
const TURN_PAGES = 64
const [SQLITE_ERROR, SQLITE_CORRUPT] = [1, 11]
const GONE = failure('UNAVAILABLE', 'the database was closed')

/** Measures tables for the query planner, on a committed version and without the write lock. */
export class TableMeasurements {
  readonly #services: WriterServices
  readonly #databases: Databases
  /** While the schema cookie stays the same, checking the sizes needs no SQL and no connection. */
  readonly #known = new WeakMap<PageStore, { cookie: number; tables: readonly PlannedTable[] }>()

  constructor(services: WriterServices, databases: Databases) {
    this.#services = services
    this.#databases = databases
  }

  start({ requestId, database, isUnchanged }: MeasureTablesCommand): void {
    const { scheduler, report } = this.#services
    const found = this.#databases.find(database)
    if (!found) return report({ kind: 'refused', requestId, failure: GONE })
    const steps = this.#measure(database, found, isUnchanged)
    const runTurn = (): void => {
      const endsAtMs = scheduler.clock.nowMs() + TURN_MS
      try {
        for (let pages = 0; pages < TURN_PAGES && scheduler.clock.nowMs() < endsAtMs; pages++) {
          const { done, value } = steps.next()
          if (done) return report({ kind: 'tablesMeasured', requestId, ...value })
        }
        scheduler.defer(runTurn)
      } catch (error) {
        const why = error instanceof ClosedError ? GONE : toStatementFailure(error, {})
        report({ kind: 'refused', requestId, failure: why })
      }
    }
    runTurn()
  }

  *#measure(
    id: number,
    database: Database,
    isUnchanged: boolean,
  ): Generator<undefined, MeasuredTables, undefined> {
    const { store, readers } = database
    // A query may see a newer schema than the pin. The cookie then keeps the result from being stored.
    const query: Query = (sql) => {
      if (this.#databases.use(id, true) !== database) throw new ClosedError('database', 'disposed')
      const connection = readers.acquire()
      try {
        return queryOn(connection)(sql)
      } finally {
        readers.release(connection)
      }
    }
    using pin = this.#services.memory.retry(() => store.pin())
    const cookie = readPage(pin, 1).readInt32BE(COOKIE_OFFSET)
    try {
      let known = this.#known.get(store)
      if (known?.cookie !== cookie)
        this.#known.set(store, (known = { cookie, tables: readTables(query) }))
      if (isUnchanged && !lacksStatistics(known.tables)) return { cookie, tables: [] }
      const tables = yield* measureTables(known.tables, (pgno) => readPage(pin, pgno), query)
      return { cookie, tables }
    } catch (error) {
      // An imported file can contain anything. It is then left as it is, until its schema changes.
      if (!(error instanceof DamagedFile) && !isOfContent(error)) throw error
      this.#known.set(store, { cookie, tables: [] })
      return { cookie, tables: [] }
    }
  }
}

function isOfContent(error: unknown): boolean {
  return isOrdinarySqlError(error) && [SQLITE_ERROR, SQLITE_CORRUPT].includes(error.primaryCode)
}

function readPage(pin: PinnedVersion, pgno: number): Buffer {
  const page = pgno >= 1 && pgno <= pin.pageCount ? pin.page(pgno) : undefined
  if (!page) throw new DamagedFile()
  return Buffer.from(page.buffer, page.byteOffset, page.length)
}
