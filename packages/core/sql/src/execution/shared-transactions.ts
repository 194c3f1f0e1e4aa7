// Several requests can share one SQLite transaction, which saves most of their commit cost. The
// rules in this file ensure that each request behaves as if it had its own transaction.

import type { Connection } from '@quorumlite/sqlite'
import { isOrdinarySqlError } from './errors.ts'

const SAVEPOINT = 'quorumlite_transaction'

/** Begins a transaction of an application within the open transaction of SQLite. */
export function beginInner(connection: Connection): void {
  connection.controlTransaction(`SAVEPOINT ${SAVEPOINT}`)
}

/** Ends what `beginInner` has begun. `Connection.nextRequest` has to precede the next one. */
export function endInner(connection: Connection, rollsBack: boolean): void {
  if (rollsBack) connection.controlTransaction(`ROLLBACK TO ${SAVEPOINT}`)
  connection.controlTransaction(`RELEASE ${SAVEPOINT}`)
}

/**
 * Matches SQL that may call changes(). It cannot share a transaction, because changes() would count
 * the rows that FTS5 writes when the next statement begins.
 */
export const CHANGES: RegExp = /\bchanges\b/i
/**
 * Matches schema text with which requests could affect each other in a shared transaction: calls of
 * changes(), and deferred constraints. SQLite counts violations of those for the whole transaction.
 * If there were violations before, made with foreign keys off, one request could cancel out the
 * violation of another.
 */
const TELLS_REQUESTS_APART = new RegExp(`\\bdeferred\\b|${CHANGES.source}`, 'i')

const VIRTUAL_TABLE = /^create\s+virtual\b/i

interface KnownSchema {
  readonly version: unknown
  /** Whether every definition has been examined. The next two describe those examined so far. */
  isExamined?: boolean
  tellsRequestsApart?: boolean
  hasVirtualTables?: boolean
  nextRowid: bigint
}

const STEP_ROWS = 16
/** The work for a row of the schema, in addition to the length of its text. */
const ROW_UNITS = 64
const ROWID_MIN = -(2n ** 63n)
const TEXTS_FROM = 'SELECT CAST(rowid AS TEXT), sql FROM sqlite_schema WHERE rowid >= ?'

/**
 * Caches the result of `schemaMayShare`. The cache is per connection, because a schema version can
 * occur again after speculative commits were aborted.
 */
const schemas = new WeakMap<Connection, KnownSchema>()

/**
 * Whether the schema allows shared transactions. It has to be examined because triggers and
 * defaults can also call changes(). A call examines about `unitsMax` of text, and returns false if it
 * leaves the rest to the next one.
 */
export function schemaMayShare(writer: Connection, unitsMax: number = Infinity): boolean {
  try {
    const version = writer.cached('PRAGMA schema_version').get()?.[0]
    let schema = schemas.get(writer)
    if (!schema || schema.version !== version)
      schemas.set(writer, (schema = { version, nextRowid: ROWID_MIN }))
    schema.isExamined ||= examineTexts(writer, schema, unitsMax)
    return schema.isExamined && !schema.tellsRequestsApart
  } catch (error) {
    if (isOrdinarySqlError(error)) return false
    throw error
  }
}

/** False if `schemaMayShare` has examined the whole schema, and has found no virtual table. */
export function mayHaveVirtualTables(writer: Connection): boolean {
  const schema = schemas.get(writer)
  return !schema?.isExamined || schema.hasVirtualTables === true
}

/** Returns whether it has reached the end of the schema. */
function examineTexts(writer: Connection, schema: KnownSchema, unitsMax: number): boolean {
  using texts = writer.cached(TEXTS_FROM)
  texts.bind([schema.nextRowid])
  for (let units = 0; ;) {
    const { rows, done } = texts.step(STEP_ROWS)
    for (const [rowid, sql] of rows) {
      schema.nextRowid = BigInt(String(rowid))
      if (units > unitsMax) return false
      schema.tellsRequestsApart ||= TELLS_REQUESTS_APART.test(String(sql))
      schema.hasVirtualTables ||= VIRTUAL_TABLE.test(String(sql))
      units += ROW_UNITS + String(sql).length
    }
    if (done) return true
  }
}
