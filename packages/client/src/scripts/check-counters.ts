// On a connection of SQLite, last_insert_rowid() and changes() continue from the previous call.
// Nodes share their connections, so both are 0 at the start of each request.

import { firstTokens, QuorumliteError, type Statement } from '@quorumlite/wire'
import { splitStatements } from './statement-splitter.ts'

/** The functions, with the statements that set them. */
const COUNTERS: ReadonlyMap<string, readonly string[]> = new Map([
  ['last_insert_rowid', ['insert', 'replace']],
  ['changes', ['insert', 'replace', 'update', 'delete']],
])
const MENTIONS_COUNTER = /last_insert_rowid|changes\s*\(/i
const MENTIONS_WRITE = /\b(insert|replace|update|delete)\b/i
/** A call in a trigger, a view or a default runs later. */
const CALLS_NOTHING: ReadonlySet<string> = new Set(['create', 'alter', 'explain'])

/**
 * Refuses a request that asks for the effect of an earlier one. The driver cannot supply it: the
 * previous write of a handle may be that of a concurrent caller.
 *
 * @throws QuorumliteError STATEMENT_REFUSED
 */
export function checkCounters(statements: readonly Pick<Statement, 'sql'>[]): void {
  if (!statements.some(({ sql }) => MENTIONS_COUNTER.test(sql))) return
  const unset = new Map(COUNTERS)
  for (const { sql } of statements) {
    for (const { text, verb } of splitStatements(sql)) {
      const name = CALLS_NOTHING.has(verb) ? undefined : findCall(text, unset)
      if (name) throw refused(name)
      for (const [counter, verbs] of unset) if (verbs.includes(verb)) unset.delete(counter)
      if (unset.size === 0) return
    }
  }
}

/** `checkCounters` for the statements of a transaction, in their order, until one may have changed rows. */
export class CounterCheck {
  #mayBeSet = false

  check(sql: string): void {
    if (this.#mayBeSet) return
    checkCounters([{ sql }])
    this.#mayBeSet = MENTIONS_WRITE.test(sql)
  }
}

/** RETURNING is left out: it sees the row of its own statement. */
function findCall(sql: string, names: ReadonlyMap<string, unknown>): string | undefined {
  const tokens = firstTokens(sql, Infinity).map(({ text }) => text.toLowerCase())
  if (tokens.includes('returning')) tokens.length = tokens.indexOf('returning')
  return tokens.find((name, i) => names.has(name) && tokens[i + 1] === '(' && tokens[i + 2] === ')')
}

function refused(name: string): QuorumliteError {
  const message = `${name}() would be 0: it does not see the writes of earlier calls`
  const hint =
    'Use `lastInsertRowid` or `changes` of the earlier result, or RETURNING, or run both statements in one batch or transaction.'
  return new QuorumliteError('STATEMENT_REFUSED', message, { hint })
}
