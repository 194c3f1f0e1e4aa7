// What `load`, the shell, `migrate` and the gateway say about a statement of a script that failed.

/** SQLite quotes the whole token of a syntax error, which can be the rest of the script. */
const MESSAGE_CHARS_MAX = 300

export function shortenMessage(message: string): string {
  const [start, end] = [message.slice(0, MESSAGE_CHARS_MAX - 60), message.slice(-59)]
  return message.length > MESSAGE_CHARS_MAX ? `${start}…${end}` : message
}

/** Whether the error is caused by https://sqlite.org/quirks.html#dblquote */
export function isDoubleQuotedString(message: string): boolean {
  return message.includes('should this be a string literal in single-quotes')
}

/** Returns the remedy if the message is about the syntax of libSQL's RANDOM ROWID. */
export function libsqlHint(message: string): string | undefined {
  if (!/unknown table option: random\b|near "rowid": syntax error/i.test(message)) return undefined
  return "SQLite does not have libSQL's RANDOM ROWID. Dump the database as SQL with libSQL, remove RANDOM ROWID from its CREATE TABLE statements, and load that script."
}

/** Returns the remedy if `quorumlite load` can run a script that has failed with this message. */
export function hintToLoad(message: string): string | undefined {
  if (isDoubleQuotedString(message))
    return "Write strings in single quotes, or run the script with 'quorumlite load', which accepts double quotes."
  if (!/^no such table: main\.|^FOREIGN KEY constraint failed/.test(message)) return undefined
  return "If this script is a dump, such as an export of Cloudflare D1, run it with 'quorumlite load', which does not enforce foreign keys."
}
