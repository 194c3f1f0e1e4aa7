import assert from 'node:assert'
import {
  changeConfiguration,
  ConfChangeType,
  type ConfChange,
  type ConfState,
  type Entry,
} from '@quorumlite/raft'
import { PageStoreError, type PageStore } from '@quorumlite/sqlite'
import type { GroupStorage } from '@quorumlite/storage'
import { QuorumliteError } from '@quorumlite/wire'
import type { Database } from '../replica/state-machine/database-catalog.ts'
import { decodePayload, StateMachine } from '../replica/state-machine/state-machine.ts'

/** How the last content of a database is built: from a base, and the commits after it. */
interface History {
  /** The pages that the disk has under this database id, or the first page of a new database. */
  readonly base:
    | { readonly id: number; readonly pageCount: number }
    | { readonly page1: Uint8Array }
  /** Log indexes of each commit and of its fragments. */
  readonly commits: { readonly index: number; readonly fragments: readonly number[] }[]
}

const READ_BYTES = 8 << 20

/**
 * Applies the whole log of a stopped node, without writing to its disk. Entries after the commit
 * index count too: a node learns of a commit only after the client does. Databases are built one at
 * a time, so that they need not fit into memory together.
 */
export class LogReplay {
  /** After the last entry that was applied. */
  readonly state: StateMachine
  readonly #storage: GroupStorage
  readonly #histories = new Map<number, History>()

  /** With `throughIndex`, it ends there, and the configuration is exact. Otherwise that has only the voters. */
  constructor(storage: GroupStorage, throughIndex?: number) {
    assert(storage.checkpoint, 'the node has the state of a cluster')
    this.#storage = storage
    this.state = StateMachine.decode(storage.checkpoint.state)
    for (const database of this.state.databases.all()) this.#beginOnDisk(database)
    const end = (throughIndex ?? storage.lastIndex()) + 1
    const configure = throughIndex === undefined ? changeVoters : changeExactly
    while (this.state.appliedIndex + 1 < end) {
      for (const entry of storage.entries(this.state.appliedIndex + 1, end, READ_BYTES))
        this.#apply(entry, configure)
    }
  }

  /** Fills an empty store with a database of `state`. @throws QuorumliteError STORAGE_DAMAGED */
  async build({ id, name, checksum }: Database, store: PageStore): Promise<void> {
    const { base, commits } = this.#histories.get(id)!
    try {
      await this.#loadBase(base, store)
      // An interrupted checkpoint of release 0.2 leaves pages that are ahead of their commits, so
      // only the result has a known checksum.
      for (const { index, fragments } of commits) {
        for (const fragment of fragments) store.stageFragment(this.#pagesAt(fragment))
        if (fragments.length > 0) store.applyStaged(this.#pagesAt(index), { verify: false })
        else store.apply(this.#pagesAt(index), { verify: false })
      }
    } catch (cause) {
      throw cause instanceof PageStoreError ? damaged(name, cause.message) : cause
    }
    if (store.checksum !== checksum)
      throw damaged(name, `its checksum is ${store.checksum} instead of ${checksum}`)
  }

  #apply(entry: Entry, configure: typeof changeVoters): void {
    const { index } = entry
    const result = this.state.apply(entry, (change) => configure(this.state.confState, change))
    if (result.kind === 'committed' && result.pages) {
      const fragments = result.fragmented?.indexes ?? []
      this.#histories.get(result.database.id)!.commits.push({ index, fragments })
    } else if (result.kind === 'created') {
      this.#histories.set(result.database.id, { base: { page1: result.page1 }, commits: [] })
    } else if (result.kind === 'copied') {
      // An interrupted checkpoint has written the whole copy, and may have overwritten pages of its
      // source.
      if (index <= (this.#storage.interruptedCheckpoint ?? 0))
        return this.#beginOnDisk(result.database)
      const { base, commits } = this.#histories.get(result.source.id)!
      this.#histories.set(result.database.id, { base, commits: [...commits] })
    }
  }

  #beginOnDisk({ id, pageCount }: Database): void {
    this.#histories.set(id, { base: { id, pageCount }, commits: [] })
  }

  async #loadBase(base: History['base'], store: PageStore): Promise<void> {
    const writer = store.restore()
    if ('page1' in base) {
      writer.put(1, base.page1)
      return writer.finish(1)
    }
    let lastPgno = 0
    for await (const pages of this.#storage.readPages(base.id)) {
      for (const { pgno, data, hash } of pages) writer.put(pgno, data, hash)
      lastPgno = pages.at(-1)?.pgno ?? lastPgno
    }
    const isExact = this.#storage.interruptedCheckpoint === undefined
    writer.finish(isExact ? base.pageCount : Math.max(base.pageCount, lastPgno))
  }

  #pagesAt(index: number): Uint8Array {
    const body = decodePayload(this.#storage.entries(index, index + 1, Infinity)[0]!)?.body
    if (body?.kind === 'groupCommit') return body.value.commit.pages
    assert(body?.kind === 'commit' || body?.kind === 'fragment', 'the entry has pages')
    return body.value.pages
  }
}

/** As the Raft node does: a change that does not fit the configuration has no effect. */
function changeExactly(confState: ConfState, change: ConfChange): ConfState {
  const changed = changeConfiguration(confState, change)
  return typeof changed === 'string' ? confState : changed
}

/** Skips joint configurations: the voters are only shown to the operator. */
function changeVoters(confState: ConfState, { changes }: ConfChange): ConfState {
  const voters = new Set(confState.voters)
  for (const { type, nodeId } of changes) {
    if (type === ConfChangeType.addVoter) voters.add(nodeId)
    else if (type !== ConfChangeType.update) voters.delete(nodeId)
  }
  return { ...confState, voters: [...voters] }
}

function damaged(name: string, why: string): QuorumliteError {
  return new QuorumliteError('STORAGE_DAMAGED', `database '${name}' is corrupt: ${why}`)
}
