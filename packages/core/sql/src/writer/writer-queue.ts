import type { Connection } from '@quorumlite/sqlite'
import type { Failure, StatementBatch } from '@quorumlite/wire'
import type { Account, Deficits } from '../execution/deficit-round-robin.ts'
import type { Scheduler } from '../execution/scheduler.ts'
import type { Contention } from '../execution/transaction-deadline.ts'
import type {
  BeginCommand,
  FromStream,
  PutCommitCommand,
  UploadedFile,
} from '../protocol/request-messages.ts'

/** A request that waits for the write lock of a database. */
export type WriterTask = (
  | {
      readonly kind: 'execute'
      /** The request id of the first write. Further coalesced writes have the following ids. */
      readonly requestId: number
      /** One write, or several coalesced ones. */
      readonly writes: readonly StatementBatch[]
      /** True if the write failed in a shared transaction, and has to run in one of its own. */
      runsAlone?: boolean
      /** True if the write has used up its time in the SQL worker. */
      needsThread?: boolean
      readonly timeoutMs?: number | undefined
      /** Set if the write has to wait: its caller gives up at this time, so it must not start later. */
      readonly expiresAtMs?: number | undefined
    }
  | {
      readonly kind: 'import'
      readonly requestId: number
      readonly file: UploadedFile
      /** Set if the file did not pass its check. The task then only records that failure. */
      readonly failure?: Failure | undefined
    }
  | PutCommitCommand
  | Pick<BeginCommand, 'kind' | 'requestId' | 'transaction' | 'time' | 'long' | 'cache'>
  | {
      /** Work for a concurrent transaction: it reserves keys, or takes the write lock. */
      readonly kind: 'turn'
      readonly requestId: number
      /** Whether it may run on top of speculative commits. */
      readonly speculates: boolean
      /** If true, the holder of the write lock is not ended for keeping this task waiting. */
      readonly isPatient?: boolean
      run(writer: Connection): void
      refuse(why: Failure): void
    }
) &
  FromStream & {
    /**
     * True if the task failed because memory was low or the process was paused, and this is its
     * only retry.
     */
    runsAgain?: boolean
    /** The long write whose end the task has to wait for. */
    waitsFor?: object
  }

export type ExecuteTask = Extract<WriterTask, { kind: 'execute' }>
export type ImportTask = Extract<WriterTask, { kind: 'import' }>
export type TurnTask = Extract<WriterTask, { kind: 'turn' }>
/** A task that starts a new write or transaction. */
export type WriteTask = Exclude<WriterTask, TurnTask | PutCommitCommand>
export type BeginTask = Extract<WriterTask, { kind: 'begin' }>

const COMPACT_AT = 1024

/**
 * A write with more bytes of parameters than this counts as large, because it takes long to
 * replicate.
 */
const SHORT_WRITE_BYTES_MAX = 1024 * 1024

/**
 * The requests that wait for one writer, in a deficit round robin. They run in order of arrival
 * until the writer has to pause, which ends a quantum. Accounts with a deficit are not served.
 *
 * It is not a `FairQueue`, which orders by account: group commit needs the order of arrival across
 * accounts, and looks ahead in it, splits tasks and puts them back.
 */
export class WriterQueue {
  readonly #scheduler: Scheduler
  readonly #deficits: Deficits
  readonly #database: number
  readonly #onRunnable: () => void
  readonly #isBlocked: (task: WriterTask) => boolean
  #tasks: WriterTask[] = []
  #head = 0
  /**
   * The tasks that are held back, because their stream is in `#suspended` or their account is in
   * `#inDeficit`, or because a long write blocks them.
   */
  readonly #held: WriterTask[] = []
  /** The streams whose client has to read a large result before their next task runs. */
  readonly #suspended = new Set<number | undefined>()
  readonly #inDeficit = new Set<Account>()
  /** True if a deficit has ended, and no task has left the queue since. */
  #hasWaited = false
  /** The stream of the task that ran last. The next two fields describe the same task. */
  #lastStream: number | undefined
  #lastPrincipal = 0
  #wasLastLong = false
  /**
   * When the last task started, if it was a large write and others have waited for it. Otherwise
   * undefined.
   */
  #largeStartedAtMs: number | undefined
  #isQuantumOver = false

