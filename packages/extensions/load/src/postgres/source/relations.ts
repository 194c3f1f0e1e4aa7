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
  /** Whether other tables inherit from it, apart from partitions. */
  readonly hasHeirs: boolean
  /** The query of a view. */
  readonly definition: string | null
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

const RELATIONS = `
  SELECT c.oid, nspname AS schema, relname AS name,
    CASE relkind WHEN 'r' THEN 'table' WHEN 'p' THEN 'partitioned table' WHEN 'v' THEN 'view'
      WHEN 'm' THEN 'materialized view' WHEN 'f' THEN 'foreign table' ELSE 'sequence' END AS kind,
    CASE WHEN relispartition THEN pg_partition_root(c.oid)::oid ELSE c.oid END AS root,
    CASE WHEN relispartition THEN pg_get_partition_constraintdef(c.oid) END AS bound,
    relkind = 'r' AND EXISTS (SELECT FROM pg_inherits WHERE inhparent = c.oid) AS "hasHeirs",
    CASE relkind WHEN 'v' THEN pg_get_viewdef(c.oid) END AS definition
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND ${IS_USER_SCHEMA}
    AND ${isOwnObject('pg_class', 'c.oid')}
  ORDER BY nspname <> 'public', nspname, relname <> lower(relname), relname`

export function readRelations(snapshot: Snapshot): Promise<Relation[]> {
  return snapshot.query<Relation>(RELATIONS)
}

/**
 * Returns the selected relations, without partitions.
 *
 * @throws OptionError if a name matches nothing
 */
export function selectRelations(all: readonly Relation[], selection: Selection): Relation[] {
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
  const [included, excluded] = [named('tables', tables), named('exclude', exclude)]
  return all.filter(
    (it) =>
      it.oid === it.root &&
      (schemas.length === 0 || schemas.includes(it.schema)) &&
      (tables.length === 0 || included.includes(it)) &&
      !excluded.includes(it),
  )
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

/** The relation in a FROM clause. Tables that inherit from it are imported separately. */
export function toFrom({ schema, name, kind }: Relation): string {
  return `${kind === 'table' ? 'ONLY ' : ''}${quoteName(schema)}.${quoteName(name)}`
}
