// Splits the text of the query editor into statements and classifies them, with a simple tokenizer.

export interface ScriptStatement {
  readonly sql: string
  /**
   * The tokens of the statement outside of parentheses. Words are in lower case, and any other
   * token is an empty string.
   */
  readonly words: readonly string[]
}

/** A comment, a string, a quoted name, a word, or any other character. */
const TOKEN =
  /(--[^\n]*|\/\*[^]*?(?:\*\/|$))|'[^']*'?|"[^"]*"?|`[^`]*`?|\[[^\]]*\]?|([\w$\u0080-\uffff]+)|\S/g

const CREATE_TRIGGER = /^(explain (query plan )?)?create (temp |temporary )?trigger( |$)/

/**
 * Splits a script into statements as sqlite3_complete() does: the body of a trigger ends only with
 * `; END ;`.
 */
export function splitScript(text: string): ScriptStatement[] {
  const statements: ScriptStatement[] = []
  let [start, depth] = [0, 0]
  let words: string[] = []
  let lastTwo = ['', '']
  const finish = (end: number): void => {
    if (lastTwo[1] !== '') statements.push({ sql: text.slice(start, end).trim(), words })
    ;[start, depth, words, lastTwo] = [end + 1, 0, [], ['', '']]
  }
  for (const { 0: token, 1: comment, 2: word, index } of text.matchAll(TOKEN)) {
    if (comment || token.trim() === '') continue
    if (token === ';') {
      const isTrigger = CREATE_TRIGGER.test(words.slice(0, 6).join(' '))
      if (!isTrigger || lastTwo.join(' ') === '; end') {
        finish(index)
        continue
      }
    }
    if (token === '(') depth++
    if (token === ')') depth--
    if (depth === 0) words.push(word?.toLowerCase() ?? '')
    lastTwo = [lastTwo[1]!, token.toLowerCase()]
  }
  finish(text.length)
  return statements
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
