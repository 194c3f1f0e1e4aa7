import type { RawNode } from '@quorumlite/raft'
import type { ReplicaStorage } from '@quorumlite/storage'
import type { Clock } from '@quorumlite/runtime'
import type { NodeLimits } from '../../api/resolve-limits.ts'
import type { DiskSpace } from '../../monitoring/disk-space-monitor.ts'

/**
 * After a peer has installed a snapshot, the following log is kept until it has caught up, or has
 * made no progress for this long.
 */
const CATCH_UP_MS = 60_000
/** The disk space that the log for peers may take if the free space is not known. */
const SPARE_BYTES = 2 ** 30
const MARK_MS = 1_000

type RetentionLimits = Pick<
  NodeLimits,
  'trailingEntries' | 'trailingBytes' | 'keptEntriesMax' | 'commitHistoryMs' | 'commitHistoryBytes'
>

interface Hold {
  readonly nodeId: number
  /** The peer needs only the entries after this index. */
  index: number
  /** When the hold expires unless the peer makes progress; Infinity while the snapshot is sent. */
  endMs: number
}

/** Keeps the log for a stream of commits. It expires by itself, so it also covers a reconnection. */
export interface StreamHold {
  /** Reports that the stream has sent all commits up to this index. */
  advance(index: number): void
}

/**
 * Decides how much of the log is kept after a checkpoint: for followers that lag, for peers that
 * receive a snapshot, and for streams of commits.
 */
export class LogRetention {
  readonly #storage: ReplicaStorage
  readonly #raft: RawNode
  readonly #clock: Clock
  readonly #limits: RetentionLimits
  readonly #diskSpace: DiskSpace
  readonly #holds = new Set<Hold>()
  /**
   * Samples of the applied index, with the time by this node's clock. The first sample is at least
   * `commitHistoryMs` old, or dates from the start of the node.
   */
  readonly #marks: { readonly atMs: number; readonly index: number }[] = []
  /** The position of each stream that has a hold, and when it reached that position. */
  readonly #streams = new Set<{ index: number; atMs: number }>()
  /** The parts of drafts that are in the log. */
  #draftParts: { readonly index: number; readonly bytes: number }[] = []
  /** When the entries expire that the last checkpoint has kept only for streams of commits. */
  #dueAtMs = Infinity
  #keepsHistory = true

  constructor(
    storage: ReplicaStorage,
    raft: RawNode,
    clock: Clock,
    limits: RetentionLimits,
    diskSpace: DiskSpace,
  ) {
    this.#diskSpace = diskSpace
    this.#storage = storage
    this.#raft = raft
    this.#clock = clock
    this.#limits = limits
  }

  /**
   * Whether a checkpoint would now delete entries that the last one kept for streams of commits.
   */
  get isDue(): boolean {
    return this.#clock.nowMs() >= this.#dueAtMs
  }

  /**
   * Keeps no more entries for streams of commits. Called before the node stops: the next process
   * cannot stream them, but would read and verify them all when it starts.
   */
  endHistory(): void {
    this.#keepsHistory = false
  }

