import { Maximize2, Plus, RefreshCw, Rows3, Trash2, Undo2 } from 'lucide'
import { useCallback, useEffect, useMemo, useRef, useState } from 'preact/hooks'
import { quoteName } from '@quorumlite/wire/browser'
import { asOwnQuery, type SqlClient } from '../../api/sql-client.ts'
import { Grid, type GridRow, type Position } from '../../grid/grid.tsx'
import { ValueDialog } from '../../grid/value-dialog.tsx'
import { useSession } from '../../session.ts'
import type { Filter } from '../../sql/filter.ts'
import { type Table, typeForAffinity } from '../../sql/schema.ts'
import type { StagedEdits } from '../../sql/staged-edits.ts'
import { TableQuery } from '../../sql/table-query.ts'
import { differs, isInexact, type TableRow } from '../../sql/table-row.ts'
import { parseEdit, parseTypedEdit, toText, type Value } from '../../values.ts'
import { Badge, Button, Switch } from '../../ui/controls.tsx'
import { showDialog, showError, toast } from '../../ui/dialogs.tsx'
import { formatCount, plural } from '../../ui/format.ts'
import { LiveBadge } from '../../ui/live-badge.tsx'
import { Empty, ErrorNotice, Loading } from '../../ui/states.tsx'
import { type LiveState, useLiveQuery } from '../../ui/use-live-query.ts'
import { useCounter, useResource } from '../../ui/use-resource.ts'
import { CellEditor } from './cell-editor.tsx'
import { ConflictDialog } from './conflict-dialog.tsx'
import { EditActions } from './edit-actions.tsx'
import { FilterChips, FilterForm } from './filter-bar.tsx'
import { RowCache } from './row-cache.ts'
import { forColumns, type RowChoice } from './row-choice.ts'
import { useWriteAccess } from './write-access.ts'

const START: Position = { row: 0, column: 0 }
/**
 * The delay between a write and the refresh in live mode. It limits the load, because each refresh
 * counts all rows.
 */
const LIVE_PAUSE_MS = 300

const QUESTION =
  'This input is ambiguous, or cannot be stored exactly in this column. Correct it, and choose the type that you mean.'

interface TableDataProps {
  readonly client: SqlClient
  readonly database: string
  readonly table: Table
  readonly choice: RowChoice
  readonly onChoose: (choice: RowChoice) => void
  /** Loads the definition of `table` again. */
  readonly reloadTable: () => void
}

/**
 * The editable rows of a table. The grid shows the unsaved new rows first, and then the rows of the
 * query.
 */
