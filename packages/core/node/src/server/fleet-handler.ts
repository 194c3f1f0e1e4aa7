// The requests with which the package `fleet` reads and changes the state of a cluster.

import { createHash } from 'node:crypto'
import {
  type AccessExport,
  checkDatabaseName,
  checkPrincipalName,
  type ClientRequestBodies,
  type DatabaseList,
  type DatabaseState,
  DIRECTORY_DATABASE,
  encodeFleetChange,
  encodeParameters,
  encodeStatement,
  ENTRY_BYTES_MAX,
  type FleetChange,
  identityOf,
  type ListDatabasesRequest,
  MESSAGE_OVERHEAD_BYTES_MAX,
  PAGE_BYTES,
  TABLE_GRANTS_VERSION,
  toHistoryMark,
} from '@quorumlite/wire'
import { LINEARIZABLE } from '../replica/reads/read-consistency.ts'
import type { Replica } from '../replica/replica.ts'
import {
  type AccessTable,
  encodePrincipal,
  isJoinToken,
} from '../replica/state-machine/access-table.ts'
import type { Database } from '../replica/state-machine/database-catalog.ts'
import type { TokenClock } from './access/token-clock.ts'
import { checkedAccessChange } from './access/check-access-change.ts'
import type { DatabaseLoad } from './database-load.ts'
import { checkedSizeLimit, invalid } from './request-validation.ts'

export class FleetHandler {
  readonly #replica: Replica
  readonly #load: DatabaseLoad
  #digests: { revision: object; byName: Map<string, string>; all: string } | undefined

  constructor(replica: Replica, load: DatabaseLoad) {
    this.#replica = replica
    this.#load = load
  }

  /** Returns the parts of the answer to a `listDatabases` that has the field `copies`. */
  listCopies(request: ListDatabasesRequest): Omit<DatabaseList, 'position' | 'databasePagesMax'> {
    const { copies, name } = request
    const { state } = this.#replica
    const { databases, access, fleet, clusterVersion, termStarts } = state
    const candidates = name
      ? databases.copiesOf(name)
      : copies === 'all'
        ? [...databases.all()]
        : copies === 'unsettled'
          ? [...databases.unsettled]
          : []
    const listed = candidates.filter((it) => !it.provisional && it.name !== DIRECTORY_DATABASE)
    const { diskFreeBytes, diskReserveBytes } = this.#replica.status({
      withoutDatabases: true,
    }).storage
    // A request for one name precedes each read that attaches a mirror, so it skips the sums.
    const serving = name ? [] : [...databases.all()].filter((it) => !databases.isHidden(it))
    const { busy, busyOf } = this.#load.measure(serving)
    const load = {
      databases: databases.size,
      pages: databases.pageCount,
      roomPages:
        diskFreeBytes === undefined
          ? undefined
          : Math.max(0, Math.floor((diskFreeBytes - diskReserveBytes) / PAGE_BYTES)),
      busy,
      busyByDatabase: listed.map(busyOf),
      accessDigest: name ? '' : this.#digestsOf(access).all,
      grantees: name ? access.granteesOf(name) : [],
      commits: serving.reduce((sum, { sequence }) => sum + sequence, 0),
    }
    return {
      databases: listed.map((it) => this.#withPlacement(it)),
      fleet: fleet && { ...fleet, drops: selectDrops(fleet.drops, request) },
      load,
      clusterVersion,
      ...(!name && copies !== 'none' && { termStarts }),
    }
  }

  exportAccess(names: readonly string[]): AccessExport {
    const { state, reads } = this.#replica
    const { access, fleet, termStarts } = state
    const wanted = new Set(names)
    const digests = names.length === 0 ? this.#digestsOf(access).byName : new Map<string, string>()
    const position = reads.positionAt(state.appliedIndex)
    return {
      position,
      mark: fleet && toHistoryMark(fleet, { position, termStarts }),
      principals: names.flatMap((name) => access.principal(name) ?? []).map(encodePrincipal),
      tokens: [...access.tokens()].filter((it) => wanted.has(it.principal) && !isJoinToken(it)),
      names: [...digests.keys()],
      digests: [...digests.values()],
    }
  }

  /** Assigns a default placement to a database that predates the fleet. */
  #withPlacement(database: Database): DatabaseState {
    const { placement = { state: 'active', generation: 0, revision: 0, changedAtMs: 0 } } = database
    const identity = identityOf(this.#replica.state.clusterId, database)
    return { ...database, placement: { ...placement, identity } }
  }

  /** The digests of the principals and of all together. They do not depend on any order. */
  #digestsOf(access: AccessTable): { byName: Map<string, string>; all: string } {
    if (this.#digests?.revision === access.revision) return this.#digests
    const sums = new Map<string, bigint>()
    for (const principal of access.principals()) {
      const { id, name, grants, tableGrants, audit } = principal
      const describe = (): unknown => [
        id,
        name,
        [...grants].map(String).toSorted(),
        ...[...tableGrants.values()]
          .flat()
          .map((it) => `${it.database} ${it.id} ${it.role} ${it.mask} ${it.nonce}`)
          .toSorted(),
        ...(audit ? ['audit'] : []),
      ]
      sums.set(name, hashOf(principal, describe))
    }
    for (const token of access.tokens()) {
      const { id, principal, expiresAtMs } = token
      const sum = sums.get(principal)
      if (sum !== undefined)
        sums.set(principal, sum ^ hashOf(token, () => [id, principal, expiresAtMs]))
    }
    const all = [...sums.values()].reduce((a, b) => a ^ b, 0n).toString(36)
    const byName = new Map([...sums].map(([name, sum]) => [name, sum.toString(36)]))
    this.#digests = { revision: access.revision, byName, all }
    return this.#digests
  }
}

