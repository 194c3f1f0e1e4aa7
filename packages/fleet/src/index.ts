// @quorumlite/fleet: spreads databases over several clusters. See docs/guides/fleet.md.

export { type AgentOptions, runAgent } from './agent/run-agent.ts'
export { Clusters, type Seed } from './clusters/clusters.ts'
export type { Fill } from './clusters/fill.ts'
export {
  connectFleet,
  fleetAround,
  type FleetConnectOptions,
  joinFleet,
  toClustersOptions,
} from './connect-fleet.ts'
export type { PlannedMove } from './controller/plan-moves.ts'
export type { Plan as FleetPlan } from './controller/survey-plan.ts'
export { FleetClient } from './fleet-client.ts'
export type * from './fleet-types.ts'
