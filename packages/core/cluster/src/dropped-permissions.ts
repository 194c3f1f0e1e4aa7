// Finds the grants and revocations whose objects a restore or a load has not kept.

import type { Client, OperationOptions } from '@quorumlite/client'
import { accessRequestsOf } from '@quorumlite/client/internal'
import {
  bitsOf,
  type CatalogEntry,
  type PrincipalState,
  QuorumliteError,
  type RevocableObject,
  revocableObjects,
  type Revocation,
  UNKNOWN_COLUMNS_ID,
  UNKNOWN_TABLE_ID,
} from '@quorumlite/wire'
import { describePrincipals } from './effective-access.ts'
import { inDatabase, readGrantCatalog } from './grant-catalog.ts'

/** A permission that a restore or a load has ended. */
export interface DroppedPermission {
  readonly principal: string
  /**
   * A `grant` or `revocation` has ended, and has the names from before the restore. With `access`, the
   * principal lacks the role on a table or columns of the new content, which may have revoked data.
   */
  readonly kind: 'grant' | 'revocation' | 'access'
  readonly role: 'read' | 'write'
  readonly table: string
  /** Omitted if it concerns the whole table. */
  readonly columns?: readonly string[]
}

type ObjectsById = ReadonlyMap<string, readonly RevocableObject[]>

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
  const readEntries = async (): Promise<readonly CatalogEntry[]> =>
    (await readGrantCatalog(client, database, options)).entries
  // A database that is corrupt or does not exist can still be replaced.
  const list = await accessRequestsOf(client).listAccess(options).catch(unlessRefused)
  const holders = list?.principals.filter((it) =>
    [it.tableGrants, it.revocations].some((rules) => inDatabase(rules, database).length > 0),
  )
  if (!holders?.length) return [await replace(), holders && []]
  const before = await readEntries().then(objectsById, unlessRefused)
  const result = await replace()
  const entries = await readEntries().catch(unlessRefused)
  if (!before || !entries) return [result, undefined]
  const withheld = await findWithheld(client, database, holders, entries, options).catch(
    unlessRefused,
  )
  if (!withheld) return [result, undefined]
  const after = objectsById(entries)
  const dropped = holders.flatMap(({ name: principal, tableGrants, revocations }) => {
    const lost = (kind: DroppedPermission['kind'], rules: readonly Revocation[] | undefined) =>
      inDatabase(rules, database)
        .flatMap((rule) => lostBy(rule, kind, before, after))
        .map((it) => ({ principal, kind, ...it }))
    return [...lost('grant', tableGrants), ...lost('revocation', revocations)]
  })
  return [result, [...new Map(dropped.map((it) => [JSON.stringify(it), it])).values(), ...withheld]]
}

function objectsById(entries: readonly CatalogEntry[]): ObjectsById {
  return Map.groupBy(entries.flatMap(revocableObjects), ({ id }) => id)
}

/** Returns the revocations that the tables with unidentified content inherit. */
async function findWithheld(
  client: Client,
  database: string,
  holders: readonly PrincipalState[],
  entries: readonly CatalogEntry[],
  options: OperationOptions,
): Promise<DroppedPermission[]> {
  const unknown = entries.filter(({ id }) => id === UNKNOWN_TABLE_ID || id === UNKNOWN_COLUMNS_ID)
  const tables = new Set(unknown.map(({ table }) => table))
  if (tables.size === 0) return []
  const here = holders.map((it) => ({
    ...it,
    tableGrants: inDatabase(it.tableGrants, database),
    revocations: inDatabase(it.revocations, database),
  }))
  const principals = await describePrincipals(client, here, options)
  return principals.flatMap(({ name: principal, revocations = [] }) =>
    revocations
      .filter(({ table, inherited }) => inherited && tables.has(table))
      .map(({ role, table, columns }) => {
        return { principal, kind: 'access', role, table, ...(columns && { columns }) } as const
      }),
  )
}

/** A revocation lasts while any object inherits it. */
function lostBy(
  rule: Revocation,
  kind: DroppedPermission['kind'],
  before: ObjectsById,
  after: ObjectsById,
): Pick<DroppedPermission, 'role' | 'table' | 'columns'>[] {
  const { id, role } = rule
  const covered = (objects: ObjectsById): RevocableObject[] =>
    (objects.get(id) ?? []).filter(
      ({ bit, isHeir }) => (bitsOf(rule) & bit) !== 0n && (kind === 'revocation' || !isHeir),
    )
  const kept = new Set(covered(after).map(({ bit }) => bit))
  const lost = covered(before).filter(({ bit }) => !kept.has(bit))
  return [...Map.groupBy(lost, ({ table }) => table)].map(([table, objects]) => {
    const columns = objects.flatMap(({ column }) => column ?? [])
    return columns.length < objects.length ? { role, table } : { role, table, columns }
  })
}

function unlessRefused(error: unknown): undefined {
  if (error instanceof QuorumliteError) return undefined
  throw error
}
