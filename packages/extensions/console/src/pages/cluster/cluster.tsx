import { ChartLine } from 'lucide'
import { describeBytes } from '@quorumlite/wire/browser'
import type { Cluster, Member } from '../../api/types.ts'
import { hasRole, useSession } from '../../session.ts'
import { colorOfNode } from '../../theme.ts'
import { ClusterChoice } from '../../ui/cluster-choice.tsx'
import { Badge, Button, ListTable, PageHeader, type Tone } from '../../ui/controls.tsx'
import { Dialog, showDialog, toast } from '../../ui/dialogs.tsx'
import { formatCount, formatDuration, formatShort, plural } from '../../ui/format.ts'
import { Empty, Loaded, Notice } from '../../ui/states.tsx'
import type { Resource } from '../../ui/use-resource.ts'
import { Chart, type ChartKind } from './chart.tsx'
import type { Sample } from './figure-history.ts'
import { describeRole, isDown, Topology } from './topology.tsx'

const RATE = { format: formatShort, total: 'sum', axisMin: 10 } as const
const LATENCY = { format: formatDuration, total: 'max', axisMin: 10 } as const
const BYTES = { format: describeBytes, total: 'max', axisMin: 4096 } as const

const CHARTS: readonly ChartKind[] = [
  { ...RATE, figure: 'writesPerSecond', title: 'Writes per second' },
  { ...RATE, figure: 'readsPerSecond', title: 'Reads per second' },
  { ...RATE, figure: 'errorsPerSecond', title: 'Errors per second' },
  { ...LATENCY, figure: 'writeP99Ms', title: 'Write latency, p99' },
  { ...LATENCY, figure: 'readP99Ms', title: 'Read latency, p99' },
  { ...LATENCY, figure: 'fsyncP99Ms', title: 'Fsync latency, p99' },
  { ...RATE, total: 'max', figure: 'lagEntries', title: 'Replication lag, entries' },
  { ...BYTES, figure: 'logBytesPerSecond', title: 'Log bytes per second' },
  { ...BYTES, figure: 'residentBytes', title: 'Memory' },
]

export function describeHealth(
  cluster: Resource<Cluster>,
): { tone: Tone; text: string } | undefined {
  const { data, error } = cluster
  if (error) return { tone: 'danger', text: 'Not responding' }
  if (!data) return undefined
  if (!data.healthy) return { tone: 'danger', text: data.leaderId ? 'Unhealthy' : 'No leader' }
  return problemsOf(data).length > 0
    ? { tone: 'warning', text: 'Needs attention' }
    : { tone: 'good', text: 'Healthy' }
}

/**
 * The problems to display. The redundancy warning is omitted for a single-node cluster, where it
 * always applies. The page already shows this under "Fault tolerance".
 */
function problemsOf({ problems, members }: Cluster): readonly string[] {
  return problems.filter((problem) => members.length > 1 || !problem.startsWith('1 of 1 voters'))
}

export function ClusterPage(props: { cluster: Resource<Cluster>; figures: readonly Sample[] }) {
  const { me } = useSession()
  const health = describeHealth(props.cluster)
  return (
    <div class="page">
      <PageHeader title="Cluster">
        <span role="status">
          {health && (
            <Badge dot tone={health.tone}>
              {health.text}
            </Badge>
          )}
        </span>
        <ClusterChoice />
      </PageHeader>
      <Loaded from={props.cluster}>
        {(cluster) => (
          <>
            <section class={`card overview ${props.cluster.error ? 'outdated' : ''}`}>
              <h2 class="unseen">Members</h2>
              <div class="canvas">
                <Topology members={cluster.members} />
              </div>
              <div class="details">
                <Facts cluster={cluster} isKnown={!props.cluster.error} />
                <MemberList
                  members={cluster.members}
                  isKnown={!props.cluster.error}
                  reload={props.cluster.reload}
                />
              </div>
            </section>
            {problemsOf(cluster).length > 0 && (
              <Notice tone={cluster.healthy ? 'warning' : 'danger'}>
                {problemsOf(cluster).map((problem) => (
                  <div class="sentence" title={problem}>
                    {problem.replace(/cannot open \S+ to \S+ /, '')}
                  </div>
                ))}
              </Notice>
            )}
            <h2 class="unseen">Last 15 minutes</h2>
            {hasRole(me, 'read') ? (
              <div class="charts">
                {CHARTS.map((kind) => (
                  <Chart kind={kind} members={cluster.members} samples={props.figures} />
                ))}
              </div>
            ) : (
              <Empty icon={ChartLine} title="Charts are not available with this token">
                Viewing load and latency metrics requires the read role on all databases.
              </Empty>
            )}
          </>
        )}
      </Loaded>
    </div>
  )
}

