import type { TimeLimit } from '../../execution/request-timer.ts'
import { isMaintenance } from '../batch-execution.ts'
import type { LongWriteSetup } from '../write-thread-messages.ts'
import type { WriterTask, WriteTask } from '../writer-queue.ts'
import type { LongWriteHost } from './long-write-host.ts'

/**
 * A client ends its write when its timeout expires. The node ends the write this much later, in
 * case the client is gone.
 */
const CALLER_GRACE_MS = 1_000
/** The time limit of a write that has none. Timers cannot be set for much longer. */
const WEEK_MS = 7 * 24 * 3_600_000

/**
 * Maintenance (see `isMaintenance`) of a database with more pages starts in a write thread at once,
 * without a try in the SQL worker.
 */
const SMALL_DATABASE_PAGES = 2048

export function startsInThread(host: LongWriteHost, task: WriteTask): boolean {
  if (task.kind === 'import') return !task.failure
  if (task.kind === 'begin') return task.long === true
  if (task.needsThread) return true
  return isMaintenance(task.writes[0]!) && host.store.pageCount > SMALL_DATABASE_PAGES
}

/** Whether the task changes the database in a way that the journal of a long write cannot describe. */
export function escapesJournal(task: WriterTask): boolean {
  if (task.kind !== 'execute') return task.kind === 'putCommit'
  const batch = task.writes[0]!
  return isMaintenance(batch) || batch.capture?.kind === 'configureChanges'
}

/**
 * What a write thread needs to run a task on the database of `host`.
 * @param usedMs the time that the task has already had in write threads
 */
export function setupOf(host: LongWriteHost, task: WriteTask, usedMs: number = 0): LongWriteSetup {
  const { services, database, name, store } = host
  const { sizeLimits, limits } = services
  const timeLimit = timeLimitOf(task, limits.longWriteTimeLimitMs)
  return {
    store: store.address,
    name,
    owner: { database, principal: task.principal ?? 0, isAdmin: task.isAdmin },
    pagesMax: sizeLimits.of(database),
    pageCount: store.pageCount,
    freeKeys: host.keyOrder.reserved.free,
    seenTables: host.seenTables,
    timeLimit: { ...timeLimit, ms: Math.max(1, timeLimit.ms - Math.floor(usedMs)) },
  }
}

/**
 * Returns the time limit of a long write: its client's timeout, capped by `tokenMs` for clients
 * with a token. An import has no such timeout, because the replica ends one that makes no progress.
 */
function timeLimitOf(task: WriterTask, tokenMs: number): TimeLimit {
  const askedMs =
    task.kind === 'begin' ? task.time?.durationMs : task.kind === 'execute' && task.timeoutMs
  const ms = Math.min(askedMs ? askedMs + CALLER_GRACE_MS : Infinity, WEEK_MS)
  return task.principal && tokenMs < ms ? { ms: tokenMs, name: 'longWriteTimeLimitMs' } : { ms }
}
