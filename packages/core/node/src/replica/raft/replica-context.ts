import type { Clock, Random } from '@quorumlite/runtime'
import type { NodeEventListener } from '../../api/events.ts'
import type { NodeLimits } from '../../api/resolve-limits.ts'
import type { RaftTiming } from '../../api/options.ts'
import type { MetricRegistry } from '../../monitoring/metric-registry.ts'

/** The environment of a replica, the same for all of its parts. It never holds a component. */
export interface ReplicaContext {
  readonly nodeId: number
  readonly clock: Clock
  readonly random: Random
  readonly limits: NodeLimits
  readonly timing: RaftTiming
  readonly metrics: MetricRegistry
  readonly onEvent: NodeEventListener
  /** Fails the replica. A component calls this when it cannot continue. */
  readonly onFailure: (cause: unknown) => void
}

/**
 * The parameters of a factory that builds several components: their combined `Options`, without the
 * fields of the context and without the components that the factory builds itself (`Built`).
 */
export type Collaborators<Options, Built extends keyof Options> = Omit<
  Options,
  Built | keyof ReplicaContext
>
