import {
  acceptsRevocations,
  ACCESS_RECORDS_MAX,
  ALL_DATABASES,
  QuorumliteError,
  type AccessChange,
  type AccessChanges,
  type AccessDelta,
  type AccessList,
  type AccessRole,
  type Grant,
  type PrincipalState,
  type PutPrincipals,
  type ReplicatedState,
  type Revocation,
  REVOCATIONS_VERSION,
  rolesOf,
  type TableAccess,
  type TableGrant,
  TABLE_GRANTS_MAX,
  type TokenState,
  JOIN_PRINCIPAL,
  quoteName,
} from '@quorumlite/wire'
import { withFeedKeys } from './feed-keys.ts'
import { includesGrants, withItems, withoutBits } from './table-grant-list.ts'
import { afterGrant, afterRevocation, type TableRules } from './table-rules.ts'

/** The limit of table grants before `REVOCATIONS_VERSION`. */
const FIRST_TABLE_GRANTS_MAX = 1_000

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
  /**
   * The tables and columns that its other grants leave out, by the name of their database. No list is
   * empty, and every role of the principal on such a database accepts revocations.
   */
  readonly revocations: ReadonlyMap<string, readonly Revocation[]>
  /** The secrets for its cursors of the change feed, by the same names as `grants`. */
  readonly feedKeys: ReadonlyMap<string, string>
  /** Whether each of its statements produces an audit event. */
  readonly audit: boolean
}

/** Returns a principal without any grant. */
export function newPrincipal(id: number, name: string): Principal {
  return {
    id,
    name,
    grants: new Map(),
    tableGrants: new Map(),
    revocations: new Map(),
    feedKeys: new Map(),
    audit: false,
  }
}

/** The names of the principals, and the ids of the tokens, that one change has touched. */
interface Revision {
  readonly names: Set<string>
  readonly tokenIds: Set<string>
}

