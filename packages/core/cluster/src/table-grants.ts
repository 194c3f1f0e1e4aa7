// Turns the tables and columns that a grant or revocation names into a change of the replicated state.

import type { Client, OperationOptions } from '@quorumlite/client'
import { accessRequestsOf } from '@quorumlite/client/internal'
import {
  type AccessChange,
  ADD_ALL_TO_CATALOG_SQL,
  addToCatalogSql,
  ALL_DATABASES,
  bitsOf,
  type CatalogEntry,
  checkDatabaseName,
  checkPrincipalName,
  foldName,
  isGrantable,
  isMigrationHistory,
  OptionError,
  type PrincipalState,
  QuorumliteError,
  quoteName,
  revocableObjects,
  type Revocation,
  rolesOf,
  type TableAccess,
  type TableGrant,
} from '@quorumlite/wire'
import {
  bitAt,
  type ColumnName,
  findDenied,
  type GrantCatalog,
  inDatabase,
  readGrantCatalog,
} from './grant-catalog.ts'

export interface RevokeOptions extends OperationOptions {
  /** Limits the call to these tables or views. An explicit `undefined` is refused. */
  readonly table?: string | readonly string[]
  /** Limits the call to these columns of one `table`. By default, it applies to the whole table. */
  readonly columns?: readonly string[] | undefined
}

export interface GrantOptions extends RevokeOptions {
  /**
   * Limits the grant to the tables that exist now, with their present and future columns. Views,
   * virtual tables, quorumlite's own tables and everything that was revoked are left out. With
   * `write`, the migration history can be read, but not written.
   */
  readonly allTables?: boolean
}

interface Target {
  readonly principal: string
  readonly database: string
  /** Undefined for all tables. */
  readonly tables: readonly string[] | undefined
  readonly columns: readonly string[] | undefined
}

/** The prefix of the tables that quorumlite creates for leases, the outbox and migrations. */
const OWN_PREFIX = 'quorumlite_'

/**
 * Separates the tables that a call names from its other options. There is no target if it concerns the
 * whole database, which a mistake in the options must never lead to.
 */
export function targetOf(
  principal: string,
  database: string,
  given: GrantOptions,
): [Target | undefined, OperationOptions] {
  if (!('table' in given || 'columns' in given || 'allTables' in given)) return [undefined, given]
  const { table, columns, allTables, ...options } = given
  checkPrincipalName(principal)
  const tables = typeof table === 'string' ? [table] : table
  if (allTables && tables) throw new OptionError('allTables', 'cannot be combined with a table')
  if (!allTables && !tables?.length)
    throw new OptionError('table', 'must be the name of a table or view')
  if (database === ALL_DATABASES)
    throw new OptionError(allTables ? 'allTables' : 'table', "requires one database, not '*'")
  checkDatabaseName(database)
  if (columns?.length === 0)
    throw new OptionError('columns', 'must be a list of at least one column name')
  if (columns && tables?.length !== 1)
    throw new OptionError('columns', 'requires exactly one table')
  return [{ principal, database, tables, columns }, options]
}

