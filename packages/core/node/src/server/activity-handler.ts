import {
  QuorumliteError,
  isValidDatabaseName,
  type ActivityList,
  type ActivityRecord,
  type BlockedWrites,
  type CancelOutcome,
  type ClientRequestBody,
  type NodeStatus,
} from '@quorumlite/wire'
import type { Replica } from '../replica/replica.ts'
import type { Principal } from '../replica/state-machine/access-table.ts'
import { mayCancel, maySee } from './access/authorization.ts'
import type { Login } from './access/login-identity.ts'
import type { LoginRegistry } from './access/login-registry.ts'
import { describeProgress } from './activity-progress.ts'
import { createRedactor } from './activity-sql.ts'
import type { ClientTask } from './client-activity.ts'
import type { Responder, ResponseStream } from './responder.ts'

type Body = Extract<ClientRequestBody, { kind: 'activity' | 'cancelActivity' | 'tokenUses' }>

/** A client stream that is open, or whose requests still run. */
export interface ActiveClient {
  readonly login: Login
  readonly responses: ResponseStream
  readonly startedMs: number
  tasks(): ClientTask[]
  /** Closes the stream when its requests are answered, or after `waitMs`. */
  disconnect(waitMs: number): void
}

interface Entry {
  readonly id: string
  readonly client: ActiveClient
  /** The transaction or request that this entry shows. Undefined if it shows the client itself. */
  readonly task: ClientTask | undefined
  readonly isBusy: boolean
}

/**
 * The maximum number of records that one node lists. Statements and transactions come before
 * clients, and older ones before newer ones.
 */
const RECORDS_MAX = 1_000
const CANCEL_WAIT_MS = 1_000
/** The status reports writes that have waited this long. */
const BLOCKED_MS = 2_000
const BLOCKED_DATABASES_MAX = 8
const BLOCKER_SQL_UNITS_MAX = 200

/**
 * Lists and cancels what the clients of this node do. It asks no other thread, so it answers while
 * they are busy.
 */
export class ActivityHandler {
  readonly #replica: Replica
  readonly #logins: LoginRegistry
  readonly #clients: ReadonlySet<ActiveClient>

  constructor(replica: Replica, logins: LoginRegistry, clients: ReadonlySet<ActiveClient>) {
    this.#replica = replica
    this.#logins = logins
    this.#clients = clients
  }

