import { RunningFunction } from '@quorumlite/runtime'
import {
  type Attachment,
  type LogPosition,
  OptionError,
  QuorumliteError,
  type SqlParameters,
  type Statement,
  type StatementResult,
} from '@quorumlite/wire'
import assert from 'node:assert'
import { callError } from '../api/call-error.ts'
import type { CallRules } from '../api/call-rules.ts'
import {
  isInForceIn,
  TRANSACTION_DESCRIBE,
  TRANSACTION_EXECUTE_MANY,
  TRANSACTION_STATEMENT,
} from '../api/calls.ts'
import type {
  BeginOptions,
  ExecuteManyOptions,
  OperationOptions,
  RowOptions,
  StatementOptions,
} from '../api/options.ts'
import type {
  ExecuteManyResult,
  ExecuteResult,
  Row,
  Rows,
  StatementDescription,
} from '../api/result.ts'
import type { RowSource, StatementInput } from '../api/sql-template.ts'
import type { Transaction } from '../api/transaction.ts'
import {
  decodeInSteps,
  decodeStatementResult,
  needsSteps,
  formatRows,
  type RowFormat,
  toDescription,
  toRows,
} from '../encoding/decode-result.ts'
import { encodeStatement, withRowsLimit } from '../encoding/encode-statement.ts'
import { CounterCheck } from '../sql-text/check-counters.ts'
import type { Deadline } from '../timing/deadline.ts'
import { checkAttachedAtBegin } from '../reads/attachments.ts'
import { type CallSpan, type CallTracer, traced } from '../tracing/open-telemetry-tracer.ts'
import { executeMany } from '../writes/execute-many.ts'
import { closed, StatementQueue } from './statement-queue.ts'
import type { TransactionStart } from './transaction-sites.ts'

export interface LevelContext {
  /** The latest position that the client has seen. */
  readonly position: LogPosition
  readonly format: RowFormat
  readonly rowsBytesMax: number
  /** Throws if parameters of this size are too large. */
  readonly checkBytes: (bytes: number) => void
  readonly attach: readonly Attachment[] | undefined
  readonly paramsInErrors: boolean
  readonly tracer: CallTracer
  readonly pragmas: string
  readonly readOnly: boolean
  readonly options: BeginOptions & RowOptions
  /** The deadline of the whole transaction. */
  readonly scope: Deadline
}

/** The timeout and signal of one statement. */
export type StatementLimits = Pick<OperationOptions, 'timeoutMs' | 'signal'>

/**
 * The statement methods that a transaction and its nested transactions (savepoints) share. Each
 * level has its own statement queue, and a whole nested transaction takes one place in the queue of
 * the level around it.
 */
export abstract class TransactionLevel implements Transaction {
  protected readonly queue: StatementQueue = new StatementQueue()
  readonly #context: LevelContext
  readonly #counters: CounterCheck

  constructor(context: LevelContext, outer?: TransactionLevel) {
    this.#context = context
    this.#counters = outer ? outer.#counters : new CounterCheck()
  }

  get position(): LogPosition {
    return this.start?.position ?? this.#context.position
  }

  /**
   * The script that has applied the PRAGMA settings of the handle at the start of the transaction;
   * empty if the handle had changed none.
   */
  /** Undefined until the transaction has begun, which a concurrent one does with its first statement. */
  abstract readonly start: TransactionStart | undefined
  abstract rollback(): Promise<void>
  /** Executes a statement now, without the queue. */
  abstract send(
    statement: Statement,
    span?: CallSpan,
    limits?: StatementLimits,
  ): Promise<StatementResult>
  /** Starts a rollback of all levels and does not wait for it. Later calls fail with `reason`. */
  abstract abandon(reason: QuorumliteError): void

