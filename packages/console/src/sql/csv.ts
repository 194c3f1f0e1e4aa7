import { toText, type Value } from './values.ts'

/** A line of RFC 4180. NULL is an empty field, empty text is `""`, and a blob has hex digits. */
export function toCsvLine(values: readonly Value[]): string {
  const fields = values.map((value) => {
    const text = toText(value)
    return value === '' || /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text
  })
  return `${fields.join(',')}\r\n`
}
