import { type Client, connect } from '@quorumlite/client'
import { systemClock } from '@quorumlite/runtime'
import { type Dialer, loadToken } from '@quorumlite/transport'
import { QuorumliteError } from '@quorumlite/wire'
import type { BodyAccount } from './body-reader.ts'
import { HttpError } from './http-error.ts'
import type { GatewayLimits, GatewayOptions } from './options.ts'

/** A client is closed after this time without a request. */
const IDLE_MS = 600_000
/** For this long, a client that was removed finishes its streams and transactions. */
const DRAIN_MS = 600_000
const LOGIN_TIMEOUT_MS = 10_000
/** A login costs a key exchange at both ends. */
const LOGINS_MAX = 64
const FAILURE_WINDOW_MS = 10_000

export interface TokenClient extends BodyAccount {
  readonly token: string
  readonly client: Client
  readonly transport: Dialer | undefined
  /** Requests and streams that use the client. */
  users: number
  /** Those of them that are streams of server-sent events. */
  eventStreams: number
  usedAtMs: number
}

/**
 * One client of the cluster for each token, so that the nodes check all rights. Each has its own
 * transport, because the limits of a node for one client are counted by peer id.
 */
export class TokenClients {
  readonly #options: GatewayOptions
  readonly #limits: GatewayLimits
  readonly #clients = new Map<string, TokenClient>()
  readonly #logins = new Map<string, Promise<TokenClient>>()
  readonly #draining = new Set<Promise<void>>()
  /** By address: logins that have failed in this window. */
  readonly #failures = new Map<string, number>()
  /** Each ends a login in progress. */
  readonly #aborts = new Set<() => void>()
  #isClosed = false
  readonly #sweeper = setInterval(() => this.#sweep(), FAILURE_WINDOW_MS).unref()

  constructor(options: GatewayOptions, limits: GatewayLimits) {
    this.#options = options
    this.#limits = limits
  }

  /** The client of a token that has one. The caller has to release it. */
  acquire(token: string): TokenClient | undefined {
    const entry = this.#clients.get(token)
    if (entry) entry.users++
    return entry
  }

  /** As `acquire`, for any token. @throws HttpError 401, 429; the errors of `connect` */
  async login(token: string, address: string): Promise<TokenClient> {
    await loadToken(token).catch(() => {
      throw notAToken(token)
    })
    const known = this.acquire(token)
    if (known) return known
    let login = this.#logins.get(token)
    if (!login) {
      login = this.#login(token, address).finally(() => this.#logins.delete(token))
      this.#logins.set(token, login)
    }
    const entry = await login
    entry.users++
    return entry
  }

  release(entry: TokenClient): void {
    entry.users--
    entry.usedAtMs = systemClock.nowMs()
  }

  /** For a client that cannot connect again, for example because its token was revoked. */
  discard(entry: TokenClient): void {
    if (this.#clients.get(entry.token) === entry) this.#remove(entry, 0)
  }

  async close(): Promise<void> {
    clearInterval(this.#sweeper)
    this.#isClosed = true
    for (const abort of this.#aborts) abort()
    await Promise.allSettled(this.#logins.values())
    for (const entry of this.#clients.values()) this.#remove(entry, 0)
    await Promise.all(this.#draining)
  }

  async #login(token: string, address: string): Promise<TokenClient> {
    if (this.#isClosed) throw new QuorumliteError('CLOSED', 'the gateway was closed')
    const failures = this.#failures.get(address) ?? 0
    if (failures >= this.#limits.failedLoginsMax)
      throw tooMany('too many logins from this address have failed (limit failedLoginsMax)')
    if (this.#logins.size >= LOGINS_MAX) throw tooMany('too many logins are in progress')
    let entry: TokenClient
    try {
      entry = await this.#connect(token)
    } catch (error) {
      if (error instanceof QuorumliteError && error.code === 'AUTHENTICATION_FAILED')
        this.#failures.set(address, (this.#failures.get(address) ?? 0) + 1)
      throw error
    }
    const hasRoom = this.#makeRoom()
    this.#clients.set(token, entry)
    if (hasRoom) return entry
    this.#remove(entry, 0)
    throw tooMany('too many tokens have requests in progress (limit tokensMax)')
  }

  async #connect(token: string): Promise<TokenClient> {
    const { addresses, createTransport, database = 'main' } = this.#options
    const transport = await createTransport?.()
    const login = new AbortController()
    const abort = (): void => login.abort()
    const timer = systemClock.setTimer(LOGIN_TIMEOUT_MS, abort)
    this.#aborts.add(abort)
    if (this.#isClosed) abort()
    try {
      const client = await connect({
        addresses: typeof addresses === 'function' ? addresses() : addresses,
        token,
        database,
        integers: 'mixed',
        timeoutMs: this.#limits.timeoutMs,
        rowsBytesMax: this.#limits.responseBytesMax,
        signal: login.signal,
        ...(transport && { transport }),
      })
      return {
        token,
        client,
        transport,
        users: 0,
        eventStreams: 0,
        usedAtMs: systemClock.nowMs(),
        bodyBytes: 0,
      }
    } catch (error) {
      await transport?.close()
      // The errors of the driver name the addresses of nodes, and this caller is not known yet.
      if (!(error instanceof QuorumliteError) || error.code === 'AUTHENTICATION_FAILED') throw error
      this.#options.logger?.error({ err: error }, 'the gateway cannot connect to the cluster')
      throw new QuorumliteError('UNAVAILABLE', 'the gateway cannot connect to the cluster')
    } finally {
      timer.cancel()
      this.#aborts.delete(abort)
    }
  }

  #makeRoom(): boolean {
    if (this.#clients.size < this.#limits.tokensMax) return true
    const idle = [...this.#clients.values()].filter(({ users }) => users === 0)
    const [oldest] = idle.sort((a, b) => a.usedAtMs - b.usedAtMs)
    if (oldest) this.#remove(oldest, DRAIN_MS)
    return oldest !== undefined
  }

  #sweep(): void {
    this.#failures.clear()
    const idleSinceMs = systemClock.nowMs() - IDLE_MS
    for (const entry of this.#clients.values()) {
      if (entry.users === 0 && entry.usedAtMs < idleSinceMs) this.#remove(entry, DRAIN_MS)
    }
  }

  #remove({ token, client, transport }: TokenClient, drainMs: number): void {
    this.#clients.delete(token)
    const closing = client
      .close({ drainMs })
      .then(() => transport?.close())
      .catch((err: unknown) => this.#options.logger?.error({ err }, 'a client has failed to close'))
      .finally(() => this.#draining.delete(closing))
    this.#draining.add(closing)
  }
}

function notAToken(text: string): HttpError {
  const message = text.startsWith('qls_')
    ? 'the gateway does not accept the cluster secret'
    : 'this is not a token of quorumlite, or it is incomplete'
  const hint = 'A token begins with qlt_. Create one with `quorumlite tokens create`.'
  return new HttpError(401, 'AUTHENTICATION_FAILED', message, hint)
}

export function tooMany(message: string): HttpError {
  return new HttpError(429, 'TOO_MANY_REQUESTS', message, 'Try again in some seconds.')
}
