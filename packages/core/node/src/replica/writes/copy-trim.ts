// A copy of a database inherits the settings of its change feed, but not the entries. They have deleted
// rows of the original, and would outlast their removal from the copy.

import { stateOf, type TrimChangesRequest } from '@quorumlite/wire'
import { FEED_PAGES_MIN } from '../feed-expiry/feed-expiry.ts'
import type { Database, DatabaseCatalog } from '../state-machine/database-catalog.ts'
import type { WriteOperation } from './write-operation-types.ts'

/**
 * If the operation may make a copy visible to clients, returns a function to call with the index of its
 * entry. That returns the request that empties the copy's feed, unless the copy has changed since.
 */
export function planCopyTrim(
  operation: WriteOperation,
  databases: DatabaseCatalog,
): ((index: number) => TrimChangesRequest | undefined) | undefined {
  const trimIf =
    (database: string, isNew: (copy: Database, index: number) => boolean) => (index: number) => {
      const copy = databases.find(database)
      if (!copy || copy.pageCount < FEED_PAGES_MIN || !isNew(copy, index)) return undefined
      return { database, history: 0, number: 0, tag: 0, keepsRow: false }
    }
  if (operation.kind === 'copyDatabase')
    return trimIf(operation.name, (it, index) => it.createdIndex === index && it.sequence === 0)
  if (operation.kind !== 'changeFleet' || operation.change.kind !== 'changePlacement')
    return undefined
  const { name, revision, placement } = operation.change.value
  const created = databases.findCopy(name, revision)
  if (placement?.state !== 'active' || !created || stateOf(created) !== 'created') return undefined
  const { sequence } = created
  return trimIf(name, (it) => it === created && it.sequence === sequence)
}
