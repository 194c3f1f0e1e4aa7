import type { RawNode } from '@quorumlite/raft'
import type { Clock, Timer } from '@quorumlite/runtime'
import type { Corruption, PublishedIndex, SqlClient } from '@quorumlite/sql'
import { QuorumliteError, failureToError, type IntegrityStatus } from '@quorumlite/wire'
import type { NamedPage, NodeEventListener, RepairedEvent } from '../../api/events.ts'
import type { ApplyQueue } from '../apply/apply-queue.ts'
import type { DatabaseAvailability } from '../checkpoint/database-availability.ts'
import type { LeaderActivation } from '../leadership/leader-activation.ts'
import type { StepDown } from '../leadership/step-down.ts'
import type { ReadIndexBatcher } from '../reads/read-index-batcher.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { WriteService } from '../writes/write-service.ts'
import type { DatabaseRebuild } from './database-rebuild.ts'

/** Fetches the pages of a peer's checkpoint, in place of those on disk. */
export interface PeerPages {
  /** `whole`: no page on disk can be reused. `isWanted` is checked before the transfer starts and while it waits. */
  fetch(
    nodeId: number,
    options: { readonly whole: boolean; readonly isWanted: () => boolean },
  ): Promise<void>
}

export interface RepairOptions {
  readonly raft: RawNode
  readonly state: StateMachine
  readonly sql: SqlClient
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

/** Between two attempts with all sources. */
const RETRY_MS = 2_000

const REMEDY =
  'Start the other nodes, which have intact pages. If none has: remove this node, move its directory away, and let it join ' +
  'again; a cluster of one node has to be restored from its last copy.'

type Source = Pick<RepairedEvent, 'from' | 'nodeId'>

/**
 * Repairs the databases when the SQL worker finds corruption: from this node's disk, whose pages
 * have hashes of their own, or from a peer. Meanwhile this node answers no requests. Its log is
 * intact, so it still follows the leader, votes and acknowledges entries.
 */
export class Repair {
  readonly #options: RepairOptions
  #lastError = ''
  #isRunning = false
  #isStopped = false
  /** Ends what the repair waits for. */
  #wake: (() => void) | undefined
  #startedMs = 0
  /** Corruption was found while a snapshot was being installed, perhaps in the pages of that snapshot. */
  #isNewSnapshotCorrupt = false
  /** The pages that a peer sent to complete those on disk were corrupt: the next transfer has all pages. */
  #needsAllPages = false
  readonly #counts = { mismatches: 0, repairs: 0 }
  #lastRepair: IntegrityStatus['lastRepair']

  constructor(options: RepairOptions) {
    this.#options = options
  }

