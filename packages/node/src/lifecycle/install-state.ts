import type { GroupStorage, SnapshotStaging } from '@quorumlite/storage'
import { QuorumliteError, toPlacement, type Member } from '@quorumlite/wire'
import type { StartProgress } from '../api/options.ts'
import type { StateMachine } from '../replica/state-machine/state-machine.ts'

export interface InstallOptions {
  /** Called repeatedly with the pages that are verified and written. */
  readonly onProgress?: ((progress: StartProgress) => void) | undefined
  /** Ends the work with ABORTED. Nothing has changed then. */
  readonly signal?: AbortSignal | undefined
}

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
 * at the end. `stage` turns the pages of the last checkpoint, if there is one, into the verified
 * pages of `state`, and yields how many of them are done. With `keepsLog`, the state is that after an
 * entry of the log, which stays as it is.
 */
export async function installState(
  storage: GroupStorage,
  state: StateMachine,
  stage: (staging: SnapshotStaging) => AsyncIterable<number>,
  { onProgress, signal, keepsLog }: InstallOptions & { readonly keepsLog?: boolean },
): Promise<void> {
  const { appliedIndex: index, appliedTerm: term, confState, databases } = state
  const pagesTotal = databases.pageCount
  const report = (pages: number): void => {
    if (signal?.aborted) throw new QuorumliteError('ABORTED', 'aborted: nothing was changed')
    onProgress?.({ pages, pagesTotal })
  }
  const staging = await storage.beginInstall({ merge: storage.checkpoint !== undefined })
  try {
    for await (const pages of stage(staging)) report(pages)
    report(pagesTotal)
    staging.keepOnly(new Set([...databases.all()].map(({ id }) => id)))
    const checkpoint = { index, term, confState, state: state.encode() }
    await staging.finish(checkpoint, keepsLog ? undefined : { term, vote: 0, commit: index })
  } finally {
    await staging.abort()
  }
}
