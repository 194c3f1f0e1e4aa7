import type { Deadline } from '@quorumlite/client/internal'
import { type FleetCluster, isServing, PAGE_BYTES, QuorumliteError } from '@quorumlite/wire'
import { copyDifferences } from '../changes/copy-access.ts'
import { settleRow } from '../changes/create-database.ts'
import { beginMove, isUnderway } from '../changes/move-database.ts'
import { type ClusterLink, type Listing, within } from '../clusters/cluster-link.ts'
import type { Clusters, Seed } from '../clusters/clusters.ts'
import { Directory } from '../clusters/directory.ts'
import { confirmClusters, enrol } from './confirm-clusters.ts'
import { Leftovers } from './leftovers.ts'
import type { PlannedMove } from './plan-moves.ts'
import { rebuildDirectory, recordArrivals } from './rebuild-directory.ts'
import { surveyPlan } from './survey-plan.ts'

export interface ControllerOptions {
  readonly clusters: Clusters
  /** The clusters that this process's options name. The first is the home, where it runs. */
  readonly seeds: readonly Seed[]
  readonly scope: Deadline
  readonly onProblem: (error: unknown) => void
}

const [PASS_MS, BUSY_PASS_MS] = [1_000, 200]
/** The interval for comparing the directory with all databases, and for planning. */
const FULL_PASS_MS = 30_000
/** A full pass reads every name, so a large fleet waits this much longer for each database. */
const FULL_PASS_MS_PER_DATABASE = 0.3
const ANSWER_MS = 3_000
const STEP_MS = 15_000
/** The time limit of the steps that read or change all databases. */
const LONG_STEP_MS = 300_000
/** The other clusters register this often, so a home that has forgotten them learns of them. */
export const REGISTER_MS = 5_000
/** The number of moves from one cluster that begin together. */
const BATCH_MOVES = 16

/**
 * Runs on the leader of the home. In each pass it asks all clusters for their state, and takes the
 * steps that are due. It stores nothing of its own, so its successor simply does the same.
 */
export class Controller {
  readonly #options: ControllerOptions
  readonly #clusters: Clusters
  readonly #leftovers: Leftovers
  readonly #startedAtMs: number
  #planned: readonly PlannedMove[] = []
  #fullPassAtMs = 0
  #savedRevision = 0

  constructor(options: ControllerOptions) {
    this.#options = options
    this.#clusters = options.clusters
    this.#leftovers = new Leftovers(options.clusters)
    this.#startedAtMs = options.clusters.clock.nowMs()
  }

  async run(): Promise<never> {
    for (;;) {
      await this.#step((deadline) => this.#pass(deadline))
      await this.#options.scope.sleep(this.#planned.length > 0 ? BUSY_PASS_MS : PASS_MS)
    }
  }

