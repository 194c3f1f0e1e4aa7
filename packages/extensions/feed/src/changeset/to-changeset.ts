import type { Row } from '@quorumlite/client'
import { QuorumliteError, quoteName, splitSchemaChange, unsafeSchemaText } from '@quorumlite/wire'
import type { ChangeBatch, RowChange, TableChange, TableInfo } from '../change-types.ts'
import { hasKey, identityOf } from '../row-identity.ts'
import { ChangesetWriter, isSameValue, writableColumns } from './changeset-writer.ts'
import { toPortableStatement } from './portable-statement.ts'
import { deleteStatement, insertStatement } from './row-statements.ts'

/**
 * One step in updating an SQLite copy of the database. Foreign keys must be disabled on the copy,
 * and triggers must not fire during `changeset` and `sql` steps, because the feed already includes
 * their effects.
 * - `changeset`: pass the changeset to `sqlite3changeset_apply`.
 * - `sql`: run these statements, which clear a table for a reload or modify rows that a changeset
 *   cannot identify: those without a key, or whose key has its own collation.
 * - `schema`: run this single CREATE, ALTER or DROP statement. It lacks the `decimal` collation, and
 *   the CHECK constraints that depend on column types.
 * - `reset`: drop all tables and views. A snapshot follows.
 */
export type ChangesetStep =
  | { readonly kind: 'changeset'; readonly changeset: Uint8Array }
  | { readonly kind: 'sql' | 'schema'; readonly sql: string }
  | { readonly kind: 'reset' }

/**
 * Converts change feed batches to changesets for SQLite's session extension, merging all changes to
 * the same key. Anything that a changeset cannot represent, such as a schema change, becomes an SQL
 * step between two changesets. The steps cause no conflicts when applied in order to a copy of the
 * database. Use `applyChangeset` to apply them to a `node:sqlite` database.
 *
 * @param batches one or more consecutive batches from `changes(db, { lossless: true })`
 * @throws QuorumliteError INVALID_ARGUMENT if a batch is not lossless; STATEMENT_REFUSED if a
 * schema statement is not safe to run
 * @example
 * const copy = new DatabaseSync('copy.db', { enableForeignKeyConstraints: false })
 * for await (const batch of changes(db, { after: 'snapshot', lossless: true })) {
 *   applyChangeset(copy, toChangeset(batch))
 * }
 */
export function toChangeset(batches: ChangeBatch | readonly ChangeBatch[]): ChangesetStep[] {
  const steps: ChangesetStep[] = []
  const tables = new Map<string, MergedTable>()
  const endRows = (): void => {
    steps.push(...toRowSteps([...tables.values()]))
    tables.clear()
  }
  for (const change of [batches].flat().flatMap(changesOf)) {
    if (change.op === 'reload') {
      tables.delete(change.table)
      steps.push({ kind: 'sql', sql: `delete from ${quoteName(change.table)};` })
    } else if (change.op === 'reset') {
      tables.clear()
      steps.push({ kind: 'reset' })
      for (const { type, name, sql } of change.schema)
        steps.push(...toSchemaSteps(sql, `the definition of ${type} ${quoteName(name)}`))
    } else if (change.op === 'schema') {
      endRows()
      steps.push(...toSchemaSteps(change.sql, 'a schema change', change.tables))
    } else {
      const table = tables.get(change.table) ?? new MergedTable(change.tableInfo)
      tables.set(change.table, table)
      table.add(change)
    }
  }
  endRows()
  return steps
}

function toSchemaSteps(
  script: string,
  subject: string,
  tables?: readonly TableChange[],
): ChangesetStep[] {
  const statements = splitSchemaChange(script)
  if (!statements) throw unsafeSchemaText(subject)
  return statements.map((sql) => ({ kind: 'schema', sql: toPortableStatement(sql, tables) }))
}

