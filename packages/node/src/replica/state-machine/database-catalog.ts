import assert from 'node:assert'
import {
  DATABASE_PAGES_MAX,
  type Adoption,
  type DatabaseState,
  type DraftState,
  type ReplicatedState,
} from '@quorumlite/wire'

/** One database without its pages, which the SQL worker has. */
export interface Database {
  readonly id: number
  readonly name: string
  /**
   * The number of commits that have changed the database. A commit is rejected if it was executed
   * when the database had another sequence number.
   */
  sequence: number
  /** The XOR of the hashes of the database's pages, as 16 hex digits. */
  checksum: string
  pageCount: number
  /** The log index of the entry that created the database. */
  readonly createdIndex: number
  /**
   * The id of the database that this one was copied from, directly or through other copies. A
   * database that is no copy has its own id here.
   */
  readonly family: number
  /** The database's own size limit in pages; 0 if the default limit of the cluster applies. */
  pagesMax: number
  /** Whether the database was created for a load that may still fail. Clients do not see it yet. */
  provisional?: boolean | undefined
}

/** A database without a name, in which a large commit is built until its target adopts it. */
export interface Draft extends Database {
  readonly target: number
}

/**
 * The catalog remembers this many adoptions of drafts for each database. Beyond that, the oldest
 * two are merged, which only makes snapshots larger.
 */
const ADOPTIONS_MAX = 4
const NONE: readonly Draft[] = []

/**
 * The databases of a group, by id and by name. The catalog changes only when entries are applied,
 * and never reuses an id. Methods ignore drafts unless their name or comment mentions them. A
 * provisional database has an id and pages, but is neither listed nor found by its name until its
 * first commit.
 */
export class DatabaseCatalog {
  readonly #byId = new Map<number, Database>()
  readonly #byName = new Map<string, Database>()
  readonly #provisional = new Map<string, Database>()
  readonly #drafts = new Map<number, Draft>()
  readonly #adoptions = new Map<number, readonly Adoption[]>()
  #endedDrafts = NONE
  #nextId = 1
  #pageCount = 0
  /** The size limit in pages for databases that have none of their own; 0 if it is not set. */
  pagesMax = 0

  get nextId(): number {
    return this.#nextId
  }

  /** Whether the first leader has yet to create the default database. */
  get isNew(): boolean {
    return this.#nextId === 1
  }

  get size(): number {
    return this.#byId.size
  }

  /** The number of pages of all databases. A page that copies share is counted for each copy. */
  get pageCount(): number {
    return this.#pageCount
  }

  /** The provisional databases, by name. */
  get provisional(): ReadonlyMap<string, Database> {
    return this.#provisional
  }

