import { useState } from 'preact/hooks'
import { CellView } from '../../grid/cell-view.tsx'
import type { Table } from '../../sql/schema.ts'
import type { Conflict, StagedEdits } from '../../sql/staged-edits.ts'
import { describeRow, differs } from '../../sql/table-row.ts'
import type { Cell } from '../../values.ts'
import { Choice, CodeBlock, ListTable } from '../../ui/controls.tsx'
import { Dialog } from '../../ui/dialogs.tsx'
import { plural } from '../../ui/format.ts'
import { Notice } from '../../ui/states.tsx'

type Resolution = 'keep' | 'drop'

interface ConflictDialogProps {
  readonly edits: StagedEdits
  /** Whether the dialog opens because saving has failed. */
  readonly isAfterSave?: boolean
  readonly onResolved: () => void
}

/** Shows what has changed under each conflicting edit, and lets the user keep or drop that edit. */
export function ConflictDialog({ edits, isAfterSave, onResolved }: ConflictDialogProps) {
  const [{ table, conflicts }] = useState({ table: edits.table, conflicts: edits.conflicts })
  const [choices, setChoices] = useState<ReadonlyMap<Conflict, Resolution>>(
    () => new Map(conflicts.filter(isGone).map((conflict) => [conflict, 'drop'])),
  )
  const choose = (some: readonly Conflict[], choice: Resolution): void =>
    setChoices((old) => new Map([...old, ...some.map((it) => [it, choice] as const)]))
  const open = conflicts.filter((conflict) => !isGone(conflict))
  const common = new Set(open.map((conflict) => choices.get(conflict)))
  const resolve = (): void => {
    if (choices.size === 0) throw new Error('Choose whether to keep or drop a change.')
    if (edits.table !== table) throw new Error('The table was altered. Open this dialog again.')
    for (const [conflict, choice] of choices) edits.resolve(conflict, choice)
    onResolved()
  }
  return (
    <Dialog
      title={`Resolve ${plural(conflicts.length, 'conflict')}`}
      action="Apply"
      wide
      onSubmit={resolve}
    >
      <Notice tone={isAfterSave ? 'danger' : 'warning'}>
        <strong>
          {conflicts.length === 1
            ? 'The row was changed or deleted after you loaded it.'
            : 'These rows were changed or deleted after you loaded them.'}
        </strong>
        <p>
          {isAfterSave && 'Nothing was saved. '}Your other changes are kept. A new record can reuse
          the ID of a deleted one, so check that it is still the same record.
        </p>
      </Notice>
      {open.length > 1 && (
        <Choice<Resolution | undefined>
          label="All conflicts"
          value={common.size === 1 ? [...common][0] : undefined}
          options={[
            ['keep', 'Keep all'],
            ['drop', 'Drop all'],
          ]}
          onChange={(choice) => choose(open, choice!)}
        />
      )}
      {conflicts.map((conflict) => {
        const { row, isDeleted } = conflict.edit
        const name = row ? describeRow(table, row) : 'New row'
        return (
          <section class="conflict-details">
            <h3>{name}</h3>
            <Differences table={table} conflict={conflict} name={name} />
            {isGone(conflict) ? (
              <p>This row no longer exists, so your change will be dropped.</p>
            ) : (
              <Choice<Resolution | undefined>
                label={`Your change to ${name}`}
                value={choices.get(conflict)}
                options={[
                  ['keep', isDeleted ? 'Delete it as it is now' : 'Keep my change'],
                  ['drop', isDeleted ? 'Do not delete it' : 'Drop my change'],
                ]}
                onChange={(choice) => choose([conflict], choice!)}
              />
            )}
          </section>
        )
      })}
    </Dialog>
  )
}

function isGone({ edit, current }: Conflict): boolean {
  return edit.row !== undefined && !current
}

/** Lists the columns that the user or another client has changed. */
function Differences(props: { table: Table; conflict: Conflict; name: string }) {
  const { edit, current } = props.conflict
  const { row, isDeleted, lostColumns = [] } = edit
  const values = isDeleted ? undefined : edit.values
  const isChanged = (i: number): boolean => !!row && !!current && differs(row, current, i)
  const shown = [...props.table.columns.entries()].filter(([i]) => isChanged(i) || values?.has(i))
  if (shown.length + lostColumns.length === 0) return null
  const view = (cell: Cell | undefined) => cell !== undefined && <CellView cell={cell} />
  return (
    <>
      <ListTable label={`Values of ${props.name}`} headings={['Column', 'Before', 'Now', 'Yours']}>
        {shown.map(([i, { name }]) => (
          <tr>
            <th scope="row">{name}</th>
            <td>{view(row?.cells[i])}</td>
            <td class={isChanged(i) ? 'changed' : ''}>{view(current?.cells[i])}</td>
            <td class={values?.has(i) ? 'edited' : ''}>{view(values?.get(i))}</td>
          </tr>
        ))}
        {lostColumns.map(({ name, seen, value }) => (
          <tr>
            <th scope="row">{name}</th>
            <td>{view(seen)}</td>
            <td class="changed">Renamed or dropped</td>
            <td>
              {view(value)}
              {value !== undefined && <small>Cannot be kept</small>}
            </td>
          </tr>
        ))}
      </ListTable>
      {shown.map(([i, { name }]) => {
        const cell = current?.cells[i]
        const text = current?.wholes.get(i)?.value ?? cell
        const isCut = typeof text === 'string' && (text.length > 24 || text.includes('\n'))
        return (
          isChanged(i) &&
          isCut && (
            <details>
              <summary>The full value of {name} now</summary>
              <CodeBlock label={`The value of ${name} now`}>{text}</CodeBlock>
            </details>
          )
        )
      })}
    </>
  )
}