function Facts({ cluster, isKnown }: { cluster: Cluster; isKnown: boolean }) {
  const { members, leaderId, term, toleratedFailures } = cluster
  const facts = {
    Leader: members.find(({ id }) => id === leaderId)?.name ?? 'None',
    'Members up': `${members.filter((member) => !isDown(member)).length} of ${members.length}`,
    'Fault tolerance': toleratedFailures > 0 ? plural(toleratedFailures, 'node') : 'None',
    Term: formatCount(term),
  }
  return (
    <dl class="facts">
      {Object.entries(facts).map(([name, value]) => (
        <div>
          <dt>{name}</dt>
          {isKnown ? <dd title={value}>{value}</dd> : <dd>Unknown</dd>}
        </div>
      ))}
    </dl>
  )
}

function MemberList(props: { members: readonly Member[]; isKnown: boolean; reload: () => void }) {
  const { members, isKnown, reload } = props
  const { gateway, me } = useSession()
  const askToTransfer = ({ id, name }: Member): void => {
    const transfer = async (): Promise<void> => {
      await gateway.send('PUT', ['cluster', 'leader'], { nodeId: id })
      toast(`${name} is now the leader`)
      reload()
    }
    showDialog(
      <Dialog title={`Make ${name} the leader?`} action="Transfer leadership" onSubmit={transfer}>
        <p>Writes will pause briefly. Any transactions that remain open will be rolled back.</p>
      </Dialog>,
    )
  }
  return (
    <ListTable
      label="Members"
      headings={['Node', 'Role', 'Address', 'Version', 'Read lease', '#Uptime', '#Lag', '']}
    >
      {members.map((member) => (
        <tr key={member.id}>
          <th scope="row">
            <i class="dot" style={{ color: `var(${colorOfNode(member.id)})` }} />
            {member.name}
            <small>
              #{member.id} {member.failureDomain}
            </small>
          </th>
          <td title={member.problem ?? ''}>
            {isKnown ? (
              <Badge tone={toneOf(member)}>{describeRole(member)}</Badge>
            ) : (
              <Badge>unknown</Badge>
            )}
          </td>
          <td class="mono muted">{member.address}</td>
          <td class="muted">{member.version ?? '–'}</td>
          <td class="muted">{member.hasReadLease ? 'yes' : 'no'}</td>
          <td class="number">{member.uptimeMs === null ? '–' : formatDuration(member.uptimeMs)}</td>
          <td class="number">
            {member.lagEntries === null ? '–' : formatCount(member.lagEntries)}
          </td>
          <td class="row-actions">
            {hasRole(me, 'admin') && member.role === 'voter' && member.state === 'follower' && (
              <Button label={`Make leader: ${member.name}`} onClick={() => askToTransfer(member)}>
                Make leader
              </Button>
            )}
          </td>
        </tr>
      ))}
    </ListTable>
  )
}

function toneOf(member: Member): Tone {
  if (isDown(member)) return 'danger'
  return member.state === 'leader' ? 'accent' : member.state === 'electing' ? 'warning' : 'neutral'
}
