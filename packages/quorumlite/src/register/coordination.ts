// What the instances of an application tell each other. It has a database of its own, so that the
// application finds nothing of ours in its schema.

import { hostname } from 'node:os'
import type { Database } from '@quorumlite/client'
import { AbortScope, sleep, systemClock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { isTransient, runExclusively } from '../exclusive/run-exclusively.ts'
import type { Quorumlite } from '../open-types.ts'

const DATABASE = 'quorumlite-register'
const POLL_MS = 250
const REMIND_MS = 10_000

export class Coordination {
  readonly ql: Quorumlite
  readonly signal: AbortSignal
  readonly report: (text: string) => void
  readonly #db: Database
  #reminded = { text: '', ms: 0 }

  constructor(ql: Quorumlite, report: (text: string) => void, signal: AbortSignal) {
    this.ql = ql
    this.report = report
    this.signal = signal
    this.#db = ql.database(DATABASE)
  }

  /** Returns all notes by their names. The first call in a cluster creates their table. */
  async read(): Promise<Map<string, string>> {
    try {
      const rows = await this.#db.query<{ name: string; value: string }>('select * from note')
      return new Map(rows.map(({ name, value }) => [name, value]))
    } catch (error) {
      const { code } = error as QuorumliteError
      if (code !== 'DATABASE_NOT_FOUND' && code !== 'SQL_ERROR') throw error
      await this.ql.client.createDatabase(DATABASE, { ifNotExists: true })
      await this.#db.execute('create table if not exists note (name text primary key, value text)')
      return new Map()
    }
  }

  /** A note whose value is not empty stays as it is, if `isFinal` is set. */
  async write(name: string, value: string, isFinal = false): Promise<void> {
    const sql = `insert into note values (?, ?) on conflict do update set value = excluded.value`
    await this.#db.execute(isFinal ? `${sql} where value = ''` : sql, [name, value])
  }

  /** Repeats `step` for as long as it says what it waits for, or the cluster does not answer. */
  async repeat(
    step: () => Promise<string | undefined>,
    signal: AbortSignal = this.signal,
  ): Promise<void> {
    for (;;) {
      const reason = await step().catch((error: Error) => {
        if (!isTransient(error)) throw error
        return `the cluster: ${error.message}`
      })
      if (reason === undefined) return
      signal.throwIfAborted()
      this.#remind(reason)
      await sleep(systemClock, POLL_MS, signal)
    }
  }

  /** Runs `boot` while no other instance does. Those that wait report who has the turn. */
  async inTurn(boot: () => Promise<void>): Promise<void> {
    const own = `process ${process.pid} on ${hostname()}, node ${this.ql.node.nodeId}`
    using waiting = new AbortScope(this.signal)
    const { signal } = waiting
    const findHolder = async (): Promise<string> => {
      await sleep(systemClock, 4 * POLL_MS, signal)
      return `the start of another instance: ${(await this.read()).get('booting') ?? 'unknown'}`
    }
    this.repeat(findHolder, signal).catch(() => undefined)
    const work = async (): Promise<void> => {
      waiting[Symbol.dispose]()
      await this.write('booting', own).catch(() => undefined)
      await boot()
    }
    try {
      await runExclusively(this.#db, 'boot', work, { signal: this.signal })
      this.report('this instance has finished its start, and the next one may begin')
    } catch (error) {
      if (!(error instanceof QuorumliteError) || error.code !== 'LEASE_LOST') throw error
      this.report(`another instance may have started at the same time: ${error.message}`)
    }
  }

  #remind(text: string): void {
    const ms = systemClock.nowMs()
    if (text === this.#reminded.text && ms - this.#reminded.ms < REMIND_MS) return
    this.#reminded = { text, ms }
    this.report(`waiting for ${text}`)
  }
}
