// Writes the live entries of an FTS3 or FTS4 table as one segment for each language and prefix index.
// https://sqlite.org/fts3.html#data_structures

import { addInt64, ByteReader, ByteWriter, DamagedFile, type Int64, toCount } from './bytes.ts'
import {
  commonPrefixLength,
  mergeSegments,
  type SegmentCursor,
  type SegmentWriter,
} from './merge-segments.ts'
import {
  allRows,
  readBlock,
  type SeekRow,
  type ShadowRow,
  type ShadowRows,
  type ShadowValue,
} from './shadow-rows.ts'

interface Segment {
  readonly level: number
  readonly position: number
  /** 0 if the root is the only leaf. */
  readonly firstLeaf: number
  readonly lastLeaf: number
  readonly root: ShadowValue | undefined
}

/** A node of the new segment, with a prefix of its first term that exceeds all earlier terms. */
interface Child {
  readonly id: number
  readonly key: string
}

/** Each language and prefix index has this many levels. */
const LEVELS = 1024
/** A node of this size fits into one page of the database. */
const NODE_BYTES = 4030

/** @param isDescending true for a table with `order=desc` */
export function* rewriteFts3(seek: SeekRow, isDescending: boolean): ShadowRows {
  const segments: Segment[] = []
  for (const [, ...values] of allRows(seek, 'segdir')) {
    const count = (column: number): number => toCount(values[column])
    const [level, position, firstLeaf, lastLeaf] = [count(0), count(1), count(2), count(3)]
    segments.push({ level, position, firstLeaf, lastLeaf, root: values[5] })
    yield
  }
  segments.sort((a, b) => a.level - b.level || b.position - a.position)
  let nextId = 1
  for (const group of Map.groupBy(segments, ({ level }) => Math.floor(level / LEVELS)).values()) {
    const cursors = group.map((segment) => new Fts3Cursor(seek, segment, isDescending))
    const writer = new Fts3Writer(nextId, isDescending)
    for (const pause of mergeSegments(cursors, writer, isDescending)) {
      yield* writer.rows.splice(0)
      yield pause
    }
    nextId = writer.finish(group.at(-1)!.level)
    yield* writer.rows
  }
}

const NO_BYTES: Buffer = Buffer.alloc(0)

class Fts3Cursor implements SegmentCursor {
  term: string | undefined = ''
  rowid: Int64 = 0
  isDeleted = false
  bytes: Buffer = NO_BYTES
  start = 0
  end = 0
  readonly #seek: SeekRow
  readonly #lastId: number
  readonly #sign: 1 | -1
  #id: number
  #leaf: ByteReader
  #doclist = new ByteReader(NO_BYTES)

  constructor(seek: SeekRow, { firstLeaf, lastLeaf, root }: Segment, isDescending: boolean) {
    this.#seek = seek
    this.#sign = isDescending ? -1 : 1
    this.#lastId = lastLeaf
    this.#id = firstLeaf === 0 ? lastLeaf : firstLeaf - 1
    if (root !== null && !Buffer.isBuffer(root)) throw new DamagedFile()
    this.#leaf = new ByteReader((firstLeaf === 0 && root) || NO_BYTES)
    this.next()
  }