  execute<T = Row>(
    statement: StatementInput,
    params?: SqlParameters,
    options?: StatementOptions,
  ): Promise<ExecuteResult<T>> {
    return this.#enqueueStatement(statement, params, options, (result) => {
      const { meter } = this.#context.format
      const format = this.#format(options)
      if (meter && needsSteps([result])) {
        const decoding = decodeInSteps([result], this.position, format, meter)
        return decoding.then(([decoded]) => decoded as ExecuteResult<T>)
      }
      return decodeStatementResult(result, this.position, format) as ExecuteResult<T>
    })
  }

  executeMany(
    sql: string,
    rows: RowSource,
    options?: Pick<ExecuteManyOptions, 'chunkRows' | 'timeoutMs' | 'signal'>,
  ): Promise<Omit<ExecuteManyResult, 'position'>> {
    const executeChunk = async ([chunk]: Statement[]): Promise<ExecuteResult[]> => {
      assert(chunk, 'each chunk is executed by itself')
      this.#counters.check(sql)
      const span = this.#context.tracer.startStatement(sql)
      const result = await traced(span, this.send(chunk, span, limitsOf(options)))
      return [decodeStatementResult(result, this.position, this.#format())]
    }
    // The nested transaction keeps other statements waiting, and undoes all chunks if one fails.
    return this.transaction(async () => {
      try {
        this.#checkOptions(TRANSACTION_EXECUTE_MANY, 'executeMany() in a transaction', options)
        checkUnused(rows)
        const { rowCount, changes } = await executeMany(
          sql,
          rows,
          { ...options, commit: 'chunk' },
          this.#context.checkBytes,
          executeChunk,
        )
        return { rowCount, changes }
      } catch (error) {
        throw callError(error, this.#context, sql)
      }
    })
  }

  query<T = Row>(
    statement: StatementInput,
    params?: SqlParameters,
    options?: StatementOptions,
  ): Promise<Rows<T>> {
    return this.#enqueueStatement(statement, params, options, (result) => {
      assert(this.start, 'a transaction with a result has begun')
      const { columns, columnTypes } = result
      const rows = formatRows(result, columns, this.#format(options)) as T[]
      return toRows(rows, {
        columns,
        columnTypes,
        position: this.position,
        nodeId: this.start.nodeId,
      })
    })
  }

  describe(sql: string, options?: OperationOptions): Promise<StatementDescription> {
    return this.enqueue(async () => {
      const { format } = this.#context
      try {
        this.#checkOptions(TRANSACTION_DESCRIBE, 'describe() in a transaction', options)
        const statement = { ...encodeStatement(sql), describe: true }
        const result = await this.send(statement, undefined, limitsOf(options))
        const { rows } = decodeStatementResult(result, this.position, { ...format, values: false })
        return toDescription(rows[0]?.['description'])
      } catch (error) {
        throw callError(error, this.#context, sql)
      }
    })
  }

  transaction<T>(work: (tx: Transaction) => Promise<T>, options?: object): Promise<T> {
    return this.enqueue(async () => {
      if (options) checkNoOptions(options)
      using running = new RunningFunction(this)
      const nested = new NestedTransaction(this.#context, this)
      return await nested.run(() =>
        this.#context.scope.race(running.call(async () => work(nested))),
      )
    })
  }

  protected enqueue<T>(run: () => Promise<T>): Promise<T> {
    return RunningFunction.holds(this) ? Promise.reject(outerUsed()) : this.queue.add(run)
  }

  #enqueueStatement<T>(
    input: StatementInput,
    params: SqlParameters | undefined,
    options: StatementOptions | undefined,
    decode: (result: StatementResult) => T | Promise<T>,
  ): Promise<T> {
    let statement: Statement
    try {
      this.#checkOptions(TRANSACTION_STATEMENT, 'a statement in a transaction', options)
      // Encoded now, because the caller may change the parameters while the statement waits.
      const columnTypes = options?.columnTypes ?? this.#context.options.columnTypes
      const encoded = encodeStatement(input, params, columnTypes, this.#context.checkBytes)
      statement = withRowsLimit(encoded, options?.rowsBytesMax ?? this.#context.rowsBytesMax)
    } catch (error) {
      const failure = callError(error, this.#context, input, params)
      return this.enqueue(() => Promise.reject(failure as Error))
    }
    return this.enqueue(async () => {
      try {
        this.#counters.check(typeof input === 'string' ? input : input.sql)
        const span = this.#context.tracer.startStatement(input)
        return await decode(await traced(span, this.send(statement, span, limitsOf(options))))
      } catch (error) {
        throw callError(error, this.#context, input, params)
      }
    })
  }

  #checkOptions(rules: Pick<CallRules<object>, 'check'>, call: string, options?: object): void {
    if (options === undefined) return
    const context = this.#context
    rules.check(call, options, (name, all) => isInForceIn(context, this.position, name, all))
    checkAttachedAtBegin(options, context.attach)
  }

  #format(options: RowOptions = {}): RowFormat {
    const { values, integers } = this.#context.format
    return { values: options.values ?? values, integers: options.integers ?? integers }
  }
}

/**
 * The name of the savepoints of nested transactions. All levels can share it, because SQLite uses
 * the innermost savepoint with a given name.
 */
const SAVEPOINT = 'quorumlite_nested'

class NestedTransaction extends TransactionLevel {
  readonly #outer: TransactionLevel
  #isRolledBack = false

  constructor(context: LevelContext, outer: TransactionLevel) {
    super(context, outer)
    this.#outer = outer
  }

  /** Runs `work` between SAVEPOINT and RELEASE. Rolls back to the savepoint if it fails. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    await this.#control(`SAVEPOINT ${SAVEPOINT}`)
    try {
      const result = await work()
      const ignored = await this.queue.close()
      if (this.#isRolledBack) return result
      if (ignored) throw ignored.error
      await this.#control(`RELEASE ${SAVEPOINT}`)
      return result
    } catch (error) {
      this.queue.end(closed('its callback threw an error'))
      await this.queue.close()
      // If the rollback fails, all levels have ended, and their next call reports why.
      if (!this.#isRolledBack) await this.#undo().catch(() => undefined)
      throw error
    }
  }

  rollback(): Promise<void> {
    return this.enqueue(() => {
      this.queue.end(closed('it was rolled back'))
      return this.#undo()
    })
  }

  get start(): TransactionStart | undefined {
    return this.#outer.start
  }

  send(statement: Statement, span?: CallSpan, limits?: StatementLimits): Promise<StatementResult> {
    return this.#outer.send(statement, span, limits)
  }

  abandon(reason: QuorumliteError): void {
    this.#outer.abandon(reason)
  }

  async #undo(): Promise<void> {
    this.#isRolledBack = true
    try {
      await this.#control(`ROLLBACK TO ${SAVEPOINT}; RELEASE ${SAVEPOINT}`)
    } catch (error) {
      // The outer level must not commit the changes of this one.
      this.abandon(
        closed(`a nested transaction could not be rolled back: ${(error as Error).message}`),
      )
      throw error
    }
  }

  #control(sql: string): Promise<StatementResult> {
    return this.send(encodeStatement(sql))
  }
}

function limitsOf(options: StatementLimits | undefined): StatementLimits | undefined {
  return options?.timeoutMs === undefined && !options?.signal ? undefined : options
}

/** A savepoint has no options, but code that also accepts a `Database` may pass some. */
function checkNoOptions(options: object): void {
  for (const [name, value] of Object.entries(options)) {
    if (value !== undefined)
      throw new OptionError(name, 'applies only to the outermost transaction, not to a nested one')
  }
}

const usedSources = new WeakSet<RowSource>()

/**
 * Refuses an iterator or a stream that `executeMany` has read before. When the function of a
 * transaction runs again, a source from outside the function would silently be empty.
 */
function checkUnused(rows: RowSource): void {
  if (typeof rows !== 'object' || rows === null || !('next' in rows || 'pipe' in rows)) return
  if (!usedSources.has(rows)) return void usedSources.add(rows)
  throw new QuorumliteError(
    'INVALID_ARGUMENT',
    'the row source was already consumed by an earlier executeMany call, and cannot be read again',
    {
      hint: 'A transaction callback may run more than once. Create the iterator or stream inside the callback, or pass an array.',
    },
  )
}

function outerUsed(): QuorumliteError {
  return new QuorumliteError(
    'INVALID_ARGUMENT',
    'cannot use the outer `tx` inside a nested transaction: the call would deadlock waiting for the nested transaction',
    { hint: 'Use the `tx` object passed to the nested callback.' },
  )
}
