// Finds out from the option `fleet` which clusters there are, and which one this process belongs to.

import { hostname, networkInterfaces } from 'node:os'
import type { Seed } from '@quorumlite/fleet'
import type { NodeOptions } from '@quorumlite/node'
import { sleep, systemClock } from '@quorumlite/runtime'
import {
  ADDRESS_RULE,
  resolveAddress,
  toHostPort,
  toMultiaddr,
  withoutPeer,
} from '@quorumlite/transport'
import { checkOption, HOME_CLUSTER, OptionError, rule, throwIfAborted } from '@quorumlite/wire'

/** Give either `peers`, or `home` and `cluster`. An empty object makes this cluster the home. */
export interface FleetOptions {
  /**
   * The addresses of all processes of the fleet, in the same order everywhere. Each three form a
   * cluster, named `c1`, `c2` and so on, and the first is the home. Only ever append to the list.
   * It replaces the option `peers` of the node.
   */
  readonly peers?: readonly string[]
  /** For clusters of other sizes: addresses of the home. This cluster has its own option `peers`. */
  readonly home?: readonly string[]
  /** With `home`: the name of this cluster, in letters, digits and dashes. The home is `c1`. */
  readonly cluster?: string
}

export interface FleetLayout {
  readonly own: Seed
  /** The complete clusters that the options name, the home first. */
  readonly seeds: readonly Seed[]
  /** The options that the node of this process gets instead of the given ones. */
  readonly node: Pick<NodeOptions, 'peers' | 'size'>
}

const CLUSTER_SIZE = 3
const RETRY_MS = 1_000
const FLEET_RULE = rule.object<FleetOptions>({
  peers: rule.array(ADDRESS_RULE),
  home: rule.array(ADDRESS_RULE),
  cluster: rule.where(
    `up to 32 letters, digits and dashes, and not ${HOME_CLUSTER}`,
    (it) => typeof it === 'string' && /^[a-z\d][a-z\d-]{0,31}$/i.test(it) && it !== HOME_CLUSTER,
  ),
})

/** @throws OptionError */
export async function resolveLayout(fleet: FleetOptions, node: NodeOptions): Promise<FleetLayout> {
  checkOption('fleet', fleet, FLEET_RULE)
  const { peers, home, cluster } = fleet
  if (!peers) {
    if (!home?.length !== !cluster) throw new OptionError('fleet', 'needs both home and cluster')
    const own = { name: cluster ?? HOME_CLUSTER, addresses: node.peers ?? [] }
    return { own, seeds: [home?.length ? { name: HOME_CLUSTER, addresses: home } : own], node: {} }
  }
  if (home || cluster || node.peers || node.bootstrap || node.size)
    throw new OptionError(
      'fleet.peers',
      'replaces peers, size, bootstrap, fleet.home and fleet.cluster',
    )
  if (peers.length < CLUSTER_SIZE)
    throw new OptionError('fleet.peers', 'needs at least three addresses')
  if (new Set(peers.map(toMultiaddr)).size < peers.length)
    throw new OptionError('fleet.peers', 'has an address twice')
  const groups = Array.from({ length: Math.ceil(peers.length / CLUSTER_SIZE) }, (_, i) => ({
    name: `c${i + 1}`,
    addresses: peers.slice(i * CLUSTER_SIZE, (i + 1) * CLUSTER_SIZE),
  }))
  const own = groups[Math.floor((await findOwnEntry(peers, node)) / CLUSTER_SIZE)]!
  const seeds = groups.filter(({ addresses }) => addresses.length === CLUSTER_SIZE)
  return { own, seeds, node: { peers: own.addresses, size: CLUSTER_SIZE } }
}

/** Returns the position of this process in `peers`. It waits while a name does not resolve. */
async function findOwnEntry(peers: readonly string[], node: NodeOptions): Promise<number> {
  const plain = (address: string): string => withoutPeer(toMultiaddr(address))
  const given = [...(node.advertise ?? []), ...(node.listen ?? [])].map(plain)
  const exact = peers.findIndex((peer) => given.includes(plain(peer)))
  if (exact >= 0) return exact
  const ports = node.listen?.map((address) => toHostPort(plain(address))?.port)
  const candidates = peers.flatMap((peer, index) => {
    const { host = '', port } = toHostPort(plain(peer)) ?? {}
    return !ports || ports.includes(port) ? [{ index, host }] : []
  })
  // The name of a pod resolves only some time after its start.
  const named = candidates.filter(({ host }) => host.split('.')[0] === hostname().split('.')[0])
  if (named.length === 1) return named[0]!.index
  for (;;) {
    const own = new Set(
      Object.values(networkInterfaces()).flatMap((all) => all!.map((it) => it.address)),
    )
    const found = await Promise.all(
      candidates.map(({ index }) => resolveAddress(plain(peers[index]!)).catch(() => undefined)),
    )
    const local = candidates.filter((_, i) =>
      found[i]?.some((it) => own.has(toHostPort(it)?.host ?? '')),
    )
    if (local.length === 1) return local[0]!.index
    if (local.length > 1 || !found.includes(undefined)) {
      const problem = `has ${local.length === 0 ? 'no address' : 'several addresses'} of this machine`
      throw new OptionError(
        'fleet.peers',
        `${problem}: name the entry of this process in listen or advertise`,
      )
    }
    node.onWaiting?.('no name in fleet.peers resolves to this machine yet')
    await sleep(systemClock, RETRY_MS, node.signal)
    throwIfAborted(node.signal)
  }
}