  handle(viewer: Principal, { kind, value }: Body, responder: Responder): void {
    if (kind === 'activity') return responder.send({ kind, value: this.#list(viewer) })
    if (kind === 'tokenUses') {
      const uses = this.#logins.lastUses(this.#replica.state.access)
      return responder.send({ kind, value: { uses } })
    }
    const found = this.#findCancellable(viewer, value.id)
    if (found instanceof QuorumliteError) return responder.fail(found)
    this.#cancel(found, (outcome) => responder.send({ kind: 'cancelOutcome', value: { outcome } }))
  }

  /** Finds the writes that have waited for seconds. It tells no more than the viewer's `activity`. */
  blockedWrites(viewer: Principal): Pick<NodeStatus, 'blockedWrites'> {
    const { clock, sql, writes } = this.#replica
    if (writes.pendingCount === 0 && writes.openTransactions.size === 0) return {}
    const all = [...this.#clients].flatMap((client) => this.#entriesOf(client))
    const stateOf = describeStates(all, sql.running())
    const nowMs = clock.nowMs()
    const isVisible = ({ client, task }: Entry): boolean =>
      maySee(viewer, client.login.principal, task?.database ?? '')
    const isBlocked = (entry: Entry): boolean => {
      const { task } = entry
      if (!task?.needsWriteLock || task.inThread || nowMs - task.startedMs < BLOCKED_MS)
        return false
      const { waitsFor } = stateOf(entry)
      return (waitsFor === 'writer' || waitsFor === 'thread') && isValidDatabaseName(task.database)
    }
    const blocked = all.filter((entry) => isBlocked(entry) && isVisible(entry))
    const byDatabase = Map.groupBy(
      blocked.sort((a, b) => startOf(a) - startOf(b)),
      ({ task }) => task!.database,
    )
    const blockedWrites = [...byDatabase]
      .slice(0, BLOCKED_DATABASES_MAX)
      .map(([database, entries]): BlockedWrites => {
        const { blockedBy } = stateOf(entries[0]!)
        const blocker = all.find((entry) => entry.id === blockedBy && isVisible(entry))
        const texts = blocker?.task?.readSql() ?? []
        return {
          database,
          count: entries.length,
          longestWaitMs: Math.floor(nowMs - startOf(entries[0]!)),
          blockerId: blockedBy,
          blockerKind: blocker?.task?.kind ?? '',
          blockerPrincipal: blocker?.client.login.principal.name ?? '',
          blockerMigration: (blocker?.task && describeProgress(blocker.task).migration) ?? '',
          blockerSql: createRedactor()(texts).slice(0, BLOCKER_SQL_UNITS_MAX).toWellFormed(),
        }
      })
    return blockedWrites.length > 0 ? { blockedWrites } : {}
  }

  #entriesOf(client: ActiveClient): Entry[] {
    const id = this.#idOf(client)
    const tasks = client.tasks()
    const isBusy = tasks.some(({ kind }) => kind !== 'transaction')
    return [
      { id, client, task: undefined, isBusy },
      ...tasks.map((task) => ({ id: `${id}.${task.id}`, client, task, isBusy })),
    ]
  }

  #idOf({ responses }: ActiveClient): string {
    return `${this.#replica.nodeId}.${responses.id}`
  }

  #list(viewer: Principal): ActivityList {
    const all = [...this.#clients].flatMap((client) => this.#entriesOf(client))
    const visible = all
      .filter(({ client, task }) => maySee(viewer, client.login.principal, task?.database ?? ''))
      .sort((a, b) => Number(!a.task) - Number(!b.task) || startOf(a) - startOf(b))
    const stateOf = describeStates(all, this.#replica.sql.running())
    const redact = createRedactor()
    const nowMs = this.#replica.clock.nowMs()
    const records = visible.slice(0, RECORDS_MAX).map((entry): ActivityRecord => {
      const { id, client, task } = entry
      const { principal, tokenId = '', address } = client.login
      const clientId = this.#idOf(client)
      return {
        id,
        kind: task?.kind ?? 'client',
        ...stateOf(entry),
        client: clientId,
        transaction: task?.transaction ? `${clientId}.${task.transaction}` : '',
        // Only a valid name is shown: a request that is not validated yet can have any text as its
        // database, even megabytes of it.
        database: task && isValidDatabaseName(task.database) ? task.database : '',
        principal: principal.name,
        tokenId,
        address,
        ageMs: Math.max(0, Math.floor(nowMs - startOf(entry))),
        sql: task ? redact(task.readSql()) : '',
        ...(task && describeProgress(task)),
      }
    })
    return { records, omitted: visible.length - records.length }
  }

  /**
   * Returns the entry with this id if `principal` may cancel it, and otherwise the error. An entry
   * that the principal may not see is reported as not found.
   */
  #findCancellable(principal: Principal, id: string): Entry | QuorumliteError {
    const client = [...this.#clients].find((each) => `${id}.`.startsWith(`${this.#idOf(each)}.`))
    const entry = client && this.#entriesOf(client).find((each) => each.id === id)
    const database = entry?.task?.database ?? ''
    if (!entry || !maySee(principal, entry.client.login.principal, database)) {
      const message = `node ${this.#replica.nodeId} has no statement, transaction or client with this ID`
      return new QuorumliteError('NOT_FOUND', message, {
        hint: 'It may have already finished. Run `quorumlite activity` to list the activity that you have permission to see.',
      })
    }
    if (mayCancel(principal, entry.client.login.principal, database)) return entry
    const scope = database === '' ? 'all databases' : `database '${database}'`
    const message = `principal '${principal.name}' must have the role 'admin' for ${scope} to cancel other principals' activity`
    return new QuorumliteError('PERMISSION_DENIED', message)
  }

  /**
   * Cancels a task, or all tasks of a client. A request may finish by itself at the same moment, so
   * the outcome is taken from its response.
   */
  #cancel({ client, task }: Entry, respond: (outcome: CancelOutcome) => void): void {
    const tasks = task ? [task] : client.tasks()
    const requestIds = tasks.flatMap(({ requestId }) => requestId ?? [])
    let left = requestIds.length
    let outcome: CancelOutcome = 'cancelled'
    const timer = this.#replica.clock.setTimer(CANCEL_WAIT_MS, () => finish('pending'))
    const finish = (result: CancelOutcome): void => {
      left = -1
      timer.cancel()
      respond(result)
    }
    for (const requestId of requestIds) {
      client.responses.whenAnswered(requestId, (response) => {
        if (response?.kind !== 'failure' || response.value.code !== 'CANCELLED')
          outcome = 'finished'
        if (--left === 0) finish(task ? outcome : 'cancelled')
      })
    }
    for (const each of tasks) each.cancel()
    if (!task) client.disconnect(CANCEL_WAIT_MS)
    if (requestIds.length === 0) finish('cancelled')
  }
}

function startOf({ client, task }: Entry): number {
  return (task ?? client).startedMs
}

type State = Pick<ActivityRecord, 'state' | 'waitsFor' | 'blockedBy'>

const RUNNING: State = { state: 'running', waitsFor: '', blockedBy: '' }

/**
 * Returns a function that tells, for an entry of `all`, whether it is running and what it waits
 * for.
 */
function describeStates(
  all: readonly Entry[],
  running: ReturnType<Replica['sql']['running']>,
): (entry: Entry) => State {
  const holders = new Map<string, string>()
  for (const { id, task } of all) {
    if (task?.draft) holders.set(task.database, id)
    if (!task?.needsWriteLock) continue
    const { kind, progress, database } = task
    const holds =
      typeof progress === 'number' ? running.moved.has(progress) : kind === 'transaction'
    if (holds) holders.set(database, id)
  }
  const inSqlWorker = all.find(({ task }) => task?.progress === running.inSqlWorker)?.id
  return ({ task, isBusy }) => {
    if (!task) return isBusy ? RUNNING : { ...RUNNING, state: 'idle' }
    const { kind, progress, needsWriteLock, database } = task
    if (progress === undefined) return RUNNING
    if (typeof progress === 'string')
      return {
        state: kind === 'transaction' ? 'idle' : 'waiting',
        waitsFor: progress,
        blockedBy: '',
      }
    if (running.all.includes(progress)) return RUNNING
    if (running.moved.has(progress)) return { state: 'waiting', waitsFor: 'thread', blockedBy: '' }
    const holder = needsWriteLock ? holders.get(database) : undefined
    const waitsFor = holder || (needsWriteLock && !inSqlWorker) ? 'writer' : 'thread'
    return { state: 'waiting', waitsFor, blockedBy: holder ?? inSqlWorker ?? '' }
  }
}
