import type { Clock } from '@quorumlite/runtime'
import {
  decodeStatementResult as decodeFromWire,
  encodeStatement as encodeForWire,
  type Begun,
  type ErrorCode,
  type LogPosition,
  QuorumliteError,
  type SqlParameters,
  type StatementResult,
  type StepRequest,
} from '@quorumlite/wire'
import assert from 'node:assert'
import type { RowOptions } from '../api/options.ts'
import type { ExecuteResult, Row, Rows } from '../api/result.ts'
import type { StatementInput } from '../api/statement.ts'
import type { Transaction } from '../api/transaction.ts'
import { WriteError } from '../api/write-error.ts'
import type { MajorityWatch } from '../connections/majority-watch.ts'
import { ConnectionLostError, type NodeConnection } from '../connections/node-connection.ts'
import {
  decodeStatementResult,
  formatRows,
  type RowFormat,
  toRows,
} from '../encoding/decode-result.ts'
import { encodeStatement } from '../encoding/encode-statement.ts'
import { tooLarge } from '../encoding/row-assembler.ts'
import { INLINE_BATCH_BYTES } from '../limits.ts'
import { Deadline } from '../timing/deadline.ts'
import type { ExactlyOnceRequests, SendWrite } from '../writes/exactly-once-requests.ts'
import { toRereadable, withUpload } from '../writes/upload.ts'
import { ObservedPromise } from './observed-promise.ts'

export interface TransactionContext {
  readonly connection: NodeConnection
  readonly begun: Begun
  readonly position: LogPosition
  readonly readOnly: boolean
  readonly format: RowFormat
  /** For each statement, and for COMMIT. */
  readonly timeoutMs: number
  readonly rowsBytesMax: number
  readonly clock: Clock
  /** The deadline of the whole transaction. */
  readonly scope: Deadline
  readonly commits: ExactlyOnceRequests
  readonly majority: MajorityWatch
}

interface FailedStatement {
  readonly error: unknown
  /** Whether the caller has not awaited the statement. */
  readonly isIgnored: () => boolean
}

/**
 * An open transaction on one connection. It is lost with that connection. Only COMMIT has a sequence number, by which its outcome
 * can be looked up on another node.
 */
export class InteractiveTransaction implements Transaction {
  readonly #context: TransactionContext
  /** Resolves when all statements so far have completed. */
  #lastStatement: Promise<unknown> = Promise.resolve()
  #ended: QuorumliteError | undefined
  #isRolledBack = false
  /** No more statements are accepted. */
  #isClosed = false
  readonly #failures: FailedStatement[] = []

  constructor(context: TransactionContext) {
    this.#context = context
  }

  get position(): LogPosition {
    return this.#context.position
  }

  /** Why the transaction accepts no more statements; undefined while it is open. */
  get ended(): QuorumliteError | undefined {
    return this.#ended
  }

