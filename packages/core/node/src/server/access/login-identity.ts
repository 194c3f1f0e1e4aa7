import { isIP } from 'node:net'
import {
  ALL_DATABASES,
  type AccessRole,
  type Attachment,
  DIRECTORY_DATABASE,
  includesRole,
  JOIN_PRINCIPAL,
} from '@quorumlite/wire'
import { newPrincipal, type Principal } from '../../replica/state-machine/access-table.ts'

/** Who is at the other end of a stream. `LoginRegistry` keeps it up to date. */
export interface Login {
  /** The peer id that the connection has proven. */
  readonly peer: string
  /** The network address of the client. See `Channel.remoteAddress`. */
  readonly address: string
  /**
   * The id of the token that the client has proven. Undefined if it has proven the cluster secret.
   */
  readonly tokenId?: string
  readonly principal: Principal
  /**
   * True if the client has used a token and its stream is closed, by a revocation or otherwise.
   * Later revocations do not reach this login, so its waiting writes must not run. The driver sends
   * them again, and they are then authorized again.
   */
  readonly hasEnded: boolean
  /**
   * Set if the client is an HTTP gateway: the address of the HTTP client that last used this
   * stream, and when it did. See `forwardedAddress`.
   */
  forwarded?: { address: string; atMs: number } | undefined
  /**
   * Calls `stop` if the token or one of its permissions ends before `until` resolves, also after the
   * stream has closed. Absent for the cluster secret.
   */
  whenRevoked?(stop: () => void, until: Promise<void>): void
}

/** The length of the longest form of an IPv6 address. */
const IP_CHARS_MAX = 45

/**
 * Returns the address to record for a request that a gateway may have forwarded. Any client can
 * claim to be a gateway, so the address that it names is only added to the address of its own
 * connection: `203.0.113.7 via gateway 10.0.0.5:40112`.
 */
export function forwardedAddress(address: string, forwardedFor: string | undefined): string {
  const isValid = forwardedFor && forwardedFor.length <= IP_CHARS_MAX && isIP(forwardedFor) !== 0
  return isValid ? `${forwardedFor} via gateway ${address}` : address
}

/** Stands for all holders of the cluster secret. No other principal can have this id or name. */
export const SECRET_HOLDER: Principal = {
  ...newPrincipal(0, '(secret)'),
  grants: new Map([[ALL_DATABASES, 'admin']]),
}

/** Stands for the holders of join tokens, which open no client stream. */
export const JOINING_NODE: Principal = newPrincipal(-1, JOIN_PRINCIPAL)

/**
 * Whether the principal has at least this role for all of a database, or with `ALL_DATABASES` for all
 * of them.
 */
export function hasRole(principal: Principal, role: AccessRole, database: string): boolean {
  return holdsRole(principal, role, database) && !principal.revocations.has(database)
}

/** As `hasRole`, but revocations may limit the role. */
export function holdsRole({ grants }: Principal, role: AccessRole, database: string): boolean {
  // A wrong row in the directory of a fleet could give one name to two databases.
  if (database === DIRECTORY_DATABASE) return includesRole(grants.get(ALL_DATABASES), 'admin')
  return includesRole(grants.get(ALL_DATABASES), role) || includesRole(grants.get(database), role)
}

/** Whether the principal has the role `admin` for every database that a request can name. */
export function isAdminOf(
  principal: Principal,
  database: string,
  attach?: readonly Attachment[],
): boolean {
  if (!hasRole(principal, 'admin', database)) return false
  return !attach || attach.every((it) => hasRole(principal, 'admin', it.database))
}

/**
 * Whether the principal has this role for a database, or for any of its tables. Only requests whose
 * SQL gets a restriction may rely on it: see restrict-statements.ts.
 */
export function hasAccess(principal: Principal, role: AccessRole, database: string): boolean {
  if (holdsRole(principal, role === 'write' ? 'write-data' : role, database)) return true
  const grants = database === DIRECTORY_DATABASE ? undefined : principal.tableGrants.get(database)
  return grants?.some((grant) => includesRole(grant.role, role)) ?? false
}
