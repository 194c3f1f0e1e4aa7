// Records the statements of a concurrent transaction, so that they can run again on a newer version
// of the database after the transaction has given up the writer. If a statement then has another
// outcome than its client has seen, the transaction has a conflict.

import type { Connection, StatementInputs } from '@quorumlite/sqlite'
import {
  decodeParameters,
  decodeRows,
  type Failure,
  firstTokens,
  firstWord,
  type SqlValue,
  type Statement,
  type StatementResult,
  tokenize,
  unquoteName,
} from '@quorumlite/wire'
import { failure } from '../../execution/errors.ts'
import type { RequestTimer } from '../../execution/request-timer.ts'
import { EMPTY_RESULT, ResultBudget } from '../../execution/result-encoding.ts'
import { prepareOrNot } from '../../execution/prepare-and-run.ts'
import type { StepOutcome, TransactionStatements } from './transaction-statements.ts'
import type { WriterServices } from '../writer-services.ts'

// All recorded statements run again before each later one, so the work grows with the square of
// their number. A transaction that exceeds one of these four limits keeps the writer instead.
const STATEMENTS_MAX = 32
/** The limit on the total size of the recorded SQL, parameters and results. */
const BYTES_MAX = 128 * 1024
/**
 * Running the recorded statements again may take this many steps of SQLite's virtual machine, which
 * is a few milliseconds.
 */
const STEPS_MAX = 100_000
/**
 * A time limit as well, for statements whose steps are slow. It is generous, so that a busy machine
 * does not reach it.
 */
const TIME_MS_MAX = 100

/**
 * Error codes that are not reported as a conflict, because the driver must not run the transaction
 * again after them.
 */
const FINAL_CODES = new Set(['CANCELLED', 'ENGINE_FAILED'])
const DATA_VERBS = new Set(['select', 'values', 'with', 'insert', 'replace', 'update', 'delete'])
const CONTROL_VERBS = new Set(['savepoint', 'release', 'rollback', 'pragma'])
const LISTED_INTEGER = /(?<=[(,\s])-?\d+(?=\s*[,)])/g
/**
 * A query that tells whether a table's key is its rowid: it has an INTEGER PRIMARY KEY, or it is a
 * virtual table, which is recognized by its hidden columns.
 */
const HAS_INTEGER_KEY = `select sum(pk > 0) = 1 and sum(pk > 0 and type = 'INTEGER' collate nocase) or sum(hidden = 1) from temp.pragma_table_xinfo(?)`

interface LoggedStatement {
  readonly statement: Statement
  readonly inputs: StatementInputs
  readonly hidesRowid: boolean
  /** The encoded result or the failure of the statement, as its client has seen it. */
  readonly outcome: Uint8Array | Failure
}

/**
 * The statements of a concurrent transaction with their outcomes, by which they can run again on a
 * later version.
 */
export class StatementLog {
  readonly #services: WriterServices
  /**
   * The recorded statements. Undefined once a statement cannot be repeated, or repeating them would
   * cost too much.
   */
  #logged: LoggedStatement[] | undefined = []
  #bytes = 0
  /** The steps (and, in `#timeMs`, the time) that the last run of all statements took. */
  #steps = 0
  #timeMs = 0

  constructor(services: WriterServices) {
    this.#services = services
  }

  get canRepeat(): boolean {
    return this.#logged !== undefined
  }

