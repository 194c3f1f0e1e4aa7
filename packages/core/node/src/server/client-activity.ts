import type { LongWriteProgress } from '@quorumlite/sql'
import {
  peekMigrationLabels,
  QuorumliteError,
  type ActivityKind,
  type ActivityWait,
  type MigrationLabel,
  type RequestKey,
  type WriteOperation,
} from '@quorumlite/wire'
import type { Replica } from '../replica/replica.ts'
import type { DraftProgress } from '../replica/writes/pending-writes.ts'
import { peekBatch, peekBatchAt, peekCoalesced, peekStatement, sqlOfStep } from './activity-sql.ts'
import type { ReadHandler } from './read-handler.ts'
import type { Responder, ResponseStream } from './responder.ts'
import type { OpenTransaction, StreamTransactions } from './stream-transactions.ts'

/** A transaction or a request of one client, at this moment. */
export interface ClientTask {
  /** The id of the task, which is unique within its client stream. */
  readonly id: string
  readonly kind: Exclude<ActivityKind, 'client'>
  /** The name of the database. Empty for a stream of all databases. */
  readonly database: string
  readonly startedMs: number
  /**
   * What the task waits for, or else its request id at the SQL worker. Undefined if it is running,
   * but not as a request of its own at the SQL worker.
   */
  readonly progress: ActivityWait | number | undefined
  /** Whether the task holds, or waits for, the write lock of its database. */
  readonly needsWriteLock: boolean
  /** The id of the transaction that a statement is part of. */
  readonly transaction?: string
  /** The id of the request on the client stream. Absent for a transaction. */
  readonly requestId?: number
  /** The progress of a large commit, while that is being replicated. */
  readonly draft?: DraftProgress | undefined
  /** How far the task has come in a write thread, if it has one. */
  readonly inThread?: LongWriteProgress | undefined
  /** Returns the migrations that a write applies, as its client has named them. */
  readMigrations?(): readonly MigrationLabel[]
  /** The session and sequence number, if the task is a write outside a transaction. */
  readonly key?: RequestKey
  /** Returns the SQL texts of the task. They are not redacted yet. */
  readSql(): readonly string[]
  /** Fails the task with CANCELLED, unless it is too late to stop it. */
  cancel(): void
}

/**
 * Derives what one client is doing from its requests in flight and its transactions. It keeps no
 * state, so it adds no cost to requests.
 */
export class ClientActivity {
  readonly #replica: Replica
  readonly #responses: ResponseStream
  readonly #reads: ReadHandler
  readonly #transactions: StreamTransactions

  constructor(
    replica: Replica,
    responses: ResponseStream,
    reads: ReadHandler,
    transactions: StreamTransactions,
  ) {
    this.#replica = replica
    this.#responses = responses
    this.#reads = reads
    this.#transactions = transactions
  }

