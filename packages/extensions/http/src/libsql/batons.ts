// In Hrana, the protocol of libSQL, a baton is the string by which a client continues its stream
// (its SQL session) in the next HTTP request. Ours have the form `KIND.SETTINGS[.RANDOM]`:
// - `idle`: the stream has no state but its settings. Any gateway accepts the baton, at any time.
//   In place of RANDOM, it may have what the session remembers of its earlier statements.
// - `stored`, `transaction`: the stream has stored SQL or a transaction, in the memory of one
//   gateway. The baton is valid once, with the same token and database.

import { randomBytes } from 'node:crypto'
import type { SettingChange } from '@quorumlite/client/internal'
import { type Budget, type Holding, onAbort, systemClock, type Timer } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import type { Exchange } from '../exchange/exchange.ts'
import { HttpError, tooLittleMemory } from '../exchange/http-error.ts'
import type { GatewayLimits } from '../options.ts'
import { type GatewayMemory, GatewaySession } from '../sql/gateway-session.ts'
import type { TokenClient, TokenUser } from '../auth/token-client.ts'
import { Stream } from './stream.ts'

const BATON = /^(idle|stored|transaction)\.([\da-f])(?:\.([\w-]{24}))?$/
/** The bits of SETTINGS, from the lowest. Gateways of other releases read them, so the order is fixed. */
const CHANGED_SETTINGS: readonly SettingChange[] = [
  { name: 'foreign_keys', on: false },
  { name: 'defer_foreign_keys', on: true },
  { name: 'legacy_alter_table', on: true },
  { name: 'recursive_triggers', on: true },
]

/** The token and the database to which a stream belongs. */
export interface Owner {
  readonly caller: TokenClient
  readonly database: string
}

interface Waiting extends Owner {
  readonly stream: Stream
  readonly timers: readonly Timer[]
}

/**
 * The memory that is reserved for a stream that waits for its next request, or may have to after
 * the current one.
 */
interface Reservation extends TokenUser {
  readonly holding: Holding
  /** Set while the stream waits. */
  baton: string | undefined
}

/** The streams that wait for their next request. */
export class Batons {
  readonly #limits: GatewayLimits
  readonly #closing: AbortSignal
  readonly #waiting = new Map<string, Waiting>()
  readonly #budget: Budget
  readonly #reservations = new Map<Stream, Reservation>()

