// Reads the catalog that connects the ids and masks of grants with the names of tables and columns. It
// is in each database, so that it changes together with the schema.

import type { Client, OperationOptions } from '@quorumlite/client'
import {
  bitsOf,
  CATALOG_SQL,
  type CatalogEntry,
  formatRestriction,
  parseCatalog,
  type PrincipalState,
  type Revocation,
  rolesOf,
} from '@quorumlite/wire'

export interface SchemaObject {
  readonly name: string
  readonly type: 'table' | 'view' | 'virtual'
  /** The second value is 1 for a generated column. */
  readonly columns: readonly (readonly [name: string, isGenerated: 0 | 1])[]
}

/** One state of a database's catalog and schema. */
export interface GrantCatalog {
  readonly entries: readonly CatalogEntry[]
  readonly objects: ReadonlyMap<string, SchemaObject>
  /** A new random value for `TableGrant.nonce`. */
  readonly nonce: string
}

export type ColumnName = readonly [table: string, column: string]

/** The first row has the catalog. A view without columns is broken. */
const SNAPSHOT_SQL = `SELECT (${CATALOG_SQL}), lower(hex(randomblob(8))), NULL
  UNION ALL SELECT name, type,
    (SELECT json_group_array(json_array(name, hidden > 1)) FROM pragma_table_xinfo(t.name, 'main') WHERE hidden <> 1)
  FROM pragma_table_list t
  WHERE schema = 'main' AND type <> 'shadow' AND ncol > 0 AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\'`
const UNREADABLE_SQL =
  'SELECT key FROM json_each(?) WHERE NOT quorumlite_readable(value ->> 0, value ->> 1)'
const READ = { consistency: 'linearizable', values: true, integers: 'number' } as const

export async function readGrantCatalog(
  client: Client,
  database: string,
  options: OperationOptions,
): Promise<GrantCatalog> {
  const rows = await client.database(database).query(SNAPSHOT_SQL, [], { ...options, ...READ })
  const [head, ...rest] = rows as unknown as [
    [text: string | null, nonce: string],
    ...[string, SchemaObject['type'], string][],
  ]
  const objects = rest.map(([name, type, columns]) => {
    return [name, { name, type, columns: JSON.parse(columns) as SchemaObject['columns'] }] as const
  })
  return { entries: parseCatalog(head[0] ?? ''), objects: new Map(objects), nonce: head[1] }
}

/** Asks SQLite, which enforces the grants, on which of these columns the principal lacks a role. */
export async function findDenied(
  client: Client,
  { principal, database }: { readonly principal: PrincipalState; readonly database: string },
  wanted: Revocation['role'],
  columns: readonly ColumnName[],
  options: OperationOptions,
): Promise<ColumnName[]> {
  if (columns.length === 0) return []
  // SQLite reports only what is readable, so it gets the rules for the wanted role as rules for reading.
  const gives = ({ role }: { readonly role: string }): boolean =>
    wanted === 'read' || role !== 'read'
  const hasRole = rolesOf(principal).some((it) => it.database === database && gives(it))
  const role = hasRole ? 'read' : undefined
  const grants = inDatabase(principal.tableGrants, database).filter(gives)
  const revocations = inDatabase(principal.revocations, database)
    .filter((it) => wanted === 'write' || it.role === 'read')
    .map((it) => ({ ...it, role: 'read' }) as const)
  const main = { schema: 'main', readsAll: false, role, grants, revocations } as const
  const rows = await client
    .database(database)
    .query(formatRestriction([main]) + UNREADABLE_SQL, [JSON.stringify(columns)], {
      ...options,
      ...READ,
    })
  return (rows as unknown as [number][]).map(([index]) => columns[index]!)
}

export function inDatabase<T extends Revocation>(
  rules: readonly T[] | undefined,
  database: string,
): T[] {
  return rules?.filter((it) => it.database === database) ?? []
}

/** Returns the existing columns that a grant or revocation lists. */
export function listedColumns(rule: Pick<Revocation, 'mask'>, entry: CatalogEntry): string[] {
  const bits = bitsOf(rule)
  return entry.columns.flatMap((it, i) => (bits & bitAt(i) ? (it ?? []) : []))
}

export function namesTable(rule: Pick<Revocation, 'mask'>): boolean {
  return (bitsOf(rule) & 1n) === 1n
}

export function bitAt(column: number): bigint {
  return 2n << BigInt(column)
}