function selectDrops(
  drops: readonly string[],
  { copies, name, identity }: ListDatabasesRequest,
): readonly string[] {
  if (identity) return drops.filter((drop) => drop.startsWith(`${identity} `))
  return copies === 'all' && !name ? drops : []
}

/** Principals and tokens are immutable, so each is hashed only once. */
const HASHES = new WeakMap<object, bigint>()

function hashOf(record: object, describe: () => unknown): bigint {
  const hash =
    HASHES.get(record) ??
    createHash('sha256').update(JSON.stringify(describe())).digest().readBigUInt64LE()
  HASHES.set(record, hash)
  return hash
}

/**
 * Returns the query of the directory that answers a `locate`. The client has a role only for the
 * database that it names, and so cannot send the query itself.
 *
 * @throws QuorumliteError UNAVAILABLE while the directory may be outdated
 */
export function toLocateQuery({ state }: Replica, name: string): ClientRequestBodies['query'] {
  if (state.databases.isUnconfirmed) throw state.databases.whyAbsent(name)
  const sql = 'select identity, cluster, generation from placement where name = ?'
  const statement = encodeStatement({ sql, parameters: encodeParameters([name]) })
  return { ...LINEARIZABLE, database: DIRECTORY_DATABASE, statement, window: 0 }
}

/**
 * Validates a change of the fleet, and returns it in the form in which it enters the log.
 *
 * @throws QuorumliteError INVALID_ARGUMENT
 */
export function checkedFleetChange(
  change: FleetChange,
  clock: TokenClock,
  cluster: { readonly clusterVersion: number },
): FleetChange {
  const { kind, value } = change
  if (kind === 'changeFleetAccess')
    return { kind, value: checkedAccessChange(value, clock, cluster) }
  if (kind === 'createCopy' || kind === 'changePlacement') {
    checkDatabaseName(value.name)
    if (value.name === DIRECTORY_DATABASE)
      throw invalid("the fleet's directory database must remain in the home cluster")
  }
  if (kind === 'changePlacement') checkedSizeLimit({ database: '', pagesMax: value.pagesMax ?? 0 })
  if (kind === 'putPrincipals') for (const { name } of value.principals) checkPrincipalName(name)
  if (encodeFleetChange(change).length > FLEET_CHANGE_BYTES_MAX)
    throw invalid(`a fleet change must not exceed ${FLEET_CHANGE_BYTES_MAX} bytes`)
  if (kind !== 'putPrincipals' || cluster.clusterVersion >= TABLE_GRANTS_VERSION) return change
  // Older members would ignore the other fields. A refusal would also hold back revocations.
  const principals = value.principals.map(({ id, name, grants }) => ({ id, name, grants }))
  return { kind, value: { ...value, principals } }
}

/** A change has to fit into a log entry. */
const FLEET_CHANGE_BYTES_MAX = ENTRY_BYTES_MAX - MESSAGE_OVERHEAD_BYTES_MAX
