import type { Clock } from '@quorumlite/runtime'
import {
  decodeStatementResult as decodeFromWire,
  type ErrorCode,
  INLINE_PARAMETERS_BYTES_MAX,
  QuorumliteError,
  rowsTooLarge,
  type StatementResult,
  type StepRequest,
} from '@quorumlite/wire'
import assert from 'node:assert'
import { callError } from '../api/call-error.ts'
import { WriteError } from '../api/write-error.ts'
import type { MajorityWatch } from '../connections/majority-watch.ts'
import { ConnectionLostError } from '../connections/node-connection.ts'
import { INLINE_BATCH_BYTES, STEP_RETRY_MS } from '../limits.ts'
import { Deadline } from '../timing/deadline.ts'
import { traced } from '../tracing/call-tracer.ts'
import type { ExactlyOnceRequests, SendWrite } from '../writes/exactly-once-requests.ts'
import { toRereadable, withUpload } from '../writes/upload.ts'
import { closed } from './statement-queue.ts'
import type { Guardable, TransactionGuard } from './transaction-guard.ts'
import { type LevelContext, TransactionLevel } from './transaction-level.ts'

export interface TransactionContext extends LevelContext {
  readonly readOnly: boolean
  /** For each statement, and for COMMIT. */
  readonly timeoutMs: number
  /** For how long the transaction may stay open. The node may have granted less. */
  readonly durationMs: number
  readonly clock: Clock
  readonly commits: ExactlyOnceRequests
  readonly majority: MajorityWatch
  readonly addGuard: Guardable['addGuard']
}

/**
 * An open transaction on one connection. It is lost with that connection. Only COMMIT has a
 * sequence number, by which its outcome can be looked up on another node.
 */
export class InteractiveTransaction extends TransactionLevel implements Guardable {
  protected readonly guards: TransactionGuard[] = []
  readonly #context: TransactionContext
  #isRolledBack = false

  constructor(context: TransactionContext) {
    super(context)
    this.#context = context
    if (context.readOnly) return
    const keptAlive = context.connection.keepAlive()
    this.queue.onEnd(() => keptAlive[Symbol.dispose]())
  }

  /** Why the transaction accepts no more statements; undefined while it is open. */
  get ended(): QuorumliteError | undefined {
    return this.queue.ended
  }

  addGuard(guard: TransactionGuard): () => void {
    this.guards.push(guard)
    return this.#context.addGuard(guard)
  }

  rollback(): Promise<void> {
    return this.enqueue(async () => {
      const { connection, begun } = this.#context
      this.queue.end(closed('it was rolled back'))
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

  /**
   * Commits after all statements have completed. Fails if one of them failed and was not awaited.
   *
   * @throws TRANSACTION_LOST if nothing was committed for reasons of the cluster
   */
  async commit(): Promise<void> {
    const ignored = await this.queue.close()
    if (this.#isRolledBack) return
    if (ignored) {
      this.abandon(closed('one of its statements failed'))
      throw ignored.error
    }
    if (this.#context.readOnly) return this.abandon(closed('it was committed'))
    if (this.ended) throw this.ended
    using deadline = this.#deadline()
    deadline.endWith(this.#context.majority.calls)
    try {
      await traced(this.#context.tracer.startStatement('COMMIT'), this.#sendCommit(deadline))
      this.queue.end(closed('it was committed'))
    } catch (error) {
      this.abandon(toQuorumliteError(error))
      throw callError(error, this.#context, 'COMMIT')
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
  abandon(reason: QuorumliteError): void {
    if (this.ended) return
    this.queue.end(reason)
    const { connection, begun } = this.#context
    connection.send({ kind: 'rollback', value: { transaction: begun.transaction } })
  }

  #deadline(): Deadline {
    const { clock, timeoutMs, scope } = this.#context
    return new Deadline({ clock, timeoutMs, parent: scope })
  }

  async send(statement: Uint8Array): Promise<StatementResult> {
    if (this.ended) throw this.ended
    const { rowsBytesMax } = this.#context
    using deadline = this.#deadline()
    let result: StatementResult
    try {
      result = decodeFromWire(await this.#step(statement, deadline))
    } catch (error) {
      throw this.#onFailure(toQuorumliteError(error), deadline)
    }
    // Nodes ignore the limit before protocol 4.
    if (result.cells.length > rowsBytesMax) throw rowsTooLarge(rowsBytesMax)
    return result
  }

  /** A statement that is refused with TOO_MANY_REQUESTS has changed nothing, or has ended the transaction. */
  async #step(statement: Uint8Array, deadline: Deadline): Promise<Uint8Array> {
    const { connection, begun } = this.#context
    for (;;) {
      try {
        return await this.#uploadIfLarge(statement, deadline, (sent) => {
          const value = { transaction: begun.transaction, statement: sent }
          return connection.request({ kind: 'step', value }, 'stepResult', deadline)
        })
      } catch (error) {
        if (toQuorumliteError(error).code !== 'TOO_MANY_REQUESTS') throw error
        await deadline.sleep(STEP_RETRY_MS).catch(() => deadline.throwIfEnded(error))
      }
    }
  }

  #uploadIfLarge(
    statement: Uint8Array,
    deadline: Deadline,
    execute: (sent: StepRequest['statement']) => Promise<Uint8Array>,
  ): Promise<Uint8Array> {
    const { connection, readOnly } = this.#context
    // Readers may not upload. They can send as much as with a query.
    const inlineBytes = readOnly ? INLINE_PARAMETERS_BYTES_MAX : INLINE_BATCH_BYTES
    if (statement.length <= inlineBytes) return execute(statement)
    const source = toRereadable(statement)
    return withUpload({ connection, purpose: 'steps', source, deadline }, (upload) =>
      execute({ upload }),
    )
  }

  /** Ends the transaction if it cannot continue after this error. Returns the error for the caller. */
  #onFailure(error: QuorumliteError, deadline: Deadline): QuorumliteError {
    if (deadline.reason) {
      this.abandon(lost(error))
    } else if (END_CODES.has(error.code)) {
      this.queue.end(error)
    } else if (error instanceof ConnectionLostError || LOSS_CODES.has(error.code)) {
      const reason = lost(error)
      this.queue.end(reason)
      return reason
    }
    return error
  }
}

/** The node has ended this transaction. */
const END_CODES: ReadonlySet<ErrorCode> = new Set([
  'CANCELLED',
  'TRANSACTION_LOST',
  'TRANSACTION_ROLLED_BACK',
  'TRANSACTION_TIMEOUT',
])

/** With these errors a node ends all of its transactions. */
const LOSS_CODES: ReadonlySet<ErrorCode> = new Set([
  'NOT_LEADER',
  'NO_LEADER',
  'NODE_FAILED',
  'DIVERGED',
  'CLOSED',
  'UNAVAILABLE',
])

function lost(cause: unknown): WriteError {
  const why = cause instanceof Error ? `: ${cause.message}` : ''
  const message = `the transaction was lost and nothing was committed${why}`
  return new WriteError('TRANSACTION_LOST', 'not-executed', message, { cause })
}

function toQuorumliteError(error: unknown): QuorumliteError {
  assert(error instanceof QuorumliteError, error instanceof Error ? error : String(error))
  return error
}
