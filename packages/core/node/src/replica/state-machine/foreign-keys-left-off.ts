import type { ForeignKeysOfToken } from '@quorumlite/wire'

/** The tokens that have left foreign keys off in a database: see server/cascade-guard.ts. */
export class ForeignKeysLeftOff {
  readonly #reports = new Map<string, ForeignKeysOfToken>()

  constructor(reports: readonly ForeignKeysOfToken[] = []) {
    for (const report of reports) this.#reports.set(keyOf(report.database, report.token), report)
  }

  get isEmpty(): boolean {
    return this.#reports.size === 0
  }

  has(database: number, token: string): boolean {
    return this.#reports.has(keyOf(database, token))
  }

  /** Also removes the reports whose database or token no longer `exists`, which limits their number. */
  apply(report: ForeignKeysOfToken, exists: (report: ForeignKeysOfToken) => boolean): void {
    this.#reports.set(keyOf(report.database, report.token), report)
    for (const [key, each] of this.#reports)
      if (!each.isOff || !exists(each)) this.#reports.delete(key)
  }

  encode(): ForeignKeysOfToken[] {
    return [...this.#reports.values()]
  }
}

function keyOf(database: number, token: string): string {
  return `${database} ${token}`
}
