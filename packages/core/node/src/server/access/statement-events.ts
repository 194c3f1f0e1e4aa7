import type { Clock, Timer } from '@quorumlite/runtime'
import { QuorumliteError, SqlNormalizer } from '@quorumlite/wire'
import { type AuditFacts, toAuditEvent } from '../../api/audit-event.ts'
import type { NodeEventListener } from '../../api/events.ts'

/** The facts of a statement's audit event, whose SQL is not normalized yet. */
export interface AuditedStatement extends Omit<AuditFacts, 'action'> {
  readonly sql: string
  /** The message of its error, which helps to find its literals. It is not logged. */
  readonly error: string | undefined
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
 */
export class StatementEvents {
  readonly #clock: Clock
  readonly #onEvent: NodeEventListener
  readonly #queue = new Map<AuditedStatement, SqlNormalizer>()
  #units = 0
  #tokensLeft = TOKENS_PER_TURN
  #nextTurn: Timer | undefined

  constructor(clock: Clock, onEvent: NodeEventListener) {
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
    this.#queue.set(statement, new SqlNormalizer(statement.sql, { error: statement.error }))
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
      if (this.#queue.size > 0) this.#work()
    })
    if (this.#tokensLeft > 0) this.#emit()
  }

  #emit(): void {
    for (const [statement, normalizer] of this.#queue) {
      let sql: string | undefined
      for (; sql === undefined; this.#tokensLeft -= TOKENS_PER_STEP) {
        if (this.#tokensLeft <= 0) return
        sql = normalizer.advance(TOKENS_PER_STEP)
      }
      const { sql: text, error: _error, details, outcome, code, ...client } = statement
      this.#queue.delete(statement)
      this.#units -= EVENT_UNITS + text.length
      const act = { action: 'statement', details: { sql, ...details } }
      this.#onEvent(toAuditEvent({ ...client, ...act, outcome, ...(code && { code }) }))
    }
  }
}
