import { foldName, unquoteName } from '../browser/quoting.ts'
import { type SqlToken, tokenAt } from '../browser/tokenizer.ts'
import { SQL_KEYWORDS } from './sql-keywords.ts'

export interface NormalizeOptions {
  /** A longer result is cut, and ends with an ellipsis. Default: no limit. */
  readonly lengthMax?: number
  /** The message of the error with which the text has failed. */
  readonly error?: string | undefined
  /**
   * Set for a text that may not have compiled, in which a value can look like a name. Only keywords
   * and the names that this function accepts are kept. It gets them in lower case.
   */
  readonly isKnownName?: ((name: string) => boolean) | undefined
  /** Set if the text is only the beginning of a statement, and so may end within a string. */
  readonly isPartial?: boolean
}

/** Literals, numbered parameters and commas. The bound keeps the stack of the expression small. */
const VALUES = /(?:[\t-\r \d,.?$+]|-(?!-)|null|x(?=')|(?<=\d)e|'[^']*'){1,1000}/iy
const NEXT_ROW = /[\t-\r ]*,[\t-\r ]*\(/y
const END_OF_PARAMETER = /[\t-\r )]|$/g
const FOLLOWS_NAME = /[\t-\r ]*[.=<>!(]/y
const SYNTAX_ERROR = /syntax error|unrecognized token|incomplete input/
/** Operators, punctuation, numbered parameters, and the mark of an earlier normalization. */
const SYNTAX = /^(?:[-+*/%<>=!~&|,;.…]|==|\?\d{0,3})$/
const QUOTED_STRING_MARK = '/*legacy quotes*/'

const words = (list: string): ReadonlySet<string> => new Set(list.split(' '))
/** Clauses that list names. SQLite accepts a string in place of each. */
const NAMING_CLAUSES = words('from join into update set')
const OTHER_CLAUSES = words('select values where group having window order limit returning begin')
const BEFORE_NAME = words('. in table index view trigger exists column to indexed references')
const CONFLICT_ACTIONS = words('rollback abort replace fail ignore')
const BEFORE_SIGN = words('( , = == < > + - * / select limit offset between and or when then else')

/**
 * Rewrites SQL for logs and statistics: in one line, without comments, and with `?` for each literal.
 * A list of values after IN, and the further rows of VALUES, become an ellipsis. The audit trail
 * relies on the result, so no way of writing a statement may hide its tables.
 */
export class SqlNormalizer {
  readonly #sql: string
  readonly #options: NormalizeOptions
  readonly #parts: string[] = []
  /** The clauses around the open parentheses. */
  readonly #outer: string[] = []
  #clause = ''
  /** The previous token other than a blank, in lower case. */
  #previous = ''
  #at = 0
  #length = 0
  #wasBlank = false
  #isInParameter = false
  #isMalformed: boolean
  #mayQuoteStrings = false
  /** The index in `#parts` of the first literal after the last semicolon, or -1. */
  #firstLiteral = -1

  constructor(sql: string, options: NormalizeOptions) {
    const { error = '' } = options
    this.#sql = sql
    this.#options = options
    this.#isMalformed = SYNTAX_ERROR.test(error)
  }

  /** Reads up to `count` tokens. Returns the result once the whole text has been read. */
  advance(count: number): string | undefined {
    const { lengthMax = Infinity } = this.#options
    for (let left = count; left > 0; left--) {
      const token = tokenAt(this.#sql, this.#at)
      if (!token || this.#length > lengthMax) return this.#finish(lengthMax)
      this.#at += token.text.length
      this.#read(token)
    }
    return undefined
  }

  #read(token: SqlToken): void {
    const { kind, text, unclosed } = token
    const wasInParameter = this.#isInParameter
    this.#isInParameter = kind !== 'blank' && ':@$#'.includes(text[0]!)
    if (kind === 'blank') {
      this.#wasBlank = this.#length > 0
      this.#mayQuoteStrings ||= text === QUOTED_STRING_MARK
    } else if (unclosed) {
      this.#isMalformed ||= !this.#options.isPartial
      this.#addLiteral()
    } else if (kind === 'word') {
      this.#isInParameter = wasInParameter
      if (this.#isUnknown(token)) this.#addUnknown()
      else this.#addWord(text)
    } else if (this.#isValue(token)) {
      this.#isInParameter = wasInParameter && !text.endsWith("'")
      this.#addLiteral()
    } else if (text === '(') this.#open(wasInParameter)
    else if (text === ')') this.#close()
    else if (this.#isUnknown(token)) this.#addUnknown()
    else if (text !== '-' || !this.#isSign()) {
      this.#add(text)
      if (text === ';' && /\S/.test(this.#sql.slice(this.#at))) this.#firstLiteral = -1
    }
  }

  #isValue({ kind, text }: SqlToken): boolean {
    if (kind === 'literal') return text[0] !== "'" || !this.#expectsName()
    if (!this.#mayQuoteStrings || text[0] !== '"') return false
    FOLLOWS_NAME.lastIndex = this.#at
    return !this.#expectsName() && this.#previous !== 'as' && !FOLLOWS_NAME.test(this.#sql)
  }

  #isUnknown({ kind, text }: SqlToken): boolean {
    const { isKnownName } = this.#options
    if (!isKnownName || SYNTAX.test(text)) return false
    const name = foldName(/^[:@$]/.test(text) ? text.slice(1) : unquoteName(text))
    return !(kind === 'word' && SQL_KEYWORDS.has(name)) && !isKnownName(name)
  }

  /** Adjacent tokens become one `?`, because they may be the pieces of one value. */
  #addUnknown(): void {
    if (this.#wasBlank || this.#previous !== '?') this.#add('?')
  }

  #expectsName(): boolean {
    const [previous, clause] = [this.#previous, this.#clause]
    if (BEFORE_NAME.has(previous)) return true
    if (clause === 'update') return previous === clause || CONFLICT_ACTIONS.has(previous)
    if (!NAMING_CLAUSES.has(clause)) return false
    return previous === clause || previous === ',' || previous === '('
  }

  #isSign(): boolean {
    return BEFORE_SIGN.has(this.#previous) && /[\d.]/.test(this.#sql[this.#at] ?? '')
  }

  #addWord(text: string): void {
    const word = text.toLowerCase()
    const isOperator = word === 'from' && this.#previous === 'distinct'
    this.#add(text, isOperator ? '=' : word)
    if (!isOperator && (NAMING_CLAUSES.has(word) || OTHER_CLAUSES.has(word))) this.#clause = word
  }

  #addLiteral(): void {
    if (this.#firstLiteral < 0) this.#firstLiteral = this.#parts.length
    this.#add('?')
  }

  #open(isInParameter: boolean): void {
    if (isInParameter) {
      // A parameter in Tcl's syntax, such as `$a(b)`. A quote in its suffix begins no string.
      END_OF_PARAMETER.lastIndex = this.#at
      this.#at = END_OF_PARAMETER.exec(this.#sql)!.index + 1
      return this.#add('(?)')
    }
    const end = this.#previous === 'in' ? this.#endOfValues(this.#at) : undefined
    if (end !== undefined) {
      if (this.#firstLiteral < 0) this.#firstLiteral = this.#parts.length
      this.#at = end
      return this.#add('(?, …)')
    }
    const hasNames =
      this.#clause === 'into' || (this.#expectsName() && !BEFORE_NAME.has(this.#previous))
    this.#outer.push(this.#clause)
    if (!hasNames) this.#clause = ''
    this.#add('(')
  }

  #close(): void {
    this.#clause = this.#outer.pop() ?? ''
    this.#add(')')
    const start = this.#at
    while (this.#clause === 'values') {
      NEXT_ROW.lastIndex = this.#at
      const end = NEXT_ROW.test(this.#sql) ? this.#endOfValues(NEXT_ROW.lastIndex) : undefined
      if (end === undefined) break
      this.#at = end
    }
    if (this.#at > start) this.#add(', …')
  }

  /** Returns the position after the closing parenthesis, if only values precede it. */
  #endOfValues(start: number): number | undefined {
    let at = (VALUES.lastIndex = start)
    while (VALUES.test(this.#sql)) at = VALUES.lastIndex
    return at > start && this.#sql[at] === ')' ? at + 1 : undefined
  }

  #add(text: string, meaning: string = text): void {
    const part = this.#wasBlank ? ` ${text}` : text
    this.#parts.push(part)
    this.#length += part.length
    this.#previous = meaning
    this.#wasBlank = false
  }

  #finish(lengthMax: number): string {
    // After a quote that was not escaped, as in 'O'Brien', the content of strings looks like SQL.
    // Such a statement has not run, so nothing is lost by leaving out its rest.
    const kept = this.#firstLiteral + 1
    const isCut = this.#isMalformed && kept > 0 && kept < this.#parts.length
    const text = (isCut ? this.#parts.slice(0, kept) : this.#parts).join('')
    return isCut || text.length > lengthMax ? withEllipsis(text.slice(0, lengthMax)) : text
  }
}

/** Marks a text as cut. The cut may have split a surrogate pair, whose first half is removed. */
export function withEllipsis(text: string): string {
  return `${text.replace(/(?:[\ud800-\udbff]|…)$/, '')}…`
}

export function normalizeSql(sql: string, options: NormalizeOptions): string {
  return new SqlNormalizer(sql, options).advance(Infinity)!
}