function newRevision(): Revision {
  return { names: new Set(), tokenIds: new Set() }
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
  #revision = newRevision()

  /**
   * An object whose identity differs after each change, and between two tables. Callers compare it
   * to notice changes.
   */
  get revision(): object {
    return this.#revision
  }

  /** Describes the latest change. The result is a function, so that it shares the principals' memory. */
  lastChange(): () => AccessDelta {
    const [names, tokenIds] = [[...this.#revision.names], [...this.#revision.tokenIds]]
    const principals = names.flatMap((name) => this.#principals.get(name) ?? [])
    const tokens = tokenIds.flatMap((id) => this.#tokens.get(id) ?? [])
    return () => ({ names, principals: principals.map(encodePrincipal), tokenIds, tokens })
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

  /** The names of the principals that have a grant or a revocation for this very database. */
  granteesOf(database: string): string[] {
    return [...this.principals()].flatMap((it) =>
      hasGrant(it, database) || it.revocations.has(database) ? it.name : [],
    )
  }

  /** Replaces principals and their tokens by those that another cluster has exported. */
  replace({ names, principals, tokens }: Omit<PutPrincipals, 'timeline' | 'revision'>): void {
    this.#revision = newRevision()
    const replaced = new Set(names)
    for (const name of replaced) this.#remove(name)
    this.#deleteTokens((token) => replaced.has(token.principal))
    for (const principal of principals) this.#put(decodePrincipal(principal))
    for (const token of tokens) this.#putToken(token)
  }

  /** Removes all principals. Join tokens stay, because they belong to one cluster. */
  clear(): void {
    this.replace({ names: [...this.#principals.keys()], principals: [], tokens: [] })
  }

  /** Applies the change of the entry at `index`. Returns an error if the change was not made. */
  apply(
    change: AccessChange,
    index: number,
    hasDatabase: (name: string) => boolean,
    clusterVersion: number,
  ): QuorumliteError | undefined {
    const name = 'principal' in change.value ? change.value.principal : ''
    const before = this.#principals.get(name)
    const error = this.#applyChange(change, index, hasDatabase, clusterVersion)
    const after = this.#principals.get(name)
    if (after && after !== before) this.#put(withFeedKeys(before, after, change))
    return error
  }

  #applyChange(
    { kind, value }: AccessChange,
    index: number,
    hasDatabase: (name: string) => boolean,
    clusterVersion: number,
  ): QuorumliteError | undefined {
    this.#revision = newRevision()
    const storesRevocations = clusterVersion >= REVOCATIONS_VERSION
    if (kind === 'grant' || kind === 'grantTable') {
      const { principal: name, database } = value
      if (database !== ALL_DATABASES && !hasDatabase(database))
        return new QuorumliteError('DATABASE_NOT_FOUND', `database '${database}' does not exist`)
      const old = this.#principals.get(name) ?? newPrincipal(index, name)
      if (kind === 'grantTable') return this.#grantTable(old, value, storesRevocations)
      return this.#grantRole(old, value)
    }
    if (kind === 'createToken' && isJoinToken(value)) return this.#addToken(value)
    if (kind === 'claimToken') {
      const token = this.#tokens.get(value.id)
      if (token && !token.claimedBy) this.#tokens.set(token.id, { ...token, claimedBy: value.peer })
      return undefined
    }
    if (kind === 'revokeToken') {
      const token = this.#tokens.get(value.id)
      if (token) return this.#deleteToken(token)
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
        if (storesRevocations && value.database !== ALL_DATABASES) {
          const role = principal.grants.get(ALL_DATABASES)
          if (role) return wouldRemain(principal, { database: ALL_DATABASES, role })
        }
        if (this.#deleteGrant(principal, value.database)) return undefined
        return new QuorumliteError(
          'NOT_FOUND',
          `principal '${principal.name}' has no grant for '${value.database}'`,
          {
            hint: 'List the grants with `quorumlite principals`. To revoke a grant on all databases, use "*" as the database name.',
          },
        )
      case 'revokeTable':
        return storesRevocations
          ? this.#revokeTable(principal, value)
          : this.#deleteTableGrants(principal, value)
      case 'setAudit':
        this.#put({ ...principal, audit: value.audit })
        return undefined
      case 'removePrincipal':
        this.#remove(principal.name)
        this.#deleteTokens((token) => token.principal === principal.name)
        return undefined
    }
  }

  /**
   * Deletes the grants and revocations for a dropped database, because the next database with this
   * name may belong to another tenant.
   */
  onDropped(database: string): void {
    this.#revision = newRevision()
    for (const principal of this.#principals.values()) {
      if (principal.revocations.has(database)) this.#put(withRules(principal, database, NO_RULES))
      this.#deleteGrant(this.#principals.get(principal.name)!, database)
    }
  }

  /**
   * Deletes the join token of a new member. With the token, the node could otherwise fetch later
   * cluster secrets, even after its removal.
   */
  onJoined(peerId: string): void {
    this.#deleteTokens(({ claimedBy }) => claimedBy === peerId)
  }

  /** Returns the principals and tokens as clients see them, without the verifiers of the tokens. */
  list(only?: string): AccessList {
    if (only !== undefined) {
      const principal = this.#principals.get(only)
      return { principals: principal ? [encodePrincipal(principal)] : [], tokens: [] }
    }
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

  #grantRole(
    old: Principal,
    { database, role, obsolete = [] }: AccessChanges['grant'],
  ): QuorumliteError | undefined {
    let principal: Principal = { ...old, grants: new Map(old.grants).set(database, role) }
    if (acceptsRevocations({ database, role })) return this.#putIfRoom(principal)
    const dropped = Map.groupBy(obsolete, (it) => it.database)
    for (const [name, revocations] of old.revocations) {
      if (database !== ALL_DATABASES && database !== name) continue
      if (withoutBits(revocations, dropped.get(name) ?? []).length > 0) {
        const message = `the role '${role}' for '${database}' would give principal '${old.name}' what was revoked in '${name}'`
        return new QuorumliteError('INVALID_ARGUMENT', message, {
          hint: "Grant 'read' or 'write-data' on that database, which keep revocations. Otherwise, grant the revoked tables and columns by name first, or remove the principal.",
        })
      }
      principal = withRules(principal, name, { ...rulesOf(principal, name), revocations: [] })
    }
    return this.#putIfRoom(principal)
  }

  #grantTable(
    principal: Principal,
    change: AccessChanges['grantTable'],
    storesRevocations: boolean,
  ): QuorumliteError | undefined {
    const { database, role, parts, obsolete, nonce } = change
    // Older clients send no scope, and their grants list the columns.
    const hasScope = storesRevocations && change.scope !== undefined
    for (const held of rolesOn(principal, database)) {
      if (hasScope && acceptsRevocations(held)) continue
      if (held.role !== 'read' || role === 'read') return wouldNotRestrict(principal, held)
    }
    const dead = new Set(obsolete)
    const { grants, revocations } = rulesOf(principal, database)
    const kept = { grants: grants.filter(({ id }) => !dead.has(id)), revocations }
    if (!hasScope) {
      const added = parts.map(({ id, mask }) => ({ database, role, id, mask, nonce }))
      const countMax = storesRevocations ? TABLE_GRANTS_MAX : FIRST_TABLE_GRANTS_MAX
      const rules = { revocations, grants: withItems(kept.grants, added) }
      return this.#putRules(principal, database, rules, countMax)
    }
    const held = principal.grants.get(database)
    const rules = afterGrant(kept, change, held)
    if (rules === 'database') return wouldNotRestrict(principal, { database, role: held! })
    if (rules !== 'table') return this.#putRules(principal, database, rules)
    const message = `a column grant would not restrict principal '${principal.name}', which has a grant for all of table ${quoteName(change.table)}`
    return new QuorumliteError('INVALID_ARGUMENT', message, {
      hint: 'Revoke the other columns instead, or revoke the table first.',
    })
  }

  #revokeTable(principal: Principal, change: TableAccess): QuorumliteError | undefined {
    const { database } = change
    const broader = rolesOn(principal, database).find((it) => !acceptsRevocations(it))
    if (broader) return wouldRemain(principal, broader)
    const rules = afterRevocation(rulesOf(principal, database), change)
    return this.#putRules(principal, database, rules)
  }

  #putRules(
    principal: Principal,
    database: string,
    rules: TableRules,
    countMax: number = TABLE_GRANTS_MAX,
  ): QuorumliteError | undefined {
    if (rules.grants.length + rules.revocations.length <= countMax)
      return this.#putIfRoom(withRules(principal, database, rules))
    const message = `a principal can have at most ${countMax} table grants and revocations for one database`
    return new QuorumliteError('INVALID_ARGUMENT', message)
  }

  /** Applies a revocation from before `REVOCATIONS_VERSION`. */
  #deleteTableGrants(
    principal: Principal,
    { database, table, parts }: TableAccess,
  ): QuorumliteError | undefined {
    const before = principal.tableGrants.get(database) ?? []
    const grants = withoutBits(before, parts)
    if (!includesGrants(grants, before))
      return this.#putIfRoom(
        withRules(principal, database, { ...rulesOf(principal, database), grants }),
      )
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
    const feedKeys = new Map(principal.feedKeys)
    for (const each of [grants, feedKeys]) each.delete(database)
    const rules = { ...rulesOf(principal, database), grants: [] }
    this.#put(withRules({ ...principal, grants, feedKeys }, database, rules))
    return true
  }

  #put(principal: Principal): void {
    const { name } = principal
    this.#grantCount += countGrants(principal) - countGrants(this.#principals.get(name))
    this.#principals.set(name, principal)
    this.#revision.names.add(name)
  }

  #remove(name: string): void {
    this.#grantCount -= countGrants(this.#principals.get(name))
    this.#principals.delete(name)
    this.#revision.names.add(name)
  }

  #putToken(token: TokenState): void {
    this.#tokens.set(token.id, token)
    if (!isJoinToken(token)) this.#revision.tokenIds.add(token.id)
  }

  #deleteToken(token: TokenState): undefined {
    this.#tokens.delete(token.id)
    if (!isJoinToken(token)) this.#revision.tokenIds.add(token.id)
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
    if (!refusal) this.#putToken(token)
    return refusal
  }

  #deleteTokens(matches: (token: TokenState) => boolean): void {
    for (const token of this.#tokens.values()) if (matches(token)) this.#deleteToken(token)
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
  revocations,
  feedKeys,
  audit,
}: Principal): PrincipalState {
  const roles = [...grants].map(([database, role]) => ({ database, role }))
  const isLimited = (it: Grant): boolean => it.role === 'write-data' || revocations.has(it.database)
  return {
    id,
    name,
    grants: roles.filter((it) => !isLimited(it)),
    ...(roles.some(isLimited) && { limitedGrants: roles.filter(isLimited) }),
    ...(revocations.size > 0 && { revocations: [...revocations.values()].flat() }),
    ...(tableGrants.size > 0 && { tableGrants: [...tableGrants.values()].flat() }),
    ...(feedKeys.size > 0 && {
      feedKeys: [...feedKeys].map(([database, key]) => ({ database, key })),
    }),
    ...(audit && { audit }),
  }
}

