// Storage for dates, timestamps and durations. The snapshot's time zone is UTC.

import type { TimeType } from '@quorumlite/wire'
import type { PgType } from '../source/types.ts'
import { bitsOf, type Storage, type Template } from './storage.ts'
import { usualIsoParser } from './usual-iso-parser.ts'

/** PostgreSQL counts from the year 2000, and uses the extreme integers for the infinities. */
const DAYS_BEFORE_2000 = 10_957
const DAY_MICROSECONDS = 86_400_000_000n
const INT64_MAX = 2n ** 63n - 1n
const INT32_MAX = 2n ** 31n - 1n

/** The latest time of a JavaScript Date, which stands for infinity after a cast to a number. */
const DATE_MS_MAX = 8_640_000_000_000_000
const DATE_MAX = '275760-09-13'

const hasUsualYear: Template = (x) => `(${x} >= '0001-01-01' AND ${x} < '10000-01-01')`

/** Writes other years as Date.toISOString() does, where 1 BC is the year 0. */
const expandedYear: Template = (x) => `
  CASE WHEN ${x} >= '10000-01-01' THEN '+' || to_char(extract(year FROM ${x}), 'FM9000000')
    WHEN ${x} >= '0001-01-01 BC' THEN '0000'
    ELSE '-' || to_char(-1 - extract(year FROM ${x}), 'FM000000') END`

/** The column type of a date, time or timestamp. */
export function timeType(
  { name, modifiers: [precision] }: PgType,
  unit?: TimeType['unit'],
): TimeType {
  return {
    kind: name as TimeType['kind'],
    storage: unit ? 'INTEGER' : 'TEXT',
    ...(unit && { unit }),
    ...(precision !== undefined && { precision }),
  }
}

/** ISO 8601 text of a fixed length, which sorts by time. */
export function isoText(type: PgType): Storage {
  const isDate = type.name === 'date'
  const [precision = 6] = type.modifiers
  const digits = isDate ? -1 : precision <= 3 ? 3 : 6
  const zone = type.name === 'timestamptz' ? 'Z' : ''
  const afterYear = `-MM-DD"T"HH24:MI:SS.${digits === 3 ? 'MS' : 'US'}${zone && '"Z"'}`
  const seconds = (precision === 0 ? '%S.000' : '%f') + (digits === 6 ? '000' : '')
  const storage: Storage = {
    type,
    declared: 'TEXT',
    columnType: timeType(type),
    format: `${type.name} ${digits}`,
    compares: 'order',
    digits,
    convert: (x) => `
      CASE WHEN ${hasUsualYear(x)} THEN ${isDate ? `${x}::text` : `to_char(${x}, 'YYYY${afterYear}')`}
        WHEN NOT isfinite(${x}) THEN ${x}::text
        ELSE ${expandedYear(x)} ||
          ${isDate ? `substring(${x}::text FROM '-..-..')` : `to_char(${x}, '${afterYear}')`} END`,
    proof: {
      form: 'integer',
      original: (x) => bitsOf(`${type.name}_send(${x})`, isDate ? 32 : 64),
      restore: (stored) => parseIso(String(stored), digits, zone),
      restoreQuickly: usualIsoParser(digits, zone),
    },
    fromClock: (clock) =>
      isDate ? `date(${clock})` : `strftime('%Y-%m-%dT%H:%M:${seconds}${zone}', ${clock})`,
  }
  const difference =
    'Years before 1 BC and after 9999 begin with a sign, and do not sort by time. The column is plain text, so cast it to epoch-ms to compare it.'
  return {
    ...storage,
    fallback: {
      when: (x) => `isfinite(${x}) AND (${x} < '0001-01-01 BC' OR ${x} >= '10000-01-01')`,
      storage: { ...storage, columnType: undefined, compares: 'equality', difference },
    },
  }
}

/** Returns the days or microseconds since the year 2000. Text in another form is returned as it is. */
function parseIso(text: string, digits: number, zone: string): bigint | string {
  const max = digits < 0 ? INT32_MAX : INT64_MAX
  if (text === 'infinity') return max
  if (text === '-infinity') return -max - 1n
  const at = text.indexOf('-', 1)
  if (text.length !== at + (digits < 0 ? 6 : 16 + digits + zone.length)) return text
  const year = at === 4 ? readDigits(text, 0, 4) : Number(text.slice(0, at))
  // The calendar repeats after 400 years, which brings any year into the range of Date.
  const cycles = Math.floor(year / 400) - 5
  const dayMs = Date.UTC(
    year - cycles * 400,
    readDigits(text, at + 1) - 1,
    readDigits(text, at + 4),
  )
  const days = dayMs / 86_400_000 - DAYS_BEFORE_2000 + cycles * 146_097
  if (!Number.isInteger(days)) return text
  if (digits < 0) return BigInt(days)
  const minutes = readDigits(text, at + 7) * 60 + readDigits(text, at + 10)
  const fraction = readDigits(text, at + 16, digits) * (digits === 3 ? 1000 : 1)
  const microseconds = (minutes * 60 + readDigits(text, at + 13)) * 1e6 + fraction
  return BigInt(days) * DAY_MICROSECONDS + BigInt(microseconds)
}

