// Maps the tables of SQLite, where each value has a type, to those of DuckDB, where each column has
// one.
//
// A column of SQLite becomes one or more columns of DuckDB, called *fields* here. The main field
// has the column's name and its usual type. A value of another type is NULL there, and is in a
// field beside it, like `price__text`. Unless `mixedTypes` is set, such fields exist only within a
// transaction: see exact-types.ts.

import { InvalidText, type TableInfo } from '@quorumlite/feed'
import { foldName, quoteName, type SqlValue, toHex } from '@quorumlite/wire'
import {
  declaredType,
  definitionOf,
  type FieldType,
  FIRST_SCALE,
  isDecimal,
  isRich,
  OPEN_DECIMAL,
  plainTypeOf,
  sqlTypeOf,
  widestDecimal,
} from './column-types.ts'
import { toPlainSql, toRichSql, toRichText } from './rich-values.ts'

/**
 * The columns of a table in one database. A type is null if the declaration does not tell what is
 * stored.
 */
export interface TableShape {
  readonly name: string
  readonly columns: readonly (readonly [name: string, type: FieldType | null])[]
}

/** A table in DuckDB. It has the columns of all databases' tables of that name. */
export interface TableLayout {
  readonly name: string
  readonly columns: readonly ColumnLayout[]
}

export interface ColumnLayout {
  readonly name: string
  /**
   * The type of the main field. For a column without a declared type, it is null until the column
   * has a value.
   */
  readonly type: FieldType | null
  readonly isDeclared: boolean
  /** The declared type, if the values have required the other numeric type, or decide the scale. */
  readonly declaredAs?: FieldType
  readonly otherTypes: readonly FieldType[]
}

/** A column of DuckDB. */
export interface Field {
  readonly name: string
  readonly type: FieldType
  readonly column: ColumnLayout
}

/** For each field type, an SQL expression that yields a column's values of that type. */
export type FieldSources = Partial<Record<FieldType, string>>

export const KEY_COLUMN = '_quorumlite_key'
export const CURSORS_TABLE = '_quorumlite_cursors'
export const LAYOUT_TABLE = '_quorumlite_layout'

const EXACT_MAX = Number.MAX_SAFE_INTEGER

export function shapeOf({ name, columns }: TableInfo): TableShape {
  const stored = columns.filter(({ generated }) => generated !== 'virtual')
  return { name, columns: stored.map((column) => [column.name, declaredType(column)]) }
}

/**
 * Returns the layout that covers all these shapes. A column keeps its present type as long as any
 * shape declares that type.
 */
export function layoutFor(
  shapes: readonly TableShape[],
  present: TableLayout | undefined,
): TableLayout {
  const declared = new Map<string, { name: string; types: FieldType[] }>()
  for (const [name, type] of shapes.flatMap((shape) => shape.columns)) {
    const column = declared.get(foldName(name)) ?? { name, types: [] }
    if (type) column.types.push(type)
    declared.set(foldName(name), column)
  }
  const columns = [...declared.values()].map(({ name, types: all }): ColumnLayout => {
    const types = agreeOn(all)
    const old = present && findColumn(present, name)
    if (old?.declaredAs && types.length > 0 && types.every((it) => it === old.declaredAs))
      return { ...old, name }
    if (types[0] === OPEN_DECIMAL) {
      const type = widestDecimal(FIRST_SCALE)
      return { name, type, isDeclared: true, declaredAs: OPEN_DECIMAL, otherTypes: [] }
    }
    const former = old?.type && (types.includes(old.type) ? old.type : plainTypeOf(old.type))
    const kept = former && (types.length === 0 || types.includes(former)) ? former : types[0]
    const type = kept === 'integer' && types.includes('real') ? 'real' : (kept ?? null)
    const isRetyped = isRich(type) && type !== old?.type
    const otherTypes = old?.otherTypes.filter((other) => other !== type && !isRetyped) ?? []
    return { name, type, isDeclared: types.length > 0, otherTypes }
  })
  // A name that is empty, which DuckDB refuses, or that of one of the sync's own tables gets `_`
  // appended. So does every name that the result could collide with.
  const { name } = shapes[0]!
  return { name: /^(_quorumlite_(cursors|layout))?_*$/i.test(name) ? `${name}_` : name, columns }
}

/** A column is a decimal or a time only if all databases declare it as one, and times must agree. */
function agreeOn(types: readonly FieldType[]): readonly FieldType[] {
  if (types.every((it) => it === types[0])) return types
  const areDecimals = types.every((it) => isRich(it) && isDecimal(definitionOf(it)))
  return areDecimals ? [OPEN_DECIMAL] : types.map(plainTypeOf)
}

/** Whether any column has more than one field. */
export function isMixed({ columns }: TableLayout): boolean {
  return columns.some(({ otherTypes }) => otherTypes.length > 0)
}

