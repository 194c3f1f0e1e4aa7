import { tokenize, type SqlToken } from './tokenizer.ts'

export interface SplitStatement {
  /** The statement, without its semicolon and surrounding white space. */
  readonly text: string
  /**
   * The first word in lower case. For `with`, the word after the common table expressions:
   * `select`, `insert` and others.
   */
  readonly verb: string
  /** The line of the first token, counted from 1. */
  readonly line: number
  /**
   * Set if the statement calls `last_insert_rowid()` or `changes()`. Calls in a RETURNING clause do
   * not count, because they see the row of their own statement.
   */
  readonly counters?: readonly string[]
}

/**
 * Where the splitter is within a CREATE TRIGGER statement: outside any trigger (`none`), in its
 * `body`, after a `semicolon` in the body, or after an `end` that follows such a semicolon.
 */
type TriggerState = 'none' | 'body' | 'semicolon' | 'end'

const MAIN_VERBS: ReadonlySet<string> = new Set([
  'select',
  'values',
  'insert',
  'replace',
  'update',
  'delete',
])

/**
 * Splits text into statements, as sqlite3_complete() does: a semicolon ends a statement unless it
 * is within a string, a quoted name, a comment, or the body of a trigger, which ends with
 * `; END ;`. https://sqlite.org/c3ref/complete.html
 */
export class StatementSplitter {
  /** The quote or comment mark of a token that continues in the next line. */
  #unclosed = ''
  #text = ''
  /** The first words of the statement, to recognize CREATE TRIGGER. */
  #words: string[] = []
  #verb = ''
  #parentheses = 0
  #trigger: TriggerState = 'none'
  /** The last two tokens: words in lower case, and parentheses. */
  #lastTwo: readonly [string, string] = ['', '']
  #isReturning = false
  #counters: string[] | undefined
  /** The line at which the next text begins. */
  #nextLine = 1
  #line = 1
  #hidingLine: number | undefined

  /** Whether a statement has begun and not ended. */
  get isPending(): boolean {
    return this.#words.length > 0 || this.#unclosed !== ''
  }

  /** The line at which the incomplete statement or comment begins. */
  get pendingLine(): number {
    return this.#line
  }

  /**
   * The line of the first comment that ends with a lone carriage return. SQLite ends a comment only
   * at a line feed, so it would skip the statements after it.
   */
  get hidingLine(): number | undefined {
    return this.#hidingLine
  }

