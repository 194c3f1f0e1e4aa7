// Principals and tokens, as parts of requests, log entries and the replicated state.

import { malformed } from '../errors.ts'
import {
  ACCESS_ROLES,
  type AccessChange,
  type AccessChanges,
  type AccessList,
  type Grant,
  type PrincipalState,
  type TokenDescription,
  type TokenState,
} from './messages.ts'
import {
  type Maybe,
  readBytes,
  readList,
  readNumber,
  readOneOf,
  readText,
} from '../protobuf/fields.ts'
import type { pb } from '../protobuf/protobufjs-codec.ts'
import { MAC_BYTES } from '../codecs/handshake-codec.ts'

export function writeAccessChange({ kind, value }: AccessChange): object {
  return { [kind]: value }
}

export function readAccessChange(value: pb.AccessChange.$Properties): AccessChange {
  return readOneOf<pb.AccessChange.$Properties, AccessChanges>(
    value,
    value.change,
    CHANGES,
    'a change of access',
  )
}

export function readAccessList(list: pb.AccessList.$Properties): AccessList {
  return {
    principals: readList(list.principals, readPrincipalState),
    tokens: readList(list.tokens, readTokenDescription),
  }
}

export function readPrincipalState(principal: pb.PrincipalState.$Properties): PrincipalState {
  return {
    id: readNumber(principal.id),
    name: readText(principal.name),
    grants: readList(principal.grants, readGrant),
  }
}

export function readTokenState(token: pb.TokenState.$Properties): TokenState {
  return {
    ...readTokenDescription(token),
    storedKey: readKey(token.storedKey),
    serverKey: readKey(token.serverKey),
  }
}

const CHANGES: {
  readonly [Kind in keyof AccessChanges]: (
    value: NonNullable<pb.AccessChange.$Properties[Kind]>,
  ) => AccessChanges[Kind]
} = {
  grant: (value) => ({ principal: readText(value.principal), ...readGrant(value) }),
  revokeGrant: (value) => ({
    principal: readText(value.principal),
    database: readText(value.database),
  }),
  removePrincipal: (value) => ({ principal: readText(value.principal) }),
  createToken: readTokenState,
  claimToken: (value) => ({ id: readText(value.id), peer: readText(value.peer) }),
  revokeToken: (value) => ({ id: readText(value.id) }),
}

function readGrant(grant: pb.Grant.$Properties): Grant {
  const role = ACCESS_ROLES.find((each) => each === grant.role)
  if (!role) throw malformed('a grant has an unknown role')
  return { database: readText(grant.database), role }
}

function readTokenDescription(token: pb.TokenState.$Properties): TokenDescription {
  return {
    id: readText(token.id),
    principal: readText(token.principal),
    createdAtMs: readNumber(token.createdAtMs),
    expiresAtMs: readNumber(token.expiresAtMs),
    ...(token.claimedBy && { claimedBy: token.claimedBy }),
  }
}

/** Returns a copy: a view would keep the whole entry or state in memory. */
function readKey(value: Maybe<Uint8Array>): Uint8Array {
  const key = readBytes(value)
  if (key.length !== MAC_BYTES) throw malformed(`a verifier has a key of ${key.length} bytes`)
  return new Uint8Array(key)
}