  /** `onRunnable` is called at the end of a deficit. Call `regroup` when `isBlocked` changes. */
  constructor(
    scheduler: Scheduler,
    deficits: Deficits,
    database: number,
    onRunnable: () => void,
    isBlocked: (task: WriterTask) => boolean,
  ) {
    this.#isBlocked = isBlocked
    this.#scheduler = scheduler
    this.#deficits = deficits
    this.#database = database
    this.#onRunnable = onRunnable
  }

  get isEmpty(): boolean {
    return this.first === undefined && this.#held.length === 0 && this.#suspended.size === 0
  }

  /** Who waits, besides the stream whose task ran last. `first` is a task that is not queued. */
  contention(first: WriterTask | undefined): Contention {
    const last = { stream: this.#lastStream, principal: this.#lastPrincipal }
    return contentionOf([...(first ? [first] : []), ...this.#tasks.slice(this.#head)], last)
  }

  /** Who waits for a long write, besides its own stream. */
  contentionFor(owner: FromStream, holdsLock: boolean): Contention {
    const queued = holdsLock ? this.#tasks.slice(this.#head) : []
    return contentionOf([...queued, ...this.#held.filter(this.#isBlocked)], owner)
  }

  get first(): WriterTask | undefined {
    return this.#tasks[this.#head]
  }

  /** The next tasks that may share a transaction, with at most `writesMax` writes. */
  shareable(writesMax: number): readonly ExecuteTask[] {
    const found: ExecuteTask[] = []
    let writes = 0
    for (let at = this.#head; ; at++) {
      const task = this.#tasks[at]
      if (task?.kind !== 'execute' || task.runsAlone || isLarge(task)) return found
      writes += task.writes.length
      if (writes > writesMax) return found
      found.push(task)
    }
  }

  /**
   * Finds the write at position `write`, counted over all writes from the head of the queue.
   * Returns its task, and its position within that task.
   */
  taskOf(write: number): { readonly task: WriterTask; readonly position: number } | undefined {
    let position = write
    for (let at = this.#head; at < this.#tasks.length; at++) {
      const task = this.#tasks[at]!
      const writes = countOf(task)
      if (position < writes) return { task, position }
      position -= writes
    }
    return undefined
  }

  /** Replaces a task by one for each of its writes. */
  split(task: ExecuteTask): void {
    const tasks = task.writes.map((write, position) => ({
      kind: 'execute' as const,
      requestId: task.requestId + position,
      timeoutMs: task.timeoutMs,
      expiresAtMs: task.expiresAtMs,
      writes: [write],
      stream: task.stream,
      principal: task.principal,
      isAdmin: task.isAdmin,
    }))
    const at = this.#tasks.indexOf(task, this.#head)
    if (at >= 0) this.#tasks.splice(at, 1, ...tasks)
    else this.#held.splice(this.#held.indexOf(task), 1, ...tasks)
  }

  /** The task that has this request id, or a coalesced write with it. */
  find(requestId: number): WriterTask | undefined {
    if (this.isEmpty) return undefined
    return [...this.#tasks.slice(this.#head), ...this.#held].find(
      (task) => requestId >= task.requestId && requestId < task.requestId + countOf(task),
    )
  }

  hasDeficit(task: WriterTask): boolean {
    const accounts = this.#inDeficit
    return (
      accounts.size > 0 &&
      (accounts.has(`stream ${task.stream ?? 0}`) ||
        accounts.has(`principal ${task.principal ?? 0}`) ||
        (isLarge(task) && accounts.has(`large writes of ${this.#database}`)))
    )
  }

  push(task: WriterTask): void {
    const isHeld =
      this.#suspended.has(task.stream) || this.hasDeficit(task) || this.#isBlocked(task)
    ;(isHeld ? this.#held : this.#tasks).push(task)
  }

  /** Ends the current quantum. Called when the writer pauses because of the task that ran last. */
  endQuantum(): void {
    this.#isQuantumOver = true
  }

  /**
   * Decides which task is next: reorders the queue if a quantum has ended, and holds back accounts
   * with a deficit. Called before each task, while the write lock is free.
   */
  startQuantum(): void {
    if (this.#isQuantumOver) this.#rotate()
    if (this.#isQuantumOver || !this.first) this.#largeStartedAtMs = undefined
    this.#isQuantumOver = false
    // After waiting for a deficit, one task runs before deficits are checked again. Otherwise the
    // writes of an account to another database could renew its deficit forever.
    if (this.first && !this.#hasWaited) this.#deficits.forEach(this.#waitFor)
  }

  /** Holds back the tasks of a stream until `resume`. */
  suspend(stream: number | undefined): void {
    if (stream === undefined) return
    this.#suspended.add(stream)
    this.regroup()
  }

  resume(stream: number): void {
    if (this.#suspended.delete(stream)) this.regroup()
  }

  resumeAll(): void {
    this.#suspended.clear()
    this.regroup()
  }

  putBack(task: WriterTask): void {
    this.#tasks.splice(this.#head, 0, task)
  }

  shift(count: number = 1): void {
    this.#head += count
    const last = this.#tasks[this.#head - 1]!
    this.#lastStream = last.stream
    this.#lastPrincipal = last.principal ?? 0
    this.#wasLastLong = isLong(last)
    this.#hasWaited = false
    this.#largeStartedAtMs = isLarge(last) ? this.#scheduler.clock.nowMs() : undefined
    if (this.#head === this.#tasks.length) this.#restart([])
    else if (this.#head >= COMPACT_AT) this.#restart(this.#tasks.slice(this.#head))
  }

  /** Removes the first task that `matches` and returns it. */
  remove(matches: (task: WriterTask) => boolean): WriterTask | undefined {
    if (this.isEmpty) return undefined
    this.#restart(this.#tasks.slice(this.#head))
    for (const tasks of [this.#tasks, this.#held]) {
      const at = tasks.findIndex(matches)
      if (at < 0) continue
      this.#hasWaited = false
      return tasks.splice(at, 1)[0]
    }
    return undefined
  }

  /** Decides again which tasks are held back. */
  regroup(): void {
    for (const task of this.drain()) this.push(task)
  }

  drain(): WriterTask[] {
    const waiting = [...this.#tasks.slice(this.#head), ...this.#held.splice(0)]
    this.#restart([])
    // A task that waits for a long write has been at the head of the queue before.
    return moveBack(waiting, ({ waitsFor }) => !waitsFor)
  }

  /**
   * Moves the tasks of the principal and the stream whose quantum has ended behind the others.
   * After a long task, all long tasks move back together, so a short one waits for only one of
   * them. New tasks still join at the end, so no task starves.
   */
  #rotate(): void {
    const tasks = this.#tasks.slice(this.#head)
    const byStream = moveBack(tasks, ({ stream }) => stream === this.#lastStream)
    const next = moveBack(byStream, ({ principal = 0 }) => principal === this.#lastPrincipal)
    this.#restart(this.#wasLastLong ? moveBack(next, isLong) : next)
    if (this.#largeStartedAtMs !== undefined && !this.#tasks.every(isLarge))
      this.#deficits.chargeLargeWrite(this.#database, this.#largeStartedAtMs)
  }

  readonly #waitFor = (account: Account, leftMs: number): void => {
    if (this.#inDeficit.has(account)) return
    this.#inDeficit.add(account)
    this.regroup()
    this.#scheduler.setTimer(Math.ceil(leftMs), () => {
      const { length } = this.#held
      this.#inDeficit.delete(account)
      this.regroup()
      if (this.#held.length === length) return
      this.#hasWaited = true
      this.#onRunnable()
    })
  }

  #restart(tasks: WriterTask[]): void {
    this.#tasks = tasks
    this.#head = 0
  }
}

function contentionOf(tasks: readonly WriterTask[], holder: FromStream): Contention {
  const others = tasks.filter((task) => task.stream !== holder.stream && !('isPatient' in task))
  if (others.length === 0) return 'nobody'
  const isShared = others.some(({ principal = 0 }) => principal !== (holder.principal ?? 0))
  return isShared ? 'another principal' : 'another client'
}

function moveBack(tasks: WriterTask[], matches: (task: WriterTask) => boolean): WriterTask[] {
  return [...tasks.filter((task) => !matches(task)), ...tasks.filter(matches)]
}

function countOf(task: WriterTask): number {
  return task.kind === 'execute' ? task.writes.length : 1
}

/** Whether the task is expected to block the writer. */
function isLong(task: WriterTask): boolean {
  return task.kind !== 'execute' || isLarge(task)
}

/**
 * Whether the task is a write with large parameters. Only the first write is examined, because
 * coalesced writes are small even together.
 */
function isLarge(task: WriterTask): boolean {
  if (task.kind !== 'execute') return false
  let bytes = 0
  for (const { parameters } of task.writes[0]!.statements) bytes += parameters.cells.length
  return bytes > SHORT_WRITE_BYTES_MAX
}
