// The service in a node's process, in the layer `pauses`. Each request takes a connection from a pool
// and makes several queries, so the end of one request can wake another that has arrived since.

import { LEASE_MS } from '@quorumlite/wire'
import type { History, Query } from './history.ts'
import type { LeaseNode } from './lease-node.ts'

export class Application {
  readonly #node: LeaseNode
  readonly #history: History
  readonly #count: (what: string) => void
  readonly #waiting: (() => void)[] = []
  #freeConnections: number
  /** What had been seen anywhere when the thread last handled an event. */
  #seenAtEvent = 0
  #wasPausedSinceEvent = false
  /** Until this time of the node's clock, a lease from before the last pause may seem valid. */
  #doubtEndMs = -Infinity

  constructor(node: LeaseNode, history: History, poolSize: number, count: (what: string) => void) {
    this.#node = node
    this.#history = history
    this.#count = count
    this.#freeConnections = poolSize
    node.host.onEvent = () => {
      this.#seenAtEvent = history.seenIndex
      this.#wasPausedSinceEvent = false
    }
  }

  notePause(): void {
    this.#wasPausedSinceEvent = true
    this.#doubtEndMs = this.#node.clock.nowMs() + LEASE_MS
  }

  request(queries: readonly Query[]): void {
    this.#node.host.post(() => void this.#handle(queries))
  }

  async #handle(queries: readonly Query[]): Promise<void> {
    if (this.#freeConnections > 0) this.#freeConnections--
    else {
      this.#count('wait for a connection')
      await new Promise<void>((resolve) => this.#waiting.push(resolve))
    }
    for (const query of queries) if (!(await this.#read(query))) break
    const next = this.#waiting.shift()
    if (next) next()
    else this.#freeConnections++
  }

  /** Only the default setting may miss anything, and only what was seen since the last event. */
  async #read(query: Query): Promise<boolean> {
    const node = this.#node
    const mayMiss = node.mode === 'confirmed' && node.clock.nowMs() < this.#doubtEndMs
    if (node.confirmations.chainStartMs !== undefined)
      this.#count(this.#wasPausedSinceEvent ? 'read in a paused chain' : 'read in a chain')
    const isAnswered = await node.read(query, mayMiss ? this.#seenAtEvent : this.#history.seenIndex)
    this.#count(isAnswered ? `read with readLeases ${node.mode}` : 'read left to the leader')
    return isAnswered
  }
}
