import { createContext } from 'preact'
import { useContext, useMemo } from 'preact/hooks'
import type { Gateway } from './api/gateway.ts'
import { SqlClient } from './api/sql-client.ts'
import type { AccessRole, Me } from './api/types.ts'
import type { UserWork } from './user-work.ts'

/** The state that lasts from signing in to signing out. */
export interface Session {
  readonly gateway: Gateway
  readonly me: Me
  /** In a fleet: the cluster that the pages Cluster and Activity show. */
  readonly cluster: string | undefined
  readonly chooseCluster: (name: string) => void
  readonly work: UserWork
}

export const SessionContext = createContext<Session | undefined>(undefined)

export function useSession(): Session {
  return useContext(SessionContext)!
}

/** Returns a client for a database, which is replaced when the user's role on it changes. */
export function useSqlClient(database: string): SqlClient {
  const { gateway, me } = useSession()
  const isRestricted = !hasRole(me, 'read', database)
  const mayChangeSchema = hasRole(me, 'write', database)
  return useMemo(
    () => new SqlClient(gateway, database, { isRestricted, mayChangeSchema }),
    [database, isRestricted, mayChangeSchema],
  )
}

/** How often the user's own roles are loaded again. */
export const GRANTS_EVERY_MS = 10_000

export const ALL_DATABASES = '*'
export const ROLES: readonly AccessRole[] = ['read', 'write-data', 'write', 'admin']

/**
 * Whether the user has at least `role` for a database. This only decides which controls are
 * offered, because the nodes check every request.
 */
export function hasRole({ grants }: Me, role: AccessRole, database = ALL_DATABASES): boolean {
  return grants.some(
    (grant) =>
      (grant.database === ALL_DATABASES || grant.database === database) &&
      ROLES.indexOf(grant.role) >= ROLES.indexOf(role),
  )
}

/** As `hasRole`, but a role on some tables of the database is enough. */
export function hasAccess(me: Me, role: AccessRole, database: string): boolean {
  return hasRole({ ...me, grants: [...me.grants, ...me.tableRoles] }, role, database)
}
