// The file is written by a recent SQLite, and must be readable by SQLite 3.40, which Debian 12 has.
// One definition that a reader cannot parse makes the whole file unreadable for it.

import { firstTokens, foldName, unquoteName } from '@quorumlite/wire'

export const OLDEST_READER = 'SQLite 3.40'

/** Later versions accept more modifiers and formats, for which these return NULL. */
const DATE_FUNCTIONS = 'date datetime julianday strftime time unixepoch'.split(' ')

/** The scalar functions of that release, from `PRAGMA function_list`. */
const FUNCTIONS = new Set([
  ...DATE_FUNCTIONS,
  ...`abs acos acosh asin asinh atan atan2 atanh ceil ceiling changes char coalesce cos cosh degrees
    exp floor format glob hex ifnull iif instr json json_array json_array_length json_extract
    json_insert json_object json_patch json_quote json_remove json_replace json_set json_type
    json_valid last_insert_rowid length like likelihood likely ln log log10 log2 lower ltrim max min
    mod nullif pi pow power printf quote radians random randomblob replace round rtrim sign sin sinh
    sqlite_source_id sqlite_version sqrt substr substring tan tanh total_changes trim trunc typeof
    unicode unlikely upper zeroblob`.split(/\s+/),
])

/** The functions for which later versions accept other numbers of arguments. */
const ARGUMENT_COUNTS = new Map([
  ['iif', 3],
  ['json_valid', 1],
])

export interface ReaderProblem {
  /**
   * What the reader does with the call: it cannot parse the schema, cannot evaluate the expression,
   * or may compute another value.
   */
  readonly kind: 'malformed' | 'missing' | 'different'
  readonly name: string
}

/**
 * Returns the worst problem that the oldest reader has with the function calls in an SQL text.
 *
 * @param functions the names of the writer's functions, which tell calls from keywords
 */
export function findReaderProblem(
  sql: string,
  functions: ReadonlySet<string>,
): ReaderProblem | undefined {
  const problems: ReaderProblem[] = []
  const open: { name: string; count: number }[] = []
  let previous = ''
  for (const { text } of firstTokens(sql, Infinity)) {
    if (text === '(') open.push({ name: foldName(unquoteName(previous)), count: 1 })
    if (text === ',' && open.length > 0) open.at(-1)!.count++
    previous = text
    const call = text === ')' ? open.pop() : undefined
    if (!call || !functions.has(call.name)) continue
    const { name, count } = call
    if ((ARGUMENT_COUNTS.get(name) ?? count) !== count) return { kind: 'malformed', name }
    if (!FUNCTIONS.has(name)) problems.unshift({ kind: 'missing', name })
    else if (DATE_FUNCTIONS.includes(name)) problems.push({ kind: 'different', name })
  }
  return problems[0]
}
