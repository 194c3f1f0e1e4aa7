import type { Database } from '../api/database.ts'

/**
 * Finds the tables with deferred foreign keys, and what can make an INSERT change other rows: a
 * trigger, or a constraint that replaces rows.
 */
const FIND_OBJECTS = `SELECT lower(name), type = 'table' AND sql LIKE '%initially%deferred%' AS defers,
    type = 'trigger' OR sql LIKE '%conflict%replace%' AS spreads
  FROM sqlite_schema WHERE defers OR spreads`
const PLAIN_INSERT = /^\s*insert\s+(or\s+ignore\s+)?into\b/

/** Whether one of these writes may violate a deferred foreign key. True if that is unknown. */
export async function mayDeferViolation(
  database: Database,
  texts: readonly string[],
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const options = { values: true, integers: 'number', ...(signal && { signal }) } as const
  const objects = await database
    .query<[string, number, number]>(FIND_OBJECTS, [], options)
    .catch(() => undefined)
  if (!objects) return true
  const children = objects.filter(([, defers]) => defers).map(([name]) => name)
  if (children.length === 0) return false
  // Other names may be written differently in a statement.
  if (objects.some(([name, , spreads]) => spreads || /\W/.test(name))) return true
  const involved = new RegExp(`\\b(update|${children.join('|')})\\b`)
  return texts.some((text) => {
    const lower = text.toLowerCase()
    return !PLAIN_INSERT.test(lower) || involved.test(lower)
  })
}
