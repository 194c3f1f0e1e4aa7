// Many HTTP clients send `PRAGMA foreign_keys = OFF` on one stream and their statements on others,
// where foreign keys are on, possibly through another gateway. Gateways report such a pragma to the
// leader, which all writes pass through. It then marks the token's statements, so that they fail
// instead of changing child rows.

import {
  type ClientRequestBodies,
  coalesceWrites,
  decodeStatement,
  decodeWrites,
  type EncodedWrites,
  encodeStatement,
  encodeWrite,
  UNUSED_PRAGMA_MS,
} from '@quorumlite/wire'
import { notLeader } from '../replica/raft/not-leader.ts'
import type { Replica } from '../replica/replica.ts'
import type { Login } from './access/login-identity.ts'

interface Report {
  readonly isOff: boolean
  readonly untilMs: number
}

/** Remembers which tokens believe that foreign keys are off, and marks their statements. */
export class CascadeGuard {
  readonly #replica: Replica
  /** The last report of each token and database, oldest first. */
  readonly #reports = new Map<string, Report>()

  constructor(replica: Replica) {
    this.#replica = replica
  }

  /** @throws QuorumliteError NOT_LEADER, NO_LEADER */
  receive(
    login: Login,
    { database, isOff, isRepeated }: ClientRequestBodies['reportForeignKeys'],
  ): void {
    const { raft, state, clock } = this.#replica
    if (raft.role !== 'leader') throw notLeader(raft, state)
    if (!state.databases.find(database)) return
    if (isRepeated && this.#find(login, database)) return
    const key = keyOf(login, database)
    this.#reports.delete(key)
    this.#reports.set(key, { isOff, untilMs: clock.nowMs() + UNUSED_PRAGMA_MS })
    this.#expire()
  }

  /** Returns `writes` itself unless its statements have to be marked. */
  markWrites(login: Login, writes: EncodedWrites): EncodedWrites {
    const { database } = writes
    if (!this.#applies(login, database)) return writes
    const marked = decodeWrites(writes).map((batch) => {
      const statements = batch.statements.map((each) => ({ ...each, refusesActions: true }))
      return encodeWrite({ ...batch, database, statements })
    })
    return coalesceWrites(marked)
  }

  /** As `markWrites`, for an encoded statement of a transaction. */
  markStatement(login: Login, database: string, statement: Uint8Array): Uint8Array {
    if (!this.#applies(login, database)) return statement
    return encodeStatement({ ...decodeStatement(statement), refusesActions: true })
  }

  /** A driver that uses the same token is not affected, because it has its own settings. */
  #applies(login: Login, database: string): boolean {
    if (this.#reports.size === 0 || !login.forwarded) return false
    return this.#find(login, database)?.isOff === true
  }

  #find(login: Login, database: string): Report | undefined {
    this.#expire()
    return this.#reports.get(keyOf(login, database))
  }

  #expire(): void {
    const nowMs = this.#replica.clock.nowMs()
    for (const [key, { untilMs }] of this.#reports) {
      if (untilMs >= nowMs) return
      this.#reports.delete(key)
    }
  }
}

function keyOf({ tokenId = '' }: Login, database: string): string {
  return `${tokenId} ${database}`
}
