import { createContext } from 'preact'
import { useContext } from 'preact/hooks'
import type { Gateway } from './api/gateway.ts'
import type { AccessRole, Me } from './api/types.ts'
import type { StagedEdits } from './sql/staged-edits.ts'

/** What lasts from signing in to signing out. */
export interface Session {
  readonly gateway: Gateway
  readonly me: Me
  /** By database and table, so that a visit to another page loses no edit. */
  readonly edits: Map<string, StagedEdits>
}

export const SessionContext = createContext<Session | undefined>(undefined)

export function useSession(): Session {
  return useContext(SessionContext)!
}

export const ALL_DATABASES = '*'
export const ROLES: readonly AccessRole[] = ['read', 'write', 'admin']

/** Only decides what is offered: the nodes check every request. */
export function hasRole({ grants }: Me, role: AccessRole, database = ALL_DATABASES): boolean {
  return grants.some(
    (grant) =>
      (grant.database === ALL_DATABASES || grant.database === database) &&
      ROLES.indexOf(grant.role) >= ROLES.indexOf(role),
  )
}
