import type { Gateway } from './api/gateway.ts'
import { GatewayError } from './api/gateway-error.ts'
import { SqlClient } from './api/sql-client.ts'
import { forgetQueries, type PastQuery, pastQueries, rememberQueries } from './runs/history.ts'
import type { QueryRun } from './runs/query-run.ts'
import { listTables, type Table } from './sql/schema.ts'
import { StagedEdits } from './sql/staged-edits.ts'

const PRINCIPAL_KEY = 'quorumlite.principal'
const DRAFT_KEY = 'quorumlite.draft'
/** A longer draft is kept only in memory, because `sessionStorage` has a quota. */
const DRAFT_CHARS_MAX = 1_000_000

/**
 * What one principal is working on in this tab. It outlasts visits to other pages, and a change of
 * the token.
 */
export class UserWork {
  readonly principal: string
  /** The latest run of the query editor, by database. */
  readonly runs = new Map<string, QueryRun>()
  /** The edits by database and table. */
  readonly #edits = new Map<string, Map<string, StagedEdits>>()
  #draft = ''
  /** Set while the work is suspended. */
  #history: readonly PastQuery[] | undefined

  /** Returns the work that this tab had before it was reloaded. */
  static stored(): UserWork | undefined {
    const principal = sessionStorage.getItem(PRINCIPAL_KEY)
    if (principal === null) return undefined
    const work = new UserWork(principal)
    work.#draft = sessionStorage.getItem(DRAFT_KEY) ?? ''
    return work
  }

  constructor(principal: string) {
    this.principal = principal
  }

  get draft(): string {
    return this.#draft
  }

  set draft(text: string) {
    this.#draft = text
    sessionStorage.setItem(DRAFT_KEY, text.length > DRAFT_CHARS_MAX ? '' : text)
  }

  get hasEdits(): boolean {
    return [...this.#edits.keys()].some((database) => this.#editedTables(database).length > 0)
  }

  get isWriting(): boolean {
    return [...this.runs.values()].some(({ isWrite, outcome }) => isWrite && !outcome)
  }

  /** Returns the unsaved edits of a table, which was described just now. */
  editsOf(database: string, table: Table): StagedEdits {
    const tables = this.#edits.get(database) ?? new Map<string, StagedEdits>()
    this.#edits.set(database, tables)
    const edits = tables.get(table.name) ?? new StagedEdits(table)
    tables.set(table.name, edits)
    edits.follow(table)
    return edits
  }

  /** Discards the edits of tables that no longer exist, and returns the names of those tables. */
  async discardOrphanedEdits(gateway: Gateway): Promise<string[]> {
    const discard = async (database: string): Promise<string[]> => {
      const edited = this.#editedTables(database)
      if (edited.length === 0) return []
      const tables = await listTables(new SqlClient(gateway, database)).catch((error: unknown) =>
        error instanceof GatewayError && error.code === 'DATABASE_NOT_FOUND' ? [] : undefined,
      )
      const orphans = edited.filter(({ table }) => tables?.every(({ name }) => name !== table.name))
      for (const edits of orphans) edits.clear()
      return orphans.map(({ table }) => table.name)
    }
    return (await Promise.all([...this.#edits.keys()].map(discard))).flat()
  }

  /**
   * Moves the work out of the browser's storage and into memory. The gateway does not say whether a
   * token has expired or was revoked, and a revoked token must leave nothing behind.
   */
  suspend(): void {
    this.#history ??= pastQueries(this.principal)
    forgetQueries(this.principal)
  }

  resume(): void {
    sessionStorage.setItem(PRINCIPAL_KEY, this.principal)
    this.draft = this.#draft
    if (this.#history) rememberQueries(this.principal, this.#history)
    this.#history = undefined
  }

  #editedTables(database: string): StagedEdits[] {
    return [...this.#edits.get(database)!.values()].filter(({ size }) => size > 0)
  }
}
