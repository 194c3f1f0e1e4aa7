// The forms of statements and triggers that work row by row. The text only rules out subqueries, joins
// and limits. statement-program.ts tells which tables and functions a statement really uses.

import { foldName, tokenize, unquoteName } from '@quorumlite/wire'

/** Tokens in lower case. A quoted name keeps its quotes, so it is never taken for a keyword. */
export type Words = readonly string[]

/** A statement whose effect on each row depends on that row alone. Names are in lower case. */
export interface RowForm {
  /** `copy` is INSERT … SELECT. */
  readonly kind: 'update' | 'delete' | 'copy'
  readonly target: string
  readonly source: string
  /** Empty without a WHERE clause. */
  readonly condition: Words
}

export interface TriggerForm {
  readonly event: string
  /** The tables that it writes. Empty if it only updates or validates its own row. */
  readonly others: readonly string[]
}

const RELATING = ['select', 'values', 'over', 'join', 'union', 'intersect', 'except', 'group']
const LIMITING = ['having', 'window', 'limit', 'conflict', 'returning', 'indexed']

export function wordsOf(sql: string): Words {
  const tokens = tokenize(sql).filter(({ kind }) => kind !== 'blank')
  return Array.from(tokens, ({ text }) => foldName(text))
}

export function hasWord(words: Words, wanted: readonly string[]): boolean {
  return words.some((word) => wanted.includes(word))
}

/** As `hasWord`, for names that may be quoted. */
export function hasName(words: Words, wanted: readonly string[]): boolean {
  return words.some((word) => wanted.includes(unquoteName(word)))
}

/** Parses a statement that SQLite has compiled. */
export function parseRowForm(all: Words): RowForm | undefined {
  const words = all.filter((word) => word !== ';')
  const [verb, second] = words
  if (verb === 'insert') return second === 'into' ? parseCopyForm(words) : undefined
  if (verb !== 'delete' && (verb !== 'update' || second === 'or')) return undefined
  const [target, rest] = takeName(words.slice(verb === 'delete' ? 2 : 1))
  return isRowLocal(rest)
    ? { kind: verb, target, source: target, condition: conditionOf(rest) }
    : undefined
}

function parseCopyForm(words: Words): RowForm | undefined {
  const [target, rest] = takeName(words.slice(2))
  const select = rest.indexOf('select')
  const from = rest.findIndex((_, at) => isFrom(rest, at))
  if (select < 0 || from < select || rest[select + 1] === 'distinct') return undefined
  const [source, tail] = takeName(rest.slice(from + 1))
  const end = tail.findIndex((word) => word === 'where' || word === 'order')
  const alias = tail.slice(Number(tail[0] === 'as'), end < 0 ? undefined : end)
  const parts = [rest.slice(0, select), rest.slice(select + 1, from), tail]
  return alias.length <= 1 && parts.every(isRowLocal) && !hasWord(parts[0]!, ['with'])
    ? { kind: 'copy', target, source, condition: conditionOf(tail) }
    : undefined
}

/**
 * Parses the definition of a trigger on `table`, whose rows have a different value in each column of
 * `keys`. Returns undefined if the trigger reads any table, or changes both its own and another one.
 */
export function parseTriggerForm(
  sql: string,
  table: string,
  keys: readonly string[],
): TriggerForm | undefined {
  const words = wordsOf(sql)
  const begin = words.findIndex((word, at) => word === 'begin' && words[at - 1] !== '.')
  const head = words.slice(0, begin)
  const event = head.slice(3).find((word) => ['insert', 'update', 'delete'].includes(word))
  const body = splitStatements(words.slice(begin + 1, words.lastIndexOf('end')))
  const targets = body.map((statement) => targetInTrigger(statement, table, keys))
  if (!event || !isRowLocal(head) || targets.includes(undefined)) return undefined
  const others = targets.filter((it): it is string => it !== table)
  return others.length === 0 || others.length === targets.length ? { event, others } : undefined
}

function targetInTrigger(words: Words, table: string, keys: readonly string[]): string | undefined {
  if (words[0] === 'select') return isRowLocal(words.slice(1)) ? table : undefined
  const isInsert = words[0] === 'insert' || words[0] === 'replace'
  const [target, rest] = takeName(words.slice(words.indexOf('into') + 1))
  if (isInsert) {
    const at = rest.findIndex((word) => word === 'values' || word === 'select')
    return target !== table && isRowLocal(rest.toSpliced(at, 1)) ? target : undefined
  }
  const form = parseRowForm(words)
  if (!form || form.target !== table) return form?.target
  const [column = '', equals, row, dot, same] = form.condition.map(unquoteName)
  // IS would match all rows whose primary key is NULL.
  const isOwnRow =
    form.condition.length === 5 &&
    keys.includes(column) &&
    same === column &&
    /^==? (new|old) \.$/.test(`${equals} ${row} ${dot}`)
  return form.kind === 'update' && isOwnRow ? table : undefined
}

/** Every subquery has SELECT or VALUES, or is a table's name after IN. */
function isRowLocal(words: Words): boolean {
  const readsTable = (word: string, at: number): boolean =>
    isFrom(words, at) || (word === 'in' && words[at + 1] !== '(')
  return !hasWord(words, RELATING) && !hasWord(words, LIMITING) && !words.some(readsTable)
}

function isFrom(words: Words, at: number): boolean {
  return words[at] === 'from' && words[at - 1] !== 'distinct'
}

/** Returns the name with which the words begin, and the rest. A schema other than main stays part of it. */
function takeName(words: Words): [name: string, rest: Words] {
  const [first = '', dot, second = ''] = words.map(unquoteName)
  if (dot !== '.') return [first, words.slice(1)]
  return [first === 'main' ? second : `${first}.${second}`, words.slice(3)]
}

function conditionOf(words: Words): Words {
  const at = words.indexOf('where')
  return at < 0 ? [] : words.slice(at + 1)
}

function splitStatements(words: Words): Words[] {
  const statements: string[][] = [[]]
  for (const word of words) {
    if (word === ';') statements.push([])
    else statements.at(-1)!.push(word)
  }
  return statements.filter(({ length }) => length > 0)
}
