import {
  ALL_DATABASES,
  QuorumliteError,
  type ActivityWait,
  type CommitsRequest,
} from '@quorumlite/wire'
import { ANY_ENTRY } from '../replica/apply/commit-history.ts'
import { CommitReader } from '../replica/feed/commit-reader.ts'
import { LINEARIZABLE } from '../replica/reads/read-consistency.ts'
import type { Replica } from '../replica/replica.ts'
import type { Database } from '../replica/state-machine/database-catalog.ts'
import { hasRole, type Login } from './access/login.ts'
import { CreditStream } from './credit-stream.ts'
import type { Responder } from './responder.ts'

/** From one chunk to the next, unless that is full: commits that follow each other closely share one. */
const BATCH_MS = 10
/** Live queries wait for notices, and read replicas for prompt progress. So these are delayed only after a burst, to one chunk in this time. */
const NOTICE_INTERVAL_MS = 4
const NOTICE_BURST_MS = 4 * NOTICE_INTERVAL_MS
const PROGRESS_MS = 1_000
/** A node that has not heard from a leader for so long lets its client ask another one. */
const STALENESS_MAX_MS = 2_000

/** Sends the effects of entries as they are applied, until the client cancels or this node falls behind. */
export class CommitStream extends CreditStream {
  readonly #request: CommitsRequest
  readonly #login: Login
  /** Empty: all databases. */
  readonly #names: ReadonlySet<string>

  constructor(replica: Replica, request: CommitsRequest, login: Login, responder: Responder) {
    super(replica, request.window, responder)
    this.#request = request
    this.#login = login
    const { database, databases } = request
    this.#names = new Set(databases?.length ? databases : database === '' ? [] : [database])
  }

  override get progress(): ActivityWait {
    return super.progress ?? 'leader'
  }

  protected async run(timeoutMs: number): Promise<void> {
    const { history, state, reads, clock } = this.replica
    const { after: minimum, pages, promptProgress = false } = this.#request
    const session = { consistency: 'session', minimum, stalenessMaxMs: 0 } as const
    // The timeline is checked also for index 0.
    if (minimum?.index === 0) reads.assertSameTimeline(minimum)
    await this.waitUntilRecent(minimum ? session : LINEARIZABLE, timeoutMs)
    const includes = (database: Database | undefined): boolean => this.#includes(database)
    const after = minimum?.index ?? state.appliedIndex
    const reader = new CommitReader(history, after, { pages, includes })
    using _demand = pages && !promptProgress ? undefined : this.replica.messages.awaitCommits()
    let [sentAtMs, progressAtMs, readAtMs] = [-Infinity, -Infinity, -Infinity]
    let progressIndex = 0
    for (;;) {
      await this.waitForCredit(Infinity)
      const { records, end, index, timeMs } = await this.responder.stream.tasks.run(() => ({
        ...reader.read(state.appliedIndex),
        index: reader.index,
        timeMs: history.timeMs,
      }))
      const nowMs = clock.nowMs()
      using next = this.#watchEffects(index)
      if (end !== 'full' && records.length === 0) this.#assertCurrent()
      const hasAdvanced = promptProgress && index > progressIndex
      const isProgress = end === 'current' && (hasAdvanced || nowMs >= progressAtMs + PROGRESS_MS)
      if (isProgress) [progressAtMs, progressIndex] = [nowMs, index]
      if (isProgress || records.length > 0 || nowMs >= sentAtMs + 2 * PROGRESS_MS) {
        sentAtMs = nowMs
        const termStart = pages ? state.termStarts.at(-1) : undefined
        const value = { records, position: reads.positionAt(index), isProgress, timeMs, termStart }
        await this.send({ kind: 'commitsChunk', value })
      }
      if (end === 'full') {
        await this.pause(0)
        continue
      }
      const isPrompt = hasAdvanced || (!pages && records.length > 0)
      if (isPrompt) readAtMs = Math.max(readAtMs, nowMs - NOTICE_BURST_MS) + NOTICE_INTERVAL_MS
      const pauseMs = isPrompt ? readAtMs - nowMs : BATCH_MS
      if (pauseMs > 0) await this.pause(pauseMs)
      if (end === 'current') await next.wait(progressAtMs + PROGRESS_MS)
    }
  }

  /** `wait` ends when an effect has followed `index`. Notices of one database are not woken by others. */
  #watchEffects(index: number): Disposable & { wait(untilMs: number): Promise<void> } {
    const { history, state, clock } = this.replica
    const { database, pages, promptProgress } = this.#request
    let hasFollowed = state.appliedIndex > index
    let isWaiting = false
    const onEffect = (): void => {
      hasFollowed = true
      if (isWaiting) this.wake()
    }
    return {
      wait: async (untilMs) => {
        isWaiting = true
        if (!hasFollowed) await this.pause(Math.max(0, untilMs - clock.nowMs()))
      },
      [Symbol.dispose]: history.onNext(
        onEffect,
        promptProgress ? ANY_ENTRY : pages ? '' : database,
      ),
    }
  }

  /** A grant for a name does not cover earlier databases of that name: their drop has revoked theirs. */
  #includes(database: Database | undefined): boolean {
    if (this.#names.size > 0 && !(database && this.#names.has(database.name))) return false
    const role = this.#request.pages ? 'admin' : 'read'
    const { principal } = this.#login
    if (hasRole(principal, role, ALL_DATABASES)) return true
    if (!database || !this.replica.state.databases.get(database.id)) return false
    return hasRole(principal, role, database.name)
  }

  /** Without this, the client would take the silence of a node that is cut off for that of the cluster. */
  #assertCurrent(): void {
    const { messages, stalls, membership, nodeId } = this.replica
    if (membership.spare.refusal) throw membership.spare.refusal
    if (stalls.stall) throw stalls.refusal('it may not have the last commits')
    if (Math.max(messages.stalenessMs, stalls.behindMs) < STALENESS_MAX_MS) return
    throw new QuorumliteError('NO_LEADER', `node ${nodeId} does not receive commits from a leader`)
  }
}
