import { type Clock, sleep } from '@quorumlite/runtime'
import type { SqlClient } from '@quorumlite/sql'
import type { ReplicaStorage, StoragePurge } from '@quorumlite/storage'
import { type MemberPurge, QuorumliteError } from '@quorumlite/wire'
import type { LogRetention } from '../checkpoint/log-retention.ts'
import type { SpareMode } from '../membership/spare-mode.ts'
import type { SnapshotExchange } from '../snapshot/snapshot-exchange.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'

export interface NodePurgeOptions {
  readonly state: StateMachine
  readonly sql: SqlClient
  readonly storage: ReplicaStorage
  readonly snapshots: SnapshotExchange
  readonly retention: LogRetention
  readonly spare: SpareMode
  readonly clock: Clock
  /** Lists this node's quarantine directories, which only an operator may delete. */
  readonly listQuarantined: () => Promise<readonly string[]>
}

export type PurgeProgress = Pick<MemberPurge, 'state' | 'reason' | 'needsLog'>

/** The work of a purge. After each step, and while it waits, it yields why it is not finished. */
type Steps<Result = void> = AsyncGenerator<string, Result>

interface Job {
  readonly index: number
  /** Whether the node is a spare that has never had a database, so that it needs no log. */
  readonly isEmpty: boolean
  readonly steps: Steps
  state: 'working' | 'purged' | 'failed'
  reason: string
}

/** The work pauses when no request has come for this long, because the caller has given up. */
const IDLE_MS = 15_000
/**
 * Each step is followed by a pause as long as the step, within these bounds, so that appends to the
 * log get half of the disk's time.
 */
const PAUSE_MS_MIN = 20
const PAUSE_MS_MAX = 1_000
/** Followers and streams of commits get this long to read the entries that the purge deletes. */
const LOG_GRACE_MS = 2_000

const USERS_OF_OLD_PAGES = {
  snapshot: 'the node is receiving a snapshot',
  reader: 'a read, export, backup or snapshot transfer is still using old pages',
}

/**
 * Erases from the files of this node all that was dropped, deleted or overwritten before a log
 * index. Its progress is only in memory: after a restart, the next request begins again.
 */
export class NodePurge {
  readonly #options: NodePurgeOptions
  readonly #listeners: (() => void)[] = []
  #job: Job | undefined
  #askedAtMs = 0
  #isRunning = false

  constructor(options: NodePurgeOptions) {
    this.#options = options
  }

  /** Calls `listener` in each purge, once the node has applied the deletions that it erases. */
  onPurge(listener: () => void): void {
    this.#listeners.push(listener)
  }

  /**
   * Begins or continues the purge up to `index` in the background, and returns its progress. A
   * purge at a later index includes an earlier one.
   */
  advance(index: number): PurgeProgress {
    const { state, storage, spare, clock } = this.#options
    const isEmpty =
      spare.isActive && state.databases.isNew && storage.lastIndex() <= state.appliedIndex
    let job = this.#job
    if (!job || job.index < index || (job.isEmpty && !isEmpty)) {
      const steps = isEmpty ? this.#purgeEmpty() : this.#purge(index)
      job = this.#job = {
        index,
        isEmpty,
        steps,
        state: 'working',
        reason: 'the purge has just started',
      }
    }
    this.#askedAtMs = clock.nowMs()
    if (!this.#isRunning) void this.#run()
    const needsLog = job.state === 'working' && !job.isEmpty
    return { state: job.state, reason: job.reason, needsLog }
  }

  /** Runs the steps of the job. Only one step runs at a time, even when the job is replaced. */
  async #run(): Promise<void> {
    const { clock } = this.#options
    this.#isRunning = true
    while (this.#job?.state === 'working' && clock.nowMs() - this.#askedAtMs < IDLE_MS) {
      const startMs = clock.nowMs()
      await runStep(this.#job)
      const pauseMs = Math.min(Math.max(clock.nowMs() - startMs, PAUSE_MS_MIN), PAUSE_MS_MAX)
      await sleep(clock, pauseMs)
    }
    this.#isRunning = false
  }

  async *#purge(index: number): Steps {
    const { storage, retention, clock } = this.#options
    yield* this.#checkpoint(index)
    this.#options.sql.send({ kind: 'purgeRecentCommits' })
    for (const listener of this.#listeners) listener()
    const purge = storage.beginPurge()
    while (!(await purge.renewJournal()))
      yield 'waiting for a log entry in order to start a new journal file'
    let lastOldIndex = storage.lastIndex()
    const graceEndMs = clock.nowMs() + LOG_GRACE_MS
    yield* erasePages(purge)
    while (clock.nowMs() < graceEndMs)
      yield 'waiting for followers and commit streams to read the old log entries'
    for (;;) {
      yield* this.#checkpoint(lastOldIndex)
      for (let peer; (peer = retention.peerThatNeeds(lastOldIndex));)
        yield `node ${peer} still needs the old log entries to catch up after a snapshot`
      await storage.compact(lastOldIndex)
      if (await purge.removeOldJournal()) break
      // An old journal file is still needed, because an append of several records had begun in it.
      yield 'deleting the old log entries'
      lastOldIndex = storage.lastIndex()
    }
    await this.#finish(purge)
  }

  /**
   * Purges a spare that has never had a database. It may still have received part of a snapshot.
   */
  async *#purgeEmpty(): Steps {
    const purge = this.#options.storage.beginPurge()
    yield* erasePages(purge)
    await this.#finish(purge)
  }

  /** Waits until the last checkpoint has at least this index, and writes one if necessary. */
  async *#checkpoint(index: number): Steps {
    const { state, storage, snapshots } = this.#options
    while (state.appliedIndex < index)
      yield `waiting to apply the log up to index ${index} (currently at ${state.appliedIndex})`
    while ((storage.checkpoint?.index ?? 0) < index) {
      yield 'writing a checkpoint'
      try {
        using _pinned = await snapshots.pinCheckpoint(index, { reusesLast: true })
      } catch (error) {
        // These errors only mean that a large commit, a repair or a snapshot delays the checkpoint.
        const code = error instanceof QuorumliteError && error.code
        if (code !== 'UNAVAILABLE' && code !== 'DIVERGED') throw error
      }
    }
  }

  async #finish(purge: StoragePurge): Promise<void> {
    await purge.finish()
    const quarantined = await this.#options.listQuarantined()
    if (quarantined.length === 0) return
    const message = `the node has quarantined data in ${quarantined.join(' and ')}, which must be deleted manually`
    throw new QuorumliteError('PARTIALLY_APPLIED', message)
  }
}

async function* erasePages(purge: StoragePurge): Steps {
  for (let user; (user = await purge.findUserOfOldPages());) yield USERS_OF_OLD_PAGES[user]
  const reason = 'rewriting the data files'
  yield reason
  for await (const _ of purge.eraseGarbage()) yield reason
}

async function runStep(job: Job): Promise<void> {
  try {
    const next = await job.steps.next()
    job.reason = next.value ?? ''
    if (next.done) job.state = 'purged'
  } catch (error) {
    job.state = 'failed'
    job.reason = (error as Error).message
  }
}
