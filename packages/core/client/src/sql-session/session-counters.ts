// Gives last_insert_rowid() and changes() the values that they have on a connection of SQLite. On a
// node, both are 0 at the start of each request. A session knows the results of its earlier
// statements, and writes them into the SQL text in place of the calls.

import { firstWord, type SqlToken, tokenize } from '@quorumlite/wire'
import { mayBeCommitted } from '../api/write-error.ts'
import { MENTIONS_COUNTER, CALLS_NOTHING } from '../sql-text/check-counters.ts'
import { type ParsedSql, statementsOf } from '../sql-text/parse-sql.ts'
import type { Counters, RunResult } from './session-options.ts'

/** A text whose calls were replaced. */
export interface Substituted {
  readonly sql: string
  /** Gives the columns the names that they have with the original text. */
  readonly restore: <T>(result: RunResult<T>) => RunResult<T>
}

const INSERTS: ReadonlySet<string> = new Set(['insert', 'replace'])
const CHANGES: ReadonlySet<string> = new Set([...INSERTS, 'update', 'delete'])
const unchanged = <T>(result: T): T => result

export const INITIAL_COUNTERS: Counters = { lastInsertRowid: 0n, changes: 0 }

/** Replaces the calls whose value is known. The driver refuses others that would wrongly be 0. */
export function substituteCounters(sql: string, counters: Counters | undefined): Substituted {
  if (!counters || !MENTIONS_COUNTER.test(sql)) return { sql, restore: unchanged }
  const statements = statementsOf(sql)
  if (!statements.some((each) => each.counters)) return { sql, restore: unchanged }
  const originals = new Map<string, string>()
  let known = counters
  const texts = statements.map(({ text, verb, counters: calls }) => {
    const replaced = calls && !CALLS_NOTHING.has(verb) ? replaceCalls(text, known, originals) : text
    // From here on, the node has the number itself.
    if (CHANGES.has(verb)) known = { ...known, changes: undefined }
    return replaced
  })
  return { sql: texts.join('\n;'), restore: (result) => restoreNames(result, originals) }
}

/** Whether the text has an INSERT, UPDATE or DELETE. */
export function setsChanges(parsed: ParsedSql): boolean {
  return verbsOf(parsed).some((verb) => CHANGES.has(verb))
}

/** `hidesRowids` is true in a concurrent transaction, whose inserts may not report their rowid. */
export function countersAfter(
  before: Counters | undefined,
  parsed: ParsedSql,
  result: RunResult<unknown>,
  hidesRowids: boolean = false,
): Counters | undefined {
  const verbs = verbsOf(parsed)
  if (verbs.length === 0) return before
  const { lastInsertRowid, changes } = before ?? INITIAL_COUNTERS
  // The result of a script has the rowid of its last statement, and the changes of all together.
  const mayHideRowid = verbs.length > 1 || (hidesRowids && result.changes > 0)
  const earlierRowid =
    mayHideRowid && verbs.some((verb) => INSERTS.has(verb)) ? undefined : lastInsertRowid
  const changing = verbs.filter((verb) => CHANGES.has(verb)).length
  return {
    lastInsertRowid:
      result.lastInsertRowid === undefined ? earlierRowid : BigInt(result.lastInsertRowid),
    changes: changing === 0 ? changes : changing === 1 ? result.changes : undefined,
  }
}

export function countersAfterError(
  before: Counters | undefined,
  parsed: ParsedSql,
  error: unknown,
): Counters | undefined {
  if (mayBeCommitted(error)) return { lastInsertRowid: undefined, changes: undefined }
  const hasRun = (error as { code?: string }).code?.startsWith('CONSTRAINT')
  return before && hasRun && setsChanges(parsed) ? { ...before, changes: 0 } : before
}

function verbsOf({ sql, kind }: ParsedSql): string[] {
  if (kind !== 'write' && kind !== 'script') return []
  const first = firstWord(sql)
  return kind === 'write' && first !== 'with' ? [first] : statementsOf(sql).map(({ verb }) => verb)
}

function replaceCalls(text: string, counters: Counters, originals: Map<string, string>): string {
  let [replaced, from] = ['', 0]
  let name: SqlToken | undefined
  let opening: SqlToken | undefined
  for (const token of tokenize(text)) {
    if (token.kind === 'blank') continue
    const isCall = token.text === ')' && opening?.text === '('
    const called = isCall && name?.kind === 'word' ? name : undefined
    const value = called && toExpression(called.text.toLowerCase(), counters)
    if (value) {
      const expression = `(${value}/*${originals.size}*/)`
      originals.set(expression, text.slice(called.start, token.start + 1))
      replaced += text.slice(from, called.start) + expression
      from = token.start + 1
    }
    name = opening
    opening = token
  }
  return replaced + text.slice(from)
}

function toExpression(name: string, { lastInsertRowid, changes }: Counters): string | undefined {
  // In ORDER BY, a bare number would name a column.
  if (name === 'changes' && changes !== undefined) return `${changes}+0`
  if (name !== 'last_insert_rowid' || lastInsertRowid === undefined) return undefined
  // A row that the request itself has inserted comes first. The driver does not check a quoted name.
  return `coalesce(nullif("last_insert_rowid"(),0),${lastInsertRowid})`
}

const EXPRESSION =
  /\((?:\d+\+0|coalesce\(nullif\("last_insert_rowid"\(\),0\),-?\d+\))\/\*\d+\*\/\)/g

function restoreNames<T>(result: RunResult<T>, originals: Map<string, string>): RunResult<T> {
  const restore = (name: string): string =>
    name.replaceAll(EXPRESSION, (found) => originals.get(found) ?? found)
  const restoreKeys = (row: T): T =>
    Array.isArray(row)
      ? row
      : (Object.fromEntries(
          Object.entries(row as object).map(([key, value]) => [restore(key), value]),
        ) as T)
  return { ...result, columns: result.columns.map(restore), rows: result.rows.map(restoreKeys) }
}
