// Finds the target and the query of INSERT … SELECT and CREATE TABLE … AS SELECT.

import {
  allowingQuotedStrings,
  firstTokens,
  firstWord,
  foldName,
  groupedTokens,
  type SqlToken,
  tokenize,
  unquoteName,
} from '@quorumlite/wire'

/** The parts of a statement that stores the rows of a query. Names are in lower case. */
export interface CopyStatement {
  readonly createsTable: boolean
  /** Undefined if the target is not qualified. */
  readonly schema: string | undefined
  readonly table: string
  /** The column list of an INSERT, if it has one. */
  readonly columns: readonly string[] | undefined
  readonly query: string
  /** Gives a query the WITH clause and the treatment of double quotes that the statement has. */
  readonly inContext: (query: string) => string
}

const VERBS: ReadonlySet<string> = new Set(['create', 'insert', 'replace', 'with'])
const LEGACY_QUOTES = allowingQuotedStrings('a').slice(1)

/** Parses a statement that SQLite has compiled. Returns undefined for all other statements. */
export function parseCopy(sql: string): CopyStatement | undefined {
  const verb = firstWord(sql)
  if (!VERBS.has(verb) || !/\bselect\b/i.test(sql)) return undefined
  const tokens = outerTokens(sql)
  const wordAt = (index: number): string => foldName(tokens[index]?.text ?? '')
  const createsTable = verb === 'create'
  const isTemporary = createsTable && ['temp', 'temporary'].includes(wordAt(1))
  const keyword = createsTable ? Number(isTemporary) + 1 : tokens.findIndex(is('into'))
  if (keyword < 0 || (createsTable && wordAt(keyword) !== 'table')) return undefined
  let at = keyword + (wordAt(keyword + 1) === 'if' && wordAt(keyword + 2) === 'not' ? 4 : 1)
  const qualifier = wordAt(at + 1) === '.' ? unquoteName(wordAt(at)) : undefined
  if (qualifier !== undefined) at += 2
  const table = unquoteName(wordAt(at++))
  if (wordAt(at) === 'as') at += createsTable ? 1 : 2
  const list = !createsTable && wordAt(at).startsWith('(') ? wordAt(at++) : undefined
  if (wordAt(at) !== 'select' && wordAt(at) !== 'with') return undefined
  const isEnd = (_: SqlToken, i: number): boolean =>
    i > at &&
    ([';', 'returning'].includes(wordAt(i)) || (wordAt(i) === 'on' && wordAt(i + 1) === 'conflict'))
  const end = tokens.findIndex(isEnd)
  const last = tokens.at(end < 0 ? -1 : end - 1)!
  const insert = keyword - (wordAt(keyword - 2) === 'or' ? 3 : 1)
  const prefix = verb === 'with' ? sql.slice(tokens[0]!.start, tokens[insert]!.start) : ''
  return {
    createsTable,
    schema: isTemporary ? 'temp' : qualifier,
    table,
    columns: list === undefined ? undefined : namesIn(list),
    query: sql.slice(tokens[at]!.start, last.start + last.text.length),
    inContext: (query) => withQuotesOf(sql, `${prefix} SELECT * FROM (${query})`),
  }
}

/** Lets `sql` have double-quoted strings if `model` may have them. */
export function withQuotesOf(model: string, sql: string): string {
  const { start, text } = firstTokens(model, 1)[0]!
  return model.startsWith(LEGACY_QUOTES, start + text.length) ? allowingQuotedStrings(sql) : sql
}

function outerTokens(sql: string): SqlToken[] {
  const tokens: SqlToken[] = []
  for (const token of groupedTokens(sql, firstTokens(sql, 1)[0]!.start)) {
    tokens.push(token)
    // The rest of a bulk insert is not read.
    if (is('values')(token) && !tokens.some(is('select'))) break
  }
  return tokens
}

function namesIn(list: string): string[] {
  return [...tokenize(list.slice(1, -1))]
    .filter(({ kind, text }) => kind !== 'blank' && text !== ',')
    .map(({ text }) => unquoteName(text))
}

function is(word: string): (token: SqlToken) => boolean {
  return ({ kind, text }) => kind === 'word' && foldName(text) === word
}
