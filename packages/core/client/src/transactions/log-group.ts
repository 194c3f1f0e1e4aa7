import { type Timer } from '@quorumlite/runtime'
import { encodeTransactionLogs, type TransactionLog } from '@quorumlite/wire'
import type { SentOnce } from '../writes/exactly-once-requests.ts'
import type { Changes } from './committed-view.ts'
import type { NodeTransaction } from './transaction-sites.ts'

/** The replay of fewer statements takes less time than a message for them. */
const AHEAD_STATEMENTS_MIN = 48
const REPLAY_AHEAD_PROTOCOL = 8

/** Transactions of a grant that have ended, and are committed together or not at all. */
export class LogGroup implements Changes {
  readonly logs: TransactionLog[] = []
  readonly keyCounts: Map<string, number> = new Map()
  /** Resolves with undefined if the grant has failed before the group was sent. */
  readonly sent: Promise<SentOnce | undefined>
  readonly onSent: (sent: SentOnce | undefined) => void
  timer: Timer
  index?: number
  bytes = 0
  /** Whether the commit is counted in `NodeTransaction.ownSequence`. */
  isCounted = false
  /** Whether the leader may leave out some of the logs, and the indexes of those that it has. */
  mayConflict = false
  conflicts: readonly number[] = []
  /** Whether a caller has stopped waiting. It may ask later whether the group was committed. */
  hasLostCaller = false
  /** The encoded logs that were sent ahead. Concatenated protobuf messages decode as one. */
  readonly #ahead: Uint8Array[] = []
  #aheadCount = 0
  #aheadBytes = 0
  /** The number of statements in the other logs. */
  #statementCount = 0

  constructor(timer: Timer) {
    const { promise, resolve } = Promise.withResolvers<SentOnce | undefined>()
    this.sent = promise
    this.onSent = resolve
    this.timer = timer
  }

  add(log: TransactionLog, bytes: number): void {
    this.logs.push(log)
    this.mayConflict ||= log.mayConflict === true
    this.bytes += bytes
    this.#statementCount += log.statements.length
  }

  /** Lets the leader replay the logs so far while further transactions run, if that saves time. */
  sendAhead({ connection, begun }: NodeTransaction, predecessors: number): void {
    if (this.#statementCount < AHEAD_STATEMENTS_MIN || connection.protocol < REPLAY_AHEAD_PROTOCOL)
      return
    const logs = this.#encodeRest()
    const value = { transaction: begun.transaction, predecessors, logs, offset: this.#aheadBytes }
    connection.send({ kind: 'replayAhead', value })
    this.#ahead.push(logs)
    this.#aheadCount = this.logs.length
    this.#aheadBytes += logs.length
    this.#statementCount = 0
  }

  encode(): Uint8Array {
    const rest = this.#encodeRest()
    return this.#ahead.length === 0 ? rest : Buffer.concat([...this.#ahead, rest])
  }

  #encodeRest(): Uint8Array {
    return encodeTransactionLogs(this.logs.slice(this.#aheadCount))
  }
}
