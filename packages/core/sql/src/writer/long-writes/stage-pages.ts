import { JoinedCommits, type PageStore } from '@quorumlite/sqlite'
import { errorToFailure, type Failure, memoryLow } from '@quorumlite/wire'
import { isOutOfMemory } from '../../execution/errors.ts'
import type { MemoryReclaimer } from '../../execution/heap-usage.ts'
import type { WriteThread } from '../write-threads.ts'

/**
 * Fetches the written pages from a write thread, and makes them a speculative commit. They come one
 * part at a time, so that other databases are served in between.
 */
export function stagePages(
  thread: WriteThread,
  requestId: number,
  { store, memory }: { readonly store: PageStore; readonly memory: MemoryReclaimer },
  done: (failure?: Failure) => void,
): void {
  const joined = new JoinedCommits()
  const askNext = (): void =>
    thread.ask({ kind: 'encode', requestId, onBlank: false }, ({ pages, failure }) => {
      if (failure) return done(failure)
      const fragment = pages && joined.add(pages)
      try {
        memory.retry(() => {
          if (fragment) store.stageFragment(fragment)
          else store.applyStaged(joined.header, { speculative: true })
        })
      } catch (error) {
        if (!isOutOfMemory(error)) throw error
        return done(
          errorToFailure(memoryLow('not enough memory for the pages changed by the write', 0)),
        )
      }
      if (fragment) askNext()
      else done()
    })
  askNext()
}
