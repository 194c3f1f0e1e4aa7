// Counts the rows that foreign key actions and triggers change along with the user's edits.
// Temporary triggers do the counting, so the numbers come from SQLite itself.

import { quoteName } from '@quorumlite/wire/browser'
import { OWN_NAME, type SqlClient, type Statement } from '../api/sql-client.ts'
import { type Value } from '../values.ts'
import type { Bind } from './row-conditions.ts'
import { listTables, type TableEntry } from './schema.ts'

const ACTIONS = ['delete', 'update', 'insert'] as const
export type Action = (typeof ACTIONS)[number]

export interface SideEffect {
  readonly table: string
  readonly action: Action
  readonly rows: number
}

const COUNTS = `${OWN_NAME}_counts`

/** The statements that count side effects within one transaction. */
export class SideEffectCounter {
  /**
   * The tables that may change, but cannot get a counting trigger: virtual tables, and all tables if
   * the user may not create triggers.
   */
  readonly uncounted: readonly string[]
  /** Runs before the edits. It is empty if they cannot have side effects. */
  readonly start: readonly Statement[]
  /** Runs after the edits. `toEffects` reads its rows. */
  readonly report: Statement = {
    sql: `select name, action, n from ${COUNTS} where n > 0 order by rowid`,
  }

  /** @param actions what the edits themselves do to `table`, one entry for each row */
  static async create(
    client: SqlClient,
    table: string,
    actions: readonly Action[],
  ): Promise<SideEffectCounter> {
    const reached = await reachableFrom(client, table)
    return new SideEffectCounter(reached, client.mayChangeSchema, table, actions)
  }

  private constructor(
    reached: readonly TableEntry[],
    mayCount: boolean,
    table: string,
    actions: readonly Action[],
  ) {
    const namesOf = (kind: TableEntry['kind']): string[] =>
      reached.filter((entry) => entry.kind === kind).map(({ name }) => name)
    this.uncounted = [...namesOf('virtual'), ...(mayCount ? [] : namesOf('table'))]
    const counted = mayCount ? namesOf('table') : []
    const counters = counted.flatMap((name) => ACTIONS.map((action) => ({ name, action })))
    const statements = counters.flatMap(({ name, action }, i) => {
      const direct = name === table ? actions.filter((each) => each === action).length : 0
      return [
        { sql: `insert into ${COUNTS} values (${i}, ?, ?, ${-direct})`, args: [name, action] },
        {
          sql: `create temp trigger ${COUNTS}_${i} after ${action} on main.${quoteName(name)}
            begin update ${COUNTS} set n = n + 1 where id = ${i}; end`,
        },
      ]
    })
    const create = { sql: `create temp table ${COUNTS} (id integer primary key, name, action, n)` }
    this.start = statements.length > 0 ? [create, ...statements] : []
  }

  toEffects(rows: readonly Value[][]): SideEffect[] {
    return rows.map(([table, action, count]) => ({
      table: table as string,
      action: action as Action,
      rows: Number(count),
    }))
  }

  /** Returns a condition that holds after the edits if they have had exactly these side effects. */
  equals(effects: readonly SideEffect[], bind: Bind): string {
    if (this.start.length === 0) return '1'
    const rows = effects.map(({ table, action, rows }) => `(${bind(table)}, '${action}', ${rows})`)
    const isListed = rows.length > 0 ? `(name, action, n) in (values ${rows.join(', ')})` : '0'
    return `(select count(*) = ${rows.length} and total(${isListed}) = ${rows.length} from ${COUNTS} where n > 0)`
  }
}

/**
 * Returns the tables that a write to `table` may change through foreign keys and triggers. A trigger
 * is assumed to write to every table whose name occurs in its text.
 */
async function reachableFrom(client: SqlClient, table: string): Promise<TableEntry[]> {
  const sql = `select tbl_name, sql from sqlite_schema where type = 'trigger'
    union all select f."table", t.name from sqlite_schema t, temp.pragma_foreign_key_list(t.name) f
    where t.type = 'table' and (f.on_delete || f.on_update like '%cascade%' or f.on_delete || f.on_update like '%set %')`
  const [tables, links] = await Promise.all([listTables(client), client.query({ sql })])
  const textsByTable = new Map<string, string>()
  for (const [from, text] of links as [string, string][])
    textsByTable.set(plain(from), `${textsByTable.get(plain(from)) ?? ''} ${plain(text)}`)
  const entries = tables.map((entry) => ({ entry, name: plain(entry.name) }))
  const reached = new Set<TableEntry>()
  const pending = new Set([plain(table)])
  for (const from of pending) {
    const text = textsByTable.get(from)
    if (text === undefined) continue
    for (const { entry, name } of entries) {
      if (!mentions(text, name)) continue
      reached.add(entry)
      pending.add(name)
    }
  }
  return [...reached]
}

function mentions(text: string, name: string): boolean {
  for (let at = text.indexOf(name); at >= 0 && at < text.length; at = text.indexOf(name, at + 1))
    if (!/\w/.test(text.charAt(at - 1) + text.charAt(at + name.length))) return true
  return false
}

/** Quotes become spaces, because SQL text doubles the quotes within a name. */
function plain(text: string): string {
  return text
    .toLowerCase()
    .replace(/["'`\s]+/g, ' ')
    .trim()
}
