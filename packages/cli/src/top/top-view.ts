import { describeBytes } from '@quorumlite/wire'
import { counted, printable } from '../output.ts'
import { displayWidth, fit, pad } from '../rendering/display-width.ts'
import type { Figures, NodeFigures } from '@quorumlite/cluster'
import type { BusyStatement } from './busiest-statements.ts'

export interface ViewLine {
  readonly text: string
  readonly style?: 'heading' | 'problem' | undefined
}

type Column = readonly [title: string, cell: (node: NodeFigures) => string]

const NAME_WIDTH_MAX = 14
const SLOW_STATEMENTS_MAX = 10

/** The columns of the three tables of `top`. Each table fits into 80 characters. */
const TABLES: readonly (readonly Column[])[] = [
  [
    ['state', ({ state }) => state],
    column('term', 'term'),
    column('lag', 'lagEntries'),
    column('writes/s', 'writesPerSecond'),
    column('reads/s', 'readsPerSecond'),
    column('errors/s', 'errorsPerSecond'),
    column('clients', 'clients'),
  ],
  [
    column('write', 'writeP99Ms', formatDuration),
    column('execute', 'executeP99Ms', formatDuration),
    column('replicate', 'replicateP99Ms', formatDuration),
    column('fsync', 'fsyncP99Ms', formatDuration),
    column('read', 'readP99Ms', formatDuration),
    column('queued', 'writeQueue'),
    column('to apply', 'applyQueue'),
  ],
  [
    column('log/s', 'logBytesPerSecond', formatBytes),
    column('checkpoint/s', 'checkpointBytesPerSecond', formatBytes),
    column('disk free', 'diskFreeBytes', formatBytes),
    column('pages', 'pageBytes', formatBytes),
    column('process', 'residentBytes', formatBytes),
    column('sessions', 'sessions'),
  ],
]

const BLANK: ViewLine = { text: '' }

/** The screen of `top`. */
export function renderView(
  nodes: readonly NodeFigures[],
  time: Date,
  statements: readonly BusyStatement[] = [],
): ViewLine[] {
  const ready = `${nodes.filter(isReady).length} of ${counted(nodes.length, 'node')} ready`
  const lines = [
    { text: `quorumlite  ${time.toTimeString().slice(0, 8)}  ${ready}  (latencies: p99)` },
    ...nodes.flatMap(({ nodeId, error }): ViewLine[] =>
      error === undefined ? [] : [{ text: `node ${nodeId}: ${error}`, style: 'problem' }],
    ),
    ...TABLES.flatMap((columns) => [BLANK, ...renderTable(columns, nodes)]),
    BLANK,
    ...renderBusiest(statements),
    ...renderSlowStatements(nodes),
  ]
  return lines.map((line) => ({ ...line, text: printable(line.text) }))
}

function isReady({ state }: NodeFigures): boolean {
  return state === 'leader' || state === 'follower'
}

function renderTable(columns: readonly Column[], nodes: readonly NodeFigures[]): ViewLine[] {
  const titles = ['node', ...columns.map(([title]) => title)]
  const rows = nodes.map((node) => [
    fit(`${node.nodeId} ${node.name}`, NAME_WIDTH_MAX),
    ...columns.map(([, cell]) => cell(node)),
  ])
  // A minimum width keeps the columns in place when figures change.
  const widths = titles.map((_, i) =>
    Math.max(5, ...[titles, ...rows].map((row) => displayWidth(row[i]!))),
  )
  const join = (row: string[]): string =>
    row.map((cell, i) => pad(cell, widths[i]!, i === 0 ? 'left' : 'right')).join('  ')
  return [
    { text: join(titles), style: 'heading' },
    ...nodes.map((node, i): ViewLine => ({
      text: join(rows[i]!),
      style: isReady(node) ? undefined : 'problem',
    })),
  ]
}

function renderBusiest(statements: readonly BusyStatement[]): ViewLine[] {
  if (statements.length === 0) return []
  const lines = statements.map(({ database, sql, calls, totalMs }) => ({
    text: `${calls}x, ${formatDuration(totalMs)} in total, ${database}: ${sql}`,
  }))
  return [{ text: 'busiest statements', style: 'heading' }, ...lines, BLANK]
}

function renderSlowStatements(nodes: readonly NodeFigures[]): ViewLine[] {
  const lines = nodes
    .flatMap(({ nodeId, slowStatements }) => slowStatements.map((slow) => ({ nodeId, ...slow })))
    .toSorted((a, b) => b.lastAtMs - a.lastAtMs)
    .slice(0, SLOW_STATEMENTS_MAX)
    .flatMap(({ nodeId, database, sql, plan, count, maxMs }) => [
      `${count}x up to ${formatDuration(maxMs)}, node ${nodeId}, ${database}: ${sql}`,
      ...plan.map((step) => `    ${step}`),
    ])
  if (lines.length === 0) return [{ text: 'no slow statements' }]
  return [{ text: 'slow statements', style: 'heading' }, ...lines.map((text) => ({ text }))]
}

function column(title: string, figure: keyof Figures, format = formatCount): Column {
  return [title, ({ [figure]: value }) => (value === undefined ? '-' : format(value))]
}

function formatCount(count: number): string {
  return count.toFixed(count > 0 && count < 0.95 ? 1 : 0)
}

function formatDuration(ms: number): string {
  return ms < 999.5 ? `${round(ms)}ms` : `${round(ms / 1_000)}s`
}

function formatBytes(bytes: number): string {
  const [amount, unit] = describeBytes(bytes).split(' ') as [string, string]
  return unit === 'B' ? amount : `${round(Number(amount))}${unit[0]}`
}

function round(value: number): string {
  return value.toFixed(value < 9.95 ? 1 : 0)
}
