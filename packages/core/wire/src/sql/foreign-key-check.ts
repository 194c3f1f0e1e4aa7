// Finds the violations of foreign keys that a migration has caused: step 10 of
// https://sqlite.org/lang_altertable.html#otheralter, without the faults that were there before.
import { QuorumliteError } from '../errors.ts'
import { foldName, quoteName, quoteText } from '../browser/quoting.ts'

/**
 * A generator that yields SQL queries and receives their rows as arrays, or their errors through
 * `throw`. This lets a node run the same code synchronously, and a driver asynchronously.
 */
export type Queries<T> = Generator<string, T, readonly (readonly unknown[])[]>

/** The part of an SQLite connection that `runQueries` needs. */
interface Preparing {
  prepare(sql: string): { readonly statement: (Disposable & { all(): unknown[][] }) | undefined }
}

/** Answers the queries on a connection in this thread. `timer` may throw before each of them. */
export function runQueries<T>(
  connection: Preparing,
  queries: Queries<T>,
  timer?: { check(): void },
): T {
  let step = queries.next()
  while (!step.done) {
    timer?.check()
    let rows: unknown[][]
    try {
      using statement = connection.prepare(step.value).statement!
      rows = statement.all()
    } catch (error) {
      step = queries.throw(error)
      continue
    }
    step = queries.next(rows)
  }
  return step.value
}

/** The foreign key violations and mismatches in one state of a database. */
export interface ForeignKeyFaults {
  /** The names of all tables, in lower case. */
  readonly tables: ReadonlySet<string>
  readonly orphans: readonly Orphans[]
  /** Tables that refer to columns which are missing or not unique. */
  readonly mismatches: readonly Mismatch[]
}

export interface ForeignKey {
  readonly table: string
  readonly hasRowid: boolean
  readonly id: number
  readonly parent: string
  readonly from: string[]
  /** The referenced columns of the parent; empty if the key refers to the parent's primary key. */
  readonly to: string[]
  /** CASCADE, SET NULL or SET DEFAULT. Undefined for a key that changes no child rows. */
  readonly onDelete: string | undefined
  readonly onUpdate: string | undefined
  /** Whether it has ON DELETE RESTRICT. */
  readonly isRestricted: boolean
}

/**
 * A group of rows that refer to the same missing parent row. They are identified by that key and
 * not by their rowids, because a rebuilt table has new rowids.
 */
interface Orphans {
  readonly foreignKey: ForeignKey
  /**
   * The values of the missing key as text. Undefined for the group of all rows beyond the first
   * `KEYS_MAX` keys, which are only counted.
   */
  readonly key: string | undefined
  readonly rows: number
  readonly rowid: string | undefined
}

interface Mismatch {
  readonly table: string
  readonly message: string
  readonly hasRows: boolean
}

/** How many missing keys are remembered for each foreign key, and how many characters of each. */
const KEYS_MAX = 1000
const KEY_CHARS_MAX = 200
const SQLITE_CONSTRAINT_FOREIGNKEY = 787
const SQLITE_ERROR = 1

/**
 * Checks the foreign keys of the tables in `checked`, whose names are in lower case. Each query names
 * the schema `main`, because a temporary table could hide a table of the same name.
 */
export function* readForeignKeyFaults(checked: ReadonlySet<string>): Queries<ForeignKeyFaults> {
  if (checked.size === 0) return { tables: checked, orphans: [], mismatches: [] }
  const names = yield "SELECT lower(name) FROM main.sqlite_schema WHERE type = 'table'"
  const tables = new Set(names.map(([name]) => String(name)))
  const orphans: Orphans[] = []
  const mismatches: Mismatch[] = []
  for (const [table, foreignKeys] of yield* readForeignKeys(checked, 'of')) {
    let suspects = foreignKeys
    try {
      const ids =
        yield `SELECT DISTINCT fkid FROM temp.pragma_foreign_key_check(${quoteText(table)}, 'main')`
      suspects = foreignKeys.filter(({ id }) => ids.some(([found]) => Number(found) === id))
    } catch (error) {
      const { message } = error as Error
      if (!message.startsWith('foreign key mismatch')) throw error
      const rows = yield `SELECT 1 FROM main.${quoteName(table)} LIMIT 1`
      mismatches.push({ table, message, hasRows: rows.length > 0 })
    }
    for (const foreignKey of suspects) orphans.push(...(yield* readOrphans(foreignKey, tables)))
  }
  return { tables, orphans, mismatches }
}

