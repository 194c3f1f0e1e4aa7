// The tokens of SQL text, as in https://sqlite.org/src/file/src/tokenize.c. Two things are simpler:
// operators other than == are single characters, and a parameter has no suffix in Tcl's syntax.

export interface SqlToken {
  /** `blank`: white space or a comment. `literal`: a text, blob or number. `word`: not quoted. */
  readonly kind: 'blank' | 'literal' | 'word' | 'other'
  readonly text: string
  readonly start: number
  /** The quote or comment mark that has begun the token, if the text ends within it. */
  readonly unclosed?: string
}

const TOKEN = new RegExp(
  [
    /([ \t\n\f\r][ \t-\r]*|\ufeff|--[^\n]*)/,
    /(\/\*|x?'|["`[])/,
    /(0x\w+|\.?\d[\w.]*(?:(?<=e)[+-]\d\w*)?)/,
    /([a-z_\u0080-\uffff][\w$\u0080-\uffff]*)/,
    /\?\d*|[:@$][\w$\u0080-\uffff]+|==|[^]/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'iy',
)

/**
 * Skips blanks and semicolons many times faster than `tokenAt`. The number of repetitions is bounded,
 * because the stack of the expression grows with it.
 */
const BLANKS = /(?:[ \t\n\f\r][ \t-\r]*|[;\ufeff]|--[^\n]*|\/\*[^]*?\*\/){1,1000}/y

/** How most statements begin. */
const PLAIN_FIRST_WORD = /^[a-z]+(?= )/i

/** Returns the token that begins at `start`; undefined at the end of the text. */
export function tokenAt(sql: string, start: number): SqlToken | undefined {
  TOKEN.lastIndex = start
  const [text, blank, opening, number, word] = TOKEN.exec(sql) ?? []
  if (text === undefined) return undefined
  if (opening) return enclosedToken(sql, start, opening)
  return { kind: blank ? 'blank' : number ? 'literal' : word ? 'word' : 'other', text, start }
}

/**
 * Reads a quoted token or a block comment. It uses no regular expression, because the stack of one
 * would grow with the length of the token.
 */
function enclosedToken(sql: string, start: number, opening: string): SqlToken {
  const closing = opening === '/*' ? '*/' : opening === '[' ? ']' : opening.at(-1)!
  const kind = opening === '/*' ? 'blank' : closing === "'" ? 'literal' : 'other'
  let at = sql.indexOf(closing, start + opening.length)
  // A doubled quote stands for itself.
  while (at >= 0 && closing === opening && sql[at + 1] === closing)
    at = sql.indexOf(closing, at + 2)
  if (at < 0) return { kind, text: sql.slice(start), start, unclosed: opening }
  return { kind, text: sql.slice(start, at + closing.length), start }
}

/** All tokens, each read when it is asked for. Together they are the whole text. */
export function* tokenize(sql: string): Generator<SqlToken> {
  for (let at = 0, token; (token = tokenAt(sql, at)); at += token.text.length) yield token
}

/** Up to `count` tokens, without blanks and semicolons. The rest of the text is not read. */
export function firstTokens(sql: string, count: number): SqlToken[] {
  const tokens: SqlToken[] = []
  for (let at = 0, token; tokens.length < count;) {
    BLANKS.lastIndex = at
    while (BLANKS.test(sql)) at = BLANKS.lastIndex
    if (!(token = tokenAt(sql, at))) break
    if (token.kind !== 'blank') tokens.push(token)
    at += token.text.length
  }
  return tokens
}

/** `firstTokens` in lower case, separated by spaces: `create unique index`. */
export function firstWords(sql: string, count: number): string {
  return firstTokens(sql, count)
    .map(({ text }) => text.toLowerCase())
    .join(' ')
}

/** The keyword that begins a statement, in lower case; empty if there is none. */
export function firstWord(sql: string): string {
  const plain = PLAIN_FIRST_WORD.exec(sql)
  if (plain) return plain[0].toLowerCase()
  const [token] = firstTokens(sql, 1)
  return token?.kind === 'word' ? token.text.toLowerCase() : ''
}

/**
 * Marks a statement, without the comments before it, so that a name in double quotes is a string
 * if no column has it. That also applies to its views and triggers. wasm/src/sql/statement.c reads
 * the mark. See https://sqlite.org/quirks.html#dblquote
 */
export function allowingQuotedStrings(sql: string): string {
  const [first] = firstTokens(sql, 1)
  if (first?.kind !== 'word') return sql
  return `${first.text} /*legacy quotes*/${sql.slice(first.start + first.text.length)}`
}

/** A statement that begins with one of these keywords never changes the database. */
export const READING_VERBS: ReadonlySet<string> = new Set(['select', 'values', 'explain'])
