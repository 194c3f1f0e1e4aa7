import type { Deadline } from '@quorumlite/client/internal'
import { settleRow } from '../changes/create-database.ts'
import { type Copy, type Listing, within, STATUS_REQUEST } from '../clusters/cluster-link.ts'
import type { Clusters } from '../clusters/clusters.ts'
import { Directory } from '../clusters/directory.ts'

/**
 * A hidden copy that has done its job is kept for this long. Reads that have begun on a released
 * one finish meanwhile, and lists of databases do not miss one that moves.
 */
const KEEP_MS = 60_000

/** Records finished moves in the directory, and drops the hidden copies that nobody needs any more. */
export class Leftovers {
  readonly #clusters: Clusters
  /** Since when each copy is known to be unneeded, by its cluster, id and revision. */
  readonly #sinceMs = new Map<string, Map<string, number>>()

  constructor(clusters: Clusters) {
    this.#clusters = clusters
  }

  /** `listings` has the unsettled copies of all confirmed clusters that have answered. */
  async clean(own: Listing, listings: readonly Listing[], deadline: Deadline): Promise<void> {
    const { clock } = this.#clusters
    const { link, copies } = own
    const before = this.#sinceMs.get(link.name)
    const sinceMs = new Map<string, number>()
    for (const copy of copies) {
      const { state, revision, peer } = copy.placement
      const key = `${copy.id}/${revision}`
      const isUnneeded =
        state === 'released'
          ? this.#hasArrived(copy, listings)
          : state === 'created' || state === 'failed'
      if (!isUnneeded) continue
      if (state === 'released' && !before?.has(key)) await this.#recordMove(copy, deadline)
      sinceMs.set(key, before?.get(key) ?? clock.nowMs())
      const ageMs = clock.nowMs() - sinceMs.get(key)!
      if (ageMs < KEEP_MS) continue
      const target = listings.find((it) => it.link.name === peer)
      if (state === 'released' && target && !(await hasArchived(target, ageMs, deadline))) continue
      if (state === 'released' && (await this.#isMissing(copy, deadline))) continue
      await link.discard(copy, deadline)
    }
    this.#sinceMs.set(link.name, sinceMs)
  }

  /** Whether the target of a released copy no longer waits for the answer of its source. */
  #hasArrived({ placement }: Copy, listings: readonly Listing[]): boolean {
    const { peer, identity, generation } = placement
    if (!peer || this.#clusters.describe(peer)?.state === 'drained') return true
    const isWaiting = ({ placement: it }: Copy): boolean =>
      it.identity === identity && it.generation === generation + 1 && it.state === 'sealed'
    return listings.find(({ link }) => link.name === peer)?.copies.some(isWaiting) === false
  }

  /** Whether the database of a released copy is in no cluster, although it was not dropped. */
  async #isMissing({ name, placement }: Copy, deadline: Deadline): Promise<boolean> {
    const clusters = this.#clusters
    const { row } = await new Directory(await clusters.home(deadline), deadline).find(name)
    return (
      row?.identity === placement.identity &&
      (await settleRow(clusters, row, deadline)) === 'missing'
    )
  }

  async #recordMove({ name, placement }: Copy, deadline: Deadline): Promise<void> {
    const { identity, peer: cluster, generation } = placement
    if (!cluster) return
    const directory = new Directory(await this.#clusters.home(deadline), deadline)
    await directory.advance({ name, identity, cluster, generation: generation + 1 })
  }
}

/** Whether the archive of a cluster, if it has one, has all commits that are older than `ageMs`. */
async function hasArchived({ link }: Listing, ageMs: number, deadline: Deadline): Promise<boolean> {
  const { archive, archiveCheck } = await within(deadline, (options) =>
    link.client.requestLeader(STATUS_REQUEST, 'status', options),
  )
  if (!archive) return !archiveCheck
  // Half of the age allows for a first sight of the copy shortly before its activation.
  return archive.state === 'following' && archive.lagMs < ageMs / 2
}