  create(name: string, checksum: string, createdIndex: number, provisional = false): Database {
    const content = { checksum, pageCount: 1, createdIndex, family: this.#nextId, pagesMax: 0 }
    return this.#add({ name, ...content, ...(provisional && { provisional }) })
  }

  /** Makes a provisional database an ordinary one. */
  confirm(database: Database): void {
    delete database.provisional
    this.#provisional.delete(database.name)
    this.#byName.set(database.name, database)
  }

  /** Adds a database with the present content and size limit of `source`. */
  copy(source: Database, name: string, createdIndex: number): Database {
    const { checksum, pageCount, family, pagesMax } = source
    return this.#add({ name, checksum, pageCount, createdIndex, family, pagesMax })
  }

  drop(database: Database): void {
    this.#byName.delete(database.name)
    this.#provisional.delete(database.name)
    this.#byId.delete(database.id)
    this.#pageCount -= database.pageCount
    this.#adoptions.delete(database.id)
    for (const draft of this.#drafts.values())
      if (draft.target === database.id) this.endDraft(draft)
  }

  /**
   * Adds a draft for `target`. If `blankChecksum` is given, the draft is a blank database of one
   * page with that checksum. Otherwise it has the content of `target`.
   */
  beginDraft(target: Database, blankChecksum: string | undefined, createdIndex: number): Draft {
    const id = this.#nextId++
    const { checksum, pageCount, family } = blankChecksum
      ? { checksum: blankChecksum, pageCount: 1, family: id }
      : target
    const content = { checksum, pageCount, family, sequence: 0, pagesMax: 0, createdIndex }
    const draft = { ...content, id, name: '', target: target.id }
    this.#drafts.set(id, draft)
    return draft
  }

  /** Gives `target` the content of the draft, by the entry at `adoptIndex`. */
  adopt(target: Database, draft: Draft, adoptIndex: number): void {
    this.change(target, draft.pageCount, draft.checksum)
    const adoption = { database: target.id, beginIndex: draft.createdIndex, adoptIndex }
    const all = [...(this.#adoptions.get(target.id) ?? []), adoption]
    if (all.length > ADOPTIONS_MAX) {
      const { beginIndex } = all.shift()!
      all[0] = { ...all[0]!, beginIndex: Math.min(beginIndex, all[0]!.beginIndex) }
    }
    this.#adoptions.set(target.id, all)
  }

  endDraft(draft: Draft): void {
    this.#drafts.delete(draft.id)
    this.#endedDrafts = [...this.#endedDrafts, draft]
  }

  endAllDrafts(): void {
    for (const draft of this.#drafts.values()) this.endDraft(draft)
  }

  /**
   * Returns the drafts that were adopted or dropped since the last call, so that the caller can
   * drop their pages.
   */
  takeEndedDrafts(): readonly Draft[] {
    const ended = this.#endedDrafts
    this.#endedDrafts = NONE
    return ended
  }

  getDraft(id: number): Draft | undefined {
    return this.#drafts.get(id)
  }

  /** Records a commit that has changed the pages of a database or of a draft. */
  change(database: Database, pageCount: number, checksum: string): void {
    if (database.name !== '') this.#pageCount += pageCount - database.pageCount
    if (database.provisional) this.confirm(database)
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

  /** The size limit in pages that applies to databases that have none of their own. */
  get defaultPagesMax(): number {
    return this.pagesMax || DATABASE_PAGES_MAX
  }

  /** The limit that applies to the database, in pages. */
  pagesMaxOf(database: Database): number {
    return database.pagesMax || this.defaultPagesMax
  }

  all(): IterableIterator<Database> {
    return this.#byId.values()
  }

  /** Returns everything that has pages, both databases and drafts, in the order of their ids. */
  stored(): Database[] {
    return [...this.#byId.values(), ...this.#drafts.values()].sort((a, b) => a.id - b.id)
  }

  encodeDrafts(): { drafts: DraftState[]; adoptions: Adoption[] } {
    const drafts = [...this.#drafts.values()].map((draft) => ({ ...draft }))
    return { drafts, adoptions: [...this.#adoptions.values()].flat() }
  }

  encode(): DatabaseState[] {
    return [...this.#byId.values()].map((database) => ({ ...database }))
  }

  /** Returns the databases that clients see, which excludes provisional ones. */
  list(): DatabaseState[] {
    return this.encode().filter(({ provisional }) => !provisional)
  }

  static decode(
    states: readonly DatabaseState[],
    nextId: number,
    pagesMax: number,
    { drafts = [], adoptions = [] }: Pick<ReplicatedState, 'drafts' | 'adoptions'> = {},
  ): DatabaseCatalog {
    const catalog = new DatabaseCatalog()
    catalog.pagesMax = pagesMax
    for (const state of states) catalog.#put({ ...state })
    for (const draft of drafts) catalog.#drafts.set(draft.id, { ...draft })
    for (const each of adoptions)
      catalog.#adoptions.set(each.database, [
        ...(catalog.#adoptions.get(each.database) ?? []),
        each,
      ])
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
    const names = database.provisional ? this.#provisional : this.#byName
    names.set(database.name, database)
  }
}
