import { statfs } from 'node:fs/promises'
import { join as joinPath } from 'node:path'
import {
  systemClock,
  systemRandom,
  type Clock,
  type Random,
  type ScopedClock,
} from '@quorumlite/runtime'
import type { OpenReader, ScratchDisk } from '@quorumlite/sql'
import type { NodeStorage } from '@quorumlite/storage'
import {
  loadOrCreateIdentity,
  openLibp2pTransport,
  STRANGER_LIMITS,
  resolveAddress,
  type Transport,
  type SecretRing,
  withoutPeer,
} from '@quorumlite/transport'
import type { ResolvedNodeOptions } from '../api/options.ts'
import type { ResolveAddress } from '../formation/discovery.ts'
import type { NodeKeyFiles } from '../keys/key-rotation.ts'
import type { ProcessMemory } from '../monitoring/memory-monitor.ts'
import type { MetricRegistry } from '../monitoring/metrics.ts'
import { threadPoolCompression, type Compression } from '../replica/snapshot/compression.ts'
import type { TokenUseFile, TokenUses } from '../server/access/token-uses.ts'
import {
  assertNoDataSetAside,
  KEY_FILE,
  listSetAside,
  loadClusterSecret,
  openNodeStorage,
  nodeKeyFiles,
  tokenUseFile,
  type RedeemJoinToken,
} from './data-directory.ts'

/** Clock, disk and network of a node. Simulations provide their own. */
export interface Platform {
  readonly clock: Clock
  readonly random: Random
  readonly compression: Compression
  /** Creates the data directory if necessary, and opens and locks the storage in it. Called first. */
  readonly openStorage: (options: ResolvedNodeOptions) => Promise<NodeStorage>
  /** Rejects if this node may only join a cluster. Called when all listed nodes are empty. */
  readonly assertMayFound?: (options: ResolvedNodeOptions) => Promise<void>
  /** The paths of the directories in which `recover --rejoin` has kept former data of this node. */
  readonly listSetAside?: (options: ResolvedNodeOptions) => Promise<string[]>
  /** Absent if this thread shares no memory with the SQL worker. */
  readonly openReader?: OpenReader
  readonly openTransport: (options: ResolvedNodeOptions) => Promise<Transport>
  /** Absent if the transport has no key. */
  readonly keyFiles?: (options: ResolvedNodeOptions) => NodeKeyFiles
  /** Absent: the last uses of tokens end with the process. */
  readonly tokenUseFile?: (options: ResolvedNodeOptions) => TokenUseFile
  readonly resolveAddress: ResolveAddress
  /** Loads the cluster secrets. If there are none, stores those of `redeem`. */
  readonly loadKey: (options: ResolvedNodeOptions, redeem?: RedeemJoinToken) => Promise<SecretRing>
  /** Free bytes on the disk of the data directory. Absent: disk space is not monitored. */
  readonly readFreeBytes?: (options: ResolvedNodeOptions) => Promise<number | undefined>
  /** For uploads, and for write threads in this thread. Default: the data directory. */
  readonly scratchDisk?: ScratchDisk
  readonly readProcessMemory?: () => ProcessMemory
}

/** What a node has opened on its platform. */
export interface PlatformResources {
  readonly options: ResolvedNodeOptions
  readonly platform: Platform
  /** The platform's clock. Its timers end with the node. */
  readonly clock: ScopedClock
  readonly storage: NodeStorage
  readonly transport: Transport
  readonly metrics: MetricRegistry
  readonly tokenUses: TokenUses
  /** The cluster secret. */
  readonly key: SecretRing
}

export const systemPlatform: Platform = {
  clock: systemClock,
  random: systemRandom,
  compression: threadPoolCompression,
  openStorage: openNodeStorage,
  assertMayFound: assertNoDataSetAside,
  listSetAside,
  openTransport: async ({ dataDir, listen, advertise }) =>
    openLibp2pTransport({
      identity: await loadOrCreateIdentity(joinPath(dataDir, KEY_FILE)),
      listen: (
        await Promise.all(listen.map((address) => resolveAddress(address, Infinity)))
      ).flat(),
      announce: advertise.map(withoutPeer),
      strangerLimits: STRANGER_LIMITS,
    }),
  resolveAddress,
  keyFiles: nodeKeyFiles,
  tokenUseFile,
  loadKey: loadClusterSecret,
  readFreeBytes: async ({ dataDir }) => {
    const { bavail, bsize } = await statfs(dataDir)
    return Math.min(bavail * bsize, Number.MAX_SAFE_INTEGER)
  },
  readProcessMemory: () => {
    const { rss, heapUsed } = process.memoryUsage()
    return { residentBytes: rss, heapBytes: heapUsed }
  },
}
