// Drizzle columns for the types in docs/reference/column-types.md. They take the arguments, and
// return the values, of their namesakes in `drizzle-orm/pg-core`. drizzle-kit declares their types, so
// its rebuilds keep them.

import {
  checkOptions,
  type ColumnType,
  declareColumnType,
  OptionError,
  type OptionRule,
  parseColumnType,
  rule,
  type TimeType,
  toStoredValue,
} from '@quorumlite/wire'
import { customType } from 'drizzle-orm/sqlite-core'

type Stored = string | number | bigint
type Column<T> = ReturnType<ReturnType<typeof customType<{ data: T; driverData: Stored }>>>

interface NumericConfig<Mode> {
  /** The number of digits, from 1 to 1000. Default: no limit. */
  readonly precision?: number
  /** The number of digits after the point, to which values are rounded. It requires `precision`. */
  readonly scale?: number
  /** The JavaScript type of the values. Default: `string`. */
  readonly mode?: Mode
}

interface TimeConfig {
  /** The digits of a second's fraction that are kept, from 0 to 6. Default: 6. */
  readonly precision?: number
}

interface DateConfig<Mode> {
  /** The JavaScript type of the values. Default: `date` for a timestamp, and `string` for a date. */
  readonly mode?: Mode
}

interface TimestampConfig<Mode> extends TimeConfig, DateConfig<Mode> {
  /** Whether the type is `timestamptz`. Default: false. */
  readonly withTimezone?: boolean
}

interface Values {
  string: string
  number: number
  bigint: bigint
  date: Date
}

const TIME_RULES = { precision: rule.integer(0, 6) }
const DATE_RULES = { mode: rule.oneOf('date', 'string') }

/**
 * Declares an exact decimal column, stored as an import from PostgreSQL stores it.
 *
 * @throws QuorumliteError INVALID_ARGUMENT
 * @example
 * const total = numeric('total', { precision: 12, scale: 2 }).notNull()
 */
export function numeric<Mode extends 'string' | 'number' | 'bigint' = 'string'>(
  name?: string | NumericConfig<Mode>,
  config?: NumericConfig<Mode>,
): Column<Values[Mode]> {
  const [column, { precision, scale, mode }] = readArguments(name, config, {
    precision: rule.integer(1, 1000),
    scale: rule.integer(-1000, 1000),
    mode: rule.oneOf('string', 'number', 'bigint'),
  })
  if (scale !== undefined && precision === undefined)
    throw new OptionError('scale', 'requires precision')
  const text = precision === undefined ? 'decimal' : `decimal(${precision},${scale ?? 0})`
  const type = ['INTEGER', 'REAL', 'TEXT'].map((it) => parseColumnType(text, it)).find(Boolean)!
  const asText = parseColumnType(text, 'TEXT')!
  const convert = mode === 'number' ? Number : mode === 'bigint' ? BigInt : String
  return declare(column, type, (value) =>
    convert(typeof value === 'string' ? value : toStoredValue(asText, value)),
  )
}

/**
 * Declares a `timestamp` or `timestamptz` column. With `mode: 'string'`, values keep their
 * microseconds, and have PostgreSQL's format in UTC.
 *
 * @throws QuorumliteError INVALID_ARGUMENT
 * @example
 * const createdAt = timestamp('created_at', { withTimezone: true }).$defaultFn(() => new Date())
 */
export function timestamp<Mode extends 'date' | 'string' = 'date'>(
  name?: string | TimestampConfig<Mode>,
  config?: TimestampConfig<Mode>,
): Column<Values[Mode]> {
  const rules = { ...TIME_RULES, ...DATE_RULES, withTimezone: rule.boolean }
  const [column, { precision, mode = 'date', withTimezone }] = readArguments(name, config, rules)
  return declareTime(column, withTimezone ? 'timestamptz' : 'timestamp', precision, mode)
}

/**
 * Declares a `date` column.
 *
 * @throws QuorumliteError INVALID_ARGUMENT
 * @example
 * const dueOn = date('due_on', { mode: 'date' })
 */
export function date<Mode extends 'date' | 'string' = 'string'>(
  name?: string | DateConfig<Mode>,
  config?: DateConfig<Mode>,
): Column<Values[Mode]> {
  const [column, { mode = 'string' }] = readArguments(name, config, DATE_RULES)
  return declareTime(column, 'date', undefined, mode)
}

/**
 * Declares a `time` column, whose values are strings such as `09:30:00`.
 *
 * @throws QuorumliteError INVALID_ARGUMENT
 * @example
 * const opensAt = time('opens_at')
 */
export function time(name?: string | TimeConfig, config?: TimeConfig): Column<string> {
  const [column, { precision }] = readArguments(name, config, TIME_RULES)
  return declareTime(column, 'time', precision, 'string')
}

function readArguments<Config extends object>(
  name: string | Config | undefined,
  config: Config | undefined,
  rules: Readonly<Record<string, OptionRule>>,
): [name: string, config: Config] {
  const given = (typeof name === 'object' ? name : config) ?? ({} as Config)
  checkOptions(given, rule.object(rules))
  return [typeof name === 'string' ? name : '', given]
}

function declareTime<T>(
  name: string,
  kind: TimeType['kind'],
  precision: number | undefined,
  mode: 'date' | 'string',
): Column<T> {
  const type: TimeType = { kind, storage: 'TEXT', ...(precision !== undefined && { precision }) }
  return declare(name, type, (value) => {
    if (typeof value !== 'string')
      throw new TypeError(
        `expected the text of a ${kind}, but got ${value}: declare an epoch column as integer({ mode: 'timestamp_ms' })`,
      )
    if (mode === 'date') return new Date(kind === 'timestamp' ? `${value}Z` : value)
    const short = value.replace(/\.0*(?=Z|$)|(?<=\.\d*[1-9])0+(?=Z|$)/, '')
    return short.replace('T', ' ').replace('Z', '+00')
  })
}

/** Values are bound as text, which the column converts without rounding a compared value. */
function declare<T>(name: string, type: ColumnType, read: (value: Stored) => unknown): Column<T> {
  return customType<{ data: T; driverData: Stored }>({
    dataType: () => declareColumnType(type),
    toDriver: (value) => (value instanceof Date ? value.toISOString() : String(value)),
    fromDriver: (value) => read(value) as T,
  })(name)
}
