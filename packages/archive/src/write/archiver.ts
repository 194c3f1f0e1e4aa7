import type { Client } from '@quorumlite/client'
import { systemClock, type Clock } from '@quorumlite/runtime'
import { checkOptions, QuorumliteError, type ErrorCode } from '@quorumlite/wire'
import type { ArchiverOptions } from '../api/options.ts'
import type { ArchiverStatus } from '../api/results.ts'
import { intervalsOf, RULES, type Intervals } from '../check-options.ts'
import { Layout, timelineIdOf } from '../objects/layout.ts'
import { pruneTimeline } from '../retention.ts'
import { openStore } from '../stores/open-store.ts'
import { Condition, pause, Scope } from '../waiting.ts'
import { checkShared, checkStore } from './check-archive.ts'
import { LogWriter } from './log-writer.ts'
import { Rounds } from './rounds.ts'
import { probeCluster, type TimelineContext } from './timeline-context.ts'

/** No later attempt with the same client would succeed. */
const FINAL_CODES: ReadonlySet<ErrorCode> = new Set([
  'AUTHENTICATION_FAILED',
  'CLOSED',
  'PERMISSION_DENIED',
  'WRONG_CLUSTER',
])
const DRAIN_MS = 3_000
const FIRST_RETRY_MS = 100
const RETRY_MS_MAX = 5_000
/** With a segment a second, that makes three requests a second for any number of databases. */
const FILES_PER_SECOND = 2
const FILES_MIN = 8
/** Retention runs this often within `keep`, since it has to list the files of the databases. */
const PRUNES_PER_KEEP = 24
const PRUNE_EVERY_MS_MAX = 6 * 3_600_000

type Task = 'start' | 'follow' | 'flush' | 'round' | 'shared' | 'prune'

/**
 * Archives all databases of a cluster continuously, until `signal` aborts. It continues where any
 * earlier archiver has stopped, and several may run at once. It never delays a write. If the store
 * or the cluster fails, it reports that in its status and keeps trying.
 *
 * The client needs the role `admin` for all databases.
 *
 * @throws QuorumliteError INVALID_ARGUMENT, at the start; PERMISSION_DENIED, AUTHENTICATION_FAILED,
 * WRONG_CLUSTER or CLOSED if the client cannot be used any more
 * @example
 * await runArchiver(client, { url: 's3://backups/shop', onStatus: (status) => gauge.set(status.lagMs), signal })
 */
export async function runArchiver(client: Client, options: ArchiverOptions): Promise<void> {
  checkOptions(options, RULES.archiver)
  await new Archiver(client, options).run()
}

class Archiver {
  readonly #client: Client
  readonly #options: ArchiverOptions
  readonly #intervals: Intervals
  readonly #clock: Clock
  readonly #written = { objects: 0, bytes: 0 }
  readonly #errors = new Map<Task, QuorumliteError>()
  #lastError: ArchiverStatus['lastError']
  #failures = 0
  #retention: ArchiverStatus['retention']
  #timeline: { context: TimelineContext; log: LogWriter; rounds: Rounds } | undefined
  /** When the end of the log was last known to be restorable. */
  #restorableMs: number

  constructor(client: Client, options: ArchiverOptions) {
    this.#client = client
    this.#options = options
    this.#intervals = intervalsOf(options)
    this.#clock = options.clock ?? systemClock
    this.#retention = this.#intervals.keepMs === Infinity ? 'off' : 'on'
    this.#restorableMs = this.#clock.nowMs()
  }

  async run(): Promise<void> {
    while (!this.#options.signal.aborted) {
      using scope = new Scope(undefined)
      const tasks = [this.#archive(scope), this.#drain(scope), this.#tick(scope)]
      try {
        await Promise.race(tasks)
      } catch (error) {
        const hasTimeline = (error as QuorumliteError).code === 'TIMELINE_CHANGED' && this.#timeline
        if (!hasTimeline) throw error
      } finally {
        scope.abort()
        await Promise.allSettled(tasks)
      }
      this.#report()
      this.#timeline = undefined
      this.#errors.clear()
    }
  }

  /** Archives one timeline, until a failure that no retry helps against. */
  async #archive({ signal }: Scope): Promise<void> {
    const [client, clock, written] = [this.#client, this.#clock, this.#written]
    const store = openStore(this.#options.url, this.#options, signal)
    const source = { preferFollower: true, signal }
    const { clusterId, position } = await this.#retry('start', signal, async () => {
      await checkStore(store)
      return probeCluster(client, source)
    })
    const layout = new Layout(store, timelineIdOf(clusterId, position.timelineId))
    const changes = new Condition(clock, signal)
    const context = { client, layout, clock, signal, changes, source, written }
    const log = new LogWriter(context)
    const rounds = new Rounds(context, log)
    this.#timeline = { context, log, rounds }
    await Promise.all([
      this.#retry('follow', signal, () => log.follow(() => this.#errors.delete('follow'))),
      this.#writeSegments(context, log),
      this.#writeRounds(context, log, rounds),
      this.#watchSharing(context),
      this.#prune(context, rounds),
    ])
  }

  async #writeSegments({ changes, signal }: TimelineContext, log: LogWriter): Promise<never> {
    for (;;) {
      const dueMs = this.#clock.nowMs() + this.#intervals.everyMs
      await this.#retry('flush', signal, () => log.flush())
      await changes.until(() => log.isUrgent, dueMs - this.#clock.nowMs())
    }
  }

