import { Coffee, Gauge } from 'lucide'
import { useState } from 'preact/hooks'
import type { Activity, ActivityList } from '../api/types.ts'
import { hasRole, useSession } from '../session.ts'
import { ClusterChoice } from '../ui/cluster-choice.tsx'
import { Badge, Button, Card, CodeBlock, ListTable, PageHeader } from '../ui/controls.tsx'
import { Dialog, showDialog, toast } from '../ui/dialogs.tsx'
import { formatAgo, formatCount, formatDuration } from '../ui/format.ts'
import { SqlText } from '../ui/sql-text.tsx'
import { Empty, Loaded, Notice } from '../ui/states.tsx'
import { useResource } from '../ui/use-resource.ts'

/**
 * The maximum number of rows in each list. The oldest activities come first, and they are the ones
 * that matter.
 */
const ROWS_MAX = 200

const WITHOUT_SQL: Record<string, string> = {
  commits: 'A stream of commits, as an archiver reads it',
  pages: 'A stream of pages, for an archive or a backup',
  import: 'The import of a file',
  export: 'The export to a file',
}

const EFFECTS: Record<string, string> = {
  client:
    'Its statements and transactions end, and its connection is closed. It may connect again.',
  transaction: 'It is rolled back. Its caller gets the error CANCELLED.',
}

const OUTCOMES: Record<string, string> = {
  cancelled: 'Cancelled',
  finished: 'It had finished already. A write may have been committed.',
  pending: 'It has not ended yet. It may still be committed.',
}

export function ActivityPage() {
  const { gateway, me } = useSession()
  const [isPaused, setPaused] = useState(false)
  const everyMs = isPaused ? undefined : 1_000
  const list = useResource((signal) => gateway.get('activity', signal), [], everyMs)

  const cancelButton = ({ id, kind, sql, principal, database }: Activity) => {
    if (principal !== me.name && !hasRole(me, 'admin', database ?? undefined)) return null
    const cancel = async (): Promise<void> => {
      const { outcome } = await gateway.send<{ outcome: string }>('DELETE', ['activity', id])
      toast(OUTCOMES[outcome])
      list.reload()
    }
    const verb = kind === 'client' ? 'Disconnect' : 'Cancel'
    const dialog = (
      <Dialog
        title={`${verb} this ${kind} of ${principal}?`}
        action={`${verb} ${kind}`}
        danger
        onSubmit={cancel}
      >
        {sql && (
          <CodeBlock label="Statement">
            <SqlText sql={sql} />
          </CodeBlock>
        )}
        <p>{EFFECTS[kind] ?? 'It changes nothing, and its transaction is rolled back.'}</p>
      </Dialog>
    )
    return (
      <Button label={`${verb} ${kind} ${id}`} onClick={() => showDialog(dialog)}>
        {verb}
      </Button>
    )
  }

  return (
    <div class="page">
      <PageHeader title="Activity" about="What runs on all members now, and what it waits for.">
        <ClusterChoice />
        <Button onClick={() => setPaused(!isPaused)}>
          {isPaused ? 'Resume' : 'Pause'} updates
        </Button>
      </PageHeader>
      <Loaded from={list}>{(data) => <Lists list={data} cancelButton={cancelButton} />}</Loaded>
      {hasRole(me, 'read') && <SlowStatements />}
    </div>
  )
}

