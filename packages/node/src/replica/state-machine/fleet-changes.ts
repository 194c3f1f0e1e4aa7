// Applies the entries of a fleet. A cluster only stores placements, and changes them by
// compare-and-set. The order of the steps is up to the package `fleet`: see "Fleets" in
// docs/explanations/architecture.md.

import {
  checksumToHex,
  DATABASES_MAX,
  isServing,
  QuorumliteError,
  stateOf,
  toHex,
  type ChangeFleet,
  type ChangePlacement,
  type ConfigureFleet,
  type CreateCopy,
  type FleetCluster,
  type FleetState,
  type Placement,
  type PutPrincipals,
} from '@quorumlite/wire'
import type { AccessTable } from './access-table.ts'
import type { ApplyResult } from './apply-result.ts'
import type { Database, DatabaseCatalog } from './database-catalog.ts'

/** The parts of the state machine that these entries use. */
export interface FleetTables {
  readonly timelineId: Uint8Array
  readonly timeMs: number
  readonly databases: DatabaseCatalog
  readonly access: AccessTable
  fleet: FleetState | undefined
}

/** What the entry has changed, or the error that its request gets if it has changed nothing. */
type Outcome = ApplyResult | QuorumliteError

const NONE: ApplyResult = { kind: 'none' }
/** A source keeps its copy for a minute, or longer while a cluster or an archive is down. */
const ARRIVAL_MS = 24 * 3_600_000
const DROPPED_ARRIVALS_MAX = 100

export function applyFleetChange(state: FleetTables, entry: ChangeFleet, index: number): Outcome {
  const { kind, value } = entry.change
  if (kind === 'configureFleet') return configure(state, value, index)
  const { fleet, access, databases } = state
  if (!fleet) return changed('the cluster is not a part of a fleet')
  switch (kind) {
    case 'createCopy':
      state.fleet = { ...fleet, changedIndex: index }
      return createCopy(state, value, entry, index)
    case 'changePlacement':
      state.fleet = { ...fleet, changedIndex: index }
      return changePlacement(state, value, index)
    case 'putPrincipals':
      return putPrincipals(state, fleet, value)
    case 'changeFleetAccess':
      if (!isHome(fleet) || databases.isUnconfirmed) return changed('this is no confirmed home')
      return access.apply(value, index, () => true) ?? NONE
    case 'forgetGrants':
      if (!databases.find(value.database)) access.onDropped(value.database)
      return NONE
  }
}

/**
 * Whether names and rights are shared with other clusters, so that a client of this cluster alone
 * must not create a database or change a right.
 */
export function needsFleetClient({ fleet }: Pick<FleetTables, 'fleet'>): boolean {
  return fleet !== undefined && (fleet.config.clusters.length > 1 || fleet.unconfirmedIndex > 0)
}

/** Records the drop of a database whose source may still have a copy: see `droppedArrivals`. */
export function recordDrop(state: FleetTables, { placement }: Database): void {
  const { fleet, timeMs } = state
  if (!fleet || !placement?.generation || timeMs - placement.changedAtMs > ARRIVAL_MS) return
  const all = [...fleet.droppedArrivals, `${placement.identity} ${placement.generation}`]
  state.fleet = { ...fleet, droppedArrivals: all.slice(-DROPPED_ARRIVALS_MAX) }
}

export function isHome({ cluster, config }: FleetState): boolean {
  return config.clusters[0]?.name === cluster
}

function ownEntry({ cluster, config }: FleetState): FleetCluster | undefined {
  return config.clusters.find(({ name }) => name === cluster)
}

