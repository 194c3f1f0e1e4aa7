// Finds the clusters that were started from older copies of their disks, and fences them. They have
// lost acknowledged writes, and may serve databases that have left them or were dropped.

import type { Deadline } from '@quorumlite/client/internal'
import { type HistoryMark, isServing, QuorumliteError } from '@quorumlite/wire'
import { type Copy, type EnrolledListing, type Listing, loadOf } from '../clusters/cluster-link.ts'
import type { Clusters } from '../clusters/clusters.ts'
import type { DirectoryRow } from '../clusters/directory.ts'
import { Drops } from '../clusters/drops.ts'
import { fence, hasPassed, listWithTermTime, markOf } from '../clusters/history-marks.ts'

/**
 * How often a cluster's mark is updated when its only changes are commits. Other changes update it
 * immediately.
 */
const MARK_MS = 2_000
/** The status names this many missing databases. */
export const MISSING_MAX = 100

interface Held {
  readonly listing: Listing
  readonly copy: Copy
}

export class HistoryWatch {
  readonly #clusters: Clusters
  /** The state of each cluster at the last mark that was stored of it, by holder and cluster. */
  readonly #marked = new Map<string, { changes: string; commits: number; atMs: number }>()

  constructor(clusters: Clusters) {
    this.#clusters = clusters
  }

  /**
   * Compares each cluster with the marks that the others have of it. The first is the home.
   *
   * @throws QuorumliteError WRONG_CLUSTER after it has fenced one
   */
  async checkMarks(listings: readonly Listing[], deadline: Deadline): Promise<void> {
    const marks = listings.flatMap(({ fleet }) => fleet?.observations?.marks ?? [])
    for (const listing of listings.filter(({ isConfirmed }) => isConfirmed)) {
      const isBehind = (it: Listing): boolean =>
        marks.some((mark) => isOf(it, mark) && !hasPassed(it, mark))
      if (!isBehind(listing)) continue
      // Another controller may have stored a mark after this cluster had answered.
      const later = await listWithTermTime(listing.link, deadline)
      if (isBehind(later))
        await this.#fence(later, 'its log is missing entries that it previously had', deadline)
    }
  }

  /**
   * Checks that each name is served once, and by its latest copy. Marks do not cover the last seconds before a cluster has
   * stopped, nor clusters that were set back together.
   *
   * @throws QuorumliteError WRONG_CLUSTER after it has fenced a cluster
   */
  async checkCopies(listings: readonly Listing[], deadline: Deadline): Promise<void> {
    const seen = new Map<string, Held>()
    const drops = new Drops(listings)
    /** By the identity of a database, the last generation that a move has ended. */
    const left = new Map<string, number>()
    for (const { placement: it } of listings.flatMap(({ copies }) => copies))
      if (it.state === 'released' && it.peer)
        left.set(it.identity, Math.max(it.generation, left.get(it.identity) ?? 0))
    for (const listing of listings) {
      for (const copy of listing.copies.filter(isServing)) {
        const { identity, generation } = copy.placement
        if (drops.covers(copy.placement) || generation <= (left.get(identity) ?? -1)) {
          const later = await listWithTermTime(listing.link, deadline)
          const reason = `it is serving database '${copy.name}', which was moved away or dropped`
          if (await stillServes({ listing, copy }, deadline))
            await this.#fence(later, reason, deadline)
        }
        const duplicate = seen.get(copy.name)
        seen.set(copy.name, { listing, copy })
        if (!duplicate) continue
        const [stale, current] = [duplicate, { listing, copy }].toSorted(byAge) as [Held, Held]
        // The clusters answer at different times, so a database that moves can be in two answers. A
        // copy that has stopped serving never serves again, so a second answer of each settles it.
        const later = await listWithTermTime(stale.listing.link, deadline)
        if (!(await stillServes(current, deadline)) || !(await stillServes(stale, deadline)))
          continue
        const reason = `it is serving an older copy of database '${copy.name}' than ${current.listing.link.name}`
        await this.#fence(later, reason, deadline)
      }
    }
  }

