// Follows the long writes of an inline node through their phases, and can keep them in one.

import type { InlinePlatform } from '@quorumlite/node'
import type { Clock } from '@quorumlite/runtime'

export type WriteThread = Parameters<NonNullable<InlinePlatform['onWriteThread']>>[0]
type Command = Parameters<WriteThread['port']['post']>[0]

export const PHASES = [
  'planning',
  'building',
  'sending',
  'catching up',
  'last round',
  'adoption',
] as const
export type Phase = (typeof PHASES)[number]

export class ObservedThread {
  /** Undefined while the thread has no write. `adoption` lasts until the next write begins. */
  phase: Phase | undefined
  /** The database and the SQL of the present write. A transaction has no SQL. */
  database = ''
  sql: readonly string[] = []
  readonly #clock: Clock
  readonly #send: (command: Command) => void
  readonly #held: Command[] = []
  #holds = 0
  #isAnswered = false

  /** @param onCommand is called before the thread gets a command, and may hold that back */
  constructor(thread: WriteThread, clock: Clock, onCommand: (command: Command) => void) {
    const { port } = thread
    const onBatch = port.onBatch.bind(port)
    this.#clock = clock
    this.#send = port.post.bind(port)
    port.onBatch = (listener) =>
      onBatch((batch) => {
        this.#isAnswered = batch.some((it) => it.kind === 'answer' && !hasFailed(it.answer))
        listener(batch)
        this.#isAnswered = false
      })
    port.post = (command) => {
      this.#follow(command)
      if (this.phase && command.kind !== 'note') onCommand(command)
      if (this.#holds > 0) this.#held.push(command)
      else this.#send(command)
    }
    void thread.ended.then(() => (this.phase = undefined))
  }

  /** The thread gets no commands until the result is called. */
  hold(): () => void {
    this.#holds++
    return () => {
      if (--this.#holds === 0) for (const command of this.#held.splice(0)) this.#send(command)
    }
  }

  holdFor(durationMs: number): void {
    this.#clock.setTimer(durationMs, this.hold())
  }

  #follow(command: Command): void {
    if ('setup' in command) this.database = command.setup.name
    if ('batch' in command) this.sql = command.batch.statements.map(({ sql }) => sql)
    if (command.kind === 'begin') this.sql = []
    this.phase = this.#phaseOf(command)
  }

  #phaseOf(command: Command): Phase | undefined {
    const { kind } = command
    if (kind === 'note') return this.phase
    if (kind === 'plan' || kind === 'open' || kind === 'begin') return 'planning'
    if (kind === 'catchUp') return command.draft?.isLast ? 'last round' : 'catching up'
    if (kind === 'encode') return this.phase === 'building' ? 'sending' : this.phase
    // If anything else than the thread's own answer ends the last round, the write is abandoned.
    if (kind === 'end')
      return this.phase === 'last round' && this.#isAnswered ? 'adoption' : undefined
    return 'building'
  }
}

function hasFailed(answer: object): boolean {
  return 'gap' in answer || 'failure' in answer
}
