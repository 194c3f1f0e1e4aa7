// Storage for numbers, booleans and bytes.

import { type DecimalType, INTEGER_DIGITS, REAL_DIGITS } from '@quorumlite/wire'
import type { PgType } from '../source/types.ts'
import { bitsOf, type Proof, type Storage, type Template } from './storage.ts'

const unchanged: Template = (x) => x

export function integer(type: PgType): Storage {
  return {
    type,
    declared: 'INTEGER',
    format: 'integer',
    compares: 'order',
    scale: 0,
    convert: (x) => `${x}::int8`,
    proof: { form: 'integer', original: (x) => `${x}::int8` },
  }
}

export function boolean(type: PgType): Storage {
  return {
    type,
    declared: 'INTEGER',
    columnType: { kind: 'boolean', storage: 'INTEGER' },
    format: 'boolean',
    compares: 'order',
    convert: (x) => `${x}::bool::int4::int8`,
    proof: { form: 'integer', original: (x) => `CASE WHEN ${x} THEN 1 WHEN NOT ${x} THEN 0 END` },
    check: (x) => `${x} IN (0, 1)`,
  }
}

export function bytes(type: PgType): Storage {
  const proof = { form: 'bytes', original: unchanged } as const
  return { type, declared: 'BLOB', format: 'bytes', compares: 'order', convert: unchanged, proof }
}

export function float(type: PgType): Storage {
  const isSingle = type.name === 'float4'
  const storage: Storage = {
    type,
    declared: 'REAL',
    format: 'float',
    compares: 'order',
    // A float4 is stored as the number that clients see: 0.1, not 0.10000000149. For a few values,
    // that number would round to another float4.
    convert: (x) =>
      isSingle
        ? `CASE WHEN ${x}::text::float8::float4 = ${x} THEN ${x}::text::float8 ELSE ${x}::float8 END`
        : `${x}::float8`,
    proof: floatProof(unchanged, isSingle ? Math.fround : undefined),
  }
  const fallback: Storage = {
    ...storage,
    declared: 'ANY',
    check: (x) => `typeof(${x}) IN ('real', 'integer', 'null') OR ${x} = 'NaN'`,
    difference:
      "A REAL column cannot hold NaN or -0, so the type is ANY. NaN is stored as the text 'NaN', which counts as 0 in arithmetic.",
  }
  const when: Template = (x) => `${x} = 'NaN' OR (${x} = 0 AND ${x}::text = '-0')`
  return { ...storage, fallback: { when, storage: fallback } }
}

const scratch = new DataView(new ArrayBuffer(8))

/** Compares all bits. NaN has many representations, which all count as -1. */
function floatProof(toFloat: Template, round?: (value: number) => number): Proof {
  return {
    form: 'integer',
    original: (x) =>
      `CASE WHEN ${toFloat(x)} = 'NaN' THEN -1 ELSE ${bitsOf(`float8send(${toFloat(x)})`)} END`,
    restore(stored) {
      if (typeof stored !== 'number') return stored === 'NaN' ? -1n : String(stored)
      scratch.setFloat64(0, round ? round(stored) : stored)
      return scratch.getBigInt64(0)
    },
  }
}

/** Chooses the simplest storage that holds all values of a numeric(precision, scale). */
export function numeric(type: PgType): Storage {
  const [precision = Infinity, scale = 0] = type.modifiers
  const fallback = { when: (x: string) => `${x} = 'NaN'`, storage: decimal(type) }
  if (scale === 0 && precision <= INTEGER_DIGITS) {
    const proof = { form: 'text', original: (x: string) => `${x}::text`, restore: String } as const
    return { ...integer(type), columnType: decimalType(type, 'INTEGER'), proof, fallback }
  }
  if (precision <= REAL_DIGITS && scale > 0 && scale <= precision)
    return { ...fixed(type, scale), columnType: decimalType(type, 'REAL'), fallback }
  return decimal(type)
}

/** The modifiers of money are set when its column is planned. */
function decimalType({ name, modifiers }: PgType, storage: DecimalType['storage']): DecimalType {
  const [precision, scale = 0] = name.startsWith('int') ? [INTEGER_DIGITS + 1] : modifiers
  if (precision === undefined) return { kind: 'decimal', storage }
  return { kind: name === 'money' ? 'money' : 'decimal', storage, precision, scale }
}

/** A decimal number that is stored as the nearest REAL, which prints as the same number. */
export function fixed(type: PgType, scale: number): Storage {
  return {
    type,
    declared: 'REAL',
    format: 'fixed',
    compares: 'order',
    scale,
    convert: (x) => `${x}::float8`,
    proof: {
      form: 'text',
      original: (x) => `${x}::text`,
      restore(stored) {
        const text = Number(stored).toFixed(scale)
        return Number(text) === stored ? text : `inexact ${text}`
      },
    },
  }
}

/** A decimal number of any length, as text that is compared by its value. */
export function decimal(type: PgType): Storage {
  const scale = type.modifiers[1]
  const convert: Template = (x) => `${x}::numeric::text`
  return {
    type,
    declared: 'TEXT',
    collation: 'decimal',
    columnType: decimalType(type, 'TEXT'),
    format: 'decimal',
    compares: 'order',
    ...(scale !== undefined && { scale: Math.max(scale, 0) }),
    convert,
    proof: { form: 'text', original: convert },
  }
}

export function castToReal(type: PgType): Storage {
  // The zero is added because a REAL column stores -0 as 0.
  const toFloat: Template = (x) => `(nullif(${x}::numeric, 'NaN')::text::float8 + 0)`
  return {
    type,
    declared: 'REAL',
    format: 'float',
    compares: 'order',
    convert: (x) => `nullif(${x}::numeric::float8, 'NaN')`,
    proof: floatProof(toFloat),
    loses: (x) => `${toFloat(x)}::text::numeric IS DISTINCT FROM ${x}::numeric`,
    difference: 'Arithmetic on these numbers uses floating point.',
  }
}

export function castToInteger(type: PgType): Storage {
  const fits: Template = (x) => `abs(${x}::numeric) <= 9223372036854775807`
  return {
    ...integer(type),
    convert: (x) => `CASE WHEN ${fits(x)} THEN ${x}::numeric::int8 END`,
    proof: {
      form: 'text',
      original: (x) => `CASE WHEN ${fits(x)} THEN round(${x}::numeric)::text END`,
      restore: String,
    },
    loses: (x) => `NOT ${fits(x)} OR ${x}::numeric <> round(${x}::numeric)`,
  }
}
