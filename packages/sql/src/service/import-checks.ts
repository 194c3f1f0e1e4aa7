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

  start(command: ImportCommand): void {
    const { engine, memory, scheduler } = this.#services
    const { requestId, database, file } = command
    const copy = memory.retry(() => engine.createStore(`import ${requestId}`))
    const finish = (failure: Failure | undefined): void => {
      this.#threads?.closeStore(copy, CHECK_ENDED)
      copy[Symbol.dispose]()
      this.#onChecked({ ...command, isChecked: true, failure })
    }
    const failure = writeFile(this.#services, copy, database, file)
    if (failure) return finish(failure)
    copy.publish(1)
    if (!this.#threads) return finish(this.#checkHere(copy))
    this.#copies.set(requestId, copy)
    this.#threads.check(requestId, copy, (found) =>
      scheduler.defer(() => {
        if (this.#copies.delete(requestId)) finish(found)
      }),
    )
  }

  /** Refuses the imports that are being checked. They must not reach a writer in a later term. */
  refuseAll(why: Failure): void {
    for (const [requestId, copy] of this.#copies) {
      this.#threads?.closeStore(copy, why)
      copy[Symbol.dispose]()
      this.#services.report({ kind: 'refused', requestId, failure: why })
    }
    this.#copies.clear()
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
      engine.setTimeLimit(limits.statementTimeLimitMs)
    }
  }
}
