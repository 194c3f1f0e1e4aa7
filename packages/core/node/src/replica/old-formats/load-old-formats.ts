// Loads the code for data of old releases when a node meets such data. Conversion never changes the
// log or the hard state, so Raft alone decides which entries are committed. A node applies old entries
// by their old rules, until the first leader raises the cluster version with an entry of its own.

import type { NodeStorage } from '@quorumlite/storage'
import { CLUSTER_VERSION_MIN, decodeReplicatedState, formatsOf } from '@quorumlite/wire'
import { StateMachine } from '../state-machine/state-machine.ts'
import { registerRules, type VersionRules } from '../state-machine/version-rules.ts'

/** The index is the cluster version. */
const LOADERS: readonly (() => Promise<VersionRules>)[] = [
  async () => (await import('./release-0-1.ts')).RULES,
  async () => (await import('./release-0-2.ts')).RULES,
  async () => (await import('./release-0-2.ts')).RULES,
  async () => (await import('./release-0-3.ts')).RULES,
  async () => (await import('./release-0-4.ts')).RULES,
]

/** Loads the rules for a state of this cluster version, and for the log that may follow it. */
export async function loadOldRules(clusterVersion: number): Promise<void> {
  for (let version = clusterVersion; version < CLUSTER_VERSION_MIN; version++)
    registerRules(version, await LOADERS[version]!())
}

/**
 * Makes the checkpoint of an opened storage usable, whichever release wrote it. Call this before the
 * first write, so that a refused directory stays as it is.
 *
 * @throws QuorumliteError FORMAT_VERSION if a newer release wrote it; STORAGE_DAMAGED, DISK_FULL
 */
export async function loadOldFormats({ identity, replica }: NodeStorage): Promise<void> {
  const { checkpoint } = replica
  if (!checkpoint) return void formatsOf(identity?.foundingVersion ?? CLUSTER_VERSION_MIN)
  await loadOldRules(decodeReplicatedState(checkpoint.state).clusterVersion)
  if (!checkpoint.convertedIndex) return
  const state = StateMachine.decode(checkpoint.state)
  if (state.clusterVersion === 0) (await import('./release-0-1.ts')).completeState(state)
  await (await import('./release-0-2.ts')).completeCheckpoint(replica, state)
}
