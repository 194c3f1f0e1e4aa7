import assert from 'node:assert'
import {
  SequentialIdMap,
  queuedBytes,
  QuorumliteError,
  splitWrites,
  Tally,
  decodeResultList,
  encodeRecordedResult,
  keyAt,
  type RequestOutcome,
  type RequestKey,
} from '@quorumlite/wire'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { WriteOperation } from './write-operation-types.ts'

/** What the sender of a request receives. */
export type WriteOutcome =
  | {
      readonly kind: 'recorded'
      readonly index: number
      /** An encoded RecordedResult, or for coalesced writes an encoded ResultList. */
      readonly result: Uint8Array
      /** If present, this must be called when `result` has been sent, or its client is gone. */
      readonly onSent?: () => void
    }
  | { readonly kind: 'failure'; readonly error: QuorumliteError }

/**
 * Called once with the outcome of the request. Coalesced writes that were split have an outcome
 * each; `position` is that of the write in the request.
 */
export type Respond = (outcome: WriteOutcome, position?: number) => void

export interface DraftProgress {
  pagesTotal: number
  /** The number of pages that a majority has stored. */
  pagesDone: number
}

interface Waiter {
  readonly respond: Respond
  /** Set if the waiter wants the outcome of only one of the coalesced writes, at this position. */
  readonly position?: number | undefined
}

/**
 * A request between its arrival and its outcome: one write, or coalesced writes, which have
 * consecutive sequence numbers and share one outcome until they are split.
 */
export class PendingWrite {
  /** The session and sequence number of the write, or of the first of the coalesced writes. */
  readonly request: RequestKey
  readonly operation: WriteOperation
  readonly count: number
  /** The name of the database in which the statements run; empty unless this is an `execute`. */
  readonly database: string
  /** Approximate size in memory. */
  readonly bytes: number
  readonly waiters: Waiter[]
  /** When the write's present stage began. `CommitStages` sets it. */
  stageStartMs = 0
  /**
   * The id of the latest request to the SQL worker for this write, or 0 before the first one.
   * Coalesced writes have consecutive ids, beginning with this one.
   */
  sqlRequestId = 0
  /** The sequence numbers that an operator has cancelled. */
  cancelled: Set<number> | undefined = undefined
  /** Set from the first part of the write's draft, until only the adoption is left. */
  draft: DraftProgress | undefined = undefined

  constructor(request: RequestKey, operation: WriteOperation, waiters: Waiter[]) {
    this.request = request
    this.operation = operation
    this.count = operation.kind === 'execute' ? operation.writes.count : 1
    this.database = operation.kind === 'execute' ? operation.writes.database : ''
    this.bytes = sizeOf(operation)
    this.waiters = waiters
  }

  /**
   * Returns what the log records for this result. A `count` of 0 means a write that is not
   * coalesced.
   */
  answer(result: Uint8Array): RequestOutcome {
    return { request: this.request, result, count: this.count > 1 ? this.count : 0 }
  }
}

/**
 * Up to this number of sessions, the map of a session without pending writes is kept. Creating a
 * map for each request would cost more than the request.
 */
const IDLE_SESSIONS_MAX = 1_000

const NUMBER_REUSED = encodeRecordedResult({ kind: 'notExecuted', isNumberReused: true })

/**
 * Tracks the requests in progress on this leader, by session and sequence number, and responds to
 * their senders.
 */
export class PendingWrites {
  readonly #state: StateMachine
  readonly #bySession = new Map<number, SequentialIdMap<PendingWrite>>()
  #byDatabase = new Tally<string>()
  #bytesByDatabase = new Tally<string>()

  constructor(state: StateMachine) {
    this.#state = state
  }

  /** The number of pending writes. Each of several coalesced writes counts as one. */
  get size(): number {
    return this.#byDatabase.total
  }

  get bytes(): number {
    return this.#bytesByDatabase.total
  }

  /** Whether fewer writes wait for the database than its share of `max`. */
  isBelowShare(database: string, max: number): boolean {
    return this.#byDatabase.of(database) < this.#byDatabase.shareOf(database, max)
  }

  /** Whether the writes for the database stay within its share of `bytesMax` with `bytes` more. */
  fitsShare(database: string, bytes: number, bytesMax: number): boolean {
    const tally = this.#bytesByDatabase
    return tally.of(database) + bytes <= tally.shareOf(database, bytesMax)
  }

