// Finds out what each page of an SQLite file is used for. https://sqlite.org/fileformat2.html

import { PAGE_BYTES } from '../limits.ts'
import { CAPTURE_STATE_TABLE, CHANGES_TABLE } from '../sql/change-format.ts'
import { DamagedFile } from '../virtual-indexes/bytes.ts'
import { BtreePage, DEPTH_MAX, type Overflow, OVERFLOW_BYTES, type ReadPage } from './btree-page.ts'
import {
  findStoredIndexes,
  type SchemaEntry,
  type StoredIndex,
  toSchemaEntry,
} from './stored-indexes.ts'

/** The uses of a page. Any other use is the number of its leading bytes that are needed. */
export const PageUse = {
  unknown: 0,
  btree: 0xffff,
  pointerMap: 0xfffe,
  free: 0xfffd,
  /** The root of a table whose rows are left out or rewritten. */
  emptiedRoot: 0xfffc,
  /** Any other page of such a table. */
  emptied: 0xfffb,
} as const

/** Work that pauses after each page that it reads. */
type Steps<T = void> = Generator<undefined, T, undefined>

/**
 * These tables hold copies of the rows of other tables, and keep them after a DELETE. A stored cursor
 * of the change feed can contain a key.
 */
const EMPTIED_TABLES: ReadonlySet<string> = new Set([
  CHANGES_TABLE,
  CAPTURE_STATE_TABLE,
  'sqlite_stat2',
  'sqlite_stat3',
  'sqlite_stat4',
])

export const FIRST_TRUNK_OFFSET = 32
const LARGEST_ROOT_OFFSET = 52
export const POINTER_MAP_ENTRIES: number = Math.floor(PAGE_BYTES / 5)
export const LOCK_PGNO: number = 2 ** 30 / PAGE_BYTES + 1
const TRUNK_LEAVES_MAX = PAGE_BYTES / 4 - 2

/**
 * `survey` finds all uses except overflow pages, and reads few leaves. Overflow pages become known
 * as `addOverflows` receives the cells that own them. All methods can throw DamagedFile.
 */
export class PageUses {
  /** The pages with the use `emptied`. */
  readonly emptied: number[] = []
  /** The virtual indexes whose tables have the uses `emptiedRoot` and `emptied`. */
  indexes: readonly StoredIndex[] = []
  hasPointerMaps = false
  /** Marks the pages of those indexes. */
  readonly #isOfIndex: Uint8Array
  readonly #uses: Uint16Array
  readonly #read: ReadPage

  constructor(pageCount: number, read: ReadPage) {
    this.#uses = new Uint16Array(pageCount + 1)
    this.#isOfIndex = new Uint8Array(pageCount + 1)
    this.#read = read
  }

  of(pgno: number): number {
    return this.#uses[pgno] ?? PageUse.unknown
  }

  isOfIndex(pgno: number): boolean {
    return this.#isOfIndex[pgno] === 1
  }

  /** Also applies to pages after the last one. */
  isPointerMap(pgno: number): boolean {
    const isRegular = (it: number): boolean => (it - 2) % (POINTER_MAP_ENTRIES + 1) === 0
    if (!this.hasPointerMaps || pgno === LOCK_PGNO) return false
    return isRegular(pgno) || (pgno === LOCK_PGNO + 1 && isRegular(LOCK_PGNO))
  }

