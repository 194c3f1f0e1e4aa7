import { ArrowRight, ArrowRightLeft, Database, Network, Scale } from 'lucide'
import { useEffect } from 'preact/hooks'
import { describeBytes } from '@quorumlite/wire/browser'
import type { Fleet, FleetCluster, Move, PlannedMove } from '../api/types.ts'
import { linkTo } from '../route.ts'
import { hasRole, useSession } from '../session.ts'
import { Badge, Button, Card, Icon, ListTable, PageHeader, type Tone } from '../ui/controls.tsx'
import { Dialog, showDialog, toast } from '../ui/dialogs.tsx'
import { formatCount, plural } from '../ui/format.ts'
import { Empty, Loaded, Notice } from '../ui/states.tsx'
import { useResource } from '../ui/use-resource.ts'

const TONES: Record<FleetCluster['state'] | Move['phase'], Tone> = {
  serving: 'good',
  joining: 'warning',
  fenced: 'danger',
  unconfirmed: 'danger',
  draining: 'warning',
  drained: 'neutral',
  copying: 'accent',
  following: 'accent',
  switching: 'warning',
  done: 'good',
  failed: 'danger',
}
const BALANCER = { auto: 'On', suggest: 'Suggest only', off: 'Off' }
/** A drain can plan thousands of moves. */
const PLANNED_MAX = 100

export function FleetPage() {
  const { gateway } = useSession()
  const fleet = useResource((signal) => gateway.get('fleet', signal), [], 1_000)
  return (
    <div class="page">
      <PageHeader
        title="Fleet"
        about="Each database belongs to one cluster, and can be moved to another while it stays online."
      />
      <Loaded from={fleet}>
        {(state) => (
          <>
            {state.problems.length > 0 && (
              <Notice tone="warning">
                {state.problems.map((problem) => (
                  <div class="sentence">{problem}</div>
                ))}
              </Notice>
            )}
            <section class="card">
              <h2 class="unseen">Clusters</h2>
              <Facts fleet={state} />
              <ListTable
                label="Clusters"
                headings={[
                  'Cluster',
                  'State',
                  '#Utilization',
                  '#Disk',
                  '#Busy',
                  '#Databases',
                  '#Size',
                  '',
                ]}
              >
                {state.clusters.map((cluster, i) => (
                  <ClusterRow key={cluster.name} cluster={cluster} isHome={i === 0} />
                ))}
              </ListTable>
            </section>
            <Moves moves={state.moves} />
            <Plan fleet={state} />
          </>
        )}
      </Loaded>
    </div>
  )
}

function Facts({ fleet: { clusters, balance, globals } }: { fleet: Fleet }) {
  const sum = (part: 'databases' | 'bytes'): number =>
    clusters.reduce((all, { usage }) => all + (usage?.[part] ?? 0), 0)
  const facts = {
    Databases: formatCount(sum('databases')),
    Size: describeBytes(sum('bytes')),
    'Global databases': globals.join(', ') || 'None',
    Balancer: BALANCER[balance],
  }
  return (
    <dl class="facts">
      {Object.entries(facts).map(([name, value]) => (
        <div>
          <dt>{name}</dt>
          <dd title={value}>{value}</dd>
        </div>
      ))}
    </dl>
  )
}

function ClusterRow({ cluster, isHome }: { cluster: FleetCluster; isHome: boolean }) {
  const { gateway, me, chooseCluster } = useSession()
  const { name, addresses, state, usage } = cluster
  const isLeaving = state === 'draining' || state === 'drained'
  const action = isLeaving ? 'Undrain' : 'Drain'
  const change = async (): Promise<void> => {
    await gateway.send('PUT', ['fleet', 'clusters', name], {
      state: isLeaving ? 'serving' : 'draining',
    })
    toast(isLeaving ? `${name} is accepting databases again` : `${name} is draining`)
  }
  const ask = (): void =>
    showDialog(
      <Dialog title={`${action} ${name}?`} action={action} onSubmit={change}>
        {isLeaving ? (
          <p>The cluster will accept databases again. Its nodes must be running.</p>
        ) : (
          <p>
            The cluster's databases will be moved to the other clusters while they stay online.{' '}
            {isHome
              ? 'This is the home cluster, which stores the fleet directory, so it must keep running.'
              : 'Do not stop its nodes until it is fully drained.'}
          </p>
        )}
      </Dialog>,
    )
  const label = (
    <>
      <Icon of={Network} />
      {name}
      {isHome && <Badge>home</Badge>}
    </>
  )
  const isSilent = !usage && state === 'serving'
  return (
    <tr>
      <th scope="row" title={addresses.join('\n')}>
        {me.fleet!.clusters.includes(name) ? (
          <a class="with-icon" href={linkTo('cluster')} onClick={() => chooseCluster(name)}>
            {label}
          </a>
        ) : (
          <span class="with-icon">{label}</span>
        )}
      </th>
      <td>
        <Badge dot tone={isSilent ? 'danger' : TONES[state]}>
          {isSilent ? 'not responding' : state}
        </Badge>
      </td>
      <td class="number">
        {toPercent(usage?.fill)}
        <Meter share={usage?.fill ?? 0} />
      </td>
      <td class="number muted">{toPercent(usage?.disk)}</td>
      <td class="number muted">{toPercent(usage?.busy)}</td>
      <td class="number">{usage ? formatCount(usage.databases) : '–'}</td>
      <td class="number">{usage ? describeBytes(usage.bytes) : '–'}</td>
      <td class="row-actions">
        {hasRole(me, 'admin') && (
          <Button label={`${action} ${name}`} onClick={ask}>
            {action}
          </Button>
        )}
      </td>
    </tr>
  )
}

