import type { Client } from '@quorumlite/client'

/** Callers that insert without a break, for suites that disturb the cluster meanwhile. */
export class SteadyWriters {
  readonly failures: unknown[] = []
  readonly #client: Client
  readonly #callers: Promise<void>[]
  #acknowledged = 0
  #lastMs = performance.now()
  #pauseMs = 0
  #isStopped = false

  private constructor(client: Client, callers: number, inTransactions: boolean) {
    this.#client = client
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
    await client.execute('CREATE TABLE kv(k INTEGER PRIMARY KEY, v BLOB)')
    return new SteadyWriters(client, callers, inTransactions)
  }

  /** The longest time in which no write was acknowledged, since the last call. */
  takePauseMs(): number {
    const pauseMs = Math.max(this.#pauseMs, performance.now() - this.#lastMs)
    this.#pauseMs = 0
    return pauseMs
  }

  /** @throws Error if an acknowledged write is missing, or was executed twice */
  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#callers)
    const [row] = await this.#client.query<{ n: number }>('SELECT count(*) AS n FROM kv')
    const surplus = row!.n - this.#acknowledged
    if (surplus < 0 || surplus > this.failures.length) {
      throw new Error(`${row!.n} rows after ${this.#acknowledged} acknowledged inserts`)
    }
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
