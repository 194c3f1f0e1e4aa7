import { Gauge } from 'lucide'
import { useState } from 'preact/hooks'
import { OWN_NAME } from '../api/sql-client.ts'
import type { StatementList, StatementStatistics } from '../api/types.ts'
import { ALL_DATABASES, hasRole, useSession } from '../session.ts'
import { ClusterChoice } from '../ui/cluster-choice.tsx'
import { Button, Card, CodeBlock, ListTable, PageHeader, Switch } from '../ui/controls.tsx'
import { Dialog, showDialog, toast } from '../ui/dialogs.tsx'
import { formatCount, formatDuration, formatTime } from '../ui/format.ts'
import { SqlText } from '../ui/sql-text.tsx'
import { Empty, Loaded, Notice } from '../ui/states.tsx'
import { useResource } from '../ui/use-resource.ts'

const ORDERS = {
  total: 'Total time',
  mean: 'Mean time',
  max: 'Maximum time',
  calls: 'Calls',
  rows: 'Rows',
  errors: 'Errors',
  lock: 'Write lock time',
}

const HEADINGS = ['#Calls', '#Total', '#Mean', '#Max', '#Rows', '#Errors', '#Write lock', '']
const REFRESH_MS = 5_000
const SHOWN_MAX = 50
/** More are loaded than shown, because the console's own queries are then left out. */
const LOADED_MAX = 200

export function StatementsPage() {
  const { gateway, me } = useSession()
  const [sort, setSort] = useState('total')
  const [database, setDatabase] = useState(ALL_DATABASES)
  const [showsOwn, setShowsOwn] = useState(false)
  const scope = database === ALL_DATABASES ? {} : { database }
  const list = useResource(
    (signal) => gateway.get('statements', signal, { ...scope, sort, limit: `${LOADED_MAX}` }),
    [sort, database],
    REFRESH_MS,
  )
  const databases = useResource((signal) => gateway.get('databases', signal), [])
  const names = (databases.data?.databases ?? [])
    .map(({ name }) => name)
    .filter((name) => hasRole(me, 'read') || hasRole(me, 'admin', name))

  const reset = async (): Promise<void> => {
    await gateway.fetch('DELETE', ['api', 'statements'], { query: scope, isChange: true })
    toast('Reset the statistics')
    list.reload()
  }
  const resetDialog = (
    <Dialog title="Reset the statistics?" action="Reset statistics" danger onSubmit={reset}>
      <p>
        The statement statistics and slow statements of{' '}
        {database === ALL_DATABASES ? 'all databases' : database} will be discarded on all members.
      </p>
    </Dialog>
  )

  return (
    <div class="page">
      <PageHeader title="Statements" about="Statistics for each statement, from all members.">
        <ClusterChoice />
        <select
          aria-label="Database"
          value={database}
          onChange={({ currentTarget }) => setDatabase(currentTarget.value)}
        >
          <option value={ALL_DATABASES}>All databases</option>
          {names.map((name) => (
            <option value={name}>{name}</option>
          ))}
        </select>
        <select
          aria-label="Sort by"
          value={sort}
          onChange={({ currentTarget }) => setSort(currentTarget.value)}
        >
          {Object.entries(ORDERS).map(([order, title]) => (
            <option value={order}>By {title.toLowerCase()}</option>
          ))}
        </select>
        <Switch
          isOn={showsOwn}
          title="Include the queries that the console runs to show tables"
          onChange={setShowsOwn}
        >
          Console queries
        </Switch>
        {hasRole(me, 'admin', database) && (
          <Button onClick={() => showDialog(resetDialog)}>Reset</Button>
        )}
      </PageHeader>
      <Loaded from={list}>{(data) => <Statements list={data} showsOwn={showsOwn} />}</Loaded>
    </div>
  )
}

function Statements({ list, showsOwn }: { list: StatementList; showsOwn: boolean }) {
  const { since, unanswered } = list
  const statements = list.statements
    .filter(({ sql }) => showsOwn || !sql.includes(OWN_NAME))
    .slice(0, SHOWN_MAX)
  return (
    <>
      {unanswered.length > 0 && (
        <Notice tone="warning">
          These statistics do not include node {unanswered.join(', ')}, which did not respond or
          runs an older release.
        </Notice>
      )}
      <Card title={`Since ${formatTime(since)}`}>
        {statements.length === 0 ? (
          <Empty icon={Gauge} title="No statements">
            Statements appear here with their query plans after they have run.
          </Empty>
        ) : (
          <ListTable label="Statements" headings={['Statement and plan', 'Database', ...HEADINGS]}>
            {statements.map((each) => (
              <Row key={`${each.database} ${each.sql}`} of={each} />
            ))}
          </ListTable>
        )}
      </Card>
    </>
  )
}

function Row({ of: statement }: { of: StatementStatistics }) {
  const { sql, plan, database } = statement
  const details = (
    <Dialog title={`Statement in ${database}`}>
      <CodeBlock label="Statement">
        <SqlText sql={sql} />
      </CodeBlock>
      {plan.length > 0 && <CodeBlock label="Query plan">{plan.join('\n')}</CodeBlock>}
    </Dialog>
  )
  return (
    <tr>
      <td class="statement" title={[sql, ...plan].join('\n')}>
        <div class="wrapped">
          <SqlText sql={sql} />
        </div>
        <small>{plan.join(' · ')}</small>
      </td>
      <td>{database}</td>
      <td class="number">{formatCount(statement.calls)}</td>
      {[statement.totalMs, statement.meanMs, statement.maxMs].map((ms) => (
        <td class="number">{formatShortTime(ms)}</td>
      ))}
      <td class="number">{formatCount(statement.rows)}</td>
      <td class="number">{formatCount(statement.errors)}</td>
      <td class="number">{formatShortTime(statement.writeLockMs)}</td>
      <td class="row-actions">
        <Button onClick={() => showDialog(details)}>Details</Button>
      </td>
    </tr>
  )
}

/** Most statements take less than a millisecond. */
function formatShortTime(ms: number): string {
  return ms > 0 && ms < 0.9995 ? `${Math.round(ms * 1_000)} µs` : formatDuration(ms)
}
