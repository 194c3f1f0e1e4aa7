// Decides when an application has finished its start, so that the next instance may begin its own.
// Applications do not say so: some listen before they migrate, and a queue worker never listens.

import { performance } from 'node:perf_hooks'
import type { Database } from '@quorumlite/client'
import type { ParsedSql } from '@quorumlite/client/internal'
import type { Connection } from '@quorumlite/orms/internal'
import { mayWrite } from '../vendor/orms.ts'

const TICK_MS = 250
/**
 * A start ends after `quietMs` without a write. An application that keeps writing ends it after
 * `steadyMs` without a change of the schema or a long transaction.
 */
const LISTENING = { quietMs: 1_500, steadyMs: 10_000 }
const NOT_LISTENING = { quietMs: 10_000, steadyMs: 60_000 }
/** A thread that is busier than this may be loading the code of its next step, so it is not quiet. */
const BUSY_RATIO = 0.5
/** A transaction or statement is long from this many ticks on. */
const LONG_TICKS = 4
/** After five minutes, a series of long transactions is taken for the application's usual work. */
const PATIENT_TICKS = 1_200

export class BootWatch {
  readonly #database: Database
  readonly #onEnd: () => void
  #schemaVersion: unknown
  #timer: NodeJS.Timeout | undefined = setInterval(() => this.#tick(), TICK_MS).unref()
  #limits: typeof LISTENING
  #ticks = 0
  #quietMs = 0
  #steadyMs = 0
  #utilization = performance.eventLoopUtilization()
  /** The tick at which each pending write or open transaction has begun. */
  readonly #running = new Map<Connection | Promise<unknown>, number>()

  constructor(database: Database, hasListened: boolean, onEnd: () => void) {
    this.#database = database
    this.#limits = hasListened ? LISTENING : NOT_LISTENING
    this.#onEnd = onEnd
  }

  get mayMigrate(): boolean {
    return this.#timer !== undefined && this.#limits === NOT_LISTENING
  }

  onListening(): void {
    this.#limits = LISTENING
    this.#quietMs = this.#steadyMs = 0
  }

  observe(outcome: Promise<unknown>, parsed?: ParsedSql, connection?: Connection): void {
    if (!this.#timer) return
    const onSettled = (): void => {
      this.#running.delete(outcome)
      if (parsed && mayWrite(parsed)) this.#quietMs = 0
      if (!connection?.isInTransaction) this.#running.delete(connection!)
      else if (!this.#running.has(connection)) this.#running.set(connection, this.#ticks)
    }
    if (parsed?.kind !== 'read') this.#running.set(outcome, this.#ticks)
    outcome.then(onSettled, onSettled)
  }

  end(): void {
    if (!this.#timer) return
    clearInterval(this.#timer)
    this.#timer = undefined
    this.#running.clear()
    this.#onEnd()
  }

  /** Time is counted in ticks, so a blocked event loop adds none. */
  #tick(): void {
    this.#ticks++
    const { utilization } = performance.eventLoopUtilization(this.#utilization)
    this.#utilization = performance.eventLoopUtilization()
    this.#quietMs = utilization > BUSY_RATIO ? 0 : this.#quietMs + TICK_MS
    this.#steadyMs += TICK_MS
    void this.#readSchemaVersion().catch(() => undefined)
    const hasLongWork = [...this.#running].some(
      ([work, since]) =>
        this.#ticks - since >= LONG_TICKS && (work instanceof Promise || work.isInTransaction),
    )
    if (hasLongWork && this.#ticks < PATIENT_TICKS) this.#quietMs = this.#steadyMs = 0
    const { quietMs, steadyMs } = this.#limits
    if (!hasLongWork && (this.#quietMs >= quietMs || this.#steadyMs >= steadyMs)) this.end()
  }

  /** This also notices the migrations of a child process. */
  async #readSchemaVersion(): Promise<void> {
    const [row] = await this.#database.query('pragma schema_version')
    if (row!['schema_version'] !== (this.#schemaVersion ?? row!['schema_version']))
      this.#quietMs = this.#steadyMs = 0
    this.#schemaVersion = row!['schema_version']
  }
}
