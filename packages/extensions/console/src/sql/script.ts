// Splits the text of the query editor into statements and classifies them.

import { splitStatements, tokenize } from '@quorumlite/wire/browser'

export interface ScriptStatement {
  readonly sql: string
  /**
   * The tokens of the statement outside of parentheses. Words are in lower case, and any other
   * token is an empty string.
   */
  readonly words: readonly string[]
}

export function splitScript(script: string): ScriptStatement[] {
  return splitStatements(script)
    .map(({ text }) => ({ sql: text, words: outerWords(text) }))
    .filter(({ words }) => words.length > 0)
}

function outerWords(sql: string): string[] {
  const words: string[] = []
  let depth = 0
  for (const { kind, text } of tokenize(sql)) {
    if (kind === 'blank') continue
    if (text === '(') depth++
    if (depth === 0 || words.length === 0) words.push(kind === 'word' ? text.toLowerCase() : '')
    if (text === ')') depth--
  }
  return words
}

const MAIN_VERBS = new Set(['select', 'values', 'insert', 'replace', 'update', 'delete'])

/**
 * Returns the first word of a statement. For a WITH statement it is the verb that follows the
 * common table expressions.
 */
export function verbOf({ words }: ScriptStatement): string {
  return (words[0] === 'with' ? words.find((word) => MAIN_VERBS.has(word)) : words[0]) ?? ''
}

export function isRead(statement: ScriptStatement): boolean {
  return ['select', 'values', 'explain'].includes(verbOf(statement))
}

const FOREIGN_KEYS = /\bforeign_keys["'`\]]?\s*[=(]\s*["'`[]?(\w+)/i

export function setsForeignKeys(statement: ScriptStatement): boolean {
  return verbOf(statement) === 'pragma' && FOREIGN_KEYS.test(statement.sql)
}

/**
 * Whether the script turns foreign keys off without a write after that. The pragma then has no
 * effect, because the next run starts with foreign keys on again.
 */
export function hasUnusedOff(statements: readonly ScriptStatement[]): boolean {
  for (const statement of statements.toReversed()) {
    if (isRead(statement)) continue
    if (verbOf(statement) !== 'pragma') return false
    const value = FOREIGN_KEYS.exec(statement.sql)?.[1]
    if (value) return /^(0+|off|no|false)$/i.test(value)
  }
  return false
}

/** Whether the statement drops something, or changes all rows of a table. */
export function isDestructive(statement: ScriptStatement): boolean {
  const verb = verbOf(statement)
  if (verb === 'delete' || verb === 'update') return !statement.words.includes('where')
  return verb === 'drop' || (verb === 'alter' && statement.words.includes('drop'))
}