  execute<T = Row>(
    statement: StatementInput,
    params?: SqlParameters,
    options?: RowOptions,
  ): Promise<ExecuteResult<T>> {
    return this.#enqueueStatement(statement, params, (result) => {
      const format = this.#format(options)
      return decodeStatementResult(result, this.position, format) as ExecuteResult<T>
    })
  }

  query<T = Row>(
    statement: StatementInput,
    params?: SqlParameters,
    options?: RowOptions,
  ): Promise<Rows<T>> {
    return this.#enqueueStatement(statement, params, (result) => {
      const { columns } = result
      const rows = formatRows(result, columns, this.#format(options)) as T[]
      return toRows(rows, { columns, position: this.position, nodeId: this.#context.begun.nodeId })
    })
  }

  rollback(): Promise<void> {
    return this.#enqueue(async () => {
      const { connection, begun } = this.#context
      this.#ended = closed('it was rolled back')
      this.#isRolledBack = true
      using deadline = this.#deadline()
      const body = { kind: 'rollback' as const, value: { transaction: begun.transaction } }
      try {
        await connection.request(body, 'done', deadline)
      } catch (error) {
        // The node rolls back the transactions of a lost connection.
        if (!(error instanceof ConnectionLostError)) throw error
      }
    })
  }

  /** Starts a rollback and does not wait for it. Later calls fail with `reason`. */
  abandon(reason: QuorumliteError): void {
    this.#isClosed = true
    this.#end(reason)
  }

  /**
   * Commits after all statements have completed. Fails if one of them failed and was not awaited.
   *
   * @throws TRANSACTION_LOST if nothing was committed for reasons of the cluster
   */
  async commit(): Promise<void> {
    this.#isClosed = true
    await this.#lastStatement
    if (this.#isRolledBack) return
    const ignored = this.#failures.find(({ isIgnored }) => isIgnored())
    if (ignored) {
      this.#end(closed('one of its statements failed'))
      throw ignored.error
    }
    if (this.#context.readOnly) return this.#end(closed('it was committed'))
    if (this.#ended) throw this.#ended
    using deadline = this.#deadline()
    deadline.endWith(this.#context.majority.calls)
    try {
      await this.#sendCommit(deadline)
      this.#ended = closed('it was committed')
    } catch (error) {
      this.#end(toQuorumliteError(error))
      throw error
    }
  }

  async #sendCommit(deadline: Deadline): Promise<void> {
    const { connection, begun, commits } = this.#context
    const { transaction } = begun
    const send: SendWrite = (to, request, until, onSent) =>
      to.requestOutcome({ kind: 'commit', value: { transaction, request } }, until, onSent)
    try {
      await commits.runOnce(connection, send, deadline)
    } catch (error) {
      const { code, cause } = toQuorumliteError(error)
      // After a timeout the error is final already.
      if (code !== 'NOT_EXECUTED' || deadline.reason || !(cause instanceof QuorumliteError)) {
        throw error
      }
      if (cause.code === 'TRANSACTION_TIMEOUT') throw cause
      throw cause.retryable || cause.code === 'SESSION_EXPIRED' ? lost(cause) : cause
    }
  }

  /** On its connection the rollback arrives before any later request. */
  #end(reason: QuorumliteError): void {
    if (this.#ended) return
    this.#ended = reason
    const { connection, begun } = this.#context
    connection.send({ kind: 'rollback', value: { transaction: begun.transaction } })
  }

  #format(options: RowOptions = {}): RowFormat {
    const { values, integers } = this.#context.format
    return { values: options.values ?? values, integers: options.integers ?? integers }
  }

  #deadline(): Deadline {
    const { clock, timeoutMs, scope } = this.#context
    return new Deadline({ clock, timeoutMs, parent: scope })
  }

  #enqueueStatement<T>(
    input: StatementInput,
    params: SqlParameters | undefined,
    decode: (result: StatementResult) => T,
  ): Promise<T> {
    let statement: Uint8Array
    try {
      // Encoded now, because the caller may change the parameters while the statement waits.
      statement = encodeForWire(encodeStatement(input, params))
    } catch (error) {
      return this.#enqueue(() => Promise.reject(error as Error))
    }
    return this.#enqueue(async () => decode(await this.#execute(statement)))
  }

  /** Runs statements one after another, in the order of the calls. */
  #enqueue<T>(run: () => Promise<T>): Promise<T> {
    if (this.#isClosed) return rejected(this.#ended ?? closed('its function has returned'))
    const result = this.#lastStatement.then(() => {
      if (this.#ended) throw this.#ended
      return run()
    })
    const observed = new ObservedPromise<T>((resolve, reject) => void result.then(resolve, reject))
    this.#lastStatement = result.catch((error: unknown) => {
      const isLate = this.#isClosed
      this.#failures.push({ error, isIgnored: () => isLate || !observed.isObserved })
    })
    return observed
  }

  async #execute(statement: Uint8Array): Promise<StatementResult> {
    const { connection, begun, rowsBytesMax } = this.#context
    using deadline = this.#deadline()
    const { transaction } = begun
    let result: StatementResult
    try {
      const encoded = await this.#uploadIfLarge(statement, deadline, (sent) => {
        const value = { transaction, statement: sent }
        return connection.request({ kind: 'step', value }, 'stepResult', deadline)
      })
      result = decodeFromWire(encoded)
    } catch (error) {
      throw this.#onFailure(toQuorumliteError(error), deadline)
    }
    if (result.cells.length > rowsBytesMax) throw tooLarge(rowsBytesMax)
    return result
  }

  #uploadIfLarge(
    statement: Uint8Array,
    deadline: Deadline,
    execute: (sent: StepRequest['statement']) => Promise<Uint8Array>,
  ): Promise<Uint8Array> {
    if (statement.length <= INLINE_BATCH_BYTES) return execute(statement)
    const source = toRereadable(statement)
    const { connection } = this.#context
    return withUpload({ connection, purpose: 'steps', source, deadline }, (upload) =>
      execute({ upload }),
    )
  }

  /** Ends the transaction if it cannot continue after this error. Returns the error for the caller. */
  #onFailure(error: QuorumliteError, deadline: Deadline): QuorumliteError {
    if (deadline.reason) {
      this.#end(lost(error))
    } else if (error.code === 'TRANSACTION_LOST' || error.code === 'TRANSACTION_TIMEOUT') {
      this.#ended = error
    } else if (error instanceof ConnectionLostError || LOSS_CODES.has(error.code)) {
      this.#ended = lost(error)
      return this.#ended
    }
    return error
  }
}

/** With these errors a node ends all of its transactions. */
const LOSS_CODES: ReadonlySet<ErrorCode> = new Set([
  'NOT_LEADER',
  'NO_LEADER',
  'NODE_FAILED',
  'DIVERGED',
  'CLOSED',
  'UNAVAILABLE',
])

function closed(reason: string): QuorumliteError {
  return new QuorumliteError('CLOSED', `the transaction has ended: ${reason}`, {
    hint: 'Start another transaction. One can be used only within its function.',
  })
}

function lost(cause: unknown): WriteError {
  const why = cause instanceof Error ? `: ${cause.message}` : ''
  const message = `the transaction was lost and nothing was committed${why}`
  return new WriteError('TRANSACTION_LOST', 'not-executed', message, { cause })
}

/** An unhandled one does not end the process. */
function rejected(error: Error): Promise<never> {
  const promise = Promise.reject<never>(error)
  promise.catch(() => undefined)
  return promise
}

function toQuorumliteError(error: unknown): QuorumliteError {
  assert(error instanceof QuorumliteError, error instanceof Error ? error : String(error))
  return error
}
