import {
  ALL_DATABASES,
  QuorumliteError,
  type ActivityWait,
  type CommitRecord,
  type CommitsRequest,
} from '@quorumlite/wire'
import { ANY_ENTRY } from '../replica/apply/commit-history.ts'
import { CommitReader } from '../replica/page-streams/commit-reader.ts'
import { LINEARIZABLE } from '../replica/reads/read-consistency.ts'
import type { Replica } from '../replica/replica.ts'
import type { Database } from '../replica/state-machine/database-catalog.ts'
import { hasAccess, hasRole, type Login } from './access/login-identity.ts'
import { CreditStream } from './credit-stream.ts'
import type { Responder } from './responder.ts'

/**
 * The pause between two chunks, unless the first one was full. Commits that follow each other
 * closely then share a chunk.
 */
const BATCH_MS = 10
/**
 * Live queries wait for commit notices, and read replicas for prompt progress reports. So these
 * chunks are sent at once. Only after a burst are they limited to one chunk in this time.
 */
const NOTICE_INTERVAL_MS = 4
const NOTICE_BURST_MS = 4 * NOTICE_INTERVAL_MS
const PROGRESS_MS = 1_000
/**
 * A node that has not heard from a leader for this time ends the stream, so that the client
 * continues on another node.
 */
const STALENESS_MAX_MS = 2_000

/**
 * Sends the effects of entries as they are applied, until the client cancels or this node falls
 * behind.
 */
export class CommitStream extends CreditStream {
  readonly #request: CommitsRequest
  readonly #login: Login
  /** The names of the requested databases. Empty if the client wants all databases. */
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
    // The wait below does not check the timeline for index 0, so that is done here.
    if (minimum?.index === 0) reads.assertSameTimeline(minimum)
    await this.waitUntilRecent(minimum ? session : LINEARIZABLE, timeoutMs)
    const includes = (database: Database | undefined): boolean => this.#includes(database)
    const after = minimum?.index ?? state.appliedIndex
    const reader = new CommitReader(history, after, {
      pages,
      includes,
      withHidden: this.#names.size === 0,
    })
    using _demand = pages && !promptProgress ? undefined : this.replica.messages.awaitCommits()
    const isBackup =
      pages && this.#names.size === 0 && hasRole(this.#login.principal, 'admin', ALL_DATABASES)
    const hold = isBackup ? this.replica.holdCommitHistory() : undefined
    let [sentAtMs, progressAtMs, readAtMs] = [-Infinity, -Infinity, -Infinity]
    let progressIndex = 0
    for (;;) {
      await this.waitForCredit(Infinity)
      const { records, end, index, timeMs } = await this.responder.stream.tasks.run(() => ({
        ...reader.read(state.appliedIndex),
        index: reader.index,
        timeMs: history.timeMs,
      }))
      hold?.advance(index)
      const nowMs = clock.nowMs()
      using next = this.#watchEffects(index)
      if (end !== 'full' && records.length === 0) this.#assertCurrent()
      const hasAdvanced = promptProgress && index > progressIndex
      const isProgress = end === 'current' && (hasAdvanced || nowMs >= progressAtMs + PROGRESS_MS)
      if (isProgress) [progressAtMs, progressIndex] = [nowMs, index]
      if (isProgress || records.length > 0 || nowMs >= sentAtMs + 2 * PROGRESS_MS) {
        sentAtMs = nowMs
        const termStart = pages ? state.termStarts.at(-1) : undefined
        const value = {
          records: this.#redact(records),
          position: reads.positionAt(index),
          isProgress,
          timeMs,
          termStart,
        }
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

  /**
   * Watches for the next applied entry after `index` that concerns this stream. `wait` resolves
   * when there is one, or at `untilMs`. A stream of notices for one database is not woken by
   * commits of other databases.
   */
  #watchEffects(index: number): Disposable & { wait(untilMs: number): Promise<void> } {
    const { history, state, clock } = this.replica
    const { database, pages, promptProgress } = this.#request
    let hasFollowed = state.appliedIndex > index
    let isWaiting = false
    const onEffect = (): void => {
      hasFollowed = true
      if (isWaiting) this.wakeup.wake()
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

  /**
   * Whether the client has requested this database and may see its commits. A grant for a name does
   * not cover earlier databases of that name, because dropping them has revoked their grants.
   */
  #includes(database: Database | undefined): boolean {
    if (this.#names.size > 0 && !(database && this.#names.has(database.name))) return false
    const role = this.#request.pages ? 'admin' : 'read'
    const { principal } = this.#login
    if (hasRole(principal, role, ALL_DATABASES)) return true
    if (!database || !this.replica.state.databases.get(database.id)) return false
    return hasAccess(principal, role, database.name)
  }

  /** Table grants do not let a principal see which tables a commit has written. */
  #redact(records: CommitRecord[]): CommitRecord[] {
    const { principal } = this.#login
    if (principal.tableGrants.size + principal.revocations.size === 0) return records
    return records.map((it) =>
      hasRole(principal, 'read', it.name) ? it : { ...it, tables: undefined },
    )
  }

  /**
   * Throws if this node may be missing recent commits. Otherwise the client could mistake a
   * partitioned node for an idle cluster.
   */
  #assertCurrent(): void {
    const { messages, stalls, membership, nodeId } = this.replica
    if (membership.spare.refusal) throw membership.spare.refusal
    if (stalls.stall) throw stalls.refusal('it may be missing the latest commits')
    if (Math.max(messages.stalenessMs, stalls.behindMs) < STALENESS_MAX_MS) return
    throw new QuorumliteError('NO_LEADER', `node ${nodeId} is not receiving commits from a leader`)
  }
}
