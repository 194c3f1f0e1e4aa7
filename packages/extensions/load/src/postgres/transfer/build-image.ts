import type { ImportFile } from '@quorumlite/client'
import { type Connection, SqliteError } from '@quorumlite/sqlite'
import { buildDatabaseFile } from '@quorumlite/sqlite-files'
import { QuorumliteError } from '@quorumlite/wire'
import type { Plan, TablePlan } from '../plan/plan-import.ts'
import { columnLabel, Divergence, idOf } from '../plan/planning.ts'
import { labelOf } from '../source/relations.ts'
import type { Snapshot } from '../source/snapshot.ts'
import { type Checksums, checksumsOfSource, checksumsOfTarget } from './checksums.ts'
import { copyRows } from './copy-rows.ts'

export interface Image {
  readonly file: ImportFile
  /** The verified number of rows in each table of the plan. */
  readonly rowCounts: readonly number[]
}

/** Reports the rows that have been copied or verified so far. It throws to abort the import. */
export type OnRows = (phase: 'copying' | 'verifying', table: string, rows: number) => void

const CACHE_KIB = 32 * 1024

/**
 * Copies the planned tables into a temporary SQLite file, and verifies them.
 *
 * @throws Divergence; QuorumliteError VERIFICATION_FAILED, POSTGRES_FAILED, LIMIT_REACHED, DISK_FULL, SQL_ERROR
 */
export async function buildImage(
  snapshot: Snapshot,
  plan: Plan,
  isUtf8: boolean,
  onRows: OnRows,
): Promise<Image> {
  const rowCounts: number[] = []
  const file = await buildDatabaseFile({ hasJournal: false }, async (connection) => {
    // The source has enforced the foreign keys, and the checksums show that the keys are the same.
    connection.set('foreign_keys', false)
    connection.exec(`PRAGMA cache_size = -${CACHE_KIB}; BEGIN`)
    for (const table of plan.tables) {
      try {
        connection.exec(table.create)
        await copyRows(snapshot, connection, table, (rows) => onRows('copying', table.name, rows))
      } catch (error) {
        throw explain(error, table)
      }
      // PostgreSQL computes its checksums while this thread is busy.
      const expected = checksumsOfSource(snapshot, table, isUtf8)
      expected.catch(() => {})
      const actual = await checksumsOfTarget(connection, table, isUtf8, (rows) =>
        onRows('verifying', table.name, rows),
      )
      for (const { id, sql } of table.indexes) define(id, () => connection.exec(sql))
      for (const sql of table.triggers) connection.exec(sql)
      compare(table, await expected, actual)
      rowCounts.push(actual.rows)
    }
    for (const sql of plan.sequences) connection.exec(sql)
    createViews(connection, plan)
    connection.exec('COMMIT')
  })
  return { file, rowCounts }
}

function createViews(connection: Connection, { views }: Plan): void {
  for (const { id, sql } of views) {
    define(id, () => {
      connection.exec(sql)
      // SQLite checks the query of a view only when it is used.
      const [name] = /"(?:[^"]|"")*"/.exec(sql)!
      connection.exec(`SELECT * FROM ${name} LIMIT 0`)
    })
  }
}

function isOfStatement(error: unknown): error is SqliteError {
  return error instanceof SqliteError && /^SQLITE_(ERROR|CONSTRAINT)/.test(error.name)
}

function define(id: string, run: () => void): void {
  try {
    run()
  } catch (error) {
    throw isOfStatement(error)
      ? new Divergence(id, `Its translation fails: ${error.message}.`)
      : error
  }
}

function explain(error: unknown, table: TablePlan): unknown {
  if (!isOfStatement(error)) return error
  const [, check] = /^CHECK constraint failed: (.*)$/s.exec(error.message) ?? []
  if (check !== undefined)
    return new Divergence(
      idOf(table.name, 'check', check),
      'Existing rows violate it, as they are stored in SQLite.',
    )
  return new QuorumliteError(
    'SQL_ERROR',
    `cannot import ${labelOf(table.source)}: ${error.message}`,
    {
      cause: error,
      hint: 'If a cast has changed these values, remove it. Otherwise, leave the table out with --exclude.',
    },
  )
}

function compare(table: TablePlan, expected: Checksums, actual: Checksums): void {
  if (actual.rows !== expected.rows) {
    const message = `${labelOf(table.source)} has ${expected.rows} rows, but ${actual.rows} were copied`
    throw new QuorumliteError('VERIFICATION_FAILED', message)
  }
  const differing = table.columns.filter((_, i) => actual.sums[i] !== expected.sums[i])
  const copied = differing.filter((it) => !table.generated.has(it))
  if (copied.length > 0) {
    const labels = copied.map(({ source }) => columnLabel(table, source)).join(', ')
    throw new QuorumliteError(
      'VERIFICATION_FAILED',
      `the checksums differ from the source in ${labels}`,
    )
  }
  const [generated] = differing
  if (generated)
    throw new Divergence(
      idOf(table.name, 'column', generated.name),
      'SQLite computes other values from it.',
    )
}
