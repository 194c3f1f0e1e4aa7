import type { Gateway } from '../api/gateway.ts'
import type { Principal, Revocation } from '../api/types.ts'
import { ALL_DATABASES } from '../session.ts'
import { Badge, ListTable } from '../ui/controls.tsx'
import { Dialog, showDialog } from '../ui/dialogs.tsx'
import { Loaded, Notice } from '../ui/states.tsx'
import { useResource } from '../ui/use-resource.ts'

export interface Change {
  readonly gateway: Gateway
  readonly reload: () => void
  /** The principal that the user is signed in as. */
  readonly self: string
}

/** Reports a grant or a revocation together with all that the principal may now do. */
export function showResult({ gateway, reload }: Change, name: string, done: string): void {
  reload()
  showDialog(<ResultDialog gateway={gateway} name={name} done={done} />)
}

function ResultDialog({ gateway, name, done }: { gateway: Gateway; name: string; done: string }) {
  const principal = useResource((signal) => gateway.principal(name, signal), [])
  return (
    <Dialog title={`Effective access of ${name}`} wide>
      <p role="status">{done}</p>
      <Loaded from={principal}>{(data) => <EffectiveAccess of={data} />}</Loaded>
    </Dialog>
  )
}

function EffectiveAccess({ of: principal }: { of: Principal }) {
  const { name, grants, tableGrants = [], revocations = [] } = principal
  if (grants.length + tableGrants.length + revocations.length === 0)
    return <p>{name} has no access.</p>
  const row = (role: string, scope: string, covered: string, isRevoked = false) => (
    <tr>
      <th scope="row">
        <Badge tone={isRevoked ? 'danger' : 'good'}>{role}</Badge>
      </th>
      <td class="wrapping">{scope}</td>
      <td class="wrapping">{covered}</td>
    </tr>
  )
  return (
    <ListTable label="Effective access" headings={['Role', 'On', 'Covers']}>
      {grants.map(({ role, database }) => {
        const except = revocations.some((it) => it.database === database)
        const covered = `all present and future tables${except ? ', except what is revoked' : ''}`
        return row(role, scopeOf(database), covered)
      })}
      {tableGrants.map(({ role, database, table, columns, wholeTable, futureColumns }) => {
        const covered = [
          columns.join(', '),
          futureColumns && 'future columns',
          role === 'write' && wholeTable && 'deleting rows',
        ]
        return row(role, `${database}.${table}`, covered.filter(Boolean).join('; '))
      })}
      {revocations.map((it) => {
        const covered = it.columns?.join(', ') ?? 'the whole table'
        const why = it.inherited ? ' (may contain revoked data)' : ''
        return row(labelOf(it), `${it.database}.${it.table}`, covered + why, true)
      })}
    </ListTable>
  )
}

export function labelOf({ role }: Revocation): string {
  return role === 'write' ? 'write revoked' : 'revoked'
}

export function OwnAccessNotice() {
  return (
    <Notice tone="warning">You are signed in as this principal, and may lock yourself out.</Notice>
  )
}

export function scopeOf(database: string): string {
  return database === ALL_DATABASES ? 'all databases' : database
}
