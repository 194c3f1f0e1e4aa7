import type { Snapshot } from './snapshot.ts'

/** A type of PostgreSQL, with its domains resolved to their base type. */
export interface PgType {
  readonly oid: number
  /** The base type's name in pg_type, such as `int4`. Other than built-in types and citext, qualified. */
  readonly name: string
  /** The type as it is written in a cast. */
  readonly sql: string
  /** The length, or the precision and scale. */
  readonly modifiers: readonly number[]
  /** The values of an enum, in order. */
  readonly labels: readonly string[] | null
  readonly element: PgType | undefined
  readonly isComposite?: boolean
  /** Whether an element, field or bound has a domain with constraints. */
  readonly hasConstrainedParts?: boolean
  /** From the outermost domain to the innermost. */
  readonly domains: readonly Domain[]
}

export interface Domain {
  readonly oid: number
  readonly isNotNull: boolean
  readonly default: string | null
  readonly checks: readonly {
    readonly name: string
    readonly expression: string
    readonly isValid: boolean
  }[]
}

interface TypeRow extends Domain {
  readonly schema: string
  readonly name: string
  readonly kind: string
  readonly base: number
  readonly baseTypmod: number
  readonly element: number | null
  readonly array: number
  readonly labels: string[] | null
  /** The types of its elements, fields or bounds. */
  readonly parts: number[]
}

const TYPES = `
  SELECT t.oid, nspname AS schema, typname AS name, typtype AS kind, typbasetype AS base,
    typtypmod AS "baseTypmod", typarray AS array, typnotnull AS "isNotNull",
    CASE WHEN typoutput = 'array_out'::regproc AND typdelim = ',' THEN typelem END AS element,
    pg_get_expr(typdefaultbin, 0) AS default,
    CASE typtype WHEN 'e' THEN
      ARRAY(SELECT enumlabel::text FROM pg_enum WHERE enumtypid = t.oid ORDER BY enumsortorder)
    END AS labels,
    ARRAY(SELECT typelem WHERE typoutput = 'array_out'::regproc AND typelem <> 0
      UNION SELECT atttypid FROM pg_attribute WHERE attrelid = typrelid AND attnum > 0 AND NOT attisdropped
      UNION SELECT rngsubtype FROM pg_range WHERE typtype = 'r' AND rngtypid = t.oid) AS parts,
    (SELECT coalesce(json_agg(json_build_object('name', conname, 'expression', pg_get_expr(conbin, 0),
       'isValid', convalidated) ORDER BY conname), '[]')
     FROM pg_constraint WHERE contypid = t.oid AND contype = 'c') AS checks
  FROM pg_type t JOIN pg_namespace n ON n.oid = typnamespace`

/** All types of the source database. */
export class Types {
  readonly #byOid: ReadonlyMap<number, TypeRow>
  readonly #byName: ReadonlyMap<string, TypeRow>

  static async read(snapshot: Snapshot): Promise<Types> {
    return new Types(await snapshot.query<TypeRow>(TYPES))
  }

  private constructor(rows: readonly TypeRow[]) {
    this.#byOid = new Map(rows.map((row) => [row.oid, row]))
    this.#byName = new Map(rows.map((row) => [`${row.schema}\0${row.name}`, row]))
  }

  resolve(oid: number, typmod: number, sql: string): PgType {
    const row = this.#byOid.get(oid)!
    if (row.kind === 'd') {
      const base = this.resolve(row.base, row.baseTypmod, sql)
      return { ...base, domains: [row, ...base.domains] }
    }
    const isKnown = row.schema === 'pg_catalog' || (row.name === 'citext' && row.kind === 'b')
    const name = isKnown ? row.name : `${row.schema}.${row.name}`
    const element = row.element === null ? undefined : this.resolve(row.element, typmod, sql)
    const modifiers = decodeTypmod(name, typmod)
    const isComposite = row.kind === 'c'
    const hasConstrainedParts = row.parts.some((it) => this.#isConstrained(it))
    const { labels } = row
    return {
      oid,
      name,
      sql,
      modifiers,
      labels,
      element,
      isComposite,
      hasConstrainedParts,
      domains: [],
    }
  }

  #isConstrained(oid: number): boolean {
    const { kind, base, isNotNull, checks, parts } = this.#byOid.get(oid)!
    if (kind !== 'd') return parts.some((it) => this.#isConstrained(it))
    return isNotNull || checks.length > 0 || this.#isConstrained(base)
  }

  /** Looks up a type that an expression names. */
  find(schema: string, name: string, isArray: boolean, sql: string): PgType | undefined {
    const row = this.#byName.get(`${schema}\0${name}`)
    return row && this.resolve(isArray ? row.array : row.oid, -1, sql)
  }

  builtIn(name: string): PgType {
    return this.find('pg_catalog', name, false, name)!
  }
}

function decodeTypmod(name: string, typmod: number): number[] {
  if (typmod < 0) return []
  if (name === 'varchar' || name === 'bpchar') return [typmod - 4]
  // The scale has 11 bits and a sign.
  if (name === 'numeric') return [(typmod - 4) >> 16, ((typmod - 4) << 21) >> 21]
  return [typmod]
}
