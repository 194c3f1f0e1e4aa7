// All durable state of a node: the directory row, the journal, the blocks and the replica.

import assert from 'node:assert/strict'

import { BlockStore, GarbageCollector } from '@quorumlite/pages'

import { BackgroundTasks } from './background-tasks.ts'
import { DiskQueue, probeThreadPool } from './disk-queue.ts'
import type { DriveCache } from './drive-cache.ts'
import { readFailed } from './errors.ts'
import { FileChecks, type StoragePaths } from './file-checks/file-checks.ts'
import { type SharedStorage, LevelReplicaStorage } from './replica-storage.ts'
import type { JournalFiles } from './journal-file-types.ts'
import { Journal } from './journal/journal.ts'
import { convertOldRows } from './old-formats/convert-old-rows.ts'
import { directoryKey } from './rows/keys.ts'
import { type RowStore, queuedRowStore } from './rows/row-store.ts'
import { DIRECTORY_OWNER, encodeDirectory } from './rows/row-codec.ts'
import {
  type DirectoryOwner,
  type RecoveredStorage,
  type RecoveryOptions,
  recoverStorage,
} from './storage-recovery.ts'
import type {
  DiskSpace,
  NodeIdentity,
  NodeStorage,
  StorageCounters,
  StorageLevel,
} from './storage-types.ts'
import { type NumberedBatch, WriteSequencer } from './write-sequencer.ts'

/** Opens and cleans up the LevelDB that holds the blocks (pages and page maps). */
export interface BlockLocation {
  /**
   * Opens the database. If `isInUse` is false, no root refers to a block, so existing blocks may be
   * deleted.
   */
  open(isInUse: boolean): Promise<StorageLevel>
  /** Called after the database was closed. */
  onClosed(): Promise<void>
  /** Absent if the blocks are not in a directory. */
  measureSpace?(): Promise<DiskSpace>
}

/** The directories of a storage on disk. */
export interface StorageDirectories {
  readonly paths: StoragePaths
  list(part: 'rows' | 'blocks'): Promise<string[]>
  syncAll(): Promise<void>
}

export interface StorageParts {
  readonly level: StorageLevel
  readonly blocks: BlockLocation
  readonly files: JournalFiles
  /** Absent if the caller has passed its own databases instead of a directory. */
  readonly directories?: StorageDirectories
  /** Absent if LevelDB's own fsync flushes the drive's cache. */
  readonly driveCache?: DriveCache | undefined
  /** The lock of the directory, which is released last. */
  readonly lock?: Disposable
}

/** The parts that `recover` opens before it can construct the storage. */
interface OpenedParts extends Pick<SharedStorage, 'level' | 'sequencer' | 'blocks'> {
  readonly disk: DiskQueue
  readonly files: JournalFiles
  readonly blockRows: RowStore
  readonly directories: StorageDirectories | undefined
  readonly closeBlocks: (isLost: boolean) => Promise<void>
  readonly lock: Disposable | undefined
}

export class LevelNodeStorage implements NodeStorage {
  readonly disk: DiskQueue
  readonly replica: LevelReplicaStorage
  readonly #shared: SharedStorage
  readonly #closeBlocks: OpenedParts['closeBlocks']
  readonly #fileChecks: FileChecks | undefined
  readonly #lock: Disposable | undefined
  #owner: DirectoryOwner
  /**
   * Like `#owner`, but including changes that are not durable yet. Each write of the directory row
   * starts from this value, so that it does not undo an earlier write that is still in progress.
   */
  #latestOwner: DirectoryOwner
  #recordedJournalEnd: number
  #closing: Promise<void> | undefined

