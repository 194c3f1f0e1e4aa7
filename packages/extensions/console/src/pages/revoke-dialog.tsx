import { useState } from 'preact/hooks'
import type { TableGrant } from '../api/types.ts'
import { Field } from '../ui/controls.tsx'
import { Dialog } from '../ui/dialogs.tsx'
import { useResource } from '../ui/use-resource.ts'
import { type Change, OwnAccessNotice, showResult } from './effective-access.tsx'
import { describeChoice, type TableChoice, TablePicker } from './table-picker.tsx'

export const REVOCATION_EFFECT =
  "The principal's connections will be closed, and its open transactions will be rolled back."

/** Revokes a table, a view or some columns. With a `grant`, its table is chosen at first. */
export function RevokeDialog(props: Change & { principal: string; grant?: TableGrant }) {
  const { gateway, principal, grant } = props
  const list = useResource((signal) => gateway.get('databases', signal), [])
  const [database, chooseDatabase] = useState(grant?.database ?? '')
  const [choice, choose] = useState<TableChoice | 'none'>(grant ? { table: grant.table } : 'none')
  const revoke = async (): Promise<void> => {
    if (choice === 'none') throw new Error('Choose a table or view.')
    const scope = describeChoice(database, choice)
    await gateway.send('POST', ['principals', principal, 'revoke-table'], { database, ...choice })
    showResult(props, principal, `Revoked ${scope} from ${principal}.`)
  }
  return (
    <Dialog
      title={`Revoke a table or columns from ${principal}`}
      action="Revoke"
      danger
      onSubmit={revoke}
    >
      <p>What you choose stays revoked until a grant names it again. {REVOCATION_EFFECT}</p>
      <Field label="Database">
        <select
          name="database"
          required
          onChange={({ currentTarget }) => {
            chooseDatabase(currentTarget.value)
            choose('none')
          }}
        >
          <option value="">Choose…</option>
          {(list.data?.databases.map(({ name }) => name) ?? (grant ? [grant.database] : [])).map(
            (name) => (
              <option key={name} value={name} selected={name === database}>
                {name}
              </option>
            ),
          )}
        </select>
      </Field>
      {database !== '' && (
        <TablePicker<'none'>
          key={database}
          gateway={gateway}
          database={database}
          others={[['none', 'Choose…']]}
          choice={choice}
          onChange={choose}
        />
      )}
      {principal === props.self && <OwnAccessNotice />}
    </Dialog>
  )
}
