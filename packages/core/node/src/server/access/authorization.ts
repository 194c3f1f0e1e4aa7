// Decides which role each request needs. The switches are exhaustive: a new kind of request does
// not compile without its rule.

import {
  ALL_DATABASES,
  isValidDatabaseName,
  QuorumliteError,
  type AccessRole,
  type Attachment,
  type ClientRequestBody,
  type WriteOperation,
} from '@quorumlite/wire'
import type { Principal } from '../../replica/state-machine/access-table.ts'
import type { SessionTable } from '../../replica/state-machine/session-table.ts'
import { hasAccess, hasRole, SECRET_HOLDER } from './login-identity.ts'

/** The error with which a request is refused, or undefined if it is allowed. */
type Refusal = QuorumliteError | undefined

/**
 * Checks whether `principal` may make this request. A refusal does not reveal whether a database or
 * session exists.
 */
export function authorize(
  principal: Principal,
  { kind, value }: ClientRequestBody,
  sessions: SessionTable,
): Refusal {
  if (principal === SECRET_HOLDER) return undefined
  switch (kind) {
    case 'query':
      return (
        needsAccess(principal, 'read', value.database) ?? needsAttached(principal, value.attach)
      )
    // A report affects only the writes of its own token.
    case 'reportForeignKeys':
      return needsAccess(principal, 'write', value.database)
    case 'locate':
      return needsAccess(principal, 'read', value.database)
    // Raw pages need the role `admin`, because their free space contains deleted rows.
    case 'export':
    case 'pages':
      return needsRole(principal, 'admin', value.database)
    case 'fetchPages':
      return needsRole(principal, 'admin', value.database) ?? needsNoAudit(principal)
    case 'commits':
      if (value.databases?.length)
        return needsEach(principal, value.pages ? 'admin' : 'read', value.databases)
      if (value.pages) return needsRole(principal, 'admin', value.database)
      // A stream of all databases needs no role: `CommitStream` leaves out those that the principal
      // may not read.
      return value.database === '' ? undefined : needsAccess(principal, 'read', value.database)
    case 'begin':
      return (
        needsAccess(principal, value.readOnly ? 'read' : 'write', value.database) ??
        (value.cache && !value.cache.isOptional
          ? needsCacheRole(principal, value.database)
          : undefined) ??
        needsAttached(principal, value.attach)
      )
    case 'write':
      return (
        authorizeWrite(principal, value.operation) ??
        needsSession(principal, value.request.session, sessions)
      )
    // The writes of an audited principal are refused one by one, so that their SQL is logged.
    case 'openSession':
      return principal.audit ? undefined : needsWriteRole(principal)
    case 'importChunk':
      if (value.database === undefined) return needsWriteRole(principal)
      return needsRole(principal, 'admin', value.database)
    case 'commit':
      // `TransactionHandler` checks the permission for a statement log, which depends on the BEGIN.
      // A read-only transaction has no session.
      return value.request.session === 0
        ? undefined
        : needsSession(principal, value.request.session, sessions)
    case 'outcome':
      return needsSession(principal, value.request.session, sessions)
    case 'closeSession':
      return needsSession(principal, value.session, sessions)
    case 'keepSessions':
      for (const session of value.sessions) {
        const refusal = needsSession(principal, session, sessions)
        if (refusal) return refusal
      }
      return value.sessions.length > 0 || principal.audit ? undefined : needsWriteRole(principal)
    // These requests belong to an earlier request of the same stream, which was authorized.
    case 'step':
    case 'rollback':
    case 'cancel':
    case 'grantCredit':
    case 'replayAhead':
      return undefined
    // Everyone may send these. `redact` removes the databases that the principal may not read from
    // the response.
    case 'status':
    case 'listDatabases':
    case 'waitFor':
    case 'checkTerm':
      return undefined
    // `WriteHandler` records a claim only for a principal that may write.
    case 'claimRequest':
      return undefined
    // `ActivityHandler` checks each entry with `maySee` and `mayCancel`.
    case 'activity':
    case 'cancelActivity':
      return undefined
    case 'metrics':
      return needsRole(principal, 'read', ALL_DATABASES)
    // `handleStatisticsRequest` leaves out the databases that the principal may not see.
    case 'statements':
      return needsStatisticsRole(principal, value.database)
    case 'explainStatements':
      return needsStatisticsRole(principal, '')
    case 'resetStatements':
      return needsRole(principal, 'admin', value.database || ALL_DATABASES)
    case 'reportArchive':
    case 'listAccess':
    case 'exportAccess':
    case 'tokenUses':
    case 'changeRole':
    case 'setPolicy':
    case 'removeNode':
    case 'transferLeadership':
    case 'beginPurge':
    case 'purge':
      return needsRole(principal, 'admin', ALL_DATABASES)
    case 'join':
    case 'handOverVotes':
    case 'purgeNode':
      return needsSecret(kind)
  }
}

