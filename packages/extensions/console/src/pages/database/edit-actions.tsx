import { useState } from 'preact/hooks'
import { GatewayError } from '../../api/gateway-error.ts'
import type { SqlClient } from '../../api/sql-client.ts'
import { CellView } from '../../grid/cell-view.tsx'
import type { Trial } from '../../sql/edit-transaction.ts'
import { actionOf } from '../../sql/row-edit.ts'
import type { StagedEdits } from '../../sql/staged-edits.ts'
import { Badge, Button, CodeBlock } from '../../ui/controls.tsx'
import { Dialog, showDialog, toast } from '../../ui/dialogs.tsx'
import { plural } from '../../ui/format.ts'
import { SqlText } from '../../ui/sql-text.tsx'
import { ErrorNotice, Notice } from '../../ui/states.tsx'
import { useCounter, useResource } from '../../ui/use-resource.ts'
import { ConflictDialog } from './conflict-dialog.tsx'

const TONES = { insert: 'good', update: 'warning', delete: 'danger' } as const

interface EditProps {
  readonly client: SqlClient
  readonly edits: StagedEdits
  /** Whether more edits are about to be staged, which the review would miss. */
  readonly isStaging: boolean
  /** Called when the stored rows may have changed, or the edits are gone. */
  readonly refresh: () => void
}

export function EditActions(props: EditProps) {
  const { edits, isStaging, refresh } = props
  const rows = plural(edits.size, 'row')
  const { length: conflicts } = edits.conflicts
  const discard = (): void => {
    edits.clear()
    refresh()
  }
  const askToDiscard = (): void =>
    showDialog(
      <Dialog title={`Discard your changes to ${rows}?`} action="Discard" danger onSubmit={discard}>
        {edits.isLocked && <p>If the last attempt has saved them, this does not undo it.</p>}
      </Dialog>,
    )
  return (
    <>
      <strong>
        {edits.isLocked ? `${rows} may be saved. Save again to be sure` : `${rows} not saved`}
      </strong>
      <Button onClick={askToDiscard}>Discard</Button>
      {conflicts > 0 && !edits.isLocked && (
        <Button
          look="danger"
          onClick={() => showDialog(<ConflictDialog edits={edits} onResolved={refresh} />)}
        >
          Resolve {plural(conflicts, 'conflict')}
        </Button>
      )}
      <Button
        look="primary"
        disabled={isStaging}
        onClick={() => showDialog(<ReviewDialog {...props} />)}
      >
        Review and save
      </Button>
    </>
  )
}

function ReviewDialog({ client, edits, refresh }: EditProps) {
  const [[rows, sql, list]] = useState(
    () => [plural(edits.size, 'row'), `${edits.preview().join(';\n')};`, listRows(edits)] as const,
  )
  const [round, tryAgain] = useCounter()
  const trial = useResource(() => edits.trial(client), [round])
  const [submittedRound, setSubmittedRound] = useState<number>()
  const save = async (): Promise<void> => {
    setSubmittedRound(round)
    const isRepeated = edits.isLocked
    try {
      await edits.save(client, trial.data?.effects)
      toast(`Saved ${rows}`)
    } catch (error) {
      const code = error instanceof GatewayError ? error.code : undefined
      if (code === 'SIDE_EFFECTS') tryAgain()
      // After a repeated attempt, the error says that the first one may have been saved.
      if (code !== 'CONFLICT' || isRepeated) throw error
      await edits.findConflicts(client).catch(() => undefined)
      if (edits.conflicts.length === 0) throw error
      showDialog(<ConflictDialog edits={edits} isAfterSave onResolved={refresh} />)
    } finally {
      refresh()
    }
  }
  const isWaiting = !trial.data && !trial.error
  return (
    <Dialog title={`Save ${rows}?`} action="Save" wide isWaiting={isWaiting} onSubmit={save}>
      <p>
        These rows will be saved in a single transaction. If another client has changed one of them,
        nothing will be saved.
      </p>
      {list}
      <CodeBlock label="Statements">
        <SqlText sql={sql} />
      </CodeBlock>
      {isWaiting && <p role="status">Checking for effects on other rows…</p>}
      {trial.data && <SideEffects of={trial.data} />}
      {trial.error && submittedRound !== round && <ErrorNotice error={trial.error} />}
    </Dialog>
  )
}

/** Lists the edited rows as the grid shows them, because a statement names a row only by its key. */
function listRows(edits: StagedEdits) {
  const { columns } = edits.table
  return (
    <div class="list review" tabIndex={0} role="group" aria-label="Rows">
      <table>
        <thead>
          <tr>
            <th scope="col">Change</th>
            {columns.map(({ name }) => (
              <th scope="col">{name}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {edits.inOrder().map((edit) => (
            <tr>
              <th scope="row">
                <Badge tone={TONES[actionOf(edit)]}>{actionOf(edit)}</Badge>
              </th>
              {columns.map((_, i) => {
                const old = edit.row?.cells[i]
                const value = edit.isDeleted ? undefined : edit.values.get(i)
                if (value === undefined)
                  return <td>{old !== undefined && <CellView cell={old} />}</td>
                return (
                  <td class="edited">
                    {old !== undefined && (
                      <del>
                        <CellView cell={old} />
                      </del>
                    )}
                    <CellView cell={value} />
                  </td>
                )
              })}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  )
}

function SideEffects({ of: { effects, uncounted } }: { of: Trial }) {
  if (effects.length + uncounted.length === 0) return null
  return (
    <Notice tone="warning">
      <strong>Foreign key actions (such as ON DELETE CASCADE) or triggers will also:</strong>
      {effects.map(({ table, action, rows }) => (
        <div>
          {action} {plural(rows, 'row')} in {table}
        </div>
      ))}
      {uncounted.map((table) => (
        <div>possibly change rows in {table}</div>
      ))}
    </Notice>
  )
}
