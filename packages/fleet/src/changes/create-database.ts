// Creates a database in three steps: a hidden copy in the chosen cluster, its row in the directory,
// whose primary key decides between rivals, and its activation. The controller removes what a
// caller that has stopped leaves behind.

import type { Deadline } from '@quorumlite/client/internal'
import { backoffMs, randomInteger } from '@quorumlite/runtime'
import { QuorumliteError, toHex } from '@quorumlite/wire'
import { type ClusterLink, type Copy, hasCode, ignoring, within } from '../clusters/cluster-link.ts'
import { type Clusters, notAFleet } from '../clusters/clusters.ts'
import { Directory, type DirectoryRow } from '../clusters/directory.ts'
import { fillOf } from '../clusters/fill.ts'
import type { Router } from '../routing/router.ts'
import { refreshGrantees } from './copy-access.ts'
import { awaitCopy } from './move-database.ts'

export interface Creation {
  readonly name: string
  /** The database to copy. Without it, the new one is empty. */
  readonly source?: string | undefined
  /** The cluster to which the database is pinned. Without it, one is chosen. */
  readonly cluster?: string | undefined
}

const BACKOFF = { firstMs: 10, maxMs: 500 }
/** A cluster that does not answer in this time gets no new database. */
const CHOICE_MS = 1_000
const IDENTITY_BYTES = 12

/** Resolves with false if a database of this name exists. */
export async function createDatabase(
  clusters: Clusters,
  router: Router,
  creation: Creation,
  deadline: Deadline,
): Promise<boolean> {
  for (let failures = 1; ; failures++) {
    try {
      return await attempt(clusters, router, creation, deadline)
    } catch (error) {
      if (!hasCode(error, 'PLACEMENT_CHANGED', 'DATABASE_MOVED', 'FLEET_REQUIRED', 'UNAVAILABLE'))
        throw error
      const pause = deadline.sleep(backoffMs(failures, BACKOFF, clusters.random))
      await pause.catch(() => deadline.throwIfEnded(error))
    }
  }
}

async function attempt(
  clusters: Clusters,
  router: Router,
  creation: Creation,
  deadline: Deadline,
): Promise<boolean> {
  const { name } = creation
  const { link: home, fleet } = await clusters.list(clusters.homeName, 'none', deadline)
  if (!fleet) return createWithoutFleet(home, creation, deadline)
  const directory = new Directory(home, deadline)
  const before = await directory.find(name)
  if (before.row && (await settleRow(clusters, before.row, deadline))) return false
  const link = creation.cluster
    ? await acceptingCluster(clusters, creation.cluster, deadline)
    : await chooseCluster(clusters, deadline)
  const copy = await createHidden(clusters, router, link, creation, deadline)
  const row = { name, identity: copy.placement.identity, cluster: link.name, generation: 0 }
  // A home that was recovered since the first answer may have lost the row of a rival.
  if ((await directory.claim(row)) !== before.timeline) {
    await link.discard(copy, deadline)
    throw new QuorumliteError('PLACEMENT_CHANGED', `another call is creating database '${name}'`)
  }
  try {
    if (await settleRow(clusters, row, deadline)) return true
  } catch (error) {
    // While the home is the only cluster, its own clients create databases without a row.
    if (!hasCode(error, 'DATABASE_EXISTS')) throw error
    await link.discard(copy, deadline)
    await directory.replace([{ from: row }])
    return false
  }
  throw new QuorumliteError('PLACEMENT_CHANGED', `the new database '${name}' was discarded`)
}

/**
 * Brings a row of the directory and its cluster into agreement: it finishes a creation, follows a
 * move, or deletes the row and the grants of a dropped database. Resolves with whether it exists.
 */
