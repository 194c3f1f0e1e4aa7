import {
  QuorumliteError,
  encodeEntryPayload,
  KEPT_RESULT_BYTES_MAX,
  RESULT_PART_BYTES,
  type AdoptDraft,
  type EntryPayload,
} from '@quorumlite/wire'
import { type Clock, freeBuffer } from '@quorumlite/runtime'
import type { Executed, Execution, SqlClient } from '@quorumlite/sql'
import type { NodeLimits } from '../../api/resolve-limits.ts'
import type { Proposal, Proposals } from '../raft/proposals.ts'
import type { ApplyResult } from '../state-machine/apply-result.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import { encodeAdoption, encodeCommit, type CommitEntry } from './commit-entries.ts'
import type { CommitStages } from './commit-stages.ts'
import { FragmentedProposal } from './fragmented-proposal.ts'
import { sessionExpired, type PendingWrite, type PendingWrites } from './pending-writes.ts'
import { ResultRetention } from './result-retention.ts'
import type { WriterEpochs } from './writer-epochs.ts'

export interface CommitProposerOptions {
  readonly state: StateMachine
  readonly pending: PendingWrites
  readonly stages: CommitStages
  readonly epochs: WriterEpochs
  readonly proposals: Proposals
  readonly sql: SqlClient
  readonly clock: Clock
  readonly limits: NodeLimits
  /** Starts an iteration of the Ready loop. */
  readonly wake: () => void
}

/**
 * Called for a write whose commit was aborted before it was applied. The write left nothing behind
 * and may run again.
 */
export type Retry = (write: PendingWrite) => void

/** Makes log entries of executed writes, and completes the writes when the entries are applied. */
export class CommitProposer {
  readonly #options: CommitProposerOptions
  readonly #logClock: LogClock
  readonly #retention: ResultRetention
  #nextCommitId = 1

  constructor(options: CommitProposerOptions) {
    this.#options = options
    this.#logClock = new LogClock(options.clock)
    this.#retention = new ResultRetention(options.state, options.limits)
  }

  /** Whether every proposal is applied. */
  get isIdle(): boolean {
    return this.#options.proposals.isEmpty
  }

  get logClockMs(): number {
    return this.#logClock.nowMs()
  }

  /** Starts the log clock. Called when the leader has applied all entries of its predecessors. */
  startTerm(): void {
    this.#logClock.startTerm(this.#options.state.logClockMs)
  }

  /**
   * Drops the proposals that are not applied. Their entries may still be committed, but this node
   * does not respond to them.
   */
  endTerm(): void {
    this.#options.proposals.clear()
    this.#retention.releaseAll()
  }

  /**
   * Proposes the commit of writes that ran in one transaction. If `draft` is given, the pages are
   * already in that draft, and the entry adopts it.
   */
  propose(
    writes: readonly PendingWrite[],
    executed: Executed,
    retry: Retry,
    draft?: Omit<AdoptDraft, 'request' | 'result'>,
  ): void {
    const { pending, epochs, stages } = this.#options
    const { database, term, epoch, speculation, pages, isFragmented } = executed
    const discard = (): void => this.releaseResult(executed)
    const execution: Execution = { database, term, epoch, speculation }
    if (!epochs.isCurrent(execution)) discard()
    if (!epochs.has(database)) {
      for (const write of writes) pending.fail(write, databaseDropped())
      return
    }
    if (!epochs.isCurrent(execution)) return writes.forEach(retry)
    stages.end('execute', writes)
    const results = [executed, ...executed.others].map(({ result }) => result)
    const answers = writes.map((write, i) =>
      write.answer(this.#retention.retain(write, results[i]!)),
    )
    const hasPages = isFragmented || pages.length > 0
    const commit: CommitEntry = {
      others: answers.slice(1),
      ...answers[0]!,
      database,
      term,
      baseSequence: draft?.baseSequence ?? epochs.nextBase(database, hasPages),
      tables: hasPages ? executed.tables : undefined,
      logClockMs: this.#logClock.nowMs(),
      timeMs: Math.floor(this.#options.clock.wallMs()),
    }
    const payload = draft
      ? encodeAdoption(commit, draft)
      : isFragmented
        ? this.#fragment(commit, execution)
        : encodeCommit(commit, pages)
    freeBuffer(pages)
    const onAppended = (): void => stages.end('propose', writes)
    const onApplied: Proposal['onApplied'] = ({ index }, applied) => {
      stages.end('replicate', writes)
      writes.forEach((write, i) => {
        const result = results[i]!
        this.#retention.release(write)
        const isOnlyHere = applied.kind !== 'rejected' && answers[i]!.result !== result
        const isLarge = result.length > KEPT_RESULT_BYTES_MAX
        const onSent = (): void => {
          if (!isLarge) return
          discard()
          this.#resumeStream(write, database)
        }
        if (isOnlyHere && pending.has(write))
          return pending.completeWith(write, index, result, onSent)
        onSent()
        this.#onApplied(write, applied, retry)
      })
    }
    // The commits of a database build on each other, so they have to keep their order.
    this.#options.proposals.enqueue({
      payload,
      orderingKey: database,
      execution,
      onAppended,
      onApplied,
      onLost: discard,
    })
  }

