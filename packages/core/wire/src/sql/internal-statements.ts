// Statements that the driver and the change feed send by themselves. They are recognized by their
// exact texts, because any client could put a marker on a statement of its own.

import { FEED_QUERIES } from './feed-queries.ts'
import { CATALOG_SQL, READABLE_COLUMNS_SQL } from './table-grants.ts'

/**
 * Begins a migration. Foreign keys are off, and until another pragma sets them, the commit fails if an
 * ON DELETE action was skipped. The error message then begins with `SKIPPED_ACTION`.
 */
export const FOREIGN_KEYS_UNSET = 'PRAGMA /* unset */ foreign_keys = OFF'
export const SKIPPED_ACTION = 'the migration does not set PRAGMA foreign_keys'

/** Tells the node that a long transaction is the run of an ORM's migrator. */
export const MIGRATOR_DEFERS = 'PRAGMA /* migrator */ defer_foreign_keys = ON'

/** Foreign keys are checked, and until another pragma sets them, their actions are refused. */
export const FOREIGN_KEYS_LEFT_OFF = 'PRAGMA /* left off */ foreign_keys = ON'

/** The driver does not check a call by a quoted name. */
export const READ_COUNTERS = 'SELECT "last_insert_rowid"(), "changes"()'

/**
 * Finds the tables with deferred foreign keys, and what can make an INSERT change other rows: a
 * trigger, or a constraint that replaces rows.
 */
export const DEFERRING_OBJECTS_SQL = `SELECT lower(name), type = 'table' AND sql LIKE '%initially%deferred%' AS defers,
    type = 'trigger' OR sql LIKE '%conflict%replace%' AS spreads
  FROM sqlite_schema WHERE defers OR spreads`

/** Returns rows from a JSON array of their fields, and from one blob with all of their records. */
export const FILTERED_ROWS_SQL = `SELECT value->>0 AS history, value->>1 AS number, value->>2 AS tag,
    value->>3 AS previous_tag, value->>4 AS time, value->>5 AS last,
    ifnull(substr(?2, value->>6, value->>7), x'') AS rows
  FROM temp.json_each(?1)`

/**
 * Lists the schema in an order in which it can be created. Triggers come last, because one may
 * belong to a view. Views need no order, since SQLite does not check what they refer to.
 */
export const SCHEMA_OBJECTS_SQL = `select lower(type) as type, cast(name as text) as name,
    cast(tbl_name as text) as "table", cast(sql as text) as sql
  from sqlite_schema where sql <> ''
  order by case lower(type) when 'table' then 0 when 'index' then 1 when 'view' then 2 else 3 end, rowid`

export const RELATION_NAMES_SQL = `select iif(type = 'virtual', 'virtual table', type) as type, name
  from temp.pragma_table_list where schema = 'main' and type <> 'shadow'
    and name not like 'sqlite\\_%' escape '\\' order by name`

export const KEY_ORDER_SQL = `select name, upper(coll) as collation, "desc" from temp.pragma_index_xinfo(?) where key order by seqno`

/**
 * Describes all ordinary tables, with the pragma columns that `toStoredTable` expects. A user's
 * table could have the name of a pragma function and hide it. So the functions are called through
 * the schema `temp`, where SQLite finds them as well.
 */
export const TABLE_SHAPES_SQL = `select t.name, t.wr,
    (select json_group_array(json_array(cid, name, type, 0, null, pk, hidden) order by cid)
      from temp.pragma_table_xinfo(t.name, 'main')) as columns,
    (select json_group_array(json_array(seq, name, "unique", origin))
      from temp.pragma_index_list(t.name, 'main')) as indexes
  from temp.pragma_table_list t where t.schema = 'main' and t.type = 'table' order by t.name`

export const FILTER_ANSWER_SQL = 'SELECT ? AS feed_filter'

export const TABLE_COLUMNS_SQL = `SELECT name, type, "notnull" AS required, hidden,
    iif(cid = 0, (SELECT sql FROM main.sqlite_schema WHERE type = 'table' AND name = ?1 COLLATE NOCASE), NULL) AS sql
  FROM temp.pragma_table_xinfo(?1, 'main') WHERE hidden <> 1`

/** Returns a row if a table has a foreign key to itself. */
export const SELF_REFERENCES_SQL = `SELECT 1 FROM temp.pragma_foreign_key_list(?1, 'main') WHERE "table" = ?1 COLLATE NOCASE`

export const EXTENT_ANSWER_SQL =
  'SELECT ? AS history, ? AS number, ? AS tag, ? AS oldestTimeMs, ? AS batches, ? AS bytes'

const INTERNAL: ReadonlySet<string> = new Set([
  // It is compiled as a part of a script.
  `${READ_COUNTERS}\n;`,
  DEFERRING_OBJECTS_SQL,
  FILTERED_ROWS_SQL,
  SCHEMA_OBJECTS_SQL,
  RELATION_NAMES_SQL,
  KEY_ORDER_SQL,
  TABLE_SHAPES_SQL,
  TABLE_COLUMNS_SQL,
  SELF_REFERENCES_SQL,
  FILTER_ANSWER_SQL,
  EXTENT_ANSWER_SQL,
  ...FEED_QUERIES,
  CATALOG_SQL,
  READABLE_COLUMNS_SQL,
])

/** Whether statement statistics leave the text out. */
export function isInternalSql(sql: string): boolean {
  return INTERNAL.has(sql)
}

/** Whether an SQL session adds the text to its caller's. It neither reads nor changes any table's rows. */
export function isSessionPreamble(sql: string): boolean {
  return sql === DEFERRING_OBJECTS_SQL
}
