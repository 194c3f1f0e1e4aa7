import type { PageStore } from '@quorumlite/sqlite'
import type { Failure } from '@quorumlite/wire'
import { connectOrRefuse, failure as toFailure, toStatementFailure } from '../execution/errors.ts'
import { checkContent } from '../import/content-check.ts'
import type { ImportCommand } from '../protocol/request-messages.ts'
import type { ReaderThreads } from '../reader/reader-threads.ts'
import { writeFile } from '../writer/database-import.ts'
import type { WriterServices } from '../writer/writer-services.ts'

const CHECK_ENDED = toFailure('ABORTED', 'the check of the file has ended')

/** Checks files before they enter the queue of a writer: on a copy, in a reader thread, so that no write waits for the check. */
export class ImportChecks {
  readonly #services: WriterServices
  readonly #threads: ReaderThreads | undefined
  readonly #onChecked: (command: ImportCommand) => void
  /** The copies that threads are checking, by request id. */
  readonly #copies = new Map<number, PageStore>()
  readonly #waiting: ImportCommand[] = []

  /** Without `threads`, files are checked in this thread. */
  constructor(
    services: WriterServices,
    threads: ReaderThreads | undefined,
    onChecked: (command: ImportCommand) => void,
  ) {
    this.#services = services
    this.#threads = threads
    this.#onChecked = onChecked
  }

  /** `mayWait`: for a checkpoint, if the memory has no room for the copy. */
  start(command: ImportCommand, mayWait: boolean = true): void {
    const { engine, memory, scheduler, report } = this.#services
    const { requestId, database, file } = command
    let copy: PageStore | undefined
    const finish = (failure: Failure | undefined): void => {
      // Without an engine, no writer can record the failure.
      if (failure && engine.closed) return report({ kind: 'refused', requestId, failure })
      if (copy) this.#discard(copy, CHECK_ENDED)
      if (failure?.code === 'MEMORY_LOW' && mayWait) {
        memory.reclaim()
        if (memory.isAwaitingCheckpoint) return void this.#waiting.push(command)
      }
      this.#onChecked({ ...command, isChecked: true, failure })
    }
    try {
      copy = connectOrRefuse(() => engine.createStore(`import ${requestId}`))
    } catch (error) {
      return finish(toStatementFailure(error, {}))
    }
    const failure = writeFile(this.#services, copy, database, file)
    if (failure) return finish(failure)
    copy.publish(1)
    if (!this.#threads) return finish(this.#checkHere(copy))
    this.#copies.set(requestId, copy)
    this.#threads.check(requestId, command, copy, (found) =>
      scheduler.defer(() => {
        if (this.#copies.delete(requestId)) finish(found)
      }),
    )
  }

  /** Refuses the imports that are being checked. They must not reach a writer in a later term. */
  refuseAll(why: Failure): void {
    const waiting = this.#waiting.splice(0).map(({ requestId }) => requestId)
    for (const requestId of [...this.#copies.keys(), ...waiting]) {
      this.#services.report({ kind: 'refused', requestId, failure: why })
    }
    for (const copy of this.#copies.values()) this.#discard(copy, why)
    this.#copies.clear()
  }

  onCheckpointFinished(): void {
    for (const command of this.#waiting.splice(0)) this.start(command, false)
  }

  #discard(copy: PageStore, why: Failure): void {
    this.#threads?.closeStore(copy, why)
    copy[Symbol.dispose]()
  }

  #checkHere(copy: PageStore): Failure | undefined {
    const { engine, scheduler, limits } = this.#services
    try {
      using connection = connectOrRefuse(() =>
        copy.connect({ view: 'committed', profile: 'reader' }),
      )
      checkContent(engine, connection, scheduler.clock, limits)
      return undefined
    } catch (error) {
      return toStatementFailure(error, {})
    } finally {
      if (!engine.closed) engine.setTimeLimit(limits.statementTimeLimitMs, 'statementTimeLimitMs')
    }
  }
}
