// Parses SQL as `parseSql` and `parseScript` of the driver do, but in steps between which the thread
// can serve other requests. This matters for texts that are too long to parse in one quantum.

import {
  addKnownText,
  parseCommon,
  type ParsedSql,
  parseSql,
  parseStatement,
} from '@quorumlite/client/internal'
import {
  type SplitStatement,
  SQL_TEXT_BYTES_MAX,
  StatementSplitter,
  tokenize,
} from '@quorumlite/wire'
import type { Exchange, Steps } from '../exchange/exchange.ts'

/**
 * One step parses this many characters. They have at most as many tokens, which take about a
 * millisecond.
 */
export const STEP_CHARS = 4096
/**
 * The memory that is charged for each statement and each result. Even a statement of two bytes
 * becomes several objects, and so does its result or its error.
 */
export const STATEMENT_BYTES = 384
/** The driver tokenizes the texts of a request only if one of them matches this pattern. */
const INSPECTED = /pragma|last_insert_rowid|changes\s*\(/i

/** A request may use a stored text many times, and pays for its statements once. */
const preparedTexts = new WeakMap<Exchange, Set<string>>()

/** Returns what `parseSql` would, in steps that can be paused. */
export function* parseSqlInSteps(sql: string): Steps<ParsedSql> {
  if (sql.length <= STEP_CHARS) return parseSql(sql)
  if (sql.length > SQL_TEXT_BYTES_MAX) return tooLong(sql)
  const common = parseCommon(sql)
  if (common) return common
  const found: SplitStatement[] = []
  for (const statements of splitInPieces(sql)) {
    found.push(...statements)
    if (found.length > 1) return { sql, kind: 'script' }
    yield
  }
  return found[0] ? toParsed(found[0]) : { sql, kind: 'empty' }
}

/**
 * Returns what `parseScript` would, in steps that can be paused. `onStatements` gets the number of
 * statements in each step before they are kept, so that it can charge their memory.
 */
export function* parseScriptInSteps(
  sql: string,
  onStatements: (count: number) => void,
): Steps<ParsedSql[]> {
  const parsed: ParsedSql[] = []
  for (const statements of splitInPieces(sql)) {
    onStatements(statements.length)
    for (const statement of statements) parsed.push(toParsed(statement))
    yield
  }
  return parsed
}

/**
 * Call this before texts are given to the driver. If the driver would tokenize them, which it does in
 * one step, they are parsed here, and it gets the results until the exchange ends.
 *
 * @throws the errors of `Exchange.hold`
 */
export function* prepareTexts(
  texts: readonly { readonly sql: string; readonly kind?: ParsedSql['kind'] }[],
  exchange: Exchange,
): Steps<void> {
  let isInspected = false
  for (const [i, { sql, kind }] of texts.entries()) {
    if (sql === texts[i - 1]?.sql) continue
    isInspected ||= kind === 'script' || INSPECTED.test(sql)
    yield
  }
  if (!isInspected) return
  const prepared = preparedTexts.get(exchange) ?? new Set()
  preparedTexts.set(exchange, prepared)
  for (const { sql } of texts) {
    if (sql.length > SQL_TEXT_BYTES_MAX || prepared.has(sql)) continue
    exchange.hold(sql.length)
    const [split, parsed]: [SplitStatement[], ParsedSql[]] = [[], []]
    for (const statements of splitInPieces(sql)) {
      exchange.hold(statements.length * STATEMENT_BYTES)
      split.push(...statements)
      parsed.push(...statements.map(toParsed))
      yield
    }
    prepared.add(sql)
    const known = addKnownText(sql, { split, parsed })
    exchange.onEnd(() => known[Symbol.dispose]())
  }
}

function toParsed({ text, verb }: SplitStatement): ParsedSql {
  return text.length > SQL_TEXT_BYTES_MAX ? tooLong(text) : parseStatement(text, verb)
}

/**
 * Stands for a text above the length limit. Its kind does not matter, because the driver refuses it
 * for its length before anything inspects it.
 */
function tooLong(sql: string): ParsedSql {
  return { sql, kind: 'read' }
}

/**
 * Yields the statements that end in each piece of the text. Together they are those of
 * `splitStatements`.
 */
export function* splitInPieces(sql: string): Generator<SplitStatement[], void> {
  const splitter = new StatementSplitter()
  let from = 0
  // The splitter treats each piece as complete lines, so pieces are cut only between tokens.
  for (const { start } of sql.length > STEP_CHARS ? tokenize(sql) : []) {
    if (start - from < STEP_CHARS) continue
    yield splitter.push(sql.slice(from, start))
    from = start
  }
  yield splitter.push(`${sql.slice(from)}\n`)
  yield splitter.finish()
}
