import { tokenize } from '../browser/tokenizer.ts'

const LENGTH_MAX = 2_000

/**
 * SQL for logs and traces: in one line of limited length, without comments, and with `?` for each
 * text, blob and number.
 */
export function redactSql(sql: string): string {
  let redacted = ''
  let wasBlank = false
  for (const { kind, text } of tokenize(sql.slice(0, LENGTH_MAX))) {
    if (kind !== 'blank') redacted += (wasBlank ? ' ' : '') + (kind === 'literal' ? '?' : text)
    wasBlank = kind === 'blank' && redacted !== ''
  }
  // The cut may have split a surrogate pair, whose first half is removed.
  return sql.length > LENGTH_MAX ? `${redacted.replace(/[\ud800-\udbff]$/, '')}…` : redacted
}
