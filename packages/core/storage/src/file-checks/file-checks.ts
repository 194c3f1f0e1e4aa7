// Detects that the files of an open storage were deleted or replaced. Writes do not reveal that:
// they go to open descriptors, which keep working after a file has lost its name.

import type { QuorumliteError } from '@quorumlite/wire'

import type { DiskQueue } from '../disk-queue.ts'
import { lost } from '../errors.ts'
import type { Journal } from '../journal/journal.ts'
import { FileReader } from './file-reader.ts'
import { IdentityCheck } from './identity-check.ts'
import { JournalCheck } from './journal-check.ts'
import { LevelCheck } from './leveldb-check.ts'

export interface StoragePaths {
  readonly rows: string
  readonly blocks: string
  readonly journal: string
  /** A file that exists while the storage is open, and whose content has no meaning. */
  readonly marker: string
}

interface FileCheck {
  /** Describes what was lost, if anything. Rejects if it cannot tell. */
  findLoss(isFinal: boolean): Promise<string | undefined>
}

export class FileChecks {
  readonly #identity: IdentityCheck
  readonly #checks: readonly FileCheck[]
  #result: Promise<QuorumliteError | undefined> = Promise.resolve(undefined)

  /** Both LevelDB databases must be open. */
  constructor(paths: StoragePaths, disk: DiskQueue, journal: Journal, storageId: string) {
    const reader = new FileReader(disk)
    const contentChecks = [
      new JournalCheck(paths.journal, reader, journal, storageId),
      new LevelCheck(paths.rows, reader),
      new LevelCheck(paths.blocks, reader),
    ]
    this.#identity = new IdentityCheck(paths.marker, disk)
    this.#checks = [this.#identity, ...contentChecks]
  }

  /** Resolves with a STORAGE_LOST error if this or an earlier run has found a loss. Never rejects. */
  run(isFinal = false): Promise<QuorumliteError | undefined> {
    this.#result = this.#result.then((earlier) => earlier ?? this.#run(isFinal))
    return this.#result
  }

  /** Runs the checks a last time. */
  close(): Promise<QuorumliteError | undefined> {
    return this.run(true).finally(() => this.#identity.close())
  }

  async #run(isFinal: boolean): Promise<QuorumliteError | undefined> {
    for (const check of this.#checks) {
      // An error such as EMFILE or EIO is no evidence of a loss. The next run tries again.
      const loss = await check.findLoss(isFinal).catch(() => undefined)
      if (loss !== undefined) return lost(loss)
    }
    return undefined
  }
}
