// Copies a database file into one that a page store can hold. VACUUM cannot do that: it keeps the
// text encoding and the reserved bytes, and renumbers rows.
import { quoteName } from '@quorumlite/wire/browser'
import type { ScratchFile } from '../module/scratch-handles.ts'
import { SqliteError } from '../errors.ts'
import { PAGE_BYTES } from '../module/abi.ts'
import { loadModule } from '../module/instantiate.ts'
import { Runtime } from '../module/runtime.ts'
import { FileDatabase } from './file-database.ts'

const SQLITE_CORRUPT = 11
const CACHE_PAGES = 16_384
const ROWID_NAMES = ['rowid', '_rowid_', 'oid']

/** A row of sqlite_schema. */
interface SchemaEntry {
  readonly rowid: string
  readonly type: string
  readonly name: string
  /**
   * The kind of b-tree that stores the object: `none` for views, triggers and virtual tables. A
   * table WITHOUT ROWID is stored like an index.
   */
  readonly tree: 'table' | 'index' | 'none'
}

/**
 * Writes a copy of a database with UTF-8 text and pages of 4096 bytes without reserved bytes, and
 * returns its size. The copy has the same schema text, rows, rowids, sequences, `user_version`,
 * `application_id` and `auto_vacuum`. Memory use does not depend on the size.
 *
 * @param from the database, with any page size and encoding, but not in WAL mode
 * @param bytes the size of `from`
 * @param to an empty file
 * @throws what the files throw; SqliteError if `from` is damaged, or its tables need a collation or
 * function that is not built in
 */
export async function convertDatabaseFile(
  from: ScratchFile,
  bytes: number,
  to: ScratchFile,
): Promise<number> {
  const runtime = new Runtime({ module: await loadModule(), monotonicMs: () => 0 })
  try {
    return convert(new FileDatabase(runtime, from, bytes), new FileDatabase(runtime, to, 0))
  } catch (error) {
    throw runtime.scratch.failure ?? error
  }
}

function convert(source: FileDatabase, target: FileDatabase): number {
  // The source is checked first, because the copy of a damaged file could look intact but lack
  // rows.
  const damage = findDamage(source)
  if (damage !== undefined) throw new SqliteError(damage, { code: SQLITE_CORRUPT })

  target.run(`PRAGMA page_size = ${PAGE_BYTES}`)
  target.run('PRAGMA journal_mode = OFF')
  // A large cache helps because indexes are filled in the order of their tables' rows, not of their
  // keys.
  target.run(`PRAGMA cache_size = ${CACHE_PAGES}`)
  for (const name of ['auto_vacuum', 'user_version', 'application_id']) {
    target.run(`PRAGMA ${name} = ${source.run(`PRAGMA ${name}`)[0]![0]}`)
  }
  target.run('PRAGMA foreign_keys = OFF')
  target.run('PRAGMA ignore_check_constraints = ON')

  const entries = readSchema(source)
  const stored = entries.filter(({ tree }) => tree !== 'none')
  const roots = createTrees(target, stored)
  for (const [i, entry] of stored.entries()) copyEntry(source, target, entry, roots[i]!)
  target.run('PRAGMA writable_schema = RESET')
  copyTables(source, target, stored)
  // Views, triggers and virtual tables are added after the rows, so that no trigger runs during the
  // copy, and the shadow tables of virtual tables can be filled like ordinary ones.
  target.run('PRAGMA writable_schema = ON')
  for (const entry of entries) if (entry.tree === 'none') copyEntry(source, target, entry, '0')
  return Number(target.run('PRAGMA page_count')[0]![0]) * PAGE_BYTES
}

/**
 * Returns the first finding of a quick check. libSQL keeps the entries of a vector index in another
 * table, so their lack is no damage. The copy rebuilds all indexes.
 */
