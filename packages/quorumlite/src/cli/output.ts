import type { SqlValue } from '@quorumlite/wire'
import { printable } from './shell/rendering/display-width.ts'
import { TableLayout } from './shell/rendering/table-layout.ts'

/** Encodes bigints as numbers if they are exact, otherwise as text, and blobs as {"$blob": hex}. */
export function toJson(value: unknown): string {
  return JSON.stringify(value, (_key, item: unknown) => {
    if (typeof item === 'bigint')
      return Number.isSafeInteger(Number(item)) ? Number(item) : `${item}`
    if (item instanceof Uint8Array) return { $blob: Buffer.from(item).toString('hex') }
    return item
  })
}

function showValue(value: SqlValue): string {
  if (value === null) return 'NULL'
  if (value instanceof Uint8Array) return `x'${Buffer.from(value).toString('hex')}'`
  return printable(String(value))
}

/** A text table with aligned columns. Control characters are escaped. */
export function table(names: readonly string[], rows: readonly (readonly SqlValue[])[]): string {
  const layout = new TableLayout(names, rows, Infinity, showValue)
  return (layout.head + rows.map((row) => layout.row(row)).join('')).slice(0, -1)
}