  private constructor(
    {
      disk,
      level,
      sequencer,
      blocks,
      blockRows,
      files,
      directories,
      closeBlocks,
      lock,
    }: OpenedParts,
    { owner, journal: recovered, recordedJournalEnd, replica }: RecoveredStorage,
    { segmentBytes, logCacheBytes }: RecoveryOptions,
  ) {
    const { storageId } = owner
    const saveRange = (): Promise<void> => this.#writeDirectory()
    const journal = new Journal({
      files,
      disk,
      storageId,
      sequencer,
      recovered,
      segmentBytes,
      saveRange,
    })
    const list = async (part: 'rows' | 'blocks'): Promise<string[]> =>
      directories ? disk.run('read', () => directories.list(part)) : []
    this.disk = disk
    this.#shared = {
      level,
      sequencer,
      journal,
      blocks,
      collector: new GarbageCollector(blocks),
      tasks: new BackgroundTasks(sequencer),
      logCacheBytes,
      levels: [
        { level: blockRows, touch: (keys) => blocks.touch(keys), listFiles: () => list('blocks') },
        { level, touch: (keys) => this.#touchRows(keys), listFiles: () => list('rows') },
      ],
      syncDirectories: async () => directories && disk.run('write', () => directories.syncAll()),
    }
    this.#closeBlocks = closeBlocks
    this.#lock = lock
    this.#owner = owner
    this.#latestOwner = owner
    this.#recordedJournalEnd = recordedJournalEnd
    this.replica = new LevelReplicaStorage(this.#shared, replica)
    this.#fileChecks = directories && new FileChecks(directories.paths, disk, journal, storageId)
  }

  /**
   * Recovers the storage from its parts. If it throws, for example STORAGE_DAMAGED, the caller has
   * to close `parts.level`.
   */
  static async recover(parts: StorageParts, options: RecoveryOptions): Promise<LevelNodeStorage> {
    const { files, directories, driveCache, lock } = parts
    const disk = new DiskQueue(directories && probeThreadPool)
    const level = queuedRowStore(parts.level, disk, driveCache)
    let opening: Promise<StorageLevel> | undefined
    const openBlocks = (isInUse: boolean): Promise<StorageLevel> =>
      (opening ??= parts.blocks.open(isInUse))
    let storage: LevelNodeStorage | undefined
    try {
      await convertOldRows({
        level: parts.level,
        rows: level,
        fanOut: options.fanOut,
        openBlocks: async () => queuedRowStore(await openBlocks(false), disk, driveCache),
        measureSpace: async () => parts.blocks.measureSpace?.(),
      })
      const recovered = await recoverStorage(parts.level, files, options)
      const { lastWrite, owner, replica } = recovered
      const sequencer = new WriteSequencer(level, lastWrite)
      const blockLevel = await openBlocks(lastWrite > 0)
      const rows = [replica.checkpoint, replica.staging]
      const blockRows = toBlockLevel(queuedRowStore(blockLevel, disk, driveCache), sequencer)
      const blocks = await BlockStore.open(blockRows, {
        fanOut: owner.fanOut,
        nextBlock: Math.max(1, ...rows.map((row) => row?.nextBlock ?? 0)),
        onWriteFailed: (cause) => sequencer.fail(cause),
      })
      const closeBlocks = async (isLost: boolean): Promise<void> => {
        await blocks.close()
        await blockLevel.close()
        // After a loss, the path may lead to the files of another storage.
        if (!isLost) await parts.blocks.onClosed()
      }
      const opened = {
        disk,
        level,
        sequencer,
        blocks,
        blockRows,
        files,
        directories,
        closeBlocks,
        lock,
      }
      storage = new LevelNodeStorage(opened, recovered, options)
      if (lastWrite === 0) await storage.#writeDirectory()
      return storage
    } catch (error) {
      if (storage) await storage.#fileChecks?.close()
      // An error of close() would hide the cause.
      await opening?.then((blockLevel) => blockLevel.close()).catch(() => {})
      throw error
    }
  }

  get storageId(): string {
    return this.#owner.storageId
  }

  get identity(): NodeIdentity | undefined {
    return this.#owner.identity
  }

  get failed(): Error | undefined {
    return this.#shared.sequencer.failed
  }

  get counters(): StorageCounters {
    const { sequencer, journal, blocks } = this.#shared
    return {
      ...this.replica.counters,
      syncedWrites: sequencer.syncedWrites + blocks.syncedWrites + journal.records,
    }
  }

  async writeIdentity(identity: NodeIdentity): Promise<void> {
    // Copied, because the caller may change its object.
    const copy = JSON.parse(JSON.stringify(identity)) as NodeIdentity
    this.#latestOwner = { ...this.#latestOwner, identity: copy }
    await this.#writeDirectory()
  }

  updateIdentity(changes: Partial<NodeIdentity>): Promise<void> {
    const { identity } = this.#latestOwner
    assert(identity, 'the node has an identity')
    return this.writeIdentity({ ...identity, ...changes })
  }

  readBlockSync(block: number): Uint8Array | undefined {
    return this.#shared.blocks.readSync(block)
  }

  get journalDamage(): Error | undefined {
    return this.#shared.journal.damage
  }

  get isJournalEndRecorded(): boolean {
    return this.#recordedJournalEnd === this.#shared.journal.lastRecord
  }

  settled(): Promise<void> {
    return this.#shared.tasks.settled()
  }

  async checkFiles(): Promise<void> {
    if (this.#closing) return
    const lost = await this.#fileChecks?.run()
    if (lost) this.#shared.sequencer.fail(lost)
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(): Promise<void> {
    using _lock = this.#lock
    const { sequencer, journal, tasks } = this.#shared
    await tasks.stop()
    await journal.close()
    try {
      if (this.failed === undefined && this.counters.syncedWrites > 0) {
        await this.replica.flush()
        // A corrupt last record of LevelDB's log looks like a torn write, and is dropped silently.
        // So the storage ends with a write that has no new data. That write records the number of
        // the journal's last record, whose corruption would otherwise look like a torn write too.
        await this.#writeDirectory()
      }
    } finally {
      await sequencer.close()
      // The lock of the directory is held until the blocks are closed.
      await this.#closeFiles()
    }
  }

  /** Checks the files after the last write, so that success means that a restart will find it. */
  async #closeFiles(): Promise<void> {
    const lost = await this.#fileChecks?.close()
    await this.#closeBlocks(lost !== undefined).finally(() => this.#shared.level.close())
    if (lost) throw lost
  }

  /**
   * Writes these rows again with their current values, or as deleted. The values are read while no
   * other write runs.
   */
  #touchRows(keys: readonly Uint8Array[]): Promise<void> {
    const others = keys.filter((key) => Buffer.compare(key, directoryKey()) !== 0)
    return this.#writeDirectory((batch) => {
      for (const key of others) {
        const value = this.#shared.level.getSync(key, {})
        if (value) batch.put(key, value)
        else batch.del(key)
      }
    })
  }

  /**
   * Writes the directory row, which has the node's identity and the range of the journal.
   * `putOthers` adds other rows to the same batch.
   */
  #writeDirectory(putOthers?: (batch: NumberedBatch) => void): Promise<void> {
    const owner = this.#latestOwner
    const { sequencer, journal } = this.#shared
    let lastRecord = 0
    return sequencer.write({
      priority: 'urgent',
      owner: DIRECTORY_OWNER,
      fill: (batch) => {
        lastRecord = journal.lastRecord
        const row = { ...owner, journal: { ...journal.range, lastRecord } }
        batch.put(directoryKey(), encodeDirectory(row, batch.number))
        putOthers?.(batch)
      },
      applied: () => {
        this.#owner = owner
        this.#recordedJournalEnd = lastRecord
      },
    })
  }
}

/**
 * Wraps the database of the blocks, so that failed reads throw the errors of this package, and
 * writes are refused after any part of the storage has failed.
 */
function toBlockLevel(level: RowStore, sequencer: WriteSequencer): RowStore {
  const rethrow = (error: unknown): never => {
    throw readFailed('a block', error)
  }
  return {
    ...level,
    batch: () => {
      if (sequencer.failed) throw sequencer.failed
      return level.batch()
    },
    getMany: (keys) => level.getMany(keys).catch(rethrow),
    keys: (range) => ({ all: () => level.keys(range).all().catch(rethrow) }),
  }
}
