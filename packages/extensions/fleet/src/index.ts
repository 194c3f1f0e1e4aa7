// @quorumlite/fleet: spreads databases over several clusters. See docs/guides/fleet.md.

export { type AgentOptions, runAgent } from './agent/run-agent.ts'
export { Clusters, type Seed } from './clusters/clusters.ts'
export { Directory } from './clusters/directory.ts'
export { type Fill, fillOf } from './clusters/fill.ts'
export {
  connectFleet,
  fleetAround,
  type FleetConnectOptions,
  joinFleet,
  toClustersOptions,
} from './connect-fleet.ts'
export {
  type PlannedMove,
  planMoves,
  type PlannerCluster,
  type PlannerDatabase,
} from './controller/plan-moves.ts'
export { rebuildDirectory } from './controller/rebuild-directory.ts'
export type { Plan as FleetPlan } from './controller/current-plan.ts'
export { FleetClient } from './fleet-client.ts'
export type * from './fleet-types.ts'
export { misnamedCluster } from './clusters/cluster-link.ts'
