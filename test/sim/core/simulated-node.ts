// A `RawNode` with a disk and a state machine in memory. Nothing happens automatically: the test decides when a Ready is taken, written
// and applied.

import {
  type ConfState,
  decodeConfChange,
  type Entry,
  EntryType,
  type HardState,
  LogTrust,
  type Message,
  RawNode,
  type RaftConfig,
  type ReadState,
  type Ready,
  type RollbackState,
  type Snapshot,
} from '@quorumlite/raft'
import { MemoryStorage } from './memory-storage.ts'

export type NodeOptions = Partial<Omit<RaftConfig, 'id' | 'storage' | 'applied'>>

/** The state machine is a digest over all applied entries, so that two nodes can be compared by one number. */
export interface AppliedState {
  readonly index: number
  readonly digest: number
}

export interface NodeEvents {
  /** A write is durable, and is acknowledged next. */
  written?(node: SimulatedNode, ready: Ready): void
  /** An entry was applied; `digest` describes the state after it. */
  applied?(node: SimulatedNode, entry: Entry, digest: number): void
  /** A snapshot has replaced the state. */
  installed?(node: SimulatedNode, state: AppliedState): void
}

/** Everything that a node has on disk. */
export interface DiskImage {
  readonly storage: MemoryStorage
  readonly state: AppliedState
  readonly confState: ConfState
  readonly snapshot: Snapshot | undefined
  readonly rollbackState: RollbackState
}

const NOTHING_APPLIED: AppliedState = Object.freeze({ index: 0, digest: 0 })

export class SimulatedNode {
  readonly id: number
  readonly options: NodeOptions
  storage: MemoryStorage
  readonly events: NodeEvents
  raw: RawNode
  /** Taken, and not written yet. */
  readonly writes: Ready[] = []
  /** Taken, and not applied yet. */
  readonly applies: (readonly Entry[])[] = []
  state: AppliedState = NOTHING_APPLIED
  readStates: ReadState[] = []
  droppedReads: number[] = []
  /** The hard state after a power failure: a change of the commit index alone is written without a sync. */
  syncedHardState: HardState
  /** As it was last stored. */
  rollbackState: RollbackState = { marks: [], isRolledBack: false }
  readonly #firstConfState: ConfState
  #confState: ConfState
  /** The last snapshot that was created or installed. */
  #snapshot: Snapshot | undefined

  constructor(id: number, confState: ConfState, options: NodeOptions, events: NodeEvents = {}) {
    this.id = id
    this.options = options
    this.events = events
    this.storage = new MemoryStorage(confState)
    this.#firstConfState = confState
    this.#confState = confState
    this.syncedHardState = this.storage.initialState().hardState
    this.raw = this.#start()
  }

  get confState(): ConfState {
    return this.#confState
  }

  /** Takes a Ready, and returns the messages that may be sent immediately. */
  take(): readonly Message[] {
    const ready = this.raw.ready()
    if (ready.appendSequence > 0) {
      this.writes.push(ready)
    }
    if (ready.committedEntries.length > 0) {
      this.applies.push(ready.committedEntries)
    }
    this.readStates.push(...ready.readStates)
    this.droppedReads.push(...ready.droppedReads)
    return ready.messages
  }

  /** Makes the oldest write durable and acknowledges it. Returns the messages that waited for it. */
  write(): readonly Message[] {
    const ready = this.writes.shift()!
    this.#persist(ready)
    this.raw.acknowledgeAppend(ready.appendSequence)
    return ready.messagesAfterAppend
  }

  storeRollbackState(): void {
    this.rollbackState = this.raw.rollbackState()
  }

  copyDisk(): DiskImage {
    const { state, confState, rollbackState } = this
    return {
      storage: this.storage.copy(),
      state,
      confState,
      snapshot: this.#snapshot,
      rollbackState,
    }
  }

  /** Replaces the disk of a stopped node. */
  restoreDisk(image: DiskImage): void {
    this.storage = image.storage.copy()
    this.syncedHardState = this.storage.initialState().hardState
    this.state = image.state
    this.#confState = image.confState
    this.#snapshot = image.snapshot
    this.rollbackState = image.rollbackState
  }

