const LENGTH_MAX = 2_000

/** The tokens of SQLite that matter here. One without its end extends to the end of the text. */
const TOKEN = new RegExp(
  [
    /(?<blank>(?:[ \t\n\f\r]|--[^\n]*|\/\*[^]*?(?:\*\/|$))+)/,
    /(?<literal>x?'(?:[^']|'')*'?|\.?\d(?:e[+-]\d|[\w.])*)/,
    // Names and parameters, which may contain digits and quotes.
    /"[^"]*"?|`[^`]*`?|\[[^\]]*\]?|[?:@]?[\w$\u0080-\uffff]+/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gi',
)

/** SQL for logs and traces: in one line of limited length, without comments, and with `?` for each text, blob and number. */
export function redactSql(sql: string): string {
  const redacted = sql
    .slice(0, LENGTH_MAX)
    .replace(TOKEN, (token, blank, literal) => (blank ? ' ' : literal ? '?' : token))
    .trim()
  // A character may have been cut in half.
  return sql.length > LENGTH_MAX ? `${redacted.replace(/[\ud800-\udbff]$/, '')}…` : redacted
}
