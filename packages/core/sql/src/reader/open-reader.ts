import {
  createReaderEngine,
  type EngineSharing,
  type ReaderEngine,
  type ReaderEngineOptions,
} from '@quorumlite/sqlite'
import { systemClock, systemRandom } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { openPageSource } from '../execution/open-page-source.ts'

/** What a thread needs to read the pages of the SQL worker, as `readerAttached` reports it. */
export interface AttachedReader {
  readonly sharing: EngineSharing
  readonly reader: number
  /**
   * The directory of the blocks, from which a worker thread reads pages on disk. Without it, the
   * engine reads only pages in memory.
   */
  readonly blocks?: string | undefined
}

/**
 * Starts SQLite in this thread, on the pages of the SQL worker.
 *
 * @throws QuorumliteError UNAVAILABLE if the system has no address space for it
 */
export async function openReader(
  { sharing, reader, blocks }: AttachedReader,
  hooks: Pick<ReaderEngineOptions, 'mayGrow' | 'createScratchFile'> = {},
): Promise<ReaderEngine> {
  try {
    const engine = await createReaderEngine({
      sharing,
      reader,
      now: () => systemClock.wallMs(),
      monotonicMs: () => systemClock.nowMs(),
      random: (into) => into.set(systemRandom.bytes(into.length)),
      ...hooks,
    })
    if (blocks !== undefined) engine.setPageSource(await openPageSource(blocks))
    return engine
  } catch (cause) {
    if (!(cause instanceof RangeError)) throw cause
    const hint = 'Use query() instead, which does not require a reader in this thread.'
    throw new QuorumliteError('UNAVAILABLE', 'could not start an SQLite reader: out of memory', {
      hint,
      cause,
    })
  }
}
