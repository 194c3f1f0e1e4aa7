import { useState } from 'preact/hooks'
import { GatewayError } from '../../api/gateway-error.ts'
import type { SqlClient } from '../../api/sql-client.ts'
import type { Trial } from '../../sql/edit-transaction.ts'
import type { StagedEdits } from '../../sql/staged-edits.ts'
import { Button, CodeBlock } from '../../ui/controls.tsx'
import { Dialog, showDialog, toast } from '../../ui/dialogs.tsx'
import { plural } from '../../ui/format.ts'
import { SqlText } from '../../ui/sql-text.tsx'
import { ErrorNotice, Notice } from '../../ui/states.tsx'
import { useCounter, useResource } from '../../ui/use-resource.ts'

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
  const [[rows, sql]] = useState(
    () => [plural(edits.size, 'row'), `${edits.preview().join(';\n')};`] as const,
  )
  const [round, tryAgain] = useCounter()
  const trial = useResource(() => edits.trial(client), [round])
  const [submittedRound, setSubmittedRound] = useState<number>()
  const save = async (): Promise<void> => {
    setSubmittedRound(round)
    try {
      await edits.save(client, trial.data?.effects)
      toast(`Saved ${rows}`)
    } catch (error) {
      if (error instanceof GatewayError && error.code === 'SIDE_EFFECTS') tryAgain()
      throw error
    } finally {
      refresh()
    }
  }
  const isWaiting = !trial.data && !trial.error
  return (
    <Dialog title={`Save ${rows}?`} action="Save" wide isWaiting={isWaiting} onSubmit={save}>
      <p>
        These statements will run in a single transaction. If another client has changed the same
        values, nothing will be saved.
      </p>
      <CodeBlock label="Statements">
        <SqlText sql={sql} />
      </CodeBlock>
      {isWaiting && <p role="status">Checking for effects on other rows…</p>}
      {trial.data && <SideEffects of={trial.data} />}
      {trial.error && submittedRound !== round && <ErrorNotice error={trial.error} />}
    </Dialog>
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
        <div>possibly change the virtual table {table}</div>
      ))}
    </Notice>
  )
}
