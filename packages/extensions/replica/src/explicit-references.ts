import { foldName, quoteName, tokenize, unquoteName } from '@quorumlite/wire'

/**
 * Turns each `REFERENCES parent` of a single column into the equivalent `REFERENCES parent("key")`.
 * For the short form, `PRAGMA foreign_key_list` reports no parent column, and Datasette then fails
 * to show the table.
 *
 * @param keyOf returns the primary key of a table, which is empty if the table is unknown
 */
export function withExplicitReferences(
  sql: string,
  keyOf: (table: string) => readonly string[],
): string {
  const tokens = [...tokenize(sql)].filter(({ kind }) => kind !== 'blank')
  const words = tokens.map(({ text }) => foldName(text))
  let [result, copied] = ['', 0]
  for (const [i, word] of words.entries()) {
    if (word !== 'references' || words[i + 2] === '(') continue
    const list = words[i - 1] === ')' ? words.lastIndexOf('(', i) : -1
    if (words[list - 2] === 'foreign' && list !== i - 3) continue
    const { text, start } = tokens[i + 1]!
    const key = keyOf(unquoteName(text))
    if (key.length !== 1) continue
    result += `${sql.slice(copied, start)}${text}(${quoteName(key[0]!)})`
    copied = start + text.length
  }
  return result + sql.slice(copied)
}
