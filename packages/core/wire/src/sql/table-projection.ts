// Removes columns and constraints from a CREATE TABLE statement, for a copy of the table that may
// not or cannot have them. The grammar is at https://sqlite.org/lang_createtable.html.

import { foldName, unquoteName } from '../browser/quoting.ts'
import { type SqlToken, tokenize } from '../browser/tokenizer.ts'

/** A part of a database's schema that a copy lacks. */
export interface Omission {
  readonly type: 'table' | 'view' | 'virtual table' | 'column' | 'index' | 'constraint'
  /** The object's name. For a column or a constraint, the name of its table and a description. */
  readonly name: string
  readonly reason: string
}

export interface ProjectionRules {
  /** The columns to remove. They must not be part of the primary key, and are not reported. */
  readonly hidden?: readonly string[]
  /** Returns why the copy cannot evaluate an expression over these columns, if it cannot. */
  problemOf?(
    expression: string,
    columns: readonly string[],
    generated: { readonly column: string; readonly isVirtual: boolean } | undefined,
  ): string | undefined
  /** Whether a virtual generated column with this expression becomes a stored one. */
  stores?(expression: string): boolean
  /** Whether a foreign key may name this table and these of its columns. */
  mayReference?(table: string, columns: readonly string[]): boolean
}

export interface TableProjection {
  /** The original text if nothing was changed. Otherwise a new text, without comments. */
  readonly sql: string
  /** The names of the remaining columns, each with whether it is still a generated column. */
  readonly columns: ReadonlyMap<string, boolean>
  readonly omitted: readonly Omission[]
}

/** A token, or a parenthesized group of tokens. */
interface Term {
  /** An unquoted word or a sign in lower case, `(` for a group, and otherwise empty. */
  readonly word: string
  readonly tokens: SqlToken[]
}

/** A column with its constraints or, without `name`, one or more table constraints. */
interface Definition {
  readonly name: string | undefined
  readonly head: readonly Term[]
  clauses: Term[][]
}

export const NEEDS_HIDDEN_COLUMN = 'it needs a column that is not granted or not copied'

const STORED: Term = { word: 'stored', tokens: [{ kind: 'word', text: 'STORED', start: -1 }] }
const TABLE_CONSTRAINTS = new Set(['constraint', 'primary', 'unique', 'check', 'foreign'])
const CLAUSE_NAMES: Readonly<Record<string, string>> = {
  as: 'GENERATED',
  generated: 'GENERATED',
  foreign: 'FOREIGN KEY',
  references: 'FOREIGN KEY',
}

/**
 * Projects a statement that SQLite has accepted. A stored generated column whose expression has to
 * go becomes an ordinary column, and a virtual one is removed.
 */
export function projectTable(table: string, sql: string, rules: ProjectionRules): TableProjection {
  const terms = toTerms(codeOf(sql))
  const at = terms.findIndex(({ word }) => word === '(')
  const all = splitAtCommas(terms[at]!).map(toDefinition)
  const removed = new Set(rules.hidden?.map(foldName))
  const remaining = (): Definition[] =>
    all.filter(({ name }) => name === undefined || !removed.has(foldName(name)))
  const omitted: Omission[] = []
  // Removing a virtual column can affect the definitions before it, so they are checked again.
  for (let count = -1; count !== removed.size;) {
    count = removed.size
    const columns = remaining().flatMap(({ name }) => name ?? [])
    for (const definition of remaining()) {
      const { name } = definition
      const subject = name === undefined ? table : `${table}.${name}`
      definition.clauses = definition.clauses.filter((clause) => {
        const reason = problemOf(clause, name, removed, columns, rules)
        if (reason === undefined) return true
        const kind = kindOf(clause)
        if (isVirtual(clause)) {
          removed.add(foldName(name!))
          omitted.push({ type: 'column', name: subject, reason })
        } else omitted.push({ type: 'constraint', name: `${subject} ${kind}`, reason })
        return false
      })
    }
  }
  const kept = remaining()
  const columns = new Map<string, boolean>()
  for (const { name, clauses } of kept)
    if (name !== undefined) columns.set(name, clauses.map(kindOf).includes('GENERATED'))
  const toStore = kept
    .flatMap(({ clauses }) => clauses.filter(isVirtual))
    .filter((clause) => rules.stores?.(textOf(clause.filter(({ word }) => word === '('))))
  for (const clause of toStore)
    clause.splice(clause.findIndex(({ word }) => word === '(') + 1, 1, STORED)
  if (omitted.length + removed.size + toStore.length === 0) return { sql, columns, omitted }
  const body = kept.map(({ head, clauses }) => textOf([...head, ...clauses.flat()])).filter(Boolean)
  const text = `${textOf(terms.slice(0, at))} (${body.join(', ')}) ${textOf(terms.slice(at + 1))}`
  return { sql: text.trimEnd(), columns, omitted }
}

