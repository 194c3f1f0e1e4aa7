import { FEED_PAGE_SQL, KEYED_TAGS_MIN } from '../sql/feed-queries.ts'
import { decodeParameters } from './value-codec.ts'

/** Whether a statement reads the change feed after a cursor that only a node can check. */
export function hasKeyedCursor(statement: {
  readonly sql: string
  readonly parameters: { readonly cells: Uint8Array }
}): boolean {
  if (statement.sql !== FEED_PAGE_SQL) return false
  return Number(decodeParameters(statement.parameters.cells)[1]) >= KEYED_TAGS_MIN
}
