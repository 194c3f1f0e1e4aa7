// Prisma on SQLite binds a Decimal as a REAL, and cannot tell a time of day from a timestamp. That is
// right for ordinary columns. Columns with a type (docs/reference/column-types.md) need the text of a
// few values, so the schema is read if a statement has such a value.

import { isDate } from 'node:util/types'
import type { SqlQuery } from '@prisma/driver-adapter-utils'
import {
  firstTokens,
  foldName,
  REAL_DIGITS,
  readColumnTypes,
  type SqlToken,
  unquoteName,
} from '@quorumlite/wire'
import { MODEL_TABLE_PREFIX, type TimestampFormat } from './values.ts'

/** An argument that a column of one of these kinds needs as text. */
export interface ExactArgument {
  readonly index: number
  readonly text: string
  readonly kinds: readonly string[]
}

const DAY_MS = 86_400_000
/** A view can pass on the columns of any table. */
const DEFINITIONS_SQL = `SELECT sql FROM main.sqlite_schema WHERE type = 'table' AND (instr(?1, lower(name))
  OR EXISTS (SELECT 1 FROM main.sqlite_schema WHERE type = 'view' AND instr(?1, lower(name))))`

export function findExactArguments(
  { args, argTypes }: SqlQuery,
  format: TimestampFormat,
): ExactArgument[] {
  const found: ExactArgument[] = []
  for (const [index, value] of args.entries()) {
    const scalarType = argTypes[index]?.scalarType
    if (scalarType === 'decimal' && typeof value === 'string' && !fitsReal(value))
      found.push({ index, text: value, kinds: ['decimal', 'money'] })
    const isTime = isDate(value) || (scalarType === 'datetime' && typeof value === 'string')
    if (!isTime || format !== 'unixepoch-ms') continue
    const date = new Date(value)
    if (+date >= 0 && +date < DAY_MS)
      found.push({ index, text: date.toISOString(), kinds: ['time'] })
  }
  return found
}

/**
 * Returns the arguments that are meant for a column of their kind. In a raw query, that is any such
 * column that it names.
 */
export async function keepTyped(
  sql: string,
  exact: readonly ExactArgument[],
  query: (sql: string, params: string[]) => Promise<readonly [sql: string][]>,
): Promise<ExactArgument[]> {
  const tokens = firstTokens(sql, Infinity)
  const names = new Set(tokens.map(nameOf))
  const definitions = await query(DEFINITIONS_SQL, [[...names].join('\n')])
  const columns = definitions.flatMap(([definition]) => [...readColumnTypes(definition)])
  const targets = sql.includes(MODEL_TABLE_PREFIX) ? columnsOfParameters(tokens) : undefined
  return exact.filter(({ index, kinds }) =>
    columns.some(
      ([name, { kind }]) =>
        kinds.includes(kind) &&
        (targets
          ? targets[index] === foldName(name)
          : names.has(foldName(name)) || names.has('values')),
    ),
  )
}

/**
 * Returns the column of each `?` in a statement that Prisma has generated: the last one named before
 * it or, after a list of columns, the one at the same position as it has in its row of values.
 */
function columnsOfParameters(tokens: readonly SqlToken[]): (string | undefined)[] {
  const targets: (string | undefined)[] = []
  let list: string[] = []
  let [position, continuesList] = [0, false]
  for (const [i, token] of tokens.entries()) {
    const { text } = token
    if (text === '(') position = 0
    else if (text === ',') {
      position++
      continuesList = tokens[i - 1]!.text.startsWith('`')
      continue
    } else if (text === '?') targets.push(list.length === 1 ? list[0] : list[position])
    else if (text === '.' || tokens[i + 1]?.text === '.') continue
    else if (text.startsWith('`')) list = [...(continuesList ? list : []), nameOf(token)]
    continuesList = false
  }
  return targets
}

/** Whether the nearest REAL prints as the same number. */
function fitsReal(text: string): boolean {
  const digits = /[1-9]([\d.]*[1-9])?/.exec(text.split(/e/i)[0]!)?.[0].replace('.', '')
  const size = Math.abs(Number(text))
  if (digits === undefined) return size === 0
  return digits.length <= REAL_DIGITS && size > 1e-300 && size < 1e300
}

function nameOf({ text }: SqlToken): string {
  return foldName(unquoteName(text))
}
