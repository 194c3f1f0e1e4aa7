import type { Clock, Timer } from '@quorumlite/runtime'
import { QuorumliteError, SqlNormalizer } from '@quorumlite/wire'
import { type AuditFacts, toAuditEvent } from '../../api/audit-event.ts'
import type { NodeEventListener } from '../../api/events.ts'
import type { SchemaNames } from '../../monitoring/schema-names.ts'

/** The facts of a statement's audit event, whose SQL is not normalized yet. */
export interface AuditedStatement extends Omit<AuditFacts, 'action'> {
  readonly sql: string
  /** The message of its error, which helps to find its literals. It is not logged. */
  readonly error: string | undefined
  /** The ids of the databases that it can name. */
  readonly databases: readonly number[]
}

interface Queued {
  readonly normalizer: SqlNormalizer
  /** Set while the names of the statement's databases are being read. */
  isWaiting: boolean
}

/** The tokens that are normalized in one turn of the event loop, which takes a few milliseconds. */
const TOKENS_PER_TURN = 16_384
const TOKENS_PER_STEP = 64
/** An event counts as this many UTF-16 code units, in addition to its SQL. */
const EVENT_UNITS = 256
const BACKLOG_UNITS_MAX = 16 * 1024 * 1024

/**
 * Emits the audit events of statements, in order. Their SQL is never truncated, because padding would
 * then hide a statement. Long texts and large batches take several turns, so that Raft keeps running.
 *
 * A statement that has not succeeded may not have compiled, so it keeps only the names that exist.
 */
export class StatementEvents {
  readonly #clock: Clock
  readonly #onEvent: NodeEventListener
  readonly #schemaNames: SchemaNames
  readonly #queue = new Map<AuditedStatement, Queued>()
  #units = 0
  #tokensLeft = TOKENS_PER_TURN
  #nextTurn: Timer | undefined

  constructor(clock: Clock, onEvent: NodeEventListener, schemaNames: SchemaNames) {
    this.#schemaNames = schemaNames
    this.#clock = clock
    this.#onEvent = onEvent
  }

  /** Events are never dropped, so audited principals have to wait while too many are queued. */
  get refusal(): QuorumliteError | undefined {
    if (this.#units <= BACKLOG_UNITS_MAX) return undefined
    return new QuorumliteError(
      'TOO_MANY_REQUESTS',
      'the audit log is still recording earlier statements',
    )
  }

  add(statement: AuditedStatement): void {
    const { sql, error, databases } = statement
    const hasFailed = statement.outcome !== 'succeeded'
    let schemas = hasFailed ? databases.map((id) => this.#schemaNames.latestOf(id)) : undefined
    const isKnownName = schemas && ((name: string) => schemas!.some((names) => names.has(name)))
    const isWaiting = hasFailed && databases.length > 0 && this.#tokensLeft < Infinity
    const queued = { normalizer: new SqlNormalizer(sql, { error, isKnownName }), isWaiting }
    this.#queue.set(statement, queued)
    if (isWaiting)
      void Promise.all(databases.map((id) => this.#schemaNames.of(id))).then((current) => {
        schemas = current
        queued.isWaiting = false
        this.#work()
      })
    this.#units += EVENT_UNITS + statement.sql.length
    this.#work()
  }

  /** Emits all events now, and later ones without delay, because the node is stopping. */
  close(): void {
    this.#nextTurn?.cancel()
    this.#tokensLeft = Infinity
    this.#work()
  }

  #work(): void {
    if (this.#tokensLeft === Infinity) return this.#emit()
    this.#nextTurn ??= this.#clock.setImmediate(() => {
      this.#nextTurn = undefined
      this.#tokensLeft = TOKENS_PER_TURN
      if (this.#queue.values().next().value?.isWaiting === false) this.#work()
    })
    if (this.#tokensLeft > 0) this.#emit()
  }

  #emit(): void {
    for (const [statement, { normalizer, isWaiting }] of this.#queue) {
      if (isWaiting && this.#tokensLeft < Infinity) return
      let sql: string | undefined
      for (; sql === undefined; this.#tokensLeft -= TOKENS_PER_STEP) {
        if (this.#tokensLeft <= 0) return
        sql = normalizer.advance(TOKENS_PER_STEP)
      }
      const {
        sql: text,
        error: _error,
        databases: _ids,
        details,
        outcome,
        code,
        ...client
      } = statement
      this.#queue.delete(statement)
      this.#units -= EVENT_UNITS + text.length
      const act = { action: 'statement', details: { sql, ...details } }
      this.#onEvent(toAuditEvent({ ...client, ...act, outcome, ...(code && { code }) }))
    }
  }
}
