// The home has the principals and tokens of the fleet, and every other cluster a copy. A change is
// made at the home, and then the whole principal is copied. That needs no log of changes, and the
// same step brings a new, restored or returning cluster up to date.

import type { Deadline } from '@quorumlite/client/internal'
import { retry } from '@quorumlite/runtime'
import {
  type AccessChange,
  type ClientResponseBodies,
  includesRole,
  JOIN_PRINCIPAL,
  newAccessFeature,
  QuorumliteError,
  requireClusterVersion,
  REVOCATIONS_VERSION,
  rolesOf,
  TABLE_GRANTS_VERSION,
  toHex,
} from '@quorumlite/wire'
import { type ClusterLink, hasCode } from '../clusters/cluster-link.ts'
import type { Clusters } from '../clusters/clusters.ts'

const BATCH_PRINCIPALS = 200
const RETRY_MS = 20
/** How long a grant waits for an unresponsive cluster before leaving it to be updated later. */
const GRANT_TIMEOUT_MS = 2_000

/** Copies the current state of these principals from the home cluster to another cluster. */
async function copyPrincipals(
  home: ClusterLink,
  target: ClusterLink,
  all: readonly string[],
  deadline: Deadline,
): Promise<void> {
  const copy = async (names: string[]): Promise<void> => {
    const { position, principals, tokens, mark } = await exportAccess(home, names, deadline)
    const source = { timeline: toHex(position.timelineId), revision: position.index }
    const value = { ...source, names, principals, tokens, mark }
    await target.change({ kind: 'putPrincipals', value }, deadline)
  }
  for (let at = 0; at < all.length && target !== home; at += BATCH_PRINCIPALS) {
    await retry(() => copy(all.slice(at, at + BATCH_PRINCIPALS)), {
      sleeper: deadline,
      backoff: RETRY_MS,
      isFirstImmediate: true,
      // The cluster has got a later state of the home first, so the principals are read again.
      retryIf: (error) => hasCode(error, 'PLACEMENT_CHANGED'),
    })
  }
}

/** Copies every principal that differs between the home cluster and the target. */
export async function copyDifferences(
  home: ClusterLink,
  target: ClusterLink,
  deadline: Deadline,
): Promise<void> {
  const digestsOf = async (link: ClusterLink): Promise<Map<string, string>> => {
    const { names, digests } = await exportAccess(link, [], deadline)
    return new Map(names.map((name, i) => [name, digests[i]!]))
  }
  const [wanted, present] = await Promise.all([digestsOf(home), digestsOf(target)])
  const names = [...new Set([...wanted.keys(), ...present.keys()])]
  const differing = names.filter((name) => wanted.get(name) !== present.get(name))
  await copyPrincipals(home, target, differing, deadline)
}

/** Makes sure that a cluster has no outdated grant for a database that it is about to get. */
export async function refreshGrantees(
  clusters: Clusters,
  target: ClusterLink,
  grantees: readonly string[] = [],
  deadline: Deadline,
): Promise<void> {
  if (grantees.length > 0)
    await copyPrincipals(await clusters.home(deadline), target, grantees, deadline)
}

/**
 * Changes a permission in all clusters.
 *
 * @throws QuorumliteError PARTIALLY_APPLIED if it takes a permission away, and a cluster lacks it
 */