  /** Runs a statement for the first time. */
  add(
    writer: Connection,
    statements: TransactionStatements,
    statement: Statement,
    budget: ResultBudget,
    timer: RequestTimer,
  ): StepOutcome {
    const { engine } = this.#services
    const inputs: StatementInputs = {}
    let hidesRowid = false
    let repeats = false
    const outcome = this.#measure(() =>
      statements.step(statement, budget, timer, (run) => {
        repeats = isRepeatable(writer, statement)
        hidesRowid = repeats && insertsWithoutIntegerKey(writer, statement.sql)
        const result = visiblePart(engine.withInputs(inputs, run), hidesRowid)
        if (hasGeneratedId(statement, result)) repeats = false
        return result
      }),
    )
    const seen = 'result' in outcome ? outcome.result : outcome.failure
    // An error that does not come from SQLite depends on the state of the node, so it cannot be
    // repeated.
    if (!repeats || ('code' in seen && seen.sqliteCode === undefined)) this.#logged = undefined
    else this.#keep({ statement, inputs, hidesRowid, outcome: seen })
    return outcome
  }

  /** Runs all statements again. Returns why the transaction ends, if an outcome is not the same. */
  repeat(statements: TransactionStatements, timer: RequestTimer): StepOutcome | undefined {
    const { engine } = this.#services
    this.#steps = this.#timeMs = 0
    for (const [index, { statement, inputs, hidesRowid, outcome }] of this.#logged!.entries()) {
      const budget = new ResultBudget(BYTES_MAX, statement.rowsBytesMax)
      const again = this.#measure(() =>
        statements.step(statement, budget, timer, (run) => {
          timer.check()
          return visiblePart(engine.withInputs(inputs, run), hidesRowid)
        }),
      )
      if (isSame(outcome, again)) continue
      if ('failure' in again && FINAL_CODES.has(again.failure.code)) return again
      const message = `another transaction has changed the outcome of statement ${index + 1} of this one, which was rolled back`
      return { failure: failure('TRANSACTION_CONFLICT', message), endsTransaction: true }
    }
    return undefined
  }

  /**
   * Records a statement, unless the log is full. Its bytes are copied, because a statement is a
   * view of a request of any size, and the buffer of a result may move to another thread.
   */
  #keep(logged: LoggedStatement): void {
    const { statement, outcome } = logged
    const { cells, names } = statement.parameters
    this.#bytes += statement.sql.length + cells.length
    this.#bytes += ('code' in outcome ? outcome.message : outcome).length
    for (const name of names) this.#bytes += name.length + 1
    const isFull = this.#bytes > BYTES_MAX || this.#logged?.length === STATEMENTS_MAX
    if (!this.#logged || isFull) return void (this.#logged = undefined)
    const parameters = { ...statement.parameters, cells: new Uint8Array(cells) }
    this.#logged.push({
      ...logged,
      statement: { ...statement, parameters },
      outcome: 'code' in outcome ? outcome : new Uint8Array(outcome),
    })
  }

  #measure(run: () => StepOutcome): StepOutcome {
    const { engine, scheduler } = this.#services
    const startedMs = scheduler.clock.nowMs()
    const stepsBefore = engine.steps
    const outcome = run()
    this.#steps += engine.steps - stepsBefore
    this.#timeMs += scheduler.clock.nowMs() - startedMs
    if (this.#steps > STEPS_MAX || this.#timeMs > TIME_MS_MAX) this.#logged = undefined
    return outcome
  }
}

function isSame(first: Uint8Array | Failure, again: StepOutcome): boolean {
  if ('result' in again) return !('code' in first) && Buffer.compare(first, again.result) === 0
  const { code, message } = again.failure
  return (
    !again.endsTransaction && 'code' in first && first.code === code && first.message === message
  )
}

/**
 * Whether a statement may run again. That is false for changes of the schema, for scripts, and for
 * calls of functions in JavaScript, which may have side effects.
 */
function isRepeatable(writer: Connection, { sql, describe }: Statement): boolean {
  const verb = firstWord(sql)
  if (describe) return true
  if (CONTROL_VERBS.has(verb)) return sql.length <= BYTES_MAX && isOnlyControl(sql)
  return DATA_VERBS.has(verb) && prepareOrNot(writer, sql)?.mayCallFunction === false
}

function isOnlyControl(sql: string): boolean {
  let isAtStart = true
  for (const { kind, text } of tokenize(sql)) {
    if (kind === 'blank') continue
    if (isAtStart && text !== ';' && !CONTROL_VERBS.has(text.toLowerCase())) return false
    isAtStart = text === ';'
  }
  return true
}

/**
 * Whether the statement inserts into a table without an INTEGER PRIMARY KEY. The rowid is then not
 * a value of the row, and is hidden from the client. If it were reported, any two inserts would
 * conflict.
 */
function insertsWithoutIntegerKey(writer: Connection, sql: string): boolean {
  const verb = firstWord(sql)
  if (verb !== 'insert' && verb !== 'replace') return false
  // Seven tokens cover the longest form: INSERT OR IGNORE INTO main . name
  const tokens = firstTokens(sql, 7)
  const into = tokens.findIndex((token) => token.text.toLowerCase() === 'into')
  const name = tokens[tokens[into + 2]?.text === '.' ? into + 3 : into + 1]
  return (
    name !== undefined && writer.cached(HAS_INTEGER_KEY).get([unquoteName(name.text)])?.[0] !== 1
  )
}

function visiblePart(result: StatementResult, hidesRowid: boolean): StatementResult {
  return hidesRowid ? { ...result, lastInsertRowid: EMPTY_RESULT.lastInsertRowid } : result
}

/**
 * Whether SQLite has chosen the rowid of an insert. An id that occurs in the SQL or its parameters
 * counts as chosen by the client. If that guess is wrong, the transaction may get a conflict.
 */
function hasGeneratedId(
  { sql, parameters }: Statement,
  { lastInsertRowid }: StatementResult,
): boolean {
  if (lastInsertRowid.length === 0) return false
  if (sql.length + parameters.cells.length > BYTES_MAX) return true
  const id = String(decodeRows(lastInsertRowid, 1, ['rowid'], 'mixed')[0]![0] as number | bigint)
  for (const [literal] of sql.matchAll(LISTED_INTEGER)) if (literal === id) return false
  // Values are compared as text, because adapters bind numbers as REAL.
  const isId = (value: SqlValue): boolean => typeof value !== 'object' && String(value) === id
  try {
    return !decodeParameters(parameters.cells).some(isId)
  } catch {
    // The statement has already run, so it must not fail because of parameters that only SQLite can
    // decode.
    return true
  }
}
