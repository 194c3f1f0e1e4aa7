// The list of the services, by the names under which their threads find them.

import type { NodeEvent } from '@quorumlite/node'
import type { ArchiverTask } from '../archive/leader-archiver.ts'
import type { AgentTask } from '../fleet/leader-agent.ts'
import type { GatewayReport, GatewayTask } from '../gateway/run-gateway.ts'
import type { Service } from './service.ts'

/** The settings of each service. They are plain data, except for `archive.credentials`. */
export interface ServiceTasks {
  readonly gateway: GatewayTask
  readonly archiver: ArchiverTask
  readonly agent: AgentTask
}

/** What each service tells the host thread while it runs. */
export interface ServiceReports {
  readonly gateway: GatewayReport
  readonly archiver: NodeEvent
  /** The description of a problem. */
  readonly agent: string
}

export type ServiceName = keyof ServiceTasks

/** Loads the code of each service. A process therefore loads only the services that it runs. */
export const SERVICES: {
  readonly [Name in ServiceName]: () => Promise<Service<ServiceTasks[Name], ServiceReports[Name]>>
} = {
  gateway: async () => (await import('../gateway/run-gateway.ts')).runGateway,
  archiver: async () => (await import('../archive/leader-archiver.ts')).runLeaderArchiver,
  agent: async () => (await import('../fleet/leader-agent.ts')).runLeaderAgent,
}
