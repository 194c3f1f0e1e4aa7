// Runs a concurrent transaction on a committed version and its own changes, in the thread of an
// application or in the SQL worker of the leader. Only its statement log counts: the connection is a
// cache, which is rebuilt from the log on the newest version whenever it is lost.

import type { Connection } from '@quorumlite/sqlite'
import {
  hasSameOutcome,
  isSlowPath,
  type KeyRange,
  type KeyRequest,
  type LocalOutcome,
  type LoggedStatement,
  outcomeOf,
  type SlowPath,
  type Statement,
  type UnlockedWriter,
} from '@quorumlite/wire'
import type { PrivateConnection, PrivateConnections } from './private-connections.ts'
import type { FirstRun } from './recorded-inputs.ts'
import type { SpareKeys } from './spare-keys.ts'
import type { StatementRecorder } from './statement-recorder.ts'
import { TransactionKeys } from './transaction-keys.ts'

/**
 * A transaction goes on elsewhere once its replays have filled this much of SQLite's page cache. Large
 * transactions that do not fit in memory together would otherwise evict each other at every statement.
 */
const REPLAYED_BYTES_MAX = 16 * 1024 * 1024

type TakeKey = NonNullable<FirstRun['takeKey']>

/** An open transaction of a private connection. */
export interface PrivateWriter {
  run(statement: Statement, takeKey: TakeKey): LocalOutcome | SlowPath
  /** Rolls back, and closes the connection unless it can be used again. */
  reset(): void
}

/** What an unlocked transaction needs from the thread and the database in which it runs. */
export interface UnlockedHost {
  /** Stands for the database. */
  readonly owner: object
  readonly connections: PrivateConnections
  readonly spareKeys: SpareKeys
  readonly statements?: StatementRecorder | undefined
  /** Begins to write on the newest committed version. It opens `slot.connection` if necessary. */
  begin(slot: { connection: Connection | undefined }): PrivateWriter | SlowPath
}

interface Attached {
  readonly slot: PrivateConnection
  writer?: PrivateWriter
  /** The number of logged statements whose changes the connection has. */
  applied: number
}

export class UnlockedTransaction implements UnlockedWriter {
  readonly #host: UnlockedHost
  #attached: Attached | undefined
  #replayedBytes = 0
  readonly #keys: TransactionKeys

  constructor(host: UnlockedHost) {
    this.#host = host
    this.#keys = new TransactionKeys(host.spareKeys)
  }

  attempt(
    statement: Statement,
    log: readonly LoggedStatement[],
  ): ReturnType<UnlockedWriter['attempt']> {
    const { connections, owner, statements } = this.#host
    if (!this.#attached && this.#replayedBytes > REPLAYED_BYTES_MAX) return 'large_request'
    const attached = (this.#attached ??= {
      slot: connections.take(owner, () => this.release()),
      applied: 0,
    })
    // The first step of a replay only opens the connection, whose schema does not count.
    const bytes = attached.writer ? attached.slot.bytes : Infinity
    statements?.beginAttempt('unlocked')
    const attempt = connections.use(attached.slot, () => this.#step(attached, statement, log))
    statements?.endAttempt(typeof attempt !== 'string')
    if (attempt === 'again') this.#replayedBytes += Math.max(0, attached.slot.bytes - bytes)
    if (attempt !== 'again' && typeof attempt === 'string') this.release()
    if (!statements || typeof attempt === 'string') return attempt
    // V8 is very slow to extend a copy made with `...`.
    return { ...attempt, statement: Object.assign({}, attempt.statement, { isCounted: true }) }
  }

  keysToReserve(): readonly KeyRequest[] {
    return this.#keys.toReserve()
  }

  addKeys(reserved: readonly KeyRange[], release: () => void): boolean {
    return this.#keys.add(reserved, release)
  }

  releaseKeys(): void {
    this.#keys.release()
  }

  /** Gives up the connection. The transaction can still go on. */
  release(): void {
    const attached = this.#attached
    this.#attached = undefined
    this.#keys.onNewSnapshot()
    if (attached) this.#host.connections.putBack(attached.slot, () => attached.writer?.reset())
  }

  #step(
    attached: Attached,
    statement: Statement,
    log: readonly LoggedStatement[],
  ): ReturnType<UnlockedWriter['attempt']> {
    const writer = attached.writer ?? this.#host.begin(attached.slot)
    if (isSlowPath(writer)) return writer
    const isNew = !attached.writer
    attached.writer = writer
    if (isNew && log.length > 0) return 'again'
    const logged = log[attached.applied++]
    if (!logged) return this.#runFirst(writer, statement)
    const again = writer.run(logged.statement, this.#keys.repeat)
    if (isSlowPath(again)) return again
    // The conflict is reported by the replay that follows.
    return hasSameOutcome(logged, outcomeOf(again)) ? 'again' : 'error'
  }

  /** SQLite cannot wait for a key. A statement that lacks one runs to its end to count them all. */
  #runFirst(writer: PrivateWriter, statement: Statement): LocalOutcome | 'needs_keys' | SlowPath {
    this.#keys.beginStatement()
    const outcome = writer.run(statement, this.#keys.take)
    if (isSlowPath(outcome)) return outcome
    return this.#keys.endStatement() ? outcome : 'needs_keys'
  }
}
