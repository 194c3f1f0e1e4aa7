// Puts a restriction in front of the SQL of a principal that may not do everything in a database.
// SQLite then checks the statement wherever it is compiled: see wasm/src/sql/grants.h.

import {
  type Attachment,
  coalesceWrites,
  decodeStatement,
  decodeWrites,
  DIRECTORY_DATABASE,
  type EncodedWrites,
  encodeStatement,
  encodeWrite,
  formatRestriction,
  type QueryRequest,
  QuorumliteError,
  type Statement,
} from '@quorumlite/wire'
import type { AccessTable, Principal } from '../../replica/state-machine/access-table.ts'
import { withFeedAccess } from './feed-access.ts'
import { hasRole, holdsRole } from './login-identity.ts'

/** The restrictions of all statements of a request may take this many bytes. */
const RESTRICTIONS_BYTES_MAX = 32 * 1024 * 1024

/**
 * Returns the text that has to precede the principal's SQL. It is empty if the principal has `role`
 * on the whole database, and may read all attached ones.
 */
export function restrictionOf(
  principal: Principal,
  role: 'read' | 'write',
  database: string,
  attach?: readonly Attachment[],
): string {
  const readsAttached = !attach || attach.every((it) => hasRole(principal, 'read', it.database))
  if (readsAttached && hasRole(principal, role, database)) return ''
  return formatRestriction(
    [{ alias: 'main', database }, ...(attach ?? [])].map((it) => ({
      schema: it.alias,
      readsAll: hasRole(principal, 'read', it.database),
      role: roleOnTables(principal, it.database),
      grants: principal.tableGrants.get(it.database) ?? [],
      revocations: principal.revocations.get(it.database),
    })),
  )
}

function roleOnTables(principal: Principal, database: string): 'read' | 'write' | undefined {
  if (holdsRole(principal, 'write-data', database)) return 'write'
  return holdsRole(principal, 'read', database) ? 'read' : undefined
}

/** Returns the encoded statement of a query. */
export function restrictQuery(
  principal: Principal,
  request: QueryRequest,
  access: AccessTable,
): Uint8Array {
  const { database, attach, statement } = request
  // No table grant opens the directory. A query of it is an administrator's, or the node's own.
  if (database === DIRECTORY_DATABASE && !attach?.length) return statement
  const restriction = restrictionOf(principal, 'read', database, attach)
  return restrictStatement(
    withFeedAccess({ principal, database, attach, access }, restriction, statement),
    statement,
  )
}

/** Returns `statement` itself if the restriction is empty. */
export function restrictStatement(restriction: string, statement: Uint8Array): Uint8Array {
  if (restriction === '') return statement
  return encodeStatement(restricted(restriction, decodeStatement(statement)))
}

/**
 * Returns `writes` itself if the principal may write to the whole database.
 *
 * @throws QuorumliteError PERMISSION_DENIED, INVALID_ARGUMENT, MALFORMED
 */
export function restrictWrites(principal: Principal, writes: EncodedWrites): EncodedWrites {
  const { database } = writes
  const restriction = restrictionOf(principal, 'write', database)
  if (restriction === '') return writes
  const marked = decodeWrites(writes).map((batch) => {
    if (batch.foreignKeysOff || batch.migration || batch.settingsOn?.length) {
      const message = `permission denied to run a migration or change a setting: that requires the role 'write' for the whole database '${database}'`
      throw new QuorumliteError('PERMISSION_DENIED', message)
    }
    const countMax = Math.floor(RESTRICTIONS_BYTES_MAX / restriction.length)
    if (batch.statements.length > countMax) {
      const message = `batch contains ${batch.statements.length} statements, but the maximum for a principal with this many table grants is ${countMax}`
      throw new QuorumliteError('INVALID_ARGUMENT', message, { hint: 'Use executeMany().' })
    }
    const statements = batch.statements.map((each) => restricted(restriction, each))
    return encodeWrite({ ...batch, database, statements })
  })
  return coalesceWrites(marked)
}

function restricted(restriction: string, statement: Statement): Statement {
  return { ...statement, sql: restriction + statement.sql }
}
