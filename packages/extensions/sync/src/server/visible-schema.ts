// The part of a schema that a device gets. It names no table that is not synced, both to keep such
// tables secret and because SQLite refuses statements that lead to a missing table.

import { type SchemaObject, type TableChange, toPortableStatement } from '@quorumlite/feed'
import { foldName, type SqlToken, tokenize, unquoteName, withoutChecks } from '@quorumlite/wire'
import type { SchemaObjects } from '../protocol/messages.ts'

/** Whether the device has the table with this name. */
export type IsSynced = (table: string) => boolean

/** The words of the clauses that may follow `REFERENCES table (columns)`. */
const KEY_ACTIONS =
  /^(?:on \w+ (?:set \w+|no action|cascade|restrict) |match \S+ )*(?:(?:not )?deferrable (?:initially \w+ )?)?/
/** A table follows each of these in the body of a trigger. */
const BEFORE_TABLE = /(?:^| )(?:(?<!distinct )from|join|into|in|(?<!do )update(?: or \w+)?)$/
/** Each of these ends a FROM clause, so that a comma no longer precedes a table. */
const AFTER_FROM = new Set(
  'where group order limit window union except intersect select values with set ;'.split(' '),
)

const BEFORE_NAME =
  /^([^\w)]|constraint|column|add|to|of|set|and|or|when|then|else|where|on|select)$/
/** The functions of the server that the SQLite of devices lacks. */
const LACKING =
  /^(regexp|vector(32|64|16|b16|8|1bit|_\w+)?|jsonb\w*|json_pretty|unistr\w*|if|sqlite_offset|soundex)$/

/** Returns the indexes and the triggers of the synced tables. A trigger that needs another is left out. */
export function visibleObjects(schema: readonly SchemaObject[], isSynced: IsSynced): SchemaObjects {
  const objects = schema.filter(({ table, sql }) => isSynced(table) && sql !== '')
  return {
    op: 'objects',
    indexes: objects
      .filter(({ type }) => type === 'index')
      .map(({ name, sql }) => ({ name, sql: toPortableStatement(sql) })),
    triggers: objects
      .filter(({ type, sql }) => type === 'trigger' && tablesInTrigger(sql).every(isSynced))
      .map(({ sql }) => toPortableStatement(sql))
      .filter((sql) => !lackingFunction(sql)),
  }
}

/** Returns a CREATE TABLE or an ALTER TABLE without the constraints that only the server can check. */
export function toDeviceDefinition(
  sql: string,
  isSynced: IsSynced,
  tables?: readonly TableChange[],
): string {
  const portable = toPortableStatement(withoutHiddenKeys(sql, isSynced), tables)
  return withoutChecks(portable, (check) => lackingFunction(check) !== undefined)
}

/** Returns the first function that an SQL text calls, and that devices lack. */
export function lackingFunction(sql: string): string | undefined {
  const words = codeOf(sql).map(wordOf)
  return words.find((word, i) => {
    if (!LACKING.test(word) || /^(table|into|references)$/.test(words[i - 1]!)) return false
    // REGEXP is an operator where it follows an operand. `vector(3)` is the type of a column.
    if (words[i + 1] !== '(') return word === 'regexp' && !BEFORE_NAME.test(words[i - 1]!)
    return word !== 'vector' || !/^\d/.test(words[i + 2]!)
  })
}

/**
 * Replaces each foreign key to a table that is not synced in a CREATE TABLE or an ALTER TABLE.
 * `CHECK (1)` takes its place, because that is valid both for a column and for a table.
 */
export function withoutHiddenKeys(sql: string, isSynced: IsSynced): string {
  const tokens = codeOf(sql)
  const words = tokens.map(wordOf)
  let [result, copied] = ['', 0]
  for (const [i, word] of words.entries()) {
    if (word !== 'references' || isSynced(unquoteName(tokens[i + 1]!.text))) continue
    const start = words[i - 1] === ')' ? words.lastIndexOf('(', i) - 2 : i
    const first = words[start] === 'foreign' ? start : i
    const afterTarget = words[i + 2] === '(' ? words.indexOf(')', i) + 1 : i + 2
    const [actions] = KEY_ACTIONS.exec(`${words.slice(afterTarget, afterTarget + 20).join(' ')} `)!
    const last = tokens[afterTarget + actions.split(' ').length - 2]!
    result += `${sql.slice(copied, tokens[first]!.start)} check (1)`
    copied = last.start + last.text.length
  }
  return result + sql.slice(copied)
}

/** Returns the table of an ALTER TABLE, or undefined for any other statement. */
export function alteredTable(sql: string): string | undefined {
  const [alter, , first, dot, second] = codeOf(sql)
  if (!first || wordOf(alter!) !== 'alter') return undefined
  return unquoteName((dot?.text === '.' ? second! : first).text)
}

/** Returns the tables and views that the condition and the body of a trigger name. */
function tablesInTrigger(sql: string): string[] {
  const tokens = codeOf(sql)
  const words = tokens.map(wordOf)
  const tables: string[] = []
  /** For each open parenthesis, whether the text is within a FROM clause. */
  const inFrom = [false]
  for (let i = words.indexOf('on') + 2; i < words.length; i++) {
    const [word, previous] = [words[i]!, words[i - 1]!]
    const isTable =
      BEFORE_TABLE.test(words.slice(i - 3, i).join(' ')) ||
      (inFrom.at(-1)! && (previous === ',' || previous === '('))
    if (word === '(') inFrom.push(isTable && previous !== 'in')
    else if (word === ')') inFrom.pop()
    else if (word === 'from' && previous !== 'distinct') inFrom[inFrom.length - 1] = true
    else if (AFTER_FROM.has(word)) inFrom[inFrom.length - 1] = false
    else if (isTable && word !== 'or' && !/^jsonb?_(each|tree)$/.test(word))
      tables.push(unquoteName(tokens[words[i + 1] === '.' ? i + 2 : i]!.text))
  }
  return tables
}

function codeOf(sql: string): SqlToken[] {
  return [...tokenize(sql)].filter(({ kind }) => kind !== 'blank')
}

/** Returns a keyword or a sign in lower case. Whatever is quoted becomes `name`. */
function wordOf({ kind, text }: SqlToken): string {
  return kind === 'word' || text.length === 1 ? foldName(text) : 'name'
}
