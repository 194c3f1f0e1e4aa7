import {
  ACCESS_RECORDS_MAX,
  ALL_DATABASES,
  QuorumliteError,
  type AccessChange,
  type AccessChanges,
  type AccessList,
  type AccessRole,
  type PrincipalState,
  type PutPrincipals,
  type ReplicatedState,
  type TableAccess,
  type TableGrant,
  TABLE_GRANTS_MAX,
  type TokenState,
  JOIN_PRINCIPAL,
  quoteName,
} from '@quorumlite/wire'
import { includesGrants, withGrants, withoutColumns } from './table-grant-list.ts'

/**
 * A named user with its grants. The object is immutable: a change of the grants replaces it, so
 * that open streams can compare the old object with the new one.
 */
export interface Principal {
  /** The log index of the entry that created the principal. Unlike a name, it is never reused. */
  readonly id: number
  readonly name: string
  /** The principal's roles, by the name of a database or by `ALL_DATABASES`. */
  readonly grants: ReadonlyMap<string, AccessRole>
  /** The principal's roles on single tables, by the name of their database. No list is empty. */
  readonly tableGrants: ReadonlyMap<string, readonly TableGrant[]>
  /** Whether each of its statements produces an audit event. */
  readonly audit: boolean
}

/** Returns a principal without any grant. */
export function newPrincipal(id: number, name: string): Principal {
  return { id, name, grants: new Map(), tableGrants: new Map(), audit: false }
}

type AccessState = Pick<ReplicatedState, 'principals' | 'tokens'>

/**
 * Principals with their grants, and the verifiers of their tokens. Changes only when entries are
 * applied.
 */
export class AccessTable {
  readonly #principals = new Map<string, Principal>()
  readonly #tokens = new Map<string, TokenState>()
  #grantCount = 0
  #revision = {}

  /**
   * An object whose identity differs after each change, and between two tables. Callers compare it
   * to notice changes.
   */
  get revision(): object {
    return this.#revision
  }

  principal(name: string): Principal | undefined {
    return this.#principals.get(name)
  }

  /** Returns the token with this id, even if it has expired. */
  token(id: string): TokenState | undefined {
    return this.#tokens.get(id)
  }

  principals(): Iterable<Principal> {
    return this.#principals.values()
  }

  tokens(): Iterable<TokenState> {
    return this.#tokens.values()
  }

  /** The names of the principals that have a grant for this very database. */
  granteesOf(database: string): string[] {
    return [...this.principals()].flatMap((it) => (hasGrant(it, database) ? it.name : []))
  }

  /** Replaces principals and their tokens by those that another cluster has exported. */
  replace({ names, principals, tokens }: Omit<PutPrincipals, 'timeline' | 'revision'>): void {
    this.#revision = {}
    const replaced = new Set(names)
    for (const name of replaced) {
      this.#grantCount -= countGrants(this.#principals.get(name))
      this.#principals.delete(name)
    }
    this.#deleteTokens((token) => replaced.has(token.principal))
    for (const principal of principals) this.#put(decodePrincipal(principal))
    for (const token of tokens) this.#tokens.set(token.id, token)
  }

