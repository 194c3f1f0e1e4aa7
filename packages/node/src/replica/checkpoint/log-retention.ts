import type { RawNode } from '@quorumlite/raft'
import type { GroupStorage } from '@quorumlite/storage'
import type { Clock } from '@quorumlite/runtime'
import type { NodeLimits } from '../../api/limits.ts'

/** After a peer has installed a snapshot, it needs the following log until it has caught up. */
const CATCH_UP_MS = 60_000

interface Hold {
  readonly nodeId: number
  readonly index: number
  /** Infinity while the snapshot is being sent. */
  endMs: number
}

/** Decides how much of the log is kept after a checkpoint: for followers that lag, and for peers that receive a snapshot. */
export class LogRetention {
  readonly #storage: GroupStorage
  readonly #raft: RawNode
  readonly #clock: Clock
  readonly #limits: Pick<NodeLimits, 'trailingEntries' | 'trailingBytes' | 'keptEntriesMax'>
  readonly #holds = new Set<Hold>()

  constructor(
    storage: GroupStorage,
    raft: RawNode,
    clock: Clock,
    limits: Pick<NodeLimits, 'trailingEntries' | 'trailingBytes' | 'keptEntriesMax'>,
  ) {
    this.#storage = storage
    this.#raft = raft
    this.#clock = clock
    this.#limits = limits
  }

  /** Keeps the entries after `index` while `send` sends a snapshot of that index to the peer, and until the peer has caught up. */
  async during(nodeId: number, index: number, send: () => Promise<void>): Promise<void> {
    const hold: Hold = { nodeId, index, endMs: Infinity }
    this.#holds.add(hold)
    try {
      await send()
      hold.endMs = this.#clock.nowMs() + CATCH_UP_MS
    } catch (cause) {
      this.#holds.delete(hold)
      throw cause
    }
  }

  /** Deletes entries that neither a restart nor a peer needs, after a checkpoint at this log index. */
  async truncate(checkpointIndex: number): Promise<void> {
    const storage = this.#storage
    const { trailingEntries, trailingBytes, keptEntriesMax } = this.#limits
    const end = Math.min(checkpointIndex, storage.lastIndex())
    const trailing = Math.max(end - trailingEntries, storage.indexBeforeBytes(trailingBytes, end))
    const wanted = Math.min(trailing, this.neededFrom(trailing))
    const cut = Math.max(wanted, end - keptEntriesMax)
    if (cut >= storage.firstIndex()) await storage.compact(cut)
  }

  /** The index after which peers need the log; Infinity if none does. `trailing`: the log after this index is kept in any case. */
  neededFrom(trailing: number): number {
    let neededFrom = Infinity
    for (const hold of this.#holds) {
      const { nodeId, index, endMs } = hold
      const match = this.#matchOf(nodeId)
      const isOver = endMs !== Infinity && (match >= trailing || this.#clock.nowMs() >= endMs)
      if (isOver) this.#holds.delete(hold)
      else neededFrom = Math.min(neededFrom, Math.max(index, match))
    }
    return neededFrom
  }

  #matchOf(nodeId: number): number {
    return this.#raft.status().peers.find(({ id }) => id === nodeId)?.match ?? 0
  }
}
