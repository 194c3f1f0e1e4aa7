import { type Commit, type EntryPayload, fromTableList } from '@quorumlite/wire'

// Databases and tables share slots. A collision only makes a read wait for a commit that does not
// concern it.
const DATABASE_SLOTS = 1_024
const TABLE_SLOTS = 4_096
const NODE = 0
const COMMON = 1
const FIRST_DATABASE = 2
const FIRST_SCHEMA = FIRST_DATABASE + DATABASE_SLOTS
const FIRST_TABLE = FIRST_SCHEMA + DATABASE_SLOTS
const SLOTS = FIRST_TABLE + TABLE_SLOTS

/** Entries of these kinds change nothing that a query can see. */
const INVISIBLE_KINDS: ReadonlySet<EntryPayload['body']['kind']> = new Set([
  'openSession',
  'keepSessions',
  'closeSession',
  'claimRequest',
  'reportForeignKeys',
  'notExecuted',
  'fragment',
])

/**
 * The log indexes that a node with a read lease has to have published before it answers a read.
 * Other nodes may have seen any entry that this node has acknowledged, but a query only needs those
 * that concern its tables. The replica worker writes the indexes, and the host thread reads them.
 */
export class RequiredIndexes {
  static readonly BYTES: number = SLOTS * BigInt64Array.BYTES_PER_ELEMENT
  readonly #slots: BigInt64Array

  constructor(memory: SharedArrayBuffer, byteOffset: number) {
    this.#slots = new BigInt64Array(memory, byteOffset, SLOTS)
  }

  /** The highest of all indexes. A read that waits for it sees every acknowledged entry. */
  get ofNode(): number {
    return this.#load(NODE)
  }

  /** The index that every query needs, whatever its database. */
  get common(): number {
    return this.#load(COMMON)
  }

  /** The last commit of a database. */
  ofDatabase(database: number): number {
    return this.#load(FIRST_DATABASE + (database % DATABASE_SLOTS))
  }

  /** The last commit of a database that has not named its tables, and may have changed its schema. */
  ofSchema(database: number): number {
    return this.#load(FIRST_SCHEMA + (database % DATABASE_SLOTS))
  }

  /** The last commit that has named this table. */
  ofTable(database: number, table: string): number {
    return this.#load(tableSlot(database, table))
  }

  /**
   * Sets all indexes. Each one goes straight to its new value, because the host thread may be in
   * the middle of loading them.
   */
  setAll(index: number): void {
    const value = BigInt(index)
    for (let slot = 0; slot < SLOTS; slot++) Atomics.store(this.#slots, slot, value)
  }

  raiseAll(index: number): void {
    this.setAll(Math.max(index, this.ofNode))
  }

  raiseCommon(index: number): void {
    this.#raise(NODE, index)
    this.#raise(COMMON, index)
  }

  /** Raises the indexes of whatever an entry may change. Entries of Raft itself have no payload. */
  raiseFor(index: number, payload: EntryPayload | undefined): void {
    const body = payload?.body
    this.#raise(NODE, index)
    if (body?.kind === 'commit') this.#raiseForCommit(body.value, index)
    else if (body?.kind === 'groupCommit') this.#raiseForCommit(body.value.commit, index)
    // The entry does not name the database whose content and schema the draft replaces.
    else if (body?.kind === 'adoptDraft') this.raiseAll(index)
    else if (!body || !INVISIBLE_KINDS.has(body.kind)) this.raiseCommon(index)
  }

  #raiseForCommit({ database, tables, pages }: Commit, index: number): void {
    if (pages.length === 0) return
    this.#raise(FIRST_DATABASE + (database % DATABASE_SLOTS), index)
    if (tables === undefined) return this.#raise(FIRST_SCHEMA + (database % DATABASE_SLOTS), index)
    for (const table of fromTableList(tables)) this.#raise(tableSlot(database, table), index)
  }

  #raise(slot: number, index: number): void {
    if (index > this.#load(slot)) Atomics.store(this.#slots, slot, BigInt(index))
  }

  #load(slot: number): number {
    return Number(Atomics.load(this.#slots, slot))
  }
}

/** Hashes a name with FNV-1a. The bit that tells upper from lower case is ignored, as in SQL. */
function tableSlot(database: number, table: string): number {
  let hash = Math.imul(database, 0x9e37_79b1)
  for (let i = 0; i < table.length; i++)
    hash = Math.imul(hash ^ (table.charCodeAt(i) | 0x20), 0x0100_0193)
  return FIRST_TABLE + (((hash ^ (hash >>> 16)) >>> 0) % TABLE_SLOTS)
}
