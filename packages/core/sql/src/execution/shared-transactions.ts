// Several requests can share one transaction of SQLite, which saves most of the cost of their
// commits. This file has the rules by which none of them can tell that from a transaction of its own.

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

interface KnownSchema {
  readonly version: unknown
  readonly mayShare: boolean
}

/**
 * Caches the result of `schemaMayShare`. The cache is per connection, because a schema version can
 * occur again after speculative commits were aborted.
 */
const schemas = new WeakMap<Connection, KnownSchema>()

/**
 * Whether the schema allows shared transactions. It has to be examined because triggers and
 * defaults can also call changes().
 */
export function schemaMayShare(writer: Connection): boolean {
  try {
    const version = writer.cached('PRAGMA schema_version').get()?.[0]
    let schema = schemas.get(writer)
    if (schema?.version !== version) {
      const texts = writer.cached('SELECT sql FROM sqlite_schema WHERE sql NOT NULL').all()
      const mayShare = !texts.some(([sql]) => TELLS_REQUESTS_APART.test(String(sql)))
      schemas.set(writer, (schema = { version, mayShare }))
    }
    return schema!.mayShare
  } catch (error) {
    if (isOrdinarySqlError(error)) return false
    throw error
  }
}
