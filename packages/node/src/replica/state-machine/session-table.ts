import {
  decodeResultList,
  SequentialIdMap,
  type RequestOutcome,
  type KeepSessions,
  type SessionState,
} from '@quorumlite/wire'

export interface CompletedRequest {
  readonly sequenceNumber: number
  /** Log index of the entry that completed it. */
  readonly index: number
  /** An encoded RecordedResult. */
  readonly result: Uint8Array
}

/** The common result of coalesced writes: requests with consecutive sequence numbers that one entry completed. */
export class CoalescedResult {
  readonly first: number
  readonly count: number
  readonly index: number
  /** An encoded ResultList. */
  readonly result: Uint8Array
  #results: readonly Uint8Array[] | undefined

  constructor(first: number, count: number, index: number, result: Uint8Array) {
    this.first = first
    this.count = count
    this.index = index
    this.result = result
  }

  /** The result of one request. Decodes the list at the first call, because clients rarely ask for a single one. */
  at(number: number): CompletedRequest {
    this.#results ??= decodeResultList(this.result, this.count)
    return {
      sequenceNumber: number,
      index: this.index,
      result: this.#results[number - this.first]!,
    }
  }
}

export type RequestLookup =
  /** No result is recorded: the request may run. */
  | { readonly kind: 'new' }
  | { readonly kind: 'completed'; readonly request: CompletedRequest }
  /** Below the low watermark: it was completed and its result deleted. It must never run again. */
  | { readonly kind: 'belowWatermark' }
  | { readonly kind: 'unknownSession' }

interface Session {
  readonly id: number
  readonly ttlMs: number
  lastActiveMs: number
  /** The client has received the results of all requests below this sequence number. */
  lowWatermark: number
  readonly completed: SequentialIdMap<CompletedRequest | CoalescedResult>
}

const NEW: RequestLookup = { kind: 'new' }
const BELOW_WATERMARK: RequestLookup = { kind: 'belowWatermark' }
const UNKNOWN_SESSION: RequestLookup = { kind: 'unknownSession' }

/**
 * Results of completed requests, by session and sequence number. They make writes exactly-once (Ongaro's dissertation, section
 * 6.3). The table changes only when entries are applied, and sessions expire by the log clock, so it is the same on every node.
 */
export class SessionTable {
  readonly #sessions = new Map<number, Session>()
  /** No session expires before the log clock reaches this. */
  #nextExpiryMs = Infinity

  get count(): number {
    return this.#sessions.size
  }

  /** `id`: the index of the entry that opens the session. */
  open(id: number, ttlMs: number, logClockMs: number): void {
    const completed = new SequentialIdMap<CompletedRequest | CoalescedResult>()
    const session = { id, ttlMs, lastActiveMs: logClockMs, lowWatermark: 1, completed }
    this.#sessions.set(id, session)
    this.#nextExpiryMs = Math.min(this.#nextExpiryMs, logClockMs + ttlMs)
  }

  keep({ sessions, lowWatermarks }: KeepSessions, logClockMs: number): void {
    for (const [i, id] of sessions.entries()) {
      const session = this.#sessions.get(id)
      if (!session) continue
      session.lastActiveMs = logClockMs
      this.#raiseWatermark(session, lowWatermarks[i] ?? 0)
    }
  }

  close(id: number): void {
    this.#sessions.delete(id)
  }

  has(id: number): boolean {
    return this.#sessions.has(id)
  }

  ttlMs(id: number): number | undefined {
    return this.#sessions.get(id)?.ttlMs
  }

  lowWatermark(id: number): number {
    return this.#sessions.get(id)?.lowWatermark ?? 0
  }

  lookup(sessionId: number, number: number): RequestLookup {
    const session = this.#sessions.get(sessionId)
    if (!session) return UNKNOWN_SESSION
    if (number < session.lowWatermark) return BELOW_WATERMARK
    const completed = session.completed.get(number)
    return completed ? { kind: 'completed', request: requestOf(completed, number) } : NEW
  }

