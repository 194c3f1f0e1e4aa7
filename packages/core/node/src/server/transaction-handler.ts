import {
  ENCODED_LOGS_BYTES_MAX,
  QuorumliteError,
  RESULT_PART_BYTES,
  STEPS_PER_TRANSACTION_MAX,
  limitExceeded,
  type ClientRequest,
  type CommitRequest,
  type ReplayAheadRequest,
  type RollbackRequest,
  type StepRequest,
} from '@quorumlite/wire'
import type { RequestMetrics } from '../monitoring/request-metrics.ts'
import type { Replica } from '../replica/replica.ts'
import type { WriteOperation } from '../replica/writes/write-operation-types.ts'
import { unconfirmed } from '../replica/writes/write-errors.ts'
import type { Login } from './access/login-identity.ts'
import { withFeedAccess } from './access/feed-access.ts'
import { restrictStatement } from './access/restrict-statements.ts'
import { peekLogs, peekStatement } from './activity-sql.ts'
import type { ClientQuotas } from './quotas/client-quotas.ts'
import type { Uploads } from './quotas/uploads.ts'
import { checkRequestKey } from './request-validation.ts'
import type { Responder, ResponseBody, ResponseStream } from './responder.ts'
import { respondWith } from './write-handler.ts'
import { BeginHandler } from './begin-handler.ts'
import type { StreamTransactions } from './stream-transactions.ts'

type Body = Extract<ClientRequest['body'], { kind: 'begin' | 'step' | 'commit' | 'rollback' }>

/** `CascadeGuard.markStatement` for the login of the stream. */
type MarkStatement = (database: string, statement: Uint8Array) => Uint8Array

/**
 * Keep-alives that arrive within this time of the last one are ignored, so that a flood does not
 * reach the SQL worker.
 */
const KEEP_ALIVE_GAP_MS = 100

/**
 * Handles the interactive transactions of one client stream. They are rolled back when the stream
 * closes. Other streams cannot use them, because each node counts the ids from 1: an id that a
 * client got from an earlier leader may belong to another client here.
 */
export class TransactionHandler {
  readonly #transactions: StreamTransactions
  readonly #replica: Replica
  readonly #uploads: Uploads
  readonly #quotas: ClientQuotas
  readonly #stream: ResponseStream
  readonly #login: Login
  readonly #begins: BeginHandler
  readonly #mark: MarkStatement
  #keptAliveAtMs = -Infinity

  constructor(
    replica: Replica,
    transactions: StreamTransactions,
    uploads: Uploads,
    quotas: ClientQuotas,
    stream: ResponseStream,
    login: Login,
    metrics: RequestMetrics | undefined,
    mark: MarkStatement,
  ) {
    this.#mark = mark
    this.#replica = replica
    this.#uploads = uploads
    this.#quotas = quotas
    this.#stream = stream
    this.#login = login
    this.#transactions = transactions
    this.#begins = new BeginHandler(replica, transactions, quotas, stream, login, metrics)
  }

  handle(body: Body, timeoutMs: number, responder: Responder): void {
    switch (body.kind) {
      case 'begin':
        return this.#begins.handle(body.value, timeoutMs, responder)
      case 'step':
        return this.#step(body.value, responder)
      case 'commit':
        return this.#commit(body.value, responder)
      case 'rollback':
        return this.#rollback(body.value, responder)
    }
  }

