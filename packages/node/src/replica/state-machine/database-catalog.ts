import assert from 'node:assert'
import { DATABASE_PAGES_DEFAULT, type DatabaseState } from '@quorumlite/wire'

/** One database without its pages, which the SQL worker has. */
export interface Database {
  readonly id: number
  readonly name: string
  /** Number of commits that changed it. A commit that was executed on another sequence number is rejected. */
  sequence: number
  /** XOR of the hashes of its pages, 16 hex digits. */
  checksum: string
  pageCount: number
  /** Log index of the entry that created it. */
  readonly createdIndex: number
  /** Id of the database that it was copied from, directly or through other copies; its own id if it is no copy. */
  readonly family: number
  /** Its own size limit in pages; 0: the default limit of the cluster. */
  pagesMax: number
}

/** The databases of a group, by id and by name. Changes only when entries are applied. Ids are never reused. */
export class DatabaseCatalog {
  readonly #byId = new Map<number, Database>()
  readonly #byName = new Map<string, Database>()
  #nextId = 1
  #pageCount = 0
  /** Limit of databases without their own, in pages; 0: not set. */
  pagesMax = 0

  get nextId(): number {
    return this.#nextId
  }

  /** The first leader has not created the default database yet. */
  get isNew(): boolean {
    return this.#nextId === 1
  }

  get size(): number {
    return this.#byId.size
  }

  /** Pages of all databases. Pages that copies share are counted for each of them. */
  get pageCount(): number {
    return this.#pageCount
  }

  create(name: string, checksum: string, createdIndex: number): Database {
    const family = this.#nextId
    return this.#add({ name, checksum, pageCount: 1, createdIndex, family, pagesMax: 0 })
  }

  /** Adds a database with the present content and size limit of `source`. */
  copy(source: Database, name: string, createdIndex: number): Database {
    const { checksum, pageCount, family, pagesMax } = source
    return this.#add({ name, checksum, pageCount, createdIndex, family, pagesMax })
  }

  drop(name: string): Database | undefined {
    const database = this.#byName.get(name)
    if (!database) return undefined
    this.#byName.delete(name)
    this.#byId.delete(database.id)
    this.#pageCount -= database.pageCount
    return database
  }

  /** A commit has changed the pages of a database. */
  change(database: Database, pageCount: number, checksum: string): void {
    this.#pageCount += pageCount - database.pageCount
    database.sequence++
    database.pageCount = pageCount
    database.checksum = checksum
  }

  get(id: number): Database | undefined {
    return this.#byId.get(id)
  }

  find(name: string): Database | undefined {
    return this.#byName.get(name)
  }

  /** Limit of databases without their own, in pages. */
  get defaultPagesMax(): number {
    return this.pagesMax || DATABASE_PAGES_DEFAULT
  }

  /** The limit that applies to the database, in pages. */
  pagesMaxOf(database: Database): number {
    return database.pagesMax || this.defaultPagesMax
  }

  all(): IterableIterator<Database> {
    return this.#byId.values()
  }

  encode(): DatabaseState[] {
    return [...this.#byId.values()].map((database) => ({ ...database }))
  }

  static decode(
    states: readonly DatabaseState[],
    nextId: number,
    pagesMax: number,
  ): DatabaseCatalog {
    const catalog = new DatabaseCatalog()
    catalog.pagesMax = pagesMax
    for (const state of states) catalog.#put({ ...state })
    catalog.#nextId = Math.max(1, nextId)
    return catalog
  }

  #add(content: Omit<Database, 'id' | 'sequence'>): Database {
    assert(!this.#byName.has(content.name), `database '${content.name}' exists`)
    const database = { ...content, id: this.#nextId++, sequence: 0 }
    this.#put(database)
    return database
  }

  #put(database: Database): void {
    this.#byId.set(database.id, database)
    this.#pageCount += database.pageCount
    this.#byName.set(database.name, database)
  }
}
