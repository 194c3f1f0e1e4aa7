// Finds out what the function of a trigger does. Whatever is not recognized here may reject or
// change data.

import { parsePlPgSQLSync } from '@quorumlite/load/vendor/postgres'
import { quoteText } from '@quorumlite/wire'
import type { FuncCall } from 'libpg-query'
import type { Trigger } from '../source/behaviors.ts'
import type { Snapshot } from '../source/snapshot.ts'
import { parseStatement, stringsOf, unsupported } from '../sql/term.ts'

export interface Assignment {
  readonly column: string
  readonly expression: string
}

interface Expression {
  readonly query: string
  /** 0 for a statement, 2 for an expression, and more for an assignment. */
  readonly parseMode: number
}

interface Statement {
  readonly PLpgSQL_stmt_assign?: { varno: number; expr: { PLpgSQL_expr: Expression } }
  readonly PLpgSQL_stmt_return?: { retvarno?: number }
}

interface Program {
  readonly datums: readonly { PLpgSQL_recfield?: { fieldname: string } }[]
  readonly action: { PLpgSQL_stmt_block: { body?: readonly Statement[] } }
}

/** The number of the variable NEW. */
const NEW = 0
const WARNING_LEVEL = 19
const QUIET_STATEMENTS = /^PLpgSQL_stmt_(block|if|case|assign|perform|return|raise|execsql)$/

/**
 * Returns what a trigger that runs before each row assigns to NEW, if it does nothing else.
 *
 * @throws Untranslatable
 */
export function assignmentsOf(trigger: Trigger): Assignment[] {
  const { language, body, argument } = trigger
  if (language === 'internal' && body === 'suppress_redundant_updates_trigger') return []
  if (language === 'c' && body === 'moddatetime' && argument !== null)
    return [{ column: argument, expression: 'now()' }]
  const { datums, action } = parseProgram(trigger)
  const statements = action.PLpgSQL_stmt_block.body ?? []
  // In a DELETE, NEW is null, and returning it skips the row.
  const returnsRow = statements.at(-1)?.PLpgSQL_stmt_return?.retvarno === NEW && !trigger.onDelete
  // Only declared variables have a line.
  if (!returnsRow || membersOf(datums).some(([key]) => key === 'lineno')) refuse()
  return statements.slice(0, -1).map(({ PLpgSQL_stmt_assign: assignment = refuse() }) => {
    const { query } = assignment.expr.PLpgSQL_expr
    const [, expression] = /^new\.(?:\w+|"[^"]+")\s*:?=(.*)$/is.exec(query) ?? refuse()
    return {
      column: datums[assignment.varno]!.PLpgSQL_recfield!.fieldname,
      expression: expression!,
    }
  })
}

/**
 * Accepts a function that only reads, logs and notifies. Its result must be of no consequence.
 *
 * @throws Untranslatable
 */
export async function requireQuiet(trigger: Trigger, snapshot: Snapshot): Promise<void> {
  const functions: string[] = []
  for (const [key, value] of membersOf(parseProgram(trigger))) {
    const { elog_level: level = Infinity, strict } = value as { elog_level?: number; strict?: true }
    if (key.startsWith('PLpgSQL_stmt_') && (!QUIET_STATEMENTS.test(key) || strict)) refuse()
    if (key === 'PLpgSQL_stmt_raise' && level > WARNING_LEVEL) refuse()
    // Without ELSE, a CASE statement fails if no branch applies.
    if (key === 'PLpgSQL_stmt_case' && !(value as { have_else?: true }).have_else) refuse()
    if (key === 'notnull') refuse()
    if (key !== 'PLpgSQL_expr') continue
    const { query, parseMode } = value as Expression
    const sql = parseMode === 0 ? query : `SELECT ${query.replace(':=', '=')}`
    for (const [kind, node] of membersOf(parseStatement(sql))) {
      // A view in FROM could call any function.
      if (/^(?!Select|Notify)\w+Stmt$|^RangeVar$|^intoClause$/.test(kind)) refuse()
      if (kind === 'FuncCall') functions.push(stringsOf((node as FuncCall).funcname).at(-1)!)
    }
  }
  const others = await snapshot.query(
    `SELECT FROM pg_proc WHERE proname = ANY ($1) AND (pronamespace <> 'pg_catalog'::regnamespace
       OR provolatile = 'v' AND proname NOT IN ('pg_notify', 'clock_timestamp'))`,
    [functions],
  )
  if (others.length > 0) refuse()
}

function refuse(): never {
  return unsupported('its function, which may reject or change data')
}

function parseProgram({ language, body }: Trigger): Program {
  if (language !== 'plpgsql') refuse()
  try {
    const sql = `CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS ${quoteText(body)}`
    const parsed = parsePlPgSQLSync(sql) as { plpgsql_funcs: [{ PLpgSQL_function: Program }] }
    return parsed.plpgsql_funcs[0].PLpgSQL_function
  } catch {
    return refuse()
  }
}

/** Returns the keys and values at all levels of a syntax tree. */
function membersOf(tree: unknown): [string, unknown][] {
  if (typeof tree !== 'object' || tree === null) return []
  return Object.entries(tree).flatMap((member) => [member, ...membersOf(member[1])])
}
