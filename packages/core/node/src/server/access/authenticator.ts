import {
  HANDSHAKE_TIMEOUT_MS,
  type Channel,
  type FindToken,
  JOIN_PROTOCOL,
} from '@quorumlite/transport'
import {
  type CommittedHistory,
  MAC_BYTES,
  QuorumliteError,
  type TokenState,
  type TokenVerifier,
} from '@quorumlite/wire'
import { committedHistory } from '../../replica/raft/committed-history.ts'
import type { PeerNetwork } from '../../replica/raft/peer-network.ts'
import { LINEARIZABLE } from '../../replica/reads/read-consistency.ts'
import type { Replica } from '../../replica/replica.ts'
import { isExpired, isJoinToken } from '../../replica/state-machine/access-table.ts'
import type { Quota } from '../quotas/quota.ts'
import type { AuditLog, LoginFailure } from './audit-log.ts'
import { SECRET_HOLDER, type Login, JOINING_NODE } from './login-identity.ts'
import type { LoginRegistry } from './login-registry.ts'

/**
 * A proof for an unknown token is checked against this verifier, so that its refusal takes as long
 * as that of a wrong proof.
 */
const DECOY: TokenVerifier = {
  storedKey: new Uint8Array(MAC_BYTES),
  serverKey: new Uint8Array(MAC_BYTES),
}

/**
 * Runs the handshake of the streams that accept tokens. Client and relay streams accept the tokens
 * of clients, and join streams accept join tokens.
 */
export class Authenticator {
  readonly #replica: Replica
  readonly #network: PeerNetwork
  readonly #logins: LoginRegistry
  readonly #audit: AuditLog
  readonly #connections: Quota

  constructor(
    replica: Replica,
    network: PeerNetwork,
    logins: LoginRegistry,
    audit: AuditLog,
    connections: Quota,
  ) {
    this.#replica = replica
    this.#network = network
    this.#logins = logins
    this.#audit = audit
    this.#connections = connections
  }

  /** Authenticates a stream. Resolves with undefined if it was refused and closed. */
  async admit(channel: Channel): Promise<Login | undefined> {
    let failure: LoginFailure = { reason: 'wrong_secret' }
    let forwardedFor: string | undefined
    const findToken: FindToken = async (id, isProven, claimed) => {
      forwardedFor = claimed
      // A spare cannot verify tokens, because it does not learn of revocations.
      if (this.#replica.membership.spare.isActive) throw cannotVerify()
      let result = this.#verify(channel, id, isProven)
      // The token may be newer than the state of this node, so the node catches up and checks
      // again. It does so for every kind of refusal, so that a client cannot tell them apart by
      // their timing.
      if ('reason' in result) {
        await this.#catchUp()
        result = this.#verify(channel, id, isProven)
      }
      if ('reason' in result) {
        failure = result
        return undefined
      }
      this.#count(channel, result)
      return result
    }
    try {
      const { tokenId } = await this.#network.admit(channel, findToken, () => this.#singleNodeLog())
      const login = this.#logIn(channel, tokenId)
      if (login && forwardedFor)
        login.forwarded = { address: forwardedFor, atMs: this.#replica.clock.wallMs() }
      return login
    } catch (error) {
      const isRefused = (error as QuorumliteError).code === 'AUTHENTICATION_FAILED'
      this.#audit.recordLoginFailure(
        channel,
        isRefused ? failure : { reason: 'incomplete' },
        forwardedFor,
      )
      return undefined
    }
  }

  /** The only member commits every entry in its log, even if it has just restarted. */
  #singleNodeLog(): CommittedHistory | undefined {
    const { raft, state, members } = this.#replica
    return members.all().length === 1 ? committedHistory(state, raft, raft.lastIndex) : undefined
  }

  #logIn(channel: Channel, tokenId: string | undefined): Login | undefined {
    const { remotePeer: peer, remoteAddress: address } = channel
    if (tokenId === undefined) return { peer, address, principal: SECRET_HOLDER, hasEnded: false }
    if (channel.protocol === JOIN_PROTOCOL)
      return { peer, address, tokenId, principal: JOINING_NODE, hasEnded: false }
    return this.#logins.open(channel, tokenId, this.#replica.state.access)
  }

  /**
   * Counts the stream against its principal's quota of connections until it closes. This happens
   * within the handshake, so that the client receives the error.
   *
   * @throws QuorumliteError TOO_MANY_REQUESTS
   */
  #count(channel: Channel, token: TokenState): void {
    const { id } = isJoinToken(token)
      ? JOINING_NODE
      : this.#replica.state.access.principal(token.principal)!
    this.#connections.acquire({ principal: id })
    void channel.closed.then(() => this.#connections.release({ principal: id }))
  }

  #verify(
    { protocol, remotePeer }: Channel,
    id: string,
    isProven: (verifier: TokenVerifier) => boolean,
  ): TokenState | LoginFailure {
    const { state, clock } = this.#replica
    const token = state.access.token(id)
    const isValid = isProven(token ?? DECOY)
    if (!token || isJoinToken(token) !== (protocol === JOIN_PROTOCOL))
      return { reason: 'unknown_token', tokenId: id }
    if (!isValid) return { reason: 'wrong_proof', tokenId: id }
    if (token.claimedBy && token.claimedBy !== remotePeer)
      return { reason: 'used_token', tokenId: id, principal: token.principal }
    if (!isExpired(token, clock.wallMs())) return token
    return { reason: 'expired_token', tokenId: id, principal: token.principal }
  }

  /** Resolves when this node has applied all acknowledged changes. */
  #catchUp(): Promise<void> {
    return new Promise((resolve, reject) => {
      const fail = (): void => reject(cannotVerify())
      this.#replica.reads.wait(LINEARIZABLE, HANDSHAKE_TIMEOUT_MS, resolve, fail)
      this.#replica.wake()
    })
  }
}

/** This error goes to clients that are not authenticated, so it gives no details. */
function cannotVerify(): QuorumliteError {
  return new QuorumliteError('UNAVAILABLE', 'the node is temporarily unable to verify the token')
}
