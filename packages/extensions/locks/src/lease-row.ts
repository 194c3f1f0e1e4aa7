// The statements on one row of the table of leases. Each change is a compare-and-set.

import type { Database, OperationOptions, SqlStatement } from '@quorumlite/client'
import { NEVER_SHED } from '@quorumlite/client/internal'
import { LEASE_DEFINITION, LEASE_TABLE, QuorumliteError } from '@quorumlite/wire'

/** What a contender has read of a lease. */
export interface LeaseState {
  readonly holder: string | null
  readonly revision: number
  readonly leaseMs: number
}

const NUMBERS = { integers: 'number' } as const

export class LeaseRow {
  readonly #db: Database
  readonly #name: string
  readonly #holder: string
  #mayBeHeld = false
  #hasTable = false

  /** @param holder a random id, which is used for one lease acquisition only */
  constructor(db: Database, name: string, holder: string) {
    this.#db = db
    this.#name = name
    this.#holder = holder
  }

  /** A statement that changes nothing while the lease is held, and violates a constraint otherwise. */
  get fence(): SqlStatement {
    return {
      sql: `insert into ${LEASE_TABLE} select ?, null, 0, 0, 0 where not exists (select 1 from ${LEASE_TABLE} where name = ? and holder = ?)`,
      params: [this.#name, this.#name, this.#holder],
    }
  }

  /** Whether `take` has been tried. It may have succeeded although it has thrown. */
  get mayBeHeld(): boolean {
    return this.#mayBeHeld
  }

  isOwn({ holder }: LeaseState): boolean {
    return holder === this.#holder
  }

  /** Returns the state of the lease; undefined if it has never been taken. */
  async read(options: OperationOptions): Promise<LeaseState | undefined> {
    const query = `select holder, revision, lease_ms as leaseMs from ${LEASE_TABLE} where name = ?`
    try {
      const rows = await this.#db.query<LeaseState>(query, [this.#name], { ...options, ...NUMBERS })
      this.#hasTable = true
      return rows[0]
    } catch (error) {
      this.#hasTable = false
      if (error instanceof QuorumliteError && error.message.includes('no such table'))
        return undefined
      throw error
    }
  }

  /**
   * Acquires the lease if it still matches `seen`, and returns the fencing token. The token is at
   * least the leader's time in microseconds, so it increases even if a restore has rolled the row
   * back.
   */
  async take(
    seen: LeaseState | undefined,
    leaseMs: number,
    options: OperationOptions,
  ): Promise<number | undefined> {
    const take = {
      sql: `insert into ${LEASE_TABLE} values (?, ?, cast(unixepoch('subsec') * 1e6 as integer), 1, ?)
        on conflict do update set holder = excluded.holder, token = max(token + 1, excluded.token),
          revision = revision + 1, lease_ms = excluded.lease_ms
        where holder is null or (holder = ? and revision = ?) returning token`,
      params: [this.#name, this.#holder, leaseMs, seen?.holder ?? null, seen?.revision ?? 0],
    }
    const create = `create table if not exists ${LEASE_DEFINITION}`
    this.#mayBeHeld = true
    // A principal that may not change the schema is denied CREATE even if the table exists.
    const results = await this.#db.batch(seen || this.#hasTable ? [take] : [create, take], options)
    const token = results.at(-1)!.rows[0]?.['token']
    return token === undefined ? undefined : Number(token)
  }

  /** Returns whether the lease is still held. */
  async renew(options: OperationOptions): Promise<boolean> {
    return (await this.#update('revision = revision + 1', options)) > 0
  }

  async release(options: OperationOptions): Promise<void> {
    await this.#update('holder = null', options)
  }

  async #update(assignment: string, options: OperationOptions): Promise<number> {
    const statement = `update ${LEASE_TABLE} set ${assignment} where name = ? and holder = ?`
    const urgent = { ...options, [NEVER_SHED]: true }
    return (await this.#db.execute(statement, [this.#name, this.#holder], urgent)).changes
  }
}
