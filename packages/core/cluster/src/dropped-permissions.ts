// Finds the grants and revocations whose objects a restore or a load has not kept.

import type { Client, OperationOptions } from '@quorumlite/client'
import { accessRequestsOf } from '@quorumlite/client/internal'
import {
  bitsOf,
  QuorumliteError,
  type RevocableObject,
  revocableObjects,
  type Revocation,
} from '@quorumlite/wire'
import { inDatabase, readGrantCatalog } from './grant-catalog.ts'

/** A grant or revocation that has ended. The names are those from before the restore. */
export interface DroppedPermission {
  readonly principal: string
  readonly kind: 'grant' | 'revocation'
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
  const readObjects = async (): Promise<ObjectsById> => {
    const { entries } = await readGrantCatalog(client, database, options)
    return Map.groupBy(entries.flatMap(revocableObjects), ({ id }) => id)
  }
  // A database that is corrupt or does not exist can still be replaced.
  const list = await accessRequestsOf(client).listAccess(options).catch(unlessRefused)
  const holders = list?.principals.filter((it) =>
    [it.tableGrants, it.revocations].some((rules) => inDatabase(rules, database).length > 0),
  )
  if (!holders?.length) return [await replace(), holders && []]
  const before = await readObjects().catch(unlessRefused)
  const result = await replace()
  const after = await readObjects().catch(unlessRefused)
  if (!before || !after) return [result, undefined]
  const dropped = holders.flatMap(({ name: principal, tableGrants, revocations }) => {
    const lost = (kind: DroppedPermission['kind'], rules: readonly Revocation[] | undefined) =>
      inDatabase(rules, database)
        .flatMap((rule) => lostBy(rule, kind, before, after))
        .map((it) => ({ principal, kind, ...it }))
    return [...lost('grant', tableGrants), ...lost('revocation', revocations)]
  })
  return [result, [...new Map(dropped.map((it) => [JSON.stringify(it), it])).values()]]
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
