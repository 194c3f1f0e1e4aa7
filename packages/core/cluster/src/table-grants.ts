// Converts between the names of tables and columns, and the ids and masks of table grants. The
// catalog that connects them is in each database, so that it changes together with the schema.

import type { Client, OperationOptions } from '@quorumlite/client'
import { accessRequestsOf } from '@quorumlite/client/internal'
import {
  type AccessChange,
  addToCatalogSql,
  ALL_DATABASES,
  bitsOf,
  CATALOG_SQL,
  type CatalogEntry,
  checkDatabaseName,
  checkPrincipalName,
  foldName,
  OptionError,
  parseCatalog,
  type PrincipalState,
  QuorumliteError,
  quoteName,
  type TableAccess,
  type TableGrant,
} from '@quorumlite/wire'

/** A role on a table or view. The names are the current ones. */
export interface TableGrantInfo {
  readonly database: string
  readonly table: string
  readonly role: 'read' | 'write'
  /** The columns that the role covers. Columns that were added after the grant are not included. */
  readonly columns: readonly string[]
  /** True if the table was granted without a column list. With `write`, this allows deletes. */
  readonly wholeTable: boolean
}

export interface GrantOptions extends OperationOptions {
  /** Limits the call to one table or view. An explicit `undefined` is refused. */
  readonly table?: string
  /** Limits the call to these columns of `table`. By default, it applies to all current columns. */
  readonly columns?: readonly string[] | undefined
}

interface Target {
  readonly principal: string
  readonly database: string
  readonly table: string
  readonly columns: readonly string[] | undefined
}

/** This many databases are asked for their catalogs at a time. */
const CONCURRENT_READS = 16
const NONCE = 'SELECT lower(hex(randomblob(8))) AS nonce'
const IS_VIRTUAL = `SELECT 1 FROM pragma_table_list(?) WHERE schema = 'main' AND type = 'virtual'`

/**
 * Separates the table that a call names from its other options. There is no target if it concerns the
 * whole database, which a mistake in the options must never lead to.
 */
export function targetOf(
  principal: string,
  database: string,
  given: GrantOptions,
): [Target | undefined, OperationOptions] {
  if (!('table' in given) && !('columns' in given)) return [undefined, given]
  const { table, columns, ...options } = given
  checkPrincipalName(principal)
  if (typeof table !== 'string')
    throw new OptionError('table', 'must be the name of a table or view')
  if (database === ALL_DATABASES) throw new OptionError('table', "requires one database, not '*'")
  checkDatabaseName(database)
  const isList = Array.isArray(columns) && columns.every((it) => typeof it === 'string')
  if (columns !== undefined && !(isList && columns.length > 0))
    throw new OptionError('columns', 'must be a list of at least one column name')
  return [{ principal, database, table, columns }, options]
}

/** Returns the change that grants the target, after it has added the table to the catalog. */
export async function toTableGrant(
  client: Client,
  target: Target,
  role: TableGrant['role'],
  options: OperationOptions,
): Promise<AccessChange> {
  const { principal, database, table, columns } = target
  // This read also makes sure that the caller manages access, before it changes the database.
  const { principals } = await accessRequestsOf(client).listAccess(options)
  const handle = client.database(database)
  if (columns && (await handle.query(IS_VIRTUAL, [table], options)).length > 0) {
    const message = `cannot grant single columns of virtual table ${quoteName(table)}`
    throw new QuorumliteError('INVALID_ARGUMENT', message, {
      hint: 'Grant the whole table, or a view that selects the columns.',
    })
  }
  await handle.execute(addToCatalogSql(table), [], options).catch((cause: unknown) => {
    if (!(cause instanceof QuorumliteError) || cause.code !== 'STATEMENT_REFUSED') throw cause
    const message = 'the leader is running an older release that does not support table grants'
    throw new QuorumliteError('UPGRADE_REQUIRED', message, { cause })
  })
  const catalog = await readCatalog(client, database, options)
  const ids = new Set(catalog.map(({ id }) => id))
  const held = principals.find(({ name }) => name === principal)?.tableGrants ?? []
  const obsolete = held.flatMap((it) => (it.database === database && !ids.has(it.id) ? it.id : []))
  const parts = partsOf(catalog, target)
  const [random] = await handle.query<{ nonce: string }>(NONCE, [], options)
  const { nonce } = random!
  return { kind: 'grantTable', value: { ...describe(target), role, parts, obsolete, nonce } }
}

