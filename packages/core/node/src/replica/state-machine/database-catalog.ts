import assert from 'node:assert'
import {
  DATABASE_PAGES_MAX,
  DIRECTORY_DATABASE,
  isServing,
  PLACEMENT_STATES,
  QuorumliteError,
  stateOf,
  type Placement,
  type Adoption,
  type DatabaseState,
  type DraftState,
  type ReplicatedState,
} from '@quorumlite/wire'
import { createBitmap, uniteBitmaps } from './page-bitmap.ts'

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
  /**
   * This copy's state, which changes as the database moves between clusters. Undefined means
   * active.
   */
  placement?: Placement | undefined
}

/** What the SQL worker has to know of a database after a change of its placement. */
export interface Visibility {
  readonly database: Database
  readonly isHidden: boolean
  readonly pagesMax: number
}

/** A database without a name, in which a large commit is built until its target adopts it. */
export interface Draft extends Database {
  readonly target: number
  /** A bitmap of the target's pages that have changed since the draft began, if any have. */
  targetChanges?: Uint8Array | undefined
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
 * first commit. Neither are the hidden copies, of which one name can have several.
 */
export class DatabaseCatalog {
  readonly #byId = new Map<number, Database>()
  readonly #byName = new Map<string, Database>()
  readonly #provisional = new Map<string, Database>()
  readonly #unsettled = new Set<Database>()
  readonly #drafts = new Map<number, Draft>()
  readonly #adoptions = new Map<number, readonly Adoption[]>()
  #endedDrafts = NONE
  #nextId = 1
  #pageCount = 0
  /** The size limit in pages for databases that have none of their own; 0 if it is not set. */
  pagesMax = 0
  /**
   * True in a fleet after a recovery or a restore, and while the cluster is fenced. All databases are
   * hidden then, because any of them may have moved away in the part of the log that was lost.
   */
  isUnconfirmed = false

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

  /** The copies that are not active. */
  get unsettled(): ReadonlySet<Database> {
    return this.#unsettled
  }