  /** Takes one step. Its failure is reported, and does not keep the other steps from being taken. */
  async #step(work: (deadline: Deadline) => Promise<unknown>, timeoutMs = STEP_MS): Promise<void> {
    const { scope, onProblem } = this.#options
    using deadline = this.#clusters.deadline(timeoutMs, scope)
    await work(deadline).catch((error: unknown) => scope.reason ?? onProblem(error))
  }

  async #pass(deadline: Deadline): Promise<void> {
    const clusters = this.#clusters
    const home = await clusters.list(clusters.homeName, 'unsettled', deadline)
    if (!home.fleet?.config.clusters.length) return this.#found(home, deadline)
    const names = this.#namesToAsk(home)
    const others = await Promise.all(names.slice(1).map((name) => this.#tryList(name, 'unsettled')))
    const answers = [home, ...others.filter((it) => it !== undefined)]
    // This also gives a restored home the newest configuration that another cluster has reported.
    const { addresses } = this.#options.seeds[0]!
    await clusters.configure(({ clusters: [own, ...rest] }) => {
      const isSame = String(own!.addresses) === String(addresses)
      return isSame ? undefined : { clusters: [{ ...own!, addresses }, ...rest] }
    }, deadline)
    const config = clusters.config!
    if (config.revision !== this.#savedRevision) {
      await new Directory(home.link, deadline).saveConfig(config)
      this.#savedRevision = config.revision
      this.#fullPassAtMs = 0
    }
    for (const listing of answers.slice(1))
      await this.#step((it) => this.#update(home, listing, it))
    const isKnown = ({ link, timeline, isConfirmed }: Listing): boolean =>
      isConfirmed && clusters.describe(link.name)?.timeline === timeline
    if (answers.some((it) => it.fleet && !isKnown(it)))
      await this.#step((it) => this.#confirm(home, answers, it), LONG_STEP_MS)
    if (!home.isConfirmed) return
    const confirmed = answers.filter(isKnown)
    for (const listing of confirmed)
      await this.#step((it) => this.#leftovers.clean(listing, confirmed, it))
    if (clusters.clock.nowMs() >= this.#fullPassAtMs)
      await this.#step((it) => this.#fullPass(it), LONG_STEP_MS)
    else await this.#beginPlanned(confirmed)
  }

  /** A home that may have forgotten clusters also asks those that only its options name. */
  #namesToAsk(home: Listing): string[] {
    const clusters = this.#clusters
    const known = clusters.config!.clusters.filter(({ state }) => state !== 'drained')
    const seeds = home.isConfirmed ? [] : this.#options.seeds
    return [...known, ...seeds.filter(({ name }) => !clusters.describe(name))].map(
      ({ name }) => name,
    )
  }

  async #tryList(name: string, selection: 'all' | 'unsettled'): Promise<Listing | undefined> {
    using deadline = this.#clusters.deadline(ANSWER_MS, this.#options.scope)
    // `fleet status` reports a cluster that does not answer, and so do its own nodes.
    return await this.#clusters.list(name, selection, deadline).catch(() => undefined)
  }

  /** Makes the cluster the home of a fleet, or gives a restored home its configuration again. */
  async #found({ link, fleet, timeline }: Listing, deadline: Deadline): Promise<void> {
    const [own, ...seeds] = this.#options.seeds as [Seed, ...Seed[]]
    const directory = new Directory(link, deadline)
    await directory.create()
    // If others are in a fleet already, this cluster has replaced their home, and may be outdated.
    const others = await Promise.all(seeds.map(({ name }) => this.#tryList(name, 'unsettled')))
    const beginsUnconfirmed = others.some((it) => it?.fleet)
    const home = { ...own, state: 'serving', timeline: fleet || beginsUnconfirmed ? '' : timeline }
    const first = { revision: 1, clusters: [home], balance: 'auto', globals: [] }
    const config = this.#clusters.config ?? (await directory.loadConfig()) ?? first
    const value = { cluster: link.name, config, beginsUnconfirmed }
    await link.change({ kind: 'configureFleet', value }, deadline)
  }

  /** Gives another cluster the configuration, the rights and the default size limit of the home. */
  async #update(home: Listing, listing: Listing, deadline: Deadline): Promise<void> {
    const { link, fleet, load, databasePagesMax } = listing
    const config = this.#clusters.config!
    if (!fleet) return enrol(this.#clusters, listing, deadline)
    if (fleet.config.revision < config.revision)
      await link.change({ kind: 'configureFleet', value: { cluster: link.name, config } }, deadline)
    if (!home.isConfirmed || config.clusters[0]!.timeline !== home.timeline) return
    if (fleet.config.clusters.some((it) => it.name === link.name && it.state === 'drained')) return
    if (load!.accessDigest !== home.load!.accessDigest)
      await copyDifferences(home.link, link, deadline)
    if (databasePagesMax !== home.databasePagesMax)
      await within(deadline, (it) =>
        link.client.setSizeLimit(home.databasePagesMax * PAGE_BYTES, it),
      )
  }

  async #confirm(home: Listing, answers: readonly Listing[], deadline: Deadline): Promise<void> {
    const clusters = this.#clusters
    const waitedMs = clusters.clock.nowMs() - this.#startedAtMs
    if (!home.isConfirmed && waitedMs < 2 * REGISTER_MS) return
    // A cluster that is only about to join has no databases, so nobody has to wait for it.
    const isNeeded = (name: string): boolean =>
      answers.some(({ link, fleet }) => link.name === name && fleet) ||
      (clusters.describe(name)?.timeline ?? 'unknown') !== ''
    const names = this.#namesToAsk(home).filter(isNeeded)
    const silent = names.filter((name) => !answers.some(({ link }) => link.name === name))
    if (silent.length === 0) return confirmClusters(clusters, names, deadline)
    const message = `new, recovered or restored clusters wait for an answer of ${silent.join(', ')}`
    const hint = 'Start it, recover or restore it, or start new nodes at its addresses.'
    throw new QuorumliteError('UNAVAILABLE', message, { hint })
  }

  async #fullPass(deadline: Deadline): Promise<void> {
    const clusters = this.#clusters
    this.#fullPassAtMs = clusters.clock.nowMs() + FULL_PASS_MS
    this.#planned = []
    if (clusters.config!.clusters.length === 1) return
    const list = async (): Promise<Listing[]> => {
      const all = await Promise.all(clusters.members.map((name) => this.#tryList(name, 'all')))
      return all.filter((it): it is Listing => it?.isConfirmed === true)
    }
    // Without all answers, a copy that has left a cluster could seem to be the latest one.
    const listAll = async (): Promise<Listing[]> => {
      listings = await list()
      return listings.length === clusters.members.length ? listings : []
    }
    let listings: Listing[] = []
    const rebuilt = await rebuildDirectory(clusters, listAll, deadline)
    for (const { copies } of listings)
      this.#fullPassAtMs += copies.length * FULL_PASS_MS_PER_DATABASE
    if (rebuilt.listings.length > 0)
      for (const row of rebuilt.orphans) await this.#step((it) => settleRow(clusters, row, it))
    else await recordArrivals(clusters, listings, deadline)
    for (const listing of listings) await this.#endDrain(listing, deadline)
    const balances = clusters.config!.balance === 'auto'
    this.#planned = (await surveyPlan(clusters, listings, balances, deadline)).moves
    if (clusters.config!.clusters.some(({ state }) => state === 'draining'))
      this.#fullPassAtMs -= FULL_PASS_MS - (this.#planned.length > 0 ? FULL_PASS_MS / 3 : ANSWER_MS)
  }

  /** Marks a draining cluster as drained when it has nothing but mirrors. The home stays. */
  async #endDrain({ link, fleet, copies }: Listing, deadline: Deadline): Promise<void> {
    const clusters = this.#clusters
    const isDraining = ({ name, state }: FleetCluster): boolean =>
      name === link.name && state === 'draining'
    const isEmpty = copies.every(({ placement }) => placement.state.startsWith('mirror'))
    const config = clusters.config!
    if (link.name === clusters.homeName || !isEmpty || !config.clusters.some(isDraining)) return
    // Only the cluster's own configuration keeps new databases out of it.
    if (fleet!.config.revision !== config.revision) return
    const drained = config.clusters.map((it) => (isDraining(it) ? { ...it, state: 'drained' } : it))
    // The cluster learns of it first, and deletes its tokens: later revocations will not reach it.
    const value = { cluster: link.name, config: { ...config, clusters: drained } }
    await link.change({ kind: 'configureFleet', value }, deadline)
    await clusters.configure(
      (now) => (now.revision === config.revision ? { clusters: drained } : undefined),
      deadline,
    )
  }

  /** Begins the next planned moves between the clusters that have no move underway. */
  async #beginPlanned(listings: readonly Listing[]): Promise<void> {
    const links = new Map(listings.map(({ link }) => [link.name, link]))
    for (const { link, copies } of listings) {
      for (const { placement } of copies) {
        if (!isUnderway(placement.state) || placement.copyOf) continue
        links.delete(link.name)
        links.delete(placement.peer!)
      }
    }
    const counts = new Map<string, number>()
    const isDue = ({ from, to }: PlannedMove): boolean => {
      const hasRoom = [from, to].every((it) => links.has(it) && (counts.get(it) ?? 0) < BATCH_MOVES)
      if (hasRoom) for (const name of [from, to]) counts.set(name, (counts.get(name) ?? 0) + 1)
      return hasRoom
    }
    const due = new Set(this.#planned.filter(isDue))
    this.#planned = this.#planned.filter((move) => !due.has(move))
    const begin = (move: PlannedMove): Promise<void> =>
      this.#step((it) => this.#begin(move, links.get(move.from)!, links.get(move.to)!, it))
    await Promise.all([...due].map(begin))
  }

  async #begin(
    { database: name, reason }: PlannedMove,
    from: ClusterLink,
    to: ClusterLink,
    deadline: Deadline,
  ): Promise<void> {
    const listing = await from.list({ name }, deadline)
    const copy = listing.copies.find(isServing)
    if (copy && !copy.placement.pinned)
      await beginMove(this.#clusters, { ...listing, copy }, to, { reason }, deadline)
  }
}
