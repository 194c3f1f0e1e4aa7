import type { Database } from 'quorumlite'
import type { Journal } from './journal.ts'

/** Checks that each job, event, message and mutation has its effect exactly once: a row of `arrival`. */
export class Arrivals {
  readonly #journal: Journal
  /** By id, what has been sent and has not arrived. It is due once it has been acknowledged. */
  readonly #awaited = new Map<number, { readonly kind: string; isDue: boolean }>()
  #lastId = 0

  constructor(journal: Journal) {
    this.#journal = journal
  }

  /** What has been acknowledged, and has not arrived. */
  get missing(): string[] {
    return [...this.#awaited]
      .filter(([, { isDue }]) => isDue)
      .map(([id, { kind }]) => `${kind} ${id}`)
  }

  async send(kind: string, work: (id: number) => Promise<unknown>): Promise<void> {
    const id = ++this.#lastId
    const entry = { kind, isDue: false }
    this.#awaited.set(id, entry)
    try {
      await work(id)
      entry.isDue = true
      this.#journal.count('writes')
    } catch (error) {
      if (this.#journal.fail(`a ${kind}`, error) || this.#awaited.delete(id)) return
      this.#journal.violate(`${kind} ${id} has failed, and had its effect`)
    }
  }

  /** Takes the rows that have arrived in a database, and resolves with their number. */
  async collect(db: Database): Promise<number> {
    const rows = await db.query<{ at: number; id: number }>(
      'select rowid as at, id from arrival order by rowid',
    )
    for (const { id } of rows) {
      const kind = this.#awaited.get(id)?.kind
      if (kind) this.#journal.count(`${kind}s`)
      else this.#journal.violate(`${id} has arrived twice, or although it had failed`)
      this.#awaited.delete(id)
    }
    if (rows.length > 0) await db.execute('delete from arrival where rowid <= ?', [rows.at(-1)!.at])
    return rows.length
  }
}