  create(
    name: string,
    checksum: string,
    createdIndex: number,
    provisional = false,
    placement?: Placement,
  ): Database {
    const content = { checksum, pageCount: 1, createdIndex, family: this.#nextId, pagesMax: 0 }
    const state = { ...(provisional && { provisional }), ...(placement && { placement }) }
    return this.#add({ name, ...content, ...state })
  }

  /** Makes a provisional database an ordinary one. */
  confirm(database: Database): void {
    delete database.provisional
    this.#provisional.delete(database.name)
    this.#byName.set(database.name, database)
  }

  /** Adds a database with the present content and size limit of `source`. */
  copy(source: Database, name: string, createdIndex: number, placement?: Placement): Database {
    const { checksum, pageCount, family, pagesMax } = source
    const content = { checksum, pageCount, createdIndex, family, pagesMax }
    return this.#add({ name, ...content, ...(placement && { placement }) })
  }

  place(database: Database, placement: Placement): void {
    this.#removeName(database)
    database.placement = placement
    this.#addName(database)
    if (!isServing(database)) return
    // An earlier copy must stop redirecting clients, or they could end up in a redirect loop.
    for (const other of this.copiesOf(database.name)) {
      if (other.placement?.state === 'released')
        other.placement = { ...other.placement, superseded: true }
    }
  }

  drop(database: Database): void {
    this.#removeName(database)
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
    const adoption = {
      database: target.id,
      beginIndex: draft.createdIndex,
      adoptIndex,
      targetChanges: draft.targetChanges,
    }
    const all = [...(this.#adoptions.get(target.id) ?? []), adoption]
    if (all.length > ADOPTIONS_MAX) {
      const [oldest, next] = [all.shift()!, all[0]!]
      all[0] = {
        ...next,
        beginIndex: Math.min(oldest.beginIndex, next.beginIndex),
        targetChanges: uniteBitmaps(oldest.targetChanges, next.targetChanges),
      }
    }
    this.#adoptions.set(target.id, all)
  }

  get hasDrafts(): boolean {
    return this.#drafts.size > 0
  }

  /** Returns the `targetChanges` of the drafts of a database that is about to change. */
  changesOf(target: Database): Uint8Array[] {
    return [...this.#drafts.values()]
      .filter((draft) => draft.target === target.id)
      .map((draft) => (draft.targetChanges ??= createBitmap(target.pageCount)))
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
    if (this.isUnconfirmed && name !== DIRECTORY_DATABASE) return undefined
    return this.#byName.get(name)
  }

  /** Whether the name is taken, even by a database that is not yet visible to clients. */
  hasName(name: string): boolean {
    return this.#byName.has(name) || this.#provisional.has(name)
  }

  /** All copies with this name in the order of their ids, hidden or not. */
  copiesOf(name: string): Database[] {
    const serving = this.#byName.get(name)
    const hidden = [...this.#unsettled].filter((it) => it.name === name && it !== serving)
    return (serving ? [serving, ...hidden] : hidden).sort((a, b) => a.id - b.id)
  }

  findCopy(name: string, revision: number): Database | undefined {
    return this.copiesOf(name).find(({ placement }) => (placement?.revision ?? 0) === revision)
  }

  /** Returns the mirror with this id, or for 0 the newest one. */
  findMirror(name: string, id: number): Database | undefined {
    if (this.isUnconfirmed) return undefined
    return this.copiesOf(name).findLast((it) => stateOf(it) === 'mirror' && (!id || it.id === id))
  }

  /** Whether this database is hidden from clients. */
  isHidden(database: Database): boolean {
    return !isServing(database) || (this.isUnconfirmed && database.name !== DIRECTORY_DATABASE)
  }

  visibilityOf(database: Database): Visibility {
    return { database, isHidden: this.isHidden(database), pagesMax: database.pagesMax }
  }

  /** Whether a commit may change the database. */
  isWritable(database: Database): boolean {
    const state = stateOf(database)
    return state === 'active' || PLACEMENT_STATES[state].takesPages
  }

  /** Returns the error for a request that names a database which `find` does not find. */
  whyAbsent(name: string): QuorumliteError {
    if (this.isUnconfirmed) {
      const message = 'the cluster cannot serve any databases until its fleet has confirmed it'
      const hint =
        "Run 'quorumlite fleet status' to find out why. If the cluster was recovered, restored, or started from outdated or empty disks, run 'quorumlite fleet replace'."
      return new QuorumliteError('UNAVAILABLE', message, { hint })
    }
    const placements = this.copiesOf(name).map(({ placement }) => placement)
    if (placements.some((it) => it?.state === 'sealed'))
      return new QuorumliteError('DATABASE_MOVED', `database '${name}' is moving to this cluster`)
    const cluster = placements.findLast((it) => it?.state === 'released' && !it.superseded)?.peer
    if (!cluster)
      return new QuorumliteError('DATABASE_NOT_FOUND', `database '${name}' does not exist`)
    const message = `database '${name}' has moved to cluster ${cluster}`
    return new QuorumliteError('DATABASE_MOVED', message, { details: { cluster } })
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

  /** Returns the databases that clients see: no provisional or hidden ones, and no directory. */
  list(): DatabaseState[] {
    return this.encode().filter(
      (it) => !it.provisional && !this.isHidden(it) && it.name !== DIRECTORY_DATABASE,
    )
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
    for (const draft of drafts) catalog.#drafts.set(draft.id, withOwnBitmap(draft))
    for (const each of adoptions)
      catalog.#adoptions.set(each.database, [
        ...(catalog.#adoptions.get(each.database) ?? []),
        withOwnBitmap(each),
      ])
    catalog.#nextId = Math.max(1, nextId)
    return catalog
  }

  #add(content: Omit<Database, 'id' | 'sequence'>): Database {
    assert(
      !isServing(content) || !this.#byName.has(content.name),
      `database '${content.name}' already exists`,
    )
    const database = { ...content, id: this.#nextId++, sequence: 0 }
    this.#put(database)
    return database
  }

  #put(database: Database): void {
    this.#byId.set(database.id, database)
    this.#pageCount += database.pageCount
    this.#addName(database)
  }

  #addName(database: Database): void {
    if (stateOf(database) !== 'active') this.#unsettled.add(database)
    if (database.provisional) this.#provisional.set(database.name, database)
    else if (isServing(database)) this.#byName.set(database.name, database)
  }

  #removeName(database: Database): void {
    this.#unsettled.delete(database)
    if (database.provisional) this.#provisional.delete(database.name)
    else if (isServing(database)) this.#byName.delete(database.name)
  }
}

/** A decoded bitmap is a view of the encoded state, which must be neither changed nor retained. */
function withOwnBitmap<Decoded extends DraftState | Adoption>(decoded: Decoded): Decoded {
  const { targetChanges } = decoded
  return { ...decoded, ...(targetChanges && { targetChanges: new Uint8Array(targetChanges) }) }
}
