import type { Listing } from './cluster-link.ts'

/** The drops that some clusters have recorded. */
export class Drops {
  /** By the identity of a database, the latest generation in which it was dropped. */
  readonly #generations = new Map<string, number>()

  constructor(listings: readonly Listing[]) {
    for (const drop of listings.flatMap(({ fleet }) => fleet?.drops ?? [])) {
      const [identity = '', generation] = drop.split(' ')
      const known = this.#generations.get(identity) ?? 0
      this.#generations.set(identity, Math.max(known, Number(generation)))
    }
  }

  /**
   * Whether the database was dropped in this generation or later. An earlier drop has only concerned
   * an outdated copy on older disks.
   */
  covers({ identity, generation }: { identity: string; generation: number }): boolean {
    return generation <= (this.#generations.get(identity) ?? -1)
  }
}
