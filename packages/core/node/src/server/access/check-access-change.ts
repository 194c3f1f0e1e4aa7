import { tokenIdOf } from '@quorumlite/transport'
import {
  ALL_DATABASES,
  checkDatabaseName,
  checkPrincipalName,
  QuorumliteError,
  type AccessChange,
  looksLikeKey,
  newAccessFeature,
  requireClusterVersion,
  REVOCATIONS_VERSION,
  TABLE_GRANTS_VERSION,
} from '@quorumlite/wire'
import { isExpired, isJoinToken } from '../../replica/state-machine/access-table.ts'
import type { TokenClock } from './token-clock.ts'

/** The latest time that a `Date` can hold. */
const TIME_MS_MAX = 8.64e15

/**
 * Validates a change of principals, grants or tokens, and returns it in the form in which it enters
 * the log.
 *
 * @throws QuorumliteError INVALID_ARGUMENT, UPGRADE_REQUIRED
 */
export function checkedAccessChange(
  change: AccessChange,
  clock: TokenClock,
  cluster: { readonly clusterVersion: number },
): AccessChange {
  const { kind, value } = change
  if (kind === 'grantTable' || kind === 'revokeTable') {
    requireClusterVersion(cluster, TABLE_GRANTS_VERSION, 'table grants')
    checkDatabaseName(value.database)
  }
  const feature = newAccessFeature(change)
  if (feature) requireClusterVersion(cluster, REVOCATIONS_VERSION, `'${feature}' grants`)
  if (kind === 'setAudit')
    requireClusterVersion(cluster, TABLE_GRANTS_VERSION, 'statement auditing')
  if (kind === 'revokeToken') {
    if (/^[0-9a-f]{16}$/.test(value.id)) return change
    throw invalid('invalid token ID: expected 16 hex digits')
  }
  if (kind === 'claimToken')
    throw invalid('a join token can only be claimed by a node that authenticates with it')
  if (kind !== 'createToken' || !isJoinToken(value)) checkPrincipalName(value.principal)
  else if (value.expiresAtMs === 0) throw invalid('a join token must have an expiration time')
  if (looksLikeKey(value.principal))
    throw invalid('invalid principal name: the value looks like a token or secret')
  if ('database' in value && value.database !== ALL_DATABASES) checkDatabaseName(value.database)
  if (kind !== 'createToken') return change
  if (value.claimedBy) throw invalid('a new token must not be marked as claimed')
  if (value.expiresAtMs > TIME_MS_MAX) throw invalid("the token's expiration time is out of range")
  if (isExpired(value, clock.wallMs()))
    throw invalid("the token's expiration time is in the past, according to the leader's clock")
  return { kind, value: { ...value, id: tokenIdOf(value), createdAtMs: clock.creationMs() } }
}

function invalid(message: string): QuorumliteError {
  return new QuorumliteError('INVALID_ARGUMENT', message)
}
