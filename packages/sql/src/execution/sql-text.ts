// Facts about SQL text that SQLite does not report.

/** The first word of a statement after comments and semicolons, in lower case; empty if there is none. */
export function firstWord(sql: string): string {
  WORD.lastIndex = skipBlanks(sql)
  return WORD.exec(sql)?.[0].toLowerCase() ?? ''
}

const WORD = /[a-z]+/iy

function skipBlanks(sql: string): number {
  for (let at = 0; ;) {
    if (/[\s;]/.test(sql.charAt(at))) at++
    else if (sql.startsWith('--', at)) at = endOf(sql, '\n', at)
    else if (sql.startsWith('/*', at)) at = endOf(sql, '*/', at)
    else return at
  }
}

function endOf(sql: string, terminator: string, from: number): number {
  const at = sql.indexOf(terminator, from + 2)
  return at < 0 ? sql.length : at + terminator.length
}

/** True for statements that read a whole table or database, and cannot be split. */
export function isMaintenance(sql: string): boolean {
  const word = firstWord(sql)
  return (
    MAINTENANCE_WORDS.has(word) ||
    (word === 'create' && CREATE_INDEX.test(sql.slice(skipBlanks(sql))))
  )
}

export function isVacuum(sql: string): boolean {
  return firstWord(sql) === 'vacuum'
}

const MAINTENANCE_WORDS: ReadonlySet<string> = new Set(['vacuum', 'reindex', 'analyze'])
const CREATE_INDEX = /^create\s+(unique\s+)?index\b/i
