import type { Engine } from '@quorumlite/sqlite'
import { decodeStatement, type Statement } from '@quorumlite/wire'
import type { Database } from '../databases/database.ts'
import { toStatementFailure } from '../execution/errors.ts'
import type { BeginCommand, QueryCommand } from '../protocol/request-messages.ts'
import type { QueryRunner } from '../reader/query-runner.ts'
import { beginReadTransaction } from '../reader/read-transaction.ts'
import type { ReaderThreads } from '../reader/reader-threads.ts'
import type { ReadServices } from '../reader/snapshot-registry.ts'

/** A trap in this thread costs a verification of all pages, a trap in a reader thread does not. */
const PAUSE_AFTER_TRAP_MS = 5_000

/** Time that failed attempts may take in a row. A pause after each one would queue short queries behind the slow one. */
const ATTEMPTS_BURST_MS = 500

/** Sending a faster query to another thread would save this one little. */
const HANDOFF_MS = 0.2
const PAUSED_PRINCIPALS_MAX = 1_024

/** Decides which thread runs a read. */
export class ReadRouter {
  readonly #engine: Engine
  readonly #services: ReadServices
  readonly #queries: QueryRunner
  readonly #threads: ReaderThreads | undefined
  /** Until then all queries go to reader threads, so that expensive attempts do not add up and delay writes. */
  #pausedUntilMs = -Infinity
  /** The same for the holders of tokens, whose answered queries count too: they can send thousands at once. */
  readonly #principalsPausedUntilMs = new Map<number | undefined, number>()

  /** Without `threads` all reads run in this thread. */
  constructor(
    engine: Engine,
    services: ReadServices,
    queries: QueryRunner,
    threads: ReaderThreads | undefined,
  ) {
    this.#engine = engine
    this.#services = services
    this.#queries = queries
    this.#threads = threads
  }

  /**
   * Runs a short query at once: sending it to another thread would take longer. A query that turns
   * out to be long starts again in a reader thread. Both see all commits published before the
   * command.
   */
  query(command: QueryCommand, { readers, store }: Database): void {
    const { requestId, statement: encoded, credit = Infinity } = command
    const threads = this.#threads
    let statement: Statement
    try {
      statement = decodeStatement(encoded)
    } catch (error) {
      const why = toStatementFailure(error, {})
      return this.#services.report({ kind: 'refused', requestId, failure: why })
    }
    if (!threads) return this.#queries.start(requestId, command, readers, statement, credit)
    if (threads.mayBeShort(statement.sql) && this.#tryShort(command, readers, statement)) return
    threads.query(requestId, command, store, statement, credit)
  }

  /** Begins a read-only transaction. */
  begin(command: BeginCommand, { readers, store }: Database): void {
    if (!this.#threads) return beginReadTransaction(this.#services, command, command, readers)
    if (command.time) this.#services.snapshots.allowRemote(store, command.time.durationMs)
    this.#threads.begin(command, command, store)
  }

  #tryShort(
    { requestId, database, principal }: QueryCommand,
    readers: Database['readers'],
    statement: Statement,
  ): boolean {
    const { limits, scheduler, running } = this.#services
    const engine = this.#engine
    const { traps } = engine
    const startedMs = scheduler.clock.nowMs()
    if (startedMs <= this.#pausedUntilMs) return false
    const ownUntilMs = this.#principalsPausedUntilMs.get(principal) ?? -Infinity
    if (startedMs <= ownUntilMs) return false
    engine.setTimeLimit(limits.shortReadMs)
    const isAnswered = this.#queries.tryShort(requestId, readers, statement)
    engine.setTimeLimit(limits.statementTimeLimitMs, 'statementTimeLimitMs')
    if (engine.traps > traps) this.#pausedUntilMs = startedMs + PAUSE_AFTER_TRAP_MS
    const tookMs = scheduler.clock.nowMs() - startedMs
    running.addTime(database, principal ?? 0, tookMs)
    if (!isAnswered && tookMs > limits.sliceMs)
      this.#pausedUntilMs = charge(this.#pausedUntilMs, startedMs, tookMs)
    if (principal && tookMs > HANDOFF_MS) {
      const paused = this.#principalsPausedUntilMs
      if (paused.size >= PAUSED_PRINCIPALS_MAX) paused.clear()
      paused.set(principal, charge(ownUntilMs, startedMs, tookMs))
    }
    return isAnswered
  }
}

/** Returns the new end of a pause. Beyond the burst, charged attempts get half of the time of this thread. */
function charge(pausedUntilMs: number, startedMs: number, tookMs: number): number {
  return Math.max(pausedUntilMs, startedMs - ATTEMPTS_BURST_MS) + 2 * tookMs
}
