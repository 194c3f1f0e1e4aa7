import type { ParsedSql } from '@quorumlite/client/internal'
import { allowingQuotedStrings, tokenize } from '@quorumlite/wire'
import type { Steps } from '../exchange/exchange.ts'

const TOKENS_PER_STEP = 2048
/** After these words, a name in double quotes may be a misspelled column. */
const READS_COLUMNS: ReadonlySet<string> = new Set(['select', 'on', 'returning'])

/** A quick test that spares most statements the tokenizer. */
export function mayHaveQuotedValues({ sql, kind }: ParsedSql): boolean {
  const last = kind === 'write' ? sql.lastIndexOf('"') : -1
  return last >= 0 && /values/i.test(sql.slice(0, last))
}

/** Accepts strings in double quotes in `INSERT … VALUES`, as rqlite's documentation writes them. */
export function* allowQuotedValues(parsed: ParsedSql): Steps<ParsedSql> {
  let part: 'start' | 'target' | 'values' | 'rest' = 'start'
  let hasQuotedValue = false
  let count = 0
  for (const { kind, text } of tokenize(parsed.sql)) {
    if (++count % TOKENS_PER_STEP === 0) yield
    if (kind === 'blank') continue
    const word = kind === 'word' ? text.toLowerCase() : ''
    if (part === 'start') {
      if (word !== 'insert' && word !== 'replace') return parsed
      part = 'target'
    } else if (READS_COLUMNS.has(word)) part = 'rest'
    else if (part === 'target' && word === 'values') part = 'values'
    else if (text[0] === '"' && part === 'rest') return parsed
    else if (text[0] === '"') hasQuotedValue ||= part === 'values'
  }
  return hasQuotedValue ? { ...parsed, sql: allowingQuotedStrings(parsed.sql) } : parsed
}
