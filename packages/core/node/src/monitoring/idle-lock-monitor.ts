import type { Clock } from '@quorumlite/runtime'
import { type NodeStatus, redactSql } from '@quorumlite/wire'

const WINDOW_MS = 10_000
/** The status reports a finding for this long. */
const REPORT_MS = 60_000
/** A shorter pause is a round trip, or the time for which a client runs transactions in a grant. */
const PAUSE_MS_MIN = 50
const TEXTS_COUNTED = 32
const TEXTS_SHOWN = 3
const TEXT_UNITS_MAX = 200

/** Detects a database whose write lock is held most of the time by transactions that send nothing. */
export class IdleLockMonitor {
  readonly #clock: Clock
  readonly #byDatabase = new Map<string, { idleMs: number; readonly bySql: Map<string, number> }>()
  #windowEndMs = -Infinity
  #finding:
    | { readonly database: string; readonly sql: string[]; readonly untilMs: number }
    | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Counts a pause of the lock's holder that has just ended, next to the statement `readSql`. */
  add(database: string, idleMs: number, readSql: () => string | undefined): void {
    if (idleMs < PAUSE_MS_MIN) return
    const nowMs = this.#clock.nowMs()
    if (nowMs >= this.#windowEndMs) {
      this.#byDatabase.clear()
      this.#windowEndMs = nowMs - idleMs + WINDOW_MS
    }
    const sum = this.#byDatabase.get(database) ?? { idleMs: 0, bySql: new Map<string, number>() }
    this.#byDatabase.set(database, sum)
    sum.idleMs += idleMs
    const { bySql } = sum
    const text = redactSql(readSql() ?? '')
    if (text && (bySql.has(text) || bySql.size < TEXTS_COUNTED))
      bySql.set(text, (bySql.get(text) ?? 0) + idleMs)
    if (sum.idleMs <= WINDOW_MS / 2) return
    const longest = [...bySql].toSorted(([, a], [, b]) => b - a).slice(0, TEXTS_SHOWN)
    this.#finding = {
      database,
      sql: longest.map(([sql]) => shorten(sql)),
      untilMs: nowMs + REPORT_MS,
    }
  }

  get status(): Pick<NodeStatus, 'idleLock'> {
    const finding = this.#finding
    if (!finding || this.#clock.nowMs() >= finding.untilMs) return {}
    return { idleLock: { database: finding.database, sql: finding.sql } }
  }
}

function shorten(sql: string): string {
  if (sql.length <= TEXT_UNITS_MAX) return sql
  return `${sql.slice(0, TEXT_UNITS_MAX).replace(/[\ud800-\udbff]$/, '')}…`
}
