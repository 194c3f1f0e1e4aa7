import { DATABASE_PAGES_MAX } from '@quorumlite/wire'

/** How large databases may become. The limits come from the log, and the leader enforces them. */
export class SizeLimits {
  #pagesMax = DATABASE_PAGES_MAX
  readonly #own = new Map<number, number>()

  /** `database` 0 sets the default. `pagesMax` 0 removes the limit of a database. */
  set(database: number, pagesMax: number): void {
    if (database === 0) this.#pagesMax = pagesMax
    else if (pagesMax === 0) this.#own.delete(database)
    else this.#own.set(database, pagesMax)
  }

  of(database: number): number {
    return this.#own.get(database) ?? this.#pagesMax
  }

  forget(database: number): void {
    this.#own.delete(database)
  }

  /** Removes the limits of all individual databases, and keeps the default. */
  forgetAll(): void {
    this.#own.clear()
  }
}
