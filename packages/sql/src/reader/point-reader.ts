import {
  ParameterError,
  SqliteError,
  type CellBatch,
  type Connection,
  type ReaderStore,
  type Statement,
} from '@quorumlite/sqlite'
import type { Statement as StatementText } from '@quorumlite/wire'
import { LRUCache } from 'lru-cache'
import { isUnreadable } from '../execution/errors.ts'
import { areNamesShort } from '../execution/result-encoding.ts'
import { bindParameters, prepareOne } from '../execution/prepare-and-run.ts'
import type { VersionHistory } from '../execution/version-history.ts'

/** The whole result of a point read. */
export interface PointRows extends Pick<CellBatch, 'rowCount' | 'cells'> {
  /** The rows reflect exactly the commits up to this log index. */
  readonly index: number
  readonly columns: readonly string[]
  /** The declared types of the columns, if the statement asks for them. */
  readonly columnTypes?: readonly string[]
}

/** Limits of a read in a thread that must not be blocked. */
export interface PointReadLimits {
  /**
   * The limit on the instructions of SQLite's virtual machine, which take at most a few hundred
   * microseconds.
   */
  readonly stepsMax: number
  /** The size limit of a text, blob or row. A read of a larger one fails. */
  readonly valueBytesMax: number
  readonly rowsMax: number
  readonly bytesMax: number
  /**
   * If `slowRunsMax` runs of a query in a row take longer than this or miss a page, the query is
   * left to the SQL worker for a while.
   */
  readonly timeMaxMs: number
  readonly slowRunsMax: number
}

export const POINT_READ: PointReadLimits = {
  stepsMax: 4_000,
  valueBytesMax: 64 * 1024,
  rowsMax: 256,
  bytesMax: 32 * 1024,
  timeMaxMs: 1,
  slowRunsMax: 3,
}

/** The number of SQL texts for which a reader remembers whether they are point reads. */
const PLANS_MAX = 256
export const TEXT_UNITS_MAX: number = 4 * 1024
/** A text that is not a point read is examined again after it was skipped this many times. */
const SKIPS = 1_000

interface Plan {
  readonly isPointRead: boolean
  skipsLeft: number
  /** How many of the latest runs in a row were too slow. */
  slowRuns: number
}

/**
 * Runs reads that end within microseconds, on one database. `query` returns undefined for any other
 * text and for errors: the SQL worker then runs the query, and reports its rows or its error.
 */
export class PointReader {
  readonly #store: ReaderStore
  readonly #storeId: number
  readonly #versions: VersionHistory
  readonly #nowMs: () => number
  #connection: Connection
  readonly #plans = new LRUCache<string, Plan>({ max: PLANS_MAX })
  /**
   * The schema version for which the plans were made. `#version` is a version of the database with
   * that schema.
   */
  #schemaCookie: unknown
  #version = -1
  #skipsSinceStop = 0

  /**
   * `store` must belong to an engine with a step limit.
   * @throws ClosedError, PageStoreError
   */
  constructor(store: ReaderStore, storeId: number, versions: VersionHistory, nowMs: () => number) {
    this.#store = store
    this.#storeId = storeId
    this.#versions = versions
    this.#nowMs = nowMs
    this.#connection = this.#connect()
  }

