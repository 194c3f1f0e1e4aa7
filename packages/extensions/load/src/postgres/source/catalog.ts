// Reads the definitions of the source's objects: https://www.postgresql.org/docs/current/catalogs.html

import {
  IS_USER_SCHEMA,
  isOwnObject,
  isTable,
  readRelations,
  type Relation,
  type Selection,
  selectRelations,
  toFrom,
} from './relations.ts'
import type { Snapshot } from './snapshot.ts'
import { type PgType, Types } from './types.ts'

export interface Catalog {
  readonly locale: Locale
  readonly types: Types
  readonly relations: ReadonlyMap<number, Relation>
  readonly selected: readonly Relation[]
  /** These four are grouped by relation. The objects of partitions are listed under their root. */
  readonly columns: ReadonlyMap<number, readonly Column[]>
  readonly constraints: ReadonlyMap<number, readonly Constraint[]>
  readonly indexes: ReadonlyMap<number, readonly Index[]>
  readonly attachments: ReadonlyMap<number, readonly Attachment[]>
  /** The functions, procedures and extensions in the selected schemas. */
  readonly routines: readonly { schema: string; name: string; kind: string }[]
}

export interface Locale {
  readonly isUtf8: boolean
  /** Whether lower() and upper() change only ASCII letters. */
  readonly hasAsciiCase: boolean
  /** Whether text is sorted by its code points, as in SQLite. */
  readonly hasBinaryOrder: boolean
  /** The collations under which different strings can be equal. */
  readonly looseCollations: readonly string[]
}

interface Member {
  readonly relation: number
  readonly name: string
}

export interface Column extends Member {
  readonly type: PgType
  readonly isNotNull: boolean
  /** The default, or the expression of a generated column. */
  readonly expression: string | null
  readonly isGenerated: boolean
  /** The sequence of an identity column, or the one that the default consists of. */
  readonly sequence: number | null
  /** Null for the database's collation. */
  readonly collation: string | null
}

export interface Constraint extends Member {
  readonly kind: 'check' | 'foreign key'
  readonly definition: string
  readonly expression: string | null
  readonly isValid: boolean
  readonly columns: readonly string[]
  readonly parent: number
  readonly parentColumns: readonly string[]
}

export interface Index extends Member {
  readonly definition: string
  readonly isPrimary: boolean
  readonly isUnique: boolean
  readonly isExclusion: boolean
  readonly isImmediate: boolean
}

/** An object that belongs to a table, and has no translation. */
export interface Attachment extends Member {
  readonly kind: 'trigger' | 'constraint trigger' | 'rule' | 'policy'
}

const LOCALE = `
  SELECT pg_encoding_to_char(encoding) = 'UTF8' AS "isUtf8", 
    datctype IN ('C', 'POSIX') AND 'B' < 'a' AS "hasAsciiCase",
    datcollate ~* '^(C|POSIX|C\\.UTF-?8)$' AND 'B' < 'a' AS "hasBinaryOrder",
    ARRAY(SELECT collname::text FROM pg_collation WHERE NOT collisdeterministic) AS "looseCollations"
  FROM pg_database WHERE datname = current_database()`

const COLUMNS = `
  SELECT attrelid AS relation, attname AS name, atttypid AS type, atttypmod AS typmod,
    format_type(atttypid, atttypmod) AS sql, attnotnull AS "isNotNull",
    pg_get_expr(adbin, adrelid) AS expression, attgenerated <> '' AS "isGenerated",
    CASE WHEN attidentity <> '' THEN pg_get_serial_sequence(attrelid::regclass::text, attname)
      ELSE replace(substring(pg_get_expr(adbin, adrelid)
        FROM '^nextval\\(''((?:[^'']|'''')*)''::regclass\\)$'), '''''', '''')
    END::regclass::oid AS sequence,
    (SELECT nullif(collname, 'default') FROM pg_collation WHERE oid = attcollation) AS collation
  FROM pg_attribute LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
  WHERE attrelid = ANY ($1) AND attnum > 0 AND NOT attisdropped ORDER BY attrelid, attnum`

const columnNames = (relation: string, numbers: string): string => `
  ARRAY(SELECT attname::text FROM unnest(${numbers}) WITH ORDINALITY AS k (number, position)
    JOIN pg_attribute ON attrelid = ${relation} AND attnum = number ORDER BY position)`

