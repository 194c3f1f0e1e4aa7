import {
  type ChangeFleet,
  DIRECTORY_DATABASE,
  type FleetState,
  type HistoryMark,
  NO_IDENTITY,
  type PutPrincipals,
} from '@quorumlite/wire'
import { configure } from './configure.ts'
import { changed, type FleetTables, isHome, NONE, type Outcome, ownEntry } from './fleet-tables.ts'
import { changePlacement, createCopy, withDrop } from './placements.ts'
import { needsFleetClient } from './restrictions.ts'

/** Applies a `changeFleet` entry. */
export function applyFleetChange(state: FleetTables, entry: ChangeFleet, index: number): Outcome {
  const { kind, value } = entry.change
  if (kind === 'configureFleet') return configure(state, value, index)
  const { fleet, access, databases } = state
  if (!fleet) return changed('the cluster is not part of a fleet')
  switch (kind) {
    case 'createCopy':
      state.fleet = { ...fleet, changedIndex: index }
      return createCopy(state, fleet, value, entry, index)
    case 'changePlacement':
      state.fleet = { ...fleet, changedIndex: index }
      return changePlacement(state, value, index)
    case 'putPrincipals':
      return putPrincipals(state, fleet, value)
    case 'changeFleetAccess':
      if (!isHome(fleet) || databases.isUnconfirmed)
        return changed("this cluster is not the fleet's home cluster, or is unconfirmed")
      return access.apply(value, index, () => true, state.clusterVersion) ?? NONE
    case 'forgetGrants':
      if (!databases.find(value.database)) access.onDropped(value.database)
      return NONE
    case 'observe':
      state.fleet = withMarks(fleet, value.marks, value.missing)
      return NONE
    case 'recordDrop':
      state.fleet = withDrop(fleet, `${value.identity} ${value.generation}`)
      return NONE
    case 'leaveFleet':
      return leave(state, fleet)
  }
}

/** Keeps one mark per cluster. Of two marks in the same log, the later one wins. */
function withMarks(
  fleet: FleetState,
  added: readonly HistoryMark[],
  missing = fleet.observations?.missing ?? [],
): FleetState {
  const marks = new Map(fleet.observations?.marks.map((it) => [it.cluster, it]))
  for (const mark of added) {
    const old = marks.get(mark.cluster)
    const isSameLog = old?.timeline === mark.timeline && old.admission === mark.admission
    if (!isSameLog || old.index <= mark.index) marks.set(mark.cluster, mark)
  }
  return { ...fleet, observations: { marks: [...marks.values()], missing } }
}

function leave(state: FleetTables, fleet: FleetState): Outcome {
  const { databases } = state
  const directory = databases.find(DIRECTORY_DATABASE)
  if (!directory || needsFleetClient(state) || !isHome(fleet) || databases.unsettled.size > 0)
    return changed(
      'the cluster is not the last one in its fleet, or still has hidden database copies',
    )
  state.fleet = undefined
  databases.drop(directory)
  for (const database of databases.all()) {
    const { placement } = database
    if (placement?.feedIdentity)
      database.placement = { ...placement, identity: NO_IDENTITY, generation: 0, pinned: undefined }
    else delete database.placement
  }
  return { kind: 'dropped', database: directory }
}

function putPrincipals(state: FleetTables, fleet: FleetState, request: PutPrincipals): Outcome {
  // An older request could bring back a permission that a newer one has taken away.
  const isCurrent =
    request.timeline === fleet.config.clusters[0]?.timeline &&
    request.revision >= fleet.accessRevision
  if (!isCurrent || isHome(fleet))
    return changed('the cluster already has a newer version of the permissions')
  if (ownEntry(fleet)?.state === 'drained') return changed('the cluster has been drained')
  state.access.replace(request)
  const marked = request.mark ? withMarks(fleet, [request.mark]) : fleet
  state.fleet = { ...marked, accessRevision: request.revision }
  return NONE
}