  add(write: PendingWrite): void {
    const { session, sequenceNumber } = write.request
    let writes = this.#bySession.get(session)
    if (!writes) this.#bySession.set(session, (writes = new SequentialIdMap()))
    for (let next = sequenceNumber; next < sequenceNumber + write.count; next++)
      writes.set(next, write)
    this.#byDatabase.add(write.database, write.count)
    this.#bytesByDatabase.add(write.database, write.bytes)
  }

  /**
   * Whether this very write is pending. False once it has completed or failed, even if the same
   * sequence number was sent again.
   */
  has(write: PendingWrite): boolean {
    return this.find(write.request) === write
  }

  /** Whether no write with one of these consecutive sequence numbers is in progress. */
  areFree({ session, sequenceNumber }: RequestKey, count: number): boolean {
    const writes = this.#bySession.get(session)
    if (!writes || writes.size === 0) return true
    for (let next = sequenceNumber; next < sequenceNumber + count; next++)
      if (writes.has(next)) return false
    return true
  }

  /**
   * Returns a retryable error if a different write with this sequence number is in progress. Which
   * of the two gets the number is known only when the log has recorded an outcome.
   */
  conflictRefusal(request: RequestKey): QuorumliteError | undefined {
    const { session, sequenceNumber, fingerprints } = request
    const other = this.find(request)?.request
    if (!other || !fingerprints) return undefined
    if (other.fingerprints?.[sequenceNumber - other.sequenceNumber] === fingerprints[0])
      return undefined
    const message = `a different request with sequence number ${sequenceNumber} is already in progress in session ${session}`
    return new QuorumliteError('TOO_MANY_REQUESTS', message)
  }

  /**
   * Has `respond` receive the outcome of the write in progress with this sequence number, too.
   * Returns false if there is no such write.
   */
  join(request: RequestKey, respond: Respond): boolean {
    const write = this.find(request)
    if (!write) return false
    const position =
      write.count > 1 ? request.sequenceNumber - write.request.sequenceNumber : undefined
    write.waiters.push({ respond, position })
    return true
  }

  /**
   * Responds with the recorded result, or with "not executed" if that result belongs to a different
   * write. Returns false if the log has no result for the sequence number.
   */
  respondFromLog({ session, sequenceNumber, fingerprints }: RequestKey, respond: Respond): boolean {
    const record = this.#state.sessions.lookup(session, sequenceNumber)
    if (record.kind !== 'completed') return false
    const { index, result, fingerprint } = record.request
    const isReused = areDifferent(fingerprint, fingerprints?.[0])
    respond({ kind: 'recorded', index, result: isReused ? NUMBER_REUSED : result })
    return true
  }

  /** Responds to the senders of a write with the outcome that the log has recorded. */
  complete(write: PendingWrite): void {
    const { request, count, waiters } = write
    const { session, sequenceNumber } = request
    const coalesced =
      count > 1 ? this.#state.sessions.findCoalesced(session, sequenceNumber) : undefined
    const isReused = coalesced?.fingerprints?.some((stored, i) =>
      areDifferent(stored, request.fingerprints?.[i]),
    )
    if (count > 1 && (coalesced?.count !== count || isReused)) {
      for (const single of this.split(write)) this.complete(single)
      return
    }
    this.#remove(write)
    for (const { respond, position } of waiters) {
      if (coalesced && position === undefined) {
        respond({ kind: 'recorded', index: coalesced.index, result: coalesced.result })
      } else {
        this.#respondToOne(position === undefined ? request : keyAt(request, position), respond)
      }
    }
  }

  /**
   * Responds with a result that only this leader has, because the entry at `index` has recorded
   * just the outcome. Calls `onAllSent` when no sender needs the result any more.
   */
  completeWith(
    write: PendingWrite,
    index: number,
    result: Uint8Array,
    onAllSent: () => void,
  ): void {
    this.#remove(write)
    let unsent = write.waiters.length
    const onSent = (): void => {
      if (--unsent === 0) onAllSent()
    }
    for (const { respond, position } of write.waiters) {
      const own = position === undefined ? result : decodeResultList(result, write.count)[position]!
      respond({ kind: 'recorded', index, result: own, onSent })
    }
  }