/** A partition's copies of the constraints and indexes of its parent are left out. */
const CONSTRAINTS = `
  SELECT conrelid AS relation, conname AS name,
    CASE contype WHEN 'c' THEN 'check' ELSE 'foreign key' END AS kind,
    pg_get_constraintdef(k.oid) AS definition, pg_get_expr(conbin, conrelid) AS expression,
    convalidated AS "isValid", ${columnNames('conrelid', 'conkey')} AS columns,
    confrelid AS parent, ${columnNames('confrelid', 'confkey')} AS "parentColumns"
  FROM pg_constraint k JOIN pg_class c ON c.oid = conrelid
  WHERE conrelid = ANY ($1) AND contype IN ('c', 'f') AND conparentid = 0
    AND NOT (relispartition AND coninhcount > 0)
  ORDER BY relispartition, conname`

const INDEXES = `
  SELECT indrelid AS relation, i.relname AS name, pg_get_indexdef(indexrelid) AS definition,
    indisprimary AS "isPrimary", indisunique AS "isUnique", indisexclusion AS "isExclusion",
    indimmediate AS "isImmediate"
  FROM pg_index JOIN pg_class i ON i.oid = indexrelid JOIN pg_class t ON t.oid = indrelid
  WHERE indrelid = ANY ($1) AND NOT i.relispartition AND indisready
  ORDER BY t.relispartition, i.relname`

const ATTACHMENTS = `
  SELECT tgrelid AS relation, tgname AS name,
    CASE tgconstraint WHEN 0 THEN 'trigger' ELSE 'constraint trigger' END AS kind
  FROM pg_trigger WHERE tgrelid = ANY ($1) AND NOT tgisinternal
  UNION ALL SELECT ev_class, rulename, 'rule' FROM pg_rewrite
    WHERE ev_class = ANY ($1) AND rulename <> '_RETURN'
  UNION ALL SELECT polrelid, polname, 'policy' FROM pg_policy WHERE polrelid = ANY ($1)
  ORDER BY name`

const ROUTINES = `
  SELECT nspname AS schema, proname AS name,
    CASE prokind WHEN 'p' THEN 'procedure' ELSE 'function' END AS kind
  FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace
  WHERE nspname = ANY ($1) AND ${isOwnObject('pg_proc', 'p.oid')} AND NOT EXISTS (
    SELECT FROM pg_depend WHERE classid = 'pg_proc'::regclass AND objid = p.oid AND deptype = 'i')
  UNION SELECT nspname, extname, 'extension'
  FROM pg_extension JOIN pg_namespace n ON n.oid = extnamespace
  WHERE nspname = ANY ($1) AND ${IS_USER_SCHEMA}
  UNION SELECT 'public', 'pg_largeobject', 'large objects in' WHERE EXISTS (SELECT FROM pg_largeobject_metadata)
  ORDER BY 3, 1, 2`

/** Locks the selected tables, and reads their definitions. @throws OptionError, POSTGRES_FAILED */
export async function readCatalog(snapshot: Snapshot, selection: Selection): Promise<Catalog> {
  const tablesIn = (relations: readonly Relation[]): string[] =>
    relations.filter(isTable).map(toFrom)
  await snapshot.restart(tablesIn(selectRelations(await readRelations(snapshot), selection)))
  const all = await readRelations(snapshot)
  const selected = selectRelations(all, selection)
  await snapshot.lock(tablesIn(selected))

  const relations = new Map(all.map((it) => [it.oid, it]))
  const roots = new Set(selected.map(({ oid }) => oid))
  const oids = all.filter(({ root }) => roots.has(root)).map(({ oid }) => oid)
  const group = <T extends Member>(members: readonly T[]): Map<number, T[]> => {
    const groups = new Map<number, T[]>(selected.map(({ oid }) => [oid, []]))
    for (const member of members) groups.get(relations.get(member.relation)!.root)!.push(member)
    return groups
  }
  const types = await Types.read(snapshot)
  type ColumnRow = Omit<Column, 'type'> & { type: number; typmod: number; sql: string }
  const columns = await snapshot.query<ColumnRow>(COLUMNS, [oids])
  const schemas = [...new Set(selected.map(({ schema }) => schema))]
  return {
    locale: (await snapshot.query<Locale>(LOCALE))[0]!,
    types,
    relations,
    selected,
    columns: group(
      columns.map((it) => ({ ...it, type: types.resolve(it.type, it.typmod, it.sql) })),
    ),
    constraints: group(await snapshot.query<Constraint>(CONSTRAINTS, [oids])),
    indexes: group(await snapshot.query<Index>(INDEXES, [oids])),
    attachments: group(await snapshot.query<Attachment>(ATTACHMENTS, [oids])),
    routines: await snapshot.query(ROUTINES, [schemas]),
  }
}
