import type { ClusterStatus, FaultTolerance, NodeReport } from '@quorumlite/cluster'
import { formatAddress, withoutPeer } from '@quorumlite/transport'
import type { SqlValue } from '@quorumlite/wire'
import { counted, printable } from '../output.ts'
import { displayWidth, fit } from '../rendering/display-width.ts'
import { table } from '../rendering/table-layout.ts'
import { describePages } from '../parse-size.ts'

const SCREEN_COLUMNS = 100
/** A standard terminal has 24 rows, of which the next prompt takes one. */
const SCREEN_ROWS = 23
/**
 * The rows that the summary always needs: the verdict, the head of the table, and the empty lines
 * around the table.
 */
const FRAME_ROWS = 5
/** The table of nodes gets at least this many rows, however many problems there are. */
const NODE_ROWS_MIN = 4

/**
 * Formats the overall health, problems and nodes on one screen, with a count of any omitted items.
 */
export function summarizeStatus(cluster: ClusterStatus): string {
  const footer = [
    describeTolerance(cluster.tolerates),
    ...describeSize(cluster),
    ...describeArchive(cluster),
    ...describeFleet(cluster),
    ...summarizeQuarantined(cluster),
    'use --verbose for details',
  ].map((line) => fit(line, SCREEN_COLUMNS))
  const rows = SCREEN_ROWS - FRAME_ROWS - footer.length
  const problems = listProblems(cluster, rows - Math.min(cluster.nodes.length, NODE_ROWS_MIN))
  const nodes = listNodes(cluster, rows - problems.length)
  return [describeVerdict(cluster), ...problems, '', nodes, '', ...footer].join('\n')
}

export function describeVerdict({ healthy, problems, leaderId, nodes }: ClusterStatus): string {
  const count = problems.length === 0 ? '' : `, ${counted(problems.length, 'problem')}`
  const answering = nodes.filter(({ status }) => status).length
  const leader = leaderId === undefined ? 'no leader' : `node ${leaderId} is the leader`
  const verdict = healthy ? 'healthy' : 'NOT HEALTHY'
  return `${verdict}${count}: ${leader}, ${answering} of ${counted(nodes.length, 'node')} responding`
}

export const MEMBER_COLUMNS: readonly string[] = [
  'node',
  'name',
  'role',
  'state',
  'domain',
  'term',
  'applied',
]

/** The cells of `MEMBER_COLUMNS`. */
export function describeMember({ member, role, fixedRole, status }: NodeReport): SqlValue[] {
  return [
    member.nodeId,
    member.name,
    role === fixedRole ? `${role} (fixed)` : role,
    status ? (member.provisional ? 'joining' : status.role) : 'unreachable',
    member.failureDomain ?? '',
    status?.term ?? null,
    status?.appliedIndex ?? null,
  ]
}

export function describeTolerance({ nodes, domains, criticalNodes }: FaultTolerance): string {
  if (nodes < 0) return 'the cluster has no majority'
  if (nodes === 0)
    return `the cluster cannot survive the loss of node ${criticalNodes.join(' or ')}`
  const any = (count: number, unit: string): string =>
    count > 1 ? `any ${count} ${unit}s` : `any one ${unit}`
  const ofNodes = `the cluster can survive the loss of ${any(nodes, 'node')}`
  if (domains === undefined) return ofNodes
  return domains > 0
    ? `${ofNodes}, or of ${any(domains, 'failure domain')}`
    : `${ofNodes}, but losing a failure domain could stop it`
}

export function describeArchive({ archive }: ClusterStatus): string[] {
  if (!archive) return []
  const { state, lagMs, from, to, verifiedAtMs } = archive
  const time = (timeMs: number): string => new Date(timeMs).toISOString().replace(/\.\d+/, '')
  const range = from && to ? `${time(from.timeMs)} to ${time(to.timeMs)}` : 'nothing archived yet'
  const behind = `${(lagMs / 1000).toFixed(1)} s behind`
  const verified = verifiedAtMs ? `verified ${time(verifiedAtMs)}` : 'not verified yet'
  return [`archive: ${printable(state)}, ${behind}; ${verified}`, `  timeline range: ${range}`]
}

