import type { Failure } from '@quorumlite/wire'
import { failure } from '../execution/errors.ts'
import type { MemoryReclaimer } from '../execution/heap-usage.ts'
import type { PinDatabasesCommand, ReadPinnedPagesCommand } from '../protocol/page-messages.ts'
import type { SendReport } from '../protocol/messages.ts'
import type { Databases } from './databases.ts'
import type { EvictedDatabases } from './evicted-databases.ts'

/** Pins databases for checkpoints and snapshots, and reads their pages. */
export class CheckpointReads {
  readonly #databases: Databases
  readonly #evicted: EvictedDatabases
  readonly #memory: MemoryReclaimer
  readonly #report: SendReport

  constructor(
    databases: Databases,
    evicted: EvictedDatabases,
    memory: MemoryReclaimer,
    report: SendReport,
  ) {
    this.#databases = databases
    this.#evicted = evicted
    this.#memory = memory
    this.#report = report
  }

  /** Answers when all databases are pinned, also those that have to be loaded first. */
  pin({ requestId, pin }: PinDatabasesCommand): void {
    const { pins } = this.#databases
    const resident = this.#memory.retry(() => pins.pin(pin, this.#databases.entries()))
    const { unchanged, pending } = this.#evicted.pin(pin)
    pins.whenComplete(pin, pending, (added) => {
      if (!added) return this.#report({ kind: 'refused', requestId, failure: replaced() })
      const databases = [...resident, ...unchanged, ...added]
      this.#report({ kind: 'pinned', requestId, pin, databases })
    })
  }

  read(command: ReadPinnedPagesCommand): void {
    const { requestId, pin, database } = command
    const found = this.#databases.pins.read(pin, database, command)
    if (!found) return this.#report({ kind: 'refused', requestId, failure: replaced() })
    const { pages, next, buffer } = found
    this.#report({ kind: 'pinnedPages', requestId, pages, next }, [buffer])
  }
}

function replaced(): Failure {
  return failure('ABORTED', 'the pinned versions were replaced by a snapshot')
}
