import { ArrowDown, ArrowUp, KeyRound, TriangleAlert } from 'lucide'
import type { ComponentChildren } from 'preact'
import { useEffect, useId, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { Order } from '../sql/table-query.ts'
import { type Cell, Excerpt, toText, typeOf } from '../values.ts'
import { Icon } from '../ui/controls.tsx'
import { formatCount } from '../ui/format.ts'
import { CellView, summarize } from './cell-view.tsx'
import { HEADER_HEIGHT, ROW_HEIGHT, useViewport } from './use-viewport.ts'

export interface GridColumn {
  readonly name: string
  readonly type?: string
  readonly keyPosition?: number
}

export interface GridRow {
  /** The text in front of the row: its number, or a word such as "new". */
  readonly label: string
  /** The values by column. A value is undefined if a new row has none for that column yet. */
  readonly cells: readonly (Cell | undefined)[]
  readonly state?: 'new' | 'deleted' | undefined
  readonly isEdited?: (column: number) => boolean
  /** Set if the row's unsaved edit has a conflict. Returns the stored value, if it is a new one. */
  readonly conflict?: ((column: number) => Cell | undefined) | undefined
}

/** The position of a cell. Row -1 is the header. */
export interface Position {
  readonly row: number
  readonly column: number
}

interface GridProps {
  readonly label: string
  readonly columns: readonly GridColumn[]
  readonly rowCount: number
  /** Returns a row, or undefined while that row is still being loaded. */
  readonly rowAt: (index: number) => GridRow | undefined
  readonly active: Position
  readonly onMove: (to: Position) => void
  /**
   * Opens the active cell, after Enter or a double click. `whole` is true with Shift, which asks
   * for the whole value in a dialog.
   */
  readonly onOpen: (whole: boolean) => void
  /** Called when the user types a character on the active cell. */
  readonly onType?: (character: string) => void
  readonly onDelete?: (() => void) | undefined
  /** An editor to show in place of the active cell. */
  readonly editor?: ComponentChildren
  readonly order?: Order | undefined
  readonly onSort?: (column: number) => void
  readonly onVisible?: (first: number, last: number) => void
}

/**
 * A scrolling table of values that renders only the visible cells. It is a single tab stop, as in
 * https://www.w3.org/WAI/ARIA/apg/patterns/grid/
 */
export function Grid(props: GridProps) {
  const { columns, rowCount, rowAt, active, onMove, onOpen, order, onSort } = props
  const scroller = useRef<HTMLDivElement>(null)
  const view = useViewport(scroller, rowCount)
  const id = useId()
  const gutter = 24 + 7 * formatCount(Math.max(100, rowCount)).length
  const first = Math.floor(view.top / ROW_HEIGHT)
  const last = Math.min(rowCount, Math.ceil((view.top + view.height) / ROW_HEIGHT)) - 1
  const { edges, resize } = useColumnEdges(props, gutter, first, last)
  useEffect(() => props.onVisible?.(first, last), [first, last, props.onVisible])

  useLayoutEffect(() => {
    const y = Math.max(0, active.row) * ROW_HEIGHT
    const top = within(view.top, y + ROW_HEIGHT - view.height, y)
    const [from = 0, to = 0] = edges.slice(active.column)
    if (view.height > 0) view.scrollTo(top, within(view.left, to - view.width, from - gutter))
  }, [active])

  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.target !== scroller.current) return
    const pageRows = Math.max(1, last - first - 1)
    const target = moveBy(event, active, pageRows, rowCount - 1, columns.length - 1)
    if (target) onMove(target)
    else if (event.key === 'Enter' && active.row < 0) onSort?.(active.column)
    else if (event.key === 'Enter' || event.key === 'F2') onOpen(event.shiftKey)
    else if (isCharacter(event) && props.onType) props.onType(event.key)
    else if (!isDeletion(event)) return
    else if (!event.repeat) props.onDelete?.()
    event.preventDefault()
  }

  const onCopy = (event: ClipboardEvent): void => {
    const cell = rowAt(active.row)?.cells[active.column]
    if (document.activeElement !== scroller.current || cell === undefined) return
    event.preventDefault()
    // An excerpt is only the start of the value, so the dialog is opened instead of copying it.
    if (cell instanceof Excerpt) onOpen(true)
    else event.clipboardData?.setData('text/plain', toText(cell))
  }
  useEffect(() => {
    document.addEventListener('copy', onCopy)
    return () => document.removeEventListener('copy', onCopy)
  })

  const shownColumns = [...columns.keys()].filter(
    (i) => i === active.column || (edges[i + 1]! > view.left && edges[i]! < view.left + view.width),
  )
  // The active row is rendered even when it is out of view, because it has the focus and may have
  // an open editor.
  const shownRows = new Set(Array.from({ length: last - first + 1 }, (_, i) => first + i))
  if (active.row >= 0 && active.row < rowCount) shownRows.add(active.row)
  const cellProps = (row: number, column: number) => ({
    id: row === active.row && column === active.column ? id : undefined,
    'aria-colindex': column + 2,
    'aria-selected': row === active.row && column === active.column,
    style: { left: `${edges[column]}px`, width: `${edges[column + 1]! - edges[column]!}px` },
  })

  const header = (i: number) => (
    <div
      key={i}
      {...cellProps(-1, i)}
      class={`cell ${onSort ? 'sortable' : ''}`}
      role="columnheader"
      title={columns[i]!.name}
      aria-sort={order?.column !== i ? undefined : order.descending ? 'descending' : 'ascending'}
      onClick={() => onSort?.(i)}
    >
      {!!columns[i]!.keyPosition && <Icon of={KeyRound} size={12} />}
      <b>{columns[i]!.name}</b>
      <small>{columns[i]!.type?.toLowerCase()}</small>
      {order?.column === i && <Icon of={order.descending ? ArrowDown : ArrowUp} size={14} />}
      <ResizeHandle onDrag={(pixels) => resize(i, pixels)} />
    </div>
  )

  const cellOf = (row: GridRow | undefined, index: number, column: number) => {
    const cell = row?.cells[column]
    const isActive = index === active.row && column === active.column
    const stored = row?.conflict?.(column)
    const absent = <span class={row ? 'value null' : 'placeholder'}>{row && 'DEFAULT'}</span>
    return (
      <div
        key={column}
        {...cellProps(index, column)}
        class={`cell ${row?.isEdited?.(column) ? 'edited' : ''} ${stored === undefined ? '' : 'changed'}`}
        role="gridcell"
        onClick={() => isActive || onMove({ row: index, column })}
        onDblClick={() => props.editor || onOpen(false)}
      >
        {(isActive && props.editor) || (cell === undefined ? absent : <CellView cell={cell} />)}
        {stored !== undefined && row?.isEdited?.(column) && <small>now {summarize(stored)}</small>}
      </div>
    )
  }

  return (
    <div
      ref={scroller}
      class="grid"
      role="grid"
      tabIndex={0}
      aria-label={props.label}
      aria-rowcount={rowCount + 1}
      aria-colcount={columns.length + 1}
      aria-activedescendant={active.row < rowCount ? id : undefined}
      onKeyDown={onKeyDown}
      style={{ '--gutter': `${gutter}px` }}
    >
      <div class="extent" style={{ width: `${edges.at(-1)}px`, height: `${view.scrollHeight}px` }}>
        <div class="window" style={{ height: `${view.height + HEADER_HEIGHT}px` }}>
          <div class="row head" role="row" aria-rowindex={1}>
            <div class="gutter" role="columnheader" aria-colindex={1}>
              <span class="unseen">Row</span>
            </div>
            {shownColumns.map(header)}
          </div>
          {[...shownRows]
            .toSorted((a, b) => a - b)
            .map((index) => {
              const row = rowAt(index)
              const y = within(index * ROW_HEIGHT - view.top, -2 * ROW_HEIGHT, view.height)
              return (
                <div
                  key={index}
                  class={`row ${row?.state ?? ''} ${row?.conflict ? 'conflict' : ''} ${index === active.row ? 'active' : ''}`}
                  role="row"
                  aria-rowindex={index + 2}
                  aria-busy={!row}
                  style={{ top: `${y + HEADER_HEIGHT}px` }}
                >
                  <div class="gutter" role="rowheader" aria-colindex={1}>
                    {row?.conflict && (
                      <>
                        <Icon of={TriangleAlert} size={12} />
                        <span class="unseen">Conflict in row </span>
                      </>
                    )}
                    {row?.label ?? '…'}
                  </div>
                  {shownColumns.map((column) => cellOf(row, index, column))}
                </div>
              )
            })}
        </div>
      </div>
    </div>
  )
}

