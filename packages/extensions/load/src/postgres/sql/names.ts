import { foldName } from '@quorumlite/wire'

/** A set of names that SQLite can tell apart. Unlike PostgreSQL, it ignores their case. */
export class Names {
  readonly #taken = new Set<string>()

  /** Returns the first of the names that is free, or else the last one with a number. */
  claim(...names: readonly string[]): string {
    let name = names.find((it) => !this.#taken.has(foldName(it)))
    for (let number = 2; name === undefined || this.#taken.has(foldName(name)); number++)
      name = `${names.at(-1)}_${number}`
    this.#taken.add(foldName(name))
    return name
  }
}
