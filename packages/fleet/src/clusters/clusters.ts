import type { Client } from '@quorumlite/client'
import { Deadline, fleetStateOf } from '@quorumlite/client/internal'
import { AbortScope, type Clock, type Random } from '@quorumlite/runtime'
import {
  type FleetCluster,
  type FleetConfig,
  type FleetState,
  QuorumliteError,
  toHex,
} from '@quorumlite/wire'
import {
  ClusterLink,
  ignoring,
  type Listing,
  misnamedCluster,
  type Selection,
} from './cluster-link.ts'

export interface ClustersOptions {
  /** Opens the client of one cluster. */
  readonly connect: (addresses: readonly string[], signal: AbortSignal) => Promise<Client>
  /** Called when all those clients are closed. */
  readonly onClosed?: (() => Promise<void>) | undefined
  readonly clock: Clock
  readonly random: Random
  /** The clusters that the options name, the home first. They stand in until one has answered. */
  readonly seeds: readonly Seed[]
}

export type Seed = Pick<FleetCluster, 'name' | 'addresses'>

/** A client learns of new and of drained clusters within this time, even if it meets none. */
export const REFRESH_MS = 10_000
/** A client that is replaced gets this long to finish its calls. */
const DRAIN_MS = 30_000

/** The clusters of a fleet: what this process knows of them, and a client for each that it uses. */
export class Clusters {
  readonly clock: Clock
  readonly random: Random
  /** Ends when the fleet's client is closed. */
  readonly lifetime: Deadline
  /** The newest configuration that any cluster has reported; undefined if none has one. */
  config: FleetConfig | undefined
  /** The client that serves the requests that name no database. It stays open until the end. */
  entry: Client | undefined
  readonly #options: ClustersOptions
  readonly #links = new Map<string, ClusterLink>()
  readonly #connecting = new Map<string, Promise<ClusterLink>>()
  /** The clients that this object has to close. */
  readonly #opened = new Set<Client>()
  readonly #closing = new AbortScope()

  constructor(options: ClustersOptions) {
    this.#options = options
    this.clock = options.clock
    this.random = options.random
    this.lifetime = new Deadline({ clock: options.clock })
    void this.#refreshPeriodically()
  }