function findDamage(source: FileDatabase): string | undefined {
  const ofLibsql = source.run(
    "SELECT 'wrong # of entries in index ' || name FROM sqlite_schema WHERE type = 'index' AND sql LIKE '%libsql_vector_idx%'",
  )
  const expected = new Set(['ok', ...ofLibsql.flat()])
  const findings = source.run(`PRAGMA quick_check(${expected.size})`).flat()
  return findings.find((finding) => !expected.has(finding))
}

function readSchema(source: FileDatabase): SchemaEntry[] {
  const withoutRowid = new Set(
    source.run('SELECT name FROM temp.pragma_table_list WHERE wr').flat(),
  )
  return source
    .run('SELECT rowid, type, name, rootpage FROM sqlite_schema ORDER BY rowid')
    .map(([rowid = '', type = '', name = '', root]) => {
      const tree = type === 'index' || withoutRowid.has(name) ? 'index' : 'table'
      return { rowid, type, name, tree: Number(root) > 0 ? tree : 'none' }
    })
}

/**
 * Creates an empty b-tree for each entry and returns their root pages. Leaves sqlite_schema empty
 * and writable. The original CREATE statements are not run, because SQLite accepts some in a stored
 * schema that it would refuse to run, such as those of its own tables.
 */
function createTrees(target: FileDatabase, entries: readonly SchemaEntry[]): string[] {
  for (const [i, { tree }] of entries.entries()) {
    target.run(`CREATE TABLE t${i} ${tree === 'table' ? '(x)' : '(x PRIMARY KEY) WITHOUT ROWID'}`)
  }
  const roots = target.run('SELECT rootpage FROM sqlite_schema ORDER BY rowid').flat()
  target.run('PRAGMA writable_schema = ON')
  target.run('DELETE FROM sqlite_schema')
  return roots
}

function copyEntry(
  source: FileDatabase,
  target: FileDatabase,
  { rowid }: SchemaEntry,
  root: string,
): void {
  target.copyFrom(
    source,
    `SELECT rowid, type, name, tbl_name, ${root}, sql FROM sqlite_schema WHERE rowid = ${rowid}`,
    'INSERT INTO sqlite_schema (rowid, type, name, tbl_name, rootpage, sql) VALUES (?, ?, ?, ?, ?, ?)',
  )
}

function copyTables(
  source: FileDatabase,
  target: FileDatabase,
  entries: readonly SchemaEntry[],
): void {
  const tables = entries.filter(({ type }) => type === 'table')
  const sequences = tables.find(({ name }) => name === 'sqlite_sequence')
  const isUtf8 = source.run('PRAGMA encoding')[0]![0] === 'UTF-8'
  target.run('BEGIN')
  for (const table of tables) {
    // The samples of the query planner are blobs that contain text in the encoding of their file.
    if (table.name === 'sqlite_stat4' && !isUtf8) continue
    if (table !== sequences) copyRows(source, target, table)
  }
  if (sequences) {
    // The inserts above have filled sqlite_sequence, but it must get the values of the source.
    target.run('DELETE FROM sqlite_sequence')
    copyRows(source, target, sequences)
  }
  target.run('COMMIT')
}

function copyRows(source: FileDatabase, target: FileDatabase, table: SchemaEntry): void {
  const name = quoteName(table.name)
  const all = source.run(`PRAGMA table_xinfo(${name})`)
  // The last field is not 0 for generated columns.
  const columns = all
    .filter((column) => column.at(-1) === '0')
    .map((column) => quoteName(column[1]!))
  const rowid = ROWID_NAMES.find((it) => !all.some((column) => column[1]!.toLowerCase() === it))
  if (table.tree === 'table' && rowid) columns.push(rowid)
  target.copyFrom(
    source,
    `SELECT ${columns.join()} FROM ${name} NOT INDEXED`,
    `INSERT OR ABORT INTO ${name} (${columns.join()}) VALUES (${columns.map(() => '?').join()})`,
  )
}
