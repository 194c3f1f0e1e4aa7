import {
  errorToFailure,
  failureToError,
  SequentialIdMap,
  type ClientRequest,
  type FetchPagesRequest,
  type GrantCreditRequest,
  type ListDatabasesRequest,
  type QuorumliteError,
} from '@quorumlite/wire'
import { LINEARIZABLE } from '../replica/reads/read-consistency.ts'
import type { Replica } from '../replica/replica.ts'
import type { Login } from './access/login-identity.ts'
import { CommitStream } from './commit-stream.ts'
import type { CreditStream } from './credit-stream.ts'
import { type FleetHandler, toLocateQuery } from './fleet/index.ts'
import { PageStream } from './page-stream.ts'
import type { ClientQuotas } from './quotas/client-quotas.ts'
import { QuerySlots } from './quotas/query-slots.ts'
import type { Quota } from './quotas/quota.ts'
import { requireDatabase } from './request-validation.ts'
import type { Responder, ResponseBody } from './responder.ts'
import { ResultStream, type StreamedRead } from './result-stream.ts'

type Body =
  | StreamedRead
  | Extract<
      ClientRequest['body'],
      {
        kind:
          | 'fetchPages'
          | 'pages'
          | 'commits'
          | 'waitFor'
          | 'listDatabases'
          | 'listAccess'
          | 'locate'
          | 'exportAccess'
      }
    >

/** Handles the read requests of one client stream. */
export class ReadHandler {
  readonly #replica: Replica
  readonly #quotas: ClientQuotas
  readonly #login: Login
  readonly #fleet: FleetHandler
  readonly #slots = new QuerySlots()
  /** Queries, exports, and streams of pages and commits, by request id. */
  readonly #streams = new SequentialIdMap<ResultStream | CreditStream>()

  constructor(replica: Replica, quotas: ClientQuotas, login: Login, fleet: FleetHandler) {
    this.#fleet = fleet
    this.#login = login
    this.#replica = replica
    this.#quotas = quotas
  }

  /** Whether a read is in progress. Streams of commits do not count, because they never end. */
  get isBusy(): boolean {
    return this.#streams.entries().some(([, stream]) => !(stream instanceof CommitStream))
  }

