import type { RawNode } from '@quorumlite/raft'
import { backoffMs, type Clock, type Timer, Wakeup } from '@quorumlite/runtime'
import type { Corruption, PublishedIndex, SqlClient } from '@quorumlite/sql'
import type { ReplicaStorage, PagePosition } from '@quorumlite/storage'
import {
  QuorumliteError,
  errorToFailure,
  failureToError,
  type IntegrityStatus,
} from '@quorumlite/wire'
import type { NamedPage, NodeEventListener, RepairedEvent } from '../../api/events.ts'
import type { ApplyQueue } from '../apply/apply-queue.ts'
import type { DatabaseAvailability } from '../checkpoint/database-availability.ts'
import type { LeaderActivation } from '../leadership/leader-activation.ts'
import type { StepDown } from '../leadership/step-down-if-unhealthy.ts'
import type { PeerNetwork } from '../raft/peer-network.ts'
import type { ReadIndexBatcher } from '../reads/read-index-batcher.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { WriteService } from '../writes/write-service.ts'
import type { DatabaseRebuild } from './database-rebuild.ts'
import { locateDamage, type LocatedDamage } from './locate-disk-damage.ts'

/** Fetches the pages of a peer's checkpoint, in place of those on disk. */
export interface PeerPages {
  /**
   * `isWanted` is checked before the transfer starts and while it waits. False aborts the transfer.
   */
  fetch(nodeId: number, damage: LocatedDamage, isWanted: () => boolean): Promise<void>
}

export interface RepairOptions {
  readonly raft: RawNode
  readonly state: StateMachine
  readonly sql: SqlClient
  readonly storage: ReplicaStorage
  readonly network: Pick<PeerNetwork, 'isConnected'>
  readonly published: PublishedIndex
  readonly writes: WriteService
  readonly readIndexes: ReadIndexBatcher
  readonly databases: DatabaseAvailability
  readonly queue: ApplyQueue
  readonly rebuild: DatabaseRebuild
  readonly peerPages: PeerPages
  readonly leader: LeaderActivation
  readonly stepDown: StepDown
  readonly clock: Clock
  readonly onEvent: NodeEventListener
  readonly onFailure: (cause: unknown) => void
}

/** The pause before the repair tries all sources again. */
const RETRY_MS = 2_000
/**
 * If the node is serving requests despite corrupt pages on disk, each repair attempt interrupts
 * service. Attempts therefore back off exponentially, up to this limit.
 */
const RETRY_MS_MAX = 10 * 60_000
/**
 * No more damaged pages are noted once this many are known. Further ones are found again after
 * these are repaired.
 */
const DAMAGED_PAGES_MAX = 4_096

const REMEDY =
  'Start the other nodes so that this node can fetch intact pages from them. If none of them has intact pages, remove this node, ' +
  'move its data directory aside, and let it rejoin. A single-node cluster must be restored from its latest backup.'

type Source = Pick<RepairedEvent, 'from' | 'nodeId'>

/**
 * Repairs the databases when the SQL worker finds corruption: from this node's disk, whose pages
 * have hashes of their own, or from a peer. Meanwhile this node answers no requests that need the
 * databases. Its log is intact, so it still follows the leader, votes and acknowledges entries.
 *
 * Damaged blocks on disk are repaired in the same way, from a peer. While no peer has them, the
 * node serves, and only statements that need them fail.
 */
export class Repair {
  readonly #options: RepairOptions
  #lastError = ''
  #isRunning = false
  #isStarted = false
  #isStopped = false
  /** Interrupts the pause or the transfer that the repair is waiting for. */
  readonly #interruption: Wakeup
  #startedMs = 0
  /**
   * Whether corruption was found while a snapshot was being installed. It may then be in the pages
   * of that snapshot.
   */
  #isNewSnapshotCorrupt = false
  /**
   * Set if the rebuild has failed even with the pages that a peer has sent. The next transfer then
   * fetches all pages.
   */
  #needsAllPages = false
  /** Pages that could not be read from disk, by `keyOf`. */
  readonly #damaged = new Map<string, PagePosition>()
  /** Pages that were corrupt in memory, and that may be damaged on disk, too. */
  #suspects: readonly PagePosition[] = []
  /**
   * Set while damaged pages wait for the next attempt to repair them. `checkedIndex` is the index
   * of the checkpoint in which the damage was last checked.
   */
  #waiting: { timer: Timer; checkedIndex: number | undefined } | undefined
  #failedAttempts = 0
  #retryAtMs = 0
  #isFailureReported = false
  readonly #counts = { mismatches: 0, repairs: 0 }
  #lastRepair: IntegrityStatus['lastRepair']