function decodePrincipal(state: PrincipalState): Principal {
  const { id, name, audit = false } = state
  const grants = new Map(rolesOf(state).map((it) => [it.database, it.role]))
  const tableGrants = Map.groupBy(state.tableGrants ?? [], (it) => it.database)
  const revocations = Map.groupBy(state.revocations ?? [], (it) => it.database)
  const feedKeys = new Map(state.feedKeys?.map((it) => [it.database, it.key]))
  return { id, name, grants, tableGrants, revocations, feedKeys, audit }
}

function hasGrant({ grants, tableGrants }: Principal, database: string): boolean {
  return grants.has(database) || tableGrants.has(database)
}

function countGrants(principal: Principal | undefined): number {
  let count = principal?.grants.size ?? 0
  for (const grants of principal?.tableGrants.values() ?? []) count += grants.length
  for (const revocations of principal?.revocations.values() ?? []) count += revocations.length
  return count
}

const NO_RULES: TableRules = { grants: [], revocations: [] }

function rulesOf({ tableGrants, revocations }: Principal, database: string): TableRules {
  return { grants: tableGrants.get(database) ?? [], revocations: revocations.get(database) ?? [] }
}

function withRules(principal: Principal, database: string, rules: TableRules): Principal {
  const tableGrants = new Map(principal.tableGrants).set(database, rules.grants)
  const revocations = new Map(principal.revocations).set(database, rules.revocations)
  if (rules.grants.length === 0) tableGrants.delete(database)
  if (rules.revocations.length === 0) revocations.delete(database)
  return { ...principal, tableGrants, revocations }
}

