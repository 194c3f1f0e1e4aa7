import type { SqlClient } from '@quorumlite/sql'
import type { GroupStorage } from '@quorumlite/storage'
import { PAGE_BYTES, type EntryPayload } from '@quorumlite/wire'
import type { NodeLimits } from '../../api/limits.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { WriterEpochs } from '../writes/writer-epochs.ts'

/** Below this share of the memory, all databases together leave enough for any change. */
const LARGE_RATIO = 1 / 4
/** Memory is reserved again when the databases have grown by this share of the memory, ... */
const GROWTH_RATIO = 1 / 64
/** ... or after this many commits: while a checkpoint is written, each of them leaves behind the pages that it replaces. */
const COMMITS_MAX = 256

/**
 * Holds committed entries back until the SQL worker has memory for them. A leader refuses writes
 * when memory is short, but followers cannot refuse committed entries. Changed databases cannot be
 * evicted before a checkpoint has them, and no checkpoint can be made while a commit waits for
 * memory: so the entry waits before it is applied.
 */
export class MemoryAdmission {
  readonly #state: StateMachine
  readonly #epochs: WriterEpochs
  readonly #sql: Pick<SqlClient, 'ask'>
  readonly #storage: Pick<GroupStorage, 'checkpoint'>
  readonly #pagesMax: number
  /** Databases that changed since the last checkpoint, and so stay in memory. */
  readonly #changed = new Set<number>()
  #checkpointIndex = 0
  /** Pages of all databases when memory was reserved last. */
  #pageCount = 0
  #commits = 0

  constructor(
    state: StateMachine,
    epochs: WriterEpochs,
    sql: Pick<SqlClient, 'ask'>,
    storage: Pick<GroupStorage, 'checkpoint'>,
    { memoryBytesMax }: Pick<NodeLimits, 'memoryBytesMax'>,
  ) {
    this.#state = state
    this.#epochs = epochs
    this.#sql = sql
    this.#storage = storage
    this.#pagesMax = memoryBytesMax / PAGE_BYTES
  }

  /** Returns whether the entry may be applied now. If not, calls `resume` as soon as it may. */
  admits(payload: EntryPayload | undefined, resume: () => void): boolean {
    const { pageCount } = this.#state.databases
    // A leader has executed what it applies: the pages are in memory.
    if (pageCount < this.#pagesMax * LARGE_RATIO || this.#epochs.term > 0) return true
    const database = payload && this.#changedBy(payload)
    if (database === undefined) return true
    this.#onCheckpoint()
    const hasGrown = pageCount - this.#pageCount > this.#pagesMax * GROWTH_RATIO
    const isDue = ++this.#commits > COMMITS_MAX || hasGrown
    if (this.#changed.has(database) && !isDue) return true
    this.#changed.add(database)
    this.#pageCount = pageCount
    this.#commits = 0
    this.#sql.ask({ kind: 'reserveMemory', database }, resume)
    return false
  }

  /** The database whose pages are needed to apply the entry. */
  #changedBy({ body }: EntryPayload): number | undefined {
    const { databases } = this.#state
    switch (body.kind) {
      case 'commit':
      case 'fragment':
        return databases.get(body.value.database)?.id
      case 'groupCommit':
        return databases.get(body.value.commit.database)?.id
      case 'copyDatabase':
        return databases.find(body.value.source)?.id
      default:
        return undefined
    }
  }

  /** After a checkpoint, all databases can be evicted again. */
  #onCheckpoint(): void {
    const { index } = this.#storage.checkpoint ?? { index: 0 }
    if (index !== this.#checkpointIndex) this.#changed.clear()
    this.#checkpointIndex = index
  }
}
