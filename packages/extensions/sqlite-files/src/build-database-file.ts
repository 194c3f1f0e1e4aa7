import type { ImportFile } from '@quorumlite/client'
import { type Connection, createEngine, type FunctionDefinition } from '@quorumlite/sqlite'
import { PAGE_BYTES } from '@quorumlite/wire'
import { toImportable } from './read-database-file.ts'
import { TemporaryFile } from './temporary-file.ts'

export interface BuildOptions {
  /** Without a journal, nothing can be rolled back, so `fill` must not continue after an error. */
  readonly hasJournal: boolean
  readonly functions?: readonly FunctionDefinition[] | undefined
}

/**
 * Lets `fill` write to an empty database of any size in a temporary file, on an unrestricted
 * connection, and returns that file.
 *
 * @throws QuorumliteError DISK_FULL; any error of `fill`
 */
export async function buildDatabaseFile(
  { hasJournal, functions }: BuildOptions,
  fill: (connection: Connection) => Promise<void>,
): Promise<ImportFile> {
  using owner = await createEngine({ localReaders: true })
  const blank = owner.createStore('import')
  const restore = blank.restore()
  restore.put(1, owner.blankPage1())
  restore.finish(1)
  const file = new TemporaryFile()
  // The overlay keeps its pages in its first scratch file. That file is the result and has to
  // outlive the overlay, so the overlay gets a `close` that does nothing.
  const first = [{ read: file.read.bind(file), write: file.write.bind(file), close() {} }]
  using engine = owner.createLocalReader(
    owner.attachReader(),
    () => first.pop() ?? new TemporaryFile(),
  )
  if (functions) engine.defineFunctions(functions)
  using overlay = engine
    .open(blank.address)
    .beginOverlay({ pagesMax: Infinity, hasJournal, profile: 'unrestricted' })
  try {
    await fill(overlay.connection)
  } catch (error) {
    file.close()
    throw overlay.scratchFailure ?? error
  }
  return toImportable(file.content(overlay.changes.pageCount * PAGE_BYTES))
}
