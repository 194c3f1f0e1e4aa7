import { useState } from 'preact/hooks'
import type { Gateway } from '../api/gateway.ts'
import { GatewayError } from '../api/gateway-error.ts'
import type { Grant } from '../api/types.ts'
import { ALL_DATABASES, ROLES } from '../session.ts'
import { Field, NameInput } from '../ui/controls.tsx'
import { Dialog, toast } from '../ui/dialogs.tsx'
import { Notice } from '../ui/states.tsx'
import { useResource } from '../ui/use-resource.ts'
import { type TableChoice, TablePicker } from './table-picker.tsx'

export interface Change {
  readonly gateway: Gateway
  readonly reload: () => void
  /** The principal that the user is signed in as. */
  readonly self: string
}

const ROLE_TEXTS = {
  read: 'read: run queries',
  write: 'write: read, plus modify rows and schema',
  admin: 'admin: write, plus export, import and drop',
}

const TABLE_ROLE_TEXTS: Partial<typeof ROLE_TEXTS> = {
  read: 'read: run queries',
  write: 'write: read, plus modify rows',
}

/** Without a `principal`, the dialog creates one. */
export function GrantDialog(props: Change & { principal?: string; grants?: readonly Grant[] }) {
  const { gateway, reload, self, principal } = props
  const list = useResource((signal) => gateway.get('databases', signal), [])
  const [chosen, choose] = useState('')
  const [table, chooseTable] = useState<TableChoice>()
  const replaced = table ? undefined : props.grants?.find(({ database }) => database === chosen)
  const roleTexts = table ? TABLE_ROLE_TEXTS : ROLE_TEXTS
  return (
    <Dialog
      title={principal ? `Grant a role to ${principal}` : 'New principal'}
      action={replaced ? 'Replace role' : principal ? 'Grant' : 'Create'}
      onSubmit={async (field) => {
        const name = principal ?? field('name')
        // A grant creates its principal if necessary, and replaces an existing role.
        const { principals } = await gateway.get('principals')
        const existing = principals.find((each) => each.name === name)
        if (!principal && existing) throw alreadyExists(name)
        const current = table
          ? undefined
          : existing?.grants.find(({ database }) => database === field('database'))
        if (
          principal &&
          (!existing || (current?.role !== replaced?.role && current?.role !== field('role')))
        ) {
          reload()
          throw new Error(`Another client has changed ${name}. Close this dialog and try again.`)
        }
        const [database, role] = [field('database'), field('role')]
        if (table)
          await gateway.send('POST', ['principals', name, 'grant-table'], {
            database,
            role,
            ...table,
          })
        else await gateway.send('PUT', ['principals', name, 'grants', database], { role })
        const scope = table ? `${database}.${table.table}` : scopeOf(database)
        toast(`Granted ${name} the ${role} role on ${scope}`)
        reload()
      }}
    >
      {!principal && (
        <Field label="Name" help="The name of a user or service.">
          <NameInput name="name" />
        </Field>
      )}
      <Field label="Database">
        <select
          name="database"
          required
          onChange={({ currentTarget }) => {
            choose(currentTarget.value)
            chooseTable(undefined)
          }}
        >
          <option value="">Choose…</option>
          {list.data?.databases.map(({ name }) => (
            <option value={name}>{name}</option>
          ))}
          <option value={ALL_DATABASES}>All databases</option>
        </select>
      </Field>
      {chosen !== '' && chosen !== ALL_DATABASES && (
        <TablePicker
          key={chosen}
          gateway={gateway}
          database={chosen}
          choice={table}
          onChange={chooseTable}
        />
      )}
      <Field
        label="Role"
        help="The admin role on all databases also allows managing cluster members, the archive and access."
      >
        <select name="role">
          {ROLES.filter((role) => roleTexts[role]).map((role) => (
            <option key={role} value={role}>
              {roleTexts[role]}
            </option>
          ))}
        </select>
      </Field>
      {replaced && (
        <Notice tone="warning">
          This replaces the {replaced.role} role on {scopeOf(chosen)}.
        </Notice>
      )}
      {principal === self && <OwnAccessNotice />}
    </Dialog>
  )
}

function alreadyExists(name: string): GatewayError {
  const hint = 'Choose a different name, or grant the role in the list of principals.'
  return new GatewayError({ code: 'EXISTS', message: `Principal ${name} already exists.`, hint })
}

export function OwnAccessNotice() {
  return (
    <Notice tone="warning">You are signed in as this principal, and may lock yourself out.</Notice>
  )
}

export function scopeOf(database: string): string {
  return database === ALL_DATABASES ? 'all databases' : database
}
