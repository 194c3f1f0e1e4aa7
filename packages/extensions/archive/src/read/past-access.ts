import { isServing, type PrincipalState } from '@quorumlite/wire'
import type { ArchivedCluster } from '../api/results.ts'
import { fromStoredToken } from '../objects/stored-access.ts'
import type { PastState } from './past-state.ts'

type PastAccess = Pick<ArchivedCluster, 'principals' | 'tokens' | 'permissionsAsOf'>

/** Returns the principals and tokens of a state: those of its catalog, with the changes since. */
export function accessAt({ catalog, events }: PastState): PastAccess {
  const principals = new Map(catalog.principals.map((it) => [it.name, it]))
  const tokens = new Map(catalog.tokens.map((it) => [it.id, it]))
  let isExact = true
  for (const event of events) {
    // A drop revokes the grants for its name, so that they do not apply to a later database.
    if (event.kind === 'dropped' && isServing(event.database))
      for (const [name, it] of principals) principals.set(name, without(it, event.database.name))
    if (event.kind !== 'settings' || event.database) continue
    isExact &&= event.access !== undefined
    if (!event.access) continue
    const { access } = event
    replace(principals, access.names, new Map(access.principals.map((it) => [it.name, it])))
    replace(tokens, access.tokenIds, new Map(access.tokens.map((it) => [it.id, it])))
  }
  return {
    principals: [...principals.values()],
    tokens: [...tokens.values()].map(fromStoredToken),
    ...(!isExact && { permissionsAsOf: { index: catalog.index, timeMs: catalog.timeMs } }),
  }
}

/** Items that stay keep their order. */
function replace<T>(items: Map<string, T>, keys: readonly string[], next: Map<string, T>): void {
  for (const key of keys) if (!next.has(key)) items.delete(key)
  for (const [key, item] of next) items.set(key, item)
}

function without(principal: PrincipalState, name: string): PrincipalState {
  const { grants, limitedGrants, tableGrants, revocations, feedKeys } = principal
  const isKept = ({ database }: { readonly database: string }): boolean => database !== name
  return {
    ...principal,
    grants: grants.filter(isKept),
    ...(limitedGrants && { limitedGrants: limitedGrants.filter(isKept) }),
    ...(tableGrants && { tableGrants: tableGrants.filter(isKept) }),
    ...(revocations && { revocations: revocations.filter(isKept) }),
    ...(feedKeys && { feedKeys: feedKeys.filter(isKept) }),
  }
}
