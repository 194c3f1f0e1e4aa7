// Names and strings in SQL, which SQLite and DuckDB write alike.

export function quoteName(name: string): string {
  return `"${name.replaceAll('"', '""')}"`
}

export function quoteText(text: string): string {
  return `'${text.replaceAll("'", "''")}'`
}

/**
 * Returns the form of a name in which it can be compared. SQL ignores the case of ASCII letters
 * only.
 */
export function foldName(name: string): string {
  return name.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase())
}
