// The files of a device, and the order in which they change. After a crash between any two commits,
// `open` finds a state of the server and exactly the mutations that this state lacks.

import type { SyncOptions } from '../api/device.ts'
import { bindMutation, type Row, type SqlValue } from '../api/mutations.ts'
import type { DeviceFiles, FileName, SqliteConnection } from '../api/storage.ts'
import { SyncError } from '../api/sync-error.ts'
import type { SyncStatus } from '../api/synced-database.ts'
import type { Batch, Reset } from '../protocol/messages.ts'
import { LocalCopy, type MutationRun } from './local-copy.ts'
import { MutationQueue, parseArgs, type PendingMutation } from './mutation-queue.ts'

type StoreOptions = Pick<SyncOptions, 'mutations' | 'localSchema'>

interface Snapshot {
  readonly file: 'data-0' | 'data-1'
  readonly copy: LocalCopy
  progress: NonNullable<SyncStatus['progress']>
}

/** The queue and the copy of a device. A caller has to wait for each call before it makes the next. */
export class DeviceStore {
  readonly queue: MutationQueue
  readonly #files: DeviceFiles
  readonly #options: StoreOptions
  #copy: LocalCopy | undefined
  #snapshot: Snapshot | undefined
  #hasDiverged = false

  static async open(files: DeviceFiles, options: StoreOptions): Promise<DeviceStore> {
    const queue = await connect(files, 'queue', (file) => MutationQueue.open(file))
    const { copy: name } = queue.state
    // A copy that cannot be read is fetched again.
    const copy =
      name && (await connect(files, name, (file) => LocalCopy.open(file)).catch(() => undefined))
    const store = new DeviceStore(files, options, queue, copy)
    try {
      await store.#removeLeftovers()
      await store.#settle()
      return store
    } catch (error) {
      await store.close()
      throw error
    }
  }

  private constructor(
    files: DeviceFiles,
    options: StoreOptions,
    queue: MutationQueue,
    copy: LocalCopy | undefined,
  ) {
    this.#files = files
    this.#options = options
    this.queue = queue
    this.#copy = copy
  }

  get hasCopy(): boolean {
    return this.#copy !== undefined
  }

  /** Where the pull continues. Undefined if the device needs a snapshot. */
  get cursor(): string | undefined {
    const state = this.#copy?.state
    const isUsable = !this.#hasDiverged && state?.localSchema === (this.#options.localSchema ?? '')
    return isUsable ? state.cursor : undefined
  }

  get syncedAt(): number | undefined {
    return this.#copy?.state.syncedAt
  }

  get progress(): SyncStatus['progress'] {
    return this.#snapshot?.progress
  }

  /** Whether the copy lacks mutations that were confirmed, because the server was restored. */
  get lacksConfirmed(): boolean {
    return (this.#copy?.state.last ?? Infinity) < this.queue.state.confirmed
  }

  /** Whether the copy has outcomes that the queue has failed to record. */
  get isUnsettled(): boolean {
    const state = this.#copy?.state
    return !!state && (state.last > this.queue.state.confirmed || state.rejected.length > 0)
  }

  /** Makes the next pull ask for a snapshot. */
  requireSnapshot(): void {
    this.#hasDiverged = true
  }

  async query(sql: string, params: readonly SqlValue[]): Promise<Row[]> {
    const copy = this.queue.pending.length > 0 ? await this.#withPending() : this.#requireCopy()
    return copy.query(sql, params)
  }

  async mutate(id: string, name: string, args: string): Promise<void> {
    if ((await this.queue.outcomeOf(id)) !== 'unknown') return
    if (this.queue.state.canWrite === false)
      throw new SyncError('PERMISSION_DENIED', 'this user may only read')
    const copy = await this.#withPending()
    const mutation = this.queue.next(name, args)
    await copy.mutate(await this.#bind(mutation))
    try {
      await this.queue.append(id, mutation)
    } catch (error) {
      await copy.undoPending()
      throw error
    }
  }

  /** Begins a new copy in the other data file. Queries use the old one until that is complete. */
  async beginSnapshot(reset: Reset): Promise<void> {
    await this.abandonSnapshot()
    await this.#removeLeftovers()
    const file = this.queue.state.copy === 'data-0' ? 'data-1' : 'data-0'
    const { localSchema = '' } = this.#options
    const copy = await connect(this.#files, file, (it) => LocalCopy.create(it, reset, localSchema))
    this.#snapshot = { file, copy, progress: { rows: 0, totalRows: reset.totalRows } }
  }

  /** Commits one batch of a snapshot, so that memory stays bounded. One with a cursor completes it. */
  async continueSnapshot(batch: Batch, nowMs: number): Promise<void> {
    const snapshot = this.#snapshot!
    await snapshot.copy.apply([batch], nowMs)
    let { rows } = snapshot.progress
    for (const change of batch.changes) if (change.op === 'insert') rows += change.rows.length
    snapshot.progress = { rows, totalRows: Math.max(rows, snapshot.progress.totalRows) }
    if (batch.cursor === undefined) return
    await this.queue.update({ copy: snapshot.file })
    const old = this.#copy
    this.#copy = snapshot.copy
    this.#snapshot = undefined
    this.#hasDiverged = false
    await old?.close()
    await this.#removeLeftovers()
    await this.#settle()
  }

  async abandonSnapshot(): Promise<void> {
    const snapshot = this.#snapshot
    this.#snapshot = undefined
    await snapshot?.copy.close()
  }

  /**
   * Moves the copy to a later state of the server. The pending mutations run again when they are
   * next needed. Resolves with whether mutations were settled.
   */
  async rebase(batches: readonly Batch[], syncedAt: number | undefined): Promise<boolean> {
    await this.#requireCopy().apply(batches, syncedAt)
    return this.#settle()
  }

  async close(): Promise<void> {
    await this.abandonSnapshot()
    await this.#copy?.close()
    await this.queue.close()
  }

  /** Passes the outcomes that the copy has committed to the queue. */
  async #settle(): Promise<boolean> {
    if (!this.#copy) return false
    const { last, rejected } = this.#copy.state
    const hasNews = await this.queue.settle(last, rejected)
    this.#copy.forgetRejected()
    return hasNews
  }

  async #withPending(): Promise<LocalCopy> {
    const copy = this.#requireCopy()
    // The queue still has mutations that the copy includes if `#settle` has failed.
    const pending = this.queue.pending.filter(({ number }) => number > copy.state.last)
    await copy.showPending(pending, (mutation) => this.#bind(mutation))
    return copy
  }

  #bind({ name, args }: PendingMutation): Promise<MutationRun> {
    const context = { user: this.queue.state.user!, side: 'device' } as const
    return bindMutation(this.#options.mutations, name, parseArgs(args), context)
  }

  #requireCopy(): LocalCopy {
    if (this.#copy) return this.#copy
    throw new SyncError('NOT_SYNCED', 'this device has no copy yet')
  }

  async #removeLeftovers(): Promise<void> {
    for (const file of ['data-0', 'data-1'] as const)
      if (file !== this.queue.state.copy) await this.#files.remove(file)
  }
}

async function connect<T>(
  files: DeviceFiles,
  name: FileName,
  open: (file: SqliteConnection) => Promise<T>,
): Promise<T> {
  const file = await files.connect(name)
  try {
    return await open(file)
  } catch (error) {
    await file.close()
    throw error
  }
}