  fail(write: PendingWrite, error: QuorumliteError): void {
    this.#remove(write)
    for (const { respond } of write.waiters) respond({ kind: 'failure', error })
  }

  failAll(error: QuorumliteError): void {
    const writes = new Set<PendingWrite>()
    for (const numbers of this.#bySession.values()) {
      for (const [, write] of numbers.entries()) writes.add(write)
    }
    this.#bySession.clear()
    this.#byDatabase = new Tally()
    this.#bytesByDatabase = new Tally()
    for (const { waiters } of writes) {
      for (const { respond } of waiters) respond({ kind: 'failure', error })
    }
  }

  /** Replaces coalesced writes by one pending write for each. */
  split(write: PendingWrite): PendingWrite[] {
    const { request, operation, waiters } = write
    assert(operation.kind === 'execute', 'only statements are coalesced')
    this.#remove(write)
    return splitWrites(operation.writes).map((writes, position) => {
      const single = new PendingWrite(
        keyAt(request, position),
        { ...operation, writes },
        waiters.flatMap((waiter) => waiterOfOne(waiter, position)),
      )
      single.stageStartMs = write.stageStartMs
      single.sqlRequestId = write.sqlRequestId + position
      single.cancelled = write.cancelled
      this.add(single)
      return single
    })
  }

  search(matches: (write: PendingWrite) => boolean): PendingWrite | undefined {
    for (const numbers of this.#bySession.values())
      for (const [, write] of numbers.entries()) if (matches(write)) return write
    return undefined
  }

  /** The write in progress that has this sequence number, alone or among coalesced ones. */
  find({ session, sequenceNumber }: RequestKey): PendingWrite | undefined {
    return this.#bySession.get(session)?.get(sequenceNumber)
  }

  #remove(write: PendingWrite): void {
    assert(this.has(write), 'a write has one outcome')
    const { request, count, bytes } = write
    const { session, sequenceNumber } = request
    const writes = this.#bySession.get(session)!
    for (let next = sequenceNumber; next < sequenceNumber + count; next++) writes.delete(next)
    this.#byDatabase.add(write.database, -count)
    this.#bytesByDatabase.add(write.database, -bytes)
    if (writes.size === 0 && this.#bySession.size > IDLE_SESSIONS_MAX) {
      this.#bySession.delete(session)
    }
  }

  #respondToOne(request: RequestKey, respond: Respond): void {
    if (this.respondFromLog(request, respond)) return
    // The result was recorded but is already deleted, because the session has ended or the client
    // has acknowledged the result. SESSION_EXPIRED or NUMBER_TOO_OLD would tell the client that
    // this attempt did not run, and it would send the write again in a new session.
    const message = `the result of request ${request.sequenceNumber} of session ${request.session} was deleted before it could be sent`
    respond({ kind: 'failure', error: new QuorumliteError('UNAVAILABLE', message) })
  }
}

/** A missing fingerprint matches any other, because cluster version 5 stores none. */
function areDifferent(a: number | undefined, b: number | undefined): boolean {
  return a !== undefined && b !== undefined && a !== b
}

function sizeOf(operation: WriteOperation): number {
  return operation.kind === 'execute' ? queuedBytes(operation.writes) : 0
}

function waiterOfOne({ respond, position }: Waiter, of: number): Waiter[] {
  if (position === undefined) return [{ respond: (outcome) => respond(outcome, of) }]
  return position === of ? [{ respond }] : []
}

export function sessionExpired({ session }: Pick<RequestKey, 'session'>): QuorumliteError {
  return new QuorumliteError('SESSION_EXPIRED', `session ${session} no longer exists`)
}

/** Returns why a request without a recorded result must not run; undefined if it may. */
export function obsoleteRequest(
  { sessions }: StateMachine,
  request: RequestKey,
): QuorumliteError | undefined {
  const { session, sequenceNumber } = request
  const { kind } = sessions.lookup(session, sequenceNumber)
  if (kind === 'unknownSession') return sessionExpired(request)
  if (kind !== 'belowWatermark') return undefined
  const message = `request ${sequenceNumber} of session ${session} is too old: the session's low watermark is ${sessions.lowWatermark(session)}`
  return new QuorumliteError('NUMBER_TOO_OLD', message)
}
