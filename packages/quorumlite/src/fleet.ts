// quorumlite/fleet: a client for databases that are sharded across clusters. See
// docs/guides/fleet.md.

export {
  connectFleet,
  type DatabaseLocation,
  type Fleet,
  type FleetOverview,
  type FleetPlan,
  type FleetPolicy,
  type MoveStatus,
} from '@quorumlite/fleet'
export type { FleetOptions } from './options/fleet-options.ts'