  /**
   * Adds complete lines. Returns the statements that end in them. Text after `limit` statements is
   * discarded.
   */
  push(lines: string, limit: number = Infinity): SplitStatement[] {
    if (!this.isPending && isPlainInsert(lines)) {
      this.#line = this.#nextLine++
      return [{ text: lines.slice(0, -2).trim(), verb: 'insert', line: this.#line }]
    }
    const statements: SplitStatement[] = []
    const text = this.#unclosed + lines
    let from = this.#unclosed.length
    let lineFeed = text.indexOf('\n')
    const lineAt = (offset: number): number => {
      for (; lineFeed >= 0 && lineFeed < offset; this.#nextLine++)
        lineFeed = text.indexOf('\n', lineFeed + 1)
      return this.#nextLine
    }
    for (const token of tokenize(text)) {
      const isContinued = token.start === 0 && this.#unclosed !== ''
      if (this.#words.length === 0 && !isContinued) this.#line = lineAt(token.start)
      this.#unclosed = token.unclosed ?? ''
      if (token.text === ';' && !this.#isInTrigger) {
        this.#text += text.slice(from, token.start)
        from = token.start + 1
        const statement = this.#reset()
        if (statement && statements.push(statement) >= limit) return statements
      } else if (token.kind !== 'blank') this.#onToken(token)
      else if (token.text[0] === '-' && /\r[^\r]/.test(token.text.trimEnd()))
        this.#hidingLine ??= lineAt(token.start)
    }
    lineAt(text.length)
    this.#text += text.slice(from)
    if (!this.isPending) this.#text = ''
    return statements
  }

  /**
   * Returns the last statement, which needs no semicolon; `broken` if the input ends within a
   * string, comment or trigger.
   */
  end(): SplitStatement | undefined | 'broken' {
    const isBroken = this.#unclosed !== '' || this.#isInTrigger
    const statement = this.#reset()
    return isBroken ? 'broken' : statement
  }

  /** As `end`, but an incomplete statement is returned too, so that SQLite reports its error. */
  finish(): SplitStatement[] {
    const broken = this.#toStatement('')
    const last = this.end()
    return last === 'broken' ? [broken] : last ? [last] : []
  }

  /** Discards the incomplete statement. */
  clear(): void {
    this.#reset()
  }

  #onToken({ kind, text }: SqlToken): void {
    // Statements are trimmed, also of spaces like U+00A0, which are letters for SQLite.
    if (text.trim() === '') return
    const word = kind === 'word' ? text.trim().toLowerCase() : ''
    if (text === '(') this.#parentheses++
    if (text === ')') this.#parentheses--
    if (text === ';') this.#trigger = 'semicolon'
    else if (this.#trigger === 'semicolon') this.#trigger = word === 'end' ? 'end' : 'body'
    else if (this.#trigger === 'end') this.#trigger = 'body'
    if (this.#words.length < TRIGGER_WORDS_MAX) {
      this.#words.push(word)
      if (word === 'trigger' && CREATE_TRIGGER.test(this.#words.join(' '))) this.#trigger = 'body'
    }
    if (this.#words.length === 1 && this.#verb === '') this.#verb = word
    const isAfterWith = this.#verb === 'with' && this.#parentheses === 0
    if (isAfterWith && MAIN_VERBS.has(word)) this.#verb = word
    this.#findCounter(word || text)
  }

  #findCounter(token: string): void {
    const [name, opening] = this.#lastTwo
    this.#lastTwo = [opening, token]
    this.#isReturning ||= token === 'returning'
    if (token !== ')' || opening !== '(' || this.#isReturning) return
    if ((name === 'changes' || name === 'last_insert_rowid') && !this.#counters?.includes(name))
      (this.#counters ??= []).push(name)
  }

  #toStatement(verb: string): SplitStatement {
    const statement = { text: this.#text.trim(), verb, line: this.#line }
    return this.#counters ? { ...statement, counters: this.#counters } : statement
  }

  get #isInTrigger(): boolean {
    return this.#trigger === 'body' || this.#trigger === 'semicolon'
  }

  #reset(): SplitStatement | undefined {
    const statement = this.#toStatement(this.#verb)
    const isEmpty = this.#words.length === 0
    this.#unclosed = ''
    this.#text = ''
    this.#words = []
    this.#verb = ''
    this.#parentheses = 0
    this.#trigger = 'none'
    this.#lastTwo = ['', '']
    this.#isReturning = false
    this.#counters = undefined
    return isEmpty ? undefined : statement
  }
}

/** One line with one INSERT, without comments, backticks or brackets. */
const INSERT_LINE = /^insert (?:[^'"`[;\n/-]|'[^'\n]*'|"[^"\n]*"|-(?!-)|\/(?!\*))*;\n$/i
/** The stack of the expression grows with the line. */
const INSERT_LINE_CHARS_MAX = 4096

/** Recognizes most lines of a dump, several times faster than reading their tokens. */
function isPlainInsert(line: string): boolean {
  if (line.length > INSERT_LINE_CHARS_MAX) return false
  return INSERT_LINE.test(line) && !/changes|last_insert_rowid/i.test(line)
}

/**
 * Splits a complete text, or returns its first `limit` statements. The last one needs no semicolon.
 */
export function splitStatements(text: string, limit: number = Infinity): SplitStatement[] {
  const splitter = new StatementSplitter()
  return [...splitter.push(`${text}\n`, limit), ...splitter.finish()]
}

/**
 * The number of words in the longest way to begin a trigger: `explain query plan create temp
 * trigger`.
 */
const TRIGGER_WORDS_MAX = 6
const CREATE_TRIGGER = /^(explain (query plan )?)?create (temp |temporary )?trigger$/
