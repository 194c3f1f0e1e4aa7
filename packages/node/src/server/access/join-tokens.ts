import type { Channel, SecretRing } from '@quorumlite/transport'
import { encodeJoinGrant, errorToFailure, QuorumliteError, type JoinGrant } from '@quorumlite/wire'
import type { Replica } from '../../replica/replica.ts'
import type { AuditLog } from './audit-log.ts'
import type { Login } from './login.ts'

const NO_SESSION = { session: 0, sequenceNumber: 0, lowWatermark: 0 }

/**
 * Answers a node that has proven a join token. It gets the cluster secrets only after the log has
 * bound the token to its key, so that under any leader one node at most gets them, and that node
 * again after a crash.
 */
export async function answerJoinToken(
  channel: Channel,
  { peer, address, tokenId, principal }: Login,
  { writes, state }: Replica,
  secrets: SecretRing,
  audit: AuditLog,
): Promise<void> {
  const claim = async (): Promise<JoinGrant> => {
    // The handshake also accepts a cluster secret.
    if (tokenId === undefined)
      throw new QuorumliteError('PERMISSION_DENIED', 'this stream needs a join token')
    const change = { kind: 'claimToken', value: { id: tokenId, peer } } as const
    await writes.proposeInternal({ kind: 'changeAccess', value: { change, request: NO_SESSION } })
    if (state.access.token(tokenId)?.claimedBy !== peer) {
      audit.recordLoginFailure(channel, {
        reason: 'used_token',
        tokenId,
        principal: principal.name,
      })
      throw new QuorumliteError('AUTHENTICATION_FAILED', 'the token was not accepted')
    }
    audit.record({
      principal: principal.name,
      tokenId,
      peer,
      address,
      action: 'redeemJoinToken',
      details: {},
      outcome: 'succeeded',
    })
    return { secrets: secrets.keys }
  }
  channel.onFrame(() => undefined)
  const grant = await claim().catch((cause: unknown) => ({ failure: errorToFailure(cause) }))
  channel.send(encodeJoinGrant(grant))
  await channel.close()
}
