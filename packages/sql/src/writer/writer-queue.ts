import type { Failure, StatementBatch } from '@quorumlite/wire'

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
    }
  | {
      readonly kind: 'import'
      readonly requestId: number
      readonly file: Uint8Array
      /** The file did not pass its check. The task only records that. */
      readonly failure?: Failure | undefined
    }
  | { readonly kind: 'begin'; readonly requestId: number; readonly transaction: number }
) & {
  /** It failed because memory was low, and runs once more. */
  runsAgain?: boolean
}

export type ExecuteTask = Extract<WriterTask, { kind: 'execute' }>

const COMPACT_AT = 1024

/** A FIFO queue from which cancelled tasks can be removed. */
export class WriterQueue {
  #tasks: WriterTask[] = []
  #head = 0

  get first(): WriterTask | undefined {
    return this.#tasks[this.#head]
  }

  /** The next tasks that may share a transaction, with at most `writesMax` writes. */
  shareable(writesMax: number): readonly ExecuteTask[] {
    const found: ExecuteTask[] = []
    let writes = 0
    for (let at = this.#head; ; at++) {
      const task = this.#tasks[at]
      if (task?.kind !== 'execute' || task.runsAlone) return found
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
      const writes = task.kind === 'execute' ? task.writes.length : 1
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
      writes: [write],
    }))
    this.#tasks.splice(this.#tasks.indexOf(task, this.#head), 1, ...tasks)
  }

  push(task: WriterTask): void {
    this.#tasks.push(task)
  }

  putBack(task: WriterTask): void {
    this.#restart([task, ...this.drain()])
  }

  shift(count: number = 1): void {
    this.#head += count
    if (this.#head === this.#tasks.length) this.#restart([])
    else if (this.#head >= COMPACT_AT) this.#restart(this.#tasks.slice(this.#head))
  }

  /** Removes the first task that `matches` and returns it. */
  remove(matches: (task: WriterTask) => boolean): WriterTask | undefined {
    const at = this.#tasks.findIndex((task, index) => index >= this.#head && matches(task))
    if (at < 0) return undefined
    const [task] = this.#tasks.splice(at, 1)
    return task
  }

  drain(): WriterTask[] {
    const waiting = this.#tasks.slice(this.#head)
    this.#restart([])
    return waiting
  }

  #restart(tasks: WriterTask[]): void {
    this.#tasks = tasks
    this.#head = 0
  }
}