/** Returns the principal's role on the database, and its role on all databases. */
function rolesOn({ grants }: Principal, name: string): Grant[] {
  return [name, ALL_DATABASES].flatMap((database) => {
    const role = grants.get(database)
    return role ? { database, role } : []
  })
}

function wouldNotRestrict({ name }: Principal, { database, role }: Grant): QuorumliteError {
  const message = `a table grant would not restrict principal '${name}', which has the role '${role}' for all of '${database}'`
  return new QuorumliteError('INVALID_ARGUMENT', message, {
    hint: `Revoke that role first, with \`quorumlite principals revoke ${name} '${database}'\`.`,
  })
}

function wouldRemain({ name }: Principal, { database, role }: Grant): QuorumliteError {
  const message = `nothing was revoked, because principal '${name}' would keep the access through its role '${role}' for '${database}'`
  const hint =
    database === ALL_DATABASES
      ? `Grant the databases that it needs, and then run \`quorumlite principals revoke ${name} '*'\`.`
      : `That role can change the schema, and so copy any column. Lower it first, with \`quorumlite principals grant ${name} write-data ${database}\`.`
  return new QuorumliteError('INVALID_ARGUMENT', message, { hint })
}

export const EXPIRED_RETENTION_MS: number = 24 * 3_600_000

export function isExpired({ expiresAtMs }: TokenState, wallMs: number): boolean {
  return expiresAtMs > 0 && expiresAtMs <= wallMs
}

export function isJoinToken({ principal }: Pick<TokenState, 'principal'>): boolean {
  return principal === JOIN_PRINCIPAL
}