  constructor(options: RepairOptions) {
    this.#options = options
    this.#interruption = new Wakeup(options.clock)
  }

  get status(): Pick<IntegrityStatus, 'outOfService' | 'mismatches' | 'repairs' | 'lastRepair'> {
    const reason = this.#options.databases.corruption?.message ?? ''
    const error = this.#lastError === '' ? '' : `; not repaired yet: ${this.#lastError}. ${REMEDY}`
    return { ...this.#counts, outOfService: reason + error, lastRepair: this.#lastRepair }
  }

  /** Called when the node serves requests, and so can be repaired by its peers. */
  start(): void {
    const { sql } = this.#options
    sql.on('corruption', (corruption) => this.#onCorruption(corruption))
    sql.on('damagedBlock', (page) => this.onDamaged([page]))
    this.#isStarted = true
  }

  stop(): void {
    this.#isStopped = true
    this.#waiting?.timer.cancel()
    this.#interrupt(new QuorumliteError('CLOSED', 'the node is shutting down'))
  }

  isKnown(page: PagePosition): boolean {
    return this.#damaged.has(keyOf(page))
  }

  /**
   * Starts the repair of pages that cannot be read from disk; page 0 stands for a map block.
   * `isReported` says that the caller has already called `reportDiskDamage` for them.
   */
  onDamaged(pages: readonly PagePosition[], isReported = false): void {
    const added = pages.filter((page) => !this.isKnown(page))
    const hasRoom = this.#damaged.size < DAMAGED_PAGES_MAX
    if (!this.#isStarted || this.#isStopped) return
    if (added.length === 0 || !hasRoom) {
      // A peer may have connected since the last check, as it does just after a restart.
      if (this.#waiting && this.#mayRepair) this.#repairOrWait()
      return
    }
    for (const page of added) this.#damaged.set(keyOf(page), page)
    if (!isReported) this.reportDiskDamage(added)
    this.#repairOrWait()
  }

  reportDiskDamage(pages: readonly PagePosition[]): void {
    this.#reportCorruption('disk', this.#describe(pages), pages)
  }

  reportRepair(event: Omit<RepairedEvent, 'kind' | 'message'>): void {
    const { clock, onEvent } = this.#options
    this.#counts.repairs += 1
    this.#lastRepair = { ...event, nodeId: event.nodeId ?? 0, atMs: Math.floor(clock.wallMs()) }
    const source = event.from === 'peer' ? `node ${event.nodeId}` : event.from
    const message = `repaired corrupt pages from ${source} in ${event.tookMs} ms`
    onEvent({ kind: 'repaired', message, ...event })
  }

  /** Called when the leader's snapshot has replaced the databases, which may complete a repair. */
  onSnapshotInstalled(): void {
    const { databases, queue, state, raft } = this.#options
    if (!databases.corruption) return
    if (this.#isNewSnapshotCorrupt) return this.#start()
    queue.open(state.appliedIndex)
    this.#finish({ from: 'peer', nodeId: raft.leader })
  }

  /** Counts corrupt pages and reports them to the application. */
  #reportCorruption(
    where: 'memory' | 'disk',
    message: string,
    pages: readonly { readonly database: number; readonly pgno: number }[],
  ): void {
    const { state, onEvent } = this.#options
    this.#counts.mismatches += Math.max(1, pages.length)
    const named = pages.map(({ database, pgno }): NamedPage => ({
      database: state.databases.get(database)?.name ?? `#${database}`,
      pgno,
    }))
    onEvent({ kind: 'damaged', where, message, pages: named })
  }

  #describe(pages: readonly PagePosition[]): string {
    const { database, pgno } = pages[0]!
    const name = this.#options.state.databases.get(database)?.name ?? `#${database}`
    const more = pages.length > 1 ? ` (along with ${pages.length - 1} more)` : ''
    const what = pgno === 0 ? 'the page map' : `page ${pgno}`
    return `${what} of database '${name}' is corrupt on disk${more}`
  }

  /**
   * Starts the repair of the damaged pages if a peer may have them. Otherwise checks again later.
   */
  #repairOrWait(checkedIndex?: number): void {
    const { sql, clock } = this.#options
    this.#waiting?.timer.cancel()
    this.#waiting = undefined
    if (this.#damaged.size === 0 || this.#isStopped) return
    const why = this.#describe([...this.#damaged.values()])
    if (this.#mayRepair) {
      const failure = errorToFailure(new QuorumliteError('DIVERGED', why))
      sql.send({ kind: 'discardDatabases', failure })
      this.#stopServing(why)
      return this.#start()
    }
    if (this.#isServing && !this.#hasPeer)
      this.#reportFailure(`${why}, and cannot be repaired because no peer is connected`)
    const timer = clock.setTimer(RETRY_MS, () => {
      this.#checkDamaged().catch((cause: unknown) => {
        if (!this.#isStopped) this.#options.onFailure(cause)
      })
    })
    this.#waiting = { timer, checkedIndex }
  }

  get #mayRepair(): boolean {
    return this.#isServing && this.#hasPeer && this.#options.clock.nowMs() >= this.#retryAtMs
  }

  get #isServing(): boolean {
    const { databases } = this.#options
    return databases.state === 'serving' && !databases.corruption && !this.#isRunning
  }

  get #hasPeer(): boolean {
    const { network, state } = this.#options
    return this.#peers().some(
      (nodeId) => network.isConnected(nodeId) && !state.members.get(nodeId)?.spare,
    )
  }

  /**
   * Checks whether the damage still exists, and continues the repair if so. Writes, a drop or a
   * snapshot may have replaced the damaged blocks.
   */
  async #checkDamaged(): Promise<void> {
    const { storage } = this.#options
    const index = storage.checkpoint?.index
    if (index !== this.#waiting?.checkedIndex) {
      const pages = [...this.#damaged.values()]
      if (!(await locateDamage(storage, pages)).isConfirmed) this.#forget(pages)
    }
    this.#repairOrWait(index)
  }

  #forget(pages: readonly PagePosition[]): void {
    for (const page of pages) this.#damaged.delete(keyOf(page))
    this.#failedAttempts = 0
    this.#retryAtMs = 0
    this.#isFailureReported = false
  }

  #reportFailure(why: string): void {
    if (this.#isFailureReported) return
    this.#isFailureReported = true
    this.#options.onEvent({ kind: 'repairFailed', message: `${why}. ${REMEDY}` })
  }

  /** Called when the SQL worker has found corruption, and has discarded its databases. */
  #onCorruption({ failure, pages, isUnreadable }: Corruption): void {
    const { databases, rebuild } = this.#options
    const { message } = failureToError(failure)
    if (!isUnreadable) this.#reportCorruption('memory', message, pages)
    if (pages.length > 0) this.#suspects = pages
    if (databases.corruption) rebuild.stop(new QuorumliteError('DIVERGED', message))
    else this.#stopServing(message)
    if (databases.state === 'installing') this.#isNewSnapshotCorrupt = true
    else this.#start()
  }

  /** Fails all requests, so that clients retry on other nodes, and steps down as leader. */
  #stopServing(why: string): void {
    const { databases, queue, writes, sql, readIndexes, published, stepDown, clock } = this.#options
    this.#startedMs = clock.nowMs()
    const error = new QuorumliteError('DIVERGED', `this node is repairing corrupt data: ${why}`)
    databases.onCorruption(error)
    queue.close()
    writes.endTerm()
    sql.refuseAll(error)
    readIndexes.failAll(error)
    published.abandon()
    stepDown.transferNow()
  }

  #start(): void {
    if (this.#isRunning || this.#isStopped) return
    this.#isRunning = true
    const { databases, onFailure } = this.#options
    databases
      .repair(
        () => this.#run(),
        () => this.#interrupt(interruptedBySnapshot()),
      )
      .catch((cause: unknown) => onFailure(cause))
      .finally(() => {
        this.#isRunning = false
        this.#repairOrWait()
      })
  }

  async #run(): Promise<void> {
    this.#isNewSnapshotCorrupt = false
    while (!this.#isInterrupted) {
      if (await this.#tryAllSources()) return
      if (this.#isInterrupted) return
      this.#reportFailure(this.#lastError)
      await this.#interruption.wait(RETRY_MS)
    }
  }

  get #isInterrupted(): boolean {
    return this.#isStopped || this.#options.databases.state === 'installing'
  }

  #interrupt(cause: QuorumliteError): void {
    this.#options.rebuild.stop(cause)
    this.#interruption.wake()
  }

  /**
   * Tries to repair the databases from the disk, and then from each peer. Returns whether the node
   * serves again.
   */
  async #tryAllSources(): Promise<boolean> {
    const { rebuild, storage, clock, raft } = this.#options
    const locate = (pages: readonly PagePosition[]) => locateDamage(storage, pages)
    const suspects = this.#suspects
    if ((await locate(suspects)).isConfirmed)
      for (const page of suspects) this.#damaged.set(keyOf(page), page)
    const damaged = [...this.#damaged.values()]
    const damage = await locate(damaged)
    const rebuilds = async (): Promise<boolean> =>
      !this.#isInterrupted && (await this.#succeeds(() => rebuild.run()))
    if (damaged.length === 0 && (await rebuilds())) return this.#finish({ from: 'disk' })
    const peers = this.#peers()
    if (peers.length === 0) this.#lastError ||= 'there is no peer to repair from'
    for (const nodeId of peers) {
      if (this.#isInterrupted) return false
      const isRepaired = await this.#succeeds(async () => {
        const needsAllPages = this.#needsAllPages || damage.needsAllPages
        await this.#fetch(nodeId, { ...damage, needsAllPages })
        this.#forget(damaged)
        // If the following rebuild fails, no page on disk can be trusted. `#finish` resets the
        // flag.
        this.#needsAllPages = true
        await rebuild.run()
      })
      if (isRepaired) return this.#finish({ from: 'peer', nodeId })
    }
    const why = this.#lastError
    if (damaged.length === 0 || !(await rebuilds())) return false
    this.#reportFailure(
      `${this.#describe(damaged)}, so statements that need it will fail; the repair did not succeed: ${why}`,
    )
    // The pause depends on the node id, because nodes that are being repaired at the same time
    // refuse each other's requests.
    const backoff = { firstMs: RETRY_MS * (1 + (raft.id % 8)), maxMs: RETRY_MS_MAX }
    this.#retryAtMs = clock.nowMs() + backoffMs(++this.#failedAttempts, backoff)
    return this.#finish(undefined)
  }

  /** The other members. The leader is first, because it has applied the most. */
  #peers(): number[] {
    const { raft, state } = this.#options
    const { id, leader } = raft
    const others = state.members.all().map(({ nodeId }) => nodeId)
    return others
      .filter((nodeId) => nodeId !== id)
      .toSorted((a, b) => Number(b === leader) - Number(a === leader) || a - b)
  }

  /**
   * Fetches pages from a peer. The transfer may have to wait for a snapshot that is being received,
   * and is cancelled when that snapshot is installed.
   */
  async #fetch(nodeId: number, damage: LocatedDamage): Promise<void> {
    let isWanted = true
    const fetched = this.#options.peerPages.fetch(nodeId, damage, () => isWanted)
    fetched.catch(() => undefined)
    try {
      await Promise.race([fetched, this.#interruption.wait()])
    } finally {
      // This ends the wait above, if the transfer was first.
      this.#interruption.wake()
      isWanted = false
    }
    if (this.#isInterrupted) throw interruptedBySnapshot()
  }

  async #succeeds(attempt: () => Promise<void>): Promise<boolean> {
    try {
      await attempt()
      return true
    } catch (cause) {
      if (this.#isInterrupted) return false
      // Corruption, peer failures and network errors are not fatal.
      if (!(cause instanceof QuorumliteError)) throw cause
      this.#lastError = cause.message
      return false
    }
  }

  /** Lets the node serve again. `source` is undefined if the damaged pages remain unrepaired. */
  #finish(source: Source | undefined): true {
    const { databases, leader, clock } = this.#options
    databases.onRestored()
    this.#lastError = ''
    this.#needsAllPages = false
    this.#suspects = []
    if (source) {
      this.#isFailureReported = false
      this.reportRepair({ ...source, tookMs: Math.round(clock.nowMs() - this.#startedMs) })
    }
    leader.activate()
    return true
  }
}

function keyOf({ database, pgno }: PagePosition): string {
  return `${database} ${pgno}`
}

function interruptedBySnapshot(): QuorumliteError {
  return new QuorumliteError('ABORTED', 'repair interrupted to install a snapshot from the leader')
}