  /**
   * Fences the cluster in which a database is missing, if its source still has the copy that it has
   * released to it. That copy serves again after the cluster was replaced.
   *
   * @throws QuorumliteError WRONG_CLUSTER after it has fenced the cluster
   */
  async checkArrival(
    missing: DirectoryRow,
    owner: Listing,
    copies: readonly Copy[],
    deadline: Deadline,
  ): Promise<void> {
    const isSource = ({ placement: it }: Copy): boolean =>
      it.state === 'released' &&
      !it.superseded &&
      it.peer === missing.cluster &&
      it.identity === missing.identity &&
      it.generation + 1 === missing.generation
    if (!copies.some(isSource)) return
    // A newer released copy in any cluster shows that the row is outdated: a restored home has
    // rebuilt it from the source of an earlier move. Replacing the cluster would not reactivate
    // that source, so the cluster would be fenced again after every replacement.
    const wasPassedOn = ({ placement: it }: Copy): boolean =>
      it.state === 'released' &&
      it.identity === missing.identity &&
      it.generation >= missing.generation
    if (copies.some(wasPassedOn)) return
    const reason = `it is missing database '${missing.name}', which was just moved there`
    await this.#fence(await listWithTermTime(owner.link, deadline), reason, deadline)
  }

  /** Stores a mark of the home in each other cluster, and marks of those and `missing` in the home. */
  async store(
    [home, ...others]: readonly [EnrolledListing, ...EnrolledListing[]],
    missing: readonly string[] | undefined,
    deadline: Deadline,
  ): Promise<void> {
    await this.#storeIn(home, others, missing?.slice(0, MISSING_MAX), deadline)
    for (const other of others) await this.#storeIn(other, [home], undefined, deadline)
  }

  async #storeIn(
    { link, fleet }: EnrolledListing,
    subjects: readonly EnrolledListing[],
    missing: readonly string[] | undefined,
    deadline: Deadline,
  ): Promise<void> {
    const nowMs = this.#clusters.clock.nowMs()
    const before = fleet.observations?.missing ?? []
    // Storing a mark does not affect these states, so an idle fleet writes nothing.
    const states = subjects.map((subject) => ({
      subject,
      key: `${link.name} ${subject.link.name}`,
      changes: describeChanges(subject),
      commits: loadOf(subject).commits ?? 0,
      atMs: nowMs,
    }))
    const isDue = states.some(({ key, changes, commits }) => {
      const last = this.#marked.get(key)
      return last?.changes !== changes || (last.commits !== commits && nowMs >= last.atMs + MARK_MS)
    })
    if (!isDue && String(missing ?? before) === String(before)) return
    const value = {
      marks: states.map(({ subject }) => markOf(subject)),
      missing: missing ?? before,
    }
    await link.change({ kind: 'observe', value }, deadline)
    for (const { key, subject: _subject, ...state } of states) this.#marked.set(key, state)
  }

  async #fence(listing: Listing, reason: string, deadline: Deadline): Promise<never> {
    const { name } = listing.link
    const isFenced = await fence(this.#clusters, listing, deadline)
    const message = `cluster ${name} is running on outdated disks: ${reason}. The cluster ${isFenced ? 'is fenced' : 'could not be fenced yet'}`
    const hint = `Restart the cluster from its most recent disks, or accept the data loss with 'quorumlite fleet replace ${name}'.`
    throw new QuorumliteError(isFenced ? 'WRONG_CLUSTER' : 'UNAVAILABLE', message, { hint })
  }
}

/** A text that changes with everything that a cluster stores, except for its commits and marks. */
function describeChanges(listing: EnrolledListing): string {
  const { timeline, termStarts, fleet } = listing
  const { accessDigest, databases } = loadOf(listing)
  return [timeline, termStarts.at(-1)?.index, fleet.changedIndex, accessDigest, databases].join()
}

function isOf(listing: Listing, mark: HistoryMark): boolean {
  const { cluster, timeline, admission } = markOf(listing)
  return mark.cluster === cluster && mark.timeline === timeline && mark.admission === admission
}

/** Orders two copies of one database by their moves, and two databases by their last placement. */
function byAge({ copy: { placement: a } }: Held, { copy: { placement: b } }: Held): number {
  const moves = a.identity === b.identity ? a.generation - b.generation : 0
  return moves || a.changedAtMs - b.changedAtMs
}

async function stillServes({ listing, copy }: Held, deadline: Deadline): Promise<boolean> {
  const { copies, isConfirmed } = await listing.link.list({ name: copy.name }, deadline)
  return isConfirmed && copies.some((it) => it.id === copy.id && isServing(it))
}
