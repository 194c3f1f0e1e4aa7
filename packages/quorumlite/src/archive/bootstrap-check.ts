// After the loss of all disks, a supervisor starts the nodes with their usual options. They would
// bootstrap an empty cluster, and the service would continue without its data. So nodes that are about
// to bootstrap a cluster first look at their archive, and then do what its option `ifExists` says.

import {
  type ArchiveProgress,
  AutomaticRestore,
  describeMoment,
  findHistories,
  openArchive,
} from '@quorumlite/archive'
import {
  type BootstrapContext,
  type BootstrapDecision,
  markRestoreFinished,
  type NodeWithMonitoring,
  readUnfinishedRestore,
  setDataAside,
  type StartupContext,
} from '@quorumlite/node'
import { AbortScope, onAbort, settlesWithin, sleep, systemClock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import type { OpenOptions } from '../open-types.ts'
import { type NodeArchiveOptions, storeOptionsOf } from '../options/archive-options.ts'
import { CHECKING_ARCHIVE, readAtStartup, reasonToRetry } from './startup-read.ts'

export type StartOptions = Pick<OpenOptions, 'dataDir' | 'fleet' | 'joinOnly' | 'limits' | 'signal'>

/** While the archive does not respond, the node looks for a cluster to join at this interval. */
const SURVEY_MS = 1_000
const RETRY_MS = 2_000
/**
 * Progress is reported in steps of this size, because each new reason for waiting becomes a line of
 * the node's log.
 */
const PROGRESS_STEP_PERCENT = 10
const BOOTSTRAP: BootstrapDecision = { kind: 'bootstrap' }
const NOTHING_TO_JOIN =
  'waiting for a cluster to join: no peer belongs to a cluster, the archive contains no backup to restore, and joinOnly prevents this node from bootstrapping a new cluster'

export class BootstrapCheck {
  readonly #archive: NodeArchiveOptions
  readonly #options: StartOptions
  /**
   * The archive's timelines, or undefined if the archive was skipped. They are listed only once,
   * because a later listing could find the very cluster that is being bootstrapped.
   */
  #listing: Promise<string[] | undefined> | undefined
  /** Ends the listing, which a node that has joined a cluster does not need. */
  readonly #starting = new AbortController()
  #reason = CHECKING_ARCHIVE
  #steps: AutomaticRestore | undefined
  /** Whether the cluster of this node may just have been restored, and is archived at once. */
  #awaitsFirstCopy = false

  /** `archive` must have been checked. */
  constructor(archive: NodeArchiveOptions, options: StartOptions) {
    this.#archive = archive
    this.#options = options
  }

  /**
   * Call this before the node starts. The node may have been killed after restoring but before
   * becoming ready. If another node has since taken its place, its data is stale and is
   * quarantined.
   *
   * @throws the same errors as `readAtStartup`
   */
  async resume(context: StartupContext): Promise<void> {
    const { dataDir, fleet, signal } = this.#options
    const { ifExists, ifUnavailable } = this.#archive
    const clusterId = ifExists === 'restore' && (await readUnfinishedRestore(dataDir))
    if (!clusterId) return
    const steps = (this.#steps = new AutomaticRestore(this.#archive))
    const isSuperseded = await readAtStartup({ ...context, ifUnavailable, signal }, () =>
      steps.isSuperseded(clusterId),
    )
    if (isSuperseded) await setDataAside(dataDir)
    this.#awaitsFirstCopy = isSuperseded === false && !fleet
  }

  /** Implements the hook of `openNode`. @throws QuorumliteError ARCHIVE_IN_USE */
  async decide(context: BootstrapContext): Promise<BootstrapDecision> {
    const { ifExists = 'refuse', member } = this.#archive
    // Outside the home, the fleet fences empty nodes if their name has databases, and admits them if
    // its former cluster was drained.
    if (ifExists === 'start-anew' || (ifExists === 'refuse' && member)) return BOOTSTRAP
    this.#listing ??= this.#listWhenAvailable(context)
    if (!(await settlesWithin(systemClock, SURVEY_MS, this.#listing)))
      return { kind: 'wait', reason: this.#reason, blocksPeers: true }
    const timelines = await this.#listing
    if (!timelines) return BOOTSTRAP
    if (ifExists === 'restore') {
      using _listener = onAbort(this.#options.signal, () => void this.close())
      return await this.#decideRestore(context).catch((error: unknown) =>
        wait(reasonToRetry(error)),
      )
    }
    if (timelines.length === 0) return BOOTSTRAP
    const message = `cannot bootstrap a new cluster: this node has no data, but its archive already contains a backup of another cluster: ${timelines.at(-1)}`
    throw new QuorumliteError('ARCHIVE_IN_USE', message)
  }

  /**
   * To be called when the node has started. A restored node is not ready before the archive has the
   * first copy of its history, because all writes until then would be lost with its disk.
   */
  async finish(node: NodeWithMonitoring): Promise<void> {
    this.#starting.abort()
    using _hold = this.#awaitsFirstCopy
      ? node.holdReadiness(
          'the cluster is uploading the restored databases to the archive as its initial backup',
        )
      : undefined
    const finishing = this.#steps?.finish(node.info.clusterId)
    const isFinished = finishing?.then(
      () => true,
      () => false,
    )
    // The wait fails only after `close`.
    if (this.#awaitsFirstCopy && !(await isFinished)) return
    // If the mark stays, the next start only looks at the archive once more.
    await markRestoreFinished(this.#options.dataDir).catch(() => undefined)
  }

  /** Lets other nodes restore the archive, if this one has claimed that. It never rejects. */
  async close(): Promise<void> {
    this.#starting.abort()
    await this.#steps?.close()
  }

  async #decideRestore(context: BootstrapContext): Promise<BootstrapDecision> {
    const { fleet, joinOnly, signal } = this.#options
    // A new cluster of a fleet must not write before it has checked its keys against the home. It
    // needs no claim, since the fleet admits only one cluster of a name.
    if (this.#archive.member && (await this.#listTimelines(signal)).length === 0)
      return joinOnly ? wait(NOTHING_TO_JOIN) : BOOTSTRAP
    const steps = (this.#steps ??= new AutomaticRestore(this.#archive))
    const step = await steps.look()
    // The nodes that will join a restored one wait for its first copy, too.
    this.#awaitsFirstCopy = step.kind !== 'bootstrap' && !fleet
    if (step.kind === 'wait') return step
    if (step.kind === 'bootstrap' && joinOnly) return wait(NOTHING_TO_JOIN)
    if (!context.isBootstrapNode) return BOOTSTRAP
    if (!(await steps.claim())) return wait('another node has just claimed the archive')
    if (step.kind === 'restore')
      return { kind: 'fill', fill: () => this.#tryRestore(steps, step.hasClosed, context) }
    if (!step.hasClosed) {
      const message =
        'starting with an empty cluster, because the previous cluster stopped before completing its initial backup'
      context.emit({ kind: 'archiveRestored', message })
    }
    return BOOTSTRAP
  }

  async #tryRestore(
    steps: AutomaticRestore,
    hasClosed: boolean,
    context: BootstrapContext,
  ): Promise<void> {
    try {
      await this.#restore(steps, hasClosed, context)
    } catch (error) {
      context.onWaiting(reasonToRetry(error))
      await sleep(systemClock, RETRY_MS, this.#options.signal)
    }
  }

  async #restore(
    steps: AutomaticRestore,
    hasClosed: boolean,
    { onWaiting, emit, scratchDirectory }: BootstrapContext,
  ): Promise<void> {
    const { isInFleet, restoreCluster } = await import('./restore-cluster.ts')
    const onProgress = ({ bytes, bytesTotal }: ArchiveProgress): void => {
      const done = Math.floor((100 * bytes) / bytesTotal / PROGRESS_STEP_PERCENT)
      onWaiting(
        `the node is restoring the cluster from its archive: ${done * PROGRESS_STEP_PERCENT}%`,
      )
    }
    onProgress({ phase: 'restoring', bytes: 0, bytesTotal: 1 })
    const { url, keepTokens, member } = this.#archive
    const { dataDir, signal } = this.#options
    const source = await openArchive(url, storeOptionsOf(this.#archive))
    // As after a crash, the service comes back with what the store has, and reports the loss.
    const truncation = await steps.findTruncation()
    const point = truncation && { timeline: truncation.timeline, at: { index: truncation.index } }
    const options = { dataDir, scratchDirectory, keepTokens, signal, onProgress, ...point }
    const restored = await restoreCluster(
      (read) => source.readCluster(read),
      options,
      steps,
      this.#options.limits?.clusterVersionMax,
    )
    // A cluster of a fleet takes no writes, and is not archived, until an operator has confirmed it.
    this.#awaitsFirstCopy = !member && !isInFleet(restored.databases)
    const ended = keepTokens ? 0 : restored.tokens.length
    const sentences = [
      `all nodes were empty, so the cluster was restored from its archive, as of ${describeMoment(restored)}`,
      truncation &&
        `The final segments of ${truncation.timeline} are missing from the backup storage. The timeline reached #${truncation.shutdownIndex} when the cluster shut down, so acknowledged writes after #${truncation.index} may be lost. Look for the segments in another copy of the bucket, and check the bucket's lifecycle and replication rules`,
      !hasClosed &&
        'Not all of the previous nodes recorded a graceful shutdown, so writes after that time may be missing',
      ended > 0 &&
        `The previous cluster's tokens (${ended}) are no longer valid. Create new tokens`,
    ]
    emit({ kind: 'archiveRestored', message: sentences.filter(Boolean).join('. ') })
  }

  async #listWhenAvailable({ emit }: StartupContext): Promise<string[] | undefined> {
    const { joinOnly, signal } = this.#options
    using scope = new AbortScope(signal, this.#starting.signal)
    // A node that skipped the archive would bootstrap an empty cluster, which `joinOnly` forbids.
    const ifUnavailable = joinOnly ? 'wait' : this.#archive.ifUnavailable
    const onWaiting = (reason: string): void => void (this.#reason = reason)
    return await readAtStartup({ ifUnavailable, signal: scope.signal, onWaiting, emit }, (until) =>
      this.#listTimelines(until),
    )
  }

  #listTimelines(signal?: AbortSignal): Promise<string[]> {
    return findHistories(this.#archive.url, { ...storeOptionsOf(this.#archive), signal })
  }
}

function wait(reason: string): BootstrapDecision {
  return { kind: 'wait', reason }
}