export function hasFaults({ orphans, mismatches }: ForeignKeyFaults): boolean {
  return orphans.length > 0 || mismatches.length > 0
}

/** The error for a fault of `after` that `before` does not have. Undefined if there is none. */
export function findNewFault(
  before: ForeignKeyFaults,
  after: ForeignKeyFaults,
): QuorumliteError | undefined {
  const [caused] = findNewOrphans(before, after)
  return findNewMismatch(before, after) ?? (caused && violation(caused))
}

export function findNewMismatch(
  before: ForeignKeyFaults,
  after: ForeignKeyFaults,
): QuorumliteError | undefined {
  const mayBeSame = nameComparison(before, after)
  const mismatch = after.mismatches.find(
    ({ table, hasRows }) =>
      hasRows && !before.mismatches.some((old) => mayBeSame(old.table, table)),
  )
  if (!mismatch) return undefined
  return new QuorumliteError('SQL_ERROR', mismatch.message, {
    hint: "A foreign key must reference the parent table's primary key, or columns that have a unique index.",
    details: { sqliteCode: SQLITE_ERROR },
  })
}

export function findNewOrphans(before: ForeignKeyFaults, after: ForeignKeyFaults): Orphans[] {
  const mayBeSame = nameComparison(before, after)
  const unmatched = new Map([...before.orphans, ...after.orphans].map((it) => [it, it.rows]))
  const oldByKey = new Map<string | undefined, Orphans[]>()
  for (const old of before.orphans) oldByKey.set(old.key, [...(oldByKey.get(old.key) ?? []), old])
  const match = (isSame: typeof mayBeSame, candidates: (it: Orphans) => readonly Orphans[]) => {
    for (const found of after.orphans) {
      if (unmatched.get(found) === 0) continue
      const { table, parent } = found.foreignKey
      for (const old of candidates(found)) {
        if (!isSame(old.foreignKey.table, table) || !isSame(old.foreignKey.parent, parent)) continue
        const rows = Math.min(unmatched.get(old)!, unmatched.get(found)!)
        for (const each of [old, found]) unmatched.set(each, unmatched.get(each)! - rows)
      }
    }
  }
  // Groups are first matched by equal table names, so that a match with a possibly renamed table
  // does not use up their rows.
  for (const isSame of [(a: string, b: string) => foldName(a) === foldName(b), mayBeSame]) {
    match(isSame, ({ key }) => oldByKey.get(key) ?? [])
    match(isSame, ({ key }) =>
      key === undefined ? before.orphans : (oldByKey.get(undefined) ?? []),
    )
  }
  return after.orphans.filter((it) => unmatched.get(it)! > 0)
}

/** A table that only one state has may have been renamed. */
function nameComparison(
  before: ForeignKeyFaults,
  after: ForeignKeyFaults,
): (a: string, b: string) => boolean {
  const isInBoth = (name: string): boolean => before.tables.has(name) && after.tables.has(name)
  return (a, b) => foldName(a) === foldName(b) || !isInBoth(foldName(a)) || !isInBoth(foldName(b))
}

function violation({ foreignKey, key, rowid }: Orphans): QuorumliteError {
  const { table, parent, from } = foreignKey
  const row = rowid === undefined ? 'a row' : `row ${rowid}`
  const values = key === undefined ? '' : ` (${from.join(', ')} = ${key})`
  const message = `FOREIGN KEY constraint failed for ${row} of ${table}, which has no parent in ${parent}${values}`
  return new QuorumliteError('CONSTRAINT_FOREIGNKEY', message, {
    hint: 'Migrations start with foreign key enforcement turned off. Update or delete the orphaned rows in the migration, or add `PRAGMA foreign_keys = ON` before any statement that relies on ON DELETE or ON UPDATE.',
    details: { sqliteCode: SQLITE_CONSTRAINT_FOREIGNKEY },
  })
}

/**
 * Reads foreign keys, grouped by the name of their table: all of them, those that reference one of the
 * `tables`, or those of the `tables`. These names are in lower case.
 */