function Lists(props: { list: ActivityList; cancelButton: (of: Activity) => preact.VNode | null }) {
  const { activities, omitted, unanswered } = props.list
  const work = activities.filter(({ kind }) => kind !== 'client')
  const clients = activities.filter(({ kind }) => kind === 'client')
  const hidden =
    omitted + Math.max(0, work.length - ROWS_MAX) + Math.max(0, clients.length - ROWS_MAX)
  return (
    <>
      {unanswered.length > 0 && (
        <Notice tone="warning">The list lacks node {unanswered.join(', ')}: no answer.</Notice>
      )}
      {hidden > 0 && (
        <Notice tone="neutral">{formatCount(hidden)} newer ones are not listed.</Notice>
      )}
      <Card title="Statements and transactions" aside={<Badge>{work.length}</Badge>}>
        <div class="steady">
          {work.length === 0 ? (
            <Empty icon={Coffee} title="Nothing runs">
              Short statements end between two updates of this list.
            </Empty>
          ) : (
            <ListTable
              label="Statements and transactions"
              headings={['Statement', 'State', 'Database', 'Principal', '#Age', '']}
            >
              {work.slice(0, ROWS_MAX).map((each) => (
                <tr key={each.id}>
                  <td class="statement" title={each.sql ?? ''}>
                    {each.sql ? (
                      <SqlText sql={each.sql} />
                    ) : (
                      (WITHOUT_SQL[each.kind] ?? 'No statement')
                    )}
                    <small>
                      {each.kind} {each.id} from {each.address}
                    </small>
                  </td>
                  <td>
                    <State of={each} />
                  </td>
                  <td>{each.database}</td>
                  <td>{each.principal}</td>
                  <td class="number">{formatDuration(each.ageMs)}</td>
                  <td class="row-actions">{props.cancelButton(each)}</td>
                </tr>
              ))}
            </ListTable>
          )}
        </div>
      </Card>
      <Card title="Clients" aside={<Badge>{clients.length}</Badge>}>
        <div class="bounded">
          <ListTable
            label="Clients"
            headings={['Principal', 'State', 'Address', '#Node', '#Connected for', '']}
          >
            {clients.slice(0, ROWS_MAX).map((each) => (
              <tr key={each.id}>
                <th scope="row">{each.principal}</th>
                <td>
                  <State of={each} />
                </td>
                <td class="mono muted">{each.address}</td>
                <td class="number">{each.nodeId}</td>
                <td class="number">{formatDuration(each.ageMs)}</td>
                <td class="row-actions">{props.cancelButton(each)}</td>
              </tr>
            ))}
          </ListTable>
        </div>
      </Card>
    </>
  )
}

function State({ of: { kind, state, waitsFor, blockedBy, progress } }: { of: Activity }) {
  // A stream of commits in this state is up to date, and only waits for the next commit.
  if (kind === 'commits' && waitsFor === 'leader') return <Badge dot>idle</Badge>
  const tone = state === 'running' ? 'good' : state === 'waiting' ? 'warning' : 'neutral'
  return (
    <>
      <Badge dot tone={tone}>
        {state}
      </Badge>
      {waitsFor && (
        <small>
          waits for {waitsFor} {blockedBy} {progress !== null && `${Math.floor(progress * 100)}%`}
        </small>
      )}
    </>
  )
}

function SlowStatements() {
  const { gateway } = useSession()
  const slow = useResource((signal) => gateway.get('slow-statements', signal), [], 5_000)
  return (
    <Card title="Slow statements">
      <Loaded from={slow}>
        {({ statements }) =>
          statements.length === 0 ? (
            <Empty icon={Gauge} title="No slow statements">
              Those that take long, by default 100 ms, appear here with their plans.
            </Empty>
          ) : (
            <ListTable
              label="Slow statements"
              headings={['Statement and plan', 'Database', '#Runs', '#Longest', '#In all', '#Last']}
            >
              {statements.slice(0, ROWS_MAX).map((each) => (
                <tr>
                  <td class="statement" title={[each.sql, ...each.plan].join('\n')}>
                    <SqlText sql={each.sql} />
                    <small>{each.plan.join(' · ')}</small>
                  </td>
                  <td>{each.database}</td>
                  <td class="number">{formatCount(each.count)}</td>
                  <td class="number">{formatDuration(each.maxMs)}</td>
                  <td class="number">{formatDuration(each.totalMs)}</td>
                  <td class="number muted">{formatAgo(each.lastAt)}</td>
                </tr>
              ))}
            </ListTable>
          )
        }
      </Loaded>
    </Card>
  )
}
