import type { Engine } from '@quorumlite/sqlite'
import { decodeStatement, type Statement } from '@quorumlite/wire'
import type { Database } from '../databases/database.ts'
import { Deficits } from '../execution/deficits.ts'
import { toStatementFailure } from '../execution/errors.ts'
import type { BeginCommand, QueryCommand } from '../protocol/request-messages.ts'
import type { QueryRunner } from '../reader/query-runner.ts'
import { beginReadTransaction } from '../reader/read-transaction.ts'
import type { ReaderThreads } from '../reader/reader-threads.ts'
import type { ReadServices } from '../reader/snapshot-registry.ts'

/** Sending a faster query to another thread would save this one little. */
const HANDOFF_MS = 0.2

/** Decides which thread runs a read. */
export class ReadRouter {
  readonly #engine: Engine
  readonly #services: ReadServices
  readonly #queries: QueryRunner
  readonly #threads: ReaderThreads | undefined
  /** Queries with a deficit go to reader threads. They have their own, which holds back no write. */
  readonly #deficits: Deficits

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
    this.#deficits = new Deficits(services.scheduler.clock)
  }

  /**
   * Runs a short query at once: sending it to another thread would take longer. A query that turns
   * out to be long starts again in a reader thread. Both see all commits published before the
   * command.
   */
  query(command: QueryCommand, { readers, store }: Database): void {
    const { requestId, statement: encoded, credit = Infinity, time } = command
    const threads = this.#threads
    let statement: Statement
    try {
      statement = decodeStatement(encoded)
    } catch (error) {
      const why = toStatementFailure(error, {})
      return this.#services.report({ kind: 'refused', requestId, failure: why })
    }
    if (!threads) return this.#queries.start(requestId, command, readers, statement, credit, time)
    if (threads.mayBeShort(statement.sql) && this.#tryShort(command, readers, statement)) return
    if (time) this.#services.snapshots.allowRemote(store, time.durationMs)
    threads.query(requestId, command, store, statement, credit, time)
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
    const deficits = this.#deficits
    if (deficits.has('slow queries')) return false
    if (principal && deficits.has(`principal ${principal}`)) return false
    const startedMs = scheduler.clock.nowMs()
    engine.setTimeLimit(limits.shortReadMs)
    const isAnswered = this.#queries.tryShort(requestId, readers, statement)
    engine.setTimeLimit(limits.statementTimeLimitMs, 'statementTimeLimitMs')
    const tookMs = scheduler.clock.nowMs() - startedMs
    running.addTime(database, principal ?? 0, tookMs)
    if (engine.traps > traps) deficits.charge('slow queries', Infinity)
    else if (!isAnswered && tookMs > limits.sliceMs) deficits.charge('slow queries', tookMs)
    // Answered queries count, too: a client can send thousands at once.
    if (principal && tookMs > HANDOFF_MS) deficits.charge(`principal ${principal}`, tookMs)
    return isAnswered
  }
}
