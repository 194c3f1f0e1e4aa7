// A baton names a stream between two requests. It is `KIND.SETTINGS[.RANDOM]`:
// - `idle`: the stream has only settings. Any gateway accepts it, at any time.
// - `stored`, `transaction`: the stream is in the memory of one gateway. The baton is valid once,
//   with the same token and database.

import { randomBytes } from 'node:crypto'
import { systemClock, type Timer } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { HttpError } from '../http-error.ts'
import type { GatewayLimits } from '../options.ts'
import { SessionSettings } from '../sql/session-settings.ts'
import { SqlSession } from '../sql/sql-session.ts'
import type { TokenClient } from '../token-clients.ts'
import { Stream } from './stream.ts'

const BATON = /^(idle|stored|transaction)\.([\da-f])(?:\.[\w-]{24})?$/

/** Whose stream it is. */
export interface Owner {
  readonly caller: TokenClient
  readonly database: string
}

interface Waiting extends Owner {
  readonly stream: Stream
  readonly timers: readonly Timer[]
}

/** The streams that wait for their next request. */
export class Batons {
  readonly #limits: GatewayLimits
  readonly #closing: AbortSignal
  readonly #waiting = new Map<string, Waiting>()
  /** By token: the streams that wait, or may do so after their request. */
  readonly #counted = new Map<TokenClient, Set<Stream>>()

  constructor(limits: GatewayLimits, closing: AbortSignal) {
    this.#limits = limits
    this.#closing = closing
    closing.addEventListener('abort', () => {
      for (const baton of this.#waiting.keys()) this.#expire(baton)
    })
  }

  /** The stream of a baton, or a new one. The caller has to `keep` or `close` it. @throws HttpError 400 */
  take(baton: string | null | undefined, { caller, database }: Owner): Stream {
    const waiting = baton ? this.#waiting.get(baton) : undefined
    if (waiting?.caller === caller && waiting.database === database) {
      this.#remove(baton!)
      return waiting.stream
    }
    const [, kind, bits] = baton ? (BATON.exec(baton) ?? []) : ['', 'idle', '0']
    if (!bits) throw new HttpError(400, 'BATON_INVALID', 'the baton is not one of this server')
    if (kind === 'stored') throw expired()
    const settings = new SessionSettings(Number.parseInt(bits, 16))
    // After an error status, Turso's client would send the rest of the transaction on a new
    // stream, in autocommit mode. So this one continues, and all its statements fail.
    const loss = kind === 'transaction' ? expired() : undefined
    return new Stream(new SqlSession(caller.client, database, settings), loss)
  }

  /** Before a request after which the stream may have to wait here. @throws HttpError 429 */
  reserve(stream: Stream, { caller }: Owner): void {
    const streams = this.#counted.get(caller) ?? new Set()
    if (streams.has(stream)) return
    if (streams.size >= this.#limits.streamsPerTokenMax) {
      const message = `the token has ${streams.size} streams with a transaction or stored SQL (limit streamsPerTokenMax)`
      throw new HttpError(429, 'TOO_MANY_REQUESTS', message, 'Close some, or try again later.')
    }
    this.#counted.set(caller, streams.add(stream))
    // Its client is not closed for being idle.
    caller.users++
  }

  /** Returns the baton for the next request, and whether only this gateway knows it. */
  keep(stream: Stream, owner: Owner): { baton: string; isLocal: boolean } {
    const { session } = stream
    session.endRequest()
    const bits = session.settings.bits.toString(16)
    if (session.isAutocommit && !stream.hasStoredSql) {
      this.close(stream, owner)
      return { baton: `idle.${bits}`, isLocal: false }
    }
    const kind = session.isAutocommit ? 'stored' : 'transaction'
    const baton = `${kind}.${bits}.${randomBytes(18).toString('base64url')}`
    // A stream that only replaces a lost one is not counted, and the next request replaces it again.
    if (this.#closing.aborted || !this.#counted.get(owner.caller)?.has(stream)) {
      this.close(stream, owner)
      return { baton, isLocal: false }
    }
    const { streamIdleMs, transactionIdleMs } = this.#limits
    const timers = [systemClock.setTimer(streamIdleMs, () => this.#expire(baton))]
    if (session.holdsWriter)
      timers.push(
        systemClock.setTimer(transactionIdleMs, () => session.fail(tooIdle(transactionIdleMs))),
      )
    this.#waiting.set(baton, { ...owner, stream, timers })
    return { baton, isLocal: true }
  }

  /** Rolls back its transaction. Idempotent. */
  close(stream: Stream, { caller }: Owner): void {
    stream.session.close()
    const streams = this.#counted.get(caller)
    if (!streams?.delete(stream)) return
    if (streams.size === 0) this.#counted.delete(caller)
    caller.users--
  }

  /** For a stream whose baton the client will not get. */
  discard(baton: string): void {
    if (this.#waiting.has(baton)) this.#expire(baton)
  }

  #expire(baton: string): void {
    const waiting = this.#remove(baton)
    this.close(waiting.stream, waiting)
  }

  #remove(baton: string): Waiting {
    const waiting = this.#waiting.get(baton)!
    this.#waiting.delete(baton)
    for (const timer of waiting.timers) timer.cancel()
    return waiting
  }
}

function expired(): HttpError {
  const message = 'the stream has expired, or belongs to another gateway'
  const hint =
    'Its transaction is rolled back, unless an earlier request with COMMIT got no answer: then its outcome is unknown. Gateways behind one load balancer each need the option `url`.'
  return new HttpError(400, 'STREAM_EXPIRED', message, hint)
}

function tooIdle(idleMs: number): QuorumliteError {
  const message = `the transaction got no request for ${idleMs} ms, and was rolled back (limit transactionIdleMs)`
  return new QuorumliteError('TRANSACTION_TIMEOUT', message)
}
