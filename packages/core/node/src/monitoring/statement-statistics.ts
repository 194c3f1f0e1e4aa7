import type { Clock } from '@quorumlite/runtime'
import type { SlowRun, SqlClient, StatementCounts, StatementCountsReport } from '@quorumlite/sql'
import { type NodeLimits, normalizeSql, type SlowStatement, withEllipsis } from '@quorumlite/wire'
import type { NodeEventListener } from '../api/events.ts'
import { explainStatement } from './explain-statement.ts'
import { NO_NAMES, SchemaNames } from './schema-names.ts'
import { type StatementEntry, StatementTable } from './statement-table.ts'

export interface StatementStatisticsOptions {
  readonly sql: Pick<SqlClient, 'on' | 'ask' | 'cancel'>
  readonly clock: Clock
  readonly limits: Pick<NodeLimits, 'statementStatisticsMax'>
  readonly onEvent: NodeEventListener
  /** Undefined for a database that was dropped. */
  readonly databaseName: (id: number) => string | undefined
  /** Undefined for the holders of the cluster secret. */
  readonly principalName: (id: number) => string | undefined
}

/** Makes a thread pass its counts to `add`, and resolves when it has. */
type Flush = () => Promise<unknown>

const SLOW_STATEMENTS_MAX = 32
const SLOW_SQL_LENGTH_MAX = 2_000
const EXPLAINING_MAX = 4
const EXPLAIN_TIMEOUT_MS = 2_000
/** How long to wait for a busy thread. Its latest counts are then missing from the result. */
const FLUSH_TIMEOUT_MS = 500
/** The names of this much SQL are checked in one turn of the event loop. */
const CHECKED_UNITS_PER_TURN = 16_384
/** While this much SQL waits for that check, further failed statements are counted without a text. */
const UNCHECKED_UNITS_MAX = 4 * 1024 * 1024

/**
 * Collects what the threads of this node have counted. The threads report when they are asked, and
 * after each slow run, which becomes an event.
 */
export class StatementStatistics {
  readonly schemaNames: SchemaNames
  readonly #options: StatementStatisticsOptions
  readonly #table: StatementTable
  /** The threads to ask, each with its request in flight. */
  readonly #sources = new Map<Flush, Promise<unknown> | undefined>()
  #sinceMs: number
  /** When single databases were last reset. */
  readonly #resetsMs = new Map<number, number>()
  #slowRuns = 0
  #explaining = 0
  /** Resolves when the failed statements that were reported so far are in the table. */
  #checked: Promise<void> = Promise.resolve()
  #uncheckedUnits = 0

  constructor(options: StatementStatisticsOptions) {
    const { sql, limits, clock } = options
    this.#options = options
    this.schemaNames = new SchemaNames(sql, clock)
    this.#table = new StatementTable(limits.statementStatisticsMax || 2 * SLOW_STATEMENTS_MAX)
    this.#sinceMs = clock.wallMs()
    sql.on('statementCounts', (report) => this.add(report))
    this.addSource(
      () => new Promise((done) => sql.ask({ kind: 'measureMemory', skipsDatabases: true }, done)),
    )
  }

