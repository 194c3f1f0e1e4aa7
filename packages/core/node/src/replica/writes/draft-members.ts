import type { RawNode } from '@quorumlite/raft'
import { PAGE_BYTES, limitExceeded, sizeOf } from '@quorumlite/wire'
import type { NodeLimits } from '../../api/resolve-limits.ts'
import type { RaftTiming } from '../../api/options.ts'
import type { DiskSpace } from '../../monitoring/disk-space-monitor.ts'
import { requestPeer, type PeerRequester } from '../raft/peer-request.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import { LARGE_ENTRY_LOG_FACTOR } from '../checkpoint/checkpoint-schedule.ts'

export interface DraftMembersOptions extends PeerRequester {
  readonly raft: RawNode
  readonly state: StateMachine
  readonly diskSpace: DiskSpace
  readonly timing: RaftTiming
  readonly limits: NodeLimits
}

/** A draft stops waiting for a member that has stored nothing for this many election timeouts. */
const STALL_ELECTION_TIMEOUTS = 5

/** Tells the leader the free disk space and the progress of the members that store a draft. */
export class DraftMembers {
  readonly #options: DraftMembersOptions
  /** The match index of each member, and when it last advanced or was at the end of the log. */
  readonly #progress = new Map<number, { readonly match: number; readonly atMs: number }>()

  constructor(options: DraftMembersOptions) {
    this.#options = options
  }

  /**
   * Checks that the disk of each member has room for a draft of this size. Members that do not
   * answer are left out, because they must not prevent writes.
   * @throws QuorumliteError DISK_LOW
   */
  async requireRoom(draftPages: number): Promise<void> {
    // The last parts of the draft take space twice, since they are also in the log.
    const { trailingBytes, checkpointLogBytes } = this.#options.limits
    const logBytes = trailingBytes + checkpointLogBytes * LARGE_ENTRY_LOG_FACTOR
    const logPages = Math.ceil(logBytes / PAGE_BYTES)
    const pages = draftPages + Math.min(draftPages, logPages)
    this.requireOwnRoom(pages)
    const body = { kind: 'status', value: { withoutDatabases: true } } as const
    const asked = this.#followers().map(async ({ id }) => {
      const answer = await requestPeer(this.#options, id, body).catch(() => undefined)
      const disk = answer?.kind === 'status' ? answer.value.storage : undefined
      if (disk) requireRoom(id, pages, disk.diskFreeBytes, disk.diskReserveBytes)
    })
    await Promise.all(asked)
  }

  /** @throws QuorumliteError DISK_LOW unless `pages` fit on this node's disk above its reserve */
  requireOwnRoom(pages: number): void {
    const { raft, diskSpace } = this.#options
    requireRoom(raft.id, pages, diskSpace.freeBytes, diskSpace.reserveBytes)
  }

  /** The lowest match index of the members that make progress; Infinity if none does. */
  slowestMatch(): number {
    const { raft, clock, timing } = this.#options
    const nowMs = clock.nowMs()
    let slowest = Infinity
    for (const { id, match, state } of this.#followers()) {
      if (this.#progress.get(id)?.match !== match || match === raft.lastIndex)
        this.#progress.set(id, { match, atMs: nowMs })
      const isMoving =
        nowMs - this.#progress.get(id)!.atMs < STALL_ELECTION_TIMEOUTS * timing.electionTimeoutMs
      // A member that receives a snapshot is not waited for, since the log is kept for it anyway.
      if (isMoving && state !== 'snapshot') slowest = Math.min(slowest, match)
    }
    return slowest
  }

  #followers(): ReturnType<RawNode['status']>['peers'] {
    const { raft, state, network } = this.#options
    return raft
      .status()
      .peers.filter(({ id }) => network.isConnected(id) && !state.members.get(id)?.spare)
  }
}

function requireRoom(
  nodeId: number,
  pages: number,
  freeBytes: number | undefined,
  reserveBytes: number,
): void {
  const room = Math.floor(((freeBytes ?? Infinity) - reserveBytes) / PAGE_BYTES)
  if (pages <= room) return
  const message =
    pages === 0
      ? `free disk space on node ${nodeId} dropped to the reserved minimum during a large commit`
      : `large commits in progress need another ${sizeOf(pages)} of disk space on each member, but node ${nodeId} has only ${sizeOf(Math.max(0, room))} free above its reserve`
  throw limitExceeded('DISK_LOW', 'diskReserveBytes', message, {
    retryable: false,
    hint: 'Free up disk space on that node, or write less data in one transaction. Nothing was changed.',
  })
}
