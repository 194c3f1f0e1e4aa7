import type { PageStore } from '@quorumlite/sqlite'

/** Databases in which an equal page is searched for each restored page. */
const RELATIVES_MAX = 4

/** Databases that were copied from each other, and may have pages in common. */
export class CopiedDatabases {
  readonly #stores = new Map<number, Set<PageStore>>()

  add(family: number, store: PageStore): void {
    const stores = this.#stores.get(family)
    if (stores) stores.add(store)
    else this.#stores.set(family, new Set([store]))
  }

  remove(family: number, store: PageStore): void {
    const stores = this.#stores.get(family)
    stores?.delete(store)
    if (stores?.size === 0) this.#stores.delete(family)
  }

  /** The oldest and the newest of the family. If it is unknown (0), the largest of all. */
  relativesOf(family: number): PageStore[] {
    if (family === 0) return this.#largest()
    const [oldest, ...others] = this.#stores.get(family) ?? []
    if (!oldest) return []
    return [oldest, ...others.slice(1 - RELATIVES_MAX)]
  }

  #largest(): PageStore[] {
    const stores = [...this.#stores.values()].flatMap((members) => [...members])
    const sized = stores.map((store) => ({ store, pages: store.pageCount }))
    sized.sort((a, b) => b.pages - a.pages)
    return sized.slice(0, RELATIVES_MAX).map(({ store }) => store)
  }
}