  /** The statements with the latest slow runs, the most recent one first. */
  get slowStatements(): SlowStatement[] {
    return this.#table
      .all()
      .filter(({ slow, database }) => slow && this.#options.databaseName(database))
      .sort((a, b) => b.slow!.order - a.slow!.order)
      .slice(0, SLOW_STATEMENTS_MAX)
      .map((entry) => {
        const { order: _order, ...figures } = entry.slow!
        return {
          database: this.#options.databaseName(entry.database)!,
          sql: shortSql(entry),
          ...figures,
        }
      })
  }

  addSource(flush: Flush): void {
    this.#sources.set(flush, undefined)
  }

  add({ counts, slowRuns }: StatementCountsReport): void {
    const unchecked: StatementCounts[] = []
    for (const each of counts) {
      if (!each.hasUncheckedNames) this.#table.add(each)
      else if (this.#uncheckedUnits > UNCHECKED_UNITS_MAX) this.#table.add({ ...each, sql: '…' })
      else {
        unchecked.push(each)
        this.#uncheckedUnits += each.sql.length
      }
    }
    if (unchecked.length > 0) this.#checked = this.#checked.then(() => this.#addChecked(unchecked))
    for (const run of slowRuns) {
      const entry = this.#table.find(run)
      if (entry) void this.#logSlow(entry, run)
    }
    this.#table.trim()
  }

  /** Since when the statements of a database, or of all, have been counted. */
  sinceMs(database: number | undefined): number {
    return Math.floor(this.#resetsMs.get(database ?? 0) ?? this.#sinceMs)
  }

  /** Fetches the latest counts of each thread. */
  async refresh(): Promise<void> {
    await this.#withinTimeout(this.#flush())
  }

  entries(): StatementEntry[] {
    const { databaseName, limits } = this.#options
    this.#table.remove(({ database }) => databaseName(database) === undefined)
    return limits.statementStatisticsMax > 0 ? this.#table.all() : []
  }

  explain(entry: StatementEntry, timeoutMs: number): Promise<string[] | undefined> {
    return explainStatement(this.#options.sql, this.#options.clock, entry, timeoutMs)
  }

  /** Discards the statistics of one database, or of all. */
  async reset(database: number | undefined): Promise<void> {
    const clear = (): void => {
      const { clock, databaseName } = this.#options
      this.#table.remove((entry) => database === undefined || entry.database === database)
      for (const id of this.#resetsMs.keys())
        if (database === undefined || !databaseName(id)) this.#resetsMs.delete(id)
      if (database === undefined) this.#sinceMs = clock.wallMs()
      else this.#resetsMs.set(database, clock.wallMs())
    }
    // A busy thread delivers its earlier counts after the timeout, so the reset is repeated then.
    const isInTime = await this.#withinTimeout(this.#flush().then(clear))
    if (!isInTime) clear()
  }

  /** Adds the counts of failed statements, without the names that their databases lack. */
  async #addChecked(counts: readonly StatementCounts[]): Promise<void> {
    const { clock, databaseName } = this.#options
    let units = 0
    for (const [database, group] of Map.groupBy(counts, (each) => each.database)) {
      const names = databaseName(database) ? await this.schemaNames.of(database) : NO_NAMES
      for (const each of group) {
        const sql = normalizeSql(each.sql, { isKnownName: (name) => names.has(name) })
        this.#table.add({ ...each, sql })
        this.#uncheckedUnits -= each.sql.length
        if ((units += each.sql.length) < CHECKED_UNITS_PER_TURN) continue
        units = 0
        await new Promise<void>((resume) => clock.setImmediate(resume))
      }
    }
    this.#table.trim()
  }

  #flush(): Promise<unknown> {
    const sources = this.#sources
    for (const [flush, inFlight] of sources) {
      const onEnd = (): void => void sources.set(flush, undefined)
      if (!inFlight) sources.set(flush, flush().then(onEnd, onEnd))
    }
    return Promise.all([...sources.values()] as Promise<unknown>[]).then(() => this.#checked)
  }

  #withinTimeout(work: Promise<unknown>): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = this.#options.clock.setTimer(FLUSH_TIMEOUT_MS, () => resolve(false))
      void work.then(() => {
        timer.cancel()
        resolve(true)
      })
    })
  }

  async #logSlow(entry: StatementEntry, run: SlowRun): Promise<void> {
    const { clock, onEvent, databaseName, principalName } = this.#options
    const database = databaseName(run.database)
    if (database === undefined) return
    const principal = principalName(run.principal)
    let newPlan: string[] | undefined
    if (this.#explaining < EXPLAINING_MAX) {
      this.#explaining++
      newPlan = await this.explain(entry, EXPLAIN_TIMEOUT_MS)
      this.#explaining--
    }
    const { count = 0, totalMs = 0, maxMs = 0, plan: known = [] } = entry.slow ?? {}
    const [plan, durationMs, sql] = [newPlan ?? known, Math.round(run.durationMs), shortSql(entry)]
    entry.slow = {
      plan,
      count: count + 1,
      totalMs: totalMs + durationMs,
      maxMs: Math.max(maxMs, durationMs),
      lastAtMs: Math.floor(clock.wallMs()),
      order: ++this.#slowRuns,
    }
    const steps = plan.length > 0 ? ` [${plan.map((line) => line.trim()).join('; ')}]` : ''
    const by = principal ? ` (principal '${principal}')` : ''
    const message = `slow statement in database '${database}' took ${durationMs} ms: ${sql}${steps}${by}`
    const facts = { database, ...(principal && { principal }), sql, plan, durationMs }
    onEvent({ kind: 'slowStatement', message, ...facts })
  }
}

function shortSql({ sql }: StatementEntry): string {
  return sql.length > SLOW_SQL_LENGTH_MAX ? withEllipsis(sql.slice(0, SLOW_SQL_LENGTH_MAX)) : sql
}
