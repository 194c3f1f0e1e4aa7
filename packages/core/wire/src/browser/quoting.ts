// Names and texts in SQL: https://sqlite.org/lang_keywords.html.

/** Writes the name of a table, column or other object so that it may contain any character. */
export function quoteName(name: string): string {
  return `"${name.replaceAll('"', '""')}"`
}

/** Writes a text as a literal. */
export function quoteText(text: string): string {
  return `'${text.replaceAll("'", "''")}'`
}

/** Returns the name that a token stands for. SQLite accepts four kinds of quotes, or none. */
export function unquoteName(token: string): string {
  const [quote = ''] = token
  if (quote === '[') return token.slice(1, -1)
  return /["'`]/.test(quote) ? token.slice(1, -1).replaceAll(quote + quote, quote) : token
}

/**
 * Normalizes a name for comparison. SQLite ignores the case of ASCII letters in names, but not of
 * other letters.
 */
export function foldName(name: string): string {
  return name.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase())
}
