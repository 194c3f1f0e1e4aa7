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
import { KeyQueue, parseKey, type SpareKeys } from './key-ranges.ts'
import type { PrivateConnection, PrivateConnections } from './private-connections.ts'
import type { FirstRun } from './recorded-inputs.ts'
import type { StatementRecorder } from './statement-recorder.ts'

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
  /** The keys that are set aside for the next run of the present statement. */
  #keys = new KeyQueue()
  readonly #missing = new Map<string, { readonly lowest: bigint; count: number }>()
  /**
   * The tables into which the transaction has inserted an explicit key above all others. Its further
   * keys follow that one, and are not reserved: other inserts would reveal it by skipping them.
   */
  readonly #unreserved = new Set<string>()

  constructor(host: UnlockedHost) {
    this.#host = host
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
    const { spareKeys } = this.#host
    for (const [table, { lowest, count }] of this.#missing) {
      const first = spareKeys.take(table, lowest, count)
      if (first === undefined) continue
      spareKeys.addLacking(table, -count)
      this.#keys.add(table, first, count)
      this.#missing.delete(table)
    }
    return spareKeys.request([...this.#missing].map(([table, { count }]) => ({ table, count })))
  }

  addKeys(reserved: readonly KeyRange[]): boolean {
    for (const { table, first: text, count } of reserved) {
      const missing = this.#missing.get(table)
      const first = parseKey(text, count)
      const taken = !missing || missing.lowest > first ? 0 : Math.min(count, missing.count)
      if (taken > 0) this.#keys.add(table, first, taken)
      else if (missing) this.#unreserved.add(table)
      this.#host.spareKeys.replace(table, first + BigInt(taken), count - taken)
      this.#missing.delete(table)
    }
    return this.#missing.size === 0
  }

  /** Gives up the connection. The transaction can still go on. */
  release(): void {
    const attached = this.#attached
    this.#attached = undefined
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
    const again = writer.run(logged.statement, (_, lowest) => lowest)
    if (isSlowPath(again)) return again
    // The conflict is reported by the replay that follows.
    return hasSameOutcome(logged, outcomeOf(again)) ? 'again' : 'error'
  }

  /** SQLite cannot wait for a key. A statement that lacks one runs to its end to count them all. */
  #runFirst(writer: PrivateWriter, statement: Statement): LocalOutcome | 'needs_keys' | SlowPath {
    const [given, taken] = [this.#keys, new KeyQueue()]
    this.#missing.clear()
    const outcome = writer.run(statement, (table, lowest) => {
      if (this.#unreserved.has(table)) return lowest
      const missing = this.#missing.get(table)
      const key = missing
        ? undefined
        : (given.take(table) ?? this.#host.spareKeys.take(table, lowest, 1))
      if (key !== undefined) taken.add(table, key, 1)
      else if (missing) missing.count++
      else this.#missing.set(table, { lowest, count: 1 })
      return key ?? lowest
    })
    const needsKeys = this.#missing.size > 0 && !isSlowPath(outcome)
    this.#keys = needsKeys ? taken : new KeyQueue()
    if (!needsKeys) return outcome
    for (const [table, { count }] of this.#missing) this.#host.spareKeys.addLacking(table, count)
    return 'needs_keys'
  }
}
