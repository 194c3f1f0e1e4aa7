import { describeBytes } from '@quorumlite/wire/browser'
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
  commits: 'Streaming commits to an archiver or replica',
  pages: 'Streaming pages for an archive or backup',
  import: 'Importing a file',
  export: 'Exporting to a file',
}

/** The principal that nodes report for a client that has the cluster secret instead of a token. */
const SECRET = '(secret)'

const NOUNS: Record<string, string> = { commits: 'commit stream', pages: 'page stream' }

const ENDS_STREAM =
  'The stream will end, and no data will change. An archiver starts a new stream automatically.'

const EFFECTS: Record<string, string> = {
  client:
    "The client's statements and transactions will be canceled and its connection closed. The client can still reconnect.",
  commits: ENDS_STREAM,
  pages: ENDS_STREAM,
  export: 'The export will fail, and no data will change.',
  transaction:
    'The transaction will be rolled back, and the client will receive a CANCELLED error.',
}

const OUTCOMES: Record<string, string> = {
  cancelled: 'Canceled',
  finished: 'The operation had already finished. If it was a write, it may have been committed.',
  pending: 'The operation has not stopped yet, and may still commit.',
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
    const noun = NOUNS[kind] ?? kind
    const dialog = (
      <Dialog
        title={principal === SECRET ? `${verb} this ${noun}?` : `${verb} ${principal}'s ${noun}?`}
        action={`${verb} ${noun}`}
        danger
        onSubmit={cancel}
      >
        {sql && (
          <CodeBlock label="Statement">
            <SqlText sql={sql} />
          </CodeBlock>
        )}
        <p>
          {EFFECTS[kind] ??
            'The operation will make no changes, and its transaction will be rolled back.'}
        </p>
      </Dialog>
    )
    return (
      <Button label={`${verb} ${noun} ${id}`} onClick={() => showDialog(dialog)}>
        {verb}
      </Button>
    )
  }

  return (
    <div class="page">
      <PageHeader
        title="Activity"
        about="Operations currently running on all members, and what they are waiting for."
      >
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
        <Notice tone="warning">
          This list is incomplete: no response from node {unanswered.join(', ')}.
        </Notice>
      )}
      {hidden > 0 && (
        <Notice tone="neutral">
          {formatCount(hidden)} more not shown. The oldest entries are listed first.
        </Notice>
      )}
      <Card title="Statements and transactions" aside={<Badge>{work.length}</Badge>}>
        <div class="steady">
          {work.length === 0 ? (
            <Empty icon={Coffee} title="Nothing is running">
              Statements that finish between refreshes do not appear here.
            </Empty>
          ) : (
            <ListTable
              label="Statements and transactions"
              headings={['Statement', 'State', 'Database', 'Principal', '#Age', '']}
            >
              {work.slice(0, ROWS_MAX).map((each) => (
                <tr key={each.id}>
                  <td class="statement" title={each.sql ?? ''}>
                    {each.migration && <div>Migration {each.migration}</div>}
                    {each.sql ? (
                      <SqlText sql={each.sql} />
                    ) : (
                      !each.migration && (WITHOUT_SQL[each.kind] ?? 'No statement')
                    )}
                    <small>
                      {NOUNS[each.kind] ?? each.kind} {each.id} from {each.address}
                    </small>
                  </td>
                  <td>
                    <State of={each} />
                    <Progress of={each} />
                  </td>
                  <td>{each.database}</td>
                  <td>
                    <Principal of={each} />
                  </td>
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
                <th scope="row">
                  <Principal of={each} />
                </th>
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

function Principal({ of: { principal } }: { of: Activity }) {
  if (principal !== SECRET) return <>{principal}</>
  return (
    <span class="muted" title="A node, an archiver or another client that has the cluster secret">
      Cluster secret
    </span>
  )
}

function State({ of: { kind, state, waitsFor, blockedBy } }: { of: Activity }) {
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
          waiting for {waitsFor} {blockedBy}
        </small>
      )}
    </>
  )
}

function Progress({ of }: { of: Activity }) {
  const { phase, statementNumber, statementCount, scanPercent, bytesWritten, progress } = of
  if (progress !== null && (phase ?? 'replicating') === 'replicating')
    return <small>replicating {Math.floor(progress * 100)}%</small>
  if (!phase) return null
  const statement = statementNumber ? ` statement ${statementNumber} of ${statementCount}` : ''
  const scanned = scanPercent ? `, ${scanPercent}% scanned` : ''
  const written = bytesWritten ? `, ${describeBytes(bytesWritten)} written` : ''
  return <small>{phase + statement + scanned + written}</small>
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
              Statements that exceed the threshold (100 ms by default) appear here with their query
              plans.
            </Empty>
          ) : (
            <ListTable
              label="Slow statements"
              headings={[
                'Statement and plan',
                'Database',
                '#Runs',
                '#Longest',
                '#Total',
                '#Last run',
              ]}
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