  next(): void {
    const isFirst = this.#doclist.isAtEnd
    if (isFirst && !this.#readTerm()) return void (this.term = undefined)
    const doclist = this.#doclist
    const value = doclist.lowFirstVarint()
    this.rowid = isFirst ? value : addInt64(this.rowid, value, this.#sign)
    this.start = doclist.at
    while (doclist.lowFirstVarint() !== 0);
    this.end = doclist.at
    this.isDeleted = this.end - this.start === 1
  }

  #readTerm(): boolean {
    while (this.#leaf.isAtEnd) {
      if (this.#id >= this.#lastId) return false
      this.#leaf = new ByteReader(readBlock(this.#seek, 'segments', ++this.#id))
    }
    // A leaf begins with its height, 0, which serves as the prefix length of its first term.
    const leaf = this.#leaf
    const kept = toCount(leaf.lowFirstVarint())
    if (kept > this.term!.length) throw new DamagedFile()
    this.term = this.term!.slice(0, kept) + leaf.latin1(toCount(leaf.lowFirstVarint()))
    this.bytes = leaf.bytes
    this.#doclist = new ByteReader(leaf.bytes, leaf.skip(toCount(leaf.lowFirstVarint())), leaf.at)
    return true
  }
}

class Fts3Writer implements SegmentWriter {
  /** The rows that are complete. The caller may remove them. */
  readonly rows: ShadowRow[] = []
  readonly #firstId: number
  readonly #isDescending: boolean
  readonly #node = new ByteWriter()
  readonly #doclist = new ByteWriter()
  readonly #leaves: Child[] = []
  #nextId: number
  #leafBytes = 0
  /** The term of `#doclist`, and the term before it. */
  #term = ''
  #previous = ''
  #rowid: Int64 = 0

  constructor(firstId: number, isDescending: boolean) {
    this.#firstId = this.#nextId = firstId
    this.#isDescending = isDescending
  }

  addTerm(term: string): void {
    this.#endTerm()
    this.#term = term
  }

  addEntry({ rowid, bytes, start, end }: SegmentCursor): void {
    const [high, low] = this.#isDescending ? [this.#rowid, rowid] : [rowid, this.#rowid]
    this.#doclist.lowFirstVarint(this.#doclist.length === 0 ? rowid : addInt64(high, low, -1))
    this.#doclist.append(bytes, start, end)
    this.#rowid = rowid
  }

  /** Adds the segment's row of `%_segdir`, and returns the next unused block id. */
  finish(level: number): number {
    this.#endTerm()
    if (this.#leaves.length === 0) return this.#nextId
    const size = this.#leafBytes + this.#node.length
    let range = [0, 0, `0 ${size}`]
    if (this.#leaves.length > 1) {
      this.#endNode()
      const lastLeaf = this.#nextId - 1
      this.#addInteriorNodes(this.#leaves, 1)
      range = [this.#firstId, lastLeaf, `${this.#nextId - 1} ${size}`]
    }
    this.rows.push({ suffix: 'segdir', values: [level, 0, ...range, this.#node.take()] })
    return this.#nextId
  }

  #endTerm(): void {
    const [node, term] = [this.#node, this.#term]
    if (this.#doclist.length === 0) return
    if (node.length > 0 && node.length + term.length + this.#doclist.length > NODE_BYTES) {
      this.#leafBytes += node.length
      this.#endNode()
    }
    const common = commonPrefixLength(this.#previous, term)
    if (node.length === 0) this.#leaves.push({ id: this.#nextId, key: term.slice(0, common + 1) })
    const kept = node.length === 0 ? 0 : common
    node.lowFirstVarint(kept)
    this.#addSuffix(term.slice(kept))
    node.lowFirstVarint(this.#doclist.length)
    node.append(this.#doclist.take())
    this.#previous = term
  }

  /** Leaves the root in `#node`. */
  #addInteriorNodes(children: readonly Child[], height: number): void {
    const node = this.#node
    const parents: Child[] = []
    let previous: string | undefined
    for (const { id, key } of children) {
      if (previous !== undefined && node.length + key.length > NODE_BYTES) this.#endNode()
      if (node.length === 0) {
        parents.push({ id: this.#nextId, key })
        node.lowFirstVarint(height)
        node.lowFirstVarint(id)
        previous = undefined
        continue
      }
      const kept = commonPrefixLength(previous ?? '', key)
      if (previous !== undefined) node.lowFirstVarint(kept)
      this.#addSuffix(key.slice(kept))
      previous = key
    }
    if (parents.length === 1) return
    this.#endNode()
    this.#addInteriorNodes(parents, height + 1)
  }

  #addSuffix(suffix: string): void {
    this.#node.lowFirstVarint(suffix.length)
    this.#node.latin1(suffix)
  }

  #endNode(): void {
    this.rows.push({ suffix: 'segments', values: [this.#nextId++, this.#node.take()] })
  }
}
