import { Applier } from '../apply/applier.ts'
import { ApplyQueue } from '../apply/apply-queue.ts'
import { MemoryAdmission } from '../apply/memory-admission.ts'
import { PageApplier } from '../apply/page-applier.ts'
import { DatabaseRebuild } from '../integrity/database-rebuild.ts'
import { Repair } from '../integrity/repair.ts'
import { Scrubber } from '../integrity/scrubber.ts'
import { SnapshotExchange } from '../snapshot/snapshot-exchange.ts'
import { SnapshotReceiver } from '../snapshot/snapshot-receiver.ts'
import type { ClusterComponents } from './cluster-components.ts'
import type { ReplicaCore } from './replica-core.ts'
import type { RequestComponents } from './request-components.ts'

/** What changes the pages of this node: committed entries, snapshots and repairs. */
export interface PageComponents {
  readonly applier: Applier
  readonly repair: Repair
  readonly scrubber: Scrubber
  readonly snapshots: SnapshotExchange
  readonly onMembersChanged: () => void
}

export function createPageComponents(
  core: ReplicaCore & RequestComponents & ClusterComponents,
): PageComponents {
  const { options, sql, state, storage, limits, proposals, epochs, teardown } = core
  const onMembersChanged = (): void => options.onMembersChanged(core.spare.view)

  // Committed entries, and their pages.
  const queue = new ApplyQueue(sql, storage, limits)
  const pages = new PageApplier({ state, sql, queue, proposals, epochs })
  const memory = new MemoryAdmission(state, epochs, sql, storage, limits)
  const onApplied = (membersChanged: boolean): void => {
    options.onApplied(state)
    if (membersChanged) onMembersChanged()
  }
  const applier = new Applier({ ...core, queue, pages, memory, onApplied })

  // Pages from and for other nodes.
  const receiver = new SnapshotReceiver(core)
  const paging = { ...core, queue, receiver, peerPages: receiver }
  const rebuild = new DatabaseRebuild(paging)
  const repair = new Repair({ ...paging, rebuild })
  const scrubber = new Scrubber({ ...paging, repair })
  const onStateRestored = (): void => onApplied(true)
  const snapshots = new SnapshotExchange({ ...paging, applier, repair, onStateRestored })

  teardown.add(() => scrubber.stop())
  teardown.add(() => repair.stop())
  teardown.add(() => core.checkpointer.idle())
  return { applier, repair, scrubber, snapshots, onMembersChanged }
}
