// A simulated disk that loses unsynced writes at a crash. It holds the journal files and two
// LevelDB databases, which lose their writes independently. As in LevelDB, batches are atomic. A
// crash keeps a prefix of the unsynced batches, or any subset of them, as can happen when LevelDB
// switches its log file. The disk is deterministic: it uses only the given randomness and
// scheduler.

import assert from 'node:assert/strict'
import { queueMicrotask } from '@quorumlite/runtime'

import type { JournalFiles, StorageLevel } from '@quorumlite/storage'
import { type FileDisk, FileStore, SimulatedFiles } from './simulated-journal-files.ts'
import { SortedMap, toByteString } from './sorted-map.ts'
import { type BatchOperation, type DiskHandle, SimulatedLevel } from './simulated-leveldb.ts'

export interface SimulatedDiskOptions {
  /**
   * A source of numbers that are uniform in [0, 1). It decides which unsynced writes survive a
   * crash.
   */
  readonly random: { next(): number }
  /** Continues an operation asynchronously. Default: `queueMicrotask`. */
  readonly schedule?: (resume: () => void) => void
}

/**
 * The step that a write is about to take:
 * - `write`: nothing is written yet.
 * - `sync`: the data is written but not synced.
 * - `acknowledge`: the data is durable, but the caller does not know it yet.
 */
export interface WriteStep {
  readonly kind: 'write' | 'sync' | 'acknowledge'
  readonly part: DiskPart
  /** The number of this step, counted from 1 over all writes to the disk. */
  readonly number: number
}

/** Which unsynced writes a crash loses: all, none, a random suffix, or any random subset. */
export type CrashLoss = 'all' | 'none' | 'suffix' | 'any'

export type DiskFault = 'EIO' | 'ENOSPC'

export type DiskPart = 'journal' | LevelPart

/**
 * One of the two LevelDB databases of a node: `blocks` holds the blocks of pages, and `level` holds
 * its other records.
 */
export type LevelPart = 'level' | 'blocks'

export interface SimulatedDisk {
  /** Opens both databases and the journal files, in the form that `openStorage` takes. */
  open(): {
    readonly level: StorageLevel
    readonly blocks: StorageLevel
    readonly files: JournalFiles
  }
  /**
   * Returns one of the databases, by default `level`, which opens itself. Each database can be open
   * only once at a time; a second attempt fails with LEVEL_LOCKED.
   */
  openLevel(part?: LevelPart): StorageLevel
  /**
   * Simulates a power failure: loses unsynced writes, and rejects all pending and later calls of
   * open handles. `loss` is `suffix` by default.
   */
  crash(loss?: CrashLoss): void
  /**
   * Makes the next synced write fail, so that a crash may lose that write. Undefined cancels the
   * fault.
   */
  failNextSync(fault: DiskFault | undefined): void
  /** All syncs of this part fail with EIO, until the next crash. */
  brokenPart: DiskPart | undefined
  /**
   * The free space, initially 1 TiB. Writes do not reduce it. If a test sets it to 0, synced writes
   * fail with ENOSPC.
   */
  freeBytes: number
  /**
   * Called at every step of every write. It may crash the disk, or return a promise that delays the
   * write.
   */
  onStep: ((step: WriteStep) => void | Promise<void>) | undefined
  /** The journal's files by number. Tests may corrupt them. */
  readonly journal: Map<number, { readonly bytes: Uint8Array }>
  /**
   * Replaces each durable value for which `change` returns another one. Without `part`, this
   * applies to both databases.
   */
  corrupt(
    change: (key: Uint8Array, value: Uint8Array) => Uint8Array | undefined,
    part?: LevelPart,
  ): void
  /** Returns the value of a key that would survive any crash. The caller must not change it. */
  readDurable(part: LevelPart, key: Uint8Array): Uint8Array | undefined
  /**
   * Returns a disk with a copy of the present content, as a snapshot of the volume would have it. It
   * has the same random numbers and scheduler.
   */
  copy(): SimulatedDisk
  readonly counters: SimulatedDiskCounters
}

export interface SimulatedDiskCounters {
  readonly writes: number
  readonly syncs: number
  readonly steps: number
  readonly crashes: number
  /** Maximum number of unsynced writes of one database at any time. */
  readonly unsyncedMax: number
}

export function createSimulatedDisk(options: SimulatedDiskOptions): SimulatedDisk {
  return new Disk(options)
}

/** An error with the codes and messages of LevelDB. */
class DiskError extends Error {
  override readonly name: string = 'DiskError'
  readonly code: string

  constructor(code: string, message: string) {
    super(message)
    this.code = code
  }
}

class LevelContent {
  /** The content that survives a crash. */
  durable = new SortedMap()
  /** The content that reads see: the durable content plus the unsynced writes. */
  content = new SortedMap()
  unsynced: (readonly BatchOperation[])[] = []
  isHeld = false
}

class Disk implements SimulatedDisk {
  readonly #random: { next(): number }
  readonly #schedule: (resume: () => void) => void
  readonly #counters = { writes: 0, syncs: 0, steps: 0, crashes: 0, unsyncedMax: 0 }
  onStep: ((step: WriteStep) => void | Promise<void>) | undefined
  brokenPart: DiskPart | undefined
  freeBytes: number = 2 ** 40
  readonly #levels = { level: new LevelContent(), blocks: new LevelContent() }
  readonly #files = new FileStore()
  #fault: DiskFault | undefined
  #epoch = 0

  constructor({ random, schedule = queueMicrotask }: SimulatedDiskOptions) {
    this.#random = random
    this.#schedule = schedule
  }

