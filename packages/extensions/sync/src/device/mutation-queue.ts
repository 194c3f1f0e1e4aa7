// The queue file of a device: its identity, its pending mutations, and the outcomes of recent ones.
// Unlike the copy, it has what cannot be fetched again.

import type { SqliteConnection } from '../api/storage.ts'
import { SyncError, type SyncErrorCode } from '../api/sync-error.ts'
import type { Outcome, Rejection } from '../api/synced-database.ts'
import { byteLength, decodeArgs } from '../protocol/json-values.ts'
import type { RejectedRange } from '../protocol/messages.ts'
import { inTransaction } from './in-transaction.ts'

export interface PendingMutation {
  readonly number: number
  readonly name: string
  /** The text of `encodeArgs`. */
  readonly args: string
  readonly bytes: number
}

export interface QueueState {
  /** The random id under which the server counts the mutations of this device. */
  readonly device: string
  /** The highest number whose outcome has arrived. It does not go back when the server does. */
  readonly confirmed: number
  /** The user of the first sync, to whom the device belongs until it is cleared. */
  readonly user?: string
  readonly canWrite?: boolean
  /** The file that has the current copy. */
  readonly copy?: 'data-0' | 'data-1'
}

/** Each rebase runs all pending mutations again, and they are kept in memory. */
const PENDING_MAX = 10_000
const PENDING_BYTES_MAX = 32 * 1024 * 1024
/** This many confirmed mutations are kept, so that they can be reported if the server loses them. */
const CONFIRMED_KEPT = 10_000

const SCHEMA = `
  create table if not exists state (id integer primary key, json text not null);
  create table if not exists mutation (
    number integer primary key, id text not null unique, name text not null, args text not null,
    code text, message text, undismissed integer not null default 0);
  create index if not exists undismissed on mutation (number) where undismissed`

export class MutationQueue {
  readonly #file: SqliteConnection
  #state: QueueState
  #pending: PendingMutation[]

  static async open(file: SqliteConnection): Promise<MutationQueue> {
    const state = await inTransaction(file, async () => {
      await file.runScript(SCHEMA)
      const first: QueueState = { device: crypto.randomUUID(), confirmed: 0 }
      await file.run('insert or ignore into state values (1, ?)', [JSON.stringify(first)])
      const { rows } = await file.run('select json from state')
      return JSON.parse(rows[0]![0] as string) as QueueState
    })
    const sql = 'select number, name, args from mutation where number > ? order by number'
    const rows = (await file.run(sql, [state.confirmed])).rows as [number, string, string][]
    const pending = rows.map((row) => toPending(...row))
    return new MutationQueue(file, state, pending)
  }

  private constructor(file: SqliteConnection, state: QueueState, pending: PendingMutation[]) {
    this.#file = file
    this.#state = state
    this.#pending = pending
  }

  get state(): QueueState {
    return this.#state
  }

  /** The mutations after `state.confirmed`, with consecutive numbers. */
  get pending(): readonly PendingMutation[] {
    return this.#pending
  }

  async update(fields: Partial<QueueState>): Promise<void> {
    await this.#write(fields)
    this.#state = { ...this.#state, ...fields }
  }

  /**
   * Returns the mutation that `append` can add next.
   *
   * @throws SyncError QUEUE_FULL
   */
  next(name: string, args: string): PendingMutation {
    const pending = this.#pending
    const mutation = toPending(this.#state.confirmed + pending.length + 1, name, args)
    const bytes = pending.reduce((sum, it) => sum + it.bytes, mutation.bytes)
    if (pending.length < PENDING_MAX && bytes <= PENDING_BYTES_MAX) return mutation
    throw new SyncError('QUEUE_FULL', `${pending.length} mutations are waiting for the server`)
  }

  async append(id: string, mutation: PendingMutation): Promise<void> {
    const { number, name, args } = mutation
    const sql = 'insert into mutation (number, id, name, args) values (?, ?, ?, ?)'
    await this.#file.run(sql, [number, id, name, args])
    this.#pending.push(mutation)
  }

  /**
   * Records that the server has handled the mutations up to `last`, and resolves with whether there
   * was any news in that. Recording the same again has no effect.
   */
  async settle(last: number, rejected: readonly RejectedRange[]): Promise<boolean> {
    if (last <= this.#state.confirmed && rejected.length === 0) return false
    const confirmed = Math.max(last, this.#state.confirmed)
    const file = this.#file
    await inTransaction(file, async () => {
      await file.runMany(
        'update mutation set code = ?, message = ?, undismissed = 1 where number between ? and ? and code is null',
        rejected.map((it) => [it.code, it.message, it.first, it.number]),
      )
      const oldest = confirmed - CONFIRMED_KEPT
      await file.run('delete from mutation where number <= ? and not undismissed', [oldest])
      await this.#write({ confirmed })
    })
    this.#state = { ...this.#state, confirmed }
    this.#pending = this.#pending.filter(({ number }) => number > confirmed)
    return true
  }

  async outcomeOf(id: string): Promise<Outcome | 'pending' | 'unknown'> {
    const sql = 'select number, code, message from mutation where id = ?'
    const [row] = (await this.#file.run(sql, [id])).rows
    if (!row) return 'unknown'
    const [number, code, message] = row as [number, SyncErrorCode | null, string]
    if (number > this.#state.confirmed) return 'pending'
    return code ? { status: 'rejected', error: { code, message } } : { status: 'applied' }
  }

  async rejections(): Promise<Rejection[]> {
    const sql =
      'select id, name, args, code, message from mutation where undismissed order by number'
    const rows = (await this.#file.run(sql)).rows as [
      string,
      string,
      string,
      SyncErrorCode,
      string,
    ][]
    return rows.map(([id, name, args, code, message]) => ({
      id,
      name,
      args: parseArgs(args),
      error: { code, message },
    }))
  }

  async dismiss(id: string): Promise<void> {
    await this.#file.run('update mutation set undismissed = 0 where id = ?', [id])
  }

  close(): Promise<void> {
    return this.#file.close()
  }

  async #write(fields: Partial<QueueState>): Promise<void> {
    const json = JSON.stringify({ ...this.#state, ...fields })
    await this.#file.run('update state set json = ?', [json])
  }
}

/** Decodes stored arguments. Each run gets its own copy, as it would on the server. */
export function parseArgs(args: string): unknown {
  return args === '' ? undefined : decodeArgs(JSON.parse(args))
}

function toPending(number: number, name: string, args: string): PendingMutation {
  return { number, name, args, bytes: byteLength(name) + byteLength(args) }
}