  #persist(ready: Ready): void {
    if (this.raw.trust === LogTrust.rolledBack) {
      this.storeRollbackState()
    }
    if (ready.snapshot !== undefined) {
      this.storage.applySnapshot(ready.snapshot)
      this.#snapshot = ready.snapshot
      this.state = decodeState(ready.snapshot.data!)
      this.#confState = ready.snapshot.metadata.confState
      // Entries that wait to be applied are older than the snapshot.
      this.applies.length = 0
      this.events.installed?.(this, this.state)
    }
    this.storage.append(ready.entries)
    if (ready.hardState !== undefined) {
      this.storage.setHardState(ready.hardState)
      if (ready.mustSync) {
        this.syncedHardState = ready.hardState
      }
    }
    this.events.written?.(this, ready)
  }

  /** Applies the oldest batch of committed entries. */
  apply(): void {
    for (const entry of this.applies.shift()!) {
      if (entry.index !== this.state.index + 1) {
        throw new Error(`node ${this.id} applies ${entry.index} after ${this.state.index}`)
      }
      this.state = { index: entry.index, digest: digest(this.state.digest, entry) }
      if (entry.type === EntryType.confChange) {
        this.#confState = this.raw.applyConfChange(decodeConfChange(entry.data))
        this.storage.setConfState(this.#confState)
      }
      this.events.applied?.(this, entry, this.state.digest)
    }
    this.raw.acknowledgeApply(this.state.index)
  }

  /** Creates a snapshot at the applied index. The log keeps `trailing` entries before it. */
  compact(trailing: number): void {
    const data = encodeState(this.state)
    this.#snapshot = this.storage.createSnapshot(this.state.index, this.#confState, data)
    this.storage.compact(Math.max(this.state.index - trailing, this.storage.firstIndex() - 1))
  }

  /**
   * Kills the process and starts it from its disk. The first `survivingWrites` pending writes are on disk, although they were not
   * acknowledged. With `losesCommit`, an unsynced commit index is lost. With `losesState`, the state machine is that of the last
   * snapshot; otherwise it is on disk.
   */
  restart(losesCommit = false, survivingWrites = 0, losesState = false): void {
    this.stop(survivingWrites)
    if (losesCommit) {
      this.storage.setHardState(this.syncedHardState)
    }
    if (losesState) {
      this.#forgetState()
    }
    this.raw = this.#start()
  }

  /** Kills the process. */
  stop(survivingWrites = 0): void {
    for (const ready of this.writes.slice(0, survivingWrites)) {
      this.#persist(ready)
    }
    this.writes.length = 0
    this.applies.length = 0
    this.readStates = []
    this.droppedReads = []
  }

  #forgetState(): void {
    const known = this.#snapshot
    this.state = known?.data === undefined ? NOTHING_APPLIED : decodeState(known.data)
    this.#confState = known?.metadata.confState ?? this.#firstConfState
    this.storage.setConfState(this.#confState)
  }

  #start(): RawNode {
    const random = this.options.random ?? (() => 0)
    const applied = this.state.index
    const { id, storage, rollbackState } = this
    return new RawNode({ ...this.options, random, id, storage, applied, rollbackState })
  }
}

/** FNV-1a over index, term, type and data of an entry. */
export function digest(before: number, entry: Entry): number {
  let hash = (before ^ 0x811c9dc5) >>> 0
  const mix = (value: number): void => {
    hash = Math.imul(hash ^ (value & 0xff), 0x01000193) >>> 0
  }
  mix(entry.index)
  mix(entry.index >>> 8)
  mix(entry.term)
  mix(entry.type)
  entry.data.forEach(mix)
  return hash
}

function encodeState(state: AppliedState): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(state))
}

function decodeState(bytes: Uint8Array): AppliedState {
  return JSON.parse(new TextDecoder().decode(bytes)) as AppliedState
}
