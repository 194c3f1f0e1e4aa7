import { DamagedFile, type Int64 } from './bytes.ts'

export type ShadowValue = Int64 | string | Buffer | null

/**
 * Returns the first row of a shadow table whose rowid is at least `from`, as its rowid followed by
 * its columns. The value of an INTEGER PRIMARY KEY may be null.
 */
export type SeekRow = (suffix: string, from: Int64) => readonly ShadowValue[] | undefined

/** A row of a rewritten shadow table. The rows of each table are produced in the order of its key. */
export interface ShadowRow {
  readonly suffix: string
  readonly values: readonly ShadowValue[]
  /** Set for a small row whose blob gets its content only after all other rows were produced. */
  readonly isFilledLast?: true
}

/** Yields undefined after each few microseconds of work, so that the caller can pause. */
export type ShadowRows = Generator<ShadowRow | undefined, void, undefined>

/** Returns the blob of a table with the columns `id INTEGER PRIMARY KEY, block BLOB`. */
export function readBlock(seek: SeekRow, suffix: string, id: Int64): Buffer {
  const [found, , block] = seek(suffix, id) ?? []
  if (found !== id || !Buffer.isBuffer(block)) throw new DamagedFile()
  return block
}

export function* allRows(seek: SeekRow, suffix: string): Generator<readonly ShadowValue[]> {
  for (let from = Number.MIN_SAFE_INTEGER, row; (row = seek(suffix, from));) {
    const [rowid] = row
    if (typeof rowid !== 'number' || rowid < from) throw new DamagedFile()
    from = rowid + 1
    yield row
  }
}