/** Whether a CREATE INDEX statement may use one of these columns, which are in lower case. */
export function indexMentions(sql: string, columns: ReadonlySet<string>): boolean {
  const tokens = codeOf(sql)
  return mentions(tokens.slice(tokens.findIndex(({ text }) => text === '(')), columns)
}

function problemOf(
  clause: readonly Term[],
  column: string | undefined,
  removed: ReadonlySet<string>,
  columns: readonly string[],
  rules: ProjectionRules,
): string | undefined {
  const references = clause.findIndex(({ word }) => word === 'references')
  const group = clause.find(({ word }, i) => word === '(' && (references < 0 || i < references))
  const kind = kindOf(clause)
  if (group && !/^(DEFAULT|PRIMARY)$/.test(kind) && mentions(group.tokens, removed))
    return NEEDS_HIDDEN_COLUMN
  const generated =
    kind === 'GENERATED' ? { column: column!, isVirtual: isVirtual(clause) } : undefined
  if (group && /^(CHECK|DEFAULT|GENERATED)$/.test(kind))
    return rules.problemOf?.(textOf([group]), columns, generated)
  if (references < 0 || !rules.mayReference) return undefined
  const [parent, list] = clause.slice(references + 1)
  const names = list?.word === '(' ? splitAtCommas(list).map(([first]) => nameOf(first!)) : []
  return rules.mayReference(nameOf(parent!), names) ? undefined : NEEDS_HIDDEN_COLUMN
}

/** SQLite accepts a string as the name of a column in some places, so strings count as well. */
function mentions(tokens: readonly SqlToken[], names: ReadonlySet<string>): boolean {
  return tokens.some(
    ({ text }, i) => tokens[i + 1]?.text !== '(' && names.has(foldName(unquoteName(text))),
  )
}

function kindOf(clause: readonly Term[]): string {
  const { word = '' } = clause[clause[0]!.word === 'constraint' ? 2 : 0] ?? {}
  return CLAUSE_NAMES[word] ?? word.toUpperCase()
}

function isVirtual(clause: readonly Term[]): boolean {
  return kindOf(clause) === 'GENERATED' && !clause.some(({ word }) => word === 'stored')
}

function toDefinition(terms: readonly Term[]): Definition {
  const isColumn = !TABLE_CONSTRAINTS.has(terms[0]!.word)
  const head: Term[] = []
  const clauses: Term[][] = []
  for (const [i, term] of terms.entries()) {
    const last = clauses.at(-1)
    // The name that declares a column's type must outlast the constraint that follows it.
    const isType = isColumn && last?.length === 2 && /^type /i.test(nameOf(last[1]!))
    const isOnlyNamed = last?.[0]!.word === 'constraint' && last.length <= 2 && !isType
    const begins = isColumn
      ? i > 0 && beginsColumnClause(terms, i)
      : TABLE_CONSTRAINTS.has(term.word)
    if (begins && (!isOnlyNamed || term.word === 'constraint')) clauses.push([term])
    else (last ?? head).push(term)
  }
  return { name: isColumn ? nameOf(terms[0]!) : undefined, head, clauses }
}

function beginsColumnClause(terms: readonly Term[], i: number): boolean {
  const [previous, word, next] = [terms[i - 1]!.word, terms[i]!.word, terms[i + 1]?.word]
  if (word === 'not') return next === 'null'
  if (word === 'null') return !/^(not|set|default)$/.test(previous)
  if (word === 'default') return previous !== 'set' || terms[i - 3]?.word !== 'on'
  if (word === 'generated') return next === 'always'
  if (word === 'as') return previous !== 'always' || terms[i - 2]?.word !== 'generated'
  return TABLE_CONSTRAINTS.has(word) || word === 'collate' || word === 'references'
}

function codeOf(sql: string): SqlToken[] {
  return [...tokenize(sql)].filter(({ kind }) => kind !== 'blank')
}

function toTerms(tokens: readonly SqlToken[]): Term[] {
  const terms: Term[] = []
  let depth = 0
  for (const token of tokens) {
    const { kind, text } = token
    const word = kind === 'word' || text.length === 1 ? foldName(text) : ''
    if (depth > 0) terms.at(-1)!.tokens.push(token)
    else terms.push({ word, tokens: [token] })
    depth += text === '(' ? 1 : text === ')' ? -1 : 0
  }
  return terms
}

function splitAtCommas(group: Term): Term[][] {
  const parts: Term[][] = [[]]
  for (const term of toTerms(group.tokens.slice(1, -1))) {
    if (term.word === ',') parts.push([])
    else parts.at(-1)!.push(term)
  }
  return parts
}

function nameOf({ tokens }: Term): string {
  return unquoteName(tokens[0]!.text)
}

/** Tokens that were adjacent stay so, because the tokenizer splits operators such as `<=`. */
function textOf(terms: readonly Term[]): string {
  let [sql, end] = ['', -1]
  for (const { text, start } of terms.flatMap(({ tokens }) => tokens)) {
    sql += sql === '' || start === end ? text : ` ${text}`
    end = start + text.length
  }
  return sql
}
