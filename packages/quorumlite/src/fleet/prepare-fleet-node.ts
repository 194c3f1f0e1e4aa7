// The host's side of the `fleet` option: the cluster of this process, and its agent.

import { fleetStateOf } from '@quorumlite/client/internal'
import { misnamedCluster, type Seed } from '@quorumlite/fleet'
import type { NodeWithMonitoring, NodeOptions } from '@quorumlite/node'
import { AbortScope } from '@quorumlite/runtime'
import { withoutPeer } from '@quorumlite/transport'
import { archiveUrlOf, OptionError } from '@quorumlite/wire'
import type { NodeArchiveOptions } from '../options/archive-options.ts'
import type { OpenOptions } from '../open-types.ts'
import type { HttpOptions } from '../options/http-options.ts'
import { withLocalClient } from '../services/in-process-transport.ts'
import { keepRunning, runService } from '../services/run-service.ts'
import { secretOf } from '../options/secret-option.ts'
import type { NodeService } from '../services/service.ts'
import { whileLeading } from '../services/while-leading.ts'
import { AGENT_SERVICE } from './agent-service.ts'
import { type FleetLayout, resolveLayout } from './fleet-layout.ts'

export interface FleetNode {
  readonly layout: FleetLayout
  readonly isHome: boolean
  readonly agent: NodeService
  /** The `archive` option for this cluster, which has a prefix of its own. */
  readonly archive: NodeArchiveOptions | undefined
  /** The `http` option for this cluster. */
  readonly http: HttpOptions | undefined
}

/** @throws OptionError; QuorumliteError ABORTED */
export async function prepareFleetNode(options: OpenOptions): Promise<FleetNode> {
  const layout = await resolveLayout(options.fleet!, options)
  const { own, seeds } = layout
  const { archive, http } = options
  const isHome = own.name === seeds[0]!.name
  if (!isHome && options.secret === undefined)
    throw new OptionError(
      'secret',
      'is required, because all clusters in a fleet share the same secret',
    )
  return {
    layout,
    isHome,
    agent: createAgent(layout, secretOf(options)),
    archive: archive && {
      ...archive,
      url: archiveUrlOf(archive.url, own.name),
      ...(!isHome && { member: { url: archive.url, cluster: own.name } }),
    },
    http: http && !isHome ? { ...http, homeAddresses: seeds[0]!.addresses } : http,
  }
}

/** Creates the service that runs the agent of the cluster whenever the node leads it. */
function createAgent({ own, seeds }: FleetLayout, secret: NodeOptions['secret']): NodeService {
  const stopping = new AbortController()
  const { signal } = stopping
  let running: Promise<void> | undefined
  return {
    attach(node) {
      const report = (message: string): void => node.emit({ kind: 'fleetProblem', message })
      // The agent is stateless and can be interrupted at any step, so it needs no grace period.
      const options = { node: Promise.resolve(node), report, exitMs: 0 }
      const isInline = !node.acceptConnections
      const runDuring = (term: AbortSignal): Promise<void> => {
        const task = { own: withAddresses(own, node), seeds, secret }
        return runService(AGENT_SERVICE, task, { ...options, isInline, signal: term }).catch(
          (error: unknown) => (term.aborted ? undefined : Promise.reject(error)),
        )
      }
      running = keepRunning(
        () => whileLeading(node, () => node.health().leader, signal, runDuring),
        signal,
        (cause) => report(`the fleet agent failed and is restarting: ${cause.message}`),
      )
    },
    async check(node, cancel) {
      using scope = new AbortScope(signal, cancel)
      // A client that cannot connect is no reason to end the process. The agent checks again.
      const state = await withLocalClient(
        node,
        { secret, signal: scope.signal },
        fleetStateOf,
      ).catch(() => undefined)
      const misnamed = misnamedCluster(own.name, state)
      if (misnamed) throw misnamed
    },
    async close() {
      stopping.abort()
      await running
    },
  }
}

/** A cluster that has bootstrapped has no option `peers`, so its addresses are those of its members. */
function withAddresses(own: Seed, { info }: NodeWithMonitoring): Seed {
  if (own.addresses.length > 0) return own
  // `members` is from the node's start.
  const { members, nodeId, addresses: present } = info
  const addresses = members.flatMap((it) => (it.nodeId === nodeId ? present : it.addresses))
  return { ...own, addresses: addresses.map(withoutPeer) }
}
