// Principals and tokens as an archive stores them: all of them in each catalog, and their changes in
// the segments.

import {
  ACCESS_RECORDS_MAX,
  ACCESS_ROLES,
  type AccessDelta,
  ALL_DATABASES,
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
  type TokenState,
} from '@quorumlite/wire'
import * as v from 'valibot'
import { COUNT, type Fields, integer, list, NAME, type Schema, text } from './field-schemas.ts'
import { TIME_MS_MAX } from './object-names.ts'

type Keys = 'storedKey' | 'serverKey'

/** A token with its keys in hexadecimal. */
export type StoredToken = Omit<TokenState, Keys> & Record<Keys, string>

export interface StoredAccessDelta extends Omit<AccessDelta, 'tokens'> {
  readonly tokens: readonly StoredToken[]
}

export function toStoredToken(token: TokenState): StoredToken {
  return {
    ...token,
    storedKey: Buffer.from(token.storedKey).toString('hex'),
    serverKey: Buffer.from(token.serverKey).toString('hex'),
  }
}

export function fromStoredToken(token: StoredToken): TokenState {
  return {
    ...token,
    storedKey: Buffer.from(token.storedKey, 'hex'),
    serverKey: Buffer.from(token.serverKey, 'hex'),
  }
}

const VERIFIER = text(/^[\da-f]{64}$/)

const ROLES = list(
  v.object({
    database: v.union([NAME, v.literal(ALL_DATABASES)]),
    role: v.picklist(ACCESS_ROLES),
  } satisfies Fields<Grant>),
  ACCESS_RECORDS_MAX,
)

const TABLE_RULE_FIELDS = {
  database: NAME,
  role: v.picklist(TABLE_ROLES),
  id: text(GRANT_ID),
  mask: text(GRANT_MASK),
} satisfies Fields<Revocation>

export const PRINCIPAL: Schema<PrincipalState> = v.object({
  id: COUNT,
  name: NAME,
  grants: ROLES,
  limitedGrants: v.optional(ROLES),
  feedKeys: v.optional(
    list(
      v.object({ database: v.union([NAME, v.literal(ALL_DATABASES)]), key: text(FEED_KEY) }),
      ACCESS_RECORDS_MAX,
    ),
  ),
  revocations: v.optional(list(v.object(TABLE_RULE_FIELDS), ACCESS_RECORDS_MAX)),
  tableGrants: v.optional(
    list(
      v.object({
        ...TABLE_RULE_FIELDS,
        nonce: text(GRANT_NONCE),
        scope: v.optional(v.picklist(GRANT_SCOPES)),
      } satisfies Fields<TableGrant>),
      ACCESS_RECORDS_MAX,
    ),
  ),
  audit: v.optional(v.boolean()),
} satisfies Fields<PrincipalState>)

export const TOKEN: Schema<StoredToken> = v.object({
  id: text(/^[\w-]{1,64}$/),
  principal: NAME,
  createdAtMs: integer(0, TIME_MS_MAX),
  expiresAtMs: COUNT,
  storedKey: VERIFIER,
  serverKey: VERIFIER,
  claimedBy: v.optional(text(/^\w{0,128}$/)),
} satisfies Fields<StoredToken>)

export const ACCESS_DELTA: Schema<StoredAccessDelta> = v.object({
  names: list(NAME, ACCESS_RECORDS_MAX),
  principals: list(PRINCIPAL, ACCESS_RECORDS_MAX),
  tokenIds: list(text(/^[\w-]{1,64}$/), 2 * ACCESS_RECORDS_MAX),
  tokens: list(TOKEN, ACCESS_RECORDS_MAX),
} satisfies Fields<StoredAccessDelta>)
