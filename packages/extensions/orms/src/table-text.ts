// Takes a CREATE TABLE statement apart, so that one clause can change while the others stay as they
// are written: https://sqlite.org/lang_createtable.html

import {
  firstTokens,
  foldName,
  groupedTokens,
  splitDefinition,
  type SqlToken,
  unquoteName,
} from '@quorumlite/wire'

export interface TableText {
  readonly columns: readonly ColumnText[]
  readonly constraints: readonly Clause[]
}

export interface ColumnText {
  /** With its quotes. */
  readonly name: string
  readonly type: string
  readonly clauses: readonly Clause[]
}

/** A constraint, a default, a collation or the expression of a generated column. */
export interface Clause {
  /** The first keyword after the name, in lower case. */
  readonly kind: string
  /** The name after CONSTRAINT, in lower case. */
  readonly name?: string
  readonly text: string
}

const OF_TABLE = /^(constraint|primary|unique|check|foreign)$/
const OF_COLUMN =
  /^(constraint|primary|not|null|unique|check|default|collate|references|generated|as)$/
/** After these words, a keyword continues its clause: SET NULL, DEFAULT NULL, ALWAYS AS. */
const CONTINUED = /^(not|set|default|always|constraint|collate)$/

export function parseTable(sql: string): TableText {
  const { items } = splitDefinition(sql)
  const isConstraint = (item: readonly SqlToken[]): boolean => OF_TABLE.test(wordOf(item[0]))
  return {
    columns: items.filter((it) => !isConstraint(it)).map((it) => parseColumn(textOf(sql, it))),
    constraints: items.filter(isConstraint).flatMap((it) => toClauses(sql, it, OF_TABLE)),
  }
}

export function parseColumn(sql: string): ColumnText {
  const [name, ...tokens] = groupedTokens(sql)
  const at = tokens.findIndex((it) => OF_COLUMN.test(wordOf(it)))
  const type = tokens.splice(0, at < 0 ? tokens.length : at)
  return { name: name!.text, type: textOf(sql, type), clauses: toClauses(sql, tokens, OF_COLUMN) }
}

/** Returns `sql` with other columns and constraints. */
export function withTable(sql: string, { columns, constraints }: TableText): string {
  const { head, tail } = splitDefinition(sql)
  const items = [
    ...columns.map(({ name, type, clauses }) =>
      [name, type, ...clauses.map(({ text }) => text)].filter(Boolean).join(' '),
    ),
    ...constraints.map(({ text }) => text),
  ]
  return `${textOf(sql, head)} (${items.join(', ')}) ${textOf(sql, tail)}`.trimEnd()
}

/** The tokens of a text, in lower case and without the quotes of names. */
export function wordsOf(text: string): string[] {
  return firstTokens(text, Infinity).map((it) =>
    it.kind === 'literal' ? it.text : nameOf(it.text),
  )
}

export function nameOf(quoted: string): string {
  return foldName(unquoteName(quoted))
}

function toClauses(sql: string, tokens: readonly SqlToken[], keywords: RegExp): Clause[] {
  const groups: SqlToken[][] = []
  for (const [i, token] of tokens.entries()) {
    // The name that declares a column's type is a clause by itself.
    const isNamed =
      wordOf(tokens[i - 2]) === 'constraint' &&
      !(keywords === OF_COLUMN && nameOf(tokens[i - 1]!.text).startsWith('type '))
    const continues =
      CONTINUED.test(wordOf(tokens[i - 1])) ||
      isNamed ||
      (wordOf(token) === 'not' && wordOf(tokens[i + 1]) === 'deferrable')
    if (i === 0 || (keywords.test(wordOf(token)) && !continues)) groups.push([])
    groups.at(-1)!.push(token)
  }
  return groups.map((group) => {
    const text = textOf(sql, group)
    if (wordOf(group[0]) !== 'constraint') return { kind: wordOf(group[0]), text }
    return { kind: wordOf(group[2]), name: nameOf(group[1]!.text), text }
  })
}

function wordOf(token: SqlToken | undefined): string {
  return token?.kind === 'word' ? foldName(token.text) : ''
}

function textOf(sql: string, tokens: readonly SqlToken[]): string {
  const last = tokens.at(-1)
  return last ? sql.slice(tokens[0]!.start, last.start + last.text.length) : ''
}