  /** Whether `count` requests from this sequence number on are all `new`. */
  areNew(sessionId: number, number: number, count: number): boolean {
    const session = this.#sessions.get(sessionId)
    if (!session || number < session.lowWatermark) return false
    for (let next = number; next < number + count; next++) {
      if (session.completed.has(next)) return false
    }
    return true
  }

  /** The result of coalesced writes that begin with this sequence number; undefined if they were not completed together. */
  findCoalesced(sessionId: number, number: number): CoalescedResult | undefined {
    const session = this.#sessions.get(sessionId)
    if (!session || number < session.lowWatermark) return undefined
    const completed = session.completed.get(number)
    return completed instanceof CoalescedResult && completed.first === number
      ? completed
      : undefined
  }

  /** Records the result of `new` requests, and deletes results that the client acknowledges with them. */
  complete({ request, result, count }: RequestOutcome, index: number, logClockMs: number): void {
    const { sequenceNumber } = request
    const session = this.#sessions.get(request.session)
    // An entry that answers several requests may have raised the watermark above one of them.
    if (!session || sequenceNumber + Math.max(count, 1) <= session.lowWatermark) return
    session.lastActiveMs = logClockMs
    if (count === 0) session.completed.set(sequenceNumber, { sequenceNumber, index, result })
    else this.#completeCoalesced(session, new CoalescedResult(sequenceNumber, count, index, result))
    this.#raiseWatermark(session, request.lowWatermark)
  }

  /** Removes sessions that were inactive for longer than their time to live. */
  expire(logClockMs: number): void {
    if (logClockMs < this.#nextExpiryMs) return
    let next = Infinity
    for (const session of this.#sessions.values()) {
      const expiresMs = session.lastActiveMs + session.ttlMs
      if (expiresMs <= logClockMs) this.#sessions.delete(session.id)
      else next = Math.min(next, expiresMs)
    }
    this.#nextExpiryMs = next
  }

  encode(): SessionState[] {
    return [...this.#sessions.values()].map((session) => ({
      id: session.id,
      ttlMs: session.ttlMs,
      lastActiveMs: session.lastActiveMs,
      lowWatermark: session.lowWatermark,
      records: session.completed.entries().map(([number, result]) => requestOf(result, number)),
    }))
  }

  static decode(states: readonly SessionState[]): SessionTable {
    const sessions = new SessionTable()
    for (const state of states) {
      const completed = new SequentialIdMap<CompletedRequest | CoalescedResult>()
      for (const record of state.records) completed.set(record.sequenceNumber, record)
      sessions.#sessions.set(state.id, {
        id: state.id,
        ttlMs: state.ttlMs,
        lastActiveMs: state.lastActiveMs,
        lowWatermark: state.lowWatermark,
        completed,
      })
      sessions.#nextExpiryMs = Math.min(sessions.#nextExpiryMs, state.lastActiveMs + state.ttlMs)
    }
    return sessions
  }

  #completeCoalesced(session: Session, result: CoalescedResult): void {
    const { first, count } = result
    for (let number = Math.max(first, session.lowWatermark); number < first + count; number++) {
      session.completed.set(number, result)
    }
  }

  #raiseWatermark(session: Session, lowWatermark: number): void {
    const { completed } = session
    if (lowWatermark <= session.lowWatermark) return
    // A client may send any watermark. The work is bounded by the number of records, not by that value.
    if (lowWatermark - session.lowWatermark > completed.size) {
      for (const [number] of completed.entries()) {
        if (number < lowWatermark) completed.delete(number)
      }
    } else {
      for (let number = session.lowWatermark; number < lowWatermark; number++) {
        completed.delete(number)
      }
    }
    session.lowWatermark = lowWatermark
  }
}

function requestOf(result: CompletedRequest | CoalescedResult, number: number): CompletedRequest {
  return result instanceof CoalescedResult ? result.at(number) : result
}
