import type { PgType } from '../source/types.ts'
import { jsonArray } from './arrays.ts'
import { castTimeToEpoch, castToEpoch, castToMilliseconds, isoText } from './instants.ts'
import * as numbers from './numbers.ts'
import { isInstant, type Storage } from './storage.ts'
import * as texts from './texts.ts'

/** A representation that replaces a column's default one. docs/reference/postgres.md describes each. */
export type PostgresCast =
  | 'epoch-ms'
  | 'epoch-s'
  | 'milliseconds'
  | 'decimal'
  | 'real'
  | 'integer'
  | 'text'

const DEFAULTS: Readonly<Record<string, (type: PgType) => Storage>> = {
  bool: numbers.boolean,
  int2: numbers.integer,
  int4: numbers.integer,
  int8: numbers.integer,
  oid: numbers.integer,
  float4: numbers.float,
  float8: numbers.float,
  numeric: numbers.numeric,
  money: numbers.decimal,
  bytea: numbers.bytes,
  text: texts.string,
  varchar: texts.string,
  name: texts.string,
  bpchar: texts.paddedString,
  citext: texts.caseInsensitiveString,
  uuid: texts.uuid,
  json: texts.json,
  jsonb: texts.json,
  time: texts.time,
  interval: texts.interval,
  date: isoText,
  timestamp: isoText,
  timestamptz: isoText,
}

const isExactNumber = ({ name }: PgType): boolean => /^(numeric|money|int[248])$/.test(name)

/** Each returns false for a type that it does not apply to. */
export const CASTS: Readonly<Record<PostgresCast, (type: PgType) => Storage | false>> = {
  'epoch-ms': (type) =>
    type.name === 'time'
      ? castTimeToEpoch(type, 'epoch-ms')
      : isInstant(type) && castToEpoch(type, 'milliseconds'),
  'epoch-s': (type) =>
    type.name === 'time'
      ? castTimeToEpoch(type, 'epoch-s')
      : isInstant(type) && castToEpoch(type, 'second'),
  milliseconds: (type) => type.name === 'interval' && castToMilliseconds(type),
  decimal: (type) => isExactNumber(type) && numbers.decimal(type),
  real: (type) => isExactNumber(type) && numbers.castToReal(type),
  integer: (type) => isExactNumber(type) && numbers.castToInteger(type),
  text: (type) => (/^(text|varchar)$/.test(type.name) ? texts.string(type) : texts.printed(type)),
}

export function defaultStorage(type: PgType): Storage {
  if (type.element) return jsonArray(type, type.element)
  if (type.labels) return texts.enumLabel(type, type.labels)
  return (DEFAULTS[type.name] ?? texts.printed)(type)
}
