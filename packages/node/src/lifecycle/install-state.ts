import type { PageWrite } from '@quorumlite/pages'
import type { Engine, PageStore } from '@quorumlite/sqlite'
import type { GroupStorage } from '@quorumlite/storage'
import { QuorumliteError, toPlacement, type Member } from '@quorumlite/wire'
import type { StartProgress } from '../api/options.ts'
import type { Database } from '../replica/state-machine/database-catalog.ts'
import type { StateMachine } from '../replica/state-machine/state-machine.ts'

export interface InstallOptions {
  /** Called repeatedly with the pages that are verified and written. */
  readonly onProgress?: ((progress: StartProgress) => void) | undefined
  /** Ends the work with ABORTED. Nothing has changed then. */
  readonly signal?: AbortSignal | undefined
}

const BATCH_PAGES = 1_024

/** Adds a member, and makes it the whole configuration. */
export function setOnlyVoter(
  state: StateMachine,
  node: Pick<Member, 'nodeId' | 'peerId' | 'storageId'> & Partial<Member>,
): void {
  // The node records its name and addresses when it runs.
  const unknown = { name: '', entry: '', addresses: [] }
  state.members.put({
    ...unknown,
    ...node,
    ...toPlacement(undefined),
    spare: false,
    provisional: false,
  })
  const others = { learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false }
  state.confState = { voters: [node.nodeId], ...others }
}

/**
 * Replaces checkpoint, pages and log of a stopped node, as a snapshot does: with one atomic write
 * at the end. `fill` puts the verified content of a database into an empty store. With `keepsLog`,
 * the state is that after an entry of the log, which stays as it is.
 */
export async function installState(
  storage: GroupStorage,
  engine: Engine,
  state: StateMachine,
  fill: (database: Database, store: PageStore) => Promise<void>,
  { onProgress, signal, keepsLog }: InstallOptions & { readonly keepsLog?: boolean },
): Promise<void> {
  const { appliedIndex: index, appliedTerm: term, confState, databases } = state
  const staging = await storage.beginInstall()
  // Small databases share their synced writes.
  const batch: PageWrite[] = []
  let pages = 0
  const flush = async (): Promise<void> => {
    if (signal?.aborted) throw new QuorumliteError('ABORTED', 'aborted: nothing was changed')
    pages += batch.length
    await staging.putPages(batch.splice(0))
    onProgress?.({ pages, pagesTotal: databases.pageCount })
  }
  try {
    for (const database of databases.all()) {
      using store = engine.createStore(String(database.id))
      await fill(database, store)
      for (const page of copyPages(store)) {
        batch.push({ ...page, database: database.id, changedIndex: index })
        if (batch.length === BATCH_PAGES) await flush()
      }
    }
    await flush()
    const checkpoint = { index, term, confState, state: state.encode() }
    await staging.finish(checkpoint, keepsLog ? undefined : { term, vote: 0, commit: index })
  } finally {
    await staging.abort()
  }
}

function* copyPages(store: PageStore): Generator<Omit<PageWrite, 'database'>> {
  using pin = store.pin()
  for (let from: number | undefined = 1; from !== undefined;) {
    const { pages, next } = pin.changedPages(0, from, BATCH_PAGES)
    for (const { pgno, data, hash } of pages) if (data) yield { pgno, data: data.slice(), hash }
    from = next
  }
}
