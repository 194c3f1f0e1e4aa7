import { SequentialIdMap, QuorumliteError, errorToFailure, failureToError } from '@quorumlite/wire'
import type { Clock, Port } from '@quorumlite/runtime'
import {
  type LongWriteProgress,
  SQL_WORKER_THREAD,
  ThreadSignals,
} from '../execution/thread-signals.ts'
import type { SqlCommand, SqlReport } from '../protocol/messages.ts'
import type { StoreStatisticsCommand } from '../protocol/planner-messages.ts'
import type {
  CommitCommand,
  ExecuteCommand,
  Executed,
  ImportCommand,
  PutCommitCommand,
  Refused,
  WritesSplit,
} from '../protocol/request-messages.ts'
import { PublicationBatcher } from './publication-batcher.ts'

type Answer = Extract<SqlReport, { requestId: number }>
/**
 * The commands that begin a request. `cancel` and `grantCredit` are excluded: they refer to an
 * earlier request, and have no answer of their own.
 */
type RequestCommand = Exclude<
  Extract<SqlCommand, { requestId: number }>,
  { kind: 'cancel' | 'grantCredit' }
>
type WithoutRequestId<C> = C extends RequestCommand ? Omit<C, 'requestId'> : never

/** Reports that answer no command. */
export type SqlEvent =
  | Exclude<SqlReport, Answer>
  /**
   * All reports of one message were delivered. This is the time to propose the log entries that
   * they led to.
   */
  | { readonly kind: 'batchEnd' }
  | { readonly kind: 'workerExited'; readonly cause: Error }

export type WriteCommand = WithoutRequestId<
  ExecuteCommand | ImportCommand | PutCommitCommand | StoreStatisticsCommand | CommitCommand
>
export type WriteReport = Executed | Refused | WritesSplit

interface PendingRequest {
  /** For a write, the object that the caller passed to `execute`. */
  readonly write?: unknown
  respond(report: Answer, writes: readonly unknown[]): void
}

/**
 * The replica's end of the port to the SQL worker. Sends commands, and brings each answer to the
 * component that asked.
 */
export class SqlClient {
  readonly #commands: PublicationBatcher
  readonly #listeners = new Map<SqlEvent['kind'], ((event: SqlEvent) => void)[]>()
  readonly #requests = new SequentialIdMap<PendingRequest>()
  readonly #moved = new Set<number>()
  #signals: ThreadSignals | undefined
  #nextRequestId = 1
  #closed = false
  #isPublicationAwaited: () => boolean = () => true

