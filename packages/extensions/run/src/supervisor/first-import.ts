// The first start imports an existing directory, once, whichever machine has it. Each machine
// reports the digest of its files. When all have, the first one with files imports them. Any step
// can be repeated after a crash, and none changes a file.

import type { ClusterStatus } from '@quorumlite/cluster'
import { sleep, systemClock } from '@quorumlite/runtime'
import { describeBytes, QuorumliteError } from '@quorumlite/wire'
import { readRootAttributes } from '../directory/root-attributes.ts'
import { readTree } from '../directory/scan.ts'
import { createTree, type Tree } from '../directory/tree.ts'
import { importDirectory } from '../store/import-directory.ts'
import type { MachineReport, StoreState } from '../store/store.ts'
import { type Context, createProgressLog } from './context.ts'
import { assertNoLinkedDatabase } from './setup-check.ts'

const ROUND_MS = 100
/** A reachable node that has not reported after this long is assumed to run `quorumlite start`. */
const PLAIN_NODE_MS = 30_000
/** A report may be from a machine's last start, until it runs again and has replaced it. */
const CONFLICT_MS = 3_000

type Decision =
  | { readonly kind: 'wait'; readonly subject: string }
  | { readonly kind: 'conflict'; readonly error: QuorumliteError }
  | { readonly kind: 'import'; readonly nodeId: number; readonly name: string }

/**
 * Resolves when the cluster has a snapshot.
 *
 * @param machineCount how many nodes the options name, which may not all have joined yet
 * @throws QuorumliteError DIRECTORY_REFUSED if two machines have different files
 */
export async function ensureImported(context: Context, machineCount: number): Promise<void> {
  const { store, cluster, monitor, directory, excludes, log, signal } = context
  const { seed, published } = await store.read()
  if (published > 0) return
  const tree = await readTree(directory, { seed, excludes }, signal)
  assertNoLinkedDatabase(tree)
  monitor.digest = tree.digest()
  await store.report(context.nodeId, monitor.report())
  const progress = createProgressLog(log)
  const answeringSinceMs = new Map<number, number>()
  const isPlainNode = (nodeId: number): boolean =>
    systemClock.nowMs() - (answeringSinceMs.get(nodeId) ?? Infinity) > PLAIN_NODE_MS
  let conflict: { error: QuorumliteError; sinceMs: number } | undefined

  try {
    for (let state = await store.read(); state.published === 0; state = await store.read()) {
      const { nodes } = await cluster.status()
      for (const { member, status } of nodes) {
        if (!status) answeringSinceMs.delete(member.nodeId)
        else if (!answeringSinceMs.has(member.nodeId))
          answeringSinceMs.set(member.nodeId, systemClock.nowMs())
      }
      const decision: Decision =
        nodes.length < machineCount
          ? { kind: 'wait', subject: `all ${machineCount} machines to join` }
          : decide(state, nodes, await store.reports(), isPlainNode)

      if (decision.kind === 'conflict')
        conflict ??= { error: decision.error, sinceMs: systemClock.nowMs() }
      // A conflict also stands if another machine has ended because of it.
      else if (nodes.every(({ status }) => status)) conflict = undefined
      if (conflict && systemClock.nowMs() - conflict.sinceMs > CONFLICT_MS) throw conflict.error
      if (decision.kind === 'wait') progress(`initial import: waiting for ${decision.subject}`)
      if (decision.kind === 'import') {
        if (decision.nodeId === context.nodeId) await importOwn(context, state, tree)
        else progress(`initial import: waiting for ${decision.name} to import its directory`)
      }
      await sleep(systemClock, ROUND_MS, signal)
      signal.throwIfAborted()
    }
  } catch (error) {
    // Machines that saw the conflict first have exited, which may have cost the cluster its quorum.
    throw conflict?.error ?? error
  }
}

function decide(
  state: StoreState,
  nodes: ClusterStatus['nodes'],
  reports: ReadonlyMap<number, MachineReport>,
  isPlainNode: (nodeId: number) => boolean,
): Decision {
  const machines = nodes
    .filter(({ member }) => reports.has(member.nodeId) || !isPlainNode(member.nodeId))
    .map(({ member: { nodeId, name }, status }) => ({
      nodeId,
      name: `node ${nodeId} (${name})`,
      digest: status && reports.get(nodeId)?.digest,
    }))
    .toSorted((a, b) => a.nodeId - b.nodeId)
  const silent = machines.find(({ digest }) => digest === undefined)
  const first = machines.find(({ digest }) => digest) ?? machines[0]
  if (silent || !first)
    return {
      kind: 'wait',
      subject: `${silent?.name ?? 'a machine'} to report whether it has files`,
    }
  const other = machines.find(({ digest }) => digest && digest !== first.digest)
  if (other) {
    return conflictOf(
      `${first.name} and ${other.name} have different files in their directories`,
      'Nothing was imported or changed. Keep the files that you want to import, move the others elsewhere, and restart quorumlite on all machines.',
    )
  }
  if (!first.digest && state.imported) {
    return conflictOf(
      'the initial import was interrupted, and the directory is now empty on every machine',
      'Check that the volume is mounted and that --dir is correct. To start with no files, use an empty --data directory on every machine.',
    )
  }
  return { kind: 'import', ...first }
}

function conflictOf(message: string, hint: string): Decision {
  return { kind: 'conflict', error: new QuorumliteError('DIRECTORY_REFUSED', message, { hint }) }
}

async function importOwn(context: Context, seen: StoreState, scanned: Tree): Promise<void> {
  const { store, nodeId, directory, log, signal } = context
  scanned.assertVolumes()
  const imported = scanned.digest()
  const claimed = await store.claim(seen, { nodeId, imported, appVersion: context.appVersion })
  if (claimed?.published !== 0) return
  const total = describeBytes(scanned.size().bytes)
  log('info', imported ? `importing ${directory}: ${total}` : 'no machine has files to import')
  const progress = createProgressLog(log)
  let bytes = 0
  const tree = await createTree(directory, scanned.rules)
  await importDirectory(store, claimed, tree, readRootAttributes(directory), {
    signal,
    onCompared: (_path, _compared, changed) =>
      progress(`importing ${directory}: ${describeBytes((bytes += changed))} of ${total}`),
  })
  if (imported) log('info', `${directory} was imported`)
}