function configure(state: FleetTables, request: ConfigureFleet, index: number): Outcome {
  const { cluster, replaces, beginsUnconfirmed, confirms } = request
  const { fleet: old, databases } = state
  if (replaces !== undefined && replaces !== (old?.config.revision ?? 0))
    return changed('the configuration of the fleet has changed meanwhile')
  const config = old && old.config.revision > request.config.revision ? old.config : request.config
  const unconfirmedBefore = old?.unconfirmedIndex ?? (beginsUnconfirmed ? index : 0)
  const unconfirmedIndex = confirms === toHex(state.timelineId) ? 0 : unconfirmedBefore
  // The revisions of rights are log indexes of the home, which may begin anew after its restore.
  const isSameHome = old?.config.clusters[0]?.timeline === config.clusters[0]?.timeline
  const accessRevision = old && isSameHome ? old.accessRevision : 0
  const droppedArrivals = old?.droppedArrivals ?? []
  state.fleet = {
    cluster,
    config,
    accessRevision,
    unconfirmedIndex,
    changedIndex: index,
    droppedArrivals,
  }
  // A drained cluster learns of no more revocations.
  if (ownEntry(state.fleet)?.state === 'drained') state.access.clear()
  if (databases.isUnconfirmed === unconfirmedIndex > 0) return NONE
  databases.isUnconfirmed = unconfirmedIndex > 0
  return { kind: 'placed', changes: [...databases.all()].map((it) => databases.visibilityOf(it)) }
}

function createCopy(
  { databases, fleet, timeMs }: FleetTables,
  { name, placement: given, source: sourceName, sourceRevision }: CreateCopy,
  { page1, checksum }: ChangeFleet,
  index: number,
): Outcome {
  const placement = { ...given, revision: index, changedAtMs: timeMs }
  if (isServing({ placement })) return changed('a new copy begins as a hidden one')
  // Mirrors and the controller's own copies name a revision, or are no tenants of this cluster.
  const isTenant = sourceRevision === undefined && placement.state !== 'mirroring'
  if (isTenant && (ownEntry(fleet!)?.state !== 'serving' || databases.isUnconfirmed))
    return changed(`cluster ${fleet!.cluster} accepts no new databases now`)
  if (databases.size >= DATABASES_MAX)
    return new QuorumliteError('TOO_MANY_DATABASES', `the cluster has ${DATABASES_MAX} databases`)
  if (sourceName === '') {
    const database = databases.create(name, checksumToHex(checksum), index, false, placement)
    return { kind: 'created', database, page1: page1.slice(), isHidden: true }
  }
  const source =
    sourceRevision === undefined
      ? databases.find(sourceName)
      : databases.findCopy(sourceName, sourceRevision)
  if (!source) return databases.whyAbsent(sourceName)
  const database = databases.copy(source, name, index, placement)
  return { kind: 'copied', database, source, isHidden: true }
}

function changePlacement(
  { databases, timeMs }: FleetTables,
  request: ChangePlacement,
  index: number,
): Outcome {
  const { name, revision, placement: given, checksum, pagesMax } = request
  if (request.isUnconfirmed !== databases.isUnconfirmed)
    return changed('the cluster was recovered, restored or confirmed meanwhile')
  const database = databases.findCopy(name, revision)
  if (!database) return changed(`the copy of database '${name}' has changed meanwhile`)
  if (checksum !== '' && checksum !== database.checksum)
    return changed(`the copy of database '${name}' has another checksum`)
  if (!given) return discard(databases, database)
  const placement: Placement = { ...given, revision: index, changedAtMs: timeMs }
  if (isServing({ placement }) && !isServing(database) && databases.hasName(name))
    return new QuorumliteError('DATABASE_EXISTS', `database '${name}' exists`)
  const wasHidden = databases.isHidden(database)
  databases.place(database, placement)
  database.pagesMax = pagesMax ?? database.pagesMax
  return { kind: 'placed', changes: [databases.visibilityOf(database)], wasHidden }
}

function discard(databases: DatabaseCatalog, database: Database): Outcome {
  if (isServing(database)) return changed(`database '${database.name}' is ${stateOf(database)}`)
  databases.drop(database)
  return { kind: 'dropped', database }
}

function putPrincipals(state: FleetTables, fleet: FleetState, request: PutPrincipals): Outcome {
  // An older request could bring back a right that a newer one has taken away.
  const isCurrent =
    request.timeline === fleet.config.clusters[0]?.timeline &&
    request.revision >= fleet.accessRevision
  if (!isCurrent || isHome(fleet)) return changed('the cluster has newer rights')
  if (ownEntry(fleet)?.state === 'drained') return changed('the cluster is drained')
  state.access.replace(request)
  state.fleet = { ...fleet, accessRevision: request.revision }
  return NONE
}

function changed(message: string): QuorumliteError {
  return new QuorumliteError('PLACEMENT_CHANGED', message)
}
