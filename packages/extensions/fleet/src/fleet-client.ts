import type {
  Client,
  CopyDatabaseOptions,
  CreateDatabaseOptions,
  DatabaseInfo,
  DropDatabaseOptions,
  ImportOptions,
  ImportSource,
  OperationOptions,
  SizeLimitOptions,
  WriteHandle,
  WriteOutcome,
} from '@quorumlite/client'
import {
  CHANGE,
  DROP_DATABASE,
  IMPORT_DATABASE,
  OUTCOME,
  REPORT,
  SET_SIZE_LIMIT,
  type JobListing,
  type Deadline,
  mayBeCommitted,
  RemoteClient,
  type RemoteClientOptions,
} from '@quorumlite/client/internal'
import {
  type ClusterAccess,
  clusterOf,
  type MemberPurge,
  type PurgeOptions,
  resolvePurgeOptions,
} from '@quorumlite/cluster'
import { replaceCommitWatch } from '@quorumlite/feed'
import { formatAddress } from '@quorumlite/transport'
import {
  type AccessChange,
  type AccessList,
  ALL_DATABASES,
  checkDatabaseName,
  checkOption,
  checkOptions,
  type FleetCluster,
  isServing,
  JOIN_PRINCIPAL,
  QuorumliteError,
  rule,
} from '@quorumlite/wire'
import { changeAccess } from './changes/copy-access.ts'
import {
  acceptingCluster,
  createDatabase,
  type Creation,
  settleRow,
} from './changes/create-database.ts'
import { dissolveFleet } from './changes/dissolve-fleet.ts'
import { awaitCopy, beginMove, holdDatabase, REQUESTED } from './changes/move-database.ts'
import { purgeFleet } from './changes/purge-fleet.ts'
import { replaceCluster } from './changes/replace-cluster.ts'
import { type Copy, hasCode, ignoring, type Listing, within } from './clusters/cluster-link.ts'
import { ANSWER_MS, type Clusters, fencedCluster } from './clusters/clusters.ts'
import { Directory, type DirectoryRow } from './clusters/directory.ts'
import { type Mismatch, readMismatch, requireCompatible } from './clusters/compatibility.ts'
import { type Plan, currentPlan } from './controller/current-plan.ts'
import { describeFleet, describeMove, requireLoad } from './describe-fleet.ts'
import { COPY_DATABASE, CREATE_DATABASE, DRAIN, MOVE, REPLACE } from './fleet-calls.ts'
import type {
  DatabaseLocation,
  DrainOptions,
  Fleet,
  FleetOverview,
  FleetPolicy,
  MoveOptions,
  PlacementOptions,
  ReplaceOptions,
} from './fleet-types.ts'
import { listAfterCreations, requireServing, toDatabases } from './list-databases.ts'
import { Router } from './routing/router.ts'
import { watchFleet } from './routing/watch-fleet.ts'

const POLICY_RULE = rule.object<FleetPolicy>({
  balance: rule.required(rule.oneOf('auto', 'suggest', 'off')),
})
/** A restored home waits for other clusters, and all databases are compared. */
const REPLACE_MS = 120_000
const DRAIN_POLL_MS = 1_000
/** The cleanup after a drop may take this long. The controller does what is left. */
const CLEANUP_MS = 2_000

/** What a fleet's client and its views have in common. */
interface Shared {
  readonly clusters: Clusters
  readonly router: Router
  /** The cluster of the node in this process, if there is one. */
  readonly ownCluster: string | undefined
}

/**
 * Implements {@link Fleet}. The driver routes all calls that name an existing database, so this
 * class has only those that concern several clusters.
 */
export class FleetClient extends RemoteClient implements Fleet {
  readonly #shared: Shared
  readonly #options: RemoteClientOptions

