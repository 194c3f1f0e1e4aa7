import type { NodeConnection } from '../connections/node-connection.ts'

/** A transaction that has got the writer, and whose caller has no outcome yet. */
export interface WriterHolder {
  /** Whether its function may still be running. */
  readonly isRunning: boolean
  /** Whether it is known to have lost the writer, and is about to run again. */
  readonly isLost: boolean
  /** Whether it has got the writer from another node than this one, or over a closed connection. */
  isElsewhere(leader: NodeConnection): boolean
  /** Resolves when it has the writer again, if it had lost it, or has ended. It never rejects. */
  recover(): Promise<void>
  /**
   * Notes that the client reads the database outside of the transaction. Returns a promise if the
   * read has to wait. `sql` is undefined if any table may be read.
   */
  beforeRead(sql: string | undefined): Promise<unknown> | undefined
  /** Only in a plain BEGIN without the writer. Called when a later transaction has got it. */
  onNextHolder?(): void
}

/**
 * The transactions of one client that have got the writer of each database, in that order. After a
 * failover they run again in the same order, and before other writes of the client, because they
 * would otherwise generate other keys.
 */
export class WriterHolders {
  /** Counts the reads of the client outside of write transactions, in all databases. */
  readCount = 0
  readonly #byDatabase = new Map<string, Set<WriterHolder>>()

  /** Returns a function that removes the holder. */
  add(database: string, holder: WriterHolder): () => void {
    const holders = this.#byDatabase.get(database) ?? new Set()
    if (!holder.onNextHolder) for (const earlier of holders) earlier.onNextHolder?.()
    this.#byDatabase.set(database, holders.add(holder))
    return () => {
      if (holders.delete(holder) && holders.size === 0) this.#byDatabase.delete(database)
    }
  }

  hasRunning(database: string): boolean {
    return [...(this.#byDatabase.get(database) ?? [])].some(({ isRunning }) => isRunning)
  }

  /** Returns a promise if a read of the database has to wait. See `WriterHolder.beforeRead`. */
  beforeRead(database: string, sql?: string): Promise<unknown> | undefined {
    this.readCount++
    return this.#awaitEach(database, (holder) => holder.beforeRead(sql))
  }

  /** As `beforeRead`, for a read that has waited for a plain BEGIN to get the writer. */
  afterDelayedRead(database: string, sql: string | undefined): Promise<unknown> | undefined {
    return this.#awaitEach(database, (it) => (it.onNextHolder ? undefined : it.beforeRead(sql)))
  }

  /**
   * Returns a promise if a write or a BEGIN has to wait for transactions that run again. With
   * `leader`, to which it is about to be sent, it also waits for those that may have to.
   */
  beforeWrite(database: string, leader?: NodeConnection): Promise<unknown> | undefined {
    return this.#awaitEach(database, (holder) =>
      holder.isLost || (leader && holder.isElsewhere(leader)) ? holder.recover() : undefined,
    )
  }

  /** Resolves when the holders before this one have ended, or have the writer again. */
  async afterEarlier(database: string, holder: WriterHolder): Promise<void> {
    const holders = [...(this.#byDatabase.get(database) ?? [])]
    // Each of them waits for its own predecessors.
    await Promise.all(
      holders.slice(0, Math.max(0, holders.indexOf(holder))).map((it) => it.recover()),
    )
  }

  #awaitEach(
    database: string,
    wait: (holder: WriterHolder) => Promise<unknown> | undefined,
  ): Promise<unknown> | undefined {
    const holders = this.#byDatabase.get(database)
    if (!holders) return undefined
    let waits: Promise<unknown>[] | undefined
    for (const holder of holders) {
      const promise = wait(holder)
      if (promise) (waits ??= []).push(promise)
    }
    return waits && Promise.all(waits)
  }
}
