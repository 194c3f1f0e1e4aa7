// Reads the expressions of generated columns, whose data is that of other columns.

import type { Connection } from '@quorumlite/sqlite'
import { firstTokens, foldName, splitDefinition, unquoteName } from '@quorumlite/wire'
import type { StoredTable } from './read-columns.ts'

/** The tokens of each generated column's expression. Names are in lower case, and without quotes. */
export type Expressions = ReadonlyMap<string, readonly string[]>

const GENERATED = 'SELECT lower(name), cid FROM temp.pragma_table_xinfo(?, ?) WHERE hidden > 1'

export function readGenerated(connection: Connection, { schema, table }: StoredTable): Expressions {
  const columns = connection.cached(GENERATED).all([table, schema])
  if (columns.length === 0) return new Map()
  const stored = `SELECT sql FROM ${schema}.sqlite_schema WHERE type = 'table' AND name = ? COLLATE NOCASE`
  const { items } = splitDefinition(String(connection.cached(stored).all([table])[0]?.[0]))
  return new Map(
    columns.map(([name, position]) => {
      const tokens = items[Number(position)] ?? []
      const expression = tokens[tokens.findIndex(({ text }) => foldName(text) === 'as') + 1]
      const words = firstTokens(expression?.text ?? '', Infinity).map(({ kind, text }) =>
        kind === 'literal' ? text : foldName(unquoteName(text)),
      )
      return [String(name), words]
    }),
  )
}

/** The names in the expression of a column, and in those of the generated columns that it uses. */
export function namesBehind(generated: Expressions, column: string): string[] {
  const names = new Set(generated.get(column))
  for (const name of names) for (const word of generated.get(name) ?? []) names.add(word)
  return [...names]
}
