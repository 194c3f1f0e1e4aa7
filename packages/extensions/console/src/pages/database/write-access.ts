import { readJson } from '../../api/gateway.ts'
import type { OwnGrants } from '../../api/types.ts'
import { GRANTS_EVERY_MS, hasAccess, hasRole, useSession } from '../../session.ts'
import type { Column, Table } from '../../sql/schema.ts'
import { useResource } from '../../ui/use-resource.ts'

/** Which edits the grid offers. The nodes check each of them again. */
export interface WriteAccess {
  readonly mayInsert: boolean
  readonly mayDelete: boolean
  readonly maySet: (column: Column) => boolean
  /** Why a user with write access to the database cannot make all edits. */
  readonly note?: string | undefined
}

const NONE: WriteAccess = { mayInsert: false, mayDelete: false, maySet: () => false }
const ALL: WriteAccess = { mayInsert: true, mayDelete: true, maySet: (it) => !it.isGenerated }

export function useWriteAccess(database: string, table: Table): WriteAccess {
  const { gateway, me } = useSession()
  const writesAll = hasRole(me, 'write-data', database)
  const writesSome = writesAll || hasAccess(me, 'write', database)
  const grants = useResource(
    async (signal) => {
      if (writesAll || !writesSome) return undefined
      const path = ['api', 'databases', database, 'grants']
      return readJson<OwnGrants>(await gateway.fetch('GET', path, { signal }))
    },
    [writesAll, writesSome],
    GRANTS_EVERY_MS,
  )
  const readOnly = (reason: string): WriteAccess => ({ ...NONE, note: `Read-only: ${reason}` })
  if (!writesSome) return NONE
  if (table.kind === 'view') return readOnly('use the query editor to write through a view')
  if (grants.error && !grants.data)
    return readOnly(`your grants could not be loaded. ${grants.error.message}`)
  if (!writesAll && !grants.data) return NONE
  const granted = grants.data ? grantedOn(table, grants.data) : ALL
  const writable = table.columns.filter(granted.maySet).map(({ name }) => name)
  if (writable.length === 0) return readOnly('you have no write role on this table')
  if (table.isKeyHidden) return readOnly('editing needs the read role on the primary key')
  if (table.key.length === 0) return readOnly('its columns hide the rowid, which identifies a row')
  const isPartial = writable.length < table.columns.filter(ALL.maySet).length
  return { ...granted, note: isPartial ? `You can edit only ${writable.join(', ')}` : undefined }
}

/** A revocation limits the role on the database. A table grant lists the columns that remain. */
function grantedOn({ name }: Table, { role, tableGrants, revocations }: OwnGrants): WriteAccess {
  const grant = tableGrants.find((it) => it.table === name && it.role === 'write')
  const revoked = revocations.filter(({ table }) => table === name)
  const writesByRole = role !== null && role !== 'read'
  const isGranted = (column: string): boolean =>
    grant?.columns.includes(column) ||
    (writesByRole && !revoked.some(({ columns }) => columns?.includes(column) ?? true))
  return {
    mayInsert: true,
    mayDelete: grant?.wholeTable || (writesByRole && revoked.length === 0),
    maySet: (column) => ALL.maySet(column) && isGranted(column.name),
  }
}
