// Validates and converts decoded principals and tokens, which occur in requests, log entries and
// the replicated state.

import type * as pb from '../../generated/messages.js'
import { malformed } from '../errors.ts'
import {
  ACCESS_ROLES,
  type AccessChange,
  type AccessDelta,
  type Grant,
  FEED_KEY,
  GRANT_ID,
  GRANT_MASK,
  GRANT_NONCE,
  GRANT_SCOPES,
  type PrincipalState,
  type Revocation,
  TABLE_ROLES,
  type TableGrant,
} from '../messages/access.ts'
import { MAC_BYTES } from './handshake-codec.ts'
import { readEnum, readOneOf } from './protobuf.ts'

export function readAccessChange(message: pb.AccessChange): AccessChange {
  const change = readOneOf(message.change, 'access change')
  if (change.kind === 'grant') {
    change.value.obsolete?.forEach(checkPart)
    return { ...change, value: readGrant(change.value) }
  }
  if (change.kind === 'createToken') return { ...change, value: readTokenState(change.value) }
  if (change.kind === 'grantTable' || change.kind === 'revokeTable')
    [...change.value.parts, ...(change.value.inherited ?? [])].forEach(checkPart)
  if (change.kind === 'grantTable') return { ...change, value: readTableRole(change.value) }
  return change
}

export function readPrincipalState({
  tableGrants,
  limitedGrants,
  revocations,
  ...principal
}: pb.PrincipalState): PrincipalState {
  tableGrants?.forEach(checkPart)
  if (principal.feedKeys?.some(({ key }) => !FEED_KEY.test(key)))
    throw malformed('invalid feed key')
  return {
    ...principal,
    grants: principal.grants.map(readGrant),
    ...(tableGrants && { tableGrants: tableGrants.map(readTableRole) }),
    ...(limitedGrants && { limitedGrants: limitedGrants.map(readGrant) }),
    ...(revocations && { revocations: revocations.map(readRevocation) }),
  }
}

export function readAccessDelta(delta: pb.AccessDelta): AccessDelta {
  const principals = delta.principals.map(readPrincipalState)
  return { ...delta, principals, tokens: delta.tokens.map(readTokenState) }
}

export function readTokenState(token: pb.TokenState): pb.TokenState {
  return { ...token, storedKey: readKey(token.storedKey), serverKey: readKey(token.serverKey) }
}

function readGrant<Message extends pb.Grant>(grant: Message): Message & Grant {
  return { ...grant, role: readEnum(ACCESS_ROLES, grant.role, 'grant role') }
}

function readTableRole<Message extends Pick<pb.TableGrant, 'role' | 'nonce' | 'scope'>>(
  message: Message,
): Message & Pick<TableGrant, 'role' | 'scope'> {
  if (!GRANT_NONCE.test(message.nonce)) throw malformed('invalid table grant')
  readEnum(TABLE_ROLES, message.role, 'table grant role')
  if (message.scope !== undefined) readEnum(GRANT_SCOPES, message.scope, 'table grant scope')
  return message as Message & Pick<TableGrant, 'role' | 'scope'>
}

function readRevocation(revocation: pb.Revocation): Revocation {
  checkPart(revocation)
  return { ...revocation, role: readEnum(TABLE_ROLES, revocation.role, 'revoked role') }
}

function checkPart({ id, mask }: pb.TableAccessPart): void {
  if (!GRANT_ID.test(id) || !GRANT_MASK.test(mask)) throw malformed('invalid table grant')
}

/**
 * Validates one key of a token's verifier. It returns a copy, because a view would keep the whole
 * log entry or state in memory.
 */
function readKey(key: Uint8Array): Uint8Array {
  if (key.length !== MAC_BYTES) throw malformed(`invalid token verifier key length ${key.length}`)
  return new Uint8Array(key)
}
