import type { Failure } from '@quorumlite/wire'
import { failure } from '../../execution/errors.ts'
import { setupOf } from './long-write-setup.ts'
import type { LongWriteHost } from './long-write-host.ts'
import type { ThreadUser } from '../write-threads.ts'
import type { ImportTask, WriterTask } from '../writer-queue.ts'

/**
 * Checks the files that are loaded into one database. The check runs in a write thread before the
 * load enters the writer's queue, so that no write waits for it. The thread is released after the
 * check, because the request that holds the write lock may need it.
 */
export class ImportChecks {
  readonly #host: LongWriteHost
  readonly #enqueue: (task: ImportTask) => void
  readonly #running = new Map<ImportTask, ThreadUser>()

  constructor(host: LongWriteHost, enqueue: (task: ImportTask) => void) {
    this.#host = host
    this.#enqueue = enqueue
  }

  start(task: ImportTask): void {
    const { requestId, file, principal = 0 } = task
    const finish = (found: Failure | undefined): void => {
      this.#end(task)
      this.#enqueue({ ...task, failure: found })
    }
    const user: ThreadUser = {
      principal,
      onThread: (thread) => {
        const setup = setupOf(this.#host, task)
        thread.ask({ kind: 'check', requestId, setup, file }, (answer) => finish(answer.failure))
      },
      onThreadEnded: ({ message }) =>
        finish(failure('ENGINE_FAILED', `the thread validating the file exited: ${message}`)),
    }
    this.#running.set(task, user)
    this.#host.services.threads.acquire(user)
  }

  /** Refuses the imports that match. Returns whether there was one. */
  withdraw(matches: (task: WriterTask) => boolean, why: Failure): boolean {
    if (this.#running.size === 0) return false
    const { running, report } = this.#host.services
    const tasks = [...this.#running.keys()].filter(matches)
    for (const task of tasks) {
      running.signals.cancel(task.requestId)
      this.#end(task)
      report({ kind: 'refused', requestId: task.requestId, failure: why })
    }
    return tasks.length > 0
  }

  /** Refuses an import whose caller has stopped waiting, if its file is still being checked. */
  withdrawBlocked(requestId: number): void {
    this.withdraw((task) => task.requestId === requestId, NOT_CHECKED)
  }

  #end(task: ImportTask): void {
    const user = this.#running.get(task)!
    this.#running.delete(task)
    this.#host.services.threads.release(user)
  }
}

const NOT_CHECKED = failure(
  'NOT_EXECUTED',
  'file validation was still running or waiting for a write thread',
)