function isCharacter(event: KeyboardEvent): boolean {
  const isShortcut = event.metaKey || (event.ctrlKey && !event.getModifierState('AltGraph'))
  return /^\S$/u.test(event.key) && !isShortcut
}

/** Backspace alone does not count, because a user presses it to correct text. */
function isDeletion({ key, ctrlKey, metaKey }: KeyboardEvent): boolean {
  return key === 'Delete' || (key === 'Backspace' && (ctrlKey || metaKey))
}

/** Clamps a value to a range. If the limits contradict each other, `most` wins. */
function within(value: number, least: number, most: number): number {
  return Math.min(most, Math.max(least, value))
}

function moveBy(
  event: KeyboardEvent,
  { row, column }: Position,
  pageRows: number,
  lastRow: number,
  lastColumn: number,
): Position | undefined {
  const isFar = event.ctrlKey || event.metaKey
  const targets: Record<string, [number, number]> = {
    ArrowUp: [isFar ? 0 : row - 1, column],
    ArrowDown: [isFar ? lastRow : row + 1, column],
    ArrowLeft: [row, column - 1],
    ArrowRight: [row, column + 1],
    PageUp: [Math.max(0, row - pageRows), column],
    PageDown: [row + pageRows, column],
    Home: [isFar ? 0 : row, 0],
    End: [isFar ? lastRow : row, lastColumn],
  }
  const target = event.altKey ? undefined : targets[event.key]
  return target && { row: within(target[0], -1, lastRow), column: within(target[1], 0, lastColumn) }
}