  /**
   * Returns all rows of a point read, or undefined if the SQL worker has to run the query.
   * @throws ClosedError if the engine has failed
   */
  query(text: StatementText): PointRows | undefined {
    const { sql } = text
    if (sql.length > TEXT_UNITS_MAX || text.describe) return undefined
    const plan = this.#plans.get(sql)
    if (plan && !plan.isPointRead && plan.skipsLeft-- > 0) return undefined
    if (this.#connection.closed) {
      // The connection was closed because a statement had to be stopped. It is reopened only after
      // `SKIPS` queries, so that a series of such statements cannot block this thread for long.
      if (++this.#skipsSinceStop % SKIPS !== 0) return undefined
      this.#connection = this.#connect()
    }
    try {
      const statement = prepareOne(this.#connection, sql)
      if (!statement) return this.#skip(sql)
      if (!plan?.isPointRead && !this.#isPointRead(statement, sql)) return this.#skip(sql)
      return this.#run(statement, text)
    } catch (error) {
      if (error instanceof ParameterError) return undefined
      // A page is not in memory, and this thread does not read the disk. The SQL worker loads the
      // page for the next time. The miss counts as a slow run, because if most pages are missing,
      // the attempts would cost more than the queries.
      if (isUnreadable(error)) this.#noteTime(sql, Infinity)
      else if (error instanceof SqliteError) this.#skip(sql)
      else throw error
      return undefined
    }
  }

  close(): void {
    this.#connection[Symbol.dispose]()
    this.#store[Symbol.dispose]()
  }

  #connect(): Connection {
    return this.#store.connect({ profile: 'reader', valueBytesMax: POINT_READ.valueBytesMax })
  }

  #run(statement: Statement, text: StatementText): PointRows | undefined {
    const startedMs = this.#nowMs()
    bindParameters(statement, text.parameters)
    const mark = this.#versions.mark()
    const { rowCount, cells, done } = statement.stepCells(POINT_READ.rowsMax, POINT_READ.bytesMax)
    if (!done) {
      statement.reset()
      return this.#skip(text.sql)
    }
    const version = this.#store.committedVersion
    const index = this.#versions.indexOf(mark, [{ id: this.#storeId, version }])
    if (index === undefined) return undefined
    const { columns } = statement
    const columnTypes = text.columnTypes ? statement.columnTypes : undefined
    if (!areNamesShort(columns, columnTypes)) return this.#skip(text.sql)
    this.#noteTime(text.sql, this.#nowMs() - startedMs)
    this.#checkSchema(version)
    if (columnTypes) return { index, columns, columnTypes, rowCount, cells }
    return { index, columns, rowCount, cells }
  }

  /**
   * Stops running a query here after several slow runs in a row. Single slow runs are ignored,
   * because other threads may have caused them.
   */
  #noteTime(sql: string, tookMs: number): void {
    const plan = this.#plans.get(sql)
    if (!plan) return
    const { timeMaxMs, slowRunsMax } = POINT_READ
    plan.slowRuns = tookMs > timeMaxMs ? plan.slowRuns + 1 : 0
    if (plan.slowRuns === slowRunsMax) this.#skip(sql)
  }

  #isPointRead(statement: Statement, sql: string): boolean {
    this.#checkSchema(this.#store.committedVersion)
    const isPointRead = hasBoundedSteps(this.#connection, statement)
    if (isPointRead) this.#plans.set(sql, { isPointRead, skipsLeft: 0, slowRuns: 0 })
    return isPointRead
  }

  /**
   * Forgets all plans when the schema has changed. By then one read may have run on the new schema,
   * within the limits of steps and values.
   */
  #checkSchema(lastReadVersion: number): void {
    if (lastReadVersion === this.#version) return
    const [cookie] = this.#connection.cached('PRAGMA schema_version').get() ?? []
    this.#version = this.#store.committedVersion
    if (cookie === this.#schemaCookie) return
    this.#schemaCookie = cookie
    this.#plans.clear()
  }

  #skip(sql: string): undefined {
    this.#plans.set(sql, { isPointRead: false, skipsLeft: SKIPS, slowRuns: 0 })
  }
}

/**
 * True if every instruction of the statement's program takes little time, so that a step limit
 * bounds its run time. Programs that call functions, sort, count tables, or use virtual tables do
 * not qualify. https://sqlite.org/opcode.html
 */
function hasBoundedSteps(connection: Connection, statement: Statement): boolean {
  const { statement: explain } = connection.prepare(`EXPLAIN ${statement.sql}`)
  if (!explain) return false
  try {
    const program = explain.all(explain.parameterNames.map(() => null))
    return program.every(([, opcode]) => BOUNDED_OPCODES.has(String(opcode)))
  } finally {
    explain[Symbol.dispose]()
  }
}

/** The opcodes whose time is bounded: those for control flow, cursors and values. */
const BOUNDED_OPCODES: ReadonlySet<string> = new Set(
  `Init Transaction Goto Halt Noop Explain Once Gosub Return BeginSubrtn InitCoroutine Yield EndCoroutine ResultRow
  If IfNot IfPos IfNotZero IfNullRow IsNull NotNull IsType IsTrue DecrJumpZero OffsetLimit MustBeInt Jump
  Eq Ne Lt Le Gt Ge ElseEq Compare Permutation CollSeq
  OpenRead ReopenIdx Close ColumnsUsed CursorHint NullRow Rewind Last Next Prev SeekRowid NotExists SeekScan SeekHit
  SeekGE SeekGT SeekLE SeekLT IfNoHope Found NotFound NoConflict IdxGE IdxGT IdxLE IdxLT DeferredSeek FinishSeek
  IdxRowid Rowid Column ReadCookie OpenEphemeral IdxInsert
  Variable Integer Int64 Real String8 String Blob Null SoftNull Copy SCopy IntCopy Move Affinity RealAffinity MakeRecord
  Add Subtract Multiply Divide Remainder AddImm ZeroOrNull And Or Not BitAnd BitOr BitNot ShiftLeft ShiftRight`.split(
    /\s+/,
  ),
)
