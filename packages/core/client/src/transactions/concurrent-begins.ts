// Begins concurrent transactions: in the calling thread if the process has the pages, and otherwise on
// the leader.

import type { Clock } from '@quorumlite/runtime'
import {
  isSlowPath,
  PRIVATE_CONNECTIONS_MAX,
  QuorumliteError,
  type SlowPath,
  type UnlockedWriter,
} from '@quorumlite/wire'
import type { EmbeddedReads } from '../reads/embedded-reads.ts'
import { Deadline } from '../timing/deadline.ts'
import { Semaphore } from '../timing/semaphore.ts'
import { type Slot, Slots } from '../timing/slots.ts'
import type { BeginAttempt, BeginMode } from './begin-requests.ts'
import { type NodeTransaction, releaseKeys, rollBack } from './transaction-sites.ts'
import { UnlockedTransaction } from './unlocked-transaction.ts'
import type { WriteLockQueues } from './write-lock-queue.ts'

/**
 * The timeout of a reservation or a registration, neither of which fails the transaction. It is far
 * above the delays of a busy machine, which moving transactions to the leader would only increase.
 */
const LEADER_WAIT_MS = 2_000

/** Sends BEGIN to the leader of the cluster that has the database. */
type SendBegin = (attempt: BeginAttempt) => Promise<NodeTransaction>

export class ConcurrentBegins {
  readonly #clock: Clock
  readonly #queues: WriteLockQueues
  /** Each database has one reservation in flight, because its spare keys often serve the next one. */
  readonly #reservations = new Map<string, Semaphore>()
  /** All databases share the private connections of the calling thread. */
  readonly #connections: Slots

  constructor(clock: Clock, queues: WriteLockQueues) {
    this.#clock = clock
    this.#queues = queues
    this.#connections = new Slots(clock, PRIVATE_CONNECTIONS_MAX)
  }

  /** Returns the reason if the transaction cannot begin in the calling thread. */
  async inCallingThread(
    embedded: EmbeddedReads,
    { mode, deadline: limit }: BeginAttempt,
    send: SendBegin,
  ): Promise<UnlockedTransaction | SlowPath> {
    const thread = embedded.transactions
    const begun = await limit.acquire(
      thread?.beginUnlocked(mode.database) ?? 'node_unavailable',
      (late) => isSlowPath(late) || late.writer.release(),
    )
    if (isSlowPath(begun)) return begun
    const position = embedded.observe(begun.index)
    if (!thread || !position) {
      begun.writer.release()
      return 'node_unavailable'
    }
    let slot: Slot
    try {
      slot = await this.#connections.take('', limit, mode.database)
    } catch (error) {
      begun.writer.release()
      throw error
    }
    slot.pause()
    const beganMs = this.#clock.nowMs()
    const attemptUntil = (deadline: Deadline): BeginAttempt => {
      const openMs = Math.floor(this.#clock.nowMs() - beganMs)
      const durationMs = Math.max(1, (mode.durationMs ?? 0) - openMs)
      return { mode: { ...mode, durationMs }, deadline, isMove: true }
    }
    const start = { position, nodeId: embedded.nodeId }
    return new UnlockedTransaction(thread, begun, start, slot, {
      reserve: (writer) => this.#reserve(mode, writer, send),
      begin: (deadline) => this.onLeader(attemptUntil(deadline), send),
      register: async () => {
        using deadline = new Deadline({ clock: this.#clock, timeoutMs: LEADER_WAIT_MS })
        return await send(attemptUntil(deadline)).catch(() => undefined)
      },
    })
  }

  onLeader(attempt: BeginAttempt, send: SendBegin): Promise<NodeTransaction> {
    const { mode, deadline } = attempt
    const queue = this.#queues.of(mode.database)
    return queue.write(deadline, () => queue.concurrentBegins.run(() => send(attempt), deadline))
  }

  /** A reservation waits for the write lock. If that takes long, the statement waits on the leader. */
  async #reserve(
    mode: BeginMode,
    writer: () => UnlockedWriter | undefined,
    send: SendBegin,
  ): Promise<SlowPath | undefined> {
    using deadline = new Deadline({ clock: this.#clock, timeoutMs: LEADER_WAIT_MS })
    const request = async (): Promise<SlowPath | undefined> => {
      const reserve = writer()?.keysToReserve() ?? []
      if (reserve.length === 0) return undefined
      const node = await send({ mode: { ...mode, reserve }, deadline, isMove: true })
      const { transaction, reserved = [] } = node.begun
      // The spare keys must be added before the next transaction has its turn.
      if (transaction === 0) {
        const [taker, release] = [writer(), (): void => releaseKeys(node.connection, node.begun)]
        if (!taker) release()
        return taker?.addKeys(reserved, release) ? undefined : 'unsuitable_sql'
      }
      // Until the cluster is upgraded, the leader begins a transaction instead.
      rollBack(node)
      return 'other_release'
    }
    const turns = this.#reservations.get(mode.database) ?? new Semaphore(1)
    this.#reservations.set(mode.database, turns)
    try {
      return await turns.run(request, deadline)
    } catch (error) {
      if (!(error instanceof QuorumliteError)) throw error
      return deadline.reason ? 'slow_commit' : 'error'
    } finally {
      if (turns.isIdle) this.#reservations.delete(mode.database)
    }
  }
}
