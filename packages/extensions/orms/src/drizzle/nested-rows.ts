// A relational query returns the rows of its relations as JSON text. Drizzle reads that with
// JSON.parse, which rounds large integers, but also accepts rows that are parsed already.

import { type IntegerMode, QuorumliteError } from '@quorumlite/wire'

type Mapper = (rows: unknown[][], mapColumnValue?: (value: unknown) => unknown) => unknown

/** An unsafe integer has at least 16 digits. */
const LONG_INTEGER = /[[,]-?\d{16,}[\],]/
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g
/** The key of the object that stands for a bigint while JSON is parsed. */
const BIGINT_KEY = 'quorumlite:bigint'

/** Makes the result mapper of a relational query treat large integers as the driver does. */
export function withExactIntegers(mapper: Mapper, integers: IntegerMode = 'number'): Mapper {
  return (rows, mapColumnValue = (value) => value) => {
    // Only Drizzle knows which values are relations. Any other value gets its text back.
    const texts = new Map<unknown, string>()
    const expand = (value: unknown): unknown => {
      if (Array.isArray(value)) return value.map(expand)
      if (typeof value !== 'string' || !value.startsWith('[') || !LONG_INTEGER.test(value))
        return value
      const parsed = parseExactly(value)
      if (!parsed) return value
      const expanded = parsed.map(expand)
      texts.set(expanded, value)
      return expanded
    }
    return mapper(expand(rows) as unknown[][], (value) => {
      if (integers !== 'number' || typeof value !== 'bigint')
        return mapColumnValue(texts.get(value) ?? value)
      const message = `a related row contains ${value}, which is outside JavaScript's safe integer range`
      throw new QuorumliteError('INTEGER_OUT_OF_RANGE', message)
    })
  }
}

/** Parses a JSON array, with unsafe integers as bigints. Returns undefined for any other text. */
function parseExactly(text: string): unknown[] | undefined {
  try {
    // The pattern takes linear time only on valid JSON.
    JSON.parse(text)
    const marked = text.replace(STRING_OR_NUMBER, (token) =>
      /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token))
        ? `{"${BIGINT_KEY}":"${token}"}`
        : token,
    )
    return JSON.parse(marked, (_key, value: Record<string, string> | null) => {
      const digits = value?.[BIGINT_KEY]
      return digits === undefined ? value : BigInt(digits)
    }) as unknown[]
  } catch {
    return undefined
  }
}
