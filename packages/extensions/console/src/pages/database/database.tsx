import { Eye, SquareTerminal, Table2, Upload } from 'lucide'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { SqlClient } from '../../api/sql-client.ts'
import { linkTo } from '../../route.ts'
import { hasRole, useSession, useSqlClient } from '../../session.ts'
import { describeTable, listTables, type TableEntry } from '../../sql/schema.ts'
import { Badge, Button, Choice, Icon } from '../../ui/controls.tsx'
import { showDialog } from '../../ui/dialogs.tsx'
import { useSearch } from '../../ui/search.tsx'
import { Empty, Loaded } from '../../ui/states.tsx'
import { useResource } from '../../ui/use-resource.ts'
import { CsvDialog } from './csv-dialog.tsx'
import type { RowChoice } from './row-choice.ts'
import { TableData } from './table-data.tsx'
import { TableSchema } from './table-schema.tsx'

export function DatabasePage(props: { database: string; table: string | undefined }) {
  const { database } = props
  const { gateway, me } = useSession()
  const [loads, setLoads] = useState(0)
  const client = useSqlClient(database)
  const tables = useResource((signal) => listTables(client, signal), [client, loads])
  const search = useSearch('Find a table', tables.data ?? [], ({ name }) => name)
  const chosen =
    props.table === undefined
      ? (tables.data?.find(({ kind }) => kind === 'table') ?? tables.data?.[0])
      : // A foreign key may name its table in another case.
        (tables.data?.find(({ name }) => name === props.table) ??
        tables.data?.find(({ name }) => name.toLowerCase() === props.table!.toLowerCase()))
  const importCsv = (): void =>
    showDialog(
      <CsvDialog
        gateway={gateway}
        database={database}
        tables={(tables.data ?? []).filter(({ kind }) => kind !== 'view').map(({ name }) => name)}
        onLoaded={(table) => {
          location.hash = linkTo('databases', database, table)
          setLoads((count) => count + 1)
        }}
      />,
    )
  return (
    <div class="workspace">
      <header class="toolbar">
        <h1 class="crumbs">
          <a href={linkTo('databases')}>Databases</a> <span aria-hidden="true">/</span> {database}
        </h1>
        {hasRole(me, 'write', database) && (
          <Button icon={Upload} onClick={importCsv}>
            Import CSV
          </Button>
        )}
        <a class="button" href={linkTo('query', database)}>
          <Icon of={SquareTerminal} />
          Query
        </a>
      </header>
      <Loaded from={tables}>
        {(all) =>
          all.length === 0 ? (
            <Empty icon={Table2} title="No tables yet">
              Create one in the <a href={linkTo('query', database)}>query editor</a>, with a
              migration, or from a CSV file.
            </Empty>
          ) : (
            <div class="panes">
              <nav class="side-pane" aria-label="Tables and views">
                {search.input}
                {search.matches.map((entry) => (
                  <a
                    href={linkTo('databases', database, entry.name)}
                    aria-current={entry === chosen ? 'page' : undefined}
                    title={entry.name}
                  >
                    <Icon of={entry.kind === 'view' ? Eye : Table2} size={14} />
                    <span>{entry.name}</span>
                  </a>
                ))}
                {search.note}
              </nav>
              {chosen ? (
                <TablePane
                  key={`${loads} ${chosen.name}`}
                  client={client}
                  database={database}
                  entry={chosen}
                  reloadEntry={tables.reload}
                />
              ) : (
                <Empty icon={Table2} title="Table not found">
                  The table may have been dropped or renamed.
                </Empty>
              )}
            </div>
          )
        }
      </Loaded>
    </div>
  )
}

const VIEWS = [
  ['data', 'Data'],
  ['schema', 'Schema'],
] as const

function TablePane(props: {
  client: SqlClient
  database: string
  entry: TableEntry
  reloadEntry: () => void
}) {
  const { client, database, entry, reloadEntry } = props
  const [view, setView] = useState<'data' | 'schema'>('data')
  const [choice, setChoice] = useState<RowChoice>({ columns: [], filters: [] })
  const table = useResource((signal) => describeTable(client, entry, signal), [])
  const firstEntry = useRef(entry).current
  useEffect(() => {
    if (entry !== firstEntry) table.reload()
  }, [entry])
  return (
    <section class="main-pane">
      <header class="toolbar">
        <h2 class="clipped">{entry.name}</h2>
        {entry.kind !== 'table' && <Badge>{entry.kind}</Badge>}
        {entry.kind === 'table' && !entry.hasRowid && <Badge>without rowid</Badge>}
        <span class="spacer" />
        <Choice label="View" value={view} options={VIEWS} onChange={setView} />
      </header>
      <Loaded from={table}>
        {(described) =>
          view === 'data' ? (
            <TableData
              client={client}
              database={database}
              table={described}
              choice={choice}
              onChoose={setChoice}
              reloadTable={reloadEntry}
            />
          ) : (
            <TableSchema client={client} database={database} table={described} />
          )
        }
      </Loaded>
    </section>
  )
}
