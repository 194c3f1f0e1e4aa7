import { History, RotateCcw } from 'lucide'
import { useState } from 'preact/hooks'
import type { Gateway } from '../api/gateway.ts'
import type { ArchivedDatabase, Cluster } from '../api/types.ts'
import { linkTo } from '../route.ts'
import { useSession } from '../session.ts'
import { Badge, Button, Field, ListTable, NameInput, PageHeader } from '../ui/controls.tsx'
import { Dialog, showDialog, toast } from '../ui/dialogs.tsx'
import { formatDuration, formatTime } from '../ui/format.ts'
import { useSearch } from '../ui/search.tsx'
import { Empty, Loaded, Notice } from '../ui/states.tsx'
import { useResource } from '../ui/use-resource.ts'

const ABOUT =
  'Restore any database to a point in time. A restore creates a new database and leaves existing ones unchanged.'

const CURRENT_LAG_MS = 3_000

/** A range of time, in milliseconds since the Unix epoch. */
interface Span {
  readonly from: number
  readonly to: number
}

type Archiver = Cluster['archiver'] | undefined

export function ArchivePage({ archiver }: { archiver: Archiver }) {
  if (useSession().me.hasArchive) return <ArchiveList archiver={archiver} />
  return (
    <div class="page">
      <PageHeader title="Archive" about={ABOUT} />
      <div class="card">
        <Empty icon={History} title="No archive is configured on this gateway">
          Start the nodes and the gateway with <code>--archive s3://bucket/app</code>, or pass a
          directory instead. You can then undo mistakes such as an accidental DELETE from this page.
        </Empty>
      </div>
    </div>
  )
}

function ArchiveList({ archiver }: { archiver: Archiver }) {
  const { gateway } = useSession()
  const list = useResource((signal) => gateway.get('archive', signal), [], 10_000)
  const all = list.data?.databases.filter(({ ranges }) => ranges.length > 0) ?? []
  const search = useSearch('Find a database', all, ({ name }) => name)
  const whole = all
    .map(spanOf)
    .reduce((a, b) => ({ from: Math.min(a.from, b.from), to: Math.max(a.to, b.to) }), {
      from: Infinity,
      to: 0,
    })
  // The ranges are fetched again, because the list may be ten seconds old, and the mistake that the
  // user wants to undo may be more recent.
  const askToRestore = async (listed: ArchivedDatabase): Promise<void> => {
    const fresh = await gateway.get('archive').catch(() => undefined)
    const database = fresh?.databases.find(({ id, ranges }) => id === listed.id && ranges[0])
    showDialog(<RestoreDialog gateway={gateway} database={database ?? listed} />)
  }
  return (
    <div class="page">
      <PageHeader title="Archive" about={ABOUT}>
        {archiver && <ArchiverState of={archiver} />}
        {search.input}
      </PageHeader>
      {archiver?.error && (
        <Notice tone="danger">New commits are not being archived: {archiver.error}</Notice>
      )}
      <Loaded from={list}>
        {() => (
          <div class="card">
            {all.length === 0 ? (
              <Empty icon={History} title="Nothing has been archived yet">
                The first snapshots should appear shortly after startup. If they do not, check the
                Cluster page for problems.
              </Empty>
            ) : (
              <ListTable
                label="Archived databases"
                headings={['Database', 'From', 'Recovery window', 'To', '']}
              >
                {search.matches.map((database) => (
                  <tr key={database.id}>
                    <th scope="row">
                      {database.name}{' '}
                      {database.state !== 'current' && (
                        <Badge tone="warning">{database.state}</Badge>
                      )}
                    </th>
                    <td class="muted">{formatTime(spanOf(database).from)}</td>
                    <td class="wide">
                      <Ranges of={database} within={whole} />
                    </td>
                    <td class="muted">{formatTime(spanOf(database).to)}</td>
                    <td class="row-actions">
                      <Button
                        icon={RotateCcw}
                        label={`Restore as of… ${database.name}`}
                        onClick={() => askToRestore(database)}
                      >
                        Restore as of…
                      </Button>
                    </td>
                  </tr>
                ))}
              </ListTable>
            )}
            {search.note}
          </div>
        )}
      </Loaded>
    </div>
  )
}

