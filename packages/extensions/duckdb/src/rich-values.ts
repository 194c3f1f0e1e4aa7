// Converts between the stored forms of decimals and times and DuckDB's own types: in JavaScript for
// new rows, and in DuckDB's SQL for the rows of a table whose layout changes. No conversion rounds.

import { type DecimalType, type SqlValue, type TimeType, toStoredValue } from '@quorumlite/wire'
import {
  definitionOf,
  isDecimal,
  type PlainType,
  plainTypeOf,
  type RichType,
  sqlTypeOf,
} from './column-types.ts'

/** DuckDB's timestamps end near the year 290,000, before and after the year 0. */
const DAY = String.raw`(\d{4}|[-+](0\d|1\d|2[0-8])\d{4})-\d\d-\d\d`
const CLOCK = String.raw`\d\d:\d\d:\d\d(\.\d{1,6})?`
const TIME_TEXTS: Readonly<Record<TimeType['kind'], RegExp>> = {
  timestamptz: new RegExp(`^(${DAY}T${CLOCK}Z|-?infinity)$`),
  timestamp: new RegExp(`^(${DAY}T${CLOCK}|-?infinity)$`),
  date: new RegExp(`^(${DAY}|-?infinity)$`),
  time: new RegExp(`^${CLOCK}$`),
}
const DECIMAL_TEXT = /^[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d{1,3})?$/
const DAY_MS = 86_400_000
/** The limit of a Date, which stands for infinity in an epoch column. */
const INFINITY_MS = 8.64e15

/** Returns the text from which DuckDB reads a value, or undefined if the type cannot hold it. */
export function toRichText(value: NonNullable<SqlValue>, type: RichType): string | undefined {
  if (typeof value === 'object') return undefined
  const definition = definitionOf(type)
  if (isDecimal(definition)) return toDecimalText(String(value), definition)
  const { kind, unit } = definition
  if (typeof value === 'string')
    return TIME_TEXTS[kind].test(value) ? value.replace('+', '') : undefined
  if (typeof value === 'number' || !unit) return undefined
  const ms = Number(value) * msPer(unit)
  if (kind === 'time') {
    if (ms === DAY_MS) return '24:00:00'
    return ms >= 0 && ms < DAY_MS ? new Date(ms).toISOString().slice(11, -1) : undefined
  }
  if (Math.abs(ms) === INFINITY_MS) return ms > 0 ? 'infinity' : '-infinity'
  if (Math.abs(ms) > INFINITY_MS || (kind === 'date' && ms % DAY_MS !== 0)) return undefined
  const text = new Date(ms).toISOString().replace('+', '')
  return kind === 'date' ? text.split('T')[0] : text
}

/** Returns SQL that converts plain values, and yields NULL for those that the type cannot hold. */
export function toRichSql(sql: string, from: PlainType, type: RichType): string | undefined {
  const definition = definitionOf(type)
  const castIf = (condition: string, text: string): string =>
    `case when ${condition} then try_cast(${text} as ${sqlTypeOf(type)}) end`
  const matches = (text: string, { source }: RegExp): string =>
    `regexp_full_match(${text}, '${source}')`
  if (from === 'blob' || from === 'bytes') return undefined
  if (isDecimal(definition)) {
    const text = `(${sql})::VARCHAR`
    return castIf(
      `${matches(text, DECIMAL_TEXT)} and ${scaleSql(sql)} <= ${definition.scale}`,
      text,
    )
  }
  const { kind, unit } = definition
  if (from === 'text') return castIf(matches(sql, TIME_TEXTS[kind]), `ltrim(${sql}, '+')`)
  if (from === 'real' || !unit) return undefined
  const ms = `((${sql})::HUGEINT * ${msPer(unit)})`
  const instant = `make_timestamp((${ms} * 1000)::BIGINT)`
  if (kind === 'time') {
    const clock = `case when ${ms} = ${DAY_MS} then '24:00:00' else ${instant}::TIME::VARCHAR end`
    return castIf(`${ms} between 0 and ${DAY_MS}`, clock)
  }
  const finite = kind === 'date' ? `${instant}::DATE::VARCHAR` : `${instant}::VARCHAR || 'Z'`
  const text = `case ${ms} when ${INFINITY_MS} then 'infinity' when -${INFINITY_MS} then '-infinity' else ${finite} end`
  return castIf(
    `abs(${ms}) <= ${INFINITY_MS} and ${ms} % ${kind === 'date' ? DAY_MS : 1} = 0`,
    text,
  )
}

/** The inverse of `toRichSql`, to the type's own storage. */
export function toPlainSql(sql: string, type: RichType): string {
  const definition = definitionOf(type)
  if (isDecimal(definition)) return `${sql}::VARCHAR::${sqlTypeOf(plainTypeOf(type))}`
  const { kind, unit, precision = 6 } = definition
  const format = `%Y-%m-%d${kind === 'date' ? '' : `T%H:%M:%S.${precision <= 3 ? '%g' : '%f'}`}`
  const finite = unit
    ? `epoch_us(${sql}) // ${1000 * msPer(unit)}`
    : `strftime(make_timestamp(epoch_us(${sql})), '${format}${kind === 'timestamptz' ? 'Z' : ''}')`
  if (kind === 'time') return unit ? `(${finite})` : `${sql}::VARCHAR`
  const limit = unit && INFINITY_MS / msPer(unit)
  const infinite = limit
    ? `case ${sql}::VARCHAR when 'infinity' then ${limit} when '-infinity' then -${limit} end`
    : `${sql}::VARCHAR`
  return `case when isfinite(${sql}) then ${finite} else ${infinite} end`
}

/** Returns SQL for the number of digits after the point that a number or its text needs. */
export function scaleSql(sql: string): string {
  const part = (pattern: string): string => `regexp_extract((${sql})::VARCHAR, '${pattern}', 1)`
  return `(length(rtrim(${part('\\.(\\d*)')}, '0')) - coalesce(try_cast(${part('[eE]([-+]?\\d+)$')} as SMALLINT), 0))`
}

function toDecimalText(text: string, { precision, scale }: DecimalType): string | undefined {
  if (!DECIMAL_TEXT.test(text)) return undefined
  let plain = text
  try {
    if (/e/i.test(text)) plain = toStoredValue({ kind: 'decimal', storage: 'TEXT' }, text) as string
  } catch {
    return undefined
  }
  const [, sign, whole, fraction = ''] = /^\+?(-?)0*(\d*)(?:\.(\d*?)0*)?$/.exec(plain)!
  const fits = fraction.length <= scale! && whole!.length <= precision! - scale!
  return fits ? `${sign}${whole || 0}.${fraction || 0}` : undefined
}

function msPer(unit: NonNullable<TimeType['unit']>): number {
  return unit === 'epoch-s' ? 1000 : 1
}