  /**
   * Tells the SQL worker that a large result no longer takes memory, so that it may produce others.
   * A write with such a result never shares its commit with other writes.
   */
  releaseResult({ requestId: request, result }: Executed): void {
    if (result.length > RESULT_PART_BYTES)
      this.#options.sql.send({ kind: 'releaseResult', request })
  }

  /** Proposes an operation on the replicated tables, for which no SQL is run. */
  proposeMetadata(write: PendingWrite, body: EntryPayload['body'], retry: Retry): void {
    this.proposeInternal(body, {
      onApplied: (_entry, result) => this.#onApplied(write, result, retry),
    })
  }

  /**
   * Fails a write with an error that depends on the current state. The sequence number is recorded
   * as not executed, so that a late copy does not run when the reason no longer holds.
   */
  reject(write: PendingWrite, error: QuorumliteError): void {
    const { pending } = this.#options
    const body = { kind: 'notExecuted', value: { request: write.request } } as const
    this.proposeInternal(body, { onApplied: () => pending.fail(write, error) })
  }

  /** Proposes an entry that answers no request. */
  proposeInternal(
    body: EntryPayload['body'],
    listener: Pick<Proposal, 'onApplied' | 'onLost' | 'orderingKey'>,
  ): void {
    const logClockMs = this.#logClock.nowMs()
    const payload = encodeEntryPayload({
      logClockMs,
      timeMs: Math.floor(this.#options.clock.wallMs()),
      body,
    })
    this.#options.proposals.enqueue({ payload, ...listener })
  }

  /**
   * Lets the writer continue with a client's stream once the client has read its responses. The
   * writer suspends a stream after a large result, so that results are not produced faster than the
   * client reads them.
   */
  #resumeStream({ operation }: PendingWrite, database: number): void {
    const origin = operation.kind === 'execute' ? operation.origin : undefined
    origin?.whenDrained(() =>
      this.#options.sql.send({ kind: 'resumeStream', database, stream: origin.id }),
    )
  }

  #fragment(commit: CommitEntry, execution: Execution): FragmentedProposal {
    const { sql, epochs, limits, wake } = this.#options
    const { term, database, speculation } = execution
    return new FragmentedProposal({
      commit,
      commitId: this.#nextCommitId++,
      inFlightMax: limits.fragmentsInFlightMax,
      requestNext: (respond) => {
        sql.ask({ kind: 'encodeFragment', database, speculation }, (report) => {
          if (term !== epochs.term) return
          respond(report.kind === 'encodedFragment' ? report : undefined)
        })
      },
      timeMs: () => Math.floor(this.#options.clock.wallMs()),
      onReady: wake,
    })
  }

  #onApplied(write: PendingWrite, result: ApplyResult, retry: Retry): void {
    const { pending } = this.#options
    if (!pending.has(write)) return
    if (result.kind !== 'rejected') return pending.complete(write)
    switch (result.reason) {
      case 'alreadyCompleted':
        return pending.complete(write)
      case 'unknownSession':
        return pending.fail(write, sessionExpired(write.request))
      case 'unknownDatabase':
        return pending.fail(write, databaseDropped())
      case 'baseMismatch':
      case 'termMismatch':
      case 'notActive':
      case 'incompleteFragments':
      case 'incompleteDraft':
      case 'notAllNew':
        return retry(write)
    }
  }
}

function databaseDropped(): QuorumliteError {
  return new QuorumliteError('DATABASE_NOT_FOUND', 'the database was dropped')
}

/**
 * The clock of the log: its last value when this leader was activated, plus the monotonic time
 * since. It does not depend on wall clocks, so that a leader whose clock is a day ahead does not
 * expire all sessions.
 */
class LogClock {
  readonly #clock: Clock
  #baseMs = 0
  #startedAtMs = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Called when the leader has applied all entries of its predecessors. */
  startTerm(lastLogClockMs: number): void {
    this.#baseMs = lastLogClockMs
    this.#startedAtMs = this.#clock.nowMs()
  }

  /** The value of the log clock for the next entry of this leader. */
  nowMs(): number {
    return this.#baseMs + Math.max(0, Math.floor(this.#clock.nowMs() - this.#startedAtMs))
  }
}
