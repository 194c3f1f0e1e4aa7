// Starts a node with its services, and stops them in order. `open` adds a client to this, and
// `quorumlite start` prints a line.

import type { Client } from '@quorumlite/client'
import {
  type MonitoredNode,
  openNode,
  resolveStopOptions,
  type StopOptions,
} from '@quorumlite/node'
import type { NodeArchiver } from '../archive/node-archiver.ts'
import type { FleetNode } from '../fleet/prepare-fleet-node.ts'
import type { CloseResult, OpenOptions } from '../open-types.ts'
import type { NodeService } from './service.ts'

interface Services {
  readonly writers: readonly NodeService[]
  readonly archiver?: NodeArchiver | undefined
  readonly httpUrl?: string | undefined
}

/**
 * Resolves when the node is a member of its cluster, with or without a leader. The code of a
 * service is loaded only if its option is given.
 *
 * @param prepared the result of `prepareFleetNode`, if the caller has needed it already
 * @throws as `open`
 */
export async function startNodeProcess(
  options: OpenOptions,
  prepared?: FleetNode,
): Promise<NodeProcess> {
  const { database: _, client: _client, local: _local, fleet: layout, ...rest } = options
  const { http: ownHttp, archive: ownArchive, ...nodeOptions } = rest
  const fleet =
    prepared ??
    (layout && (await (await import('../fleet/prepare-fleet-node.ts')).prepareFleetNode(options)))
  const { archive, http } = fleet ?? { archive: ownArchive, http: ownHttp }
  const archiver =
    archive && new (await import('../archive/node-archiver.ts')).NodeArchiver(archive, options)
  // The gateway listens first, so that a wrong option or a port in use creates no directory.
  const gateway =
    http && (await (await import('../gateway/node-gateway.ts')).serveNodeGateway(http, options))
  const writers = [gateway, fleet?.agent].filter((service) => service !== undefined)
  const opening = openNode({ ...nodeOptions, ...fleet?.layout.node }, archiver?.beforeFounding)
  const node = await opening.catch(async (cause: unknown) => {
    await gateway?.close(0)
    throw cause
  })
  for (const service of writers) await service.attach(node)
  archiver?.attach(node)
  return new NodeProcess(node, { writers, archiver, httpUrl: gateway?.url })
}

/** A running node, and the services beside it. */
export class NodeProcess {
  readonly node: MonitoredNode
  readonly httpUrl: string | undefined
  readonly #services: Services

  constructor(node: MonitoredNode, services: Services = { writers: [] }) {
    this.node = node
    this.httpUrl = services.httpUrl
    this.#services = services
  }

  /**
   * Resolves when there is a leader, the node has caught up, and its options fit its state.
   *
   * @throws the cause if the node fails; QuorumliteError INVALID_ARGUMENT, CLOSED, ABORTED
   */
  async whenReady(signal?: AbortSignal): Promise<void> {
    await this.node.whenReady(signal)
    for (const service of this.#services.writers) await service.check?.(this.node, signal)
  }

  /**
   * Stops everything without failing a call. To be called once.
   *
   * @param client the client of the application in this process, which is closed as well
   * @throws as `MonitoredNode.stop`
   */
  async stop(
    options: StopOptions,
    client?: Pick<Client, 'close' | 'position'>,
  ): Promise<CloseResult> {
    const { writers, archiver } = this.#services
    const { drainMs } = resolveStopOptions(options)
    // A load balancer has to learn of the stop before the gateway refuses connections.
    this.node.announceStop()
    await Promise.all([client?.close({ drainMs }), ...writers.map((it) => it.close(drainMs))])
    // The archiver stops after all that writes, so that it uploads the last writes of this process.
    const archiveError = await archiver?.close(drainMs, client?.position)
    await this.node.stop(options)
    return archiveError ? { archiveError } : {}
  }

  /** Ends a process whose start has failed. It has no writes that the archive could lack. */
  async abort(): Promise<void> {
    const { writers, archiver } = this.#services
    await Promise.all([archiver?.abort(), ...writers.map((it) => it.close(0))])
    await this.node.stop()
  }
}