export function* readForeignKeys(
  tables?: Iterable<string>,
  relation: 'to' | 'of' = 'to',
): Queries<Map<string, ForeignKey[]>> {
  const names = [...(tables ?? [])]
  const list = names.map(quoteText).join()
  // Testing the text saves compiling a pragma for each table of a large schema. The part of a name
  // before its first quote is spelled the same in any quotes.
  const mentions = names.map((it) => `instr(lower(t.sql), ${quoteText(it.split(/["'`]/, 1)[0]!)})`)
  const condition = !tables
    ? ''
    : relation === 'of'
      ? `AND lower(t.name) IN (${list})`
      : `AND 1 IN (${mentions.map((it) => `${it} > 0`).join()}) AND lower(f."table") IN (${list})`
  // A table is WITHOUT ROWID if the index of its primary key lacks the rowid (cid -1) as a column.
  const rows = yield `SELECT t.name, f.id, f."table", f."from", f."to", EXISTS (
      SELECT 1 FROM temp.pragma_index_list(t.name, 'main') i WHERE i.origin = 'pk'
        AND NOT EXISTS (SELECT 1 FROM temp.pragma_index_xinfo(i.name, 'main') WHERE cid = -1)),
      f.on_delete, f.on_update
    FROM main.sqlite_schema t, temp.pragma_foreign_key_list(t.name, 'main') f
    WHERE t.type = 'table' AND t.sql LIKE '%references%' ${condition} ORDER BY t.name, f.id, f.seq`
  const byTable = new Map<string, ForeignKey[]>()
  for (const row of rows) {
    const [table, id, parent, from, to] = row as [string, unknown, string, string, string | null]
    const keys = byTable.get(table) ?? []
    byTable.set(table, keys)
    if (keys.at(-1)?.id !== Number(id)) {
      const [onDelete, onUpdate] = [row[6], row[7]].map((action) =>
        action === 'NO ACTION' || action === 'RESTRICT' ? undefined : String(action),
      )
      const actions = { onDelete, onUpdate, isRestricted: row[6] === 'RESTRICT' }
      keys.push({ table, hasRowid: !row[5], id: Number(id), parent, from: [], to: [], ...actions })
    }
    keys.at(-1)!.from.push(from)
    if (to !== null) keys.at(-1)!.to.push(to)
  }
  return byTable
}

/**
 * Finds the rows that violate one foreign key. It needs its own query, because `PRAGMA
 * foreign_key_check` returns no key values, and nothing at all for a table with a mismatch.
 */
function* readOrphans(foreignKey: ForeignKey, tables: ReadonlySet<string>): Queries<Orphans[]> {
  const { table, hasRowid, parent } = foreignKey
  const from = foreignKey.from.map((column) => `c.${quoteName(column)}`)
  const conditions = from.map((column) => `${column} IS NOT NULL`)
  let join = ''
  if (tables.has(foldName(parent))) {
    const to = (yield* readParentColumns(foreignKey)).map((column) => `p.${quoteName(column)}`)
    if (to.length !== from.length) return []
    // The unary + makes SQLite compare with the affinity and collation of the parent column, as it
    // does for a foreign key.
    const equalities = to.map((column, i) => `${column} = +${from[i]}`)
    join = `LEFT JOIN main.${quoteName(parent)} p ON ${equalities.join(' AND ')}`
    conditions.push(`${to[0]} IS NULL`)
  }
  const text = from
    .map((column) => `iif(typeof(${column}) = 'blob', quote(${column}), ${column})`)
    .join(" || ', ' || ")
  const groups =
    yield `SELECT substr(${text}, 1, ${KEY_CHARS_MAX}), count(*), sum(count(*)) OVER (),
      ${hasRowid ? 'CAST(max(c._rowid_) AS TEXT)' : 'NULL'}
    FROM main.${quoteName(table)} c ${join} WHERE ${conditions.join(' AND ')}
    GROUP BY 1 ORDER BY 1 LIMIT ${KEYS_MAX}`
  const orphans: Orphans[] = groups.map(([key, rows, , rowid]) => ({
    foreignKey,
    key: String(key),
    rows: Number(rows),
    rowid: (rowid as string | null) ?? undefined,
  }))
  const rest = orphans.reduce((left, { rows }) => left - rows, Number(groups[0]?.[2] ?? 0))
  if (rest > 0) orphans.push({ foreignKey, key: undefined, rows: rest, rowid: undefined })
  return orphans
}

/** Returns the parent's columns that a foreign key refers to, leaving out any that do not exist. */
export function* readParentColumns({ parent, to }: ForeignKey): Queries<string[]> {
  const rows =
    yield `SELECT name, pk FROM temp.pragma_table_xinfo(${quoteText(parent)}, 'main') ORDER BY pk`
  if (to.length === 0) return rows.filter(([, pk]) => pk).map(([name]) => String(name))
  return to.filter((column) => rows.some(([name]) => foldName(String(name)) === foldName(column)))
}
