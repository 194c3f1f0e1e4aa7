import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { Page, StoredDatabase } from '@quorumlite/client'
import type { Clock } from '@quorumlite/runtime'
import { isServing, PAGE_BYTES, QuorumliteError, toFileError } from '@quorumlite/wire'
import { damaged } from '../api/archive-error.ts'
import type { ReadClusterOptions } from '../api/options.ts'
import type { ArchivedCluster } from '../api/results.ts'
import { DirectoryStore } from '../stores/directory-store.ts'
import { collect, mapAhead } from '../waiting.ts'
import { PageFile } from './page-file.ts'
import { accessAt } from './past-access.ts'
import type { PastState, Target } from './past-state.ts'
import { Restorer, type Selection } from './restorer.ts'
import { runPlan } from './apply-restore-plan.ts'
import { createScratchDirectory } from './scratch-directory.ts'
import type { TimelineReader } from './timeline-reader.ts'

type Options = ReadClusterOptions & { readonly clock: Clock; readonly signal: AbortSignal }

export const selectAll: Selection = (state) => Promise.resolve([...state.databases.keys()])

/** Opens all databases at the target state. `onClose` is called when the result is closed. */
export async function readCluster(
  reader: TimelineReader,
  target: Target,
  options: Options,
  onClose: () => void = () => undefined,
): Promise<ArchivedCluster> {
  const scratch = await createScratchDirectory(options.scratchDirectory)
  const close = async (): Promise<void> => {
    onClose()
    await scratch[Symbol.asyncDispose]()
  }
  try {
    const { state, databases } = await new Restorer(reader, target).run(selectAll, (state) =>
      describeAll(
        reader,
        state,
        new DirectoryStore(scratch.path, options.signal, { singleArchiver: true }),
      ),
    )
    // A restore that works around damage must reach this same index, even if the archive has grown
    // since.
    const restorer = new Restorer(reader, { index: state.moment.index })
    const { databasePagesMax, policy } = state.catalog
    const bytesTotal = databases.reduce((sum, { pageCount }) => sum + pageCount * PAGE_BYTES, 0)
    const ids = new Set(databases.map(({ id }) => id))
    let [bytesDone, calls] = [0, 0]
    async function* readPages(id: number): AsyncGenerator<Page[]> {
      if (!ids.has(id))
        throw new QuorumliteError('DATABASE_NOT_FOUND', `database with ID ${id} does not exist`)
      const path = join(scratch.path, `database-${calls++}`)
      const onProgress: Options['onProgress'] = ({ phase, bytes }) => {
        if (phase === 'restoring')
          options.onProgress?.({ phase, bytes: bytesDone + bytes, bytesTotal })
      }
      try {
        using file = new PageFile(path)
        const restore = async (from: PastState): Promise<void> =>
          runPlan(reader, await from.plan(id), file, { ...options, onProgress })
        await restorer.run(() => Promise.resolve([id]), restore, {
          start: state,
          selectNearest: selectAll,
        })
        bytesDone += file.pageCount * PAGE_BYTES
        yield* file.pages()
      } catch (cause) {
        throw toFileError(path, cause)
      } finally {
        await rm(path, { force: true })
      }
    }
    return {
      ...reader.layout.stateAt(state.moment),
      databases,
      databasePagesMax,
      policy,
      ...accessAt(state),
      get damaged() {
        return [...reader.damage.keys()]
      },
      readPages,
      close,
      [Symbol.asyncDispose]: close,
    }
  } catch (error) {
    await close()
    throw error
  }
}

async function describeAll(
  reader: TimelineReader,
  state: PastState,
  scratch: DirectoryStore,
): Promise<{ readonly state: PastState; readonly databases: StoredDatabase[] }> {
  const { store } = reader.layout
  const ids = [...state.databases.keys()].toSorted((a, b) => a - b)
  const shared = (await state.load(ids)).filter(({ sections }) => sections.length > 3)
  if (store.kind !== 'directory')
    await collect(mapAhead(shared, store.concurrency, (it) => reader.copySegment(it, scratch)))
  const databases = await collect(mapAhead(ids, store.concurrency, (id) => state.describe(id)))
  const visible = databases.filter(({ provisional }) => !provisional)
  const names = visible.filter(isServing).map(({ name }) => name)
  if (new Set(names).size < names.length) {
    const problem = 'or a later segment is corrupt: two databases have the same name'
    throw reader.note(damaged(reader.layout.catalog(state.catalog), problem))
  }
  return { state, databases: visible }
}
