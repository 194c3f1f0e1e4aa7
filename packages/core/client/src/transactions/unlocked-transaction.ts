import {
  type LocalOutcome,
  type LocalTransactions,
  type LocalUnlockedWriter,
  type LoggedStatement,
  type LogPosition,
  type NowOrSoon,
  type QuorumliteError,
  type SlowPath,
  type Statement,
  type UnlockedWriter,
} from '@quorumlite/wire'
import type { Deadline } from '../timing/deadline.ts'
import type { Slot } from '../timing/slots.ts'
import {
  type LocalTransaction,
  type NodeTransaction,
  rollBack,
  type TransactionStart,
} from './transaction-sites.ts'

/** What a concurrent transaction in the calling thread needs from the leader. */
export interface UnlockedLeader {
  /** Gives the writer the keys that it lacks, or returns why that has failed. It never rejects. */
  reserve(writer: () => UnlockedWriter | undefined): Promise<SlowPath | undefined>
  begin(deadline: Deadline): Promise<NodeTransaction>
  /** Begins a transaction that runs no statements. Resolves with undefined if that fails. */
  register(): Promise<NodeTransaction | undefined>
}

type Step = Exclude<ReturnType<UnlockedWriter['attempt']>, 'again'>

/**
 * A concurrent transaction in the calling thread. It holds no lock on the leader, and sends no message
 * before its commit, except to reserve keys and to register if it stays open.
 */
export class UnlockedTransaction implements LocalTransaction {
  readonly position: LogPosition
  readonly nodeId: number
  /** The ID of the database. */
  readonly database: number
  /** To be called when the transaction has ended, wherever that was. */
  readonly releaseKeys: () => void
  readonly #thread: LocalTransactions
  readonly #leader: UnlockedLeader
  /** The transaction's share of the thread's private connections. */
  readonly #slot: Slot
  #writer: UnlockedWriter | undefined
  #unregister: (() => void) | undefined

  constructor(
    thread: LocalTransactions,
    { writer, database }: LocalUnlockedWriter,
    { position, nodeId }: TransactionStart,
    slot: Slot,
    leader: UnlockedLeader,
  ) {
    this.#thread = thread
    this.#writer = writer
    this.releaseKeys = () => writer.releaseKeys()
    this.database = database
    this.position = position
    this.nodeId = nodeId
    this.#slot = slot
    this.#leader = leader
  }

  run(statement: Statement, log: readonly LoggedStatement[]): NowOrSoon<LocalOutcome | SlowPath> {
    const attempt = (): Step | 'again' => {
      const result = this.#writer?.attempt(statement, log) ?? 'error'
      if (result !== 'again') this.#slot.pause()
      return result
    }
    const step = (): NowOrSoon<Step> => {
      this.#slot.resume()
      return this.#thread.stepInTimeSlices<Step>(attempt)
    }
    const first = step()
    const isDone = !(first instanceof Promise) && first !== 'needs_keys'
    return isDone ? first : this.#continue(first, step)
  }

  /** Shows the transaction in the leader's `activity`, where an operator can cancel it. */
  register(onCancelled: (error: QuorumliteError) => void): void {
    void this.#leader.register().then((node) => {
      if (!node) return
      if (!this.#writer) return rollBack(node)
      const hold = node.connection.keepAlive(node.begun.transaction, (error) => {
        if (error.code === 'CANCELLED') onCancelled(error)
      })
      this.#unregister = () => {
        hold[Symbol.dispose]()
        rollBack(node)
      }
      if (!this.#writer) this.abandon()
    })
  }

  handOver(deadline: Deadline): Promise<NodeTransaction> {
    this.abandon()
    return this.#leader.begin(deadline)
  }

  abandon(): void {
    this.#writer?.release()
    this.#writer = undefined
    this.#slot.release()
    this.#unregister?.()
    this.#unregister = undefined
  }

  async #continue(
    first: NowOrSoon<Step>,
    step: () => NowOrSoon<Step>,
  ): Promise<LocalOutcome | SlowPath> {
    for (let attempt = await first; ; attempt = await step()) {
      if (attempt !== 'needs_keys') return attempt
      const slowPath = await this.#leader.reserve(() => this.#writer)
      if (slowPath) return slowPath
    }
  }
}
