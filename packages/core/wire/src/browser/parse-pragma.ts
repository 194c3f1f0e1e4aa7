import { unquoteName } from './quoting.ts'
import { firstTokens } from './tokenizer.ts'

/** A parsed PRAGMA statement. Its parts are in lower case, without quotes. */
export interface Pragma {
  /** The schema; `main` if the statement names none. */
  readonly schema: string
  readonly name: string
  readonly value: string | undefined
}

/** https://sqlite.org/syntax/pragma-stmt.html, with `x` for each name and literal. */
const SYNTAX = /^x(x\.)?x(==?[+-]?x|\([+-]?x\))?$/
const TOKENS_MAX = 8
const QUOTED = /^['"`[]/

/**
 * Parses a PRAGMA statement. Returns undefined unless the text is exactly one complete PRAGMA
 * statement.
 */
export function parsePragma(sql: string): Pragma | undefined {
  const tokens = firstTokens(sql, TOKENS_MAX + 1)
  if (tokens[0]?.text.toLowerCase() !== 'pragma' || tokens.at(-1)?.unclosed) return undefined
  const operands = tokens.filter(({ kind, text }) => kind !== 'other' || QUOTED.test(text))
  const shape = tokens.map((token) => (operands.includes(token) ? 'x' : token.text)).join('')
  if (!SYNTAX.test(shape)) return undefined
  const [, ...parts] = operands.map(({ text }) => unquoteName(text).toLowerCase())
  const [schema = '', name = '', value] = shape.includes('.') ? parts : ['main', ...parts]
  return { schema, name, value: shape.includes('-') ? `-${value}` : value }
}

/**
 * Reads the value of a pragma that is on or off. Returns undefined for any other value, which
 * SQLite would take for one of the two without an error.
 */
export function parseOnOff(value: Pragma['value'] = ''): boolean | undefined {
  if (/^(1|on|true|yes)$/.test(value)) return true
  return /^(0|off|false|no)$/.test(value) ? false : undefined
}

const SCHEMA_PRAGMA = /^(table_x?info|index_x?info|index_list|foreign_key_list)$/

/**
 * Whether the text is a pragma whose result depends only on the schema. ORMs send these often:
 * Sequelize does before each SELECT.
 */
export function describesSchema(sql: string): boolean {
  return /^\s*pragma\b/i.test(sql) && SCHEMA_PRAGMA.test(parsePragma(sql)?.name ?? '')
}
