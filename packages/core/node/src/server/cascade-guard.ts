// Many HTTP clients use a new stream for each statement, possibly through another gateway, so their
// `PRAGMA foreign_keys = OFF` ends before the statements that it is meant for. Such a client is known
// only by its token: docs/reference/http-api.md#foreign-keys-across-streams

import {
  type ClientRequestBodies,
  coalesceWrites,
  decodeStatement,
  decodeWrites,
  type EncodedWrites,
  encodeStatement,
  encodeWrite,
  FOREIGN_KEY_REPORTS_VERSION,
  requireClusterVersion,
} from '@quorumlite/wire'
import { notLeader } from '../replica/raft/not-leader.ts'
import type { Replica } from '../replica/replica.ts'
import type { Login } from './access/login-identity.ts'

const MARKS = { refusesActions: true, allowsOrphaningDrops: true }

/** Marks the statements of a token that has left foreign keys off, until it turns them on. */
export class CascadeGuard {
  readonly #replica: Replica

  constructor(replica: Replica) {
    this.#replica = replica
  }

  /**
   * Resolves when the report is part of the replicated state.
   *
   * @throws QuorumliteError NOT_LEADER, NO_LEADER, UPGRADE_REQUIRED
   */
  async receive(
    { tokenId: token = '' }: Login,
    { database: name, isOff, isRepeated }: ClientRequestBodies['reportForeignKeys'],
  ): Promise<void> {
    const { raft, state, writes } = this.#replica
    if (!writes.isOpen) throw notLeader(raft, state)
    const database = state.databases.find(name)?.id
    if (database === undefined || isRepeated) return
    if (state.foreignKeysLeftOff.has(database, token) === isOff) return
    requireClusterVersion(state, FOREIGN_KEY_REPORTS_VERSION, 'PRAGMA foreign_keys = OFF by itself')
    const value = { database, token, isOff }
    await writes.proposeInternal({ kind: 'reportForeignKeys', value }, 'applied')
  }

  /** Returns `writes` itself unless its statements have to be marked. */
  markWrites(login: Login, writes: EncodedWrites): EncodedWrites {
    const { database } = writes
    if (!this.#applies(login, database)) return writes
    const marked = decodeWrites(writes).map((batch) => {
      const statements = batch.statements.map((each) => ({ ...each, ...MARKS }))
      return encodeWrite({ ...batch, database, statements })
    })
    return coalesceWrites(marked)
  }

  /** As `markWrites`, for an encoded statement of a transaction. */
  markStatement(login: Login, database: string, statement: Uint8Array): Uint8Array {
    if (!this.#applies(login, database)) return statement
    return encodeStatement({ ...decodeStatement(statement), ...MARKS })
  }

  /** A driver that uses the same token is not affected, because it has its own settings. */
  #applies({ forwarded, tokenId = '' }: Login, name: string): boolean {
    const { databases, foreignKeysLeftOff } = this.#replica.state
    if (!forwarded || foreignKeysLeftOff.isEmpty) return false
    return foreignKeysLeftOff.has(databases.find(name)?.id ?? 0, tokenId)
  }
}