export async function changeAccess(
  clusters: Clusters,
  change: AccessChange,
  deadline: Deadline,
): Promise<void> {
  const home = await clusters.home(deadline)
  const version = await versionNeededFor(home, change, deadline)
  if (version) await requireUpgraded(clusters, version, deadline)
  const { principal, takesAway } = await describeChange(home, change, deadline)
  // A revocation that is repeated after PARTIALLY_APPLIED finds nothing to revoke at the home. It
  // must not report that before all clusters have lost the permission.
  const refusal = await home.change({ kind: 'changeFleetAccess', value: change }, deadline).then(
    () => undefined,
    (error: unknown) => {
      if (takesAway && hasCode(error, 'NOT_FOUND')) return error
      throw error
    },
  )
  // The clusters are read after the change. One that joins later gets it from the controller.
  await home.list('none', deadline)
  const lacking: string[] = []
  let cause: unknown
  const copyTo = async (name: string): Promise<void> => {
    using limit = clusters.deadline(takesAway ? Infinity : GRANT_TIMEOUT_MS, deadline)
    try {
      const { link } = await clusters.list(name, 'none', limit)
      if (refusal || !principal) await copyDifferences(home, link, limit)
      else await copyPrincipals(home, link, [principal], limit)
    } catch (error) {
      lacking.push(name)
      cause ??= error
    }
  }
  // A join token belongs to one cluster.
  if (principal !== JOIN_PRINCIPAL) await Promise.all(clusters.members.slice(1).map(copyTo))
  if (takesAway && lacking.length > 0) {
    const message = `the revoked permission is still in effect on ${lacking.toSorted().join(', ')}: ${(cause as Error).message}`
    throw new QuorumliteError('PARTIALLY_APPLIED', message, {
      cause,
      hint: 'The change was saved, and will reach the listed clusters as soon as they and the home cluster are running. Until then, those clusters enforce the old permissions. To check, run the revocation again: success or NOT_FOUND means that every cluster has applied it.',
    })
  }
  if (refusal) throw refusal
}

/** A home that stores revocations also stores its table grants in the form that came with them. */
async function versionNeededFor(
  home: ClusterLink,
  change: AccessChange,
  deadline: Deadline,
): Promise<number | undefined> {
  if (newAccessFeature(change)) return REVOCATIONS_VERSION
  if (change.kind === 'setAudit') return TABLE_GRANTS_VERSION
  if (change.kind !== 'grantTable') return undefined
  const { clusterVersion } = await home.list('none', deadline)
  return clusterVersion >= REVOCATIONS_VERSION ? REVOCATIONS_VERSION : TABLE_GRANTS_VERSION
}

/**
 * Checks that the clusters can store a change. One that does not answer is skipped: if it is older,
 * it ignores the change, and so grants nothing.
 */
async function requireUpgraded(
  clusters: Clusters,
  version: number,
  deadline: Deadline,
): Promise<void> {
  const check = async (name: string): Promise<void> => {
    using limit = clusters.deadline(GRANT_TIMEOUT_MS, deadline)
    const listing = await clusters.list(name, 'none', limit).catch(() => undefined)
    if (listing) requireClusterVersion(listing, version, `this permission in cluster ${name}`)
  }
  await Promise.all(clusters.members.map(check))
}

async function describeChange(
  home: ClusterLink,
  { kind, value }: AccessChange,
  deadline: Deadline,
): Promise<{ principal: string | undefined; takesAway: boolean }> {
  if (kind === 'revokeToken' || kind === 'claimToken') {
    const { tokens } = await home.client.ask({ kind: 'listAccess', value: {} }, 'access', deadline)
    return { principal: tokens.find(({ id }) => id === value.id)?.principal, takesAway: true }
  }
  const { principal } = value
  if (kind !== 'grant' && kind !== 'grantTable')
    return { principal, takesAway: kind !== 'createToken' }
  const [state] = (await exportAccess(home, [principal], deadline)).principals
  if (kind === 'grantTable') {
    const ids = new Set(value.parts.map(({ id }) => id))
    const writes = state?.tableGrants?.some((it) => it.role === 'write' && ids.has(it.id))
    return { principal, takesAway: value.role === 'read' && Boolean(writes) }
  }
  const before = state && rolesOf(state).find(({ database }) => database === value.database)
  const isLower = includesRole(before?.role, value.role)
  return { principal, takesAway: isLower && value.role !== 'admin' }
}

function exportAccess(
  { client }: ClusterLink,
  names: readonly string[],
  deadline: Deadline,
): Promise<ClientResponseBodies['accessExport']> {
  return client.ask({ kind: 'exportAccess', value: { names } }, 'accessExport', deadline)
}
