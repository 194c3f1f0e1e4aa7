import {
  QuorumliteError,
  failureToError,
  type BeginRequest,
  type ClientRequest,
  type CommitRequest,
  type StepRequest,
} from '@quorumlite/wire'
import type { Replica } from '../replica/replica.ts'
import type { WriteOperation } from '../replica/writes/write-operation.ts'
import { checkRequestKey, requireDatabase } from './request-validation.ts'
import type { Responder } from './responder.ts'
import type { TransactionRegistry } from './transaction-registry.ts'
import type { Uploads } from './uploads.ts'
import { respondWith } from './write-handler.ts'

type Body = Extract<ClientRequest['body'], { kind: 'begin' | 'step' | 'commit' | 'rollback' }>

interface OpenTransaction {
  readonly database: number
  readonly readOnly: boolean
}

/** Errors of ended transactions that are kept for one stream until the client asks for them. */
const ENDED_MAX = 256

/**
 * Interactive transactions of one client stream. They are rolled back when it closes, and other streams cannot use them: ids are
 * counted from 1 on each node, so that a client's id may also be in use at another leader.
 */
export class TransactionHandler {
  readonly #replica: Replica
  readonly #registry: TransactionRegistry
  readonly #uploads: Uploads
  readonly #open = new Map<number, OpenTransaction>()
  /** Why the SQL worker ended a transaction, for the next request about it. */
  readonly #ended = new Map<number, QuorumliteError>()
  #closed = false

  constructor(replica: Replica, registry: TransactionRegistry, uploads: Uploads) {
    this.#replica = replica
    this.#registry = registry
    this.#uploads = uploads
  }

  handle(body: Body, timeoutMs: number, responder: Responder): void {
    switch (body.kind) {
      case 'begin':
        return this.#begin(body.value, timeoutMs, responder)
      case 'step':
        return this.#step(body.value, responder)
      case 'commit':
        return this.#commit(body.value, responder)
      case 'rollback':
        return this.#rollback(body.value.transaction, responder)
    }
  }

  close(): void {
    this.#closed = true
    for (const transaction of this.#open.keys()) {
      this.#registry.close(transaction)
      this.#replica.sql.ask({ kind: 'rollback', transaction }, () => undefined)
    }
    this.#open.clear()
  }

  #begin(request: BeginRequest, timeoutMs: number, responder: Responder): void {
    const start = (): void => this.#start(request, timeoutMs, responder)
    if (!request.readOnly) {
      this.#replica.writes.assertCanBegin()
      return start()
    }
    this.#replica.reads.wait(request, timeoutMs, start, (error) => responder.fail(error))
  }

  #start(
    { database: name, readOnly }: BeginRequest,
    timeoutMs: number,
    responder: Responder,
  ): void {
    // The stream may have closed while a read-only transaction waited for its consistency level.
    if (this.#closed) return
    const { state, sql, reads, nodeId, clock, limits } = this.#replica
    const database = requireDatabase(state, name)
    const transaction = this.#registry.open((error) => this.#onEnded(transaction, error))
    this.#open.set(transaction, { database, readOnly })
    let timedOut = false
    const requestId: number = sql.ask(
      { kind: 'begin', transaction, database, readOnly },
      (report) => {
        timer.cancel()
        if (report.kind === 'begun') {
          const position = reads.positionAt(state.appliedIndex)
          return responder.send({ kind: 'begun', value: { transaction, position, nodeId } })
        }
        this.#forget(transaction)
        if (timedOut)
          responder.fail(new QuorumliteError('TIMEOUT', 'the writer was not free in time'))
        else if (report.kind === 'refused') responder.fail(failureToError(report.failure))
      },
    )
    // A client that has stopped waiting must not get the writer: it would hold it until the idle limit.
    const timer = clock.setTimer(timeoutMs || limits.requestTimeoutMs, () => {
      timedOut = true
      sql.cancel(requestId)
    })
  }

  #step({ transaction, statement }: StepRequest, responder: Responder): void {
    this.#assertOpen(transaction)
    const encoded = 'upload' in statement ? this.#uploads.take(statement.upload) : statement
    const command = { kind: 'step' as const, transaction, statement: encoded }
    this.#replica.sql.ask(command, (report) => {
      if (report.kind === 'stepped') {
        return responder.send({ kind: 'stepResult', value: report.result })
      }
      if (report.kind !== 'refused') return
      const error = failureToError(report.failure)
      // If the SQL worker ended the transaction before this step arrived, only its earlier report has the reason.
      const ended = error.code === 'TRANSACTION_LOST' ? this.#ended.get(transaction) : undefined
      responder.fail(ended ?? error)
    })
  }

  #commit({ transaction, request }: CommitRequest, responder: Responder): void {
    const { writes, sql } = this.#replica
    const open = this.#open.get(transaction)
    if (open?.readOnly) return this.#rollback(transaction, responder)
    checkRequestKey(request)
    const ended = this.#ended.get(transaction)
    // It was rolled back before its first COMMIT arrived: no copy of the request can have succeeded.
    if (ended) throw ended
    // A transaction that is not open on this stream may be committing, or committed. If it is neither, this records that the
    // request was not executed: another copy may still arrive on the stream of the transaction.
    const operation: WriteOperation = open
      ? { kind: 'commit', transaction, database: open.database }
      : { kind: 'outcome' }
    this.#forget(transaction)
    const willRun = writes.submit(request, operation, respondWith(this.#replica, responder))
    // Otherwise the transaction would keep the writer.
    if (open && !willRun) sql.ask({ kind: 'rollback', transaction }, () => undefined)
  }

  #rollback(transaction: number, responder: Responder): void {
    const done = (): void => responder.send({ kind: 'done', value: { position: undefined } })
    this.#ended.delete(transaction)
    if (!this.#open.has(transaction)) return done()
    this.#forget(transaction)
    this.#replica.sql.ask({ kind: 'rollback', transaction }, done)
  }

  #onEnded(transaction: number, error: QuorumliteError): void {
    this.#open.delete(transaction)
    this.#ended.set(transaction, error)
    if (this.#ended.size <= ENDED_MAX) return
    const [oldest] = this.#ended.keys()
    if (oldest !== undefined) this.#ended.delete(oldest)
  }

  #assertOpen(transaction: number): void {
    if (this.#open.has(transaction)) return
    const error = this.#ended.get(transaction)
    throw error ?? new QuorumliteError('TRANSACTION_LOST', `transaction ${transaction} is not open`)
  }

  #forget(transaction: number): void {
    this.#open.delete(transaction)
    this.#registry.close(transaction)
  }
}
