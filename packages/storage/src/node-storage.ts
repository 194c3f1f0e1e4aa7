// All durable state of a node: the directory row, the journal and the groups.

import assert from 'node:assert/strict'

import { BackgroundTasks } from './background-tasks.ts'
import { DiskQueue } from './disk-queue.ts'
import { type RecoveredGroup, emptyGroup } from './group-recovery.ts'
import { type SharedStorage, LevelGroupStorage } from './group-storage.ts'
import type { JournalFiles } from './journal/journal-files.ts'
import { Journal } from './journal/journal.ts'
import { directoryKey, GROUP_ID_MAX } from './rows/keys.ts'
import { queuedRowStore } from './rows/row-store.ts'
import { DIRECTORY_OWNER, encodeDirectory } from './rows/rows.ts'
import {
  type DirectoryOwner,
  type RecoveredStorage,
  type RecoveryOptions,
  recoverStorage,
} from './storage-recovery.ts'
import type {
  GroupStorage,
  NodeIdentity,
  NodeStorage,
  StorageCounters,
  StorageLevel,
} from './storage.ts'
import { WriteSequencer } from './write-sequencer.ts'

export class LevelNodeStorage implements NodeStorage {
  readonly disk: DiskQueue = new DiskQueue()
  readonly #shared: SharedStorage
  readonly #groups = new Map<number, LevelGroupStorage>()
  #owner: DirectoryOwner
  /** Also before it is durable: a write of the directory row must not undo an earlier one. */
  #latestOwner: DirectoryOwner
  #closing: Promise<void> | undefined

  private constructor(
    database: StorageLevel,
    files: JournalFiles,
    { lastWrite, owner, journal: recovered, groups }: RecoveredStorage,
    { segmentBytes, logCacheBytes }: RecoveryOptions,
  ) {
    const { storageId } = owner
    const level = queuedRowStore(database, this.disk)
    const sequencer = new WriteSequencer(level, lastWrite)
    const saveRange = (): Promise<void> => this.#writeDirectory()
    const journal = new Journal({
      files,
      disk: this.disk,
      storageId,
      sequencer,
      recovered,
      segmentBytes,
      saveRange,
    })
    const tasks = new BackgroundTasks(sequencer)
    this.#shared = { level, sequencer, journal, tasks, logCacheBytes }
    this.#owner = owner
    this.#latestOwner = owner
    for (const group of groups) this.#addGroup(group)
  }

  /** Throws STORAGE_DAMAGED; the caller then closes `level`. */
  static async recover(
    level: StorageLevel,
    files: JournalFiles,
    options: RecoveryOptions,
  ): Promise<LevelNodeStorage> {
    const recovered = await recoverStorage(level, files, options)
    const storage = new LevelNodeStorage(level, files, recovered, options)
    if (recovered.lastWrite === 0) await storage.#writeDirectory()
    for (const group of storage.#groups.values()) await group.completeInstall()
    return storage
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
    const { sequencer, journal } = this.#shared
    const total = { appends: 0, appendedEntries: 0, writtenPages: 0 }
    for (const { counters } of this.#groups.values()) {
      total.appends += counters.appends
      total.appendedEntries += counters.appendedEntries
      total.writtenPages += counters.writtenPages
    }
    return { ...total, syncedWrites: sequencer.syncedWrites + journal.records }
  }

  async writeIdentity(identity: NodeIdentity): Promise<void> {
    // Copied, because the caller may change its object.
    const copy = JSON.parse(JSON.stringify(identity)) as NodeIdentity
    this.#latestOwner = { storageId: this.storageId, identity: copy }
    await this.#writeDirectory()
  }

  updateIdentity(changes: Partial<NodeIdentity>): Promise<void> {
    const { identity } = this.#latestOwner
    assert(identity, 'the node has an identity')
    return this.writeIdentity({ ...identity, ...changes })
  }

  group(id: number): GroupStorage {
    assert(
      Number.isSafeInteger(id) && id >= 0 && id <= GROUP_ID_MAX,
      'a group id is a 32-bit number',
    )
    return this.#groups.get(id) ?? this.#addGroup(emptyGroup(id, this.#shared.logCacheBytes))
  }

  groups(): readonly number[] {
    const written = [...this.#groups.values()].filter((group) => group.hasDurableState)
    return written.map(({ id }) => id).sort((a, b) => a - b)
  }

  settled(): Promise<void> {
    return this.#shared.tasks.settled()
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(): Promise<void> {
    const { level, sequencer, journal, tasks } = this.#shared
    await tasks.stop()
    await journal.close()
    try {
      if (this.failed === undefined && this.counters.syncedWrites > 0) {
        for (const group of this.#groups.values()) await group.flush()
        // A corrupt last record of LevelDB's log looks like a torn write and is dropped. So the
        // last write contains no new data, only the number of the journal's last record, for which
        // the same holds.
        await this.#writeDirectory()
      }
    } finally {
      await sequencer.close()
      await level.close()
    }
  }

  #addGroup(recovered: RecoveredGroup): LevelGroupStorage {
    const group = new LevelGroupStorage(this.#shared, recovered, () => this.#trimJournal())
    this.#groups.set(recovered.id, group)
    return group
  }

  async #trimJournal(): Promise<void> {
    const { journal } = this.#shared
    const { lastSegment } = journal
    const groups = [...this.#groups.values()]
    // Otherwise a group that is rarely written would keep an old segment for its last vote.
    for (const group of groups) await group.releaseSegmentsBefore(lastSegment)
    await journal.trim(Math.min(lastSegment, ...groups.map(({ firstSegment }) => firstSegment)))
  }

  #writeDirectory(): Promise<void> {
    const owner = this.#latestOwner
    const { sequencer, journal } = this.#shared
    return sequencer.write({
      priority: 'urgent',
      owner: DIRECTORY_OWNER,
      fill: (batch) => {
        const row = { ...owner, journal: { ...journal.range, lastRecord: journal.lastRecord } }
        batch.put(directoryKey(), encodeDirectory(row, batch.number))
      },
      applied: () => {
        this.#owner = owner
      },
    })
  }
}
