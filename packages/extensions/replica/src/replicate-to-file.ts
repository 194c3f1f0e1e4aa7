import type { Database, OperationOptions } from '@quorumlite/client'
import { REPORT, Deadline, originOf } from '@quorumlite/client/internal'
import { mayPass, watchCommits } from '@quorumlite/feed'
import { AGAIN, type Retries, retry, Wakeup } from '@quorumlite/runtime'
import { checkOptions, QuorumliteError, rule } from '@quorumlite/wire'
import { loadNativeSqlite } from './native-sqlite.ts'
import {
  type FileReplica,
  type FileReplicaOptions,
  type FileReplicaStatus,
  REPLICA_OPTIONS_RULE,
} from './replica-options.ts'
import { ReplicaRounds, type RoundsParts, toReplicaError } from './replica-rounds.ts'
import { WriterClient } from './writer-client.ts'

const INTERVAL_MS = 50
/** A round runs this often without commits too, so that the file's lag stays meaningful. */
const HEARTBEAT_MS = 500
const RETRY_BACKOFF = { firstMs: 250, maxMs: 5000 }

/**
 * Maintains an ordinary SQLite file with the tables and columns of a database that the client may
 * read. Other programs can read the file at any time, and always see a state that the database had.
 * Resolves once the file has caught up, then keeps applying new commits until the replica is closed.
 *
 * A child process writes the file, so this process can read it with any SQLite library.
 *
 * This requires the `read` role, and an administrator must have enabled the change feed. See
 * docs/guides/file-replica.md.
 *
 * @param path a new or empty file, or an earlier replica of the same database
 * @throws QuorumliteError INVALID_ARGUMENT for any other file; STORAGE_LOCKED if another replica is
 * writing it; CHANGES_NOT_ENABLED, PERMISSION_DENIED, DATABASE_NOT_FOUND, REPLICA_FAILED, ABORTED,
 * or any query error
 * @example
 * await using file = await replicateToFile(db, 'shop.db', { mode: 0o640 })
 * console.log(file.status.lagMs, file.status.omitted)
 */
export async function replicateToFile(
  db: Database,
  path: string,
  options: FileReplicaOptions = {},
): Promise<FileReplica> {
  const { clock, closing } = originOf(db)
  checkOptions({ path }, rule.object<{ path: string }>({ path: rule.required(rule.path) }))
  checkOptions(options, REPLICA_OPTIONS_RULE)
  const open = loadNativeSqlite()
  const file = new WriterClient(options.inProcess === true)
  const deadline = new Deadline({ clock, signal: options.signal, parent: closing })
  const parts = { db, file, open, options, deadline }
  let rounds: ReplicaRounds | undefined
  try {
    await file.call('claim', path, options.mode, db.name)
    deadline.throwIfEnded()
    rounds = new ReplicaRounds(parts)
    for (let rows = 0; ; rows = rounds.status.rows) {
      const error = await rounds.run()
      if (!error) return new RunningReplica(rounds, parts)
      // An initial load that is making progress outlasts an interruption.
      if (!mayPass(error) || rounds.status.rows === rows) throw error
    }
  } catch (cause) {
    const error = toReplicaError(cause, path, db.name)
    deadline.end(error)
    await file.close(rounds?.status.syncedAt === undefined)
    throw error
  }
}

class RunningReplica implements FileReplica {
  readonly failed: Promise<QuorumliteError>
  readonly #rounds: ReplicaRounds
  readonly #parts: RoundsParts
  readonly #ended: Promise<void>
  readonly #work: Wakeup
  readonly #waiters = new Set<{ resolve(): void; reject(error: unknown): void }>()
  #notices: Disposable | undefined
  #hasNews = false
  #isClosed = false

  constructor(rounds: ReplicaRounds, parts: RoundsParts) {
    const { db, file, options, deadline } = parts
    this.#rounds = rounds
    this.#parts = parts
    this.#work = new Wakeup(deadline.clock)
    const failure = Promise.withResolvers<QuorumliteError>()
    this.failed = failure.promise
    this.#ended = this.#follow().catch(async (cause: unknown) => {
      const error = deadline.reason ?? toReplicaError(cause, file.state.path, db.name)
      this.#notices?.[Symbol.dispose]()
      await file.close(false)
      deadline.end(error)
      if (this.#isClosed || options.signal?.aborted) return
      failure.resolve(error)
      // CLOSED deserves no warning: a service closes its client when it stops.
      if (error.code === 'CLOSED') return
      rounds.warn({ kind: 'stopped', message: `the replica has stopped: ${error.message}`, error })
    })
  }

  get status(): FileReplicaStatus {
    return this.#rounds.status
  }

  async catchUp(options?: OperationOptions): Promise<void> {
    const { timeoutMs, signal } = REPORT.pick('catchUp()', options)
    const parent = this.#parts.deadline
    using deadline = new Deadline({ clock: parent.clock, timeoutMs, signal, parent })
    const waiter = Promise.withResolvers<void>()
    this.#waiters.add(waiter)
    this.#work.wake()
    try {
      await deadline.race(waiter.promise)
    } finally {
      this.#waiters.delete(waiter)
    }
  }

  close(): Promise<void> {
    this.#isClosed = true
    this.#parts.deadline.end(new QuorumliteError('CLOSED', 'the replica was closed'))
    return this.#ended
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #follow(): Promise<never> {
    const { deadline, options } = this.#parts
    let reported: string | undefined
    const round = async (retries: Retries): Promise<void | typeof AGAIN> => {
      this.#hasNews = false
      const waiters = [...this.#waiters]
      if (waiters.length > 0) this.#rounds.expireOmissions()
      const error = await this.#rounds.run()
      // The feed's reader has already waited out its own timeout during an outage.
      if (mayPass(error)) retries.reset()
      if (error && error.code !== reported)
        this.#rounds.warn({ kind: 'failed', message: `${error.message}. ${error.hint}`, error })
      reported = error?.code
      for (const waiter of mayPass(error) ? [] : waiters) {
        this.#waiters.delete(waiter)
        if (error) waiter.reject(error)
        else waiter.resolve()
      }
      if (error) return AGAIN
    }
    for (;;) {
      await this.#pause(options.intervalMs ?? INTERVAL_MS)
      await retry(round, { sleeper: deadline, backoff: RETRY_BACKOFF })
    }
  }

  /** Waits for `leastMs`, and then for a commit or the next heartbeat. `catchUp` ends the pause. */
  async #pause(leastMs: number): Promise<void> {
    const { deadline } = this.#parts
    const startMs = deadline.clock.nowMs()
    deadline.throwIfEnded()
    this.#notices ??= this.#watch()
    while (this.#waiters.size === 0) {
      const pauseMs = this.#hasNews ? leastMs : Math.max(leastMs, HEARTBEAT_MS)
      const leftMs = startMs + pauseMs - deadline.clock.nowMs()
      if (leftMs <= 0) return
      await deadline.race(this.#work.wait(leftMs)).finally(this.#work.wake)
    }
  }

  #watch(): Disposable {
    const report = (): void => {
      if (!this.#hasNews) this.#work.wake()
      this.#hasNews = true
    }
    // The next round runs into the same error, and decides what it means.
    const failed = (): void => void (this.#notices = undefined)
    return watchCommits(this.#parts.db, { notice: report, gap: report, failed })
  }
}