  get homeName(): string {
    return (this.config?.clusters ?? this.#options.seeds)[0]!.name
  }

  /** The names of the clusters that can have databases: all but joining and drained ones. */
  get members(): string[] {
    const others = this.config?.clusters.slice(1) ?? []
    const members = others.filter(({ state, timeline }) => state !== 'drained' && timeline !== '')
    return [this.homeName, ...members.map(({ name }) => name)]
  }

  describe(name: string): FleetCluster | undefined {
    return this.config?.clusters.find((cluster) => cluster.name === name)
  }

  /** Whether calls may still use this client. */
  isCurrent(link: ClusterLink): boolean {
    return this.#links.get(link.name) === link
  }

  deadline(timeoutMs: number, parent: Deadline = this.lifetime): Deadline {
    return new Deadline({ clock: this.clock, timeoutMs, parent })
  }

  /** Uses a client that is open already. It is closed with the others only if it `isOwned`. */
  adopt(name: string, client: Client, isOwned: boolean): ClusterLink {
    if (isOwned) this.#opened.add(client)
    const link = new ClusterLink(name, client, (fleet) => this.learn(fleet))
    link.isDraining = this.describe(name)?.state === 'draining'
    this.#links.set(name, link)
    return link
  }

  learn({ config }: Pick<FleetState, 'config'>): void {
    if (config.clusters.length === 0 || config.revision <= (this.config?.revision ?? -1)) return
    const before = this.config
    this.config = config
    for (const link of this.#links.values()) {
      const [was, is] = [
        before?.clusters.find((it) => it.name === link.name),
        this.describe(link.name),
      ]
      link.isDraining = is?.state === 'draining'
      const isMoved = was && String(was.addresses) !== String(is?.addresses)
      if (isMoved || (is?.state === 'drained' && was?.state !== 'drained')) this.reopen(link)
    }
  }

  home(deadline: Deadline): Promise<ClusterLink> {
    return this.link(this.homeName, deadline)
  }

  /** @throws QuorumliteError INVALID_ARGUMENT for an unknown name, and the errors of `connect` */
  async link(name: string, deadline: Deadline): Promise<ClusterLink> {
    const open = this.#links.get(name)
    if (open) return open
    if (!this.#seedOf(name)) await this.refresh(deadline)
    const connecting = this.#connecting.get(name) ?? this.#connect(name)
    this.#connecting.set(name, connecting)
    return deadline.race(connecting).catch((error: unknown) => {
      const cause = new QuorumliteError('UNAVAILABLE', `cluster ${name} does not answer`)
      if (deadline.reason) deadline.throwIfEnded(cause)
      throw error
    })
  }

  /** Makes the next call connect again. A client never follows its cluster through a restore. */
  reopen(link: ClusterLink): void {
    if (!this.isCurrent(link) || !this.#opened.has(link.client)) return
    this.#links.delete(link.name)
    if (link.client === this.entry) return
    void this.#retire(link.client)
  }

  async list(name: string, selection: Selection, deadline: Deadline): Promise<Listing> {
    const link = await this.link(name, deadline)
    const listing = await link.list(selection, deadline).catch(ignoring('WRONG_CLUSTER'))
    if (listing) return listing
    this.reopen(link)
    return (await this.link(name, deadline)).list(selection, deadline)
  }

  /** Lists all members, including any that their answers reveal. It fails if one does not answer. */
  async survey(selection: Selection, deadline: Deadline): Promise<Listing[]> {
    for (;;) {
      const { members } = this
      const listings = await Promise.all(members.map((it) => this.list(it, selection, deadline)))
      if (String(members) === String(this.members)) return listings
    }
  }

  /** Asks the connected clusters for the configuration, and waits for the home or else for any. */
  async refresh(deadline: Deadline): Promise<void> {
    const others = [...this.#links.keys()].filter((name) => name !== this.homeName)
    const later = async (name: string): Promise<Listing> => {
      await patience.sleep(HOME_PATIENCE_MS)
      return this.list(name, 'none', patience)
    }
    using patience = this.deadline(Infinity, deadline)
    try {
      await Promise.any([this.list(this.homeName, 'none', patience), ...others.map(later)])
    } catch (error) {
      throw (error as AggregateError).errors[0]
    } finally {
      patience.end(NO_LONGER_NEEDED)
    }
  }

  /**
   * Waits until the fleet is founded and, if a name is given, until that cluster has joined. Both
   * take a moment after the nodes have started. For a name that nobody knows, it returns.
   */
  async awaitReady(deadline: Deadline, name?: string): Promise<void> {
    const isReady = (): boolean =>
      this.config !== undefined && (!name || !this.#seedOf(name) || !!this.describe(name)?.timeline)
    while (!isReady()) {
      await this.refresh(deadline)
      if (isReady()) return
      await deadline.sleep(HOME_PATIENCE_MS).catch(() => {
        const waiting = new QuorumliteError('UNAVAILABLE', `cluster ${name} has not joined yet`)
        deadline.throwIfEnded(this.config ? waiting : notAFleet())
      })
    }
  }

  /** Changes the configuration at the home by compare-and-set. Undefined leaves it as it is. */
  async configure(
    change: (config: FleetConfig) => Partial<FleetConfig> | undefined,
    deadline: Deadline,
  ): Promise<void> {
    await this.awaitReady(deadline)
    for (;;) {
      const { link, fleet, position } = await this.list(this.homeName, 'none', deadline)
      if (!fleet?.config.clusters.length) throw notAFleet()
      // After a restore of the home, another cluster may have reported a newer configuration.
      const base = this.config!
      const fields = change(base)
      if (!fields && base.revision === fleet.config.revision) return
      // Log indexes grow with a restore, so this revision is above those that the home has lost.
      const config = { ...base, ...fields, revision: Math.max(base.revision + 1, position.index) }
      const value = { cluster: link.name, config, replaces: fleet.config.revision }
      const request = link.change({ kind: 'configureFleet', value }, deadline)
      if (await request.catch(ignoring('PLACEMENT_CHANGED'))) return this.learn({ config })
    }
  }

  /** The timeline of the cluster at these addresses; undefined if none answers in time. */
  async timelineAt(addresses: readonly string[], timeoutMs: number): Promise<string | undefined> {
    using limit = new AbortScope(this.#closing.signal).abortAfter(this.clock, timeoutMs)
    await using client = await this.#options.connect(addresses, limit.signal).catch(() => undefined)
    const [member] = client?.members ?? []
    const status = member && (await client!.status(member.nodeId).catch(() => undefined))
    return client && (status ? toHex(status.timelineId) : '')
  }

  async close(): Promise<void> {
    this.lifetime.end(new QuorumliteError('CLOSED', 'the client was closed'))
    this.#closing.abort()
    await Promise.allSettled(this.#connecting.values())
    await Promise.all([...this.#opened].map((client) => client.close()))
    await this.#options.onClosed?.()
  }

  /**
   * Closes a client that was replaced. It first stays open for a while, because its `close` waits
   * only for queries and writes: transactions and streams count as calls of the fleet's client.
   */
  async #retire(client: Client): Promise<void> {
    await this.lifetime.sleep(DRAIN_MS).catch(() => undefined)
    if (this.lifetime.reason) return
    await client.close({ drainMs: DRAIN_MS })
    this.#opened.delete(client)
  }

  #seedOf(name: string): Seed | undefined {
    return this.describe(name) ?? this.#options.seeds.find((seed) => seed.name === name)
  }

  #connect(name: string): Promise<ClusterLink> {
    const seed = this.#seedOf(name)
    if (!seed) {
      const message = `the fleet has no cluster '${name}', only ${this.members.join(', ')}`
      const hint =
        'Correct the name. A new cluster joins a few seconds after its nodes have started.'
      throw new QuorumliteError('INVALID_ARGUMENT', message, { hint })
    }
    const connecting = this.#options
      .connect(seed.addresses, this.#closing.signal)
      .then(async (client) => {
        const misnamed = misnamedCluster(name, fleetStateOf(client))
        if (misnamed) {
          await client.close()
          throw misnamed
        }
        this.#opened.add(client)
        return this.#links.get(name) ?? this.adopt(name, client, true)
      })
      .finally(() => this.#connecting.delete(name))
    // All callers may have stopped waiting before it fails.
    connecting.catch(() => undefined)
    return connecting
  }

  async #refreshPeriodically(): Promise<void> {
    for (let round = 0; !this.lifetime.reason; round++) {
      try {
        await this.lifetime.sleep(REFRESH_MS)
        // The clusters take turns, so that one that is down does not keep the news away. The home
        // is spared, because it would get a request from every client of the fleet.
        const all = [...this.#links.values()]
        const links = all.length > 1 ? all.filter(({ name }) => name !== this.homeName) : all
        using deadline = this.deadline(REFRESH_MS)
        if (links.length > 0) await this.list(links[round % links.length]!.name, 'none', deadline)
      } catch {
        // Calls report the cluster that does not answer.
      }
    }
  }
}

/** After this time without an answer of the home, the other clusters are asked, too. */
export const HOME_PATIENCE_MS = 300
export const NO_LONGER_NEEDED: QuorumliteError = new QuorumliteError(
  'ABORTED',
  'another answer came first',
)

export function notAFleet(): QuorumliteError {
  return new QuorumliteError('UNAVAILABLE', 'the cluster is not a part of a fleet', {
    hint: "Give all its nodes the option `fleet`. It needs cluster version 4, which 'quorumlite status' shows.",
  })
}
