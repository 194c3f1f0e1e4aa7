// Admits the clusters that are new, or were recovered or restored. Each step is a compare-and-set
// that a later attempt can repeat, and the clusters serve only after the last one.

import type { Deadline } from '@quorumlite/client/internal'
import { isServing, PLACEMENT_STATES, QuorumliteError, stateOf } from '@quorumlite/wire'
import { copyDifferences } from '../changes/copy-access.ts'
import { type Copy, type Listing, within } from '../clusters/cluster-link.ts'
import type { Clusters } from '../clusters/clusters.ts'
import { rebuildDirectory } from './rebuild-directory.ts'
import { type PlacedCopy, type Resolution, resolveCopies } from './resolve-copies.ts'

/** A name has 64 characters, and that of a kept copy ends with up to 24 of its own. */
const KEPT_PREFIX_CHARS = 40

/** Makes a cluster that is no part of a fleet an unconfirmed one. It must have no data. */
export async function enrol(
  clusters: Clusters,
  { link }: Listing,
  deadline: Deadline,
): Promise<void> {
  const { copies } = await link.list('all', deadline)
  if (copies.some(({ sequence, pageCount }) => sequence > 0 || pageCount > 1)) {
    const message = `cluster ${link.name} cannot join the fleet, because it has data of its own`
    const hint =
      'Only the home can bring data. Export it, and start the nodes with empty directories.'
    throw new QuorumliteError('INVALID_ARGUMENT', message, { hint })
  }
  for (const { name } of copies) await within(deadline, (it) => link.client.dropDatabase(name, it))
  const value = { cluster: link.name, config: clusters.config!, beginsUnconfirmed: true }
  await link.change({ kind: 'configureFleet', value }, deadline)
}

/**
 * Compares the copies of all clusters, and confirms the unconfirmed ones.
 *
 * @param names the clusters to ask. All must answer, because any may have the latest copy.
 */
export async function confirmClusters(
  clusters: Clusters,
  names: readonly string[],
  deadline: Deadline,
): Promise<void> {
  const list = (): Promise<Listing[]> =>
    Promise.all(names.map((name) => clusters.list(name, 'all', deadline)))
  const before = await list()
  // The answers that decide are asked for after all unconfirmed clusters were seen as such.
  let listings = await list()
  while (await endUnfinished(listings, deadline)) listings = await list()
  const assertSame = (later: readonly Listing[]): void => {
    const describe = (all: readonly Listing[]): string =>
      all.map(({ timeline, isConfirmed, fleet }) => [timeline, isConfirmed, !fleet]).join()
    if (describe(later) === describe(before) && before.every(({ fleet }) => fleet)) return
    throw new QuorumliteError('PLACEMENT_CHANGED', 'another cluster was recovered meanwhile')
  }
  assertSame(listings)
  await resolveAll(listings, deadline)
  assertSame((await rebuildDirectory(clusters, list, deadline)).listings)
  const timelines = new Map(listings.map(({ link, timeline }) => [link.name, timeline]))
  await clusters.configure(
    (config) => ({
      clusters: config.clusters.map((it) => ({
        ...it,
        timeline: timelines.get(it.name) ?? it.timeline,
      })),
    }),
    deadline,
  )
  // From now on a revocation waits for these clusters, too. They get all earlier ones here.
  const home = listings[0]!.link
  for (const { link, timeline, isConfirmed } of listings.toReversed()) {
    const value = { cluster: link.name, config: clusters.config! }
    await link.change({ kind: 'configureFleet', value }, deadline)
    await copyDifferences(home, link, deadline)
    if (!isConfirmed)
      await link.change(
        { kind: 'configureFleet', value: { ...value, confirms: timeline } },
        deadline,
      )
  }
}

/**
 * Ends the creations and moves that depend on an unconfirmed cluster, so that none of them changes
 * an owner during the comparison. Resolves with whether it has found any.
 */
async function endUnfinished(listings: readonly Listing[], deadline: Deadline): Promise<boolean> {
  const unconfirmed = new Set(listings.filter((it) => !it.isConfirmed).map(({ link }) => link.name))
  const steps = listings.flatMap(({ link, copies, isConfirmed }) =>
    copies.flatMap((copy): Promise<unknown>[] => {
      const state = stateOf(copy)
      const conditions = { isUnconfirmed: !isConfirmed }
      const hasUnconfirmedPeer = unconfirmed.has(copy.placement.peer ?? '')
      if (state === 'frozen' && isConfirmed && hasUnconfirmedPeer)
        return [link.place(copy, { state: 'active', peer: undefined }, deadline)]
      const isCreation = state === 'created' || state === 'copying'
      const isEnded = isConfirmed
        ? (isCreation && !listings[0]!.isConfirmed) || (state === 'arriving' && hasUnconfirmedPeer)
        : isCreation || PLACEMENT_STATES[state].takesPages
      return isEnded ? [link.discard(copy, deadline, conditions)] : []
    }),
  )
  await Promise.all(steps)
  return steps.length > 0
}

async function resolveAll(listings: readonly Listing[], deadline: Deadline): Promise<void> {
  const unconfirmed = new Map<string, number>()
  const byName = new Map<string, PlacedCopy[]>()
  for (const { link, fleet, copies, isConfirmed } of listings) {
    if (!isConfirmed) unconfirmed.set(link.name, fleet!.unconfirmedIndex)
    for (const copy of copies)
      byName.set(copy.name, [...(byName.get(copy.name) ?? []), { cluster: link.name, copy }])
  }
  const dropped = new Set(listings.flatMap(({ fleet }) => fleet!.droppedArrivals))
  for (const copies of byName.values()) {
    const generation = 1 + Math.max(...copies.map(({ copy }) => copy.placement.generation))
    for (const step of resolveCopies(copies, unconfirmed, dropped)) {
      const listing = listings.find(({ link }) => link.name === step.cluster)!
      const isKept = byName.get(keptNameOf(step.copy))?.some(({ copy }) => isServing(copy))
      if (step.action !== 'keep' || !isKept) await take(step, listing, generation, deadline)
    }
  }
}

async function take(
  { action, copy }: Resolution,
  { link, fleet, isConfirmed }: Listing,
  generation: number,
  deadline: Deadline,
): Promise<unknown> {
  const conditions = { isUnconfirmed: !isConfirmed }
  const { name, placement } = copy
  switch (action) {
    case 'keep': {
      const request = { name: keptNameOf(copy), source: name, sourceRevision: placement.revision }
      const fields = { identity: `${placement.identity}-kept`, generation: 0 }
      const kept = await link.create(request, { ...fields, state: 'created' }, deadline)
      const reason = `after a restore, two databases had the name '${name}'`
      return link.place(kept, { state: 'active', reason }, deadline, conditions)
    }
    case 'retire': {
      const fields = { state: 'released', superseded: true, peer: undefined }
      return link.place(copy, { ...fields, fence: fleet!.unconfirmedIndex }, deadline, conditions)
    }
    case 'discard':
      return link.discard(copy, deadline, conditions)
    case 'activate': {
      const cleared = { peer: undefined, fence: undefined, progress: undefined }
      // The content may have gone back, so the stored cursors of its change feed must not continue.
      const fields = { ...cleared, state: 'active', generation, feedIdentity: undefined }
      const reason = 'it was the latest copy after a recovery or a restore'
      return link.place(copy, { ...fields, reason }, deadline, conditions)
    }
  }
}

/** The name under which a copy is kept that has lost its own to another database. */
function keptNameOf({ name, checksum }: Copy): string {
  return `${name.slice(0, KEPT_PREFIX_CHARS)}.conflict-${checksum.slice(0, 12)}`
}