  handle(requestId: number, body: Body, timeoutMs: number, responder: Responder): void {
    const { reads, memory } = this.#replica
    const { schedule } = responder.stream.tasks
    const fail = (error: unknown): void => responder.fail(error)
    switch (body.kind) {
      case 'query':
      case 'export':
        return this.#stream(requestId, body, timeoutMs, responder)
      case 'fetchPages':
        return this.#fetchPages(body.value, responder)
      case 'pages': {
        const stream = new PageStream(this.#replica, body.value, responder)
        return this.#start(stream, this.#quotas.pageStreams, timeoutMs, responder)
      }
      case 'commits': {
        const stream = new CommitStream(this.#replica, body.value, this.#login, responder)
        return this.#start(stream, this.#quotas.commitStreams, timeoutMs, responder)
      }
      case 'waitFor': {
        const { position } = body.value
        const done = (): void =>
          responder.scheduleSend(() => ({ kind: 'done', value: { position } }))
        const scheduleFailure = (error: unknown): void => schedule(() => fail(error))
        return reads.waitForPosition(position, timeoutMs, done, scheduleFailure)
      }
      case 'listAccess': {
        const list = (): void =>
          responder.scheduleSend(() => ({
            kind: 'access',
            value: this.#replica.state.access.list(body.value.principal),
          }))
        return reads.wait(LINEARIZABLE, timeoutMs, list, fail, schedule)
      }
      case 'listDatabases': {
        const send = (): void => responder.scheduleSend(() => this.#listDatabases(body.value))
        // The SQL worker reports the times of databases when it measures its memory.
        const list =
          body.value.copies === 'all' && !body.value.name ? () => memory.refresh(send) : send
        return reads.wait(LINEARIZABLE, timeoutMs, list, fail, schedule)
      }
      case 'locate': {
        const value = toLocateQuery(this.#replica, body.value.database)
        return this.#stream(requestId, { kind: 'query', value }, timeoutMs, responder)
      }
      case 'exportAccess': {
        const toBody = (): ResponseBody => ({
          kind: 'accessExport',
          value: this.#fleet.exportAccess(body.value.names),
        })
        return reads.wait(
          LINEARIZABLE,
          timeoutMs,
          () => responder.scheduleSend(toBody),
          fail,
          schedule,
        )
      }
    }
  }

  grantCredit({ requestId, chunks }: GrantCreditRequest): void {
    this.#streams.get(requestId)?.grantCredit(chunks)
  }

  /**
   * Returns the stream that answers a request. Undefined before the request is dispatched, and
   * after it has ended.
   */
  find(requestId: number): ResultStream | CreditStream | undefined {
    return this.#streams.get(requestId)
  }

  cancel(requestId: number): void {
    this.#streams.get(requestId)?.cancel()
  }

  onBlocked(error: QuorumliteError): void {
    for (const [, stream] of this.#streams.entries())
      if (stream instanceof ResultStream) stream.onBlocked(error)
  }

  close(): void {
    for (const [, stream] of this.#streams.entries()) stream.cancel()
    this.#streams.clear()
  }

  #stream(requestId: number, read: StreamedRead, timeoutMs: number, responder: Responder): void {
    const onEnd = (): void => void this.#streams.delete(requestId)
    const stream = new ResultStream(
      this.#replica,
      this.#quotas,
      this.#slots,
      read,
      timeoutMs,
      responder,
      onEnd,
    )
    this.#streams.set(requestId, stream)
    const fail = (error: unknown): void => stream.fail(error)
    try {
      const { schedule } = responder.stream.tasks
      this.#replica.reads.wait(read.value, timeoutMs, () => stream.run(), fail, schedule)
    } catch (cause) {
      stream.fail(cause)
    }
  }

  #start(stream: CreditStream, quota: Quota, timeoutMs: number, responder: Responder): void {
    quota.acquire(responder.stream, 1)
    this.#streams.set(responder.id, stream)
    responder.whenAnswered(() => {
      quota.release(responder.stream, 1)
      this.#streams.delete(responder.id)
    })
    stream.start(timeoutMs)
  }

  /** A fetch needs no consistency level, because the response names the version of its pages. */
  #fetchPages(request: FetchPagesRequest, responder: Responder): void {
    const { state, sql, stalls } = this.#replica
    const { openReads, unreadBytes } = this.#quotas
    const { stream } = responder
    const database = requireDatabase(state, request.database)
    const refusal = stalls.blockage ?? unreadBytes.refusal(stream)
    if (refusal) throw refusal
    openReads.acquire(stream, 1, database)
    responder.whenAnswered(() => openReads.release(stream, 1, database))
    const { checksum, missed, prefetched } = request
    const { principal } = stream
    sql.ask({ kind: 'fetchPages', database, checksum, missed, prefetched, principal }, (report) => {
      if (report.kind === 'refused') responder.fail(failureToError(report.failure))
      else if (report.kind === 'fetchedPages')
        responder.scheduleSend(() => ({ kind: 'fetchedPages', value: report.pages }))
    })
  }

  #listDatabases(request: ListDatabasesRequest): ResponseBody {
    const { state, reads } = this.#replica
    if (!request.copies && state.databases.isUnconfirmed) {
      // An empty list would look as if all databases had been dropped.
      return { kind: 'failure', value: errorToFailure(state.databases.whyAbsent('')) }
    }
    const list = request.copies
      ? this.#fleet.listCopies(request)
      : { databases: state.databases.list() }
    const { defaultPagesMax: databasePagesMax } = state.databases
    const position = reads.positionAt(state.appliedIndex)
    return { kind: 'databases', value: { ...list, databasePagesMax, position } }
  }
}
