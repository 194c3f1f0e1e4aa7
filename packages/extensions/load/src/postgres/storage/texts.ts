// Storage for strings, and for the types that are stored in PostgreSQL's own text format.

import { quoteText } from '@quorumlite/wire'
import type { PgType } from '../source/types.ts'
import { timeType } from './instants.ts'
import type { Storage, Template } from './storage.ts'

/** Equal values of these types, and of types that are not built in, can have different texts. */
const WITHOUT_CANONICAL_TEXT =
  /\.|^(interval|jsonb?|jsonpath|xml|numeric|float[48]|num(multi)?range|point|line|lseg|box|path|polygon|circle)$/

const toText: Template = (x) => `${x}::text`

/** Unlike a cast to text, this is always the type's output: padded, and without an added netmask. */
const toOutput: Template = (x) => `CASE WHEN num_nulls(${x}) = 0 THEN concat(${x}) END`

export function hasCanonicalText({ name, labels, element }: PgType): boolean {
  if (element) return hasCanonicalText(element) && element.name !== 'citext'
  return labels !== null || !WITHOUT_CANONICAL_TEXT.test(name)
}

/** Stores what psql prints. */
export function printed(type: PgType): Storage {
  return {
    type,
    declared: 'TEXT',
    format: `text of ${type.name}`,
    compares: hasCanonicalText(type) ? 'equality' : 'none',
    convert: toOutput,
    proof: { form: 'text', original: toOutput },
    difference:
      "Stored in PostgreSQL's text format, and compared and sorted as text. The type's operators are not available.",
  }
}

function plain(type: PgType, format: string, compares: Storage['compares']): Storage {
  const proof = { form: 'text', original: toText } as const
  return { type, declared: 'TEXT', format, compares, convert: toText, proof }
}

export function string(type: PgType): Storage {
  const [length] = type.modifiers
  return {
    ...plain(type, 'text', 'locale'),
    ...(length !== undefined && { check: (x) => `length(${x}) <= ${length}` }),
  }
}

export function paddedString(type: PgType): Storage {
  const [length] = type.modifiers
  return {
    ...printed(type),
    format: 'padded',
    compares: 'locale',
    collation: 'RTRIM',
    ...(length !== undefined && { check: (x) => `length(rtrim(${x})) <= ${length}` }),
    difference: 'New char(n) values are not padded. Comparisons still ignore trailing spaces.',
  }
}

export function caseInsensitiveString(type: PgType): Storage {
  return {
    ...plain(type, 'citext', 'locale'),
    collation: 'NOCASE',
    difference:
      'Queries and foreign keys ignore the case of ASCII letters only. Compare with casefold() for other letters. Unique keys ignore the case of all letters.',
  }
}

export function uuid(type: PgType): Storage {
  return { ...plain(type, 'uuid', 'order'), collation: 'NOCASE' }
}

export function enumLabel(type: PgType, labels: readonly string[]): Storage {
  return {
    ...plain(type, `label of ${type.name}`, 'equality'),
    check: (x) => `${x} IN (${labels.map(quoteText).join(', ')})`,
    difference: 'Enum values sort alphabetically, instead of in the order of their declaration.',
  }
}

export function json(type: PgType): Storage {
  return {
    ...plain(type, 'json', 'none'),
    check: (x) => `json_valid(${x})`,
    difference:
      "JSON is stored and compared as text. SQLite's JSON functions replace operators such as @>.",
  }
}

export function time(type: PgType): Storage {
  return {
    ...plain(type, 'time', 'order'),
    columnType: timeType(type),
    fromClock: (clock) =>
      type.modifiers[0] === 0
        ? `time(${clock})`
        : `rtrim(rtrim(time(${clock}, 'subsec'), '0'), '.')`,
  }
}

export function interval(type: PgType): Storage {
  return {
    ...plain(type, 'interval', 'none'),
    difference:
      'Intervals are stored as ISO 8601 text, such as PT4H, which does not sort by duration. Cast them to milliseconds to compare or add them.',
  }
}
