import type { Clock, Timer } from '@quorumlite/runtime'
import type { Channel } from '@quorumlite/transport'
import { QuorumliteError, type TokenState, type TokenUse } from '@quorumlite/wire'
import {
  isExpired,
  type AccessTable,
  type Principal,
} from '../../replica/state-machine/access-table.ts'
import {
  includesGrants,
  includesRevocations,
} from '../../replica/state-machine/table-grant-list.ts'
import { holdsRole, type Login } from './login-identity.ts'
import type { TokenUses } from './token-uses.ts'

/**
 * The expiry of a token is checked at least this often, because the wall clock may jump while a
 * timer runs.
 */
const EXPIRY_CHECK_MS = 10_000

/**
 * The open streams of token holders. A stream is closed when its token ends or its principal loses
 * a permission. That ends its transactions, queries, exports and writes, so a permission is checked
 * only when such work begins.
 */
export class LoginRegistry {
  readonly #clock: Clock
  readonly #uses: TokenUses
  /** The logins of open streams, and of closed streams whose requests are still running. */
  readonly #open = new Set<TokenLogin>()
  #revision: object | undefined

  constructor(clock: Clock, uses: TokenUses) {
    this.#clock = clock
    this.#uses = uses
  }

  /**
   * Creates the login for a stream whose token is verified. If the token was revoked or has expired
   * during the handshake, it closes the stream and returns undefined.
   */
  open(channel: Channel, tokenId: string, access: AccessTable): Login | undefined {
    const token = access.token(tokenId)
    const principal = token && access.principal(token.principal)
    if (!principal) {
      channel.abort(revoked())
      return undefined
    }
    const login = new TokenLogin(channel, token, principal, this.#clock)
    this.#open.add(login)
    void login.whenUnused().then(() => this.#open.delete(login))
    if (login.hasEnded) return undefined
    this.#uses.add(login, channel.closed)
    return login
  }

  /** When this node has last seen each token that still exists. */
  lastUses(access: AccessTable): TokenUse[] {
    return this.#uses.list(access)
  }

  /**
   * Updates all logins to the current permissions, and closes the streams that have lost one. It is
   * called before applied entries are published, so that a stream cannot read what was written
   * after its revocation.
   */
  refresh(access: AccessTable): void {
    if (access.revision === this.#revision) return
    this.#revision = access.revision
    for (const login of this.#open) login.refresh(access)
  }
}

class TokenLogin implements Login {
  readonly peer: string
  readonly address: string
  readonly tokenId: string
  principal: Principal
  hasEnded = false
  forwarded: Login['forwarded'] = undefined
  readonly #channel: Channel
  #expiry: Timer | undefined
  #work: { readonly stop: () => void; readonly until: Promise<void> } | undefined

  constructor(channel: Channel, token: TokenState, principal: Principal, clock: Clock) {
    this.peer = channel.remotePeer
    this.address = channel.remoteAddress
    this.tokenId = token.id
    this.principal = principal
    this.#channel = channel
    if (token.expiresAtMs > 0) this.#watchExpiry(token, clock)
    void channel.closed.then(() => (this.hasEnded = true))
  }

  whenRevoked(stop: () => void, until: Promise<void>): void {
    this.#work = { stop, until }
  }

  /** Resolves when the stream is closed, and its requests have ended. */
  async whenUnused(): Promise<void> {
    await this.#channel.closed
    await this.#work?.until
    this.#expiry?.cancel()
  }

  refresh(access: AccessTable): void {
    const current = access.token(this.tokenId) && access.principal(this.principal.name)
    if (current === this.principal) return
    const keepsPermissions =
      current?.id === this.principal.id &&
      [...this.principal.grants].every(([database, role]) => holdsRole(current, role, database)) &&
      [...current.revocations].every(([database, revocations]) =>
        includesRevocations(this.principal.revocations.get(database) ?? [], revocations),
      ) &&
      [...this.principal.tableGrants].every(([database, grants]) =>
        includesGrants(current.tableGrants.get(database) ?? [], grants),
      )
    if (keepsPermissions) this.principal = current
    else this.#revoke()
  }

  #watchExpiry(token: TokenState, clock: Clock): void {
    const wallMs = clock.wallMs()
    if (isExpired(token, wallMs)) return this.#revoke()
    const delayMs = Math.min(Math.ceil(token.expiresAtMs - wallMs), EXPIRY_CHECK_MS)
    this.#expiry = clock.setTimer(delayMs, () => this.#watchExpiry(token, clock))
  }

  #revoke(): void {
    this.hasEnded = true
    this.#channel.abort(revoked())
    this.#work?.stop()
  }
}

function revoked(): QuorumliteError {
  return new QuorumliteError('CLOSED', "the client's permissions have changed")
}
