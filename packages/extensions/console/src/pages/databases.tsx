import {
  ArrowRightLeft,
  Copy,
  Database as DatabaseIcon,
  Download,
  Plus,
  SquareTerminal,
  Trash2,
  Upload,
} from 'lucide'
import { useState } from 'preact/hooks'
import { describeBytes } from '@quorumlite/wire/browser'
import { exportDatabase, importDatabase, isInWalMode, saveFile } from '../api/file-transfer.ts'
import type { Gateway } from '../api/gateway.ts'
import type { Database } from '../api/types.ts'
import { linkTo } from '../route.ts'
import { hasRole, useSession } from '../session.ts'
import { Button, Field, Icon, ListTable, NameInput, PageHeader } from '../ui/controls.tsx'
import { Dialog, showDialog, toast } from '../ui/dialogs.tsx'
import { formatCount } from '../ui/format.ts'
import { useSearch } from '../ui/search.tsx'
import { Empty, Loaded, Notice } from '../ui/states.tsx'
import { useResource } from '../ui/use-resource.ts'

export function DatabasesPage() {
  const { gateway, me } = useSession()
  const list = useResource((signal) => gateway.get('databases', signal), [], 5_000)
  const search = useSearch('Find a database', list.data?.databases ?? [], ({ name }) => name)
  const change = { gateway, reload: list.reload }
  const largest = (list.data?.databases ?? []).reduce((most, { bytes }) => Math.max(most, bytes), 1)
  return (
    <div class="page">
      <PageHeader
        title="Databases"
        about={`Each SQLite database is replicated to every member${me.fleet ? ' of its cluster' : ''}.`}
      >
        {search.input}
        {hasRole(me, 'admin') && (
          <>
            <Button icon={Upload} onClick={() => showDialog(<ImportDialog {...change} />)}>
              Import
            </Button>
            <Button
              look="primary"
              icon={Plus}
              onClick={() => showDialog(<CreateDialog {...change} />)}
            >
              New database
            </Button>
          </>
        )}
      </PageHeader>
      <Loaded from={list}>
        {({ databases }) => (
          <div class="card">
            {databases.length === 0 ? (
              <Empty icon={DatabaseIcon} title="No databases">
                There are no databases that this token has permission to read.
              </Empty>
            ) : (
              <ListTable
                label="Databases"
                headings={[
                  'Name',
                  ...(me.fleet ? ['Cluster'] : []),
                  '#Size',
                  '#Limit',
                  '#Commits',
                  '',
                ]}
              >
                {search.matches.map((database) => (
                  <DatabaseRow
                    key={database.name}
                    database={database}
                    largest={largest}
                    {...change}
                  />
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

interface Change {
  readonly gateway: Gateway
  readonly reload: () => void
}

function DatabaseRow(props: Change & { database: Database; largest: number }) {
  const { me } = useSession()
  const { database, largest, ...change } = props
  const { name, bytes, bytesMax, commits, cluster } = database
  const action = (icon: typeof Copy, label: string, dialog: preact.VNode) => (
    <Button look="quiet" icon={icon} label={label} onClick={() => showDialog(dialog)} />
  )
  return (
    <tr>
      <th scope="row" class="wide">
        <a class="with-icon" href={linkTo('databases', name)}>
          <Icon of={DatabaseIcon} />
          {name}
        </a>
      </th>
      {me.fleet && <td class="muted">{cluster}</td>}
      <td class="number">
        {describeBytes(bytes)}
        <span class="meter">
          <i style={{ width: `${(100 * bytes) / largest}%` }} />
        </span>
      </td>
      <td class="number muted">{describeBytes(bytesMax)}</td>
      <td class="number">{formatCount(commits)}</td>
      <td class="row-actions">
        <a class="button quiet square" href={linkTo('query', name)} title={`Query ${name}`}>
          <Icon of={SquareTerminal} />
        </a>
        {hasRole(me, 'admin') &&
          action(Copy, `Copy ${name}`, <CreateDialog copyOf={name} {...change} />)}
        {hasRole(me, 'admin') &&
          me.fleet &&
          action(
            ArrowRightLeft,
            `Move ${name}`,
            <MoveDialog database={database} clusters={me.fleet.clusters} {...change} />,
          )}
        {hasRole(me, 'admin', name) && (
          <>
            {action(Download, `Export ${name}`, <ExportDialog database={database} {...change} />)}
            {action(
              Upload,
              `Replace ${name} with a file`,
              <ImportDialog replaces={name} {...change} />,
            )}
            {action(Trash2, `Drop ${name}`, <DropDialog database={database} {...change} />)}
          </>
        )}
      </td>
    </tr>
  )
}

function CreateDialog({ gateway, reload, copyOf }: Change & { copyOf?: string }) {
  return (
    <Dialog
      title={copyOf ? `Copy ${copyOf}` : 'New database'}
      action={copyOf ? 'Copy' : 'Create'}
      onSubmit={async (field) => {
        await gateway.send(
          'POST',
          ['databases'],
          { name: field('name'), copyOf },
          copyOf ? Infinity : undefined,
        )
        toast(`Created ${field('name')}`)
        reload()
      }}
    >
      {copyOf && (
        <p>
          Copying does not block writes. Within a cluster, it takes milliseconds regardless of
          database size.
        </p>
      )}
      <Field label="Name" help="Letters, digits, dots, dashes and underscores.">
        <NameInput name="name" value={copyOf ? `${copyOf}-copy` : ''} />
      </Field>
    </Dialog>
  )
}

function MoveDialog(props: Change & { database: Database; clusters: readonly string[] }) {
  const { name, bytes, cluster } = props.database
  return (
    <Dialog
      title={`Move ${name}`}
      action="Move"
      onSubmit={async (field) => {
        await props.gateway.send('POST', ['fleet', 'moves'], { database: name, to: field('to') })
        location.hash = linkTo('fleet')
      }}
    >
      <p>
        The database's {describeBytes(bytes)} of data will be copied from {cluster} while it stays
        online. At the end of the move, writes pause for the duration of a few commits.
      </p>
      <Field label="Destination cluster">
        <select name="to" required>
          {props.clusters.map((each) => each !== cluster && <option>{each}</option>)}
        </select>
      </Field>
    </Dialog>
  )
}

function ExportDialog({ gateway, database: { name, bytes } }: Change & { database: Database }) {
  return (
    <Dialog
      title={`Export ${name}`}
      action="Download"
      onSubmit={async (_, onProgress) =>
        saveFile(`${name}.db`, await exportDatabase(gateway, name, onProgress))
      }
    >
      <p>
        Download a snapshot as an SQLite file of {describeBytes(bytes)}. Writes can continue during
        the export.
      </p>
    </Dialog>
  )
}

function ImportDialog({ gateway, reload, replaces }: Change & { replaces?: string }) {
  const [chosen, setChosen] = useState<{ file: File; hasWal: boolean }>()
  const suggestion = chosen?.file.name.replace(/\.\w+$/, '').replace(/^[.-]|[^\w.-]/g, '_')
  return (
    <Dialog
      title={replaces ? `Replace ${replaces} with a file` : 'Import an SQLite file'}
      action={replaces ? 'Replace all content' : 'Import'}
      danger={!!replaces}
      confirmation={replaces}
      onSubmit={async (field, onProgress) => {
        const name = replaces ?? field('name')
        await importDatabase(gateway, { name, file: chosen!.file, replace: !!replaces }, onProgress)
        toast(`Imported ${name}`)
        reload()
      }}
    >
      {replaces && <p>All tables and rows in the database will be replaced atomically.</p>}
      <Field
        label="File"
        help="To import an SQL script, or a file with a page size other than 4096, use quorumlite load."
      >
        <input
          type="file"
          required
          onChange={async ({ currentTarget: { files } }) => {
            const file = files?.[0]
            setChosen(file && { file, hasWal: await isInWalMode(file) })
          }}
        />
      </Field>
      {chosen?.hasWal && (
        <Notice tone="warning">
          This database is in WAL mode, so its latest commits may be in {chosen.file.name}-wal,
          which a browser cannot see. Close the program that is using the database, or import both
          files with quorumlite load.
          <label class="check">
            <input key={chosen.file} type="checkbox" required /> There is no {chosen.file.name}-wal
            file, or it is empty
          </label>
        </Notice>
      )}
      {!replaces && (
        <Field label="Name">
          <NameInput name="name" value={suggestion ?? ''} />
        </Field>
      )}
    </Dialog>
  )
}

function DropDialog({
  gateway,
  reload,
  database: { name, bytes },
}: Change & { database: Database }) {
  return (
    <Dialog
      title={`Drop ${name}?`}
      action="Drop database"
      danger
      confirmation={name}
      onSubmit={async () => {
        await gateway.send('DELETE', ['databases', name])
        toast(`Dropped ${name}`)
        reload()
      }}
    >
      <p>
        This deletes the database's grants and its {describeBytes(bytes)} of data on all members.
        You can recover the database only from an archive or an export.
      </p>
    </Dialog>
  )
}
