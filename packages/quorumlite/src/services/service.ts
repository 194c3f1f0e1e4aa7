// A service is work that runs beside a node, as its client: the HTTP gateway, the archiver, and the
// agent of a fleet. It is a function, which run-service.ts calls in a thread of its own.

import type { NodeWithMonitoring } from '@quorumlite/node'
import type { LogPosition } from '@quorumlite/wire'
import type { ArchiveOptions } from '../options/archive-options.ts'
import type { LocalNode } from './in-process-transport.ts'

/** The settings of a service. They are plain data, except for `archive.credentials`. */
export interface ServiceTask {
  readonly archive?: ArchiveOptions | undefined
}

/** Runs until `context.signal` aborts, and resolves after shutting down gracefully. */
export type Service<Task, Report> = (task: Task, context: ServiceContext<Report>) => Promise<void>

/** Identifies a service without loading its code, so a thread loads only the service that it runs. */
export interface ServiceDefinition<Task extends ServiceTask, Report> {
  /** The name by which service-thread-entry.ts finds this definition. */
  readonly name: string
  load(): Promise<Service<Task, Report>>
}

export type ServiceNode = LocalNode & Pick<NodeWithMonitoring, 'watchHealth'>

export interface ServiceContext<Report, Node = ServiceNode> {
  /** Resolves when the node has started. Only the gateway begins earlier. */
  readonly node: Promise<Node>
  /** Asks the service to stop. `stopOf` tells how. */
  readonly signal: AbortSignal
  readonly report: (report: Report) => void
}

export interface ServiceStop {
  /** How long the service may take to finish its work. With 0, it does not wait at all. */
  readonly drainMs: number
  /** The last write of this process, which the node may not have applied yet. */
  readonly position?: LogPosition | undefined
  /** Whether another process of this machine is waiting to run the node next. */
  readonly isHandedOver?: boolean | undefined
}

/** Reads the `ServiceStop` with which a signal was aborted. Any other reason allows no drain. */
export function stopOf({ reason }: AbortSignal): ServiceStop {
  return reason instanceof Error ? { drainMs: 0 } : (reason as ServiceStop)
}

/** The host's handle of a service that may write: the gateway, or the agent of a fleet. */
export interface NodeService {
  /** Resolves when the service uses the node. Never rejects. */
  attach(node: NodeWithMonitoring): void | Promise<void>
  /** Called when the node is ready. @throws if the process must not go on */
  check?(node: NodeWithMonitoring, signal: AbortSignal | undefined): Promise<void>
  /** Lets the work in progress finish for at most `drainMs`, and stops. Never rejects. */
  close(drainMs: number): Promise<void>
}
