import type { Database } from './database.ts'

/** Limits the work of one call: busy databases that are skipped to find one to disconnect. */
const BUSY_MAX = 16

/**
 * The databases with open connections, in the order of their last use. The page cache and the
 * compiled statements of a connection take more memory than a small database.
 */
export class ConnectionLru {
  readonly #databasesMax: number
  readonly #recent = new Set<Database>()
  #last: Database | undefined

  constructor(databasesMax: number) {
    this.#databasesMax = databasesMax
  }

  /** Called before a database is used. Disconnects the least recently used ones that are idle. */
  touch(database: Database): void {
    if (this.#last === database) return
    this.#last = database
    this.#recent.delete(database)
    this.#recent.add(database)
    if (this.#recent.size > this.#databasesMax) this.#disconnectOldest(database)
  }

  forget(database: Database): void {
    this.#recent.delete(database)
    if (this.#last === database) this.#last = undefined
  }

  /** Closes the connections of a database, unless it is busy. Returns whether it did. */
  disconnect(database: Database): boolean {
    const { writer, readers } = database
    if (!readers.isIdle || !writer.disconnect()) return false
    readers.close()
    this.forget(database)
    return true
  }

  #disconnectOldest(used: Database): void {
    let busy = 0
    for (const database of this.#recent) {
      if (database === used || busy > BUSY_MAX) return
      if (!this.disconnect(database)) busy++
      if (this.#recent.size <= this.#databasesMax) return
    }
  }
}
