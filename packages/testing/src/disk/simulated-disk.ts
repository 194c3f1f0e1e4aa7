// A simulated disk, which loses unsynced writes at a crash. As in LevelDB, batches are atomic, and
// a crash keeps a prefix of the unsynced ones, or any subset, as when LevelDB changes its log file.
// The disk is deterministic: it uses only the given randomness and scheduler.

import assert from 'node:assert/strict'
import { queueMicrotask } from '@quorumlite/runtime'

import type { JournalFiles, StorageLevel } from '@quorumlite/storage'
import { type FileDisk, FileStore, SimulatedFiles } from './simulated-journal-files.ts'
import { SortedMap } from './sorted-map.ts'
import { type BatchOperation, type DiskHandle, SimulatedLevel } from './simulated-leveldb.ts'

export interface SimulatedDiskOptions {
  /** Uniform in [0, 1). Decides which unsynced writes survive a crash. */
  readonly random: { next(): number }
  /** Continues an operation asynchronously. Default: `queueMicrotask`. */
  readonly schedule?: (resume: () => void) => void
}

/**
 * The next step of a write. `write`: nothing is written yet. `sync`: written but not synced.
 * `acknowledge`: durable, but the caller does not know it yet.
 */
export interface WriteStep {
  readonly kind: 'write' | 'sync' | 'acknowledge'
  /** Counted from 1 for the whole disk. */
  readonly number: number
}

/** Which unsynced writes a crash loses. `suffix` and `any` are random. */
export type CrashLoss = 'all' | 'none' | 'suffix' | 'any'

export type DiskFault = 'EIO' | 'ENOSPC'

export type DiskPart = 'journal' | 'level'

export interface SimulatedDisk {
  /** Database and files, for `openStorage`. */
  open(): { readonly level: StorageLevel; readonly files: JournalFiles }
  /** Returns a database that opens itself. Only one can be open at a time (LEVEL_LOCKED). */
  openLevel(): StorageLevel
  /** Simulates a power failure: loses unsynced writes, and rejects all pending and later calls of open handles. Default: 'suffix'. */
  crash(loss?: CrashLoss): void
  /** Makes the next synced write fail. A crash may lose it. Undefined cancels the fault. */
  failNextSync(fault: DiskFault | undefined): void
  /** All syncs of this part fail with EIO, until the next crash. */
  brokenPart: DiskPart | undefined
  /** Free space; at 0, synced writes fail with ENOSPC. Initially 1 TiB. Writes do not reduce it. */
  freeBytes: number
  /** Called at every step of every write. It may crash the disk, or return a promise that delays the write. */
  onStep: ((step: WriteStep) => void | Promise<void>) | undefined
  /** The journal's files by number. Tests may corrupt them. */
  readonly journal: Map<number, { readonly bytes: Uint8Array }>
  /** Replaces each stored value for which `change` returns another one. */
  corrupt(change: (key: Uint8Array, value: Uint8Array) => Uint8Array | undefined): void
  readonly counters: SimulatedDiskCounters
}

export interface SimulatedDiskCounters {
  readonly writes: number
  readonly syncs: number
  readonly steps: number
  readonly crashes: number
  /** Maximum number of unsynced writes at any time. */
  readonly unsyncedMax: number
}

export function createSimulatedDisk(options: SimulatedDiskOptions): SimulatedDisk {
  return new Disk(options)
}

/** Has the codes and messages of LevelDB. */
class DiskError extends Error {
  override readonly name: string = 'DiskError'
  readonly code: string

  constructor(code: string, message: string) {
    super(message)
    this.code = code
  }
}

