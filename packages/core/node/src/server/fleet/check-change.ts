import {
  checkDatabaseName,
  checkPrincipalName,
  coversFutureColumns,
  DIRECTORY_DATABASE,
  encodeFleetChange,
  ENTRY_BYTES_MAX,
  type FleetChange,
  MESSAGE_OVERHEAD_BYTES_MAX,
  type PrincipalState,
  REVOCATIONS_VERSION,
  TABLE_GRANTS_VERSION,
} from '@quorumlite/wire'
import { checkedAccessChange } from '../access/check-access-change.ts'
import type { TokenClock } from '../access/token-clock.ts'
import { checkedSizeLimit, invalid } from '../request-validation.ts'

/**
 * Validates a change of the fleet, and returns it in the form in which it enters the log.
 *
 * @throws QuorumliteError INVALID_ARGUMENT
 */
export function checkedFleetChange(
  change: FleetChange,
  clock: TokenClock,
  cluster: { readonly clusterVersion: number },
): FleetChange {
  const { kind, value } = change
  if (kind === 'changeFleetAccess')
    return { kind, value: checkedAccessChange(value, clock, cluster) }
  if (kind === 'createCopy' || kind === 'changePlacement') {
    checkDatabaseName(value.name)
    if (value.name === DIRECTORY_DATABASE)
      throw invalid("the fleet's directory database must remain in the home cluster")
  }
  if (kind === 'changePlacement') checkedSizeLimit({ database: '', pagesMax: value.pagesMax ?? 0 })
  if (kind === 'putPrincipals') for (const { name } of value.principals) checkPrincipalName(name)
  if (encodeFleetChange(change).length > FLEET_CHANGE_BYTES_MAX)
    throw invalid(`a fleet change must not exceed ${FLEET_CHANGE_BYTES_MAX} bytes`)
  if (kind !== 'putPrincipals') return change
  const principals = value.principals.map((it) => storableAt(cluster.clusterVersion, it))
  return { kind, value: { ...value, principals } }
}

/**
 * Leaves out the permissions that older members would ignore. A refusal would also hold back
 * revocations.
 */
function storableAt(clusterVersion: number, principal: PrincipalState): PrincipalState {
  if (clusterVersion >= REVOCATIONS_VERSION) return principal
  const { id, name, grants, tableGrants = [], audit } = principal
  if (clusterVersion < TABLE_GRANTS_VERSION) return { id, name, grants }
  const listed = tableGrants.flatMap(({ scope, ...it }) =>
    coversFutureColumns({ scope }) ? [] : it,
  )
  return { id, name, grants, tableGrants: listed, audit }
}

/** A change has to fit into a log entry. */
const FLEET_CHANGE_BYTES_MAX = ENTRY_BYTES_MAX - MESSAGE_OVERHEAD_BYTES_MAX