  replayAhead(request: ReplayAheadRequest): void {
    const { transaction, predecessors, logs, offset } = request
    const open = this.#transactions.open.get(transaction)
    if (!open?.mayCommitLogs || open.restriction || open.readOnly || this.#login.hasEnded) return
    const isNext = predecessors === open.grantCommits && offset === open.aheadBytes
    if (!isNext || logs.length === 0 || offset + logs.length > ENCODED_LOGS_BYTES_MAX) return
    open.aheadBytes += logs.length
    // The logs are copied, because they are a view of a buffer of any size.
    const copy = new Uint8Array(logs)
    this.#replica.sql.send({ kind: 'replayAhead', transaction, predecessors, logs: copy, offset })
  }

  get isBusy(): boolean {
    return this.#transactions.open.size > 0
  }

  /**
   * Called while the SQL worker does not answer. It refuses each BEGIN that is still waiting, so
   * that the transaction can move to another node. The exception is a transaction that has sent a
   * statement: that statement may be the cause, and the driver would send it again.
   */
  onBlocked(error: QuorumliteError): void {
    for (const { refuseBegin, steps } of this.#transactions.open.values())
      if (steps.size === 0) refuseBegin?.(error)
  }

  /** Whether this transaction keeps the write lock, and no statement runs in it. */
  isIdleWriter(transaction: number): boolean {
    const open = this.#transactions.open.get(transaction)
    return open !== undefined && !open.readOnly && !open.isUnlocked && open.steps.size === 0
  }

  /**
   * Tells the SQL worker that the write transactions of this stream are not idle. It is called for
   * each uploaded chunk, which may be part of a transaction's next statement, and for keep-alives.
   */
  touch(isKeepAlive = false): void {
    for (const [transaction, { readOnly }] of this.#transactions.open) {
      if (!readOnly) this.#replica.sql.send({ kind: 'touchTransaction', transaction, isKeepAlive })
    }
  }

  /** Records a keep-alive, which shows that the client is still running and can reach this node. */
  keepAlive(): void {
    const nowMs = this.#replica.clock.nowMs()
    if (!this.isBusy || nowMs < this.#keptAliveAtMs + KEEP_ALIVE_GAP_MS) return
    this.#keptAliveAtMs = nowMs
    this.touch(true)
  }

  #step({ transaction, statement }: StepRequest, responder: Responder): void {
    if (transaction === 0) {
      const message = 'the statement was not executed because its transaction has not begun'
      throw new QuorumliteError('NOT_EXECUTED', message)
    }
    const open = this.#transactions.requireOpen(transaction)
    if (open.steps.size >= STEPS_PER_TRANSACTION_MAX) {
      const message = `the transaction already has ${open.steps.size} statements in flight`
      throw limitExceeded('TOO_MANY_REQUESTS', 'stepsPerTransactionMax', message)
    }
    const sent = 'upload' in statement ? this.#uploads.take(statement.upload, responder) : statement
    const restriction = open.readOnly
      ? withFeedAccess(open.reader, open.restriction, sent)
      : open.restriction
    const restricted = restrictStatement(restriction, sent)
    const encoded = open.readOnly ? restricted : this.#mark(open.name, restricted)
    const command = { kind: 'step' as const, transaction, statement: encoded }
    const isUpload = 'upload' in statement
    const transfer = isUpload && encoded === sent ? [sent.buffer as ArrayBuffer] : undefined
    if (isUpload) responder.uploadedSql = peekStatement(sent)
    responder.stream.attribute(
      responder,
      open.name,
      open.readOnly ? 'reads' : 'writes',
      encoded.length,
    )
    this.#transactions.endIdleTime(open, () => peekStatement(sent))
    open.lastStep = responder
    open.steps.add(responder)
    responder.transaction = transaction
    responder.stepId = this.#replica.sql.ask(
      command,
      (report) => {
        open.steps.delete(responder)
        responder.hasStepFailed = report.kind === 'refused'
        if (report.kind === 'refused')
          responder.fail(this.#transactions.reasonOf(transaction, report.failure))
        if (report.kind === 'stepped') open.isUnlocked = report.isUnlocked ?? false
        this.#transactions.becomeIdle(open)
        if (report.kind !== 'stepped') return
        this.#sendStepResult(transaction, open.readOnly, report.result, responder)
      },
      transfer,
    )
  }

  #sendStepResult(
    transaction: number,
    readOnly: boolean,
    result: Uint8Array,
    responder: Responder,
  ): void {
    if (result.length <= RESULT_PART_BYTES) return responder.send(toStepResult(result))
    if (readOnly) {
      // Like the rows of a query, a large result is refused if the client has too many unread
      // bytes. The driver then repeats the statement.
      const refusal = this.#quotas.unreadBytes.refusal(this.#stream)
      if (refusal) return responder.fail(refusal)
      return responder.sendResult({ result, toBody: toStepResult })
    }
    const { sql } = this.#replica
    responder.sendResult({
      result,
      toBody: toStepResult,
      // A transaction is not idle while its client reads.
      onProgress: () => sql.send({ kind: 'touchTransaction', transaction, isKeepAlive: false }),
      onSent: () => sql.send({ kind: 'releaseResult', request: responder.stepId }),
    })
  }

  #commit({ transaction, request, grant }: CommitRequest, responder: Responder): void {
    const { writes, sql } = this.#replica
    const open = this.#transactions.open.get(transaction)
    if (open?.readOnly) return this.#rollback({ transaction }, responder)
    checkRequestKey(request)
    const ended = this.#transactions.endOf(transaction)
    // The transaction was rolled back before its first COMMIT arrived, so no copy of this request
    // can have succeeded.
    if (ended) throw ended
    if (grant && (open?.mayCommitLogs === false || open?.restriction)) {
      const message = 'committing a statement log requires the cluster secret or a page cache'
      throw new QuorumliteError('PERMISSION_DENIED', message)
    }
    if (open && grant && this.#login.principal.audit) {
      const error = new QuorumliteError(
        'TRANSACTION_LOST',
        'auditing was enabled for the principal',
      )
      this.#transactions.interrupt(transaction, error)
      throw error
    }
    if (open && open.grantCommits !== (grant?.predecessors ?? open.grantCommits)) {
      const error = new QuorumliteError(
        'TRANSACTION_LOST',
        'an earlier commit under the same write lock grant is missing',
      )
      this.#transactions.interrupt(transaction, error)
      throw error
    }
    // A transaction that is not open on this stream may be committing, or committed. If it is
    // neither, this records that the request was not executed: another copy may still arrive on the
    // stream of the transaction.
    const operation: WriteOperation = open
      ? { kind: 'commit', transaction, database: open.database, grant }
      : { kind: 'outcome' }
    if (open)
      this.#stream.attribute(responder, open.name, grant && 'writes', grant?.logs.length ?? 0)
    if (open && grant) this.#transactions.endIdleTime(open, () => peekLogs(grant.logs))
    if (open && (grant?.keepsWriteLock || grant?.mayConflict)) {
      open.grantCommits++
      open.aheadBytes = 0
      if (grant.keepsWriteLock) this.#transactions.becomeIdle(open)
    } else this.#transactions.forget(transaction)
    const respond = respondWith(this.#replica, responder)
    // After a report of conflicts, the driver sends the request again.
    const endAndRespond: typeof respond = (outcome, position) => {
      const hasConflicts = outcome.kind === 'failure' && outcome.error.details.conflicts
      if (!hasConflicts) this.#transactions.forget(transaction)
      respond(outcome, position)
    }
    const endsLater = grant?.mayConflict && !grant.keepsWriteLock && open
    const willRun = writes.submit(request, operation, endsLater ? endAndRespond : respond)
    // If the commit will not run, the transaction is rolled back. Otherwise it would keep holding
    // the write lock.
    if (!open || willRun) return
    this.#transactions.forget(transaction)
    sql.ask({ kind: 'rollback', transaction }, () => undefined)
  }

  #rollback({ transaction, confirms, reservation }: RollbackRequest, responder: Responder): void {
    const { sql, writes, reads } = this.#replica
    // Only a client with the cluster secret reserves keys.
    if (reservation && !this.#stream.principal) {
      const { database, number } = reservation
      sql.send({ kind: 'releaseKeys', database, reservation: number })
    }
    const open = this.#transactions.open.get(transaction)
    const basis = this.#transactions.takeBasis(transaction)
    const done = (index?: number): void => {
      const position = index === undefined ? undefined : reads.positionAt(index)
      responder.send({ kind: 'done', value: { position } })
    }
    const respond = (): void => {
      if (!confirms) done()
      else if (!basis) responder.fail(unconfirmed())
      else writes.confirm(basis).then(done, (error: unknown) => responder.fail(error))
    }
    if (!open) return respond()
    this.#transactions.forget(transaction)
    sql.ask({ kind: 'rollback', transaction }, respond)
  }
}

function toStepResult(value: Uint8Array): ResponseBody {
  return { kind: 'stepResult', value }
}
