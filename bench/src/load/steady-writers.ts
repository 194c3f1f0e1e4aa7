import type { Client } from '@quorumlite/client'

/** Callers that insert without a break, for suites that disturb the cluster meanwhile. */
export class SteadyWriters {
  readonly failures: unknown[] = []
  readonly #client: Client
  readonly #callers: Promise<void>[]
  readonly #earlierRows: number
  #acknowledged = 0
  #lastMs = performance.now()
  #pauseMs = 0
  #isStopped = false

  private constructor(client: Client, callers: number, inTransactions: boolean, rows: number) {
    this.#client = client
    this.#earlierRows = rows
    const insert = 'INSERT INTO kv(v) VALUES(1)'
    const write = (): Promise<unknown> =>
      inTransactions ? client.transaction((tx) => tx.execute(insert)) : client.execute(insert)
    this.#callers = Array.from({ length: callers }, () => this.#repeat(write))
  }

  static async start(
    client: Client,
    callers: number,
    inTransactions = false,
  ): Promise<SteadyWriters> {
    await client.execute('CREATE TABLE IF NOT EXISTS kv(k INTEGER PRIMARY KEY, v BLOB)')
    return new SteadyWriters(client, callers, inTransactions, await countRows(client))
  }

  /** The longest time in which no write was acknowledged, since the last call. */
  takePauseMs(): number {
    const pauseMs = Math.max(this.#pauseMs, performance.now() - this.#lastMs)
    this.#pauseMs = 0
    return pauseMs
  }

  /**
   * Waits for the last writes, and returns the longest pause since `takePauseMs` was last called.
   *
   * @throws Error if an acknowledged write is missing, or was executed twice
   */
  async stop(): Promise<number> {
    this.#isStopped = true
    await Promise.all(this.#callers)
    const rows = (await countRows(this.#client)) - this.#earlierRows
    const surplus = rows - this.#acknowledged
    if (surplus < 0 || surplus > this.failures.length) {
      throw new Error(`${rows} rows after ${this.#acknowledged} acknowledged inserts`)
    }
    return this.#pauseMs
  }

  async #repeat(write: () => Promise<unknown>): Promise<void> {
    while (!this.#isStopped) {
      try {
        await write()
        const nowMs = performance.now()
        this.#pauseMs = Math.max(this.#pauseMs, nowMs - this.#lastMs)
        this.#lastMs = nowMs
        this.#acknowledged++
      } catch (error) {
        this.failures.push(error)
        // The suite has failed, and closed the client.
        if ((error as { code?: string }).code === 'CLOSED') return
      }
    }
  }
}

async function countRows(client: Client): Promise<number> {
  const [row] = await client.query<{ n: number }>('SELECT count(*) AS n FROM kv')
  return row!.n
}