  get counters(): SimulatedDiskCounters {
    return { ...this.#counters }
  }

  get journal(): Map<number, { readonly bytes: Uint8Array }> {
    return this.#files.contents
  }

  open(): { level: StorageLevel; blocks: StorageLevel; files: JournalFiles } {
    return {
      level: this.openLevel(),
      blocks: this.openLevel('blocks'),
      files: new SimulatedFiles(this.#files, this.#untilCrash('journal')),
    }
  }

  openLevel(part: LevelPart = 'level'): StorageLevel {
    return new SimulatedLevel(() => this.#acquire(part))
  }

  crash(loss: CrashLoss = 'suffix'): void {
    this.#counters.crashes += 1
    for (const level of Object.values(this.#levels)) {
      for (const operations of this.#survivors(level, loss)) apply(level.durable, operations)
      level.unsynced = []
      level.content = new SortedMap(level.durable)
      level.isHeld = false
    }
    this.#files.crash(loss === 'all' || loss === 'none' ? loss : 'some', this.#random)
    this.#fault = undefined
    this.brokenPart = undefined
    this.#epoch += 1
  }

  failNextSync(fault: DiskFault | undefined): void {
    this.#fault = fault
  }

  corrupt(
    change: (key: Uint8Array, value: Uint8Array) => Uint8Array | undefined,
    part?: LevelPart,
  ): void {
    for (const { durable, content } of part ? [this.#levels[part]] : Object.values(this.#levels)) {
      for (const key of durable.keys({}, Number.POSITIVE_INFINITY, false)) {
        const value = durable.get(key) as Uint8Array
        const changed = change(new Uint8Array(Buffer.from(key, 'latin1')), new Uint8Array(value))
        if (changed === undefined) continue
        // The visible value is only changed if no unsynced write has replaced or deleted it.
        if (content.get(key) === value) content.set(key, changed)
        durable.set(key, changed)
      }
    }
  }

  readDurable(part: LevelPart, key: Uint8Array): Uint8Array | undefined {
    return this.#levels[part].durable.get(toByteString(key))
  }

  copy(): SimulatedDisk {
    const copy = new Disk({ random: this.#random, schedule: this.#schedule })
    for (const part of ['level', 'blocks'] as const) {
      const { content } = this.#levels[part]
      Object.assign(copy.#levels[part], {
        durable: new SortedMap(content),
        content: new SortedMap(content),
      })
    }
    for (const [number, { bytes, size }] of this.#files.contents)
      copy.#files.contents.set(number, { bytes: bytes.slice(), size })
    return copy
  }

  #survivors({ unsynced }: LevelContent, loss: CrashLoss): (readonly BatchOperation[])[] {
    if (loss === 'all') return []
    if (loss === 'none') return unsynced
    if (loss === 'any') return unsynced.filter(() => this.#random.next() < 0.5)
    return unsynced.slice(0, Math.floor(this.#random.next() * (unsynced.length + 1)))
  }

  #acquire(part: LevelPart): DiskHandle {
    const level = this.#levels[part]
    if (level.isHeld) throw new DiskError('LEVEL_LOCKED', 'IO error: lock: already held')
    level.isHeld = true
    const epoch = this.#epoch
    const disk = this.#untilCrash(part)
    return {
      ...disk,
      content: () => level.content,
      write: (operations, sync) => disk.write(() => this.#write(level, operations), sync),
      release: () => {
        if (this.#epoch === epoch) level.isHeld = false
      },
    }
  }

  /** Returns the operations of one handle of the disk. They all fail after the next crash. */
  #untilCrash(part: DiskPart): FileDisk {
    const epoch = this.#epoch
    const assertAlive = (): void => {
      if (this.#epoch !== epoch) {
        throw new DiskError('LEVEL_IO_ERROR', 'IO error: the disk has crashed')
      }
    }
    const scheduled = async (): Promise<void> => {
      await new Promise<void>((resolve) => this.#schedule(resolve))
      assertAlive()
    }
    const step = async (kind: WriteStep['kind']): Promise<void> => {
      this.#counters.steps += 1
      const held = this.onStep?.({ kind, part, number: this.#counters.steps })
      if (held !== undefined) await held
      assertAlive()
    }
    const write: FileDisk['write'] = async (begin, sync = true) => {
      await scheduled()
      await step('write')
      // A concurrent write may have crashed the disk meanwhile.
      assertAlive()
      this.#counters.writes += 1
      const markDurable = begin()
      if (!sync) return
      await step('sync')
      assertAlive()
      if (this.brokenPart === part) this.#fault = 'EIO'
      this.#throwFault()
      markDurable()
      this.#counters.syncs += 1
      await scheduled()
      await step('acknowledge')
    }
    return { scheduled, assertAlive, write }
  }

  /**
   * Applies a batch without syncing it. Returns a function that makes all writes to this database
   * durable.
   */
  #write(level: LevelContent, operations: readonly BatchOperation[]): () => void {
    level.unsynced.push(operations)
    this.#counters.unsyncedMax = Math.max(this.#counters.unsyncedMax, level.unsynced.length)
    apply(level.content, operations)
    return () => {
      for (const unsynced of level.unsynced.splice(0)) apply(level.durable, unsynced)
      assert(level.durable.size === level.content.size, 'all writes are durable')
    }
  }

  #throwFault(): void {
    const fault = this.#fault ?? (this.freeBytes <= 0 ? 'ENOSPC' : undefined)
    if (fault !== undefined) {
      this.#fault = undefined
      const reason = fault === 'EIO' ? 'Input/output error' : 'No space left on device'
      throw new DiskError('LEVEL_IO_ERROR', `IO error: 000005.log: ${reason}`)
    }
  }
}

function apply(map: SortedMap, operations: readonly BatchOperation[]): void {
  for (const operation of operations) {
    if (operation.type === 'put') map.set(operation.key, operation.value)
    else map.delete(operation.key)
  }
}
