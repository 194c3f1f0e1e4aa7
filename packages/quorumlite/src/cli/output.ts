import type { SqlValue } from '@quorumlite/wire'
import { printable } from './shell/rendering/display-width.ts'

/** Encodes bigints as numbers if they are exact, otherwise as text, and blobs as {"$blob": hex}. */
export function toJson(value: unknown): string {
  return JSON.stringify(value, (_key, item: unknown) => {
    if (typeof item === 'bigint')
      return Number.isSafeInteger(Number(item)) ? Number(item) : `${item}`
    if (item instanceof Uint8Array) return { $blob: Buffer.from(item).toString('hex') }
    return item
  })
}

export function showValue(value: SqlValue): string {
  if (value === null) return 'NULL'
  if (value instanceof Uint8Array) return `x'${Buffer.from(value).toString('hex')}'`
  return printable(String(value))
}

/** A text table with aligned columns. Control characters are escaped. */
export function table(names: readonly string[], rows: readonly (readonly SqlValue[])[]): string {
  const columns = names.map(printable)
  const cells = rows.map((row) => row.map(showValue))
  const widths = columns.map((column, i) =>
    cells.reduce((width, row) => Math.max(width, (row[i] ?? '').length), column.length),
  )
  const numeric = columns.map((_, i) =>
    rows.every((row) => typeof row[i] === 'number' || typeof row[i] === 'bigint'),
  )
  const line = (row: readonly string[]): string =>
    row
      .map((cell, i) =>
        numeric[i] && rows.length > 0 ? cell.padStart(widths[i]!) : cell.padEnd(widths[i]!),
      )
      .join('  ')
      .trimEnd()
  const rule = widths.map((width) => '-'.repeat(width)).join('  ')
  return [line(columns), rule, ...cells.map(line)].join('\n')
}