export async function toTableRevocation(
  client: Client,
  target: Target,
  options: OperationOptions,
): Promise<AccessChange> {
  await accessRequestsOf(client).listAccess(options)
  const catalog = await readCatalog(client, target.database, options)
  // Without one of its columns, the principal no longer has the whole table.
  const parts = partsOf(catalog, target, 1n)
  return {
    kind: 'revokeTable',
    value: { ...describe(target), role: '', parts, obsolete: [], nonce: '' },
  }
}

/** Returns a function that lists a principal's table grants. Those of dropped tables are left out. */
export async function resolveTableGrants(
  client: Client,
  principals: readonly PrincipalState[],
  options: OperationOptions = {},
): Promise<(principal: PrincipalState) => TableGrantInfo[]> {
  const names = new Set(principals.flatMap((it) => it.tableGrants ?? []).map((it) => it.database))
  const entries = new Map<string, CatalogEntry>()
  const unread = names.values()
  const readEach = async (): Promise<void> => {
    for (const database of unread) {
      const catalog = await readCatalog(client, database, options).catch((error: unknown) => {
        if (error instanceof QuorumliteError && error.code === 'DATABASE_NOT_FOUND') return []
        throw error
      })
      for (const entry of catalog) entries.set(`${database} ${entry.id}`, entry)
    }
  }
  await Promise.all(Array.from({ length: CONCURRENT_READS }, readEach))
  return ({ tableGrants = [] }) => {
    const infos = new Map<string, TableGrantInfo>()
    for (const grant of tableGrants) {
      const { database, role } = grant
      const entry = entries.get(`${database} ${grant.id}`)
      if (!entry) continue
      const [bits, key] = [bitsOf(grant), `${database} ${role} ${entry.table}`]
      const old = infos.get(key)
      const named = entry.columns.flatMap((it, i) => (bits & bitAt(i) ? (it ?? []) : []))
      const columns = [...(old?.columns ?? []), ...named]
      const wholeTable = Boolean(old?.wholeTable) || (bits & 1n) === 1n
      if (columns.length > 0 || wholeTable)
        infos.set(key, { database, table: entry.table, role, columns, wholeTable })
    }
    return [...infos.values()]
  }
}

async function readCatalog(
  client: Client,
  database: string,
  options: OperationOptions,
): Promise<CatalogEntry[]> {
  const how = { ...options, consistency: 'linearizable', values: true } as const
  const rows = await client.database(database).query(CATALOG_SQL, [], how)
  return parseCatalog((rows as unknown as [string][])[0]?.[0] ?? '')
}

/** `always` has bits that each part gets even if the target has a column list. */
function partsOf(
  catalog: readonly CatalogEntry[],
  { table, columns }: Target,
  always: bigint = 0n,
): TableAccess['parts'] {
  const entries = catalog.filter((it) => foldName(it.table) === foldName(table))
  if (entries.length === 0)
    throw new QuorumliteError('NOT_FOUND', `there are no grants for table ${quoteName(table)}`)
  const known = entries.flatMap((entry) => entry.columns.flatMap((it) => it ?? []))
  const folded = new Set(known.map(foldName))
  const unknown = columns?.find((it) => !folded.has(foldName(it)))
  if (unknown !== undefined) {
    const message = `column ${quoteName(unknown)} was not found in table ${quoteName(table)}`
    throw new QuorumliteError('NOT_FOUND', message, {
      hint: `Its columns are ${known.join(', ')}.`,
    })
  }
  const wanted = columns && new Set(columns.map(foldName))
  return entries.flatMap(({ id, columns: names }) => {
    let bits = wanted ? always : 1n
    for (const [i, name] of names.entries())
      if (!wanted || (name !== undefined && wanted.has(foldName(name)))) bits |= bitAt(i)
    return bits === 0n ? [] : { id, mask: bits.toString(16) }
  })
}

function bitAt(column: number): bigint {
  return 2n << BigInt(column)
}

function describe({
  columns,
  ...names
}: Target): Omit<TableAccess, 'role' | 'parts' | 'obsolete' | 'nonce'> {
  return { ...names, columns: columns?.join(',') ?? '' }
}
