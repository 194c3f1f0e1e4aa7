// Divides a statement that SQLite has compiled along its parentheses.

import { type SqlToken, tokenize } from './tokenizer.ts'

/** A CREATE statement around its first list: that of the columns, or of a module's arguments. */
export interface SplitDefinition {
  readonly head: readonly SqlToken[]
  readonly items: readonly (readonly SqlToken[])[]
  readonly tail: readonly SqlToken[]
}

/**
 * The tokens from `from` on, without blanks. Everything within a pair of parentheses is one token. A
 * closing parenthesis without a partner ends them.
 */
export function* groupedTokens(sql: string, from: number = 0): Generator<SqlToken> {
  let depth = 0
  let opening = 0
  for (const token of tokenize(sql.slice(from))) {
    const start = from + token.start
    if (token.text === '(' && depth++ === 0) opening = start
    else if (token.text === ')' && --depth <= 0) {
      if (depth < 0) return
      yield { kind: 'other', text: sql.slice(opening, start + 1), start: opening }
    } else if (depth === 0 && token.kind !== 'blank') yield { ...token, start }
  }
}

export function splitDefinition(sql: string): SplitDefinition {
  const tokens = [...groupedTokens(sql)]
  const at = tokens.findIndex(({ text }) => text.startsWith('('))
  if (at < 0) return { head: tokens, items: [], tail: [] }
  const items: SqlToken[][] = [[]]
  for (const token of groupedTokens(sql, tokens[at]!.start + 1)) {
    if (token.text === ',') items.push([])
    else items.at(-1)!.push(token)
  }
  return { head: tokens.slice(0, at), items, tail: tokens.slice(at + 1) }
}