  get status(): Pick<IntegrityStatus, 'outOfService' | 'mismatches' | 'repairs' | 'lastRepair'> {
    const reason = this.#options.databases.corruption?.message ?? ''
    const error = this.#lastError === '' ? '' : `; not repaired yet: ${this.#lastError}. ${REMEDY}`
    return { ...this.#counts, outOfService: reason + error, lastRepair: this.#lastRepair }
  }

  /** Called when the node serves requests, and so can be repaired by its peers. */
  start(): void {
    this.#options.sql.on('corruption', (corruption) => this.#onCorruption(corruption))
  }

  stop(): void {
    this.#isStopped = true
    this.#interrupt(new QuorumliteError('CLOSED', 'the node is stopping'))
  }

  /** Counts corrupt pages and reports them to the application. */
  reportCorruption(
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

  reportRepair(event: Omit<RepairedEvent, 'kind' | 'message'>): void {
    const { clock, onEvent } = this.#options
    this.#counts.repairs += 1
    this.#lastRepair = { ...event, nodeId: event.nodeId ?? 0, atMs: Math.floor(clock.wallMs()) }
    const source = event.from === 'peer' ? `node ${event.nodeId}` : event.from
    const message = `the corrupt pages were repaired from ${source} in ${event.tookMs} ms`
    onEvent({ kind: 'repaired', message, ...event })
  }

  /** The leader's snapshot has replaced the databases. */
  onSnapshotInstalled(): void {
    const { databases, queue, state, raft } = this.#options
    if (!databases.corruption) return
    if (this.#isNewSnapshotCorrupt) return this.#start()
    queue.open(state.appliedIndex)
    this.#finish({ from: 'peer', nodeId: raft.leader })
  }

  /** The SQL worker has discarded its databases. */
  #onCorruption({ failure, pages }: Corruption): void {
    const { databases, rebuild, queue, clock } = this.#options
    const { message } = failureToError(failure)
    this.reportCorruption('memory', message, pages)
    if (databases.corruption) {
      rebuild.stop(new QuorumliteError('DIVERGED', message))
    } else {
      this.#startedMs = clock.nowMs()
      const error = new QuorumliteError('DIVERGED', `this node repairs itself: ${message}`)
      databases.onCorruption(error)
      queue.close()
      this.#stopServing(error)
    }
    if (databases.state === 'installing') this.#isNewSnapshotCorrupt = true
    else this.#start()
  }

  /** Fails all requests, so that clients repeat them at other nodes, and gives up the leadership. */
  #stopServing(error: QuorumliteError): void {
    const { writes, sql, readIndexes, published, stepDown } = this.#options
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
      .finally(() => (this.#isRunning = false))
  }

  async #run(): Promise<void> {
    this.#isNewSnapshotCorrupt = false
    let isReported = false
    while (!this.#isInterrupted) {
      const source = await this.#tryAllSources()
      if (source) return this.#finish(source)
      if (this.#isInterrupted) return
      if (!isReported) {
        const message = `${this.#lastError}. ${REMEDY}`
        this.#options.onEvent({ kind: 'repairFailed', message })
      }
      isReported = true
      await this.#pause()
    }
  }

  get #isInterrupted(): boolean {
    return this.#isStopped || this.#options.databases.state === 'installing'
  }

  #interrupt(cause: QuorumliteError): void {
    this.#options.rebuild.stop(cause)
    this.#wake?.()
  }

  /** Returns the source of the intact pages; undefined if no source had them. */
  async #tryAllSources(): Promise<Source | undefined> {
    const { rebuild } = this.#options
    if (await this.#succeeds(() => rebuild.run())) return { from: 'disk' }
    const peers = this.#peers()
    if (peers.length === 0) this.#lastError ||= 'there is no peer'
    for (const nodeId of peers) {
      if (this.#isInterrupted) return undefined
      const isRepaired = await this.#succeeds(async () => {
        await this.#fetch(nodeId, this.#needsAllPages)
        // If the rebuild fails, no page on disk can be trusted.
        this.#needsAllPages = true
        await rebuild.run()
      })
      if (isRepaired) return { from: 'peer', nodeId }
    }
    return undefined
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

  /** The transfer may wait for a snapshot that is being received. It is cancelled when that one is installed. */
  async #fetch(nodeId: number, whole: boolean): Promise<void> {
    let isWanted = true
    const fetched = this.#options.peerPages.fetch(nodeId, { whole, isWanted: () => isWanted })
    fetched.catch(() => undefined)
    try {
      await Promise.race([fetched, new Promise<void>((resolve) => (this.#wake = resolve))])
    } finally {
      this.#wake = undefined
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
      // Corruption and failures of peers or the network do not end the node.
      if (!(cause instanceof QuorumliteError)) throw cause
      this.#lastError = cause.message
      return false
    }
  }

  #finish(source: Source): void {
    const { databases, leader, clock } = this.#options
    databases.onRestored()
    this.#lastError = ''
    this.#needsAllPages = false
    this.reportRepair({ ...source, tookMs: Math.round(clock.nowMs() - this.#startedMs) })
    leader.activate()
  }

  async #pause(): Promise<void> {
    let timer: Timer | undefined
    await new Promise<void>((resolve) => {
      this.#wake = resolve
      timer = this.#options.clock.setTimer(RETRY_MS, resolve)
    })
    timer?.cancel()
    this.#wake = undefined
  }
}

function interruptedBySnapshot(): QuorumliteError {
  return new QuorumliteError('ABORTED', 'a snapshot of the leader repairs this node')
}