export function authorizeWrite(principal: Principal, { kind, value }: WriteOperation): Refusal {
  switch (kind) {
    case 'execute':
      return needsAccess(principal, 'write', value.database)
    case 'storeCursor':
      return needsRole(principal, 'write-data', value.database)
    // The database is named in the upload. When that is decoded, it is authorized as an `execute`.
    case 'executeUploaded':
      return needsWriteRole(principal)
    case 'import':
    case 'configureChanges':
    case 'trimChanges':
      return needsRole(principal, 'admin', value.database)
    case 'dropDatabase':
      return needsRole(principal, 'admin', value.name)
    // These need the role for all databases. Otherwise the administrator of one database could give
    // itself more memory or more permissions.
    case 'createDatabase':
    case 'copyDatabase':
    case 'setSizeLimit':
    case 'changeAccess':
    case 'changeFleet':
      return needsRole(principal, 'admin', ALL_DATABASES)
    // Pages bypass the checks that an imported file has to pass.
    case 'putCommit':
      return needsSecret(kind)
  }
}

/**
 * Whether `principal` may cancel what `owner` does in `database`. The name is empty for an entry
 * that belongs to no database, such as a whole client.
 */
export function mayCancel(principal: Principal, owner: Principal, database: string): boolean {
  return principal.id === owner.id || hasRole(principal, 'admin', database)
}

/**
 * Whether `principal` may see what `owner` does in `database`. It sees what it may cancel. With the
 * role `read` for all databases, which also allows metrics and slow statements, it sees everything.
 */
export function maySee(principal: Principal, owner: Principal, database: string): boolean {
  return mayCancel(principal, owner, database) || hasRole(principal, 'read', ALL_DATABASES)
}

/** Statistics show the statements of all principals, so they need the same roles as their activity. */
export function maySeeStatistics(principal: Principal, database: string): boolean {
  return hasRole(principal, 'admin', database) || hasRole(principal, 'read', ALL_DATABASES)
}

/** With an empty name, the statistics of any one database are enough. */
function needsStatisticsRole(principal: Principal, database: string): Refusal {
  const names = database ? [database] : [...principal.grants.keys()]
  if (names.some((name) => maySeeStatistics(principal, name))) return undefined
  const message = `principal '${principal.name}' may not view statement statistics, which require the role 'admin' for the database or 'read' for all databases`
  return new QuorumliteError('PERMISSION_DENIED', message)
}

function needsRole(principal: Principal, role: AccessRole, database: string): Refusal {
  if (hasRole(principal, role, database)) return undefined
  return denied(
    principal,
    role,
    isValidDatabaseName(database) ? `database '${database}'` : 'all databases',
  )
}

/** As `needsRole`, but a table grant is enough. No table grant has the role `admin`. */
function needsAccess(principal: Principal, role: AccessRole, database: string): Refusal {
  return hasAccess(principal, role, database) ? undefined : needsRole(principal, role, database)
}

function needsCacheRole(principal: Principal, database: string): Refusal {
  const refusal = needsRole(principal, 'admin', database)
  if (!refusal) return undefined
  return new QuorumliteError(
    'PERMISSION_DENIED',
    `${refusal.message}, which the page cache requires`,
    {
      hint: 'Remove the pageCacheBytes option, or connect with an admin token or the cluster secret. Cached pages expose deleted rows, and let the client choose timestamps.',
    },
  )
}

function needsNoAudit({ name, audit }: Principal): Refusal {
  if (!audit) return undefined
  const message = `principal '${name}' is audited, so it cannot use a page cache`
  return new QuorumliteError('PERMISSION_DENIED', message)
}

function needsSecret(kind: string): QuorumliteError {
  return new QuorumliteError('PERMISSION_DENIED', `'${kind}' requires the cluster secret`, {
    hint: 'This request cannot be made with a client token, regardless of its role.',
  })
}

function needsEach(principal: Principal, role: AccessRole, databases: readonly string[]): Refusal {
  const lacking = databases.find((database) => !hasAccess(principal, role, database))
  return lacking === undefined ? undefined : needsRole(principal, role, lacking)
}

function needsAttached(principal: Principal, attach: readonly Attachment[] | undefined): Refusal {
  return (
    attach &&
    needsEach(
      principal,
      'read',
      attach.map(({ database }) => database),
    )
  )
}

export function needsWriteRole(principal: Principal): Refusal {
  for (const role of principal.grants.values()) if (role !== 'read') return undefined
  for (const database of principal.tableGrants.keys())
    if (hasAccess(principal, 'write', database)) return undefined
  return denied(principal, 'write', 'any database')
}

/**
 * Checks that the session belongs to `principal`. Session ids can be guessed, even before they
 * exist, so an unknown session is refused like a session of another principal.
 */
function needsSession(principal: Principal, session: number, sessions: SessionTable): Refusal {
  if (sessions.ownerOf(session) === principal.id || hasRole(principal, 'admin', ALL_DATABASES))
    return undefined
  return new QuorumliteError(
    'SESSION_EXPIRED',
    `session ${session} does not exist for principal '${principal.name}'`,
  )
}

function denied({ name }: Principal, role: AccessRole, scope: string): QuorumliteError {
  return new QuorumliteError(
    'PERMISSION_DENIED',
    `principal '${name}' does not have the role '${role}' for ${scope}`,
  )
}