class Disk implements SimulatedDisk {
  readonly #random: { next(): number }
  readonly #schedule: (resume: () => void) => void
  readonly #counters = { writes: 0, syncs: 0, steps: 0, crashes: 0, unsyncedMax: 0 }
  onStep: ((step: WriteStep) => void | Promise<void>) | undefined
  brokenPart: DiskPart | undefined
  freeBytes: number = 2 ** 40
  /** Survives a crash. */
  #durable = new SortedMap()
  /** Durable content and unsynced writes. */
  #content = new SortedMap()
  #unsynced: (readonly BatchOperation[])[] = []
  readonly #files = new FileStore()
  #fault: DiskFault | undefined
  #epoch = 0
  #held = false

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

  open(): { level: StorageLevel; files: JournalFiles } {
    return {
      level: this.openLevel(),
      files: new SimulatedFiles(this.#files, this.#untilCrash('journal')),
    }
  }

  openLevel(): StorageLevel {
    return new SimulatedLevel(() => this.#acquire())
  }

  crash(loss: CrashLoss = 'suffix'): void {
    this.#counters.crashes += 1
    for (const operations of this.#survivors(loss)) apply(this.#durable, operations)
    this.#unsynced = []
    this.#files.crash(loss === 'all' || loss === 'none' ? loss : 'some', this.#random)
    this.#content = new SortedMap(this.#durable)
    this.#fault = undefined
    this.brokenPart = undefined
    this.#epoch += 1
    this.#held = false
  }

  failNextSync(fault: DiskFault | undefined): void {
    this.#fault = fault
  }

  corrupt(change: (key: Uint8Array, value: Uint8Array) => Uint8Array | undefined): void {
    for (const key of this.#durable.keys({}, Number.POSITIVE_INFINITY, false)) {
      const value = this.#durable.get(key) as Uint8Array
      const changed = change(new Uint8Array(Buffer.from(key, 'latin1')), value.slice())
      if (changed === undefined) continue
      for (const map of [this.#durable, this.#content]) map.set(key, changed)
    }
  }

  #survivors(loss: CrashLoss): (readonly BatchOperation[])[] {
    if (loss === 'all') return []
    if (loss === 'none') return this.#unsynced
    if (loss === 'any') return this.#unsynced.filter(() => this.#random.next() < 0.5)
    return this.#unsynced.slice(0, Math.floor(this.#random.next() * (this.#unsynced.length + 1)))
  }

  #acquire(): DiskHandle {
    if (this.#held) throw new DiskError('LEVEL_LOCKED', 'IO error: lock: already held')
    this.#held = true
    const epoch = this.#epoch
    const disk = this.#untilCrash('level')
    return {
      ...disk,
      content: () => this.#content,
      write: (operations, sync) => disk.write(() => this.#write(operations), sync),
      release: () => {
        if (this.#epoch === epoch) this.#held = false
      },
    }
  }

  /** Functions that fail after the next crash. */
  #untilCrash(part: DiskPart): FileDisk {
    const epoch = this.#epoch
    const assertAlive = (): void => {
      if (this.#epoch !== epoch) {
        throw new DiskError('LEVEL_IO_ERROR', 'IO error: the disk has crashed')
      }
    }
    const turn = async (): Promise<void> => {
      await new Promise<void>((resolve) => this.#schedule(resolve))
      assertAlive()
    }
    const step = async (kind: WriteStep['kind']): Promise<void> => {
      this.#counters.steps += 1
      const held = this.onStep?.({ kind, number: this.#counters.steps })
      if (held !== undefined) await held
      assertAlive()
    }
    const write: FileDisk['write'] = async (begin, sync = true) => {
      await turn()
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
      await turn()
      await step('acknowledge')
    }
    return { turn, assertAlive, write }
  }

  /** Returns a function that makes all writes to the database durable. */
  #write(operations: readonly BatchOperation[]): () => void {
    this.#unsynced.push(operations)
    this.#counters.unsyncedMax = Math.max(this.#counters.unsyncedMax, this.#unsynced.length)
    apply(this.#content, operations)
    return () => {
      for (const unsynced of this.#unsynced) apply(this.#durable, unsynced)
      this.#unsynced = []
      assert(this.#durable.size === this.#content.size, 'all writes are durable')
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
