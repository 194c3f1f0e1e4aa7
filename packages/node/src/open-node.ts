import { availableParallelism, hostname } from 'node:os'
import type { Clock, Random } from '@quorumlite/runtime'
import type { Engine, WebAssemblyMemory } from '@quorumlite/sqlite'
import type { Node } from './api/node.ts'
import {
  READER_THREADS_MAX,
  resolveNodeOptions,
  type NodeOptions,
  type ResolvedNodeOptions,
} from './api/options.ts'
import type { InlineNode, InlinePlatform } from './host/inline-node.ts'
import { openWorkerNode } from './host/worker-node.ts'
import type { NodeServerEvents } from './startup/node-server.ts'
import type { DirectoryVerification, VerifyOptions } from './startup/verify-directory.ts'

/**
 * Opens the node that lives in `dataDir`. An empty directory begins a cluster (`bootstrap`) or joins one (`join`). Resolves when the
 * node answers requests: its pages are loaded, its log is replayed, and the cluster has accepted it.
 *
 * @throws QuorumliteError INVALID_ARGUMENT, NOT_A_MEMBER (an empty directory, and neither bootstrap nor join),
 *   STORAGE_LOCKED, STORAGE_DAMAGED, STORAGE_ID_MISMATCH, WRONG_PEER, AUTHENTICATION_FAILED, UNAVAILABLE
 * @example
 * await using node = await openNode({ dataDir: './data', bootstrap: true })
 * console.log(node.info.addresses)
 */
export function openNode(options: NodeOptions): Promise<Node> {
  const { onProgress, onEvent } = options
  const listeners = { ...(onProgress && { onProgress }), ...(onEvent && { onEvent }) }
  const cores = availableParallelism()
  const readerThreads = Math.min(Math.max(cores - 1, 1), READER_THREADS_MAX)
  const resolved = resolveNodeOptions({ readerThreads, ...options }, hostname())
  return options.threads === 'inline'
    ? openInlineNode(resolved, undefined, listeners)
    : openWorkerNode(resolved, listeners)
}

// The modules of replica, storage and SQL are only needed in the workers. The functions below load them into the calling thread.

/** Loads the modules for `openInlineNode`. For simulations, because modules cannot be loaded without advancing virtual time. */
export async function loadInlineNode(): Promise<void> {
  await import('./host/inline-node.ts')
}

/** Opens a node whose replica and SQL worker run in the calling thread. */
export async function openInlineNode(
  options: ResolvedNodeOptions,
  platform?: InlinePlatform,
  listeners?: Omit<NodeServerEvents, 'onFailure'>,
): Promise<InlineNode> {
  const loaded = await import('./host/inline-node.ts')
  return loaded.openInlineNode(options, platform, listeners)
}

/** Creates the SQLite engine of a node. */
export async function createNodeEngine(
  clock: Clock,
  random: Random,
  memory?: WebAssemblyMemory,
): Promise<Engine> {
  const loaded = await import('@quorumlite/sql/service')
  return loaded.createNodeEngine(clock, random, memory)
}

/** Checks the data directory of a node that is not running. */
export async function verifyDirectory(
  dataDir: string,
  options?: VerifyOptions,
): Promise<DirectoryVerification> {
  const loaded = await import('./startup/verify-directory.ts')
  return loaded.verifyDirectory(dataDir, options)
}
