// Reads the definitions of the source's objects: https://www.postgresql.org/docs/current/catalogs.html

import { type Restriction, RESTRICTIONS, type Trigger, TRIGGERS } from './behaviors.ts'
import { type Collation, Collations } from './collations.ts'
import {
  columnNames,
  IS_USER_SCHEMA,
  isOwnObject,
  isTable,
  labelOf,
  type Member,
  readRelations,
  type Relation,
  type Selection,
  selectRelations,
  toFrom,
  toLocked,
} from './relations.ts'
import type { Snapshot } from './snapshot.ts'
import { type PgType, Types } from './types.ts'
import { hasDuplicates, type Key, withNulls } from './violations.ts'

export interface Catalog {
  readonly isUtf8: boolean
  readonly collations: Collations
  readonly types: Types
  readonly relations: ReadonlyMap<number, Relation>
  readonly selected: readonly Relation[]
  /** The partitions in the selected schemas whose table is not selected. */
  readonly strayPartitions: readonly Relation[]
  /** These five are grouped by relation. The objects of partitions are listed under their root. */
  readonly columns: ReadonlyMap<number, readonly Column[]>
  readonly constraints: ReadonlyMap<number, readonly Constraint[]>
  readonly indexes: ReadonlyMap<number, readonly Index[]>
  readonly triggers: ReadonlyMap<number, readonly Trigger[]>
  readonly restrictions: ReadonlyMap<number, readonly Restriction[]>
  /** The functions, procedures and extensions in the selected schemas, and the event triggers. */
  readonly routines: readonly { schema: string; name: string; kind: string }[]
  readonly hasLargeObjects: boolean
}

export interface Column extends Member {
  readonly type: PgType
  readonly isNotNull: boolean
  /** Whether imported rows violate its NOT NULL constraint. If so, `isNotNull` is false. */
  readonly isViolated: boolean
  /** The default, or the expression of a generated column. */
  readonly expression: string | null
  readonly isGenerated: boolean
  /** The sequence of an identity column, or the one that the default consists of. */
  readonly sequence: number | null
  readonly isAlwaysIdentity: boolean
  readonly collation: Collation
}

export interface Constraint extends Member {
  readonly kind: 'check' | 'foreign key'
  readonly definition: string
  readonly expression: string | null
  /** Whether PostgreSQL has enforced it on all imported rows. */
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
  /** Whether imported rows violate its uniqueness. If so, it is neither unique nor primary. */
  readonly isViolated: boolean
}

const DATABASE = `
  SELECT getdatabaseencoding() = 'UTF8' AS "isUtf8",
    EXISTS (SELECT FROM pg_largeobject_metadata) AS "hasLargeObjects"`