function changesOf(batch: ChangeBatch | undefined): ChangeBatch['changes'] {
  if (batch?.lossless) return batch.changes
  throw new QuorumliteError('INVALID_ARGUMENT', 'toChangeset requires lossless batches', {
    hint: 'Read the batches with `changes(db, { lossless: true })`. Without this option, the REAL value 2.0 can be indistinguishable from the INTEGER 2.',
  })
}

/**
 * The net change of one key: the row before its first change and after its last one. `first` and
 * `last` number these two changes among all changes of the table.
 */
interface MergedRow {
  readonly before: Row | undefined
  readonly rowid: number | bigint | undefined
  readonly first: number
  after: Row | undefined
  last: number
}

class MergedTable {
  readonly info: TableInfo
  readonly #rows = new Map<string, MergedRow>()
  #count = 0

  constructor(info: TableInfo) {
    this.info = info
  }

  add({ before, after, rowidBefore, rowidAfter }: RowChange): void {
    const number = this.#count++
    const set = (row: Row, rowid: MergedRow['rowid'], isAfter: boolean): void => {
      const key = identityOf(this.info, row, rowid)
      let merged = this.#rows.get(key)
      merged ??= { before: isAfter ? undefined : row, rowid, first: number, after, last: number }
      merged.after = isAfter ? row : undefined
      merged.last = number
      this.#rows.set(key, merged)
    }
    if (before) set(before, rowidBefore, false)
    if (after) set(after, rowidAfter, true)
  }

  /** Returns the rows that have a net change, in the order of their last changes. */
  changedRows(): MergedRow[] {
    const columns = writableColumns(this.info)
    const isChanged = ({ before, after }: MergedRow): boolean =>
      before && after
        ? columns.some((it) => !isSameValue(before[it]!, after[it]!))
        : before !== after
    return [...this.#rows.values()].filter(isChanged).toSorted((a, b) => a.last - b.last)
  }
}

/**
 * Turns merged changes into steps: first the deletes, then the updates in the order in which the
 * database made them, then the inserts. In this order no UNIQUE constraint is violated in between,
 * which with ON CONFLICT REPLACE would delete a row.
 *
 * A row that was changed both before and after the update of another row may have freed a unique
 * value for that row, as in a swap. The update itself may also be its first change, since an update
 * of the primary key changes two keys at once. Such a row is deleted first, and inserted again. A
 * changeset can have each key only once, so these deletes form a changeset of their own.
 */
function toRowSteps(tables: readonly MergedTable[]): ChangesetStep[] {
  const [displaced, main] = [new ChangesetWriter(), new ChangesetWriter()]
  const [deletes, inserts]: [string[], string[]] = [[], []]
  for (const table of tables) {
    const { info } = table
    const updated: MergedRow[] = []
    const inserted: Row[] = []
    for (const row of table.changedRows()) {
      const { before, after, rowid } = row
      // SQLite finds the row of a change by the collations of the columns, not by those of the key.
      if (info.keyCollation || !hasKey(info, (before ?? after)!)) {
        if (before) deletes.push(deleteStatement(info, before, rowid))
        if (after) inserts.push(insertStatement(info, after, rowid))
      } else if (!after) main.delete(info, before!)
      else if (!before) inserted.push(after)
      else if (info.unique && row.first <= (updated.at(-1)?.last ?? -1)) {
        displaced.delete(info, before)
        inserted.push(after)
      } else updated.push(row)
    }
    for (const { before, after } of updated) main.update(info, before!, after!)
    for (const row of inserted) main.insert(info, row)
  }
  const sqlStep = (statements: string[]): ChangesetStep[] =>
    statements.length > 0 ? [{ kind: 'sql', sql: statements.join('\n') }] : []
  const changesets = [displaced.finish(), main.finish()].filter(({ length }) => length > 0)
  return [
    ...sqlStep(deletes),
    ...changesets.map((changeset) => ({ kind: 'changeset', changeset }) as const),
    ...sqlStep(inserts),
  ]
}