export function describeFleet({ nodes }: ClusterStatus): string[] {
  const fleet = nodes.find(({ status }) => status?.fleet)?.status?.fleet
  if (!fleet) return []
  return [`this is cluster ${printable(fleet.cluster)} in a fleet; see 'quorumlite fleet status'`]
}

export function describeQuarantined({ nodes }: ClusterStatus): string[] {
  return nodes.flatMap(({ member, status }) =>
    (status?.setAside ?? []).map(
      (path) => `node ${member.nodeId} has quarantined data in ${printable(path)}`,
    ),
  )
}

function summarizeQuarantined({ nodes }: ClusterStatus): string[] {
  const ids = nodes.flatMap(({ member, status }) => (status?.setAside?.length ? member.nodeId : []))
  if (ids.length === 0) return []
  const subject = ids.length === 1 ? `node ${ids[0]} has` : `nodes ${ids.join(', ')} have`
  return [`${subject} quarantined data on disk`]
}

/** Problems are shown whole or not at all, because their end says what to do. */
function listProblems({ problems }: ClusterStatus, rowsMax: number): string[] {
  const wrapped = problems.map((problem) => wrap(printable(problem)))
  if (wrapped.flat().length <= rowsMax) return wrapped.flat()
  const lines = wrapped[0]!.slice(0, rowsMax - 1)
  let shown = 1
  while (shown < wrapped.length && lines.length + wrapped[shown]!.length < rowsMax)
    lines.push(...wrapped[shown++]!)
  const left = problems.length - shown
  return [...lines, left > 0 ? `! and ${counted(left, 'more problem')}` : '  …']
}

function wrap(problem: string): string[] {
  const lines: string[] = []
  let line = '!'
  for (const word of problem.split(' ')) {
    if (line.length > 1 && displayWidth(`${line} ${word}`) > SCREEN_COLUMNS) {
      lines.push(line)
      line = ' '
    }
    line = fit(`${line} ${word}`, SCREEN_COLUMNS)
  }
  return [...lines, line]
}

/**
 * Formats the table of nodes. If not all fit, the leader has priority, then the voters, then other
 * nodes that do not answer.
 */
function listNodes({ nodes, leaderId }: ClusterStatus, rowsMax: number): string {
  const rank = ({ member, voter, status }: NodeReport): number =>
    member.nodeId === leaderId ? 0 : (voter ? 1 : 3) + (status ? 1 : 0)
  const count = nodes.length <= rowsMax ? nodes.length : rowsMax - 1
  const shown = new Set(nodes.toSorted((a, b) => rank(a) - rank(b)).slice(0, count))
  const rows = nodes
    .filter((node) => shown.has(node))
    .map((node) => [
      ...describeMember(node),
      formatAddress(withoutPeer(node.member.addresses[0] ?? '')),
    ])
  const text = table([...MEMBER_COLUMNS, 'address'], rows, { width: SCREEN_COLUMNS })
  return count < nodes.length ? `${text}\nand ${counted(nodes.length - count, 'more node')}` : text
}

/**
 * Describes the number and size of the databases, as the leader reports them, or else the node that
 * has applied the most entries.
 */
function describeSize({ nodes, leaderId }: ClusterStatus): string[] {
  const statuses = nodes.flatMap(({ status }) => status ?? [])
  const known =
    statuses.find(({ nodeId }) => nodeId === leaderId) ??
    statuses.toSorted((a, b) => b.appliedIndex - a.appliedIndex)[0]
  if (!known) return []
  const pages = known.databases.reduce((sum, { pageCount }) => sum + pageCount, 0)
  return [`${counted(known.databases.length, 'database')}, ${describePages(pages)}`]
}
