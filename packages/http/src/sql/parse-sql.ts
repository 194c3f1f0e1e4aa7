import { parseSettingChange, splitStatements } from '@quorumlite/client'
import { firstTokens, firstWords, parsePragma, READING_VERBS, unquoteName } from '@quorumlite/wire'

/** `deferred` becomes `readOnly` for a token that may not write. */
export type BeginMode = 'deferred' | 'immediate' | 'concurrent' | 'readOnly'

/** An SQL text, with what a session has to know about it. SQLite checks everything else. */
export type ParsedSql = { readonly sql: string } & (
  | { readonly kind: 'empty' | 'script' | 'read' | 'write' | 'alterColumn' | 'commit' | 'rollback' }
  | { readonly kind: 'begin'; readonly mode: BeginMode }
  | { readonly kind: 'savepoint' | 'release' | 'rollbackTo'; readonly name: string }
  | { readonly kind: 'setting'; readonly name: string; readonly on: boolean }
)

const COMMON = /^\s*(?:(select)|insert|update|delete)\s/i
/** READONLY is libSQL's, and CONCURRENT is Turso's. */
const BEGIN =
  /^begin(?: (deferred|immediate|exclusive|concurrent|readonly))?(?: transaction(?: (\w+))?)?$/
const END = /^(?:commit|end|(rollback))(?: transaction(?: \w+)?)?$/
const SAVEPOINT =
  /^(?:(savepoint)|(release)(?: savepoint)?|rollback(?: transaction)? to(?: savepoint)?)$/
const ALTER_COLUMN = /^alter table (?:x \. )?x alter column x to /
/** Their argument is no new value. */
const INSPECTING_PRAGMA =
  /^(table_(x?info|list)|index_(x?info|list)|foreign_key_(check|list)|(integrity|quick)_check)$/
const ACTING_PRAGMA = /^(optimize|incremental_vacuum|wal_checkpoint|shrink_memory)$/

/** For a text that should be one statement. */
export function parseSql(sql: string): ParsedSql {
  const common = parseCommon(sql)
  if (common) return common
  const [first, second] = splitStatements(sql, 2)
  if (!first || second) return { sql, kind: first ? 'script' : 'empty' }
  return parseStatement(first.text, first.verb)
}

/** Recognizes most statements by their first word alone. Returns undefined for all others. */
export function parseCommon(sql: string): ParsedSql | undefined {
  const common = sql.includes(';') ? null : COMMON.exec(sql)
  return common ? { sql, kind: common[1] ? 'read' : 'write' } : undefined
}

export function parseScript(sql: string, limit?: number): ParsedSql[] {
  return splitStatements(sql, limit).map(({ text, verb }) => parseStatement(text, verb))
}

/** A statement with a syntax error is a `write`, for which the node reports that error. */
export function parseStatement(sql: string, verb: string): ParsedSql {
  if (READING_VERBS.has(verb)) return { sql, kind: 'read' }
  switch (verb) {
    case 'pragma':
      return parsePragmaStatement(sql)
    case 'alter':
      return { sql, kind: isAlterColumn(sql) ? 'alterColumn' : 'write' }
    case 'begin':
      return parseBegin(sql)
    case 'commit':
    case 'end':
    case 'rollback':
    case 'savepoint':
    case 'release':
      return parseControl(sql)
    default:
      return { sql, kind: 'write' }
  }
}

function parseBegin(sql: string): ParsedSql {
  const [matches, type = 'deferred', name] = BEGIN.exec(firstWords(sql, 5)) ?? []
  if (!matches) return { sql, kind: 'write' }
  if (type === 'readonly' || name === 'readonly') return { sql, kind: 'begin', mode: 'readOnly' }
  return {
    sql,
    kind: 'begin',
    mode: type === 'deferred' || type === 'concurrent' ? type : 'immediate',
  }
}

function parseControl(sql: string): ParsedSql {
  const words = firstTokens(sql, 6).map(({ text }) => text.toLowerCase())
  const end = END.exec(words.join(' '))
  if (end) return { sql, kind: end[1] ? 'rollback' : 'commit' }
  const name = unquoteName(words.pop()!)
  const [matches, savepoint, release] = SAVEPOINT.exec(words.join(' ')) ?? []
  if (!matches) return { sql, kind: 'write' }
  return { sql, kind: savepoint ? 'savepoint' : release ? 'release' : 'rollbackTo', name }
}

function parsePragmaStatement(sql: string): ParsedSql {
  const change = parseSettingChange(sql)
  if (change) return { sql, kind: 'setting', ...change }
  const { name = '', value } = parsePragma(sql) ?? {}
  const reads = value === undefined ? !ACTING_PRAGMA.test(name) : INSPECTING_PRAGMA.test(name)
  return { sql, kind: reads ? 'read' : 'write' }
}

function isAlterColumn(sql: string): boolean {
  const words = firstTokens(sql, 10).map(({ text }) => text.toLowerCase())
  const names = words[3] === '.' ? [2, 4, 7] : [2, 5]
  return ALTER_COLUMN.test(words.map((word, i) => (names.includes(i) ? 'x' : word)).join(' '))
}
