import { randomUUID } from 'node:crypto'
import { type FileHandle, open } from 'node:fs/promises'
import { join } from 'node:path'
import { type Client, type ImportOptions, WriteError } from '@quorumlite/client'
import { reachesFleet } from '@quorumlite/client/internal'
import type { Clock } from '@quorumlite/runtime'
import { checkDatabaseName, PAGE_BYTES, QuorumliteError } from '@quorumlite/wire'
import type { RestoreIntoOptions } from '../api/options.ts'
import type { RestoredDatabase } from '../api/results.ts'
import { STAGED_PREFIX } from '../objects/lifetimes.ts'
import type { Origin } from '../stores/cluster-store.ts'
import { restoreFile } from './restore-file.ts'
import { createScratchDirectory } from './scratch-directory.ts'

const CHUNK_BYTES = 256 << 10

export async function restoreInto(
  origin: Origin,
  client: Client,
  database: string,
  options: RestoreIntoOptions & { readonly clock: Clock },
): Promise<RestoredDatabase> {
  const { as: name = database, replace, signal, onProgress } = options
  checkDatabaseName(name)
  const call = { ...(signal && { signal }) }
  const present = await client.databases(call)
  const exists = present.some((each) => each.name === name)
  if (exists && !replace) {
    throw new QuorumliteError('DATABASE_EXISTS', `database '${name}' already exists`, {
      hint: "Choose a different name with the 'as' option (--as), or overwrite the database with 'replace' (--replace).",
    })
  }
  await using scratch = await createScratchDirectory(options.scratchDirectory)
  const path = join(scratch.path, 'database')
  const restored = await restoreFile(origin.store, database, path, {
    ...options,
    keepsPages: true,
    timeline: origin.timeline ?? options.timeline,
  })
  const size = restored.pageCount * PAGE_BYTES
  // The file is closed before its directory is deleted, even if an upload has stopped halfway.
  const file = await open(path)
  await using _file = { [Symbol.asyncDispose]: () => file.close() }
  const source = { size, stream: () => readChunks(file) }
  const load: ImportOptions = {
    ...call,
    onProgress: ({ phase, bytes }) => onProgress?.({ phase, bytes, bytesTotal: size }),
  }
  if (exists) {
    await client.importDatabase(name, source, { ...load, replace: true })
    return restored
  }
  // The database is imported under a temporary name and then copied. Unlike an import, a copy fails
  // if another client has taken the name meanwhile.
  const staged = STAGED_PREFIX + randomUUID()
  // In a fleet, a restored copy of a pinned database is pinned to the original's current cluster,
  // or to its former cluster if the original no longer exists.
  const { cluster, isPinned } = present.find((each) => each.name === database) ?? origin
  const isFleet = reachesFleet(client)
  await client.createDatabase(staged, { ...call, ...(isFleet && isPinned && { cluster }) })
  try {
    // The archived limit may be below the size of the database, which would fail the import.
    const bytesMax = Math.max(restored.pagesMax * PAGE_BYTES, size)
    if (restored.pagesMax > 0) await client.setSizeLimit(bytesMax, { database: staged })
    await client.importDatabase(staged, source, load)
    await client.copyDatabase(staged, name, {
      ...call,
      ...(isFleet && { replaceMissing: name === database }),
    })
  } catch (cause) {
    // A failure of this cleanup is ignored, because it would hide the original error.
    await client.dropDatabase(staged).catch(() => undefined)
    throw cause
  }
  await client.dropDatabase(staged).catch((cause: QuorumliteError) => {
    const message = `database '${name}' was restored, but its temporary copy '${staged}' could not be dropped: ${cause.message}`
    const hint = 'Do not repeat the restore. Drop the temporary copy.'
    throw new WriteError(cause.code, 'executed', message, { cause, hint, retryable: false })
  })
  return restored
}

async function* readChunks(file: FileHandle): AsyncGenerator<Uint8Array> {
  for (let offset = 0; ;) {
    const buffer = Buffer.allocUnsafe(CHUNK_BYTES)
    const { bytesRead } = await file.read(buffer, 0, CHUNK_BYTES, offset)
    if (bytesRead === 0) return
    offset += bytesRead
    yield buffer.subarray(0, bytesRead)
  }
}
