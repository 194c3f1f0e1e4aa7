// Converts values to the forms that column-types.ts lists, as an assignment in the engine does.

import {
  type ColumnType,
  type DecimalType,
  printColumnType,
  type TimeType,
} from './column-types.ts'

const DECIMAL = /^([-+]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([-+]?\d{1,6}))?$/i
const DATE = /(\d{4})-(\d\d)-(\d\d)/.source
const CLOCK = /(\d\d):(\d\d)(?::(\d\d)(\.\d+)?)? ?(?:z|utc|([-+])(\d\d)(?::?(\d\d)(?::?(\d\d))?)?)?/
  .source
const TIME = new RegExp(`^(?:${DATE}(?:[t ](?=\\d)|$))?(?:${CLOCK})?$`, 'i')

/** PostgreSQL's limits for the digits before and after the point. */
const WHOLE_DIGITS_MAX = 131_072
const SCALE_MAX = 16_383

const DAY_US = 86_400_000_000n
const YEAR_2000_US = 946_684_800_000_000n
/** The start of the year 0, and that of the year 10000. */
const FIRST_US = -62_167_219_200_000_000n
const END_US = 253_402_300_800_000_000n
/** The limit of a Date, which stands for infinity in an epoch column. */
const INFINITY_US = 8_640_000_000_000_000_000n

/**
 * Returns what a column of this type stores when it is assigned the value. An INTEGER is a bigint only
 * if it is not a safe integer. A number is a time only for an epoch column, in that column's unit. As
 * in PostgreSQL, only a timestamptz heeds the offset of a text, and a text without one is in UTC.
 *
 * @throws RangeError if the value is not of this type, or is too large for it
 */
export function toStoredValue(
  type: ColumnType,
  value: string | number | bigint | boolean | Date,
): string | number | bigint {
  const text = value instanceof Date ? (value.toJSON() ?? '') : String(value).trim()
  const stored =
    type.kind === 'boolean'
      ? toBoolean(text)
      : type.kind === 'decimal' || type.kind === 'money'
        ? toDecimal(type, text)
        : toTime(type as TimeType, text)
  if (stored === undefined)
    throw new RangeError(`not a value of the type ${printColumnType(type)}: ${text.slice(0, 100)}`)
  return typeof stored === 'bigint' && Number.isSafeInteger(Number(stored))
    ? Number(stored)
    : stored
}

/** Accepts PostgreSQL's words. */
function toBoolean(text: string): number | undefined {
  if (/^(1|t|true|y|yes|on)$/i.test(text)) return 1
  return /^(0|f|false|n|no|off)$/i.test(text) ? 0 : undefined
}

function toDecimal(type: DecimalType, text: string): string | number | bigint | undefined {
  const { storage, precision } = type
  if (storage === 'TEXT' && /^nan$/i.test(text)) return 'NaN'
  if (precision === undefined && /^[-+]?inf(inity)?$/i.test(text))
    return text.startsWith('-') ? '-Infinity' : 'Infinity'
  const [, sign, whole, fraction = '', exponent = '0'] = DECIMAL.exec(text) ?? []
  if (whole === undefined) return undefined
  const given = fraction.length - Number(exponent)
  if (given > SCALE_MAX || whole.length + Number(exponent) > WHOLE_DIGITS_MAX) return undefined
  const scale = type.scale ?? Math.max(given, 0)
  const shift = 10n ** BigInt(Math.abs(scale - given))
  const units =
    scale >= given
      ? BigInt(whole + fraction) * shift
      : (BigInt(whole + fraction) + shift / 2n) / shift
  if (precision !== undefined && units >= 10n ** BigInt(precision)) return undefined
  const digits = String(scale < 0 ? units * 10n ** BigInt(-scale) : units).padStart(scale + 1, '0')
  const magnitude = scale > 0 ? `${digits.slice(0, -scale)}.${digits.slice(-scale)}` : digits
  const exact = sign === '-' && units > 0n ? `-${magnitude}` : magnitude
  return storage === 'TEXT' ? exact : storage === 'REAL' ? Number(exact) : BigInt(exact)
}

function toTime(
  { kind, unit, precision = 6 }: TimeType,
  text: string,
): string | bigint | undefined {
  const unitUs = unit === 'epoch-s' ? 1_000_000n : 1000n
  let us = unit && /^-?\d{1,18}$/.test(text) ? BigInt(text) * unitUs : parseTime(kind, text)
  if (us === undefined) return undefined
  if (kind !== 'time' && (us === INFINITY_US || us === -INFINITY_US))
    return unit ? us / unitUs : us > 0n ? 'infinity' : '-infinity'
  if (kind === 'time' && us !== DAY_US) us -= floorTo(us, DAY_US)
  // PostgreSQL rounds away from the year 2000.
  const step = 10n ** BigInt(6 - precision)
  const origin = kind === 'time' ? 0n : YEAR_2000_US
  if (kind === 'date') us = floorTo(us, DAY_US)
  else us = origin + ((us - origin + (us < origin ? -step : step) / 2n) / step) * step
  if (unit) return us > -INFINITY_US && us < INFINITY_US ? floorTo(us, unitUs) / unitUs : undefined
  if (us < FIRST_US || us >= END_US) return undefined
  const ms = floorTo(us, 1000n)
  const iso =
    new Date(Number(ms / 1000n)).toISOString().slice(0, -1) + String(us - ms).padStart(3, '0')
  if (kind === 'date') return iso.slice(0, 10)
  if (kind === 'time') return us === DAY_US ? '24:00:00' : iso.slice(11).replace(/\.?0*$/, '')
  return iso.slice(0, precision <= 3 ? -3 : undefined) + (kind === 'timestamptz' ? 'Z' : '')
}

/** Returns microseconds since 1970, or since midnight for a time. */
function parseTime(kind: TimeType['kind'], text: string): bigint | undefined {
  if (kind !== 'time' && /^[-+]?infinity$/i.test(text))
    return text.startsWith('-') ? -INFINITY_US : INFINITY_US
  const [, year, month, day, hours, minutes, seconds = 0, fraction = 0, sign, ...zone] =
    TIME.exec(text) ?? []
  if ((kind === 'time' ? hours : year) === undefined) return undefined
  const date = new Date(`${year ?? 1970}-${month ?? '01'}-${day ?? '01'}`)
  if (date.getUTCDate() !== Number(day ?? 1)) return undefined
  const scaled = Number(fraction) * 1e6
  const microseconds = scaled % 1 === 0.5 ? 2 * Math.round(scaled / 2) : Math.round(scaled)
  const clock =
    ((Number(hours ?? 0) * 60 + Number(minutes ?? 0)) * 60 + Number(seconds)) * 1e6 + microseconds
  if (Number(minutes) > 59 || Number(seconds) > 60 || clock > DAY_US) return undefined
  if (kind === 'time') return BigInt(clock)
  const [zoneHours = 0, zoneMinutes = 0, zoneSeconds = 0] = zone.map((it) => Number(it ?? 0))
  if (zoneHours > 15 || zoneMinutes > 59 || zoneSeconds > 59) return undefined
  const offset = ((zoneHours * 60 + zoneMinutes) * 60 + zoneSeconds) * (sign === '-' ? -1e6 : 1e6)
  const sinceMidnight = kind === 'date' ? 0 : kind === 'timestamp' ? clock : clock - offset
  return BigInt(date.getTime()) * 1000n + BigInt(sinceMidnight)
}

function floorTo(value: bigint, step: bigint): bigint {
  return value - (((value % step) + step) % step)
}