/** Returns the change that grants the target, after it has added the tables to the catalog. */
export async function toTableGrant(
  client: Client,
  target: Target,
  role: TableGrant['role'],
  options: OperationOptions,
): Promise<AccessChange> {
  const { database, columns } = target
  const principal = await readPrincipal(client, target.principal, options)
  const catalog = await updateCatalog(client, target, options)
  const held = inDatabase(principal?.tableGrants, database)
  // A service reads the history when it starts. A repeated grant also replaces the role on it.
  const tables = entriesOf(catalog, target, ({ id, table }) => {
    return isMigrationHistory(table) && (role === 'write' || held.some((it) => it.id === id))
  })
  const objects = tables.flatMap((it) => catalog.objects.get(it[0]!.table) ?? [])
  if (columns && objects[0]?.type === 'virtual') {
    const message = `cannot grant single columns of virtual table ${quoteName(objects[0].name)}`
    throw new QuorumliteError('INVALID_ARGUMENT', message, {
      hint: 'Grant the whole table, or a view that selects the columns.',
    })
  }
  const parts = partsOf(tables, columns)
  const ids = new Set(catalog.entries.map(({ id }) => id))
  const named = objects.flatMap(({ name, columns: all }) =>
    (columns ?? all.map(([it]) => it)).map((column): ColumnName => [name, column]),
  )
  const isWithheld =
    principal !== undefined &&
    target.tables !== undefined &&
    (changesHistoryRole(principal, database, role, tables.flat()) ||
      (inDatabase(principal.revocations, database).length > 0 &&
        (objects.some(({ type }) => type !== 'table') ||
          (await findDenied(client, { principal, database }, role, named, options)).length > 0)))
  const value = {
    ...describe(target),
    role,
    parts,
    otherIds: columns ? tables[0]!.map(({ id }) => id) : [],
    obsolete: held.flatMap(({ id }) => (ids.has(id) ? [] : id)),
    nonce: catalog.nonce,
    isWithheld,
    inherited: target.tables ? inheritedParts(catalog, tables, columns) : [],
  }
  return { kind: 'grantTable', value }
}

/** Whether a grant gives or ends the writing of a migration history, which no broader grant covers. */
function changesHistoryRole(
  principal: PrincipalState,
  database: string,
  role: TableGrant['role'],
  entries: readonly CatalogEntry[],
): boolean {
  const ids = entries.flatMap(({ id, table }) => (isMigrationHistory(table) ? id : []))
  const roles = rolesOf(principal).filter((it) => [database, ALL_DATABASES].includes(it.database))
  if (ids.length === 0 || roles.some((it) => ['write', 'admin'].includes(it.role))) return false
  if (role === 'write') return true
  // Lowering the role stores a revocation, which a role on all databases rules out.
  if (roles.some((it) => it.database === ALL_DATABASES)) return false
  return inDatabase(principal.tableGrants, database).some(
    (it) => it.role === 'write' && ids.includes(it.id),
  )
}

export async function toTableRevocation(
  client: Client,
  target: Target,
  options: OperationOptions,
): Promise<AccessChange> {
  await readPrincipal(client, target.principal, options)
  const tables = entriesOf(await updateCatalog(client, target, options), target)
  // Without one of its columns, the principal no longer has the whole table.
  const parts = partsOf(tables, target.columns, 1n)
  return {
    kind: 'revokeTable',
    value: { ...describe(target), role: '', parts, obsolete: [], nonce: '' },
  }
}

/** Returns the parts of a principal's revocations whose objects no longer exist. */
export async function findObsoleteRevocations(
  client: Client,
  name: string,
  database: string,
  options: OperationOptions,
): Promise<Revocation[]> {
  const { revocations = [] } = (await readPrincipal(client, name, options)) ?? {}
  const obsolete: Revocation[] = []
  for (const [each, own] of Map.groupBy(revocations, (it) => it.database)) {
    if (database !== ALL_DATABASES && database !== each) continue
    const { entries } = await readGrantCatalog(client, each, options)
    const objects = Map.groupBy(entries.flatMap(revocableObjects), ({ id }) => id)
    for (const revocation of own) {
      let bits = bitsOf(revocation)
      for (const { bit } of objects.get(revocation.id) ?? []) bits &= ~bit
      if (bits !== 0n) obsolete.push({ ...revocation, mask: bits.toString(16) })
    }
  }
  return obsolete
}

/** This read also makes sure that the caller manages access, before it changes a database. */
export async function readPrincipal(
  client: Client,
  name: string,
  options: OperationOptions,
): Promise<PrincipalState | undefined> {
  const { principals } = await accessRequestsOf(client).listAccess(options, name)
  return principals.find((it) => it.name === name)
}

