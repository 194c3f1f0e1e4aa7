import type { Connection } from '@quorumlite/sqlite'
import type { Failure, StatementBatch } from '@quorumlite/wire'
import type { Account, Deficits } from '../execution/deficits.ts'
import type { Scheduler } from '../execution/scheduler.ts'
import type { Contention } from '../execution/transaction-deadline.ts'
import type {
  BeginCommand,
  FromStream,
  StepCommand,
  UploadedFile,
} from '../protocol/request-messages.ts'

/** A request that waits for the writer of a database. */
export type WriterTask = (
  | {
      readonly kind: 'execute'
      /** The id of the first write. Those of the others follow. */
      readonly requestId: number
      /** One, unless they are coalesced. */
      readonly writes: readonly StatementBatch[]
      /** It failed in a shared transaction. */
      runsAlone?: boolean
      /** It has used up its time in the SQL worker. */
      needsThread?: boolean
      readonly timeoutMs?: number | undefined
    }
  | {
      readonly kind: 'import'
      readonly requestId: number
      readonly file: UploadedFile
      /** The file did not pass its check. The task only records that. */
      readonly failure?: Failure | undefined
    }
  | (Pick<BeginCommand, 'kind' | 'requestId' | 'transaction' | 'time' | 'long'> & {
      /** Its first statement, if that has arrived. */
      first?: StepCommand
    })
  | {
      /** A statement or the COMMIT of a concurrent transaction that does not hold the writer. */
      readonly kind: 'resume'
      readonly requestId: number
      run(writer: Connection): void
      refuse(why: Failure): void
    }
) &
  FromStream & {
    /** It failed because memory was low, and runs once more. */
    runsAgain?: boolean
  }

export type ExecuteTask = Extract<WriterTask, { kind: 'execute' }>
export type ImportTask = Extract<WriterTask, { kind: 'import' }>
export type ResumeTask = Extract<WriterTask, { kind: 'resume' }>
/** A request that begins and ends its use of the writer. */
export type WriteTask = Exclude<WriterTask, ResumeTask>
export type BeginTask = Extract<WriterTask, { kind: 'begin' }>

const COMPACT_AT = 1024

/** A write with more bytes of parameters takes long to replicate. */
const SHORT_WRITE_BYTES_MAX = 1024 * 1024

/**
 * The requests that wait for one writer, in a deficit round robin. They run in order of arrival
 * until the writer has to pause, which ends a turn. Accounts with a deficit get no turn.
 */
export class WriterQueue {
  readonly #scheduler: Scheduler
  readonly #deficits: Deficits
  readonly #database: number
  readonly #onRunnable: () => void
  #tasks: WriterTask[] = []
  #head = 0
  /** The tasks of `#suspended` and `#inDeficit`. */
  readonly #held: WriterTask[] = []
  /** Streams whose client has to read a large result first. */
  readonly #suspended = new Set<number | undefined>()
  readonly #inDeficit = new Set<Account>()
  /** A deficit has ended, and no task has left the queue since. */
  #hasWaited = false
  /** Of the task that ran last. */
  #lastStream: number | undefined
  #lastPrincipal = 0
  #wasLastLong = false
  /** Undefined unless the task that ran last was a large write, and others have waited for it. */
  #largeStartedAtMs: number | undefined
  #isTurnOver = false

  /** `onRunnable` is called at the end of a deficit. */
  constructor(scheduler: Scheduler, deficits: Deficits, database: number, onRunnable: () => void) {
    this.#scheduler = scheduler
    this.#deficits = deficits
    this.#database = database
    this.#onRunnable = onRunnable
  }

  get isEmpty(): boolean {
    return this.first === undefined && this.#held.length === 0 && this.#suspended.size === 0
  }

  /** Who waits, besides the stream whose task ran last. */
  get contention(): Contention {
    const others = this.#tasks.slice(this.#head).filter(({ stream }) => stream !== this.#lastStream)
    if (others.length === 0) return 'nobody'
    const isShared = others.some(({ principal = 0 }) => principal !== this.#lastPrincipal)
    return isShared ? 'another principal' : 'another client'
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

  /** The task with this write, counted from the first task, and the position of the write in the task. */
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
      writes: [write],
      stream: task.stream,
      principal: task.principal,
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
    const tasks =
      this.#suspended.has(task.stream) || this.hasDeficit(task) ? this.#held : this.#tasks
    tasks.push(task)
  }

  /** The writer pauses because of the task that ran last. */
  endTurn(): void {
    this.#isTurnOver = true
  }

  /** Called before each task, while the writer is free. */
  startTurn(): void {
    if (this.#isTurnOver) this.#rotate()
    if (this.#isTurnOver || !this.first) this.#largeStartedAtMs = undefined
    this.#isTurnOver = false
    // Otherwise the writes of an account to another database could renew its deficit forever.
    if (this.first && !this.#hasWaited) this.#deficits.forEach(this.#waitFor)
  }

  /** Holds back the tasks of a stream until `resume`. */
  suspend(stream: number | undefined): void {
    if (stream === undefined) return
    this.#suspended.add(stream)
    this.#regroup()
  }

  resume(stream: number): void {
    if (this.#suspended.delete(stream)) this.#regroup()
  }

  resumeAll(): void {
    this.#suspended.clear()
    this.#regroup()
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

  drain(): WriterTask[] {
    const waiting = [...this.#tasks.slice(this.#head), ...this.#held.splice(0)]
    this.#restart([])
    return waiting
  }

  /**
   * The principal and the stream whose turn has ended go behind the others. Long tasks do so all
   * together, so a short one waits for only one of them. Later tasks queue behind: none starves.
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
    this.#regroup()
    this.#scheduler.setTimer(Math.ceil(leftMs), () => {
      const { length } = this.#held
      this.#inDeficit.delete(account)
      this.#regroup()
      if (this.#held.length === length) return
      this.#hasWaited = true
      this.#onRunnable()
    })
  }

  #regroup(): void {
    for (const task of this.drain()) this.push(task)
  }

  #restart(tasks: WriterTask[]): void {
    this.#tasks = tasks
    this.#head = 0
  }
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

/** Coalesced writes are small together. */
function isLarge(task: WriterTask): boolean {
  if (task.kind !== 'execute') return false
  let bytes = 0
  for (const { parameters } of task.writes[0]!.statements) bytes += parameters.cells.length
  return bytes > SHORT_WRITE_BYTES_MAX
}
