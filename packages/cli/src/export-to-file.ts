import { existsSync } from 'node:fs'
import { link, lstat, open, rename, rm, writeFile, type FileHandle } from 'node:fs/promises'
import { dirname } from 'node:path'
import type { Database, ExportOptions } from '@quorumlite/client'
import { syncDirectory, syncFile } from '@quorumlite/runtime'
import { QuorumliteError, toFileError } from '@quorumlite/wire'
import { makePortable } from './make-portable.ts'

export interface ExportFileOptions extends ExportOptions {
  /** Replaces an existing file. */
  readonly replace?: boolean
  /** Removes what other builds of SQLite lack for decimal and time columns. */
  readonly portable?: boolean
  readonly onProgress?: (bytes: number, bytesTotal: number) => void
}

export interface ExportedFile {
  readonly bytes: number
  /** The node that has exported it, and the log index that it reflects. */
  readonly nodeId: number
  readonly index: number
}

/**
 * Exports a database to a file with mode 0600. It is written as `FILE.tmp`, and renamed when it is
 * complete and on disk. After an error the temporary file is removed.
 *
 * @throws QuorumliteError DISK_FULL; INVALID_ARGUMENT if the file cannot be written; the errors of
 * `Database.export`
 */
export async function exportToFile(
  database: Database,
  file: string,
  { replace, portable, onProgress, ...options }: ExportFileOptions = {},
): Promise<ExportedFile> {
  if (!replace && existsSync(file)) throw fileExists(file)
  const partial = `${file}.tmp`
  await using stream = database.export(options)
  // The head of the export is requested before the file is created, so that an error leaves no
  // file.
  const { bytesTotal, nodeId, position } = await stream.head().catch((error: unknown) => {
    throw options.consistency === 'stale' ? error : withRescueHint(error)
  })
  let ownsName = false
  try {
    // If another export still writes this temporary file, it continues with the unlinked file, and
    // fails at its end.
    await rm(partial, { force: true })
    // An exclusive open follows no symbolic link.
    const output = await open(partial, 'wx', 0o600)
    try {
      let bytes = 0
      for await (const chunk of stream) {
        await output.writeFile(chunk)
        bytes += chunk.length
        onProgress?.(bytes, bytesTotal)
      }
      if (portable && (await hasName(output, partial))) makePortable(partial)
      await syncFile(output)
    } finally {
      ownsName = await hasName(output, partial)
      await output.close()
    }
    if (!ownsName) throw replacedByOther(file)
    await (replace ? rename : renameExclusively)(partial, file)
    await syncDirectory(dirname(file))
  } catch (cause) {
    if (ownsName) await rm(partial, { force: true })
    throw toFileError(file, cause)
  }
  return { bytes: bytesTotal, nodeId, index: position.index }
}

/** Unlike `rename`, fails if the name exists. */
async function renameExclusively(partial: string, file: string): Promise<void> {
  try {
    await link(partial, file)
  } catch {
    // Either the name exists, or the file system has no hard links. In the second case, an empty
    // file reserves the name.
    await writeFile(file, '', { flag: 'wx' }).catch((cause: NodeJS.ErrnoException) => {
      throw cause.code === 'EEXIST' ? fileExists(file) : cause
    })
    return rename(partial, file)
  }
  await rm(partial, { force: true })
}

async function hasName(output: FileHandle, name: string): Promise<boolean> {
  const own = await output.stat()
  const named = await lstat(name).catch(() => undefined)
  return named?.ino === own.ino && named.dev === own.dev
}

function fileExists(file: string): QuorumliteError {
  return new QuorumliteError('INVALID_ARGUMENT', `${file} already exists`, {
    hint: 'Choose a different file name, or pass --replace.',
  })
}

function replacedByOther(file: string): QuorumliteError {
  return new QuorumliteError(
    'INVALID_ARGUMENT',
    `another export to ${file} was started before this one finished`,
    {
      hint: 'Export to different files, or run the exports one at a time.',
    },
  )
}

/**
 * Adds the hint to export from a remaining node to NO_LEADER and TIMEOUT errors. A client that has
 * never seen a leader cannot tell a lost majority from a slow start, and reports a timeout.
 */
function withRescueHint(error: unknown): unknown {
  if (!(error instanceof QuorumliteError)) return error
  const { code, message } = error
  if (code !== 'NO_LEADER' && code !== 'TIMEOUT') return error
  return new QuorumliteError(code, message, {
    cause: error,
    hint: 'If a majority of the nodes are down, use `quorumlite export --consistency stale` to export the data from a surviving node. The most recent writes may be missing.',
  })
}
