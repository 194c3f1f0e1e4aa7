// Arrays are stored as JSON arrays. Integers, floats and booleans are JSON values, and all other
// elements are strings, so that no JSON parser rounds a decimal or confuses JSON null with NULL.

import { quoteText } from '@quorumlite/wire'
import type { PgType } from '../source/types.ts'
import type { Storage, Template } from './storage.ts'
import { hasCanonicalText, printed } from './texts.ts'

const JSON_VALUES = /^(int[248]|float[48]|bool)$/

type Elements = string | null | Elements[]

export function jsonArray(type: PgType, element: PgType): Storage {
  const hasValues = JSON_VALUES.test(element.name)
  const toStrings: Template = (x) =>
    element.name === 'text' || element.name === 'bool' ? `${x}::text[]` : `${x}::text::text[]`
  const difference =
    "Some arrays do not start at index 1, which JSON cannot express. The column is stored in PostgreSQL's text format."
  return {
    type,
    declared: 'TEXT',
    format: `array of ${element.name}`,
    compares: hasCanonicalText(type) ? 'equality' : 'none',
    convert: (x) => `to_json(${hasValues ? x : toStrings(x)})::text`,
    proof: {
      form: 'text',
      original: (x) => `${toStrings(x)}::text`,
      restore: (stored) => (hasValues ? restoreValues : restoreStrings)(String(stored)),
    },
    fallback: {
      when: (x) => `starts_with(${x}::text, '[')`,
      storage: { ...printed(type), difference },
    },
    check: (x) => `json_type(${x}) = 'array'${checkLabels(x, element.labels)}`,
    difference: 'Arrays are stored as JSON arrays. Use json_each() instead of ANY, unnest and @>.',
  }
}

/** A CHECK constraint cannot call json_each(), so a regular expression tests the elements. */
function checkLabels(x: string, labels: readonly string[] | null): string {
  if (labels === null) return ''
  const choices = labels.map((it) => JSON.stringify(it).replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&'))
  return ` AND json(${x}) REGEXP ${quoteText(`^(${['[\\[\\],]', 'null', ...choices].join('|')})*$`)}`
}

/** These two return the array in PostgreSQL's text format. The first never parses the numbers. */
function restoreValues(json: string): string {
  const tokens: Record<string, string> = { '[': '{', ']': '}', '"': '', null: 'NULL' }
  return json.replaceAll(/[[\]"]|null/g, (token) => tokens[token]!)
}

function restoreStrings(json: string): string {
  try {
    return toLiteral(JSON.parse(json) as Elements)
  } catch {
    return json
  }
}

function toLiteral(value: Elements): string {
  if (value === null) return 'NULL'
  if (typeof value !== 'string') return `{${value.map(toLiteral).join(',')}}`
  const needsQuotes = /^$|^null$|[{},"\\ \t\n\r\v\f]/i.test(value)
  return needsQuotes ? `"${value.replaceAll(/["\\]/g, '\\$&')}"` : value
}
