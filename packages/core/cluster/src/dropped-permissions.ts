// Finds the grants and revocations whose objects a restore or a load has not kept.

import type { Client, OperationOptions } from '@quorumlite/client'
import { accessRequestsOf } from '@quorumlite/client/internal'
import { type CatalogEntry, inheritedId, QuorumliteError, type Revocation } from '@quorumlite/wire'
import { inDatabase, listedColumns, namesTable, readGrantCatalog } from './grant-catalog.ts'

/** A grant or revocation that has ended. The names are those from before the restore. */
export interface DroppedPermission {
  readonly principal: string
  readonly kind: 'grant' | 'revocation'
  readonly role: 'read' | 'write'
  readonly table: string
  /** Omitted if it concerns the whole table. */
  readonly columns?: readonly string[]
}

type Entries = ReadonlyMap<string, readonly CatalogEntry[]>

/**
 * Calls `replace`, which replaces the content of a database, and returns its result with the
 * permissions that this has ended. Those are undefined if the caller may not list permissions, or if
 * they could not be read.
 */
export async function withDroppedPermissions<T>(
  client: Client,
  database: string,
  options: OperationOptions,
  replace: () => Promise<T>,
): Promise<[T, DroppedPermission[] | undefined]> {
  const readEntries = async (): Promise<Entries> =>
    Map.groupBy((await readGrantCatalog(client, database, options)).entries, ({ id }) => id)
  // A database that is corrupt or does not exist can still be replaced.
  const list = await accessRequestsOf(client).listAccess(options).catch(unlessRefused)
  const holders = list?.principals.filter((it) =>
    [it.tableGrants, it.revocations].some((rules) => inDatabase(rules, database).length > 0),
  )
  if (!holders?.length) return [await replace(), holders && []]
  const before = await readEntries().catch(unlessRefused)
  const result = await replace()
  const after = await readEntries().catch(unlessRefused)
  if (!before || !after) return [result, undefined]
  const dropped = holders.flatMap(({ name: principal, tableGrants, revocations }) => {
    const grants = inDatabase(tableGrants, database).flatMap((it) =>
      lostBy(it, before.get(it.id) ?? [], after.get(it.id) ?? []),
    )
    const revoked = inDatabase(revocations, database).flatMap((it) => {
      const holdersIn = (entries: Entries): CatalogEntry[] =>
        [it.id, inheritedId(it.id)].flatMap((id) => entries.get(id) ?? [])
      return lostBy(it, holdersIn(before), holdersIn(after))
    })
    return [
      ...grants.map((it) => ({ principal, kind: 'grant', ...it }) as const),
      ...revoked.map((it) => ({ principal, kind: 'revocation', ...it }) as const),
    ]
  })
  return [result, [...new Map(dropped.map((it) => [JSON.stringify(it), it])).values()]]
}

function lostBy(
  rule: Revocation,
  before: readonly CatalogEntry[],
  after: readonly CatalogEntry[],
): Pick<DroppedPermission, 'role' | 'table' | 'columns'>[] {
  const { role } = rule
  return before.flatMap((entry) => {
    const { table } = entry
    if (after.length === 0 && namesTable(rule)) return { role, table }
    const isKept = (i: number): boolean => after.some((it) => it.columns[i] !== undefined)
    const lost = entry.columns.map((name, i) => (isKept(i) ? undefined : name))
    const columns = listedColumns(rule, { ...entry, columns: lost })
    return columns.length > 0 ? { role, table, columns } : []
  })
}

function unlessRefused(error: unknown): undefined {
  if (error instanceof QuorumliteError) return undefined
  throw error
}
