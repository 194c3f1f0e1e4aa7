import { describeBytes } from '@quorumlite/wire/browser'
import { type Cell, Excerpt, toText, typeOf } from '../values.ts'

const CHARS_MAX = 200

/** Returns a short text of one line that represents a value. */
export function summarize(cell: Cell): string {
  if (cell === null) return 'NULL'
  const value = cell instanceof Excerpt ? cell.start : cell
  if (typeof value === 'object') {
    const bytes = cell instanceof Excerpt ? cell.bytes : value.length
    return `x'${toText(value.subarray(0, 8))}${bytes > 8 ? '…' : ''}' ${describeBytes(bytes)}`
  }
  const text = toText(value)
  const isCut = cell instanceof Excerpt || text.length > CHARS_MAX
  return text.slice(0, CHARS_MAX).replace(/\r?\n/g, '↵') + (isCut ? '…' : '')
}

/**
 * Shows a value in a style that depends on its type, so that NULL and 1 look different from the
 * texts 'NULL' and '1'.
 */
export function CellView({ cell }: { cell: Cell }) {
  return <span class={`value ${typeOf(cell)}`}>{summarize(cell)}</span>
}