  constructor(limits: GatewayLimits, budget: Budget, closing: AbortSignal) {
    this.#budget = budget
    this.#limits = limits
    this.#closing = closing
    onAbort(closing, () => {
      for (const baton of this.#waiting.keys()) this.#expire(baton)
    })
  }

  /**
   * Returns the stream of a baton, or a new stream. The caller has to `keep` or `close` it.
   *
   * @throws HttpError 400
   */
  take(
    baton: string | null | undefined,
    { caller, database }: Owner,
    { address }: Exchange,
  ): Stream {
    const waiting = baton ? this.#waiting.get(baton) : undefined
    if (waiting?.caller === caller && waiting.database === database) {
      this.#remove(baton!)
      return waiting.stream
    }
    const [, kind, bits, rest] = baton ? (BATON.exec(baton) ?? []) : ['', 'idle', '0']
    if (!bits)
      throw new HttpError(400, 'BATON_INVALID', 'invalid baton: it was not issued by this server')
    if (kind === 'stored') throw expired()
    const settings = CHANGED_SETTINGS.filter((_, i) => Number.parseInt(bits, 16) & (1 << i))
    // The transaction is lost. After an error status, Turso's client would send the rest of it on a
    // new stream, in autocommit mode. So the request gets a stream in which all statements fail.
    const loss = kind === 'transaction' ? expired() : undefined
    const memory = kind === 'idle' && rest ? decodeMemory(rest) : undefined
    return new Stream(
      new GatewaySession(caller.clientFor(address), database, settings, memory),
      loss,
    )
  }

  /**
   * Reserves `bytes` of memory for a stream that may have to wait here after its request. Called
   * before the request runs.
   *
   * @throws HttpError 429
   */
  reserve(stream: Stream, bytes: number, owner: Owner, exchange: Exchange): void {
    const { holding } = this.#reservations.get(stream) ?? this.#open(stream, owner, exchange)
    if (bytes <= holding.bytes) holding.release(holding.bytes - bytes)
    else if (!holding.tryHold(bytes - holding.bytes)) throw tooLittleMemory()
  }

  /** Returns the baton for the next request, and whether only this gateway knows it. */
  keep(stream: Stream, owner: Owner): { baton: string; isLocal: boolean } {
    const { session } = stream
    session.endRequest()
    const bits = toBits(session.settings).toString(16)
    if (session.isAutocommit && !stream.hasStoredSql) {
      this.close(stream, owner)
      return { baton: `idle.${bits}${encodeMemory(session.memory)}`, isLocal: false }
    }
    const kind = session.isAutocommit ? 'stored' : 'transaction'
    const baton = `${kind}.${bits}.${randomBytes(18).toString('base64url')}`
    // A stream that only replaces a lost one has no reservation. It is closed, and the next request
    // gets another replacement.
    const reservation = this.#reservations.get(stream)
    if (this.#closing.aborted || !reservation || reservation.holding.isClosed) {
      this.close(stream, owner)
      return { baton, isLocal: false }
    }
    const { streamIdleMs, transactionIdleMs } = this.#limits
    const timers = [systemClock.setTimer(streamIdleMs, () => this.#expire(baton))]
    if (session.holdsWriteLock)
      timers.push(
        systemClock.setTimer(transactionIdleMs, () => {
          // A plain BEGIN that has only read has given up the write lock by now.
          if (session.holdsWriteLock) session.fail(tooIdle(transactionIdleMs))
        }),
      )
    this.#waiting.set(baton, { ...owner, stream, timers })
    reservation.baton = baton
    return { baton, isLocal: true }
  }

  /** Closes a stream: rolls back its transaction, and releases its memory. Idempotent. */
  close(stream: Stream, { caller }: Owner): void {
    stream.session.close()
    const reservation = this.#reservations.get(stream)
    if (!reservation) return
    this.#reservations.delete(stream)
    reservation.holding.close()
    caller.removeUser(reservation)
  }

  /** Closes a waiting stream whose baton will not reach the client. */
  discard(baton: string): void {
    if (this.#waiting.has(baton)) this.#expire(baton)
  }

  #open(stream: Stream, { caller, database }: Owner, { address }: Exchange): Reservation {
    // If a request is running on the stream, `keep` closes the stream afterwards, because it finds
    // the holding closed.
    const end = (): void => {
      holding.close()
      if (reservation.baton) this.#expire(reservation.baton)
    }
    const holding = this.#budget.open(caller.principal, address, { isWaiting: true, giveWay: end })
    const reservation: Reservation = { holding, baton: undefined, revoke: end }
    this.#reservations.set(stream, reservation)
    // As a user of the token, the stream keeps the token's client from being closed as idle.
    caller.addUser(reservation, { role: 'read', database })
    return reservation
  }

  #expire(baton: string): void {
    const waiting = this.#remove(baton)
    this.close(waiting.stream, waiting)
  }

  #remove(baton: string): Waiting {
    const waiting = this.#waiting.get(baton)!
    this.#waiting.delete(baton)
    this.#reservations.get(waiting.stream)!.baton = undefined
    for (const timer of waiting.timers) timer.cancel()
    return waiting
  }
}

function toBits(settings: readonly SettingChange[]): number {
  const bitOf = (name: string): number => 1 << CHANGED_SETTINGS.findIndex((it) => it.name === name)
  return settings.reduce((bits, { name }) => bits | bitOf(name), 0)
}

/** The bits of the first byte of an encoded memory. The rowid and the changes follow it. */
const MEMORY = { afterFailedCommit: 1, counters: 2, rowid: 4, changes: 8, unusedOff: 16 }

/** Returns the last part of an idle baton with its dot, or nothing if there is nothing to remember. */
function encodeMemory({ counters, isAfterFailedCommit, hasUnusedOff }: GatewayMemory): string {
  if (!counters && !isAfterFailedCommit && !hasUnusedOff) return ''
  const bytes = Buffer.alloc(18)
  bytes[0] =
    (isAfterFailedCommit ? MEMORY.afterFailedCommit : 0) |
    (hasUnusedOff ? MEMORY.unusedOff : 0) |
    (counters ? MEMORY.counters : 0) |
    (counters?.lastInsertRowid === undefined ? 0 : MEMORY.rowid) |
    (counters?.changes === undefined ? 0 : MEMORY.changes)
  bytes.writeBigInt64BE(counters?.lastInsertRowid ?? 0n, 1)
  bytes.writeUIntBE(counters?.changes ?? 0, 9, 6)
  return `.${bytes.toString('base64url')}`
}

function decodeMemory(text: string): GatewayMemory {
  const bytes = Buffer.from(text, 'base64url')
  const has = (bit: number): boolean => (bytes[0]! & bit) !== 0
  const counters = {
    lastInsertRowid: has(MEMORY.rowid) ? bytes.readBigInt64BE(1) : undefined,
    changes: has(MEMORY.changes) ? bytes.readUIntBE(9, 6) : undefined,
  }
  return {
    counters: has(MEMORY.counters) ? counters : undefined,
    isAfterFailedCommit: has(MEMORY.afterFailedCommit),
    hasUnusedOff: has(MEMORY.unusedOff),
  }
}

function expired(): HttpError {
  const message = 'the stream has expired, or belongs to another gateway'
  const hint =
    "The stream's transaction was rolled back, unless an earlier COMMIT request received no response, in which case the outcome is unknown. If you run several gateways behind a load balancer, set the `url` option on each of them."
  return new HttpError(400, 'STREAM_EXPIRED', message, hint)
}

export function tooIdle(
  idleMs: number,
  limit: keyof GatewayLimits = 'transactionIdleMs',
): QuorumliteError {
  const message = `the transaction was rolled back after being idle for ${idleMs} ms (limit ${limit})`
  return new QuorumliteError('TRANSACTION_TIMEOUT', message)
}