function readDigits(text: string, start: number, count = 2): number {
  let value = 0
  for (let i = start; i < start + count; i++) value = value * 10 + text.charCodeAt(i) - 48
  return value
}

/** The number of milliseconds or seconds since 1970, rounded down. */
export function castToEpoch(type: PgType, unit: 'milliseconds' | 'second'): Storage {
  const perSecond = unit === 'second' ? 1 : 1000
  const max = (DATE_MS_MAX / 1000) * perSecond
  const truncated: Template = (x) =>
    `CASE WHEN ${x} >= '${DATE_MAX}' THEN 'infinity' ELSE date_trunc('${unit}', ${x}::timestamp) END`
  return {
    type,
    declared: 'INTEGER',
    columnType: timeType(type, unit === 'second' ? 'epoch-s' : 'epoch-ms'),
    format: `epoch ${unit}`,
    compares: 'order',
    convert: (x) => `
      CASE WHEN ${x} >= '${DATE_MAX}' THEN ${max} WHEN ${x} = '-infinity' THEN -${max}
        ELSE round(extract(epoch FROM date_trunc('${unit}', ${x}::timestamp)) * ${perSecond})::int8 END`,
    proof: {
      form: 'integer',
      original: (x) => bitsOf(`timestamp_send(${truncated(x)})`),
      restore(stored) {
        if (typeof stored !== 'bigint') return String(stored)
        if (Math.abs(Number(stored)) === max) return stored > 0 ? INT64_MAX : -INT64_MAX - 1n
        return stored * BigInt(1e6 / perSecond) - BigInt(DAYS_BEFORE_2000) * DAY_MICROSECONDS
      },
    },
    loses: (x) => `NOT isfinite(${x}) OR ${truncated(x)} <> ${x}::timestamp`,
    fromClock: (clock) =>
      unit === 'second'
        ? `unixepoch(${clock})`
        : `CAST(round(unixepoch(${clock}, 'subsec') * 1000) AS INTEGER)`,
  }
}

/** The number of milliseconds or seconds since midnight, rounded down. */
export function castTimeToEpoch(type: PgType, unit: 'epoch-ms' | 'epoch-s'): Storage {
  const unitUs = unit === 'epoch-s' ? 1_000_000 : 1000
  const microseconds: Template = (x) => bitsOf(`time_send(${x})`)
  return {
    type,
    declared: 'INTEGER',
    columnType: timeType(type, unit),
    format: `time ${unit}`,
    compares: 'order',
    convert: (x) => `(round(extract(epoch FROM ${x}) * 1e6)::int8 / ${unitUs})`,
    proof: { form: 'integer', original: (x) => `(${microseconds(x)} / ${unitUs})` },
    loses: (x) => `${microseconds(x)} % ${unitUs} <> 0`,
    fromClock: (clock) =>
      `(CAST(round(unixepoch(${clock}, 'subsec') * 1000) AS INTEGER) % 86400000 / ${unitUs / 1000})`,
  }
}

/** The length of an interval. As in PostgreSQL's comparisons, a month has 30 days of 24 hours. */
export function castToMilliseconds(type: PgType): Storage {
  const part = (name: string, x: string): string => `extract(${name} FROM ${x})::numeric`
  const months: Template = (x) => `(${part('year', x)} * 12 + ${part('month', x)})`
  const minutes: Template = (x) =>
    `(((${months(x)} * 30 + ${part('day', x)}) * 24 + ${part('hour', x)}) * 60 + ${part('minute', x)})`
  const unlessInfinite = (x: string, length: string): string =>
    `CASE WHEN isfinite(${x}) THEN ${length} WHEN ${x} > '0' THEN ${DATE_MS_MAX} WHEN ${x} < '0' THEN -${DATE_MS_MAX} END`
  return {
    type,
    declared: 'INTEGER',
    format: 'milliseconds',
    compares: 'order',
    // The epoch of an interval counts 365.25 days for a year.
    convert: (x) =>
      unlessInfinite(x, `floor((${part('epoch', x)} - ${part('year', x)} * 453600) * 1000)::int8`),
    proof: {
      form: 'integer',
      original: (x) =>
        unlessInfinite(x, `(${minutes(x)} * 60000 + floor(${part('milliseconds', x)}))::int8`),
    },
    loses: (x) =>
      `NOT isfinite(${x}) OR ${months(x)} <> 0 OR ${part('microseconds', x)} % 1000 <> 0`,
  }
}
