import type { Client, ConnectOptions } from '@quorumlite/client'
import { connectWithHooks, forwarding, type ResultMeter } from '@quorumlite/client/internal'
import { clusterOf } from '@quorumlite/cluster'
import {
  type Budget,
  type Holding,
  UNAUTHENTICATED,
  systemClock,
  type Timer,
} from '@quorumlite/runtime'
import {
  ACCESS_ROLES,
  type AccessRole,
  ALL_DATABASES,
  QuorumliteError,
  rolesOf,
} from '@quorumlite/wire'
import { anyStatus } from '../any-status.ts'
import type { ClientAddress } from '../exchange/client-address.ts'
import type { Exchange } from '../exchange/exchange.ts'
import { endsClient, tooLittleMemory } from '../exchange/http-error.ts'
import { ROW_COPIES } from '../json/encode-rows.ts'
import { watchForFleet } from './fleet.ts'

/** A role for a database or for `*`, which a route requires before it reads a request body. */
export type Permission =
  | { readonly role: 'read' | 'write'; readonly database: string }
  | { readonly role: 'admin'; readonly database: typeof ALL_DATABASES }

/** A request or a stream that depends on a token. */
export interface TokenUser {
  /** Called when the token is no longer valid, or has lost the permission that this user needs. */
  revoke(cause: QuorumliteError): void
}

/** Thrown when a result has arrived from the cluster, but the gateway has no memory for it. */
export class ResultRefusal extends QuorumliteError {}

/** The maximum time that requests wait while their token's permissions are rechecked. */
const VERIFICATION_MS = 1000
/**
 * A result up to this size is never refused. The memory that is charged for its request covers it.
 */
const SMALL_RESULT_BYTES = 4096
/**
 * The address under which results are charged while the driver receives them. It has no networks,
 * so they count for their principal, and for none of its addresses.
 */
const RESULTS: ClientAddress = { ip: '', networks: [] }

/**
 * The cluster client of one token, and what the gateway knows of the token's permissions. The nodes
 * check each request themselves. Knowing the permissions only spares the gateway the work for requests
 * that the nodes would refuse.
 */
export class TokenClient {
  principal: string = UNAUTHENTICATED
  /** Set while the nodes are asked whether the token still has its permissions. Never rejects. */
  verification: Promise<void> | undefined
  /** Set once the client can never connect again, to the error that says why. */
  endedBy: QuorumliteError | undefined
  usedAtMs: number = systemClock.nowMs()
  readonly #budget: Budget
  readonly #onEnd: (cause: QuorumliteError) => void
  readonly #results: Holding
  readonly #users = new Map<TokenUser, Permission | undefined>()
  #client: Client | undefined
  #enterFleet: (() => Promise<Client> | undefined) | undefined
  #entering: Promise<void> | undefined
  #grants = new Map<string, AccessRole>()
  #views = new WeakMap<ClientAddress, Client>()
  /**
   * The IP address of the latest request, which the client reports to the nodes when it connects.
   * Cleared when a connection to a node closes.
   */
  #lastIp = ''
  /**
   * The log index at which `#grants` was read. A node that is behind this index may lack a grant,
   * so its answer is ignored.
   */
  #grantsIndex = 0
  #isAudited = false
  #needsVerification = false
  #isClosed = false
  #retry: Timer | undefined