  async #writeRounds(context: TimelineContext, log: LogWriter, rounds: Rounds): Promise<never> {
    const { changes, signal, clock } = context
    const { everyMs, ltxEveryMs } = this.#intervals
    const filesPerRound = Math.max(FILES_MIN, Math.floor((FILES_PER_SECOND * ltxEveryMs) / 1000))
    await changes.until(() => log.isFollowing)
    for (let dueMs = clock.nowMs(); ;) {
      const isScheduled = clock.nowMs() >= dueMs
      const nextMs = isScheduled ? clock.nowMs() + ltxEveryMs : dueMs
      const filesMax = isScheduled ? filesPerRound : 0
      if (await this.#retry('round', signal, () => rounds.run({ filesMax }))) dueMs = nextMs
      // Looking at each commit would cost more than this delay.
      do await pause(Math.min(everyMs, 1_000), clock, signal)
      while (clock.nowMs() < dueMs && !rounds.isUrgent)
    }
  }

  async #watchSharing({ layout, signal, clock }: TimelineContext): Promise<void> {
    const { sharedWith } = this.#options
    // Other nodes may still be starting, so the first checks follow each other more closely.
    for (let pauseMs = this.#intervals.everyMs; sharedWith; pauseMs *= 2) {
      await this.#retry('shared', signal, async () => checkShared(layout.store, await sharedWith()))
      await pause(Math.min(pauseMs, this.#intervals.ltxEveryMs), clock, signal)
    }
  }

  async #prune({ layout, signal, clock, changes }: TimelineContext, rounds: Rounds): Promise<void> {
    const { keepMs, ltxEveryMs } = this.#intervals
    const everyMs = Math.max(ltxEveryMs, Math.min(keepMs / PRUNES_PER_KEEP, PRUNE_EVERY_MS_MAX))
    while (this.#retention !== 'off') {
      await changes.until(() => !rounds.isBridging)
      const period = { nowMs: clock.wallMs(), keepMs, jumpMsMin: 10 * ltxEveryMs }
      try {
        const { oldest } = await pruneTimeline(layout, period, false)
        if (oldest) rounds.setOldest(oldest)
        this.#retention = 'on'
        this.#errors.delete('prune')
      } catch (error) {
        if ((error as QuorumliteError).code === 'ARCHIVE_REFUSED') this.#retention = 'refused'
        else this.#fail('prune', signal, error)
      }
      await pause(this.#errors.has('prune') ? ltxEveryMs : everyMs, clock, signal)
    }
  }

  /** Resolves after the signal of the caller, when the acknowledged writes are in the store or the time is over. */
  async #drain({ signal }: Scope): Promise<void> {
    const { signal: stop, drainMs = DRAIN_MS } = this.#options
    await new Promise((resolve) => {
      stop.addEventListener('abort', resolve, { signal })
      signal.addEventListener('abort', resolve)
    })
    const timeline = this.#timeline
    if (!timeline || signal.aborted || drainMs === 0) return
    const { log, rounds, context } = timeline
    const upload = async (): Promise<void> => {
      // What has been read is uploaded also if the cluster does not answer any more.
      const flushed = log.flush().catch(() => undefined)
      try {
        for await (const { position } of this.#client.commits({ pages: false, signal })) {
          await log.reach(position.index)
          break
        }
        await context.changes.until(() => !rounds.isBridging)
      } catch {
        await flushed
      }
    }
    await Promise.race([upload(), pause(drainMs, this.#clock, signal)])
  }

  async #tick({ signal }: Scope): Promise<never> {
    for (;;) {
      this.#report()
      await pause(Math.min(this.#intervals.everyMs, 1_000), this.#clock, signal)
    }
  }

  async #retry<Result>(
    task: Task,
    signal: AbortSignal,
    attempt: () => Promise<Result>,
  ): Promise<Result> {
    for (let pauseMs = FIRST_RETRY_MS; ; pauseMs = Math.min(2 * pauseMs, RETRY_MS_MAX)) {
      try {
        const result = await attempt()
        this.#errors.delete(task)
        this.#report()
        return result
      } catch (error) {
        if (!this.#errors.has(task)) pauseMs = FIRST_RETRY_MS
        this.#fail(task, signal, error)
      }
      await pause(pauseMs, this.#clock, signal)
    }
  }

  /** Throws the failure if it ends the work on this timeline. */
  #fail(task: Task, signal: AbortSignal, cause: unknown): void {
    const error =
      cause instanceof QuorumliteError
        ? cause
        : new QuorumliteError('INTERNAL', `the archiver has failed: ${String(cause)}`, { cause })
    if (signal.aborted || FINAL_CODES.has(error.code) || error.code === 'TIMELINE_CHANGED')
      throw error
    this.#errors.set(task, error)
    this.#lastError = { error, timeMs: this.#clock.wallMs() }
    this.#failures++
    this.#report()
  }

  #report(): void {
    const { log, rounds, context } = this.#timeline ?? {}
    const catalog = rounds?.catalog
    const state = !log?.isFollowing ? 'starting' : rounds!.isBridging ? 'bridging' : 'following'
    const nowMs = this.#clock.nowMs()
    if (state === 'following') this.#restorableMs = nowMs - log!.lagMs
    const gap = log?.notes.find((note) => note.isGap && note.through.index > (catalog?.index ?? 0))
    const end = gap?.after ?? log?.end
    const to = catalog && (end!.index > catalog.index ? end! : catalog.ranges.at(-1)!.to)
    this.#options.onStatus?.({
      state,
      timeline: context?.layout.id,
      lagMs: Math.round(nowMs - this.#restorableMs),
      range: to && { from: rounds!.oldest!, to },
      error: [...this.#errors.values()][0],
      lastError: this.#lastError,
      retention: this.#retention,
      pendingBytes: log?.pendingBytes ?? 0,
      objectsWritten: this.#written.objects,
      bytesWritten: this.#written.bytes,
      failures: this.#failures,
      gaps: log?.gaps ?? 0,
    })
  }
}