/**
 * Computes the left edge of each column and the right edge of the last, in pixels. Each column is
 * sized to fit the first rows, and both values of a conflict, until the user resizes it.
 */
function useColumnEdges(
  { columns, rowAt, rowCount }: GridProps,
  gutter: number,
  first: number,
  last: number,
) {
  const [changes, setChanges] = useState<Record<number, number>>({})
  const hasSeenRows = useMemo(() => ({ current: false }), [columns])
  hasSeenRows.current ||= rowCount > 0 && rowAt(0) !== undefined
  const fitting = useMemo(() => {
    const rows = Array.from({ length: Math.min(100, rowCount) }, (_, i) => rowAt(i)?.cells ?? [])
    return columns.map(({ name, type = '', keyPosition }, i) => {
      const header = name.length * 7.6 + type.length * 6.4 + (keyPosition ? 70 : 52)
      return Math.round(
        within(Math.max(header, ...rows.map((row) => widthOfCell(row[i]))), 112, 360),
      )
    })
  }, [columns, hasSeenRows.current])
  for (let index = first; index <= last; index++) {
    const row = rowAt(index)
    if (!row?.conflict) continue
    for (const [i, cell] of row.cells.entries()) {
      const stored = row.isEdited?.(i) ? row.conflict(i) : undefined
      if (stored !== undefined)
        fitting[i] = Math.round(within(widthOfCell(cell) + widthOfCell(stored), fitting[i]!, 360))
    }
  }
  const widthOf = (column: number, changed = changes): number => changed[column] ?? fitting[column]!
  const edges = [gutter]
  for (const column of columns.keys()) edges.push(edges.at(-1)! + widthOf(column))
  const resize = (column: number, pixels: number): void =>
    setChanges((old) => ({ ...old, [column]: Math.max(48, widthOf(column, old) + pixels) }))
  return { edges, resize }
}

function widthOfCell(cell: Cell = null): number {
  return summarize(cell).length * (typeOf(cell) === 'text' ? 7.2 : 7.6) + 40
}

function ResizeHandle({ onDrag }: { onDrag: (pixels: number) => void }) {
  return (
    <span
      class="resize"
      onClick={(event) => event.stopPropagation()}
      onPointerDown={({ currentTarget, pointerId }) => currentTarget.setPointerCapture(pointerId)}
      onPointerMove={({ currentTarget, pointerId, movementX }) =>
        currentTarget.hasPointerCapture(pointerId) && onDrag(movementX)
      }
    />
  )
}