  /** @throws the errors of `connect` */
  static async connect(
    options: ConnectOptions & { readonly token: string; readonly signal: AbortSignal },
    { ip }: ClientAddress,
    budget: Budget,
    onEnd: (cause: QuorumliteError) => void,
  ): Promise<TokenClient> {
    const entry = new TokenClient(budget, onEnd)
    entry.#lastIp = ip
    const hooks = {
      forwardedFor: () => entry.#lastIp || 'unknown',
      meter: entry.#createMeter(),
      onConnectionClosed: () => entry.#verify(),
    }
    const open = (each: ConnectOptions): Promise<Client> => connectWithHooks(each, hooks)
    try {
      const client = (entry.#client = await open(options))
      entry.#enterFleet = watchForFleet(client, options, open)
      await entry.#readPermissions(options.signal)
      return entry
    } catch (error) {
      await entry.close(0)
      throw error
    }
  }

  private constructor(budget: Budget, onEnd: (cause: QuorumliteError) => void) {
    this.#budget = budget
    this.#onEnd = onEnd
    this.#results = budget.open(UNAUTHENTICATED, RESULTS)
  }

  get isIdle(): boolean {
    return this.#users.size === 0
  }

  /**
   * Switches to a fleet client if the cluster is part of a fleet. Every request calls this, because
   * a cluster can become a fleet while the token is in use.
   */
  followFleet(): Promise<void> | undefined {
    this.#entering ??= this.#enterFleet?.()?.then((fleet) => {
      this.#client = fleet
      this.#views = new WeakMap()
      this.#entering = undefined
    })
    return this.#entering
  }

  /** Returns a view of the client whose requests tell the nodes that they come from `address`. */
  clientFor(address: ClientAddress): Client {
    this.#lastIp = address.ip
    let view = this.#views.get(address)
    if (view) return view
    view = forwarding(this.#client!, address.ip)
    this.#views.set(address, view)
    return view
  }

  addUser(user: TokenUser, permission?: Permission): void {
    this.#users.set(user, permission)
  }

  removeUser(user: TokenUser): void {
    this.#users.delete(user)
    this.usedAtMs = systemClock.nowMs()
  }

  /**
   * Checks that the token has `permission`. A permission that the gateway does not know of may have
   * been granted recently, so it sends the cluster a small request that needs the same permission. The
   * cluster decides, and records a refusal as an audit event.
   *
   * @throws QuorumliteError PERMISSION_DENIED, and the other errors of that request
   */
  authorize(exchange: Exchange, permission: Permission): Promise<void> | undefined {
    if (!this.#has(permission)) return this.#ask(exchange, permission)
    this.addUser(exchange, permission)
    return undefined
  }

  /**
   * Revokes all requests and streams of the token, which frees what they hold. Called with an error
   * for which `endsClient` is true.
   */
  end(cause: QuorumliteError): void {
    if (this.endedBy) return
    this.endedBy = cause
    for (const user of this.#users.keys()) user.revoke(cause)
    this.#onEnd(cause)
  }

  async close(drainMs: number): Promise<void> {
    this.#isClosed = true
    this.#retry?.cancel()
    try {
      await this.#entering
      await this.#client?.close({ drainMs })
    } finally {
      this.#results.close()
    }
  }

  #has({ role, database }: Permission): boolean {
    const rankOf = (name: string): number => ACCESS_ROLES.indexOf(this.#grants.get(name)!)
    return Math.max(rankOf(database), rankOf(ALL_DATABASES)) >= ACCESS_ROLES.indexOf(role)
  }

  async #ask(exchange: Exchange, permission: Permission): Promise<void> {
    if (permission.database !== ALL_DATABASES) {
      await this.#readPermissions(exchange.signal)
      // The nodes have to see the SQL of an audited principal, and then refuse it themselves.
      if (this.#isAudited) return this.addUser(exchange, permission)
    }
    const client = this.clientFor(exchange.address)
    const options = { signal: exchange.signal }
    if (permission.role === 'admin') await clusterOf(client).access.principals(options)
    else if (permission.database === ALL_DATABASES)
      await client.metrics((await anyStatus(client, exchange.signal)).nodeId, options)
    else if (permission.role === 'read')
      await client.database(permission.database).query('select 1', [], options)
    else await (await client.database(permission.database).begin(options)).rollback()
    if (!this.#has(permission)) this.#grants.set(permission.database, permission.role)
    this.#grantsIndex = Math.max(this.#grantsIndex, client.position?.index ?? 0)
    this.addUser(exchange, permission)
  }

  async #readPermissions(signal: AbortSignal): Promise<void> {
    const status = await anyStatus(this.#client!, signal)
    if (status.appliedIndex < this.#grantsIndex) return
    this.#grantsIndex = status.appliedIndex
    // A node names the principal in each full status that a token has asked for.
    const caller = status.caller!
    this.principal = caller.name
    this.#isAudited = caller.audit === true
    // The nodes decide which writes a principal may make.
    this.#grants = new Map(
      rolesOf(caller).map(({ database, role }) => [
        database,
        role === 'write-data' ? 'write' : role,
      ]),
    )
    for (const grant of caller.tableGrants ?? [])
      if (!this.#has(grant)) this.#grants.set(grant.database, grant.role)
    this.#budget.assign(this.#results, caller.name, RESULTS)
  }

  /**
   * Reads the token's permissions again. Called whenever a connection to a node closes, because a node
   * closes the connections of a token when it revokes any of its permissions.
   */
  #verify(): void {
    this.#lastIp = ''
    this.#needsVerification = true
    if (this.verification || this.#isClosed || !this.#client) return
    this.verification = this.#verifyNow().then((isAnswered) => {
      this.verification = undefined
      this.#retry?.cancel()
      if (this.#isClosed || this.endedBy) return
      if (isAnswered && this.#needsVerification) this.#verify()
      // Requests continue until the retry, since the nodes check them anyway.
      else if (!isAnswered)
        this.#retry = systemClock.setTimer(VERIFICATION_MS, () => this.#verify())
    })
  }

  /** Resolves with whether a node has answered. */
  async #verifyNow(): Promise<boolean> {
    this.#needsVerification = false
    try {
      await this.#readPermissions(AbortSignal.timeout(VERIFICATION_MS))
    } catch (error) {
      if (endsClient(error)) this.end(error as QuorumliteError)
      return false
    }
    for (const [user, permission] of this.#users)
      if (permission && !this.#has(permission)) user.revoke(this.#lost(permission))
    return true
  }

  #lost({ role, database }: Permission): QuorumliteError {
    const scope = database === ALL_DATABASES ? 'all databases' : `database '${database}'`
    const message = `principal '${this.principal}' no longer has the '${role}' role on ${scope}`
    return new QuorumliteError('PERMISSION_DENIED', message)
  }

  #createMeter(): ResultMeter {
    const { principalBytesMax, scheduler } = this.#budget
    return {
      hold: (bytes, totalBytes) => {
        if (totalBytes <= SMALL_RESULT_BYTES) return this.#results.add(bytes * ROW_COPIES, 0)
        if (this.#results.tryHold(bytes * ROW_COPIES)) return
        // The threshold is below the principal's full share, because the request holds some memory
        // too.
        if (totalBytes * ROW_COPIES > principalBytesMax * 0.9) {
          const message = `the result requires more than ${principalBytesMax} bytes of memory (limit memoryBytesMax)`
          throw new ResultRefusal('RESULT_TOO_LARGE', message)
        }
        const { message, hint } = tooLittleMemory()
        throw new ResultRefusal('TOO_MANY_REQUESTS', message, { hint, retryable: false })
      },
      release: (bytes) => this.#results.release(bytes * ROW_COPIES),
      awaitQuantum: () =>
        scheduler.isDue(this.#results) ? scheduler.nextQuantum(this.#results) : undefined,
    }
  }
}
