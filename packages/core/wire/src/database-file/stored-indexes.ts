// Finds the virtual indexes in an SQLite file, and builds new b-trees for their shadow tables.

import { foldName } from '../browser/quoting.ts'
import { DamagedFile, type Int64 } from '../virtual-indexes/bytes.ts'
import type { ShadowRow, ShadowValue } from '../virtual-indexes/shadow-rows.ts'
import { type VirtualIndex, virtualIndexOf } from '../virtual-indexes/virtual-index.ts'
import { BtreeBuilder, type PageSink } from './btree-builder.ts'
import { BtreePage, DEPTH_MAX, OVERFLOW_BYTES, type Payload, type ReadPage } from './btree-page.ts'
import { decodeRecord } from './records.ts'

/** A row of sqlite_schema. The names are in lower case. */
export interface SchemaEntry {
  readonly name: string
  readonly table: string
  /** 0 for views, triggers and virtual tables. */
  readonly root: number
  /** Only set for a virtual table. */
  readonly sql: string | undefined
}

export interface StoredIndex {
  readonly index: VirtualIndex
  /** The root pages by suffix. */
  readonly roots: ReadonlyMap<string, number>
}

/** Stands for the index of the primary key of `%_segdir`. */
const SEGDIR_KEY = 'segdir key'

export function toSchemaEntry(record: Buffer): SchemaEntry {
  const [type, name, table, root, sql] = decodeRecord(record).map((value) =>
    Buffer.isBuffer(value) ? value.toString() : value,
  )
  if (typeof name !== 'string' || typeof root !== 'number') throw new DamagedFile()
  const isVirtual = root === 0 && foldName(String(type)) === 'table'
  const names = { name: foldName(name), table: foldName(String(table)) }
  return { ...names, root, sql: isVirtual ? String(sql) : undefined }
}

/** Leaves out an index whose shadow tables are missing, or have indexes that its module lacks. */
export function findStoredIndexes(schema: readonly SchemaEntry[]): StoredIndex[] {
  const byTable = Map.groupBy(schema, ({ table, root }) => root > 0 && table)
  return schema.flatMap(({ name, sql }) => {
    const index = sql === undefined ? undefined : virtualIndexOf(sql)
    if (!index) return []
    const roots = new Map<string, number>()
    for (const suffix of index.suffixes) {
      const trees = byTable.get(`${name}_${suffix}`) ?? []
      if (trees.length !== (suffix === 'segdir' ? 2 : 1)) return []
      for (const tree of trees) roots.set(tree.name === tree.table ? suffix : SEGDIR_KEY, tree.root)
    }
    return index.suffixes.every((suffix) => roots.has(suffix)) ? { index, roots } : []
  })
}

/** Each run gives the sink the same pages. It pauses as `VirtualIndex.rewrite` does. */
export function* rebuildIndex(
  { index, roots }: StoredIndex,
  read: ReadPage,
  sink: PageSink,
): Generator<undefined, void, undefined> {
  const builders = new Map<string, BtreeBuilder>()
  for (const [suffix, root] of roots) {
    const isTable = suffix !== 'idx' && suffix !== SEGDIR_KEY
    if (new BtreePage(root, read(root)).isTable !== isTable) throw new DamagedFile()
    builders.set(suffix, new BtreeBuilder(root, isTable, sink))
  }
  let segmentCount = 0
  const add = ({ suffix, values, isFilledLast }: ShadowRow): void => {
    const builder = builders.get(suffix)!
    if (suffix === 'idx') return builder.add(undefined, values, false)
    // An INTEGER PRIMARY KEY is stored only as the rowid.
    if (suffix !== 'segdir')
      return builder.add(values[0] as Int64, values.with(0, null), isFilledLast === true)
    builder.add(++segmentCount, values, false)
    builders.get(SEGDIR_KEY)!.add(undefined, [...values.slice(0, 2), segmentCount], false)
  }
  for (const row of index.rewrite((suffix, from) => seekRow(read, roots.get(suffix)!, from, 0))) {
    if (row) add(row)
    else yield
  }
  for (const builder of builders.values()) builder.finish()
}

function seekRow(
  read: ReadPage,
  pgno: number,
  from: Int64,
  depth: number,
): ShadowValue[] | undefined {
  const page = new BtreePage(pgno, Buffer.from(read(pgno)))
  if (depth > DEPTH_MAX || !page.isTable || (depth > 0 && page.cellCount === 0))
    throw new DamagedFile()
  let cell = 0
  for (let end = page.cellCount; cell < end;) {
    const middle = (cell + end) >> 1
    if (page.rowidAt(middle) < from) cell = middle + 1
    else end = middle
  }
  if (page.isLeaf) {
    if (cell === page.cellCount) return undefined
    return [page.rowidAt(cell), ...decodeRecord(readRecord(read, page.payloadAt(cell)))]
  }
  // The key of an interior cell may belong to a deleted row, so the row can be in the next child.
  const row = seekRow(read, page.childAt(cell), from, depth + 1)
  if (row || cell === page.cellCount) return row
  return seekRow(read, page.childAt(cell + 1), -Infinity, depth + 1)
}

/** The survey of the file has already followed these overflow pages. */
function readRecord(read: ReadPage, { local, overflow }: Payload): Buffer {
  const record = Buffer.concat([local], local.length + (overflow?.bytes ?? 0))
  for (
    let at = local.length, pgno = overflow?.firstPgno;
    at < record.length;
    at += OVERFLOW_BYTES
  ) {
    const page = read(pgno!)
    page.copy(record, at, 4)
    pgno = page.readUInt32BE(0)
  }
  return record
}
