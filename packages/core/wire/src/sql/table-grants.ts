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
   * have an id from `inheritedId`, or one of the two for objects that a load could not identify.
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

/** Whether grants and revocations can name this entry. */
export function isGrantable({ id }: Pick<CatalogEntry, 'id'>): boolean {
  return GRANT_ID.test(id)
}

const DROPPED = '-'

export function formatCatalog(entries: readonly CatalogEntry[]): string {
  const toWord = (name: string | undefined): string => (name === undefined ? DROPPED : escape(name))
  return entries
    .map((it) => `\n${it.id} ${[it.table, ...it.columns].map(toWord).join(' ')}`)
    .join('')
}

export function parseCatalog(text: string): CatalogEntry[] {
  const lines = text.split('\n').slice(1)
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

const RESTRICTION_START = '/*quorumlite:grants'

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
