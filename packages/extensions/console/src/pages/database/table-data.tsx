import { Maximize2, Plus, RefreshCw, Rows3, Trash2, Undo2 } from 'lucide'
import { useCallback, useEffect, useMemo, useRef, useState } from 'preact/hooks'
import { quoteName } from '@quorumlite/wire/browser'
import type { SqlClient } from '../../api/sql-client.ts'
import { Grid, type GridRow, type Position } from '../../grid/grid.tsx'
import { ValueDialog } from '../../grid/value-dialog.tsx'
import { hasAccess, useSession } from '../../session.ts'
import { type Table, typeForAffinity } from '../../sql/schema.ts'
import { type Filter, type Order, TableQuery } from '../../sql/table-query.ts'
import { isInexact, type TableRow } from '../../sql/table-row.ts'
import { parseEdit, toText, type Value } from '../../values.ts'
import { Badge, Button, Switch } from '../../ui/controls.tsx'
import { Dialog, showDialog } from '../../ui/dialogs.tsx'
import { formatCount, plural } from '../../ui/format.ts'
import { LiveBadge } from '../../ui/live-badge.tsx'
import { Empty, ErrorNotice, Loading } from '../../ui/states.tsx'
import { type LiveState, useLiveQuery } from '../../ui/use-live-query.ts'
import { useCounter } from '../../ui/use-resource.ts'
import { CellEditor } from './cell-editor.tsx'
import { EditActions } from './edit-actions.tsx'
import { FilterChips, FilterForm } from './filter-bar.tsx'
import { RowCache } from './row-cache.ts'

const START: Position = { row: 0, column: 0 }
/**
 * The delay between a write and the refresh in live mode. It limits the load, because each refresh
 * counts all rows.
 */
const LIVE_PAUSE_MS = 300

/** Which rows are shown, and in which order. */
export interface RowChoice {
  readonly filters: readonly Filter[]
  readonly order?: Order | undefined
}

interface TableDataProps {
  readonly client: SqlClient
  readonly database: string
  readonly table: Table
  readonly choice: RowChoice
  readonly onChoose: (choice: RowChoice) => void
}

/**
 * The editable rows of a table. The grid shows the unsaved new rows first, and then the rows of the
 * query.
 */
export function TableData(props: TableDataProps) {
  const { client, database, onChoose } = props
  const { filters, order } = props.choice
  const { me, work } = useSession()
  const edits = useMemo(() => work.editsOf(database, props.table), [props.table])
  const { table, inserts } = edits
  const { columns } = table
  /** The rows that will be marked for deletion once their large values are loaded. */
  const marking = useRef(new Set<TableRow>()).current
  const [active, setActive] = useState(START)
  const [isEditing, setEditing] = useState(false)
  const [round, refresh] = useCounter()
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
  const isHeld = isEditing || edits.size > 0 || marking.size > 0
  const live = useWrites(database, table, isLive, rows.isLoaded && !isHeld, refresh)
  useEffect(() => rows.start(), [rows])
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

  const rowAt = (index: number): GridRow | undefined => {
    const stored = rows.at(index - inserts.length)
    const edit = inserts[index] ?? (stored && edits.of(stored))
    const label = stored ? formatCount(index - inserts.length + 1) : 'new'
    if (!edit) return stored && { label, cells: stored.cells }
    const { values, isDeleted } = edit
    return {
      label,
      cells: columns.map((_, i) => (values.has(i) ? values.get(i) : stored?.cells[i])),
      state: isDeleted ? 'deleted' : stored ? undefined : 'new',
      isEdited: (i) => values.has(i),
    }
  }

  const mayWrite = hasAccess(me, 'write', database) && table.key.length > 0 && !edits.isLocked
  const stored = rows.at(active.row - inserts.length)
  const row = rowAt(active.row)
  const column = columns[active.column] ?? columns[0]!
  const cell = row?.cells[active.column]
  const mayEdit = mayWrite && !column.isGenerated && row?.state !== 'deleted'

  const added = inserts[active.row]
  const offset = active.row - inserts.length
  const declaredType = typeForAffinity(table, column)

  const stage = (value: Value): void => {
    if (stored) edits.update(stored, active.column, value)
    else added?.values.set(active.column, value)
    render()
  }
  const loadWhole = async (index: number): Promise<Value> => {
    const value = await query.value(stored!, offset, index)
    if (value === undefined) throw new Error('This row no longer exists.')
    return value
  }
  const showError = (title: string) => (error: Error) =>
    showDialog(<Dialog title={title} children={<ErrorNotice error={error} />} />)
  const dialogProps = { column: column.name, declaredType, onChange: mayEdit ? stage : undefined }
  const isPartial = isInexact(cell) && !row?.isEdited?.(active.column)
  const openDialog = async (): Promise<void> => {
    const value = isPartial ? await loadWhole(active.column) : ((cell ?? null) as Value)
    const isInvalidText = isPartial && stored!.wholes.get(active.column)!.isInvalidText
    showDialog(<ValueDialog {...dialogProps} value={value} isInvalidText={isInvalidText} />)
  }
  const open = (whole: boolean): void => {
    if (!row) return
    const fitsLine =
      typeof cell === 'string' ? !/[\r\n]/.test(cell) : !cell || typeof cell !== 'object'
    if (mayEdit && fitsLine && !isPartial && !whole) return setEditing(true)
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
      if (!edits.isLocked) edits.toggleDeletion(target)
    } finally {
      marking.delete(target)
      render()
    }
  }
  const toggleDeletion = (): void => {
    if (added) inserts.splice(active.row, 1)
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
      filters,
      order: descending && order.descending ? undefined : { column: by, descending },
    })
    setActive({ row: -1, column: by })
  }
  const filter = (next: readonly Filter[]): void => {
    onChoose({ filters: next, order })
    setActive({ ...active, row: 0 })
  }
  const editor = isEditing && (
    <CellEditor
      label={column.name}
      text={toText((cell ?? null) as Value)}
      onDone={(text) => {
        setEditing(false)
        if (text === undefined) return
        const value = parseEdit(declaredType, text, cell)
        if (value === undefined) showDialog(<ValueDialog {...dialogProps} value={text} isUnclear />)
        else stage(value)
      }}
    />
  )

  const rowCount = inserts.length + kept.length
  return (
    <>
      <div class="toolbar">
        <FilterForm columns={columns} filters={filters} onChange={filter} />
        <span class="spacer" />
        {mayWrite && (
          <>
            <Button icon={Plus} onClick={insert}>
              Add row
            </Button>
            <Button
              icon={row?.state === 'deleted' ? Undo2 : Trash2}
              label={row?.state === 'deleted' ? 'Undo delete' : 'Delete row'}
              disabled={!row}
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
      <FilterChips columns={columns} filters={filters} onChange={filter} />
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
          onDelete={mayWrite ? toggleDeletion : undefined}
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
            <kbd>Enter</kbd> {mayWrite ? 'edit' : 'open'}
            {mayWrite && (
              <>
                <kbd>Shift Enter</kbd> edit type, NULL or blob <kbd>Del</kbd> delete row
              </>
            )}
          </span>
        )}
      </footer>
    </>
  )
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
  const sql = `select random(), exists (select 1 from ${quoteName(name)})`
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
