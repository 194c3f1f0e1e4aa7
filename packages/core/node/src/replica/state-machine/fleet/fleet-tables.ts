import {
  type FleetCluster,
  type FleetState,
  QuorumliteError,
  type TermStart,
} from '@quorumlite/wire'
import type { AccessTable } from '../access-table.ts'
import type { ApplyResult } from '../apply-result.ts'
import type { DatabaseCatalog } from '../database-catalog.ts'

/** The parts of the state machine that the rules of a fleet use. */
export interface FleetTables {
  readonly clusterId: Uint8Array
  readonly timelineId: Uint8Array
  readonly termStarts: readonly TermStart[]
  readonly timeMs: number
  readonly clusterVersion: number
  readonly databases: DatabaseCatalog
  readonly access: AccessTable
  fleet: FleetState | undefined
}

/** What the entry has changed, or the error that its request gets if it has changed nothing. */
export type Outcome = ApplyResult | QuorumliteError

export const NONE: ApplyResult = { kind: 'none' }

export function isHome({ cluster, config }: FleetState): boolean {
  return config.clusters[0]?.name === cluster
}

export function ownEntry({
  cluster,
  config,
}: Pick<FleetState, 'cluster' | 'config'>): FleetCluster | undefined {
  return config.clusters.find(({ name }) => name === cluster)
}

export function changed(message: string): QuorumliteError {
  return new QuorumliteError('PLACEMENT_CHANGED', message)
}
