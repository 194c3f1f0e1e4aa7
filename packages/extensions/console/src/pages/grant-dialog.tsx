import { useState } from 'preact/hooks'
import { GatewayError } from '../api/gateway-error.ts'
import type { Principal } from '../api/types.ts'
import { ALL_DATABASES, ROLES } from '../session.ts'
import { Field, NameInput } from '../ui/controls.tsx'
import { Dialog, type Fields } from '../ui/dialogs.tsx'
import { Notice } from '../ui/states.tsx'
import { useResource } from '../ui/use-resource.ts'
import { type Change, OwnAccessNotice, scopeOf, showResult } from './effective-access.tsx'
import { describeChoice, type TableChoice, TablePicker } from './table-picker.tsx'

const ROLE_TEXTS = {
  read: 'read: run queries',
  'write-data': 'write-data: read, plus modify rows',
  write: 'write: read, plus modify rows and schema',
  admin: 'admin: write, plus export, import and drop',
}

const TABLE_ROLE_TEXTS: Partial<typeof ROLE_TEXTS> = {
  read: 'read: run queries',
  write: 'write: read, plus modify rows',
}

const BROAD_SCOPES = [
  ['database', 'The whole database'],
  ['all tables', 'All tables that exist now'],
] as const

type BroadScope = (typeof BROAD_SCOPES)[number][0]

/** Without a `principal`, the dialog creates one. */
export function GrantDialog(props: Change & { principal?: Principal }) {
  const { gateway, reload, self, principal } = props
  const list = useResource((signal) => gateway.get('databases', signal), [])
  const [chosen, choose] = useState('')
  const [scope, chooseScope] = useState<TableChoice | BroadScope>('database')
  const roleOf = (holder: Principal | undefined) =>
    scope === 'database' ? holder?.grants.find(({ database }) => database === chosen) : undefined
  const replaced = roleOf(principal)
  const roleTexts = scope === 'database' ? ROLE_TEXTS : TABLE_ROLE_TEXTS
  const grant = async (field: Fields): Promise<void> => {
    const [name, role] = [principal?.name ?? field('name'), field('role')]
    const target =
      typeof scope === 'object'
        ? describeChoice(chosen, scope)
        : `${scope === 'all tables' ? 'all tables of ' : ''}${scopeOf(chosen)}`
    // A grant creates its principal if necessary, and replaces an existing role.
    const { principals } = await gateway.get('principals')
    const existing = principals.find((each) => each.name === name)
    if (!principal && existing) throw alreadyExists(name)
    const current = roleOf(existing)?.role
    if (principal && (!existing || (current !== replaced?.role && current !== role))) {
      reload()
      throw new Error(`Another client has changed ${name}. Close this dialog and try again.`)
    }
    const body = { database: chosen, role }
    if (scope === 'database')
      await gateway.send('PUT', ['principals', name, 'grants', chosen], { role })
    else if (scope === 'all tables')
      await gateway.send('POST', ['principals', name, 'grant-all-tables'], body)
    else await gateway.send('POST', ['principals', name, 'grant-table'], { ...body, ...scope })
    showResult(props, name, `Granted ${name} the ${role} role on ${target}.`)
  }
  const kept = principal && typeof scope === 'object' ? keptColumns(principal, chosen, scope) : []
  return (
    <Dialog
      title={principal ? `Grant a role to ${principal.name}` : 'New principal'}
      action={replaced ? 'Replace role' : principal ? 'Grant' : 'Create'}
      onSubmit={grant}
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
            chooseScope('database')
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
        <TablePicker<BroadScope>
          key={chosen}
          gateway={gateway}
          database={chosen}
          others={BROAD_SCOPES}
          choice={scope}
          onChange={chooseScope}
        />
      )}
      <Field
        label="Role"
        help={
          scope === 'database'
            ? 'The admin role on all databases also allows managing cluster members, the archive and access.'
            : "With any grant, SQL can read the database's whole schema, including default values and view definitions."
        }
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
      {kept.length > 0 && (
        <Notice tone="warning">
          Grants add up, so {principal!.name} keeps access to {kept.join(', ')}. To take columns
          away, revoke them.
        </Notice>
      )}
      {principal?.name === self && <OwnAccessNotice />}
    </Dialog>
  )
}

/** Returns the columns that the principal has through table grants, and that the choice leaves out. */
function keptColumns(
  { tableGrants = [] }: Principal,
  database: string,
  { table, columns }: TableChoice,
): string[] {
  const held = tableGrants.flatMap((it) =>
    it.database === database && it.table === table ? it.columns : [],
  )
  return columns ? [...new Set(held)].filter((it) => !columns.includes(it)) : []
}

function alreadyExists(name: string): GatewayError {
  const hint = 'Choose a different name, or grant the role in the list of principals.'
  return new GatewayError({ code: 'EXISTS', message: `Principal ${name} already exists.`, hint })
}
