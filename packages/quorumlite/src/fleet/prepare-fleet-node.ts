// What a node needs to be a part of a fleet, both for `open` and for `quorumlite start`.

import { join } from 'node:path'
import { type MonitoredNode, type NodeOptions, SECRET_FILE } from '@quorumlite/node'
import { withoutPeer } from '@quorumlite/transport'
import { archiveUrlOf, OptionError } from '@quorumlite/wire'
import type { ArchiveOptions } from '../archive/archive-options.ts'
import type { HttpOptions } from '../gateway/node-gateway.ts'
import { type FleetLayout, type FleetOptions, resolveLayout } from './fleet-layout.ts'
import type { AgentTask } from './leader-agent.ts'
import { superviseAgent } from './supervise-agent.ts'

interface Services {
  readonly archive?: ArchiveOptions | undefined
  readonly http?: HttpOptions | undefined
}

/** `archive` and `http` replace the options of those names. */
export interface FleetNode extends Services {
  readonly layout: FleetLayout
  readonly isHome: boolean
  readonly secret: NonNullable<NodeOptions['secret']>
  /** Runs the agent of the cluster whenever the node leads it, until `signal` aborts. */
  runAgent(node: MonitoredNode, signal: AbortSignal): Promise<void>
}

/** @throws OptionError; QuorumliteError ABORTED */
export async function prepareFleetNode(
  fleet: FleetOptions,
  options: NodeOptions & Services,
): Promise<FleetNode> {
  const layout = await resolveLayout(fleet, options)
  const { own, seeds } = layout
  const { archive, http } = options
  const isHome = own.name === seeds[0]!.name
  if (!isHome && options.secret === undefined)
    throw new OptionError('secret', 'is needed, because all clusters of a fleet have the same one')
  const secret = options.secret ?? { file: join(options.dataDir, SECRET_FILE) }
  return {
    layout,
    isHome,
    secret,
    archive: archive && {
      ...archive,
      url: archiveUrlOf(archive.url, own.name),
      ...(!isHome && { member: { url: archive.url, cluster: own.name } }),
    },
    http: http && !isHome ? { ...http, homeAddresses: seeds[0]!.addresses } : http,
    runAgent: (node, signal) =>
      superviseAgent({
        node,
        createTask(): AgentTask {
          // A cluster that has bootstrapped has no option `peers`. `members` is from the node's start.
          const { members, nodeId, addresses: present } = node.info
          const addresses = members.flatMap((it) => (it.nodeId === nodeId ? present : it.addresses))
          return {
            own: own.addresses.length > 0 ? own : { ...own, addresses: addresses.map(withoutPeer) },
            seeds,
            secret,
          }
        },
        signal,
      }),
  }
}
