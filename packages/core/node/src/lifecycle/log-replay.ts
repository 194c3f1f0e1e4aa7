import assert from 'node:assert'
import { ConfChangeType, type ConfChange, type ConfState, type Entry } from '@quorumlite/raft'
import { BlockSet } from '@quorumlite/pages'
import { PageStoreError, type Engine } from '@quorumlite/sqlite'
import type { ReplicaStorage, SnapshotStaging } from '@quorumlite/storage'
import { decodePayload, StateMachine } from '../replica/state-machine/state-machine.ts'
import { StagedDatabases } from './staged-databases.ts'
import { checksumMismatch, damagedDatabase, verifyPages } from './verify-pages.ts'

/** A change of the pages of a database. */
type Step = { readonly database: number; readonly name: string } & (
  | { readonly kind: 'create'; readonly page1: Uint8Array }
  | { readonly kind: 'copy'; readonly source: number }
  /** Log indexes of the commit and of its fragments. */
  | { readonly kind: 'commit'; readonly index: number; readonly fragments: readonly number[] }
)

const READ_BYTES = 8 << 20
const STEPS_PER_REPORT = 256

/**
 * Applies the whole log of a stopped node to its last checkpoint. Entries after the commit index
 * are applied too, because a client may learn of a commit before this node does. The constructor
 * only builds the state machine and writes nothing; `stage` then writes the pages.
 */
export class LogReplay {
  /** The state machine after the last entry that was applied. */
  readonly state: StateMachine
  readonly #storage: ReplicaStorage
  /** The page count of each database whose replay begins with its own pages on disk, by id. */
  readonly #pageCounts = new Map<number, number>()
  readonly #steps: Step[] = []

  /** The replay keeps only the voters of the Raft configuration in `state` up to date. */
  constructor(storage: ReplicaStorage) {
    assert(storage.checkpoint, 'the node has the state of a cluster')
    this.#storage = storage
    this.state = StateMachine.decode(storage.checkpoint.state)
    for (const { id, pageCount } of this.state.databases.stored())
      this.#pageCounts.set(id, pageCount)
    const end = storage.lastIndex() + 1
    while (this.state.appliedIndex + 1 < end) {
      for (const entry of storage.entries(this.state.appliedIndex + 1, end, READ_BYTES))
        this.#apply(entry)
    }
  }

  /**
   * Turns the staged pages of the checkpoint into the pages of `state`. It writes only the pages
   * that the log changes, so forked databases keep sharing blocks, and marks them as changed at
   * `changedIndex`. Then it reads and verifies all pages, because the caller may give up the copies
   * of other nodes. Yields the number of pages that are verified so far.
   *
   * @throws QuorumliteError STORAGE_DAMAGED
   */
  async *stage(
    staging: SnapshotStaging,
    engine: Engine,
    changedIndex: number,
  ): AsyncGenerator<number> {
    const pageCounts = new Map(this.#pageCounts)
    using databases = new StagedDatabases(staging, engine, pageCounts, changedIndex)
    for (const [i, step] of this.#neededSteps().entries()) {
      if (i % STEPS_PER_REPORT === 0) yield 0
      await this.#take(step, databases).catch((cause: unknown) => {
        throw cause instanceof PageStoreError ? damagedDatabase(step.name, cause.message) : cause
      })
    }
    await databases.flush()
    const intact = new BlockSet()
    let done = 0
    for (const database of this.state.databases.all()) {
      const map = staging.mapOf(database.id)
      for await (const found of verifyPages(map, database.name, engine, intact)) {
        if (typeof found !== 'number') throw found
        yield done + found
      }
      const mismatch = checksumMismatch(map, database)
      if (mismatch) throw mismatch
      done += database.pageCount
    }
  }

  #apply(entry: Entry): void {
    const { index } = entry
    const result = this.state.apply(entry, (change) => changeVoters(this.state.confState, change))
    if (result.kind === 'committed' && result.pages) {
      const { id: database, name } = result.database
      const fragments = result.fragmented?.indexes ?? []
      this.#steps.push({ kind: 'commit', database, name, index, fragments })
    } else if (result.kind === 'created') {
      const { id: database, name } = result.database
      this.#steps.push({ kind: 'create', database, name, page1: result.page1 })
    } else if (result.kind === 'adopted') {
      const { id: database, name } = result.database
      this.#steps.push({ kind: 'copy', database, name, source: result.draft.id })
    } else if (result.kind === 'copied') {
      const { id: database, name } = result.database
      this.#steps.push({ kind: 'copy', database, name, source: result.source.id })
    }
  }

  /**
   * Returns the steps without those for databases that are dropped later in the log. The pages of
   * such a database may be damaged.
   */
  #neededSteps(): Step[] {
    const needed = new Set([...this.state.databases.all()].map(({ id }) => id))
    const isNeeded = (step: Step): boolean => {
      if (!needed.has(step.database)) return false
      if (step.kind !== 'commit') needed.delete(step.database)
      if (step.kind === 'copy') needed.add(step.source)
      return true
    }
    return this.#steps.toReversed().filter(isNeeded).reverse()
  }

  async #take(step: Step, databases: StagedDatabases): Promise<void> {
    if (step.kind === 'create') return databases.create(step.database, step.page1)
    if (step.kind === 'copy') return databases.copy(step.source, step.database)
    const { database, index, fragments } = step
    const store = await databases.open(database)
    for (const fragment of fragments) store.stageFragment(this.#pagesAt(fragment))
    if (fragments.length > 0) store.applyStaged(this.#pagesAt(index))
    else store.apply(this.#pagesAt(index))
  }

  #pagesAt(index: number): Uint8Array {
    const body = decodePayload(this.#storage.entries(index, index + 1, Infinity)[0]!)?.body
    if (body?.kind === 'groupCommit') return body.value.commit.pages
    assert(body?.kind === 'commit' || body?.kind === 'fragment', 'the entry has pages')
    return body.value.pages
  }
}

/**
 * Applies a configuration change to the voters only, without joint configurations. That is enough
 * where the voters are only shown to the operator.
 */
function changeVoters(confState: ConfState, { changes }: ConfChange): ConfState {
  const voters = new Set(confState.voters)
  for (const { type, nodeId } of changes) {
    if (type === ConfChangeType.addVoter) voters.add(nodeId)
    else if (type !== ConfChangeType.update) voters.delete(nodeId)
  }
  return { ...confState, voters: [...voters] }
}
