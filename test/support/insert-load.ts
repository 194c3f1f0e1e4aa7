import type { Client } from '@quorumlite/client'

/** The results of a load. `auditInserts` compares them with the table. */
export interface InsertOutcome {
  readonly acknowledged: readonly number[]
  /** Failed inserts. None of them has an unknown outcome. */
  readonly rejected: readonly { readonly number: number; readonly error: unknown }[]
}

/**
 * Inserts 1, 2, 3, ... with several concurrent callers until it is stopped. The table has no
 * constraint, so that a repeated insert is visible.
 */
export class InsertLoad {
  readonly #client: Client
  readonly #acknowledged: number[] = []
  readonly #rejected: { number: number; error: unknown }[] = []
  readonly #callers: Promise<void>[] = []
  #next = 1
  #stopping = false

  private constructor(client: Client) {
    this.#client = client
  }

  static async start(client: Client, callers: number): Promise<InsertLoad> {
    await client.execute('create table if not exists inserted (number integer not null)')
    const load = new InsertLoad(client)
    for (let i = 0; i < callers; i++) load.#callers.push(load.#loop())
    return load
  }

  get acknowledgedCount(): number {
    return this.#acknowledged.length
  }

  async stop(): Promise<InsertOutcome> {
    this.#stopping = true
    await Promise.all(this.#callers)
    return { acknowledged: this.#acknowledged, rejected: this.#rejected }
  }

  async #loop(): Promise<void> {
    while (!this.#stopping) {
      const number = this.#next++
      try {
        await this.#client.execute('insert into inserted values (?)', [number])
        this.#acknowledged.push(number)
      } catch (error) {
        this.#rejected.push({ number, error })
      }
    }
  }
}

/**
 * Returns the lost, duplicated and unknown rows of `inserted`. All lists are empty if every insert
 * was executed exactly once.
 */
export async function auditInserts(
  client: Client,
  { acknowledged }: InsertOutcome,
): Promise<{ lost: number[]; doubled: number[]; surplus: number[] }> {
  const rows = await client.query('select number, count(*) as times from inserted group by number')
  const times = new Map(rows.map((row) => [Number(row['number']), Number(row['times'])]))
  const asked = new Set(acknowledged)
  return {
    lost: acknowledged.filter((number) => !times.has(number)),
    doubled: [...times].filter(([, count]) => count > 1).map(([number]) => number),
    surplus: [...times.keys()].filter((number) => !asked.has(number)),
  }
}
