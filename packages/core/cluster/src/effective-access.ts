// Describes what principals may do, in the current names of tables and columns.

import type { Client, OperationOptions } from '@quorumlite/client'
import {
  coversFutureColumns,
  type Grant,
  isGrantable,
  isMigrationHistory,
  type PrincipalState,
  QuorumliteError,
  rolesOf,
} from '@quorumlite/wire'
import {
  type ColumnName,
  findDenied,
  type GrantCatalog,
  inDatabase,
  listedColumns,
  namesTable,
  readGrantCatalog,
} from './grant-catalog.ts'

/** A principal (a named client identity) and its effective access. */
export interface PrincipalInfo {
  readonly name: string
  /** The principal's roles on whole databases. They do not cover its `revocations`. */
  readonly grants: readonly Grant[]
  /** The principal's roles on single tables and views. Omitted if it has none. */
  readonly tableGrants?: readonly TableGrantInfo[]
  /** The tables and columns that only a grant by name can give it. Omitted if there are none. */
  readonly revocations?: readonly RevocationInfo[]
  /** True if each of its statements produces an audit event. Omitted otherwise. */
  readonly audit?: boolean
}

/** A role on a table or view. The names are the current ones. */
export interface TableGrantInfo {
  readonly database: string
  readonly table: string
  readonly role: 'read' | 'write'
  /** The columns that the role covers now, without the revoked ones. */
  readonly columns: readonly string[]
  /**
   * True if the table was granted without a column list, and none of its columns is revoked. With
   * `write`, this allows deletes.
   */
  readonly wholeTable: boolean
  /** True if the role also covers columns that are added later. Omitted otherwise. */
  readonly futureColumns?: boolean
}

/** A table, a view or columns that no broader grant covers. The names are the current ones. */
export interface RevocationInfo {
  readonly database: string
  readonly table: string
  /** The lowest role that is revoked. With `write`, the object can still be read. */
  readonly role: 'read' | 'write'
  /** Omitted if the whole table is revoked. Columns that were granted by name stay accessible. */
  readonly columns?: readonly string[]
  /**
   * True if the object was not revoked itself, but may have revoked data, as a view, a generated
   * column or a copy does. Omitted otherwise.
   */
  readonly inherited?: boolean
}

/** One principal in one database. */
interface Subject {
  readonly principal: PrincipalState
  readonly database: string
  readonly catalog: GrantCatalog
}

/** This many databases are asked for their catalogs at a time. */
const CONCURRENT_READS = 16

/** The grants and revocations of dropped objects are left out. */
export async function describePrincipals(
  client: Client,
  principals: readonly PrincipalState[],
  options: OperationOptions = {},
): Promise<PrincipalInfo[]> {
  const pairs = principals.flatMap((principal) =>
    databasesOf(principal).map((database) => ({ principal, database })),
  )
  const described = new Map<string, [TableGrantInfo[], RevocationInfo[]]>()
  const unread = Map.groupBy(pairs, ({ database }) => database).entries()
  const describeEach = async (): Promise<void> => {
    for (const [database, holders] of unread) {
      const catalog = await readGrantCatalog(client, database, options).catch((error: unknown) => {
        if (error instanceof QuorumliteError && error.code === 'DATABASE_NOT_FOUND')
          return undefined
        throw error
      })
      if (!catalog) continue
      for (const { principal } of holders) {
        const subject = { principal, database, catalog }
        const revoked = namedRevocations(subject)
        for (const role of ['read', 'write'] as const)
          revoked.push(...(await inheritedRevocations(client, subject, role, revoked, options)))
        described.set(`${principal.name} ${database}`, [tableGrantsOf(subject, revoked), revoked])
      }
    }
  }
  await Promise.all(Array.from({ length: CONCURRENT_READS }, describeEach))
  return principals.map((principal) => {
    const { name, audit } = principal
    const parts = databasesOf(principal).map((it) => described.get(`${name} ${it}`))
    const tableGrants = parts.flatMap((it) => it?.[0] ?? [])
    const revocations = parts.flatMap((it) => it?.[1] ?? [])
    return {
      name,
      grants: rolesOf(principal),
      ...(tableGrants.length > 0 && { tableGrants }),
      ...(revocations.length > 0 && { revocations }),
      ...(audit && { audit }),
    }
  })
}

function databasesOf({ tableGrants = [], revocations = [] }: PrincipalState): string[] {
  return [...new Set([...tableGrants, ...revocations].map(({ database }) => database))]
}