function ArchiverState({ of: { state, lagMs, error } }: { of: NonNullable<Archiver> }) {
  const isBroken = error !== null || state === 'silent'
  const isCurrent = state === 'following' && !isBroken && lagMs < CURRENT_LAG_MS
  return (
    <Badge dot tone={isBroken ? 'danger' : isCurrent ? 'good' : 'warning'}>
      {isCurrent
        ? 'Up to date'
        : state === 'starting'
          ? 'Starting'
          : `${formatDuration(lagMs)} behind`}
    </Badge>
  )
}

function spansOf({ ranges }: ArchivedDatabase): Span[] {
  return ranges.map(({ from, to }) => ({ from: Date.parse(from), to: Date.parse(to) }))
}

function spanOf(database: ArchivedDatabase): Span {
  const spans = spansOf(database)
  return { from: spans[0]!.from, to: spans.at(-1)!.to }
}

function Ranges({ of: database, within }: { of: ArchivedDatabase; within: Span }) {
  const length = within.to - within.from
  const percent = (ms: number): string => `${length > 0 ? (100 * ms) / length : 0}%`
  const gaps = database.ranges.length - 1
  return (
    <div class={`ranges ${database.state}`} role="img" aria-label={`Gaps: ${gaps}`}>
      {spansOf(database).map(({ from, to }) => (
        <i style={{ left: percent(from - within.from), right: percent(within.to - to) }} />
      ))}
    </div>
  )
}

const SHORTCUTS = [
  ['1 min ago', 60_000],
  ['10 min ago', 600_000],
  ['1 h ago', 3_600_000],
  ['1 day ago', 86_400_000],
] as const

function RestoreDialog({ gateway, database }: { gateway: Gateway; database: ArchivedDatabase }) {
  const span = spanOf(database)
  const [first, last] = [Math.floor(span.from / 1000), Math.ceil(span.to / 1000)]
  const [second, setSecond] = useState(last)
  const [name, setName] = useState<string>()
  // The user picks whole seconds, while ranges begin and end at fractions of a second. So each
  // range is rounded outwards here, and the chosen time is then clamped to the exact range.
  const range = spansOf(database).find(
    ({ from, to }) => Math.floor(from / 1000) <= second && second <= Math.ceil(to / 1000),
  )
  const at = range && new Date(Math.max(range.from, Math.min(range.to, second * 1000)))
  const local = (seconds: number): string => formatTime(seconds * 1000).replace(' ', 'T')
  const suggestion = `${database.name.slice(0, 56)}-${local(second).slice(11).replaceAll(':', '')}`
  return (
    <Dialog
      title={`Restore ${database.name}`}
      action="Restore"
      wide
      onSubmit={async (field) => {
        const as = field('name')
        const body = { id: database.id, at: at ?? new Date(second * 1000), as }
        const restored = await gateway.send<{ at: string }>(
          'POST',
          ['archive', 'restores'],
          body,
          Infinity,
        )
        toast(`Restored ${as} as of ${formatTime(restored.at)}`)
        location.hash = linkTo('databases', as)
      }}
    >
      <Field label={`As of (${Intl.DateTimeFormat().resolvedOptions().timeZone})`}>
        <input
          type="datetime-local"
          required
          step={1}
          min={local(first)}
          max={local(last)}
          value={local(second)}
          onChange={({ currentTarget: { value } }) => value && setSecond(Date.parse(value) / 1000)}
        />
      </Field>
      <div class="scrubber">
        <Ranges of={database} within={span} />
        <input
          type="range"
          aria-label="Time"
          aria-valuetext={formatTime(second * 1000)}
          min={first}
          max={last}
          value={second}
          onInput={({ currentTarget }) => setSecond(Number(currentTarget.value))}
        />
        <small>{formatTime(first * 1000)}</small>
        <small>{formatTime(last * 1000)}</small>
      </div>
      <div class="actions">
        <Button onClick={() => setSecond(last)}>Latest</Button>
        {SHORTCUTS.map(([text, ms]) => {
          const then = Math.floor((Date.now() - ms) / 1000)
          return (
            <Button disabled={then < first || then > last} onClick={() => setSecond(then)}>
              {text}
            </Button>
          )
        })}
      </div>
      {!range && <Notice tone="warning">The archive does not cover this point in time.</Notice>}
      <div onInput={({ target }) => setName((target as HTMLInputElement).value)}>
        <Field
          label="New database name"
          help="Only roles granted on all databases will apply to the new database."
        >
          <NameInput name="name" value={name ?? suggestion} />
        </Field>
      </div>
    </Dialog>
  )
}
