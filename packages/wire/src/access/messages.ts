// Principals, their roles, and their tokens.

import type { TokenVerifier } from '../messages/handshake-frame.ts'
import type { OneOf } from '../messages/one-of.ts'

/** Each role includes the ones before it. */
export const ACCESS_ROLES = ['read', 'write', 'admin'] as const
export type AccessRole = (typeof ACCESS_ROLES)[number]

/** In a grant: all databases, also future ones. No database can have this name. */
export const ALL_DATABASES = '*'

/** The principal of join tokens. It has no grants, and no other principal can have this name. */
export const JOIN_PRINCIPAL = '(join)'

export interface Grant {
  /** A name, or `*` for all databases. */
  readonly database: string
  readonly role: AccessRole
}

export interface PrincipalState {
  /** Index of the entry that created it. */
  readonly id: number
  readonly name: string
  readonly grants: readonly Grant[]
}

/** What clients may know of a token. */
export interface TokenDescription {
  readonly id: string
  readonly principal: string
  /** Milliseconds since 1970, by the clock of the leader. */
  readonly createdAtMs: number
  /** 0: never. */
  readonly expiresAtMs: number
  /** Of a join token: the peer id of the node that has redeemed it. */
  readonly claimedBy?: string
}

export interface TokenState extends TokenDescription, TokenVerifier {}

export type AccessChange = OneOf<AccessChanges>

export interface AccessChanges {
  /** Creates the principal if it does not exist, and replaces its role for the database. */
  readonly grant: Grant & { readonly principal: string }
  readonly revokeGrant: { readonly principal: string; readonly database: string }
  /** Also revokes its tokens. */
  readonly removePrincipal: { readonly principal: string }
  /** The leader sets `id` and `createdAtMs`, and ignores those of a request. */
  readonly createToken: TokenState
  readonly revokeToken: { readonly id: string }
  /** Binds a join token to a node, unless it is bound. Only in the log: clients cannot request it. */
  readonly claimToken: { readonly id: string; readonly peer: string }
}

export interface AccessList {
  readonly principals: readonly PrincipalState[]
  readonly tokens: readonly TokenDescription[]
}
