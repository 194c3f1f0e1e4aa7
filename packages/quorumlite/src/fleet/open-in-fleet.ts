// What `open` does for its option `fleet`.

import { type Cluster, clusterOf } from '@quorumlite/cluster'
import { Clusters, type Fleet, FleetClient, joinFleet, toClustersOptions } from '@quorumlite/fleet'
import {
  type NodeHealth,
  type NodeInfo,
  type ReadMetrics,
  resolveStopOptions,
  type StopOptions,
} from '@quorumlite/node'
import { AbortScope, retry, systemClock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { DatabaseHandles } from '../database-handles.ts'
import type { CloseResult, EmbeddedDatabase, OpenOptions, Quorumlite } from '../open-types.ts'
import { secretOf } from '../options/secret-option.ts'
import type { EmbeddedNode, Embedding } from './embedding.ts'
import { createLocalCopy } from './local-copy.ts'
import { type FleetNode, prepareFleetNode } from './prepare-fleet-node.ts'

/**
 * Starts the node, and resolves when it is ready. Outside the home it also resolves when the node
 * has to wait, for example for its two partners, and another cluster answers.
 */
export async function openInFleet(
  options: OpenOptions,
  { openEmbedded, withPageCache }: Embedding,
): Promise<Quorumlite> {
  const prepared = await prepareFleetNode(options)
  const { layout, isHome } = prepared
  const secret = secretOf(options)
  const { own, seeds } = layout
  const clientOptions = {
    ...withPageCache(options.client),
    secret,
    database: options.database ?? 'main',
  }
  const starting = new AbortScope(options.signal)
  const routing = new AbortScope(starting.signal)
  const { promise: routed, resolve } = Promise.withResolvers<Routing>()
  let joining: Promise<Routing | undefined> | undefined
  let reason = 'the node is starting'
  const onWaiting = (latest: string): void => {
    reason = latest
    options.onWaiting?.(latest)
    joining ??= isHome ? undefined : joinAsRouter()
  }
  const joinAsRouter = async (): Promise<Routing | undefined> => {
    const groups = seeds.filter(({ name }) => name !== own.name).map(({ addresses }) => addresses)
    const { signal } = routing
    const joined = await retry(
      () => joinFleet({ ...clientOptions, signal }, groups, seeds, own.name),
      { clock: systemClock, signal, backoff: JOIN_RETRY_MS, retryIf: () => true },
    )
    if (joined) resolve(joined)
    return joined
  }
  const nodeOptions = { ...options, ...(!isHome && { onWaiting }), signal: starting.signal }
  const opening = openEmbedded(nodeOptions, prepared)
  // A node warns by itself when it waits for long, but only if it has no callback.
  if (!isHome && !options.onWaiting && !options.logger) {
    const warn = (): void => process.emitWarning(`quorumlite is waiting: ${reason}`)
    const timer = systemClock.setTimer(WARNING_DELAY_MS, warn)
    void Promise.allSettled([opening]).then(() => timer.cancel())
  }
  const failure = await Promise.race([opening, routed]).then(
    () => undefined,
    (error: unknown) => ({ error }),
  )
  routing.abort()
  const joined = await joining
  if (failure) {
    await joined?.fleet.close()
    throw failure.error
  }
  starting.detach()
  const clusters = joined?.clusters ?? new Clusters(toClustersOptions(clientOptions, seeds))
  const node = joined ? undefined : await opening
  const client = joined?.fleet ?? FleetClient.open(clusters, node!.client, own.name)
  const parts = { prepared, options, clusters, starting, opening, waitsFor: () => reason }
  return new FleetMember(client, node, parts)
}

const JOIN_RETRY_MS = 1_000
const WARNING_DELAY_MS = 30_000

interface Routing {
  readonly fleet: Fleet
  readonly clusters: Clusters
}

interface MemberParts {
  readonly prepared: FleetNode
  readonly options: OpenOptions
  readonly clusters: Clusters
  /** Aborts the start of the node. */
  readonly starting: AbortScope
  readonly opening: Promise<EmbeddedNode>
  readonly waitsFor: () => string
}

/** A process of a fleet. Its client is that of the fleet, and its node may still be waiting. */
class FleetMember implements Quorumlite {
  readonly fleet: Fleet
  readonly client: Fleet
  readonly db: EmbeddedDatabase
  readonly failed: Promise<Error>
  readonly #parts: MemberParts
  readonly #databases = new DatabaseHandles((name) => this.#createDatabase(name))
  #node: EmbeddedNode | undefined
  #failure: Error | undefined
  #closing: Promise<CloseResult> | undefined

  constructor(fleet: Fleet, node: EmbeddedNode | undefined, parts: MemberParts) {
    this.fleet = this.client = fleet
    this.#parts = parts
    this.db = this.database(fleet.name)
    if (node) this.#attach(node)
    this.failed = parts.opening.then(
      (opened) => (node ? opened : this.#attach(opened)).failed,
      (cause: Error) => (this.#closing ? new Promise(() => undefined) : (this.#failure = cause)),
    )
  }

  get cluster(): Cluster {
    // Permissions and purges concern the whole fleet.
    const { fleet } = this
    const shared = { access: fleet.access, purge: fleet.purge.bind(fleet) }
    return Object.assign(clusterOf(this.#started.client), shared)
  }

  get node(): NodeInfo {
    return this.#started.node
  }

  get http(): Quorumlite['http'] {
    return this.#node?.http
  }

  get metrics(): ReadMetrics {
    return this.#started.metrics
  }

  health(): NodeHealth {
    const reason = this.#failure?.message ?? this.#parts.waitsFor()
    return this.#node?.health() ?? { live: !this.#failure, ready: false, leader: false, reason }
  }

  database(name: string, surplus?: unknown): EmbeddedDatabase {
    return this.#databases.get(name, surplus)
  }

  async close(options?: StopOptions): Promise<CloseResult> {
    this.#closing ??= this.#close(resolveStopOptions(options))
    return this.#closing
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  get #started(): EmbeddedNode {
    if (this.#node) return this.#node
    const message = `the local node has not started: ${this.health().reason}`
    throw new QuorumliteError('UNAVAILABLE', message, {
      hint: 'You can still make requests through `fleet` and `db` in the meantime.',
    })
  }

  #attach(node: EmbeddedNode): EmbeddedNode {
    const { prepared, clusters } = this.#parts
    this.#node = node
    clusters.adopt(prepared.layout.own.name, node.client, false)
    return node
  }

  #createDatabase(name: string): EmbeddedDatabase {
    const local = createLocalCopy(name, () => this.#started, this.#parts.options.client?.integers)
    return Object.assign(this.fleet.database(name), { local })
  }

  async #close(options: Required<StopOptions>): Promise<CloseResult> {
    if (this.#node) return this.#node.closeWith(this.fleet, options)
    this.#parts.starting.abort()
    await this.fleet.close({ drainMs: options.drainMs })
    const node = await this.#parts.opening.catch(() => undefined)
    return (await node?.close(options)) ?? {}
  }
}
