import {
  SequentialIdMap,
  type BackupRequest,
  type ClientRequest,
  type GrantCreditRequest,
  type QuorumliteError,
} from '@quorumlite/wire'
import { LINEARIZABLE } from '../replica/reads/read-consistency.ts'
import type { Replica } from '../replica/replica.ts'
import { BackupStream } from './backup-stream.ts'
import type { ClientQuotas } from './quotas/client-quotas.ts'
import { QuerySlots } from './quotas/query-slots.ts'
import type { Responder, ResponseBody } from './responder.ts'
import { ResultStream, type StreamedRead } from './result-stream.ts'

type Body =
  | StreamedRead
  | Extract<ClientRequest['body'], { kind: 'backup' | 'waitFor' | 'listDatabases' | 'listAccess' }>

/** Reads of one client stream. */
export class ReadHandler {
  readonly #replica: Replica
  readonly #quotas: ClientQuotas
  readonly #slots = new QuerySlots()
  /** Queries, exports and backups, by request id. */
  readonly #streams = new SequentialIdMap<ResultStream | BackupStream>()

  constructor(replica: Replica, quotas: ClientQuotas) {
    this.#replica = replica
    this.#quotas = quotas
  }

  get isBusy(): boolean {
    return this.#streams.size > 0
  }

  handle(requestId: number, body: Body, timeoutMs: number, responder: Responder): void {
    const { reads } = this.#replica
    const { schedule } = responder.stream.tasks
    const fail = (error: unknown): void => responder.fail(error)
    switch (body.kind) {
      case 'query':
      case 'export':
        return this.#stream(requestId, body, timeoutMs, responder)
      case 'backup':
        return this.#backup(requestId, body.value, timeoutMs, responder)
      case 'waitFor': {
        const { position } = body.value
        const done = (): void => responder.sendInTurn(() => ({ kind: 'done', value: { position } }))
        const failInTurn = (error: unknown): void => schedule(() => fail(error))
        return reads.waitForPosition(position, timeoutMs, done, failInTurn)
      }
      case 'listAccess': {
        const list = (): void =>
          responder.sendInTurn(() => ({ kind: 'access', value: this.#replica.state.access.list() }))
        return reads.wait(LINEARIZABLE, timeoutMs, list, fail, schedule)
      }
      case 'listDatabases': {
        const list = (): void => responder.sendInTurn(() => this.#listDatabases())
        return reads.wait(LINEARIZABLE, timeoutMs, list, fail, schedule)
      }
    }
  }

  grantCredit({ requestId, chunks }: GrantCreditRequest): void {
    this.#streams.get(requestId)?.grantCredit(chunks)
  }

  /** Undefined before the request is dispatched, and after its end. */
  find(requestId: number): ResultStream | BackupStream | undefined {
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

  #backup(
    requestId: number,
    request: BackupRequest,
    timeoutMs: number,
    responder: Responder,
  ): void {
    const { openReads } = this.#quotas
    openReads.acquire(responder.stream, 1)
    const stream = new BackupStream(this.#replica, request, responder)
    this.#streams.set(requestId, stream)
    responder.whenAnswered(() => {
      openReads.release(responder.stream, 1)
      this.#streams.delete(requestId)
    })
    stream.start(timeoutMs)
  }

  #listDatabases(): ResponseBody {
    const { state, reads } = this.#replica
    const databases = state.databases.list()
    const { defaultPagesMax: databasePagesMax } = state.databases
    const position = reads.positionAt(state.appliedIndex)
    return { kind: 'databases', value: { databases, databasePagesMax, position } }
  }
}