  /** Removes all principals. Join tokens stay, because they belong to one cluster. */
  clear(): void {
    this.replace({ names: [...this.#principals.keys()], principals: [], tokens: [] })
  }

  /** Applies the change of the entry at `index`. Returns an error if the change was not made. */
  apply(
    { kind, value }: AccessChange,
    index: number,
    hasDatabase: (name: string) => boolean,
  ): QuorumliteError | undefined {
    this.#revision = {}
    if (kind === 'grant' || kind === 'grantTable') {
      const { principal: name, database } = value
      if (database !== ALL_DATABASES && !hasDatabase(database))
        return new QuorumliteError('DATABASE_NOT_FOUND', `database '${database}' does not exist`)
      const old = this.#principals.get(name) ?? newPrincipal(index, name)
      if (kind === 'grantTable') return this.#grantTable(old, value)
      return this.#putIfRoom({ ...old, grants: new Map(old.grants).set(database, value.role) })
    }
    if (kind === 'createToken' && isJoinToken(value)) return this.#addToken(value)
    if (kind === 'claimToken') {
      const token = this.#tokens.get(value.id)
      if (token && !token.claimedBy) this.#tokens.set(token.id, { ...token, claimedBy: value.peer })
      return undefined
    }
    if (kind === 'revokeToken') {
      if (this.#tokens.delete(value.id)) return undefined
      return new QuorumliteError('NOT_FOUND', `token ${value.id} does not exist`, {
        hint: 'Check the token ID; the token may already have been revoked. Run `quorumlite tokens` to list the tokens.',
      })
    }
    const principal = this.#principals.get(value.principal)
    if (!principal)
      return new QuorumliteError('NOT_FOUND', `principal '${value.principal}' does not exist`, {
        hint: 'Check the name. A principal is created when it is first granted a role.',
      })
    switch (kind) {
      case 'createToken':
        return this.#addToken(value)
      case 'revokeGrant':
        if (this.#deleteGrant(principal, value.database)) return undefined
        return new QuorumliteError(
          'NOT_FOUND',
          `principal '${principal.name}' has no grant for '${value.database}'`,
          {
            hint: 'List the grants with `quorumlite principals`. To revoke a grant on all databases, use "*" as the database name.',
          },
        )
      case 'revokeTable':
        return this.#revokeTable(principal, value)
      case 'setAudit':
        this.#put({ ...principal, audit: value.audit })
        return undefined
      case 'removePrincipal':
        this.#principals.delete(principal.name)
        this.#grantCount -= countGrants(principal)
        this.#deleteTokens((token) => token.principal === principal.name)
        return undefined
    }
  }

  /**
   * Deletes the grants for a dropped database, because the next database with this name may belong
   * to another tenant.
   */
  onDropped(database: string): void {
    this.#revision = {}
    for (const principal of this.#principals.values()) this.#deleteGrant(principal, database)
  }

  /**
   * Deletes the join token of a new member. With the token, the node could otherwise fetch later
   * cluster secrets, even after its removal.
   */
  onJoined(peerId: string): void {
    this.#deleteTokens(({ claimedBy }) => claimedBy === peerId)
  }

  /** Returns the principals and tokens as clients see them, without the verifiers of the tokens. */
  list(): AccessList {
    const { principals, tokens } = this.encode()
    return {
      principals,
      tokens: tokens.map(({ id, principal, createdAtMs, expiresAtMs, claimedBy }) => ({
        id,
        principal,
        createdAtMs,
        expiresAtMs,
        ...(claimedBy && { claimedBy }),
      })),
    }
  }

  encode(): AccessState {
    const principals = [...this.#principals.values()].map(encodePrincipal)
    return { principals, tokens: [...this.#tokens.values()] }
  }

  static decode({ principals, tokens }: AccessState): AccessTable {
    const table = new AccessTable()
    table.replace({ names: [], principals, tokens })
    return table
  }

  #grantTable(
    principal: Principal,
    { database, role, parts, obsolete, nonce }: AccessChanges['grantTable'],
  ): QuorumliteError | undefined {
    for (const scope of [database, ALL_DATABASES]) {
      const held = principal.grants.get(scope)
      if (held === undefined || (held === 'read' && role === 'write')) continue
      const message = `a table grant would not restrict principal '${principal.name}', which has the role '${held}' for all of '${scope}'`
      return new QuorumliteError('INVALID_ARGUMENT', message, {
        hint: `Revoke that role first, with \`quorumlite principals revoke ${principal.name} '${scope}'\`.`,
      })
    }
    const dead = new Set(obsolete)
    const kept = principal.tableGrants.get(database)?.filter(({ id }) => !dead.has(id)) ?? []
    const grants = withGrants(
      kept,
      parts.map(({ id, mask }) => ({ database, role, id, mask, nonce })),
    )
    if (grants.length <= TABLE_GRANTS_MAX)
      return this.#putIfRoom(withTableGrants(principal, database, grants))
    const message = `a principal can have at most ${TABLE_GRANTS_MAX} table grants for one database`
    return new QuorumliteError('INVALID_ARGUMENT', message)
  }

  #revokeTable(
    principal: Principal,
    { database, table, parts }: TableAccess,
  ): QuorumliteError | undefined {
    const before = principal.tableGrants.get(database) ?? []
    const after = withoutColumns(before, parts)
    if (!includesGrants(after, before))
      return this.#putIfRoom(withTableGrants(principal, database, after))
    const message = `principal '${principal.name}' has no such grant for table ${quoteName(table)}`
    return new QuorumliteError('NOT_FOUND', message, {
      hint: 'List the grants with `quorumlite principals`. A role on a whole database can only be revoked as a whole.',
    })
  }

  #putIfRoom(principal: Principal): QuorumliteError | undefined {
    const old = this.#principals.get(principal.name)
    const added = countGrants(principal) - countGrants(old) + (old ? 0 : 1)
    // Changing an existing grant adds no record, so a role can be lowered even in a full table.
    const refusal = added > 0 ? this.#capacityRefusal(added) : undefined
    if (!refusal) this.#put(principal)
    return refusal
  }

  #deleteGrant(principal: Principal, database: string): boolean {
    if (!hasGrant(principal, database)) return false
    const grants = new Map(principal.grants)
    grants.delete(database)
    this.#put(withTableGrants({ ...principal, grants }, database, []))
    return true
  }

  #put(principal: Principal): void {
    const { name } = principal
    this.#grantCount += countGrants(principal) - countGrants(this.#principals.get(name))
    this.#principals.set(name, principal)
  }

  /**
   * Adds a token. Also deletes the tokens that expired at least a day before its creation, so that
   * short-lived tokens do not fill the table.
   */
  #addToken(token: TokenState): QuorumliteError | undefined {
    if (this.#tokens.has(token.id))
      return new QuorumliteError('INVALID_ARGUMENT', `token ${token.id} already exists`)
    this.#deleteTokens((other) => isExpired(other, token.createdAtMs - EXPIRED_RETENTION_MS))
    const refusal = this.#capacityRefusal(1)
    if (!refusal) this.#tokens.set(token.id, token)
    return refusal
  }

  #deleteTokens(matches: (token: TokenState) => boolean): void {
    for (const token of this.#tokens.values()) if (matches(token)) this.#tokens.delete(token.id)
  }

  #capacityRefusal(added: number): QuorumliteError | undefined {
    const count = this.#principals.size + this.#grantCount + this.#tokens.size
    if (count + added <= ACCESS_RECORDS_MAX) return undefined
    // `failureToError` matches the end of this message.
    const message = `too many principals, grants and tokens: the cluster already has ${count} (limit accessRecordsMax)`
    return new QuorumliteError('LIMIT_REACHED', message, {
      hint: 'Remove principals and revoke tokens that are no longer needed.',
    })
  }
}

export function encodePrincipal({
  id,
  name,
  grants,
  tableGrants,
  audit,
}: Principal): PrincipalState {
  return {
    id,
    name,
    grants: [...grants].map(([database, role]) => ({ database, role })),
    ...(tableGrants.size > 0 && { tableGrants: [...tableGrants.values()].flat() }),
    ...(audit && { audit }),
  }
}

function decodePrincipal({ id, name, audit = false, ...state }: PrincipalState): Principal {
  const grants = new Map(state.grants.map((it) => [it.database, it.role]))
  const tableGrants = new Map<string, TableGrant[]>()
  for (const grant of state.tableGrants ?? []) {
    if (!tableGrants.has(grant.database)) tableGrants.set(grant.database, [])
    tableGrants.get(grant.database)!.push(grant)
  }
  return { id, name, grants, tableGrants, audit }
}

function hasGrant({ grants, tableGrants }: Principal, database: string): boolean {
  return grants.has(database) || tableGrants.has(database)
}

function countGrants(principal: Principal | undefined): number {
  let count = principal?.grants.size ?? 0
  for (const grants of principal?.tableGrants.values() ?? []) count += grants.length
  return count
}

function withTableGrants(
  principal: Principal,
  database: string,
  grants: readonly TableGrant[],
): Principal {
  const tableGrants = new Map(principal.tableGrants).set(database, grants)
  if (grants.length === 0) tableGrants.delete(database)
  return { ...principal, tableGrants }
}

export const EXPIRED_RETENTION_MS: number = 24 * 3_600_000

export function isExpired({ expiresAtMs }: TokenState, wallMs: number): boolean {
  return expiresAtMs > 0 && expiresAtMs <= wallMs
}

export function isJoinToken({ principal }: Pick<TokenState, 'principal'>): boolean {
  return principal === JOIN_PRINCIPAL
}
