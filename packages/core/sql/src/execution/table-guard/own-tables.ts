import type { Connection } from '@quorumlite/sqlite'
import { foldName, OWN_TABLES, QuorumliteError } from '@quorumlite/wire'
import { columnsOf, countRows, hasTable } from './schema-queries.ts'

const HINT =
  "Exclude the table from your schema tool, for example with drizzle-kit's `tablesFilter`. To drop or change it on purpose, run PRAGMA writable_schema = ON first, in the same script or transaction."

interface Content {
  readonly columns: readonly string[]
  readonly rows: number
}

/**
 * Protects quorumlite's own tables from tools that drop every table that their schema lacks. A
 * rebuild that keeps all columns and rows is allowed, because an ORM may manage the outbox tables.
 */
export class OwnTables {
  readonly #connection: Connection
  /** What each table must at least have at the commit. */
  readonly #required = new Map<string, Content>()

  constructor(connection: Connection) {
    this.#connection = connection
  }

  /** Called before any table is changed. `mayLoseRows` is true if it is dropped or renamed. */
  note(table: string, mayLoseRows: boolean): void {
    const name = foldName(table)
    const own = OWN_TABLES.get(name)
    if (!own) return
    const earlier = this.#required.get(name)
    const columns = earlier?.columns ?? columnsOf(this.#connection, { schema: 'main', name })
    if (own.columns?.some((column) => !columns.includes(column))) return
    const rows = mayLoseRows ? countRows(this.#connection, { schema: 'main', name }) : 0
    this.#required.set(name, { columns, rows: Math.max(rows, earlier?.rows ?? 0) })
  }

  check(): void {
    for (const [name, content] of this.#required) {
      if (this.#has(name, content)) continue
      const message = `cannot drop or change table ${name}: quorumlite uses it for ${OWN_TABLES.get(name)!.holds}`
      throw new QuorumliteError('STATEMENT_REFUSED', message, { hint: HINT })
    }
  }

  #has(name: string, { columns, rows }: Content): boolean {
    if (!hasTable(this.#connection, name)) return false
    const table = { schema: 'main', name } as const
    const present = columnsOf(this.#connection, table)
    const hasColumns = columns.every((column) => present.includes(column))
    return hasColumns && countRows(this.#connection, table) >= rows
  }
}
