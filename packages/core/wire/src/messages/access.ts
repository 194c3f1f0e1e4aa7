// Principals, their roles, and their tokens.

import type * as pb from '../../generated/messages.js'

export type {
  TableAccess,
  TokenDescription,
  TokenState,
  TokenUse,
} from '../../generated/messages.js'

/** The roles that a principal can have on a database. Each role includes the preceding roles. */
export const ACCESS_ROLES = ['read', 'write-data', 'write', 'admin'] as const
export type AccessRole = (typeof ACCESS_ROLES)[number]

export function includesRole(granted: AccessRole | undefined, role: AccessRole): boolean {
  return granted !== undefined && ACCESS_ROLES.indexOf(granted) >= ACCESS_ROLES.indexOf(role)
}

/**
 * Whether revocations can limit a role. A principal that changes the schema can copy any column, and
 * one with a role on all databases sees the statements of others.
 */
export function acceptsRevocations({ database, role }: Grant): boolean {
  return database !== ALL_DATABASES && !includesRole(role, 'write')
}

/**
 * The database name by which a grant covers all databases, including future ones. No database can
 * have this name.
 */
export const ALL_DATABASES = '*'

/** The principal of join tokens. It has no grants, and no other principal can have this name. */
export const JOIN_PRINCIPAL = '(join)'

export interface Grant extends pb.Grant {
  readonly role: AccessRole
}

/** The roles that a principal can have on a table. */
export const TABLE_ROLES = ['read', 'write'] as const

export const GRANT_SCOPES = ['columns', 'table', 'allTables'] as const

export interface TableGrant extends pb.TableGrant {
  readonly role: (typeof TABLE_ROLES)[number]
  readonly scope?: (typeof GRANT_SCOPES)[number] | undefined
}

export interface Revocation extends pb.Revocation {
  readonly role: TableGrant['role']
}

export function coversFutureColumns({ scope }: Pick<TableGrant, 'scope'>): boolean {
  return scope === 'table' || scope === 'allTables'
}

/** The forms of a `TableGrant`'s `id`, `mask` and `nonce`. They become part of SQL text. */
export const GRANT_ID: RegExp = /^[0-9a-f]{12}$/
export const GRANT_MASK: RegExp = /^[0-9a-f]{1,32}$/
export const GRANT_NONCE: RegExp = /^[0-9a-f]{16}$/
/** The form of a `FeedKey`'s `key`, which also becomes part of SQL text. */
export const FEED_KEY: RegExp = /^[0-9a-f]{32}$/

export interface PrincipalState extends pb.PrincipalState {
  readonly grants: readonly Grant[]
  readonly tableGrants?: readonly TableGrant[] | undefined
  readonly limitedGrants?: readonly Grant[] | undefined
  readonly revocations?: readonly Revocation[] | undefined
}

/** Returns all roles that a principal has on databases. */
export function rolesOf({ grants, limitedGrants = [] }: PrincipalState): Grant[] {
  return [...grants, ...limitedGrants]
}

export type AccessChange = pb.OneOf<AccessChanges>

export interface AccessChanges extends pb.AccessChangeAlternatives {
  readonly grant: pb.GrantRole & Grant
  readonly grantTable: pb.TableAccess & Pick<TableGrant, 'role' | 'scope'>
}

export interface AccessDelta extends pb.AccessDelta {
  readonly principals: readonly PrincipalState[]
}

/** Returns the number of principals, grants, revocations and tokens that a delta has or removes. */
export function countRecords({ names, principals, tokenIds }: AccessDelta): number {
  const lists = principals.flatMap((it) => [rolesOf(it), it.tableGrants, it.revocations])
  return lists.reduce((sum, list) => sum + (list?.length ?? 0), names.length + tokenIds.length)
}

export interface AccessList extends pb.AccessList {
  readonly principals: readonly PrincipalState[]
}
