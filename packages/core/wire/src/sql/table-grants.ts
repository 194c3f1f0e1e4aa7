// The texts from which SQLite learns of table grants. wasm/src/sql/grants.c reads them, and
// docs/internals/formats.md describes them.

import { unescape } from 'node:querystring'
import { GRANT_ID, type Revocation, type TableGrant } from '../messages/access.ts'

/** An empty table, whose definition has the catalog: the names that the ids of grants stand for. */
export const GRANTABLE_TABLE = 'sqlite_quorumlite_grantable'

/** Returns one row with the catalog as `text`, or no row if nothing was ever granted. */
export const CATALOG_SQL: string = `SELECT trim(dflt_value, '''') AS text FROM pragma_table_info('${GRANTABLE_TABLE}', 'main')`

/** Returns the columns that the principal may read, as `table`, `type` and `column`. */
export const READABLE_COLUMNS_SQL = `SELECT t.name AS "table", t.type, c.name AS "column"
  FROM main.sqlite_schema s CROSS JOIN pragma_table_list(s.name) t CROSS JOIN pragma_table_xinfo(t.name, 'main') c
  WHERE s.type IN ('table', 'view') AND s.name NOT LIKE 'sqlite\\_%' ESCAPE '\\' AND quorumlite_readable(s.name)
    AND t.schema = 'main' AND t.type <> 'shadow' AND t.ncol > 0
    AND c.hidden <> 1 AND quorumlite_readable(t.name, c.name)
  ORDER BY s.rowid, c.cid`

/** An entry has at most this many columns, so that a mask has at most 128 bits. */
export const ENTRY_COLUMNS_MAX = 127

/** Columns of one table or view. Columns that are added later get an entry with another id. */
export interface CatalogEntry {
  /**
   * 12 hex digits, which no other entry of the database has had. Entries that pass on only revocations
   * have an id from `inheritedId` or `copiedId`, or one of the constants below.
   */
  readonly id: string
  readonly table: string
  /** The current names. A column that was dropped keeps its position, as undefined. */
  readonly columns: readonly (string | undefined)[]
}

/** A table, or the listed columns, may have the data of any revoked object that no longer exists. */
export const UNKNOWN_TABLE_ID = 'unknowntable'
export const UNKNOWN_COLUMNS_ID = 'unknownfield'

/** Returns the id of an entry that has the revocations of entry `id`, but not its grants. */
export function inheritedId(id: string): string {
  return isGrantable({ id }) ? `${id}x` : id
}

/** The listed columns are new, and no statement has copied data into them yet. */
export const AWAITING_DATA_ID = 'awaitingdata'

const COPIED_ID = /^([0-9a-f]{12})c(\d{1,3})$/

/**
 * Returns the id of an entry whose columns have data of one position of entry `id`, and so its
 * revocations. Position 0 is the whole table. Without columns, the entry stands for its whole table.
 */
export function copiedId(id: string, position: number): string {
  return `${id.slice(0, 12)}c${position}`
}

/** Whether the columns of an entry are at the positions that masks refer to. */
export function hasPositions({ id }: Pick<CatalogEntry, 'id'>): boolean {
  return /^[0-9a-f]{12}x?$/.test(id)
}

/** A table or column to which one bit of a revocation's mask applies. */
export interface RevocableObject {
  readonly id: string
  readonly bit: bigint
  readonly table: string
  readonly column: string | undefined
  /** True unless a grant or revocation with that bit names the object itself. */
  readonly isHeir: boolean
}

export function revocableObjects(entry: CatalogEntry): RevocableObject[] {
  const { table, columns } = entry
  const [id, isHeir] = [entry.id.slice(0, 12), !isGrantable(entry)]
  const at = (position: number, column: string | undefined): RevocableObject => {
    return { id, bit: 1n << BigInt(position), table, column, isHeir }
  }
  if (hasPositions(entry))
    return [
      at(0, undefined),
      ...columns.flatMap((it, i) => (it === undefined ? [] : at(i + 1, it))),
    ]
  const position = COPIED_ID.exec(entry.id)?.[2]
  if (position === undefined) return []
  const names = columns.length === 0 ? [undefined] : columns.filter((it) => it !== undefined)
  return names.map((it) => at(Number(position), it))
}