const COLUMNS = `
  SELECT attrelid AS relation, attname AS name, atttypid AS type, atttypmod AS typmod,
    format_type(atttypid, atttypmod) AS sql, attnotnull AS "isNotNull",
    pg_get_expr(adbin, adrelid) AS expression, attgenerated <> '' AS "isGenerated",
    CASE WHEN attidentity <> '' THEN pg_get_serial_sequence(attrelid::regclass::text, attname)
      ELSE replace(substring(pg_get_expr(adbin, adrelid)
        FROM '^nextval\\(''((?:[^'']|'''')*)''::regclass\\)$'), '''''', '''')
    END::regclass::oid AS sequence,
    attidentity = 'a' AS "isAlwaysIdentity",
    NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = attrelid AND contype = 'n'
      AND conkey = ARRAY[attnum] AND NOT convalidated) AS "isValid",
    (SELECT ARRAY[nspname, collname]::text[] FROM pg_collation c
      JOIN pg_namespace n ON n.oid = collnamespace WHERE c.oid = attcollation) AS collation
  FROM pg_attribute LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
  WHERE attrelid = ANY ($1) AND attnum > 0 AND NOT attisdropped ORDER BY attrelid, attnum`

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
    indimmediate AS "isImmediate", pg_get_expr(indpred, indrelid) AS predicate,
    to_jsonb(x) ->> 'indnullsnotdistinct' IS DISTINCT FROM 'true' AS "areNullsDistinct",
    ARRAY(SELECT pg_get_indexdef(indexrelid, k, false) FROM generate_series(1, indnkeyatts) k) AS keys
  FROM pg_index x JOIN pg_class i ON i.oid = indexrelid JOIN pg_class t ON t.oid = indrelid
  WHERE indrelid = ANY ($1) AND NOT i.relispartition AND indisready
  ORDER BY t.relispartition, i.relname`

const ROUTINES = `
  SELECT nspname AS schema, proname AS name,
    CASE prokind WHEN 'p' THEN 'procedure' ELSE 'function' END AS kind
  FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace
  WHERE nspname = ANY ($1) AND ${isOwnObject('pg_proc', 'p.oid')} AND NOT EXISTS (
    SELECT FROM pg_depend WHERE classid = 'pg_proc'::regclass AND objid = p.oid AND deptype = 'i')
  UNION SELECT nspname, extname, 'extension'
  FROM pg_extension JOIN pg_namespace n ON n.oid = extnamespace
  WHERE nspname = ANY ($1) AND ${IS_USER_SCHEMA}
  UNION SELECT 'public', evtname, 'event trigger' FROM pg_event_trigger
  WHERE ${isOwnObject('pg_event_trigger', 'pg_event_trigger.oid')}
  ORDER BY 3, 1, 2`

/** Locks the selected tables, and reads their definitions. @throws OptionError, POSTGRES_FAILED */
export async function readCatalog(snapshot: Snapshot, selection: Selection): Promise<Catalog> {
  const first = selectRelations(await readRelations(snapshot), selection)
  await snapshot.restart(first.selected.filter(isTable).map(toLocked))
  const all = await readRelations(snapshot)
  const { selected, strayPartitions } = selectRelations(all, selection)
  const tables = selected.filter(isTable)
  await snapshot.lock(tables.map(toLocked))
  await snapshot.requireReadable(new Map(tables.map((it) => [labelOf(it), toFrom(it)])))

  const relations = new Map([...all, ...selected].map((it) => [it.oid, it]))
  const roots = new Set(selected.map(({ oid }) => oid))
  const oids = all.filter(({ root }) => roots.has(root)).map(({ oid }) => oid)
  const group = <T extends Member>(members: readonly T[]): Map<number, T[]> => {
    const groups = new Map<number, T[]>(selected.map(({ oid }) => [oid, []]))
    for (const member of members) groups.get(relations.get(member.relation)!.root)!.push(member)
    return groups
  }
  const types = await Types.read(snapshot)
  const collations = await Collations.read(snapshot)
  const source = { snapshot, relations, oids }
  const constraints = await snapshot.query<Constraint>(CONSTRAINTS, [oids])
  const [database] = await snapshot.query<Pick<Catalog, 'isUtf8' | 'hasLargeObjects'>>(DATABASE)
  return {
    ...database!,
    collations,
    types,
    relations,
    selected,
    strayPartitions,
    columns: group(await readColumns(source, types, collations)),
    constraints: group(
      constraints.map((it) => ({ ...it, isValid: it.isValid && !isMerged(source, it) })),
    ),
    indexes: group(await readIndexes(source)),
    triggers: group(await snapshot.query<Trigger>(TRIGGERS, [oids])),
    restrictions: group(await snapshot.query<Restriction>(RESTRICTIONS, [oids])),
    routines: await snapshot.query(ROUTINES, [[...new Set(selected.map(({ schema }) => schema))]]),
  }
}

interface Source {
  readonly snapshot: Snapshot
  readonly relations: Catalog['relations']
  /** The selected relations and their partitions. */
  readonly oids: readonly number[]
}

function isMerged({ relations }: Source, { relation }: Member): boolean {
  return relations.get(relation)!.heirs.merged.length > 0
}

async function readColumns(
  source: Source,
  types: Types,
  collations: Collations,
): Promise<Column[]> {
  const { snapshot, relations, oids } = source
  type Row = Omit<Column, 'type' | 'collation'> & {
    type: number
    typmod: number
    sql: string
    collation: string[] | null
    isValid: boolean
  }
  const rows = await snapshot.query<Row>(COLUMNS, [oids])
  const doubtful = rows.filter((it) => it.isNotNull && (!it.isValid || isMerged(source, it)))
  const violated = await withNulls(snapshot, relations, doubtful)
  const columns: Column[] = []
  for (const row of rows) {
    columns.push({
      ...row,
      type: types.resolve(row.type, row.typmod, row.sql),
      collation: await collations.find(row.collation ?? ['default']),
      isNotNull: row.isNotNull && !violated.has(row),
      isViolated: violated.has(row),
    })
  }
  return columns
}

async function readIndexes(source: Source): Promise<Index[]> {
  const { snapshot, relations, oids } = source
  const indexes: Index[] = []
  for (const row of await snapshot.query<Index & Key>(INDEXES, [oids])) {
    const isViolated =
      row.isUnique &&
      isMerged(source, row) &&
      (await hasDuplicates(snapshot, relations.get(row.relation)!, row))
    indexes.push({ ...row, ...(isViolated && { isUnique: false, isPrimary: false }), isViolated })
  }
  return indexes
}