export async function settleRow(
  clusters: Clusters,
  row: DirectoryRow,
  deadline: Deadline,
): Promise<boolean> {
  const { name, identity, cluster } = row
  const home = await clusters.home(deadline)
  const directory = new Directory(home, deadline)
  const isDrained = clusters.describe(cluster)?.state === 'drained'
  const listing = isDrained ? undefined : await clusters.list(cluster, { name }, deadline)
  if (listing && !listing.isConfirmed)
    throw new QuorumliteError('UNAVAILABLE', `cluster ${cluster} is not confirmed yet`)
  const find = (...states: string[]): Copy | undefined =>
    listing?.copies.findLast(
      ({ placement: it }) =>
        it.identity === identity && states.includes(it.state) && !it.superseded,
    )
  if (find('active', 'frozen', 'sealed')) return true
  const [created, released] = [find('created'), find('released')]
  if (created) {
    const { link, load } = listing!
    await refreshGrantees(clusters, link, load?.grantees, deadline)
    const activating = link.place(created, { state: 'active', reason: undefined }, deadline)
    if (await activating.catch(ignoring('PLACEMENT_CHANGED'))) return true
    return settleRow(clusters, row, deadline)
  }
  if (released) {
    const { peer, generation } = released.placement
    await directory.advance({ ...row, cluster: peer!, generation: generation + 1 })
  }
  // The row may have changed since the caller has read it, and may then have a live database.
  const { row: now } = await directory.find(name)
  if (now?.identity !== identity) return false
  if (now.cluster !== cluster || now.generation !== row.generation)
    return settleRow(clusters, now, deadline)
  if (released) return true
  // The grants go first, so that the next database of this name cannot inherit them.
  await home.change({ kind: 'forgetGrants', value: { database: name } }, deadline)
  await directory.replace([{ from: row }])
  return false
}

/** The home is an ordinary cluster until all its nodes are upgraded, and one has founded the fleet. */
async function createWithoutFleet(
  { client, name: home }: ClusterLink,
  { name, source, cluster = home }: Creation,
  deadline: Deadline,
): Promise<boolean> {
  if (cluster !== home) throw notAFleet()
  const creating = within(deadline, (options) =>
    source === undefined
      ? client.createDatabase(name, options)
      : client.copyDatabase(source, name, options),
  )
  return (await creating.then(() => true, ignoring('DATABASE_EXISTS'))) ?? false
}

async function createHidden(
  clusters: Clusters,
  router: Router,
  link: ClusterLink,
  { name, source, cluster }: Creation,
  deadline: Deadline,
): Promise<Copy> {
  const identity = toHex(clusters.random.bytes(IDENTITY_BYTES))
  const placement = { state: 'created', identity, generation: 0, pinned: cluster !== undefined }
  if (source === undefined) return link.create({ name }, placement, deadline)
  const original = await router.findCopy(source, deadline)
  if (original.link === link) return link.create({ name, source }, placement, deadline)
  const request = { name, pagesExpected: original.copy.pageCount }
  const copying = { ...placement, state: 'copying', copyOf: source, peer: original.link.name }
  const copy = await link.create(request, copying, deadline)
  return awaitCopy(clusters, link, copy, deadline, () => deadline.renew())
}

/** @throws QuorumliteError INVALID_ARGUMENT unless the fleet has this cluster, and it is serving */
export async function acceptingCluster(
  clusters: Clusters,
  name: string,
  deadline: Deadline,
): Promise<ClusterLink> {
  await clusters.refresh(deadline)
  if (clusters.describe(name)?.timeline === '')
    throw new QuorumliteError('UNAVAILABLE', `cluster ${name} has not joined the fleet yet`)
  const state = clusters.describe(name)?.state
  if (state === 'draining' || state === 'drained') {
    throw new QuorumliteError('INVALID_ARGUMENT', `cluster ${name} is ${state}`, {
      hint: `Choose another one, or let it accept databases again: 'quorumlite fleet undrain ${name}'.`,
    })
  }
  // The request also replaces a client from before a restore of that cluster.
  const { link, isConfirmed } = await clusters.list(name, 'none', deadline)
  if (isConfirmed) return link
  throw new QuorumliteError('UNAVAILABLE', `cluster ${name} is not confirmed yet`)
}

/** Returns the emptier of two random clusters, so that concurrent callers do not all choose one. */
async function chooseCluster(clusters: Clusters, deadline: Deadline): Promise<ClusterLink> {
  const left = clusters.members.filter((name) => clusters.describe(name)?.state === 'serving')
  const take = (): string[] => left.splice(randomInteger(clusters.random, 0, left.length - 1), 1)
  while (left.length > 0) {
    using limit = clusters.deadline(CHOICE_MS, deadline)
    const asked = [...take(), ...(left.length > 0 ? take() : [])].map((name) =>
      clusters.list(name, 'none', limit).catch(() => undefined),
    )
    const [best] = (await Promise.all(asked))
      .flatMap((it) => (it?.isConfirmed ? [{ link: it.link, fill: fillOf(it.load!).fill }] : []))
      .filter(({ fill }) => fill < 1 || left.length === 0)
      .toSorted((a, b) => a.fill - b.fill)
    if (best) return best.link
    deadline.throwIfEnded()
  }
  throw new QuorumliteError('UNAVAILABLE', 'no cluster of the fleet accepts a new database')
}