  tasks(): ClientTask[] {
    const coalesced = new Map<Responder, string[]>()
    return [
      ...[...this.#transactions.open].map(([id, open]) => this.#ofTransaction(id, open)),
      ...this.#responses
        .inFlight()
        .flatMap(([id, responder]) => this.#ofRequest(id, responder, coalesced) ?? []),
    ]
  }

  /**
   * Stops all work of the client, because its permissions have changed. Unlike `cancel`, this lets the
   * driver send its writes again.
   */
  stopAll(): void {
    for (const task of this.tasks()) {
      // A stream of commits ends with the connection, and the driver then requests it again with
      // the new permissions.
      if (task.kind === 'commits') continue
      if (task.transaction || !task.needsWriteLock || task.kind === 'transaction') task.cancel()
      else if (task.key) this.#replica.writes.interrupt(task.key)
    }
  }

  #ofTransaction(transaction: number, open: Readonly<OpenTransaction>): ClientTask {
    const { name, readOnly, isUnlocked, startedMs, beginning, steps, lastStep } = open
    return {
      id: `t${transaction}`,
      kind: 'transaction',
      database: name,
      startedMs,
      progress: beginning || (steps.size > 0 ? undefined : 'client'),
      needsWriteLock: !readOnly && !isUnlocked,
      readSql: () => (lastStep ? sqlOfStep(lastStep) : ['BEGIN']),
      cancel: () => this.#cancelTransaction(transaction),
    }
  }

  #ofRequest(
    requestId: number,
    responder: Responder,
    coalesced: Map<Responder, string[]>,
  ): ClientTask | undefined {
    const { request, database, startedMs } = responder
    const { kind, value } = request
    const common = { id: String(requestId), requestId, database, startedMs }
    switch (kind) {
      case 'query':
      case 'export':
      case 'pages':
      case 'commits': {
        const read = this.#reads.find(requestId)
        if (!read) return undefined
        const readSql = (): string[] => (kind === 'query' ? peekStatement(value.statement) : [])
        const cancel = (): void =>
          read.interrupt(
            cancelled(kind === 'query' || kind === 'export' ? kind : `stream of ${kind}`),
          )
        return { ...common, kind, progress: read.progress, needsWriteLock: false, readSql, cancel }
      }
      case 'step': {
        const { stepId, countsAs, transaction } = responder
        if (stepId === 0) return undefined
        return {
          ...common,
          kind: countsAs === 'reads' ? 'query' : 'write',
          progress: stepId,
          inThread: this.#replica.sql.progressOf(stepId),
          needsWriteLock: this.#transactions.waitsForWriteLock(transaction),
          transaction: `t${transaction}`,
          readSql: () => sqlOfStep(responder),
          cancel: () => {
            // The statement is interrupted directly, because it may still be running after its
            // client has ended the transaction or is gone.
            this.#replica.sql.interrupt(stepId)
            this.#cancelTransaction(transaction)
          },
        }
      }
      case 'commit': {
        const progress = this.#progressOfWrite(value.request)
        if (progress === undefined || database === '') return undefined
        const readSql = (): string[] => ['COMMIT']
        const draft = this.#replica.writes.draftOf(value.request)
        // A COMMIT can only be stopped while it is replicated as a draft (a large commit).
        const cancel = (): void => draft && this.#replica.writes.cancel(value.request)
        return {
          ...common,
          kind: 'write',
          progress,
          draft,
          inThread: this.#replica.writes.threadProgressOf(value.request),
          needsWriteLock: false,
          readSql,
          cancel,
        }
      }
      case 'write': {
        const position = requestId - responder.id
        const key = { ...value.request, sequenceNumber: value.request.sequenceNumber + position }
        const progress = this.#progressOfWrite(key)
        if (progress === undefined || database === '') return undefined
        const { operation } = value
        const inThread = this.#replica.writes.threadProgressOf(key)
        const batch = operation.kind === 'execute' && operation.value.count === 1 && operation.value
        const readMigrations = (): readonly MigrationLabel[] =>
          (responder.migrations ??= batch ? peekMigrationLabels(batch.statements) : [])
        return {
          ...common,
          kind: operation.kind === 'import' ? 'import' : 'write',
          progress,
          key,
          draft: this.#replica.writes.draftOf(key),
          needsWriteLock: true,
          inThread,
          readMigrations,
          readSql: () => {
            if (inThread?.phase === 'executing' && typeof progress === 'number' && batch)
              return peekBatchAt(batch.statements, inThread.statementIndex)
            // The batch of a migration begins with statements that its author has not written.
            if (readMigrations().length > 0) return []
            return sqlOfWrite(responder, operation, position, coalesced)
          },
          cancel: () => this.#replica.writes.cancel(key),
        }
      }
      default:
        return undefined
    }
  }

  #progressOfWrite(key: RequestKey): ClientTask['progress'] {
    const progress = this.#replica.writes.progressOf(key)
    if (progress === 'held') return 'leader'
    return progress === 'proposed' ? 'majority' : progress
  }

  #cancelTransaction(transaction: number): void {
    this.#transactions.interrupt(transaction, cancelled('transaction'))
  }
}

/**
 * Returns the SQL of the write at `position` in a request. `coalesced` caches the texts of each
 * request, so that a request is decoded once for all its writes.
 */
function sqlOfWrite(
  responder: Responder,
  { kind, value }: WriteOperation,
  position: number,
  coalesced: Map<Responder, string[]>,
): readonly string[] {
  if (kind !== 'execute') return responder.uploadedSql ?? []
  if (value.count === 1) return peekBatch(value.statements)
  const texts = coalesced.get(responder) ?? peekCoalesced(value.statements, value.count)
  coalesced.set(responder, texts)
  return texts.slice(position, position + 1)
}

function cancelled(what: string): QuorumliteError {
  return new QuorumliteError('CANCELLED', `the ${what} was canceled`)
}