  /** `entry` is the client of any cluster in `clusters`, whose defaults the fleet's client gets. */
  static open(clusters: Clusters, entry: Client, ownCluster?: string): FleetClient {
    const router = new Router(clusters)
    clusters.entry = entry
    const options = (entry as RemoteClient).routedBy(router)
    const fleet = new FleetClient(entry.name, options, { clusters, router, ownCluster })
    replaceCommitWatch(fleet, (name, listener) =>
      watchFleet(clusters, router, name, listener, fleet.closeBegun),
    )
    return fleet
  }

  private constructor(
    name: string,
    options: RemoteClientOptions,
    shared: Shared,
    owner?: FleetClient,
  ) {
    super(name, options, owner)
    this.#options = options
    this.#shared = shared
  }

  override forwarding(forwardedFor: string): FleetClient {
    return new FleetClient(this.name, { ...this.#options, forwardedFor }, this.#shared, this)
  }

  get access(): ClusterAccess {
    return clusterOf(this).access
  }

  override get position(): undefined {
    return undefined
  }

  override commits(): never {
    throw ofOneCluster('commits')
  }

  override pages(): never {
    throw ofOneCluster('pages')
  }

  override async createDatabase(
    name: string,
    given?: CreateDatabaseOptions & PlacementOptions,
  ): Promise<void> {
    const { cluster, replaceMissing, ...options } = CREATE_DATABASE.pick('createDatabase()', given)
    await this.#create({ name, cluster, replaceMissing }, options)
  }

  override async copyDatabase(
    source: string,
    name: string,
    given?: CopyDatabaseOptions & PlacementOptions,
  ): Promise<void> {
    checkDatabaseName(source)
    const { cluster, replaceMissing, ...options } = COPY_DATABASE.pick('copyDatabase()', given)
    await this.#create({ name, source, cluster, replaceMissing }, options)
  }

  override async dropDatabase(name: string, options: DropDatabaseOptions = {}): Promise<void> {
    DROP_DATABASE.check('dropDatabase()', options)
    const { clusters } = this.#shared
    // A cluster that the database has left long ago would report success for `ifExists`.
    const absence = await super
      .dropDatabase(name, { ...options, ifExists: false })
      .catch((error: unknown) => {
        if (hasCode(error, 'DATABASE_NOT_FOUND')) return error
        throw error
      })
    const settle = async (deadline: Deadline): Promise<DirectoryRow | undefined> => {
      const { row } = await new Directory(await clusters.home(deadline), deadline).find(name)
      return row && (await settleRow(clusters, row, deadline)) === 'missing' ? row : undefined
    }
    using cleanup = this.createDeadline({ timeoutMs: CLEANUP_MS }, false)
    // The caller may lack the permission, or the home may be down. The name stays taken until it is
    // done.
    const missing = await settle(cleanup).catch(() => undefined)
    if (!absence || (!missing && options.ifExists)) return
    if (!missing) throw absence
    // Dropping a missing database accepts its loss and frees its name.
    using deadline = this.createDeadline(options)
    const home = await clusters.home(deadline)
    const { identity, generation } = missing
    await home.change({ kind: 'recordDrop', value: { identity, generation } }, deadline)
    await settle(deadline)
  }

  override async importDatabase(
    name: string,
    source: ImportSource,
    given?: ImportOptions,
  ): Promise<void> {
    const { create = true, ...options } = IMPORT_DATABASE.pick('importDatabase()', given)
    const call = options.signal && { signal: options.signal }
    const exists = !create || (await this.locate(name, call).catch(ignoring('DATABASE_NOT_FOUND')))
    const isNew = !exists && (await this.#tryCreate({ name }, call))
    try {
      await super.importDatabase(name, source, { ...options, create: false })
    } catch (error) {
      if (isNew && !mayBeCommitted(error)) await this.#dropIfUnused(name).catch(() => undefined)
      throw error
    }
  }

  override async setSizeLimit(bytes: number | null, options: SizeLimitOptions = {}): Promise<void> {
    SET_SIZE_LIMIT.check('setSizeLimit()', options)
    if ('database' in options) return super.setSizeLimit(bytes, options)
    using deadline = this.createDeadline(options)
    // The home is the first, because the controller copies its limit to the others.
    for (const { link } of await this.#shared.clusters.listAll('none', deadline))
      await within(deadline, (it) => link.client.setSizeLimit(bytes, it))
  }

  override async databases(options: OperationOptions = {}): Promise<readonly DatabaseInfo[]> {
    REPORT.check('databases()', options)
    const { clusters, router } = this.#shared
    using deadline = this.createDeadline(options)
    const listings = await clusters.listAll('all', deadline)
    for (const listing of listings) requireServing(clusters, listing)
    return await toDatabases(router, listings, deadline)
  }

  override async listForJob(job: JobListing): Promise<readonly DatabaseInfo[]> {
    const { clusters, router } = this.#shared
    const { signal, unreachable } = job
    // A large copy may take minutes, so only each answer has a time limit.
    using deadline = this.createDeadline({ timeoutMs: Infinity, ...(signal && { signal }) })
    const listings = await listAfterCreations(clusters, job, this.context.timeoutMs, deadline)
    using limit = clusters.deadline(this.context.timeoutMs, deadline)
    return await toDatabases(router, listings, limit, unreachable)
  }

  override async outcomeOf(handle: WriteHandle, options?: OperationOptions): Promise<WriteOutcome> {
    OUTCOME.check('outcomeOf()', options)
    checkOption('handle.cluster', handle?.cluster, rule.required(rule.text))
    return (await this.cluster(handle.cluster!, options)).outcomeOf(handle, options)
  }

  override async changeAccess(change: AccessChange, options: OperationOptions = {}): Promise<void> {
    const { kind, value } = change
    if (kind === 'createToken' && value.principal === JOIN_PRINCIPAL)
      return super.changeAccess(change, options)
    const { clusters, router } = this.#shared
    using deadline = this.createDeadline(options)
    const { link, fleet, isFenced } = await clusters.list(clusters.homeName, 'none', deadline)
    if (isFenced) throw fencedCluster(link.name)
    if (!fleet) return await link.client.changeAccess(change, options)
    if ((kind !== 'grant' && kind !== 'grantTable') || value.database === ALL_DATABASES)
      return await changeAccess(clusters, change, deadline)
    const { copy } = await router.findCopy(value.database, deadline)
    await changeAccess(clusters, change, deadline)
    // A drop since the first check has not deleted this grant, which a later database would get.
    const now = await router
      .findCopy(value.database, deadline)
      .catch(ignoring('DATABASE_NOT_FOUND'))
    if (now?.copy.placement.identity === copy.placement.identity) return
    const { principal, database } = value
    await link.change({ kind: 'forgetGrants', value: { database } }, deadline)
    // This copies the principal to the other clusters, unless its role on `*` makes it fail.
    const revocation = { kind: 'revokeGrant', value: { principal, database } } as const
    await changeAccess(clusters, revocation, deadline)
      .catch(ignoring('NOT_FOUND'))
      .catch(ignoring('INVALID_ARGUMENT'))
    throw new QuorumliteError('DATABASE_NOT_FOUND', `database '${value.database}' was dropped`)
  }

  override async listAccess(
    options: OperationOptions = {},
    principal?: string,
  ): Promise<AccessList> {
    const home = await this.cluster(this.#shared.clusters.homeName, options)
    return home.listAccess(options, principal)
  }

  override homeClient(options: OperationOptions): Promise<RemoteClient> {
    return this.cluster(this.#shared.clusters.homeName, options)
  }

  override async clusterClients(options: OperationOptions): Promise<Client[]> {
    const clients = this.#shared.clusters.members.map((name) => this.cluster(name, options))
    return (await Promise.allSettled(clients)).flatMap((it) => ('value' in it ? [it.value] : []))
  }

  async cluster(name: string, options: OperationOptions = {}): Promise<RemoteClient> {
    REPORT.check('cluster()', options)
    using deadline = this.createDeadline(options)
    const { client } = await this.#shared.clusters.link(name, deadline)
    const { forwardedFor } = this.context
    return forwardedFor ? client.forwarding(forwardedFor) : client
  }

  async locate(name: string, options: OperationOptions = {}): Promise<DatabaseLocation> {
    REPORT.check('locate()', options)
    const { clusters, router, ownCluster } = this.#shared
    checkDatabaseName(name)
    using deadline = this.createDeadline(options)
    const { link, copy } = await router.findCopy(name, deadline)
    const addresses =
      clusters.describe(link.name)?.addresses ?? link.client.members.flatMap((it) => it.addresses)
    const isPinned = copy.placement.pinned ?? false
    return {
      cluster: link.name,
      addresses: addresses.map(formatAddress),
      isLocal: link.name === ownCluster,
      isPinned,
    }
  }

  async move(name: string, cluster: string, options: MoveOptions = {}): Promise<void> {
    const { clusters, router } = this.#shared
    MOVE.check('move()', options)
    const { pin, wait = true, ...call } = options
    const { force, onProgress } = call
    checkDatabaseName(name)
    checkOption('cluster', cluster, rule.required(rule.text))
    using deadline = this.createDeadline({ timeoutMs: Infinity, ...call })
    // Only the copy itself has no time limit: a cluster that is down must not look like a slow move.
    using beginning = clusters.deadline(this.context.timeoutMs, deadline)
    await clusters.awaitReady(beginning, cluster)
    const source = await router.findCopy(name, beginning)
    if (source.link.name === cluster) return await holdDatabase(clusters, source, pin, beginning)
    const target = await acceptingCluster(clusters, cluster, beginning)
    await requireCompatible(source.link, target, beginning)
    const settings = { reason: REQUESTED, force, pin }
    const begun = await beginMove(clusters, source, target, settings, beginning)
    // The same move was already running, and advanced while the pin was being applied.
    if (!begun) {
      await beginning.sleep(DRAIN_POLL_MS / 10)
      return await this.move(name, cluster, { ...options, timeoutMs: deadline.remainingMs })
    }
    if (!wait) return
    await awaitCopy(clusters, target, begun, deadline, (copy) => {
      const status = describeMove(cluster, copy)
      if (status) onProgress?.(status)
    })
    router.learn(name, target)
  }

  async cancelMove(name: string, options: OperationOptions = {}): Promise<void> {
    CHANGE.check('cancelMove()', options)
    const { clusters, router } = this.#shared
    checkDatabaseName(name)
    using deadline = this.createDeadline(options)
    await holdDatabase(clusters, await router.findCopy(name, deadline), undefined, deadline)
  }

  async replace(cluster: string, replacement?: ReplaceOptions): Promise<FleetOverview> {
    const { clusters } = this.#shared
    checkOption('cluster', cluster, rule.required(rule.text))
    const { addresses, ...options } = REPLACE.pick('replace()', replacement)
    using deadline = this.createDeadline({ timeoutMs: REPLACE_MS, ...options }, false)
    const given = addresses?.length ? addresses : undefined
    await clusters.withRecordedAddresses((all) => replaceCluster(all, cluster, given, deadline))
    return await describeFleet(clusters, deadline)
  }

  async dissolve(options: OperationOptions = {}): Promise<void> {
    CHANGE.check('dissolve()', options)
    using deadline = this.createDeadline(options)
    await dissolveFleet(this.#shared.clusters, deadline)
  }

  async purge(given: PurgeOptions = {}): Promise<readonly MemberPurge[]> {
    const { timeoutMs, signal } = resolvePurgeOptions(given)
    using deadline = this.createDeadline({ timeoutMs, ...(signal && { signal }) })
    return await purgeFleet(this.#shared.clusters, given, deadline, this.context.timeoutMs)
  }

  async drain(cluster: string, given?: DrainOptions): Promise<void> {
    const { wait = true, ...options } = DRAIN.pick('drain()', given)
    const { onProgress } = options
    const { clusters } = this.#shared
    using deadline = this.createDeadline({ timeoutMs: Infinity, ...options })
    const list = async (): Promise<Listing | undefined> => {
      using limit = clusters.deadline(this.context.timeoutMs, deadline)
      await clusters.refresh(limit)
      if (clusters.describe(cluster)?.state === 'drained') return undefined
      const listing = await clusters.list(cluster, 'all', limit)
      requireLoad(listing)
      assertNonePinned(listing)
      return listing
    }
    const initial = await list()
    if (!initial) return
    await requireDrainTarget(clusters, initial, deadline)
    await this.#changeCluster(cluster, deadline, (own, all) => {
      if (all.some((it) => it !== own && it.state === 'serving' && it.timeline !== ''))
        return { state: own.state === 'drained' ? own.state : 'draining' }
      throw new QuorumliteError(
        'INVALID_ARGUMENT',
        `cannot drain cluster ${cluster}: no other cluster can accept its databases`,
      )
    })
    if (!wait) return
    for (let before = -1; ; await deadline.sleep(DRAIN_POLL_MS)) {
      const listing = await list().catch((error: QuorumliteError) => {
        if (deadline.reason || !(error.retryable || error.code === 'AUTHENTICATION_FAILED'))
          throw error
        return null
      })
      if (listing === null) continue
      const databases = listing?.copies.filter(isServing).length ?? 0
      if (!listing || (databases === 0 && cluster === clusters.homeName)) return
      if (clusters.describe(cluster)?.state === 'serving')
        throw new QuorumliteError(
          'ABORTED',
          `the drain of cluster ${cluster} was canceled by undrain`,
        )
      const isStuck = onProgress && databases > 0 && databases === before
      const plan = isStuck ? await this.plan().catch(() => undefined) : undefined
      onProgress?.({ databases, obstacles: plan?.obstacles ?? [] })
      before = databases
    }
  }

  async undrain(cluster: string, options: OperationOptions = {}): Promise<void> {
    CHANGE.check('undrain()', options)
    using deadline = this.createDeadline(options)
    // A drained cluster has missed permission changes, so it joins again.
    await this.#changeCluster(cluster, deadline, ({ state, timeline }) => ({
      state: 'serving',
      timeline: state === 'drained' ? '' : timeline,
    }))
  }

  async setGlobal(name: string, isGlobal: boolean, options: OperationOptions = {}): Promise<void> {
    CHANGE.check('setGlobal()', options)
    const { clusters, router } = this.#shared
    checkDatabaseName(name)
    checkOption('isGlobal', isGlobal, rule.required(rule.boolean))
    using deadline = this.createDeadline({ timeoutMs: Infinity, ...options })
    using beginning = clusters.deadline(this.context.timeoutMs, deadline)
    if (isGlobal) await router.findCopy(name, beginning)
    // A client without the role sees no global names, so even a change that seems needless is sent.
    await clusters.configure(({ globals }) => {
      const others = globals.filter((it) => it !== name)
      return { globals: isGlobal ? [...others, name] : others }
    }, beginning)
    const hasIt = (copy: Copy): boolean => isServing(copy) || copy.placement.state === 'mirror'
    while (isGlobal) {
      using limit = clusters.deadline(this.context.timeoutMs, deadline)
      await router.findCopy(name, limit)
      if ((await clusters.listAll({ name }, limit)).every(({ copies }) => copies.some(hasIt)))
        return
      await deadline.sleep(DRAIN_POLL_MS / 10)
    }
  }

  async setPolicy(policy: FleetPolicy, options: OperationOptions = {}): Promise<void> {
    CHANGE.check('setPolicy()', options)
    checkOptions(policy, POLICY_RULE)
    using deadline = this.createDeadline(options)
    await this.#shared.clusters.configure(() => ({ balance: policy.balance }), deadline)
  }

  async plan(options: OperationOptions = {}): Promise<Plan> {
    REPORT.check('plan()', options)
    const { clusters } = this.#shared
    using deadline = this.createDeadline(options)
    await clusters.awaitReady(deadline)
    const listings = await clusters.listAll('all', deadline)
    listings.forEach(requireLoad)
    return await currentPlan(clusters, listings, clusters.config!.balance !== 'off', deadline)
  }

  async overview(options: OperationOptions = {}): Promise<FleetOverview> {
    REPORT.check('overview()', options)
    using deadline = this.createDeadline(options)
    return await describeFleet(this.#shared.clusters, deadline)
  }

  async #create(creation: Creation, options: CreateDatabaseOptions): Promise<void> {
    if ((await this.#tryCreate(creation, options)) || options.ifNotExists) return
    throw new QuorumliteError('DATABASE_EXISTS', `database '${creation.name}' already exists`)
  }

  /** Resolves with false if the name is taken. */
  async #tryCreate(creation: Creation, options: OperationOptions = {}): Promise<boolean> {
    checkDatabaseName(creation.name)
    using deadline = this.createDeadline(options)
    return await createDatabase(this.#shared.clusters, this.#shared.router, creation, deadline)
  }

  async #dropIfUnused(name: string): Promise<void> {
    using deadline = this.createDeadline({})
    const { copy } = await this.#shared.router.findCopy(name, deadline)
    if (copy.sequence === 0) await this.dropDatabase(name)
  }

  #changeCluster(
    name: string,
    deadline: Deadline,
    change: (own: FleetCluster, all: readonly FleetCluster[]) => Partial<FleetCluster>,
  ): Promise<void> {
    return this.#shared.clusters.configure(({ clusters }) => {
      const own = clusters.find((it) => it.name === name)
      if (!own) throw new QuorumliteError('INVALID_ARGUMENT', `the fleet has no cluster '${name}'`)
      return {
        clusters: clusters.with(clusters.indexOf(own), { ...own, ...change(own, clusters) }),
      }
    }, deadline)
  }
}

/** Refuses a drain that could never finish, because no other cluster is compatible. */
async function requireDrainTarget(
  clusters: Clusters,
  { link, copies }: Listing,
  deadline: Deadline,
): Promise<void> {
  const targets = clusters.members.filter(
    (name) => name !== link.name && clusters.describe(name)?.state === 'serving',
  )
  if (targets.length === 0 || !copies.some(isServing)) return
  using limit = clusters.deadline(ANSWER_MS, deadline)
  const compare = async (name: string): Promise<Mismatch | undefined> =>
    readMismatch(link, await clusters.link(name, limit), limit)
  // A cluster that is down may take the databases when it returns.
  const mismatches = await Promise.all(targets.map((name) => compare(name).catch(() => undefined)))
  if (!mismatches.every((it) => it !== undefined)) return
  const message = `cannot drain cluster ${link.name}: no other cluster can accept its databases: ${mismatches.map(({ reason }) => reason).join('; ')}`
  throw new QuorumliteError('INVALID_ARGUMENT', message, { hint: mismatches[0]!.hint })
}

function assertNonePinned({ link, copies }: Listing): void {
  const pinned = copies.filter((it) => isServing(it) && it.placement.pinned).map(({ name }) => name)
  if (pinned.length === 0) return
  const names = pinned.slice(0, 10).join(', ') + (pinned.length > 10 ? ', ...' : '')
  throw new QuorumliteError(
    'INVALID_ARGUMENT',
    `cluster ${link.name} has pinned databases: ${names}`,
    {
      hint: "Move or unpin them first. See 'quorumlite fleet move --help'.",
    },
  )
}

function ofOneCluster(method: string): QuorumliteError {
  return new QuorumliteError(
    'INVALID_ARGUMENT',
    `${method}() is not available on a fleet because each cluster has its own log`,
    {
      hint: `Call it on a specific cluster's client: (await fleet.cluster('c1')).${method}().`,
    },
  )
}