export function TableData(props: TableDataProps) {
  const { client, database, onChoose } = props
  const { work } = useSession()
  const edits = useMemo(() => work.editsOf(database, props.table), [props.table])
  const { table, inserts } = edits
  const { columns } = table
  const { filters, order } = useMemo(
    () => forColumns(props.choice, columns),
    [props.choice, columns],
  )
  useEffect(() => {
    if (filters.length === props.choice.filters.length) return
    toast('Removed a filter on a column that no longer exists')
    onChoose({ columns, filters, order })
  }, [filters])
  const access = useWriteAccess(database, table)
  /** The rows that will be marked for deletion once their large values are loaded. */
  const marking = useRef(new Set<TableRow>()).current
  const [position, setActive] = useState(START)
  const active = useMemo(
    () => ({ ...position, column: Math.min(position.column, columns.length - 1) }),
    [position, columns],
  )
  const [editing, setEditing] = useState<{ typed?: string }>()
  const [round, reloadRows] = useCounter()
  const refresh = (): void => {
    props.reloadTable()
    reloadRows()
  }
  const [, render] = useCounter()
  const frame = useRef<HTMLDivElement>(null)
  const query = useMemo(
    () => new TableQuery(client, table, filters, order),
    [table, filters, order],
  )
  const [isLive, setLive] = useState(false)
  const earlier = useRef<RowCache | undefined>(undefined)
  const rows = useMemo(
    () => new RowCache(query, render, isLive ? earlier.current : undefined),
    [query, round],
  )
  earlier.current = rows
  // Live updates are paused while the user edits, because the rows must not move.
  const isHeld = editing !== undefined || edits.size > 0 || marking.size > 0
  const live = useWrites(database, table, isLive, rows.isLoaded && !isHeld, reloadRows)
  useEffect(() => rows.start(), [rows])
  // A failure is not shown, because saving makes the same comparison.
  useResource(() => edits.findConflicts(client), [rows])
  // The previous row count is kept during a refresh until the rows are counted again, so that the
  // user keeps their place in the table.
  const kept = useMemo<{ length: number; total?: number | undefined }>(
    () => ({ length: 0 }),
    [filters],
  )
  const total = (kept.total = rows.total ?? (isLive ? kept.total : undefined))
  kept.length = rows.total ?? Math.max(kept.length, rows.length)
  const onVisible = useCallback(
    (first: number, last: number) => rows.want(first - inserts.length, last - inserts.length),
    [rows],
  )

  const rowAt = (index: number): GridRow | undefined =>
    toGridRow(edits, index, rows.at(index - inserts.length))

  const loaded = rows.at(active.row - inserts.length)
  const edit = inserts[active.row] ?? (loaded && edits.of(loaded))
  const stored = edit?.row ?? loaded
  const row = rowAt(active.row)
  const column = columns[active.column]!
  const cell = row?.cells[active.column]
  const mayEdit = !edits.isLocked && access.maySet(column) && row?.state !== 'deleted'

  const added = inserts[active.row]
  const mayInsert = !edits.isLocked && access.mayInsert
  const mayDelete = !edits.isLocked && (access.mayDelete || added !== undefined)
  const offset = active.row - inserts.length
  const declaredType = typeForAffinity(table, column)

  // An editor or a dialog can stay open while a refresh brings other columns.
  const checkColumns = (): void => {
    if (edits.table !== table) throw new Error('The table was altered. Make this change again.')
  }
  const stage = (value: Value): void => {
    checkColumns()
    if (stored) edits.update(stored, active.column, value)
    else added?.values.set(active.column, value)
    render()
  }
  const loadWhole = async (index: number): Promise<Value> => {
    const value = await query.value(stored!, offset, index)
    if (value === undefined) throw new Error('This row no longer exists.')
    return value
  }
  const dialogProps = { column: column.name, declaredType, onChange: mayEdit ? stage : undefined }
  const isPartial = isInexact(cell) && !row?.isEdited?.(active.column)
  const openDialog = async (): Promise<void> => {
    const value = isPartial ? await loadWhole(active.column) : ((cell ?? null) as Value)
    const isInvalidText = isPartial && stored!.wholes.get(active.column)!.isInvalidText
    showDialog(<ValueDialog {...dialogProps} value={value} isInvalidText={isInvalidText} />)
  }
  const fitsLine =
    typeof cell === 'string' ? !/[\r\n]/.test(cell) : !cell || typeof cell !== 'object'
  const mayEditInPlace = row && !row.conflict && mayEdit && fitsLine && !isPartial
  const resolve = (): void => showDialog(<ConflictDialog edits={edits} onResolved={refresh} />)
  const open = (whole: boolean): void => {
    if (!row) return
    if (row.conflict) return resolve()
    if (mayEditInPlace && !whole) return setEditing({})
    openDialog().catch(showError(column.name))
  }
  // A deletion replaces all values, so saving has to compare each of them in full.
  const markForDeletion = async (target: TableRow): Promise<void> => {
    const missing = [...columns.keys()].filter(
      (i) => isInexact(target.cells[i]) && !columns[i]!.isGenerated && !target.wholes.has(i),
    )
    marking.add(target)
    try {
      if (missing.length > 0) await Promise.all(missing.map(loadWhole))
      checkColumns()
      if (!edits.isLocked) edits.toggleDeletion(target)
    } finally {
      marking.delete(target)
      render()
    }
  }
  const toggleDeletion = (): void => {
    if (added) inserts.splice(active.row, 1)
    else if (row?.conflict) resolve()
    else if (stored && row?.state === 'deleted') edits.toggleDeletion(stored)
    else if (stored && !marking.has(stored)) markForDeletion(stored).catch(showError('Delete row'))
    render()
  }
  const insert = (): void => {
    edits.insert()
    setActive({ ...START })
    frame.current!.querySelector<HTMLElement>('[role=grid]')!.focus()
  }
  const sort = (by: number): void => {
    const descending = order?.column === by
    onChoose({
      columns,
      filters,
      order: descending && order.descending ? undefined : { column: by, descending },
    })
    setActive({ row: -1, column: by })
  }
  const filter = (next: readonly Filter[]): void => {
    onChoose({ columns, filters: next, order })
    setActive({ ...active, row: 0 })
  }
  const editor = editing && (
    <CellEditor
      label={column.name}
      text={toText((cell ?? null) as Value)}
      typed={editing.typed}
      onDone={(text) => {
        setEditing(undefined)
        if (text === undefined) return
        const value = column.columnType
          ? parseTypedEdit(column.columnType, text)
          : parseEdit(declaredType, text, cell)
        if (value !== undefined && edits.table === table) stage(value)
        else showDialog(<ValueDialog {...dialogProps} value={text} question={QUESTION} />)
      }}
    />
  )

  const rowCount = inserts.length + kept.length
  return (
    <>
      <div class="toolbar">
        <FilterForm
          key={JSON.stringify(columns)}
          client={client}
          table={table}
          filters={filters}
          onChange={filter}
        />
        <span class="spacer" />
        {mayInsert && (
          <>
            <Button icon={Plus} onClick={insert}>
              Add row
            </Button>
            <Button
              icon={row?.state === 'deleted' ? Undo2 : Trash2}
              label={row?.state === 'deleted' ? 'Undo delete' : 'Delete row'}
              disabled={!row || !mayDelete}
              onClick={toggleDeletion}
            />
          </>
        )}
        <Button
          icon={Maximize2}
          label="Open full value"
          disabled={!row}
          onClick={() => open(true)}
        />
        <Switch isOn={isLive} title="Refresh rows automatically" onChange={setLive}>
          Live
        </Switch>
        <Button icon={RefreshCw} label="Refresh" onClick={refresh} />
      </div>
      <FilterChips table={table} filters={filters} onChange={filter} />
      {rows.error && <ErrorNotice error={rows.error} retry={refresh} />}
      {live.error && <ErrorNotice error={live.error} />}
      <div ref={frame} class="grid-frame">
        <Grid
          label={`Rows in ${table.name}`}
          columns={columns}
          rowCount={rowCount}
          rowAt={rowAt}
          active={active}
          onMove={setActive}
          onOpen={open}
          onType={(typed) => mayEditInPlace && setEditing({ typed })}
          onDelete={mayDelete ? toggleDeletion : undefined}
          editor={editor}
          order={order}
          onSort={sort}
          onVisible={onVisible}
        />
        {rowCount === 0 && total === undefined && !rows.error && <Loading />}
        {rowCount === 0 && total === 0 && (
          <Empty
            icon={Rows3}
            title={filters.length > 0 ? 'No rows match the filters' : 'No rows'}
          />
        )}
      </div>
      <footer class={`toolbar status ${edits.size > 0 ? 'pending' : ''}`}>
        <span role="status">
          {total !== undefined ? plural(total, 'row') : !rows.error && 'Counting…'}
        </span>
        {access.note && (
          <span class="clipped access-note" title={access.note}>
            {access.note}
          </span>
        )}
        {isLive && (isHeld ? <Badge>Paused while you edit</Badge> : <LiveBadge of={live} />)}
        <span class="spacer" />
        {edits.size > 0 ? (
          <EditActions
            client={client}
            edits={edits}
            isStaging={marking.size > 0}
            refresh={refresh}
          />
        ) : (
          <span class="keys">
            <kbd>Enter</kbd> {mayInsert ? 'edit' : 'open'}
            {mayInsert && (
              <>
                <kbd>Shift Enter</kbd> edit type, NULL or blob
              </>
            )}
            {mayDelete && (
              <>
                <kbd>Del</kbd> delete row
              </>
            )}
          </span>
        )}
      </footer>
    </>
  )
}