/** Whether grants and revocations can name this entry. */
export function isGrantable({ id }: Pick<CatalogEntry, 'id'>): boolean {
  return GRANT_ID.test(id)
}

/** Whether only a grant that names a table can write it. grants.c has the same names. */
export function isMigrationHistory(table: string): boolean {
  return /^(quorumlite|__drizzle|_prisma)_migrations$/i.test(table)
}

const DROPPED = '-'

export function formatCatalog(entries: readonly CatalogEntry[]): string {
  const toWord = (name: string | undefined): string => (name === undefined ? DROPPED : escape(name))
  const line = (it: CatalogEntry): string =>
    `${it.id} ${[it.table, ...it.columns].map(toWord).join(' ')}`
  // Release 0.8 skips everything before the first line feed, and knows only grantable entries.
  const others = entries.flatMap((it) => (isGrantable(it) ? [] : `\t${line(it)}`))
  return [others.join(''), ...entries.filter(isGrantable).map(line)].join('\n')
}

export function parseCatalog(text: string): CatalogEntry[] {
  const lines = text.split(/[\n\t]/).slice(1)
  return lines.map((line) => {
    const [id = '', table = '', ...words] = line.split(' ')
    const columns = words.map((word) => (word === DROPPED ? undefined : unescape(word)))
    return { id, table: unescape(table), columns }
  })
}

const ADD_TO_CATALOG = /^PRAGMA quorumlite_grantable = '([\w%]*)'$/

/** Adds the columns of all ordinary tables to the catalog. */
export const ADD_ALL_TO_CATALOG_SQL = 'PRAGMA quorumlite_grantable'

/** Returns the statement that adds a table's columns to the catalog. */
export function addToCatalogSql(table: string): string {
  return `PRAGMA quorumlite_grantable = '${escape(table)}'`
}

/** Returns the table of a statement from `addToCatalogSql`, and undefined for any other text. */
export function tableToCatalog(sql: string): string | undefined {
  const name = ADD_TO_CATALOG.exec(sql)?.[1]
  return name === undefined ? undefined : unescape(name)
}

/** What a principal may do in one of the databases that a statement can name. */
export interface SchemaGrants {
  /** `main`, or the alias of an attached database. */
  readonly schema: string
  readonly readsAll: boolean
  /** The role on all present and future tables. */
  readonly role?: TableGrant['role'] | undefined
  readonly grants: readonly TableGrant[]
  readonly revocations?: readonly Revocation[] | undefined
}

export const RESTRICTION_START = '/*quorumlite:grants'

const GRANT_LETTERS = {
  columns: { read: 'r', write: 'w' },
  table: { read: 'R', write: 'W' },
  allTables: { read: 'S', write: 'T' },
}
const REVOCATION_LETTERS = { read: 'x', write: 'y' }

/** Returns the comment that restricts the SQL after it to these grants. */
export function formatRestriction(schemas: readonly SchemaGrants[]): string {
  const reversed = (mask: string): string => mask.split('').reverse().join('')
  const sections = schemas.map(({ schema, readsAll, role, grants, revocations = [] }) => {
    const items = [
      ...(readsAll ? ['all'] : []),
      ...(role ? [`role_${role}`] : []),
      ...revocations.map((it) => `${it.id}${REVOCATION_LETTERS[it.role]}${reversed(it.mask)}`),
      ...grants.map(({ id, scope = 'columns', mask, nonce, ...grant }) => {
        return `${id}${GRANT_LETTERS[scope][grant.role]}${reversed(mask)}_${nonce}`
      }),
    ]
    return [escape(schema), ...items].join(',')
  })
  return `${RESTRICTION_START};${sections.join(';')}*/`
}

/** Returns SQL as the client has sent it. */
export function withoutRestriction(sql: string): string {
  const end = sql.startsWith(RESTRICTION_START) ? sql.indexOf('*/') : -1
  return end < 0 ? sql : sql.slice(end + 2)
}

/** Returns the bits of `TableGrant.mask`. */
export function bitsOf({ mask }: Pick<TableGrant, 'mask'>): bigint {
  return BigInt(`0x${mask}`)
}

function escape(name: string): string {
  return name.replaceAll(/\W+/g, (run) => Buffer.from(run).toString('hex').replaceAll(/../g, '%$&'))
}