async function updateCatalog(
  client: Client,
  { database, tables }: Target,
  options: OperationOptions,
): Promise<GrantCatalog> {
  const statements = tables?.map(addToCatalogSql) ?? [ADD_ALL_TO_CATALOG_SQL]
  const handle = client.database(database)
  await handle.batch(statements, options).catch((cause: unknown) => {
    if (!(cause instanceof QuorumliteError) || cause.code !== 'STATEMENT_REFUSED') throw cause
    const message = 'the leader is running an older release that does not support this table grant'
    throw new QuorumliteError('UPGRADE_REQUIRED', message, { cause })
  })
  return readGrantCatalog(client, database, options)
}

/**
 * Returns the entries of each table of the target. No list is empty. `includesOwn` says which of
 * quorumlite's own tables belong to all tables.
 */
function entriesOf(
  catalog: GrantCatalog,
  { database, tables }: Target,
  includesOwn: (entry: CatalogEntry) => boolean = () => false,
): CatalogEntry[][] {
  const byTable = Map.groupBy(catalog.entries.filter(isGrantable), (it) => foldName(it.table))
  if (tables) {
    return [...new Set(tables.map(foldName))].map((table) => {
      const entries = byTable.get(table)
      if (entries) return entries
      throw new QuorumliteError('NOT_FOUND', `table ${quoteName(table)} was dropped or renamed`)
    })
  }
  const all = [...byTable.values()].filter(([first]) => {
    const { table } = first!
    if (catalog.objects.get(table)?.type !== 'table') return false
    return !table.startsWith(OWN_PREFIX) || includesOwn(first!)
  })
  if (all.length > 0) return all
  throw new QuorumliteError('NOT_FOUND', `database '${database}' has no tables`)
}

/** `always` has bits that each part gets even if there is a column list. */
function partsOf(
  tables: readonly CatalogEntry[][],
  columns: Target['columns'],
  always: bigint = 0n,
): TableAccess['parts'] {
  if (columns) checkColumns(tables[0]!, columns)
  const wanted = columns && new Set(columns.map(foldName))
  return tables.flatMap((entries, table) =>
    entries.flatMap(({ id, columns: names }) => {
      let bits = wanted ? always : 1n
      for (const [i, name] of names.entries())
        if (!wanted || (name !== undefined && wanted.has(foldName(name)))) bits |= bitAt(i)
      return bits === 0n ? [] : { id, mask: bits.toString(16), table }
    }),
  )
}

/** Returns the positions of the entries that only the named tables or columns still stand for. */
function inheritedParts(
  { entries }: GrantCatalog,
  tables: readonly CatalogEntry[][],
  columns: Target['columns'],
): TableAccess['parts'] {
  const names = new Set(tables.map((it) => it[0]!.table))
  const wanted = columns && new Set(columns.map(foldName))
  return [...Map.groupBy(entries.flatMap(revocableObjects), ({ id }) => id)].flatMap(
    ([id, all]) => {
      let [named, others] = [0n, 0n]
      for (const { bit, table, column, isHeir } of all) {
        const isWanted = column === undefined ? !wanted : wanted?.has(foldName(column))
        if (isHeir && names.has(table) && isWanted) named |= bit
        else others |= bit
      }
      const bits = named & ~others
      return bits === 0n ? [] : { id, mask: bits.toString(16) }
    },
  )
}

function checkColumns(entries: readonly CatalogEntry[], columns: readonly string[]): void {
  const known = entries.flatMap((entry) => entry.columns.flatMap((it) => it ?? []))
  const folded = new Set(known.map(foldName))
  const unknown = columns.find((it) => !folded.has(foldName(it)))
  if (unknown === undefined) return
  const message = `column ${quoteName(unknown)} was not found in table ${quoteName(entries[0]!.table)}`
  throw new QuorumliteError('NOT_FOUND', message, { hint: `Its columns are ${known.join(', ')}.` })
}

function describe({
  principal,
  database,
  tables,
  columns,
}: Target): Pick<TableAccess, 'principal' | 'database' | 'table' | 'columns'> &
  Pick<TableGrant, 'scope'> {
  const scope = columns ? 'columns' : tables ? 'table' : 'allTables'
  const names = { table: tables?.join(',') ?? '', columns: columns?.join(',') ?? '' }
  return { principal, database, ...names, scope }
}
