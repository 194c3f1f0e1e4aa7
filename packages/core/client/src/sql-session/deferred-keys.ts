import { DEFERRING_OBJECTS_SQL } from '@quorumlite/wire'
import type { Database } from '../api/database.ts'

const PLAIN_INSERT = /^\s*insert\s+(or\s+ignore\s+)?into\b/

/** Whether one of these writes may violate a deferred foreign key. True if that is unknown. */
export async function mayDeferViolation(
  database: Database,
  texts: readonly string[],
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const options = { values: true, integers: 'number', ...(signal && { signal }) } as const
  const objects = await database
    .query<[string, number, number]>(DEFERRING_OBJECTS_SQL, [], options)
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
