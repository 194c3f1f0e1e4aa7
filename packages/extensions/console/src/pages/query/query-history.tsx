import { useSession } from '../../session.ts'
import { Badge, Button } from '../../ui/controls.tsx'
import { Dialog, showDialog } from '../../ui/dialogs.tsx'
import { formatAgo } from '../../ui/format.ts'
import { SqlText } from '../../ui/sql-text.tsx'
import { useCounter } from '../../ui/use-resource.ts'
import { forgetQueries, type PastQuery, pastQueries } from '../../runs/history.ts'

export function QueryHistory({
  database,
  isRunning,
  onChoose,
}: {
  database: string
  isRunning: boolean
  onChoose: (sql: string) => void
}) {
  const { me } = useSession()
  const [, render] = useCounter()
  const queries = pastQueries(me.name).filter((query) => query.database === database)
  const clear = (): void => {
    forgetQueries()
    render()
  }
  const askToClear = (): void =>
    showDialog(
      <Dialog
        title="Clear the query history for all databases?"
        action="Clear"
        danger
        onSubmit={clear}
      />,
    )
  return (
    <aside class="side-pane history" aria-label="History">
      <header>
        <h2>History</h2>
        {queries.length > 0 && (
          <Button look="quiet" onClick={askToClear}>
            Clear
          </Button>
        )}
      </header>
      {queries.length === 0 && (
        <p class="note">Queries that you run are saved here until you sign out.</p>
      )}
      {queries.map(({ sql, timeMs, status }, i) => (
        <button type="button" key={sql} onClick={() => onChoose(sql)}>
          <SqlText sql={sql.slice(0, 200)} />
          <small>
            {formatAgo(timeMs)} <StatusBadge of={status} isRunning={isRunning && i === 0} />
          </small>
        </button>
      ))}
    </aside>
  )
}

function StatusBadge({ of: status, isRunning }: { of: PastQuery['status']; isRunning: boolean }) {
  if (!status || status === 'done') return null
  if (status === 'unknown')
    return <Badge tone="warning">{isRunning ? 'running' : 'outcome unknown'}</Badge>
  return <Badge tone={status === 'failed' ? 'danger' : 'neutral'}>{status}</Badge>
}