export function findColumn(layout: TableLayout, name: string): ColumnLayout | undefined {
  const folded = foldName(name)
  return layout.columns.find((column) => foldName(column.name) === folded)
}

/**
 * The fields between the tenant column and the key, in order. A name that is taken gets `_`
 * appended.
 */
export function fieldsOf({ columns }: TableLayout, tenantColumn: string | undefined): Field[] {
  const reserved = new Set(['', KEY_COLUMN, foldName(tenantColumn ?? '')])
  const taken = new Set([...reserved, ...columns.map(({ name }) => foldName(name))])
  const take = (name: string): string => {
    while (taken.has(foldName(name))) name += '_'
    taken.add(foldName(name))
    return name
  }
  return columns.flatMap((column) => {
    const name = reserved.has(foldName(column.name)) ? take(column.name) : column.name
    return [
      { name, type: column.type ?? 'text', column },
      ...column.otherTypes.map((type) => ({ name: take(`${name}__${type}`), type, column })),
    ]
  })
}

/**
 * Returns the type of the field that stores a value, in a column of the given type. A number goes
 * into the column's main field only if it can be converted exactly.
 */
export function fieldTypeOf(value: NonNullable<SqlValue>, type: FieldType | null): FieldType {
  if (isRich(type) && toRichText(value, type) !== undefined) return type
  if (typeof value === 'string') return 'text'
  if (typeof value === 'number')
    return type === 'integer' && Number.isSafeInteger(value) ? 'integer' : 'real'
  if (typeof value === 'bigint')
    return type === 'real' && value >= -EXACT_MAX && value <= EXACT_MAX ? 'real' : 'integer'
  return value instanceof InvalidText ? 'bytes' : 'blob'
}

/** Returns the column, extended with fields for values of these types. */
export function withTypes(column: ColumnLayout, types: readonly FieldType[]): ColumnLayout {
  const all = new Set([...types, ...column.otherTypes])
  // Invalid text is also stored with replacement characters.
  if (all.has('bytes')) all.add('text')
  let type = column.type ?? [...all].find((it) => it !== 'bytes') ?? null
  if (!column.isDeclared && type === 'integer' && all.has('real')) type = 'real'
  return { ...column, type, otherTypes: [...all].filter((it) => it !== type).toSorted() }
}

/** Returns the SQL literals that store a value in the fields of a column of the given type. */
export function literalsOf(value: NonNullable<SqlValue>, column: FieldType | null): FieldSources {
  const type = fieldTypeOf(value, column)
  if (isRich(type)) return { [type]: `'${toRichText(value, type)}'::${sqlTypeOf(type)}` }
  if (typeof value === 'number' || typeof value === 'bigint')
    return { [type]: `'${value}'::${sqlTypeOf(type)}` }
  const blob = (bytes: Uint8Array): string => `unhex('${toHex(bytes)}')`
  if (type === 'blob') return { blob: blob(value as Uint8Array) }
  const text = `decode(${blob(Buffer.from(Buffer.from(value).toString()))})`
  return typeof value === 'string' ? { text } : { text, bytes: blob(value) }
}

/**
 * Returns SQL that reads a column's values from its fields, to store them in a column of type
 * `target`. Values move between fields by the rules of `fieldTypeOf`.
 */
export function sourcesOf(
  fields: readonly Field[],
  column: ColumnLayout | undefined,
  target: FieldType | null,
): FieldSources {
  const sources: FieldSources = {}
  if (!column?.type) return sources
  for (const field of fields)
    if (field.column === column) sources[field.type] = quoteName(field.name)
  const add = (type: FieldType, sql: string): void =>
    void (sources[type] = sources[type] ? `coalesce(${sources[type]}, ${sql})` : sql)
  if (isRich(column.type) && column.type !== target) {
    add(plainTypeOf(column.type), toPlainSql(sources[column.type]!, column.type))
    delete sources[column.type]
  }
  for (const from of ['text', 'integer', 'real'] as const) {
    const converted = isRich(target) && sources[from] && toRichSql(sources[from], from, target)
    if (!converted) continue
    add(target, converted)
    sources[from] = `case when (${converted}) is null then ${sources[from]} end`
  }
  const move = (from: 'integer' | 'real', to: 'integer' | 'real', isExact: string): void => {
    add(to, `case when ${isExact} then ${sources[from]}::${sqlTypeOf(to)} end`)
    sources[from] = `case when not (${isExact}) then ${sources[from]} end`
  }
  const { integer, real } = sources
  const inRange = `between -${EXACT_MAX} and ${EXACT_MAX}`
  if (target === 'real' && integer) move('integer', 'real', `${integer} ${inRange}`)
  if (target === 'integer' && real)
    move('real', 'integer', `${real} ${inRange} and ${real} = trunc(${real})`)
  return sources
}
