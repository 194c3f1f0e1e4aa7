// Everything that touches the replica's file, behind calls whose arguments and results can be sent
// to another process.

import { statSync } from 'node:fs'
import { type ChangeBatch, type Cursor, InvalidText } from '@quorumlite/feed'
import { type Omission, QuorumliteError } from '@quorumlite/wire'
import { BUSY_TIMEOUT, type ClaimedFile, claimFile } from './claim-file.ts'
import { fileErrorOf, loadNativeSqlite } from './native-sqlite.ts'
import { ReplicaFile, type StoredStatus } from './replica-file.ts'

/** The properties of `ReplicaFile` after a call. */
export interface FileState {
  readonly path: string
  readonly stored: StoredStatus
  readonly cursor: Cursor | undefined
  readonly isOpen: boolean
  readonly isConsistent: boolean
  readonly hasChangedSchema: boolean
}

export type WriterCalls = ReturnType<typeof createCalls>

export interface WriterRequest {
  readonly method: keyof WriterCalls
  readonly args: readonly unknown[]
}

export interface WriterResponse {
  readonly state: FileState | undefined
  readonly result?: unknown
  /** A QuorumliteError has `code` and `hint`, and an error of SQLite has `errcode`. */
  readonly error?: {
    readonly message: string
    readonly code?: QuorumliteError['code']
    readonly hint?: string | undefined
    readonly errcode?: number | undefined
  }
}

/** Returns a function that answers requests for one file. The first request is `claim`. */
export function createFileWriter(): (request: WriterRequest) => WriterResponse {
  const opened: Opened = {}
  const calls = createCalls(opened)
  return ({ method, args }) => {
    try {
      const result = (calls[method] as (...args: readonly unknown[]) => unknown)(...args)
      return { result, state: stateOf(opened) }
    } catch (cause) {
      const { message, errcode } = cause as { message: string; errcode?: number }
      const own = cause instanceof QuorumliteError && { code: cause.code, hint: cause.hint }
      return { error: { message, errcode, ...own }, state: stateOf(opened) }
    }
  }
}

interface Opened {
  claimed?: ClaimedFile | undefined
  file?: ReplicaFile | undefined
}

function createCalls(opened: Opened) {
  const file = (): ReplicaFile => opened.file!
  return {
    claim(path: string, mode: number | undefined, database: string): void {
      opened.claimed = claimFile(path, mode, loadNativeSqlite())
      opened.file = new ReplicaFile(opened.claimed, database)
    },
    hasMoved: (): boolean => opened.claimed!.hasMoved(),
    begin: (): boolean => file().begin(),
    /** Replaces the open transaction with one that starts from a snapshot. */
    beginReload(): void {
      file().rollBack()
      file().begin()
      file().cursor = undefined
    },
    /** @param invalidTexts the batch's values of that class, which is lost between processes */
    apply(batch: ChangeBatch, invalidTexts: readonly Uint8Array[]): number {
      for (const text of invalidTexts) Object.setPrototypeOf(text, InvalidText.prototype)
      return file().apply(batch)
    },
    erase: (): void => file().erase(),
    setOmitted: (omitted: readonly Omission[]): void => file().setOmitted(omitted),
    commit: (status: Pick<StoredStatus, 'synced_at' | 'error'>): void => file().commit(status),
    rollBack: (): void => file().rollBack(),
    listColumns(): { table: string; columns: string[] }[] {
      const { schema } = file()
      return schema
        .tableNames()
        .map((table) => ({ table, columns: [...schema.columnsOf(table).keys()] }))
    },
    walBytes: (): number =>
      statSync(`${opened.claimed!.path}-wal`, { throwIfNoEntry: false })?.size ?? 0,
    truncateWal: (): number | undefined => truncateWal(opened.claimed!),
    /**
     * Leaves the file without an open transaction and, unless a reader prevents it, with an empty
     * WAL. With `discards`, a file that `claim` has created is deleted.
     */
    release(discards: boolean): void {
      const { claimed } = opened
      opened.claimed = undefined
      try {
        opened.file?.rollBack()
        if (opened.file && claimed?.hasMoved() === false) truncateWal(claimed)
      } catch (error) {
        if (!fileErrorOf(error)) throw error
      } finally {
        claimed?.release(discards)
      }
    },
  }
}

function stateOf({ claimed, file }: Opened): FileState | undefined {
  if (!claimed || !file) return undefined
  const { stored, cursor, isOpen, isConsistent, hasChangedSchema } = file
  return { path: claimed.path, stored, cursor, isOpen, isConsistent, hasChangedSchema }
}

/** Tries once, without waiting. Returns the WAL frame at which a reader has blocked it, if any. */
function truncateWal({ connection }: ClaimedFile): number | undefined {
  connection.exec('pragma busy_timeout = 0')
  try {
    const [row] = connection.prepare('pragma wal_checkpoint(truncate)').all()
    const { busy, checkpointed } = row as { busy: number; checkpointed: number }
    return busy ? checkpointed : undefined
  } finally {
    connection.exec(BUSY_TIMEOUT)
  }
}
