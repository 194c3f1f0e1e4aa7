// Lists the tables and views of the source, and selects those that the options name.

import { OptionError, quoteName } from '@quorumlite/wire'
import type { Snapshot } from './snapshot.ts'

export interface Relation {
  readonly oid: number
  readonly schema: string
  readonly name: string
  readonly kind:
    | 'table'
    | 'partitioned table'
    | 'view'
    | 'materialized view'
    | 'foreign table'
    | 'sequence'
  /** For a partition, the partitioned table at the top. Otherwise, the relation itself. */
  readonly root: number
  /** The condition that the rows of a partition meet. */
  readonly bound: string | null
  readonly columnCount: number
  /** The tables that inherit directly from it, apart from partitions. */
  readonly children: readonly number[]
  /** It is empty unless the relation is selected. */
  readonly heirs: Heirs
  /** The query of a view. */
  readonly definition: string | null
}

/** What becomes of the tables that inherit from a table, directly or not. */
export interface Heirs {
  /** They are outside the selection, so their rows are imported as rows of the table. */
  readonly merged: readonly number[]
  /** They are selected, or merged into another heir that is. */
  readonly apart: readonly number[]
  readonly excluded: readonly number[]
}

/** An object that belongs to a relation. */
export interface Member {
  readonly relation: number
  readonly name: string
}

export interface Selection {
  readonly schemas?: readonly string[] | undefined
  readonly tables?: readonly string[] | undefined
  readonly exclude?: readonly string[] | undefined
}

/** A condition on pg_namespace. */
export const IS_USER_SCHEMA = `nspname !~ '^pg_' AND nspname <> 'information_schema'`

/** Returns a condition that excludes the objects which an extension has created. */
export function isOwnObject(catalog: string, oid: string): string {
  return `NOT EXISTS (SELECT FROM pg_depend
    WHERE classid = '${catalog}'::regclass AND objid = ${oid} AND deptype = 'e')`
}

export const columnNames = (relation: string, numbers: string): string => `
  ARRAY(SELECT attname::text FROM unnest(${numbers}) WITH ORDINALITY AS k (number, position)
    JOIN pg_attribute ON attrelid = ${relation} AND attnum = number ORDER BY position)`

/** The tables of an extension hold data like any others, but its views are part of its code. */
const RELATIONS = `
  SELECT c.oid, nspname AS schema, relname AS name,
    CASE relkind WHEN 'r' THEN 'table' WHEN 'p' THEN 'partitioned table' WHEN 'v' THEN 'view'
      WHEN 'm' THEN 'materialized view' WHEN 'f' THEN 'foreign table' ELSE 'sequence' END AS kind,
    CASE WHEN relispartition THEN pg_partition_root(c.oid)::oid ELSE c.oid END AS root,
    CASE WHEN relispartition THEN pg_get_partition_constraintdef(c.oid) END AS bound,
    (SELECT count(*)::int4 FROM pg_attribute
      WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped) AS "columnCount",
    ARRAY(SELECT inhrelid FROM pg_inherits JOIN pg_class child ON child.oid = inhrelid
      WHERE inhparent = c.oid AND NOT child.relispartition AND child.relpersistence <> 't'
      ORDER BY child.relname) AS children,
    CASE relkind WHEN 'v' THEN pg_get_viewdef(c.oid) END AS definition
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND ${IS_USER_SCHEMA}
    AND (relkind <> 'v' OR ${isOwnObject('pg_class', 'c.oid')})
  ORDER BY nspname <> 'public', nspname, relname <> lower(relname), relname`

export async function readRelations(snapshot: Snapshot): Promise<Relation[]> {
  const rows = await snapshot.query<Omit<Relation, 'heirs'>>(RELATIONS)
  return rows.map((row) => ({ ...row, heirs: { merged: [], apart: [], excluded: [] } }))
}

/**
 * Returns the selected relations, without partitions, and the partitions in the selected schemas
 * whose table is in another schema.
 *
 * @throws OptionError if a name matches nothing
 */
export function selectRelations(
  all: readonly Relation[],
  selection: Selection,
): { selected: Relation[]; strayPartitions: Relation[] } {
  const { schemas = [], tables = [], exclude = [] } = selection
  for (const schema of schemas) {
    if (!all.some((it) => it.schema === schema))
      throw new OptionError(
        'schemas',
        `names '${schema}', but the source has no tables in such a schema`,
      )
  }
  const named = (option: string, names: readonly string[]): Relation[] =>
    names.flatMap((name) => {
      const found = all.filter((it) => namesOf(it).includes(name))
      if (found.some(({ oid, root }) => oid === root)) return found
      const problem =
        found.length > 0
          ? 'it is a partition. Name the partitioned table instead'
          : 'the source has no such table. Names are case-sensitive'
      throw new OptionError(option, `names '${name}', but ${problem}`)
    })
  const included = named('tables', tables)
  const excluded = new Set(named('exclude', exclude).map(({ oid }) => oid))
  const matching = all.filter(
    (it) =>
      (schemas.length === 0 || schemas.includes(it.schema)) &&
      (tables.length === 0 || included.includes(it)) &&
      !excluded.has(it.root),
  )
  const roots = matching.filter(({ oid, root }) => oid === root)
  const imported = new Set(roots.filter(isTable).map(({ oid }) => oid))
  const children = new Map(all.map((it) => [it.oid, it.children]))
  const descendants = (oid: number, isWanted: (heir: number) => boolean): number[] =>
    (children.get(oid) ?? []).filter(isWanted).flatMap((it) => [it, ...descendants(it, isWanted)])
  const heirsOf = ({ oid }: Relation): Heirs => {
    const every = new Set(descendants(oid, (it) => children.has(it)))
    const near = new Set(descendants(oid, (it) => children.has(it) && !imported.has(it)))
    return {
      merged: [...near.difference(excluded)],
      apart: [...every.difference(near).difference(excluded)],
      excluded: [...every.intersection(excluded)],
    }
  }
  return {
    selected: roots.map((it) => (isTable(it) ? { ...it, heirs: heirsOf(it) } : it)),
    strayPartitions: matching.filter(
      ({ oid, root }) => oid !== root && !imported.has(root) && tables.length === 0,
    ),
  }
}

/** The names by which options can refer to a relation. */
export function namesOf({ schema, name }: Relation): string[] {
  return [name, `${schema}.${name}`]
}

/** The name of an object in the report. */
export function labelOf({ schema, name }: { schema: string; name: string }): string {
  return schema === 'public' ? name : `${schema}.${name}`
}

export function isTable({ kind }: Relation): boolean {
  return kind === 'table' || kind === 'partitioned table'
}

export function toName({ schema, name }: Relation): string {
  return `${quoteName(schema)}.${quoteName(name)}`
}

/** Names a table together with the tables that are read through it. */
export function toLocked(table: Relation): string {
  return `${table.kind === 'table' && table.heirs.merged.length === 0 ? 'ONLY ' : ''}${toName(table)}`
}

/**
 * The rows that are imported as a relation, in a FROM clause. Heirs are read through their parent,
 * as the application reads them, which needs no privileges on them, and lets TimescaleDB decompress.
 */
export function toFrom(relation: Relation, alias: string = quoteName(relation.name)): string {
  const { merged, apart, excluded } = relation.heirs
  if (merged.length === 0 || apart.length + excluded.length === 0)
    return `${toLocked(relation)} ${alias}`
  const others = [...apart, ...excluded].join()
  return `(SELECT * FROM ${toName(relation)} WHERE tableoid <> ALL ('{${others}}')) ${alias}`
}
