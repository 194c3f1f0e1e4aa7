import type { Connection, EngineBase } from '@quorumlite/sqlite'

/** A connection that keeps the changes of one concurrent transaction in its page cache. */
export interface PrivateConnection {
  /** Stands for the database. */
  readonly owner: object
  /** The transaction opens this connection, and replaces it if it was closed. */
  connection: Connection | undefined
  /** Rolls the user's changes back, and calls `putBack`. Undefined while the connection is idle. */
  evict: (() => void) | undefined
  bytes: number
}

/**
 * Limits the number and the memory of the private connections of an engine. A transaction that loses
 * its connection replays its log on another one, and no other transaction runs until it has caught up.
 */
export class PrivateConnections {
  readonly #engine: Pick<EngineBase, 'connectionBytes'>
  readonly #countMax: number
  readonly #bytesMax: number
  /** In the order of their last use. */
  readonly #all = new Set<PrivateConnection>()
  #bytes = 0

  constructor(engine: Pick<EngineBase, 'connectionBytes'>, countMax: number, bytesMax: number) {
    this.#engine = engine
    this.#countMax = countMax
    this.#bytesMax = bytesMax
  }

  take(owner: object, evict: () => void): PrivateConnection {
    const taken = this.#findIdle(owner) ?? this.#makeRoom(owner)
    taken.evict = evict
    return taken
  }

  /** Calls `work`, which uses only this connection, and counts the memory that it allocates. */
  use<T>(used: PrivateConnection, work: () => T): T {
    this.#all.delete(used)
    this.#all.add(used)
    const result = this.#measure(used, work)
    // Changes need room, too. So connections are closed at twice the size at which none is opened.
    for (const other of this.#all) {
      if (other === used || this.#bytes <= 2 * this.#bytesMax) break
      this.#close(other)
    }
    return result
  }

  /** `reset` ends the transaction of the connection, and closes it unless it can be used again. */
  putBack(used: PrivateConnection, reset: () => void): void {
    used.evict = undefined
    this.#measure(used, reset)
    if (used.connection?.closed !== false) this.#close(used)
  }

  /** Closes the connections of a database. */
  closeAll(owner: object): void {
    for (const each of this.#all) if (each.owner === owner) this.#close(each)
  }

  #findIdle(owner: object): PrivateConnection | undefined {
    let found: PrivateConnection | undefined
    for (const each of this.#all) {
      if (each.evict) continue
      if (each.connection?.closed) this.#close(each)
      else if (each.owner === owner) found = each
    }
    return found
  }

  #makeRoom(owner: object): PrivateConnection {
    if (this.#all.size >= this.#countMax || this.#bytes > this.#bytesMax) {
      const all = [...this.#all]
      const oldest = all.find(({ evict }) => !evict) ?? all[0]
      oldest?.evict?.()
      if (oldest?.owner === owner && this.#all.has(oldest)) return oldest
      if (oldest) this.#close(oldest)
    }
    const added = { owner, connection: undefined, evict: undefined, bytes: 0 }
    this.#all.add(added)
    return added
  }

  #measure<T>(used: PrivateConnection, work: () => T): T {
    const before = this.#engine.connectionBytes
    try {
      return work()
    } finally {
      const added = Math.max(-used.bytes, this.#engine.connectionBytes - before)
      used.bytes += added
      this.#bytes += added
    }
  }

  #close(closed: PrivateConnection): void {
    closed.evict?.()
    if (!this.#all.delete(closed)) return
    this.#bytes -= closed.bytes
    closed.connection?.[Symbol.dispose]()
  }
}
