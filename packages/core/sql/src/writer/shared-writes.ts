import type { Failure, Statement } from '@quorumlite/wire'
import type { SeenTables } from '../execution/table-guard/rebuild-guard.ts'
import type { ExecutedAnswer } from '../protocol/request-messages.ts'
import { failedOutcome, type WriteOutcome } from './batch-execution.ts'
import {
  answersOf,
  beginInOrder,
  executeShared,
  SHARED_REQUESTS_MAX,
  type SharedOutcome,
  soleStatement,
} from './group-commit.ts'
import type { KeyOrder } from './transactions/key-order.ts'
import type { WriterConnection } from './writer-connection.ts'
import type { WriterQueue, WriterTask } from './writer-queue.ts'
import type { WriterServices } from './writer-services.ts'

interface SharingHost {
  readonly services: WriterServices
  readonly database: number
  readonly keyOrder: KeyOrder
  /** The long write that is under way, if any. */
  readonly long: object | undefined
  readonly seenTables: SeenTables | undefined
  reportExecuted(requestId: number, outcome: WriteOutcome, others: readonly ExecutedAnswer[]): void
  conclude(task: WriterTask, outcome: WriteOutcome): void
}

/** Takes the writes that can share a transaction from the head of a writer's queue. */
export class SharedWrites {
  readonly #host: SharingHost
  readonly #queue: WriterQueue
  readonly #writer: WriterConnection

  constructor(host: SharingHost, queue: WriterQueue, writer: WriterConnection) {
    this.#host = host
    this.#queue = queue
    this.#writer = writer
  }

  /** Runs queued writes in one transaction. Returns false if the first one has to run alone. */
  run(): boolean {
    if (!this.#host.services.pipeline) return false
    const queue = this.#queue
    const { scheduler, running, shortWrites } = this.#host.services
    const tasks = queue.shareable(SHARED_REQUESTS_MAX)
    // `flatMap` takes several times as long as these loops.
    const requests: (Statement | undefined)[] = []
    for (const { writes } of tasks) for (const write of writes) requests.push(soleStatement(write))
    if (requests.length < 2) return false
    const startedMs = scheduler.clock.nowMs()
    running.statements.beginAttempt()
    const run = (): SharedOutcome =>
      executeShared(this.#writer.connection, requests, {
        isOver: () => scheduler.isSliceOver,
        beginNext: beginInOrder(tasks, this.#host.database, running),
        protect: () => running.protect(),
        seenTables: this.#host.seenTables,
      })
    const { results, failedAt, isLong, stopped } = this.#host.keyOrder.record(() =>
      shortWrites.limit(startedMs, !!this.#host.long, run),
    )
    running.end()
    running.statements.endAttempt(failedAt === undefined, scheduler.clock.nowMs() - startedMs)
    // The time is charged to the write that ran last, because a slow write ends the time slice.
    const last = queue.taskOf(failedAt ?? results.length - 1)
    if (last) this.#host.services.deficits.chargeWrite(last.task, startedMs)
    if (stopped) {
      for (let left = stopped.count; left > 0; left--) this.#failWrite(failedAt!, stopped.failure)
      this.#writer.endRequest()
      return true
    }
    const next = queue.taskOf(failedAt ?? results.length)
    if (next && (next.position > 0 || failedAt !== undefined)) this.split(next.task)
    const [first, ...others] = answersOf(queue.shareable(SHARED_REQUESTS_MAX), results)
    // A write that failed is marked to run alone. Otherwise it would undo the writes before it
    // again in each time slice.
    const failed = failedAt === undefined ? undefined : queue.taskOf(failedAt)!.task
    if (failed?.kind === 'execute')
      Object.assign(failed, { runsAlone: true, needsThread: isLong && !shortWrites.wasStarved })
    if (first) {
      queue.shift(1 + others.length)
      this.#host.reportExecuted(first.requestId, { result: first.result, failed: false }, others)
    }
    this.#writer.endRequest()
    return first !== undefined || failed !== undefined
  }

  /**
   * Removes one write from the queue, and reports its failure. `write` is its position, counted
   * from the head of the queue.
   */
  #failWrite(write: number, why: Failure): void {
    this.split(this.#queue.taskOf(write)!.task)
    const { task } = this.#queue.taskOf(write)!
    this.#queue.remove((queued) => queued === task)
    this.#host.conclude(task, failedOutcome(why))
  }

  /**
   * Replaces a task of coalesced writes by one task for each, when they cannot share one
   * transaction.
   */
  split(task: WriterTask | undefined): void {
    if (task?.kind !== 'execute' || task.writes.length === 1) return
    this.#queue.split(task)
    this.#host.services.report({ kind: 'writesSplit', requestId: task.requestId })
  }
}