  /** @param keptRoots an index that has one of these roots counts as ordinary tables */
  *survey(keptRoots: ReadonlySet<number>): Steps {
    const header = this.#read(1)
    const firstTrunk = header.readUInt32BE(FIRST_TRUNK_OFFSET)
    this.hasPointerMaps = header.readUInt32BE(LARGEST_ROOT_OFFSET) !== 0
    if (this.hasPointerMaps) this.#addPointerMaps()
    if (LOCK_PGNO < this.#uses.length) this.#add(LOCK_PGNO, PageUse.free)
    yield* this.#addFreelist(firstTrunk)
    const schema = yield* this.#readSchema()
    this.indexes = findStoredIndexes(schema).filter(
      ({ roots }) => !roots.values().some((root) => keptRoots.has(root)),
    )
    const indexRoots = new Set(this.indexes.flatMap(({ roots }) => [...roots.values()]))
    for (const { name, root } of schema) {
      if (root === 0) continue
      const isOfIndex = indexRoots.has(root)
      if (isOfIndex || EMPTIED_TABLES.has(name)) yield* this.#addEmptied(root, isOfIndex)
      else yield* this.#addTree(root, 0)
    }
  }

  *addOverflows(overflows: readonly Overflow[]): Steps {
    for (const overflow of overflows)
      yield* this.#follow(overflow, (pgno, bytes) => this.#add(pgno, 4 + bytes))
  }

  #add(pgno: number, use: number): void {
    if (pgno === 0 || this.#uses[pgno] !== PageUse.unknown) throw new DamagedFile()
    this.#uses[pgno] = use
  }

  #addPointerMaps(): void {
    for (let pgno = 2; pgno < this.#uses.length; pgno += POINTER_MAP_ENTRIES + 1)
      this.#add(pgno === LOCK_PGNO ? pgno + 1 : pgno, PageUse.pointerMap)
  }

  *#addFreelist(firstTrunk: number): Steps {
    for (let pgno = firstTrunk; pgno !== 0;) {
      const trunk = this.#readChecked(pgno)
      const leafCount = trunk.readUInt32BE(4)
      if (leafCount > TRUNK_LEAVES_MAX) throw new DamagedFile()
      this.#add(pgno, 8 + 4 * leafCount)
      for (let i = 0; i < leafCount; i++) this.#add(trunk.readUInt32BE(8 + 4 * i), PageUse.free)
      pgno = trunk.readUInt32BE(0)
      yield
    }
  }

  /** Returns whether the page is a leaf. */
  *#addTree(pgno: number, depth: number): Steps<boolean> {
    if (depth > DEPTH_MAX) throw new DamagedFile()
    this.#add(pgno, PageUse.btree)
    const children = new BtreePage(pgno, this.#read(pgno)).children()
    yield
    // All leaves have the same depth, so the siblings of a leaf need not be read.
    let areLeaves = false
    for (const child of children) {
      if (areLeaves) this.#add(child, PageUse.btree)
      else areLeaves = yield* this.#addTree(child, depth + 1)
    }
    return children.length === 0
  }

  *#addEmptied(root: number, isOfIndex: boolean): Steps {
    const add = (pgno: number): void => {
      this.#add(pgno, pgno === root ? PageUse.emptiedRoot : PageUse.emptied)
      if (pgno !== root) this.emptied.push(pgno)
      if (isOfIndex) this.#isOfIndex[pgno] = 1
    }
    const pending = [root]
    for (const pgno of pending) {
      add(pgno)
      const page = new BtreePage(pgno, this.#read(pgno))
      pending.push(...page.children())
      for (const { overflow } of page.payloads()) if (overflow) yield* this.#follow(overflow, add)
      yield
    }
  }

  *#readSchema(): Steps<SchemaEntry[]> {
    const entries: SchemaEntry[] = []
    const pending = [1]
    for (const pgno of pending) {
      this.#add(pgno, PageUse.btree)
      const page = new BtreePage(pgno, Buffer.from(this.#read(pgno)))
      pending.push(...page.children())
      for (const { local, overflow } of page.payloads()) {
        const parts = [local]
        const append = (next: number, bytes: number): void =>
          void parts.push(Buffer.from(this.#readChecked(next).subarray(4, 4 + bytes)))
        if (overflow) yield* this.#follow(overflow, append)
        entries.push(toSchemaEntry(Buffer.concat(parts)))
      }
      yield
    }
    return entries
  }

  /** Visits the pages of an overflow chain, each with the number of its payload bytes. */
  *#follow({ firstPgno, bytes }: Overflow, visit: (pgno: number, bytes: number) => void): Steps {
    if (bytes / OVERFLOW_BYTES > this.#uses.length) throw new DamagedFile()
    let pgno = firstPgno
    for (; bytes > OVERFLOW_BYTES; bytes -= OVERFLOW_BYTES) {
      visit(pgno, OVERFLOW_BYTES)
      pgno = this.#read(pgno).readUInt32BE(0)
      yield
    }
    visit(pgno, bytes)
  }

  #readChecked(pgno: number): Buffer {
    if (pgno === 0 || pgno >= this.#uses.length) throw new DamagedFile()
    return this.#read(pgno)
  }
}