  tick(appliedIndex: number): void {
    const atMs = this.#clock.nowMs()
    const marks = this.#marks
    if (atMs - (marks.at(-1)?.atMs ?? -Infinity) >= MARK_MS)
      marks.push({ atMs, index: appliedIndex })
    while (marks.length > 1 && atMs - marks[1]!.atMs >= this.#limits.commitHistoryMs) marks.shift()
    for (const stream of this.#streams)
      if (atMs - stream.atMs >= this.#limits.commitHistoryMs) this.#streams.delete(stream)
  }

  onDraftPart(index: number, bytes: number): void {
    this.#draftParts.push({ index, bytes })
  }

  /**
   * Keeps the entries that a stream has yet to send, until it has made no progress for
   * `commitHistoryMs`. Parts of drafts do not count toward `commitHistoryBytes` for it, because a
   * draft can be as large as its database, and can be written faster than it is backed up.
   */
  holdForStream(): StreamHold {
    const stream = { index: -1, atMs: 0 }
    return {
      advance: (index) => {
        if (index <= stream.index) return
        stream.index = index
        stream.atMs = this.#clock.nowMs()
        this.#streams.add(stream)
      },
    }
  }

  /**
   * Keeps the entries after `index` while `send` sends a snapshot of that index to the peer, and
   * until the peer has caught up.
   */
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

  /**
   * Deletes entries that neither a restart nor a peer needs, after a checkpoint at this log index.
   */
  async truncate(checkpointIndex: number): Promise<void> {
    const storage = this.#storage
    const { trailingEntries, trailingBytes, keptEntriesMax } = this.#limits
    const end = Math.min(checkpointIndex, storage.lastIndex())
    const trailing = Math.max(end - trailingEntries, storage.indexBeforeBytes(trailingBytes, end))
    const history = this.#historyFrom(end)
    const expiresMs = this.#clock.nowMs() + this.#limits.commitHistoryMs + 2 * MARK_MS
    this.#dueAtMs = history < trailing ? expiresMs : Infinity
    const needed = Math.min(this.neededFrom(trailing), history)
    const wanted = needed < trailing ? Math.max(needed, this.#affordableFrom(end)) : trailing
    const cut = Math.max(Math.min(wanted, trailing), end - keptEntriesMax)
    this.#draftParts = this.#draftParts.filter(({ index }) => index > cut)
    if (cut >= storage.firstIndex()) await storage.compact(cut)
  }

  /**
   * Returns the index after which peers need the log; Infinity if none does. The log after the
   * index `trailing` is kept in any case, so a peer that has reached it needs no hold any more.
   */
  neededFrom(trailing: number): number {
    let neededFrom = Infinity
    for (const hold of this.#holds) {
      const { nodeId, index, endMs } = hold
      const match = this.#matchOf(nodeId)
      if (match > index && endMs !== Infinity) {
        hold.index = match
        hold.endMs = this.#clock.nowMs() + CATCH_UP_MS
      }
      const isOver = endMs !== Infinity && (match >= trailing || this.#clock.nowMs() >= hold.endMs)
      if (isOver) this.#holds.delete(hold)
      else neededFrom = Math.min(neededFrom, Math.max(index, match))
    }
    return neededFrom
  }

  /**
   * Returns a peer that receives a snapshot, or catches up after one, and still needs the entry
   * with this index.
   */
  peerThatNeeds(index: number): number | undefined {
    const nowMs = this.#clock.nowMs()
    const needs = (hold: Hold): boolean =>
      nowMs < hold.endMs && Math.max(hold.index, this.#matchOf(hold.nodeId)) < index
    return [...this.#holds].find(needs)?.nodeId
  }

  #historyFrom(end: number): number {
    const { commitHistoryMs, commitHistoryBytes } = this.#limits
    const [oldest] = this.#marks
    if (!oldest || commitHistoryMs === 0 || !this.#keepsHistory) return Infinity
    const within = (bytes: number): number => this.#storage.indexBeforeBytes(bytes, end)
    let from = Math.max(oldest.index, within(commitHistoryBytes))
    for (const { index } of this.#streams) {
      const unsent = this.#draftParts.filter((part) => part.index > index && part.index <= end)
      const bytesMax = unsent.reduce((sum, { bytes }) => sum + bytes, commitHistoryBytes)
      if (index >= within(bytesMax)) from = Math.min(from, index)
    }
    return from
  }

  /**
   * Returns the index after which the disk has room to keep the log for peers. That log may be as
   * large as the space that is still free above the reserve, so it takes half of what there was.
   */
  #affordableFrom(end: number): number {
    const { freeBytes, reserveBytes } = this.#diskSpace
    const spareBytes = freeBytes === undefined ? SPARE_BYTES : freeBytes - reserveBytes
    return this.#storage.indexBeforeBytes(Math.max(0, spareBytes), end)
  }

  #matchOf(nodeId: number): number {
    return this.#raft.status().peers.find(({ id }) => id === nodeId)?.match ?? 0
  }
}