function tableGrantsOf(
  { principal, database, catalog }: Subject,
  revocations: readonly RevocationInfo[],
): TableGrantInfo[] {
  const entries = Map.groupBy(catalog.entries, ({ id }) => id)
  const revokedByTable = Map.groupBy(revocations, ({ table }) => table)
  const infos = new Map<string, TableGrantInfo>()
  for (const grant of inDatabase(principal.tableGrants, database)) {
    const isFuture = coversFutureColumns(grant)
    for (const entry of entries.get(grant.id) ?? []) {
      const { table } = entry
      const own = revokedByTable.get(table) ?? []
      const onTable = isFuture ? own.filter((it) => !it.columns) : []
      if (onTable.some((it) => it.role === 'read')) continue
      const all = catalog.objects.get(table)?.columns.map(([name]) => name) ?? []
      const granted = isFuture ? all : listedColumns(grant, entry)
      const columnsOf = (role: RevocationInfo['role']): Set<string> =>
        new Set(own.flatMap((it) => (it.role === role ? (it.columns ?? []) : [])))
      const hidden = columnsOf('read')
      const needsName = grant.scope === 'allTables' && isMigrationHistory(table)
      const role = onTable.length > 0 || needsName ? 'read' : grant.role
      const readOnly = role === 'write' ? columnsOf('write') : new Set<string>()
      const add = (
        as: typeof role,
        columns: string[],
        isWhole: boolean,
        hasFuture: boolean,
      ): void => {
        const old = infos.get(`${as} ${table}`)
        const covered = new Set([...(old?.columns ?? []), ...columns])
        const wholeTable = isWhole || Boolean(old?.wholeTable)
        const future = (hasFuture || old?.futureColumns) && { futureColumns: true }
        if (covered.size === 0 && !wholeTable && !future) return
        const info = { database, table, role: as, columns: all.filter((it) => covered.has(it)) }
        infos.set(`${as} ${table}`, { ...info, wholeTable, ...future })
      }
      const readable = granted.filter((it) => !hidden.has(it))
      const isWhole = namesTable(grant) && hidden.size + readOnly.size === 0
      add(
        role,
        readable.filter((it) => !readOnly.has(it)),
        isWhole,
        isFuture,
      )
      add(
        'read',
        readable.filter((it) => readOnly.has(it)),
        false,
        false,
      )
    }
  }
  return [...infos.values()]
}

function namedRevocations({ principal, database, catalog }: Subject): RevocationInfo[] {
  const entries = Map.groupBy(catalog.entries, ({ id }) => id)
  const infos = new Map<string, RevocationInfo>()
  for (const revocation of inDatabase(principal.revocations, database)) {
    const { role } = revocation
    for (const entry of entries.get(revocation.id) ?? []) {
      const { table } = entry
      if (namesTable(revocation)) infos.set(`table ${role} ${table}`, { database, table, role })
      const key = `columns ${role} ${table}`
      const columns = [...(infos.get(key)?.columns ?? []), ...listedColumns(revocation, entry)]
      if (columns.length > 0) infos.set(key, { database, table, role, columns })
    }
  }
  return [...infos.values()]
}

/** Finds on what else a broader grant would give `role`, if the principal had no revocations. */
async function inheritedRevocations(
  client: Client,
  subject: Subject,
  role: RevocationInfo['role'],
  known: readonly RevocationInfo[],
  options: OperationOptions,
): Promise<RevocationInfo[]> {
  const { principal, database, catalog } = subject
  if (!inDatabase(principal.revocations, database).some((it) => it.role === role)) return []
  const gives = (grant: { readonly role: string }): boolean =>
    role === 'read' || grant.role !== 'read'
  const hasRole = rolesOf(principal).some((it) => it.database === database && gives(it))
  const wholeIds = new Set(
    inDatabase(principal.tableGrants, database).flatMap((it) =>
      coversFutureColumns(it) && gives(it) ? it.id : [],
    ),
  )
  const granted = new Set(catalog.entries.flatMap((it) => (wholeIds.has(it.id) ? it.table : [])))
  const heirs = new Set(catalog.entries.flatMap((it) => (isGrantable(it) ? [] : it.table)))
  const denied = Map.groupBy(
    known.filter((it) => role === 'write' || it.role === 'read'),
    ({ table }) => table,
  )
  const candidates = [...catalog.objects.values()].flatMap(({ name: table, type, columns }) => {
    if (!hasRole && !granted.has(table)) return []
    const isRevoked = (column: string): boolean =>
      denied.get(table)?.some((it) => it.columns?.includes(column) ?? true) ?? false
    return columns
      .filter(([, isGenerated]) =>
        isGenerated || type !== 'table' ? role === 'read' : heirs.has(table),
      )
      .flatMap(([column]): ColumnName[] => (isRevoked(column) ? [] : [[table, column]]))
  })
  const found = await findDenied(client, subject, role, candidates, options)
  return [...Map.groupBy(found, ([table]) => table)].map(([table, pairs]) => {
    const isAll = pairs.length === catalog.objects.get(table)!.columns.length
    const columns = !isAll && { columns: pairs.map(([, column]) => column) }
    return { database, table, role, ...columns, inherited: true }
  })
}
