// Chooses where a transaction begins: in the calling thread if the process has the pages, and otherwise
// on a node.

import type { Clock } from '@quorumlite/runtime'
import {
  isSlowPath,
  type PageCache,
  type PinnedSnapshot,
  QuorumliteError,
  type SlowPath,
} from '@quorumlite/wire'
import type { BeginOptions } from '../api/options.ts'
import type { EmbeddedReads } from '../reads/embedded-reads.ts'
import type { ReadRequests } from '../reads/read-requests.ts'
import { type Deadline, withCause } from '../timing/deadline.ts'
import { type BeginAttempt, type BeginMode, beginOnNode } from './begin-requests.ts'
import { ConcurrentBegins } from './concurrent-begins.ts'
import { type BeginWriting, writingOnNodeMemory, writingOnPageCache } from './local-writers.ts'
import { SnapshotTransaction } from './snapshot-transaction.ts'
import { closed } from './statement-queue.ts'
import type { Plan, TransactionDefaults } from './transaction-plan.ts'
import type { LocalTransaction, NodeTransaction } from './transaction-sites.ts'
import type { Beginning } from './transaction-state.ts'
import type { WriteLockQueues } from './write-lock-queue.ts'
import { WriteLockTicket } from './write-lock-ticket.ts'

export class TransactionBegins {
  readonly #clock: Clock
  readonly #reads: ReadRequests
  readonly #queues: WriteLockQueues
  readonly #concurrent: ConcurrentBegins

  constructor(clock: Clock, reads: ReadRequests, queues: WriteLockQueues) {
    this.#clock = clock
    this.#reads = reads
    this.#queues = queues
    this.#concurrent = new ConcurrentBegins(clock, queues)
  }

  /** `yielded` is the ticket of a plain BEGIN that has given up the write lock. */
  async withWriteLock(
    plan: Plan,
    deadline: Deadline,
    yielded?: WriteLockTicket,
  ): Promise<Beginning> {
    const { kind, mode, defaults } = plan
    if (yielded?.state === 'ended') throw closed('it was rolled back')
    yielded?.become('waiting')
    const queue = this.#queues.of(mode.database)
    const ticket = yielded ?? new WriteLockTicket(queue, kind)
    try {
      await queue.take(ticket, deadline)
      // Only a BEGIN of its own tells a deferred transaction whether others have committed meanwhile.
      const local = mode.long || yielded ? undefined : this.#localWriting(defaults)
      const cache = local && defaults.pageCache
      const onLeader = (): Promise<NodeTransaction> =>
        this.onNode(plan, { mode: cache ? withCacheState(mode, cache) : mode, deadline })
      const { durationMs, isDefaultDuration } = mode
      const { pipelined } = defaults
      const terms = { durationMs, isDefaultDuration, pipelined, mayConflict: kind === 'commit' }
      const { site, slowPath } = await queue.grantHolder.begin(terms, local, deadline, onLeader)
      if ('begun' in site && site.begun.grant?.allowsCache) defaults.optionalCache?.onTransaction()
      return { site, slowPath: local ? slowPath : forcedByOption(defaults), ticket }
    } catch (error) {
      ticket.become('ended')
      if (error !== deadline.reason || deadline.reason?.code !== 'TIMEOUT') throw error
      const why = `the transaction did not begin because it was still waiting for the write lock on '${mode.database}'`
      throw withCause(deadline.reason, new QuorumliteError('TIMEOUT', why))
    }
  }

  #localWriting({ embedded, pageCache }: TransactionDefaults): BeginWriting | undefined {
    if (pageCache) return writingOnPageCache(pageCache, embedded, this.#clock)
    return embedded && writingOnNodeMemory(embedded)
  }

  async concurrent(plan: Plan, deadline: Deadline): Promise<Beginning> {
    const { mode, defaults } = plan
    const { embedded, pageCache } = defaults
    const send = (attempt: BeginAttempt): Promise<NodeTransaction> => this.onNode(plan, attempt)
    this.#reads.throwIfTimelineChanged()
    const local =
      embedded && !pageCache
        ? await this.#concurrent.inCallingThread(embedded, { mode, deadline }, send)
        : forcedByOption(defaults)
    if (typeof local === 'object') return { site: local }
    return { site: await this.#concurrent.onLeader({ mode, deadline }, send), slowPath: local }
  }

  async readOnly(plan: Plan, deadline: Deadline): Promise<Beginning> {
    const { mode, options, defaults } = plan
    const { embedded } = defaults
    const local = embedded && (await this.#beginSnapshot(plan, embedded, deadline))
    if (typeof local === 'object') return { site: local }
    // On the node of this machine, the transaction does not depend on the leader once it has begun.
    const given = embedded?.servesTransactions ? { readFrom: 'any' as const, ...options } : options
    return { site: await this.onNode(plan, { mode, deadline }, given), slowPath: local }
  }

  /** Returns the reason if the transaction cannot begin in the calling thread. */
  async #beginSnapshot(
    plan: Plan,
    embedded: EmbeddedReads,
    limit: Deadline,
  ): Promise<LocalTransaction | SlowPath> {
    const { mode, options } = plan
    this.#reads.throwIfTimelineChanged()
    const onWorker = (snapshot: PinnedSnapshot, deadline: Deadline): Promise<NodeTransaction> =>
      this.onNode(
        plan,
        { mode: { ...mode, snapshot }, deadline, isMove: true },
        { consistency: 'stale', readFrom: embedded.nodeId },
      )
    const thread = embedded.transactions
    const snapshot = await embedded.beginReading(mode.database, options, limit)
    if (isSlowPath(snapshot)) return snapshot
    const position = embedded.observe(snapshot.pinned.index)
    if (thread && position)
      return new SnapshotTransaction(thread, snapshot, position, embedded.nodeId, onWorker)
    snapshot.release()
    return 'node_unavailable'
  }

  /** Sends BEGIN to the cluster that has the database. */
  onNode(
    plan: Plan,
    attempt: BeginAttempt,
    options: BeginOptions = plan.options,
  ): Promise<NodeTransaction> {
    return plan.defaults.route(options, attempt.deadline, ({ transactions }, routed) =>
      beginOnNode(transactions.cluster, attempt, routed, this.#queues),
    )
  }
}

function withCacheState(mode: BeginMode, cache: PageCache): BeginMode {
  const { hits, misses, paths } = cache.takeCounts()
  const checksum = cache.versionOf(mode.database)
  return { ...mode, cache: { checksum, hits, misses, paths, isOptional: mode.cache?.isOptional } }
}

/** A client that never runs transactions locally has no slow paths. */
function forcedByOption({ embedded, pageCache }: TransactionDefaults): SlowPath | undefined {
  return embedded || pageCache ? 'option' : undefined
}