/** An edited row is shown as the user saw it, unless it is known to have changed since. */
function toGridRow(
  edits: StagedEdits,
  index: number,
  loaded: TableRow | undefined,
): GridRow | undefined {
  const { inserts, table } = edits
  const edit = inserts[index] ?? (loaded && edits.of(loaded))
  const label = loaded ? formatCount(index - inserts.length + 1) : 'new'
  if (!edit) return loaded && { label, cells: loaded.cells }
  const { row, values, isDeleted } = edit
  const conflict = edits.conflictOf(edit)
  const shown = conflict?.current ?? row
  return {
    label,
    cells: table.columns.map((_, i) => (values.has(i) ? values.get(i) : shown?.cells[i])),
    state: isDeleted ? 'deleted' : row ? undefined : 'new',
    isEdited: (i) => values.has(i),
    conflict: conflict && ((i) => (row && differs(row, shown!, i) ? shown!.cells[i] : undefined)),
  }
}

/** Calls `refresh` after each write to the table, as soon as `mayRefresh` is true. */
function useWrites(
  database: string,
  { name }: Table,
  isOn: boolean,
  mayRefresh: boolean,
  refresh: () => void,
): LiveState {
  // This live query only signals writes. It reads the table cheaply, and `random()` gives it a new
  // result at each run.
  const sql = asOwnQuery(`select random(), exists (select 1 from ${quoteName(name)})`)
  const live = useLiveQuery(
    database,
    useMemo(() => ({ sql }), [sql]),
    isOn,
  )
  const handled = useRef(live.result)
  const isDue = isOn && mayRefresh && live.result !== handled.current
  useEffect(() => {
    if (!isDue) return undefined
    const timer = setTimeout(() => {
      handled.current = live.result
      refresh()
    }, LIVE_PAUSE_MS)
    return () => clearTimeout(timer)
  }, [isDue, live])
  return live
}
