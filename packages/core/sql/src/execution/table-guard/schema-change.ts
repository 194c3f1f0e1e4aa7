import { firstTokens, firstWord, foldName, unquoteName } from '@quorumlite/wire'

/**
 * A statement that removes or renames a part of the schema. `alterColumns` is DROP COLUMN or RENAME
 * COLUMN. `schema` is in lower case, and undefined if the name is not qualified.
 */
export type SchemaChange = { readonly schema: string | undefined; readonly name: string } & (
  | { readonly kind: 'dropTrigger' }
  | { readonly kind: 'dropTable' | 'alterColumns' }
  | { readonly kind: 'renameTable'; readonly to: string }
)

/** The length of the longest form: ALTER TABLE main . a RENAME TO b */
const TOKENS_MAX = 8

/** Parses a statement that SQLite has compiled. Returns undefined for all other statements. */
export function parseSchemaChange(sql: string): SchemaChange | undefined {
  const verb = firstWord(sql)
  if (verb !== 'drop' && verb !== 'alter') return undefined
  const texts = firstTokens(sql, TOKENS_MAX).map(({ text }) => text)
  const wordAt = (index: number): string => foldName(texts[index] ?? '')
  const object = wordAt(1)
  if (object !== 'table' && object !== 'trigger') return undefined
  let at = wordAt(2) === 'if' && wordAt(3) === 'exists' ? 4 : 2
  const schema = texts[at + 1] === '.' ? unquoteName(wordAt(at)) : undefined
  if (schema !== undefined) at += 2
  const name = unquoteName(texts[at] ?? '')
  if (verb === 'drop')
    return { kind: object === 'table' ? 'dropTable' : 'dropTrigger', schema, name }
  const action = wordAt(at + 1)
  if (action === 'rename' && wordAt(at + 2) === 'to')
    return { kind: 'renameTable', schema, name, to: unquoteName(texts[at + 3] ?? '') }
  return action === 'rename' || action === 'drop'
    ? { kind: 'alterColumns', schema, name }
    : undefined
}