  constructor(port: Port<SqlCommand, SqlReport>, clock: Clock) {
    // A request in the SQL worker may wait for a publication, as the start of a transaction does.
    const isAwaited = (): boolean => this.pending > 0 || this.#isPublicationAwaited()
    this.#commands = new PublicationBatcher(port, clock, isAwaited)
    port.onBatch((batch) => {
      // Reports of damaged blocks are delivered first. The repair that they start answers the
      // request that has met the damage, so that its client tries another node.
      for (const report of batch) if (report.kind === 'damagedBlock') this.#deliver(report)
      for (const report of batch) if (report.kind !== 'damagedBlock') this.#deliver(report)
      this.#emit({ kind: 'batchEnd' })
    })
    this.on('started', ({ signals }) => (this.#signals = new ThreadSignals(signals)))
    this.on('writeMoved', ({ request }) => {
      for (const id of this.#moved) if (!this.isPending(id)) this.#moved.delete(id)
      this.#moved.add(request)
    })
    // The SQL service that had the pending requests has stopped, so they would never be answered.
    this.on('engineFailed', () =>
      this.refuseAll(new QuorumliteError('DIVERGED', "this node's SQLite engine crashed")),
    )
    port.onClosed((cause) => {
      this.#emit({ kind: 'workerExited', cause })
      this.close(cause)
    })
  }

  /**
   * Subscribes to events of this kind. Events come in the order of the port, listeners run in the
   * order of subscription.
   */
  on<K extends SqlEvent['kind']>(
    kind: K,
    listener: (event: Extract<SqlEvent, { kind: K }>) => void,
  ): void {
    const listeners = this.#listeners.get(kind) ?? []
    listeners.push(listener as (event: SqlEvent) => void)
    this.#listeners.set(kind, listeners)
  }

  send(command: Exclude<SqlCommand, RequestCommand>, transfer?: readonly ArrayBuffer[]): void {
    this.#commands.post(command, transfer)
  }

  /**
   * Lets the SQL worker publish entries in batches while `isAwaited` returns false. The caller has
   * to call `publishNow` when something begins to wait for a publication.
   */
  batchPublications(isAwaited: () => boolean): void {
    this.#isPublicationAwaited = isAwaited
  }

  publishNow(): void {
    this.#commands.flush()
  }

  /**
   * Sends a command, and calls `answer` with each report that answers it. Returns the request id,
   * which is also added to the object `command`.
   */
  ask(
    command: WithoutRequestId<RequestCommand>,
    answer: (report: Answer) => void,
    transfer?: readonly ArrayBuffer[],
  ): number {
    return this.#post(command, { respond: answer }, transfer)
  }

  /**
   * Runs a write. `write` is any object of the caller. `respond` gets the outcome, and the objects
   * of all writes that ran in the same transaction: first the one for the report itself, then one
   * for each of its `others`.
   *
   * Returns the request id. If the command has coalesced writes, they get consecutive ids from
   * there.
   */
  execute<Write>(
    command: WriteCommand,
    write: Write,
    respond: (report: WriteReport, writes: readonly Write[]) => void,
    transfer?: readonly ArrayBuffer[],
  ): number {
    return this.#post(command, { write, respond }, transfer)
  }

  /**
   * After a `writesSplit` report, registers `respond` for each of the coalesced writes, since each
   * now gets its own answer.
   */
  expectEach<Write>(
    { requestId }: WritesSplit,
    writes: readonly Write[],
    respond: (report: WriteReport, writes: readonly Write[]) => void,
  ): void {
    for (const [position, write] of writes.entries()) {
      this.#requests.set(requestId + position, { write, respond })
    }
  }

  /**
   * Resolves with the only answer to a command. For rare commands: a promise costs more than `ask`.
   */
  request<K extends Answer['kind']>(
    command: WithoutRequestId<RequestCommand>,
    kind: K,
    transfer?: readonly ArrayBuffer[],
  ): Promise<Extract<Answer, { kind: K }>> {
    if (this.#closed)
      return Promise.reject(new QuorumliteError('CLOSED', 'the SQL worker has stopped'))
    return new Promise((resolve, reject) => {
      const answer = (report: Answer): void => {
        if (report.kind === kind) resolve(report as Extract<Answer, { kind: K }>)
        else if (report.kind === 'refused') reject(failureToError(report.failure))
        else
          reject(
            new Error(
              `unexpected response '${report.kind}' from the SQL worker to command '${command.kind}'`,
            ),
          )
      }
      this.ask(command, answer, transfer)
    })
  }

  /**
   * Fails all pending requests, and accepts no new ones. Called when the SQL worker has stopped.
   */
  close(cause: Error): void {
    if (this.#closed) return
    this.#closed = true
    this.#commands.stop()
    this.refuseAll(cause)
  }

  /** Answers all pending requests with this error. */
  refuseAll(cause: Error): void {
    const answers = this.#requests.entries()
    this.#requests.clear()
    const failure = errorToFailure(cause)
    for (const [requestId, request] of answers) {
      request.respond({ kind: 'refused', requestId, failure }, [request.write])
    }
  }

  /** The number of requests without an answer. */
  get pending(): number {
    return this.#requests.size
  }

  cancel(requestId: number): void {
    if (this.#requests.has(requestId)) this.#commands.post({ kind: 'cancel', requestId })
  }

  /**
   * Like `cancel`, but also stops a running write or step. It uses shared memory, so it works while
   * the threads read no messages. A write is refused with CANCELLED and leaves nothing behind,
   * unless it has run already.
   */
  interrupt(requestId: number): void {
    this.#signals?.cancel(requestId)
    this.#commands.post({ kind: 'cancel', requestId })
  }

  /**
   * Whether the request is still awaiting its final response. Coalesced writes are identified by
   * their first id.
   */
  isPending(requestId: number): boolean {
    return this.#requests.has(requestId)
  }

  /**
   * Returns the ids of the requests that run at this moment: `all` for every thread, and
   * `inSqlWorker` for the SQL worker (0 if it runs none). `moved` has the requests that were
   * reported by `WriteMoved`.
   */
  running(): { all: readonly number[]; inSqlWorker: number; moved: ReadonlySet<number> } {
    const signals = this.#signals
    return {
      moved: this.#moved,
      all: signals?.allRunning() ?? [],
      inSqlWorker: signals?.running(SQL_WORKER_THREAD) ?? 0,
    }
  }

  /** The progress of a request that runs in a write thread, or has just run there. */
  progressOf(requestId: number): LongWriteProgress | undefined {
    return this.#signals?.progressOf(requestId)
  }

  #post(
    command: WithoutRequestId<RequestCommand>,
    request: PendingRequest,
    transfer?: readonly ArrayBuffer[],
  ): number {
    const requestId = this.#nextRequestId
    this.#nextRequestId += command.kind === 'execute' ? command.count : 1
    if (this.#closed) return requestId
    this.#requests.set(requestId, request)
    // Sets the request id on the caller's object to avoid a copy.
    this.#commands.post(Object.assign(command, { requestId }) as RequestCommand, transfer)
    return requestId
  }

  #emit(event: SqlEvent): void {
    for (const listener of this.#listeners.get(event.kind) ?? NONE) listener(event)
  }

  #deliver(report: SqlReport): void {
    if (this.#closed) return
    if (!('requestId' in report)) return this.#emit(report)
    const request = this.#requests.get(report.requestId)
    if (!('last' in report) || report.last) this.#requests.delete(report.requestId)
    const writes = [request?.write]
    if (report.kind === 'executed') {
      for (const { requestId } of report.others) {
        writes.push(this.#requests.get(requestId)?.write)
        this.#requests.delete(requestId)
      }
    }
    request?.respond(report, writes)
  }
}

const NONE: readonly ((event: SqlEvent) => void)[] = []
