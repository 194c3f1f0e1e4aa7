// Finds out what each page of an SQLite file is used for. https://sqlite.org/fileformat2.html

import { PAGE_BYTES } from '../limits.ts'
import { CHANGES_TABLE } from '../sql/change-format.ts'
import {
  BtreePage,
  DamagedFile,
  type Overflow,
  OVERFLOW_BYTES,
  VarintReader,
} from './btree-page.ts'

/** The uses of a page. Any other use is the number of its leading bytes that are needed. */
export const PageUse = {
  unknown: 0,
  btree: 0xffff,
  pointerMap: 0xfffe,
  free: 0xfffd,
  /** The root of a table whose rows are left out. */
  emptiedRoot: 0xfffc,
  /** Any other page of such a table. */
  emptied: 0xfffb,
} as const

/** Returns a page, which stays valid until the next call. */
export type ReadPage = (pgno: number) => Buffer

/** Work that pauses after each page that it reads. */
type Steps<T = void> = Generator<undefined, T, undefined>

/** These tables hold copies of the rows of other tables, and keep them after a DELETE. */
const EMPTIED_TABLES: ReadonlySet<string> = new Set([CHANGES_TABLE, 'sqlite_stat4'])

export const FIRST_TRUNK_OFFSET = 32
const LARGEST_ROOT_OFFSET = 52
export const POINTER_MAP_ENTRIES: number = Math.floor(PAGE_BYTES / 5)
const LOCK_PGNO = 2 ** 30 / PAGE_BYTES + 1
const TRUNK_LEAVES_MAX = PAGE_BYTES / 4 - 2
/** SQLite's BTCURSOR_MAX_DEPTH. */
const DEPTH_MAX = 20
const INTEGER_BYTES: readonly number[] = [0, 1, 2, 3, 4]

/**
 * `survey` finds all uses except overflow pages, and reads few leaves. Overflow pages become known
 * as `addOverflows` receives the cells that own them. All methods can throw DamagedFile.
 */
export class PageUses {
  /** The pages with the use `emptied`. */
  readonly emptied: number[] = []
  readonly #uses: Uint16Array
  readonly #read: ReadPage

  constructor(pageCount: number, read: ReadPage) {
    this.#uses = new Uint16Array(pageCount + 1)
    this.#read = read
  }

  of(pgno: number): number {
    return this.#uses[pgno] ?? PageUse.unknown
  }

  *survey(): Steps {
    const header = this.#read(1)
    const firstTrunk = header.readUInt32BE(FIRST_TRUNK_OFFSET)
    if (header.readUInt32BE(LARGEST_ROOT_OFFSET) !== 0) this.#addPointerMaps()
    if (LOCK_PGNO < this.#uses.length) this.#add(LOCK_PGNO, PageUse.free)
    yield* this.#addFreelist(firstTrunk)
    for (const { name, root } of yield* this.#readSchema()) {
      if (root === 0) continue
      if (EMPTIED_TABLES.has(name)) yield* this.#addEmptied(root)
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

  *#addEmptied(root: number): Steps {
    const add = (pgno: number): void => {
      this.#add(pgno, pgno === root ? PageUse.emptiedRoot : PageUse.emptied)
      if (pgno !== root) this.emptied.push(pgno)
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

interface SchemaEntry {
  readonly name: string
  /** 0 for views, triggers and virtual tables. */
  readonly root: number
}

/** Decodes a row of sqlite_schema, which starts with `type`, `name`, `tbl_name` and `rootpage`. */
function toSchemaEntry(record: Buffer): SchemaEntry {
  const header = new VarintReader(record, 0)
  const nextTextBytes = (): number => {
    const serialType = header.next()
    if (serialType < 12) throw new DamagedFile()
    return Math.floor((serialType - 12) / 2)
  }
  const nameStart = header.next() + nextTextBytes()
  const nameEnd = nameStart + nextTextBytes()
  const rootStart = nameEnd + nextTextBytes()
  const rootType = header.next()
  // The serial type 8 is the integer 0.
  const rootBytes = rootType === 8 ? 0 : INTEGER_BYTES[rootType]
  if (rootBytes === undefined || rootStart + rootBytes > record.length) throw new DamagedFile()
  const root = rootBytes === 0 ? 0 : record.readUIntBE(rootStart, rootBytes)
  return { name: record.toString('utf8', nameStart, nameEnd), root }
}
