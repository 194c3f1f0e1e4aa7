export interface SplitStatement {
  /** Without its semicolon and surrounding white space. */
  readonly text: string
  /** The first word in lower case. For `with`, the word after the common table expressions: `select`, `insert` and others. */
  readonly verb: string
}

type Quote = "'" | '"' | '`' | ']'
type Mode = 'code' | 'line comment' | 'block comment' | Quote

/**
 * The position in a CREATE TRIGGER statement: none, in its body, after a semicolon in the body, after the END that follows it.
 */
type TriggerState = 'none' | 'body' | 'semicolon' | 'end'

const QUOTES: Readonly<Record<string, Quote>> = { "'": "'", '"': '"', '`': '`', '[': ']' }
const MAIN_VERBS: ReadonlySet<string> = new Set([
  'select',
  'values',
  'insert',
  'replace',
  'update',
  'delete',
])

/**
 * Splits text into statements, as sqlite3_complete() does: a semicolon ends a statement unless it is within a string, a quoted
 * name, a comment, or the body of a trigger, which ends with `; END ;`. https://sqlite.org/c3ref/complete.html
 */
export class StatementSplitter {
  #mode: Mode = 'code'
  #text = ''
  /** The first words of the statement, to recognize CREATE TRIGGER. */
  #words: string[] = []
  #verb = ''
  #parentheses = 0
  #trigger: TriggerState = 'none'
  #isEmpty = true

  /** Whether a statement has begun and not ended. */
  get isPending(): boolean {
    return !this.#isEmpty || this.#mode !== 'code'
  }

  /** The text of the incomplete statement. */
  get pending(): string {
    return this.#text
  }

  /** Adds complete lines. Returns the statements that end in them. */
  push(text: string): SplitStatement[] {
    const statements: SplitStatement[] = []
    let from = 0
    for (let at = 0; at < text.length;) {
      if (this.#mode !== 'code') {
        at = this.#skipToEndOfMode(text, at)
        continue
      }
      const character = text[at]!
      if (character === ';' && this.#endsAtSemicolon()) {
        this.#text += text.slice(from, at)
        from = ++at
        const statement = this.#reset()
        if (statement) statements.push(statement)
        continue
      }
      at = this.#readToken(text, at)
    }
    this.#text += text.slice(from)
    if (!this.isPending) this.#text = ''
    return statements
  }

  /** Returns the last statement, which needs no semicolon; `broken` if the input ends within a string, comment or trigger. */
  end(): SplitStatement | undefined | 'broken' {
    const isBroken = QUOTE_ENDS.has(this.#mode) || this.#mode === 'block comment'
    const inTrigger = this.#trigger === 'body' || this.#trigger === 'semicolon'
    const statement = this.#reset()
    return isBroken || inTrigger ? 'broken' : statement
  }

  /** Discards the incomplete statement. */
  clear(): void {
    this.#reset()
  }

  /** Reads one character, comment mark, quote or word. Returns the position after it. */
  #readToken(text: string, at: number): number {
    const character = text[at]!
    if (text.startsWith('--', at) || text.startsWith('/*', at)) {
      this.#mode = character === '-' ? 'line comment' : 'block comment'
      return at + 2
    }
    if (SPACE.test(character)) return at + 1
    this.#isEmpty = false
    const quote = QUOTES[character]
    if (quote) {
      this.#mode = quote
      this.#onWord('')
      return at + 1
    }
    if (character === '(') this.#parentheses++
    if (character === ')') this.#parentheses--
    if (character === ';') {
      // Only within the body of a trigger.
      this.#trigger = 'semicolon'
      return at + 1
    }
    WORD.lastIndex = at
    const word = WORD.exec(text)?.[0] ?? ''
    this.#onWord(word.toLowerCase())
    return at + Math.max(1, word.length)
  }

  #skipToEndOfMode(text: string, at: number): number {
    const end =
      this.#mode === 'line comment' ? '\n' : this.#mode === 'block comment' ? '*/' : this.#mode
    const found = text.indexOf(end, at)
    if (found < 0) return text.length
    // A doubled quote is read as the end of one string and the start of another, with the same result.
    this.#mode = 'code'
    return found + end.length
  }

  /** `word` is empty for a character that is not part of a word. */
  #onWord(word: string): void {
    if (this.#trigger === 'semicolon') this.#trigger = word === 'end' ? 'end' : 'body'
    else if (this.#trigger === 'end') this.#trigger = 'body'
    if (this.#words.length < TRIGGER_WORDS_MAX) {
      this.#words.push(word)
      if (CREATE_TRIGGER.test(this.#words.join(' '))) this.#trigger = 'body'
    }
    if (this.#words.length === 1 && this.#verb === '') this.#verb = word
    const isAfterWith = this.#verb === 'with' && this.#parentheses === 0
    if (isAfterWith && MAIN_VERBS.has(word)) this.#verb = word
  }

  #endsAtSemicolon(): boolean {
    return this.#trigger === 'none' || this.#trigger === 'end'
  }

  #reset(): SplitStatement | undefined {
    const statement = { text: this.#text.trim(), verb: this.#verb }
    const isEmpty = this.#isEmpty
    this.#mode = 'code'
    this.#text = ''
    this.#words = []
    this.#verb = ''
    this.#parentheses = 0
    this.#trigger = 'none'
    this.#isEmpty = true
    return isEmpty ? undefined : statement
  }
}

/** Splits a complete text. Its last statement needs no semicolon. */
export function splitStatements(text: string): SplitStatement[] {
  const splitter = new StatementSplitter()
  const statements = splitter.push(`${text}\n`)
  const rest = splitter.pending.trim()
  const last = splitter.end()
  // SQLite reports the error in an incomplete statement.
  if (last === 'broken') return [...statements, { text: rest, verb: '' }]
  return last ? [...statements, last] : statements
}

const SPACE = /\s/
const WORD = /[\p{L}\p{N}_$]+/uy
const QUOTE_ENDS: ReadonlySet<Mode> = new Set(["'", '"', '`', ']'])
/** `explain query plan create temp trigger` */
const TRIGGER_WORDS_MAX = 6
const CREATE_TRIGGER = /^(explain (query plan )?)?create (temp |temporary )?trigger$/
