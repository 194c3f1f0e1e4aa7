import type { Failure, StatementBatch } from '@quorumlite/wire'
import type { Scheduler } from '../execution/scheduler.ts'
import type { Contention } from '../execution/transaction-deadline.ts'
import type { BeginCommand, FromStream, UploadedFile } from '../protocol/request-messages.ts'

/** A request that waits for the writer of a database. */
export type WriterTask = (
  | {
      readonly kind: 'execute'
      /** The id of the first write. Those of the others follow. */
      readonly requestId: number
      readonly session: number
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
  | Pick<BeginCommand, 'kind' | 'requestId' | 'transaction' | 'time' | 'long'>
) &
  FromStream & {
    /** It failed because memory was low, and runs once more. */
    runsAgain?: boolean
  }

export type ExecuteTask = Extract<WriterTask, { kind: 'execute' }>
export type ImportTask = Extract<WriterTask, { kind: 'import' }>
export type BeginTask = Extract<WriterTask, { kind: 'begin' }>

const COMPACT_AT = 1024

/** A write with more bytes of parameters takes long to replicate. */
const SHORT_WRITE_BYTES_MAX = 1024 * 1024

/** If short writes have waited at least this long for a large one, further large ones pause for the same time, up to the maximum. */
const LARGE_PAUSE_MS_MIN = 100
const LARGE_PAUSE_MS_MAX = 2_000

/** Tasks that are held back together: those of a stream, by its id; those of a principal; all large writes. */
type TaskGroup = number | `principal ${number}` | 'large'

/** The requests that wait for one writer. They run in order of arrival until the writer has to pause; then principals and their streams take turns. */
export class WriterQueue {
  readonly #scheduler: Scheduler
  readonly #onRunnable: () => void
  #tasks: WriterTask[] = []
  #head = 0
  /** The tasks of streams whose client has to read a large result first, and those that pause. */
  readonly #suspended = new Map<TaskGroup | undefined, WriterTask[]>()
  /** Of the task that ran last. */
  #lastStream: number | undefined
  #lastPrincipal = 0
  #wasLastLong = false
  /** Undefined unless the task that ran last was a large write, and others have waited for it. */
  #largeStartedAtMs: number | undefined
  #isTurnOver = false

  /** `onRunnable` is called at the end of a pause. */
  constructor(scheduler: Scheduler, onRunnable: () => void) {
    this.#scheduler = scheduler
    this.#onRunnable = onRunnable
  }

  get isEmpty(): boolean {
    return this.first === undefined && this.#suspended.size === 0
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
      session: task.session,
      timeoutMs: task.timeoutMs,
      writes: [write],
      stream: task.stream,
      principal: task.principal,
    }))
    const at = this.#tasks.indexOf(task, this.#head)
    if (at >= 0) return void this.#tasks.splice(at, 1, ...tasks)
    const suspended = [...this.#suspended.values()].find((group) => group.includes(task))!
    suspended.splice(suspended.indexOf(task), 1, ...tasks)
  }

  /** The task that has this request id, or a coalesced write with it. */
  find(requestId: number): WriterTask | undefined {
    if (this.isEmpty) return undefined
    return [this.#tasks.slice(this.#head), ...this.#suspended.values()]
      .flat()
      .find((task) => requestId >= task.requestId && requestId < task.requestId + countOf(task))
  }

  push(task: WriterTask): void {
    const tasks = this.#suspendedWith(task) ?? this.#tasks
    tasks.push(task)
  }

  /** The writer pauses because of the task that ran last. */
  endTurn(): void {
    this.#isTurnOver = true
  }

  /**
   * After `endTurn`, the principal and the stream that caused the pause go behind the others. After
   * a long task, all short ones go first: they wait for one long task, however many clients send
   * such. Tasks that arrive later queue behind the long ones, which cannot starve.
   */
  startTurn(): void {
    if (!this.first) this.#largeStartedAtMs = undefined
    if (!this.#isTurnOver) return
    this.#isTurnOver = false
    const ranks: WriterTask[][] = [[], [], [], [], []]
    for (const task of this.#tasks.slice(this.#head)) ranks[this.#rankOf(task)]!.push(task)
    this.#restart(ranks.flat())
    if (this.#tasks.some((task) => !isLarge(task))) this.#pauseLargeWrites()
    this.#largeStartedAtMs = undefined
  }

  /** Holds back the tasks of a group until `resume`. */
  suspend(group: TaskGroup | undefined): void {
    if (group === undefined) return
    const waiting = this.drain()
    this.#suspended.set(group, [])
    for (const task of waiting) this.push(task)
  }

  resume(group: TaskGroup | undefined): void {
    const tasks = this.#suspended.get(group) ?? []
    this.#suspended.delete(group)
    for (const task of tasks) this.push(task)
  }

  pausePrincipal(principal: number, pauseMs: number): void {
    if (this.#tasks.some((task, at) => at >= this.#head && task.principal === principal))
      this.#pause(`principal ${principal}`, pauseMs)
  }

  resumeAll(): void {
    for (const group of this.#suspended.keys()) this.resume(group)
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
    this.#largeStartedAtMs = isLarge(last) ? this.#scheduler.clock.nowMs() : undefined
    if (this.#head === this.#tasks.length) this.#restart([])
    else if (this.#head >= COMPACT_AT) this.#restart(this.#tasks.slice(this.#head))
  }

  /** Removes the first task that `matches` and returns it. */
  remove(matches: (task: WriterTask) => boolean): WriterTask | undefined {
    if (this.isEmpty) return undefined
    this.#restart(this.#tasks.slice(this.#head))
    for (const tasks of [this.#tasks, ...this.#suspended.values()]) {
      const at = tasks.findIndex(matches)
      if (at >= 0) return tasks.splice(at, 1)[0]
    }
    return undefined
  }

  drain(): WriterTask[] {
    const waiting = this.#tasks.slice(this.#head)
    for (const tasks of this.#suspended.values()) waiting.push(...tasks.splice(0))
    this.#restart([])
    return waiting
  }

  /** Without a pause, a client that waits for each answer would get only one write between two large ones. */
  #pauseLargeWrites(): void {
    if (this.#largeStartedAtMs === undefined) return
    const tookMs = this.#scheduler.clock.nowMs() - this.#largeStartedAtMs
    if (tookMs >= LARGE_PAUSE_MS_MIN) this.#pause('large', Math.min(tookMs, LARGE_PAUSE_MS_MAX))
  }

  #pause(group: TaskGroup, pauseMs: number): void {
    this.suspend(group)
    this.#scheduler.setTimer(Math.ceil(pauseMs), () => {
      this.resume(group)
      this.#onRunnable()
    })
  }

  #suspendedWith(task: WriterTask): WriterTask[] | undefined {
    const suspended = this.#suspended
    if (suspended.size === 0) return undefined
    return (
      suspended.get(task.stream) ??
      suspended.get(`principal ${task.principal ?? 0}`) ??
      (isLarge(task) ? suspended.get('large') : undefined)
    )
  }

  #rankOf(task: WriterTask): number {
    const mayPass = this.#wasLastLong && !isLong(task)
    if ((task.principal ?? 0) !== this.#lastPrincipal) return mayPass ? 0 : 2
    if (mayPass) return 1
    return task.stream === this.#lastStream ? 4 : 3
  }

  #restart(tasks: WriterTask[]): void {
    this.#tasks = tasks
    this.#head = 0
  }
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