function Moves({ moves }: { moves: readonly Move[] }) {
  return (
    <Card title="Moves">
      {moves.length === 0 ? (
        <Empty icon={ArrowRightLeft} title="No moves in the last minute" />
      ) : (
        <div class="bounded">
          <ListTable label="Moves" headings={['Database', 'Route', 'Phase', '#Copied', 'Reason']}>
            {moves.map((move) => (
              <MoveRow move={move}>
                <td>
                  <Badge tone={TONES[move.phase]}>{move.phase}</Badge>
                </td>
                <td class="number">
                  {describeBytes(move.bytes)} of {describeBytes(move.bytesTotal)}
                  <Meter share={move.bytes / move.bytesTotal} />
                </td>
              </MoveRow>
            ))}
          </ListTable>
        </div>
      )}
    </Card>
  )
}

function Plan({ fleet: { balance, clusters, moves: known } }: { fleet: Fleet }) {
  const { gateway, me } = useSession()
  const inputs = [balance, clusters.map(({ state }) => state).join()]
  const plan = useResource((signal) => gateway.get('fleet/plan', signal), inputs, 5_000)
  // The plan is loaded less often than the moves, so it is loaded again when one has ended.
  useEffect(plan.reload, [known.filter(({ phase }) => phase === 'done').length])
  const setPolicy = (field: (name: string) => string) =>
    gateway.send('PUT', ['fleet', 'policy'], { balance: field('balance') })
  const ask = (): void =>
    showDialog(
      <Dialog title="Balancer" action="Save" onSubmit={setPolicy}>
        <p>The balancer moves databases off any cluster that is much fuller than the others.</p>
        <select name="balance" aria-label="Balancer">
          {Object.entries(BALANCER).map(([value, text]) => (
            <option value={value} selected={value === balance}>
              {text}
            </option>
          ))}
        </select>
      </Dialog>,
    )
  const aside = hasRole(me, 'admin') && (
    <span class="aside">
      <Button onClick={ask}>Configure balancer</Button>
    </span>
  )
  return (
    <Card title="Plan" aside={aside}>
      <Loaded from={plan}>
        {({ moves, obstacles }) => (
          <>
            {obstacles.map((obstacle) => (
              <Notice tone="warning">
                <div class="sentence">{obstacle}</div>
              </Notice>
            ))}
            {moves.length === 0 ? (
              <Empty icon={Scale} title="No planned moves" />
            ) : (
              <div class="bounded">
                <ListTable label="Planned moves" headings={['Database', 'Route', 'Reason']}>
                  {moves.slice(0, PLANNED_MAX).map((move) => (
                    <MoveRow move={move} />
                  ))}
                </ListTable>
              </div>
            )}
            {moves.length > PLANNED_MAX && (
              <p class="note">And {plural(moves.length - PLANNED_MAX, 'more move')}.</p>
            )}
          </>
        )}
      </Loaded>
    </Card>
  )
}

function MoveRow({ move, children }: { move: PlannedMove; children?: preact.ComponentChildren }) {
  return (
    <tr>
      <th scope="row">
        <a class="with-icon" href={linkTo('databases', move.database)}>
          <Icon of={Database} />
          {move.database}
        </a>
      </th>
      <td>
        <span class="with-icon">
          {move.from} <Icon of={ArrowRight} size={14} /> <span class="unseen">to</span> {move.to}
        </span>
      </td>
      {children}
      <td class="statement muted" title={move.reason}>
        {move.reason}
      </td>
    </tr>
  )
}

function Meter({ share }: { share: number }) {
  return (
    <span class="meter">
      <i style={{ width: `${100 * Math.min(1, share)}%` }} />
    </span>
  )
}

function toPercent(share: number | undefined): string {
  return share === undefined ? '–' : `${Math.round(100 * share)}%`
}
