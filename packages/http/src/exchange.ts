import { systemClock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import type { Holder } from './budget/account.ts'
import { type Budget, type Holding, STRANGERS } from './budget/budget.ts'
import type { ClientAddress } from './budget/client-address.ts'
import { HttpError, tooLittleMemory } from './http-error.ts'

/** Work that can be interrupted at each `yield`. `Exchange.run` does that when its turn is over. */
export type Steps<T> = Generator<void, T, void>

/** What carries an exchange: a connection, or one call of `gateway.fetch()`. */
export interface Carrier {
  /** Aborted when the client has gone. */
  readonly signal: AbortSignal
  /** Whether the client has not taken all of the response that was produced. */
  readonly hasUnread: boolean
  /** Ends the exchange without an answer, or within it. */
  abort(): void
  /** The request has shown a token of this principal. */
  onLogin?(principal: string): void
}

/** The objects of a request and its response, with headers of the usual size. */
export const REQUEST_BYTES: number = 8 * 1024
const REVOKED_CHECK_MS = 100

/**
 * One request, until its client has taken the response. All memory and time that the gateway spends
 * on it go through this object, which charges them to the budget.
 */
export class Exchange implements Holder {
  readonly address: ClientAddress
  readonly holding: Holding
  /** Set while the client has to send more of the body. */
  isReceiving = false
  /** Lets a response that has no end report the revocation. */
  onRevoked: ((cause: QuorumliteError) => void) | undefined
  readonly #budget: Budget
  readonly #carrier: Carrier
  #revocation: QuorumliteError | undefined
  #cleanUps: (() => void)[] | undefined = []

  constructor(budget: Budget, carrier: Carrier, address: ClientAddress, headerBytes: number) {
    this.#budget = budget
    this.#carrier = carrier
    this.address = address
    this.holding = budget.open(STRANGERS, address, this)
    this.holding.count(REQUEST_BYTES + headerBytes)
  }

  /** Aborted when the client has gone. */
  get signal(): AbortSignal {
    return this.#carrier.signal
  }

  /** Why its right has ended. */
  get revocation(): QuorumliteError | undefined {
    return this.#revocation
  }

  get isWaiting(): boolean {
    return this.isReceiving || this.#carrier.hasUnread
  }

  /** Whether the work has to wait for a `turn`. To be asked before each step that takes time. */
  get isDue(): boolean {
    return this.#budget.turns.isDue(this.holding)
  }

  turn(): Promise<void> {
    return this.#budget.turns.turn(this.holding)
  }

  /** @throws what `steps` throws; QuorumliteError ABORTED */
  async run<T>(steps: Steps<T>): Promise<T> {
    for (;;) {
      if (this.isDue) {
        await this.turn()
        if (this.signal.aborted) throw gone()
      }
      const next = steps.next()
      if (next.done) return next.value
    }
  }

  /** From now on, the principal pays for this request. */
  logIn(principal: string): void {
    this.#budget.assign(this.holding, principal, this.address)
    this.#carrier.onLogin?.(principal)
  }

  /**
   * Counts memory before it is taken, until `release` or the end of the exchange.
   *
   * @throws HttpError 413 if the request alone needs too much, otherwise 429; the cause of `revoke`
   */
  hold(bytes: number): void {
    if (this.#revocation) throw this.#revocation
    if (this.holding.tryHold(bytes)) return
    if (this.holding.isClosed) throw gone()
    const { principalBytesMax } = this.#budget
    if (this.holding.bytes + bytes <= principalBytesMax) throw tooLittleMemory()
    const message = `the request needs more than ${principalBytesMax} bytes of memory, the part of one principal (limit memoryBytesMax)`
    const hint = 'Send less at once. `quorumlite load` runs scripts of any size.'
    throw new HttpError(413, 'FRAME_TOO_LARGE', message, hint)
  }

  /** Counts memory that cannot be refused any more, such as the result of a write. */
  count(bytes: number): void {
    this.holding.count(bytes)
  }

  release(bytes: number): void {
    this.holding.release(bytes)
  }

  giveWay(): void {
    this.#carrier.abort()
  }

  /** Its right has ended. It may still report that, but it no longer waits for its client. */
  revoke(cause: QuorumliteError): void {
    if (this.#revocation) return
    this.#revocation = cause
    const check = (): void => {
      if (!this.#cleanUps) return
      if (this.isWaiting) this.holding.evict()
      else systemClock.setTimer(REVOKED_CHECK_MS, check)
    }
    check()
    this.onRevoked?.(cause)
  }

  /** Calls `cleanUp` when the exchange ends, however it does. */
  onEnd(cleanUp: () => void): void {
    if (this.#cleanUps) this.#cleanUps.push(cleanUp)
    else cleanUp()
  }

  /** Idempotent. */
  end(): void {
    const cleanUps = this.#cleanUps ?? []
    this.#cleanUps = undefined
    for (const cleanUp of cleanUps) cleanUp()
    this.holding.close()
  }
}

export function gone(): QuorumliteError {
  return new QuorumliteError('ABORTED', 'the client has gone')
}
