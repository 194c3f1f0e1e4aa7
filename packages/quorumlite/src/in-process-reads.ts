import type { Client, QueryOptions, Rows, StatementInput } from '@quorumlite/client'
import { queryInProcess } from '@quorumlite/client/internal'
import type { LocalDatabases, MonitoredNode } from '@quorumlite/node'
import { systemClock } from '@quorumlite/runtime'
import type { SqlParameters } from '@quorumlite/wire'

/**
 * In-process reads may take this long between two turns of the event loop. Later ones go to the
 * node, since a caller that reads in a loop would otherwise block the process.
 */
const TIME_SLICE_MS = 1

/**
 * Answers `stale` reads by key in the calling thread, if this node would answer them anyway. It
 * saves the messages to the node's threads.
 */
export class InProcessReads {
  readonly #node: MonitoredNode
  readonly #databases: LocalDatabases
  readonly #client: Client
  #sliceEndsMs: number | undefined

  constructor(node: MonitoredNode, databases: LocalDatabases, client: Client) {
    this.#node = node
    this.#databases = databases
    this.#client = client
  }

  /**
   * Returns undefined if the query has to be sent to a node. @throws the errors of `Database.query`
   */
  query(
    database: string,
    statement: StatementInput,
    params: SqlParameters | undefined,
    options: QueryOptions,
  ): Rows | undefined {
    if (options.attach || !this.#isLocal(options) || !this.#hasTime()) return undefined
    return queryInProcess(this.#client, statement, params, options, (encoded) => {
      const rows = this.#databases.pointRead(database, encoded)
      return rows && Object.assign(rows, { nodeId: this.#node.info.nodeId })
    })
  }

  #isLocal({ consistency, maxStalenessMs = Infinity, readFrom, signal }: QueryOptions): boolean {
    if (consistency !== 'stale' || maxStalenessMs !== Infinity || signal?.aborted) return false
    // A node that is not ready may be stalled, so the query is sent to it, and it decides whether
    // to answer.
    const { ready, role } = this.#node.health()
    if (!ready || role === 'spare') return false
    const { nodeId } = this.#node.info
    if (readFrom === undefined || readFrom === 'leader') return this.#client.leaderId === nodeId
    return readFrom === nodeId || readFrom === 'any'
  }

  #hasTime(): boolean {
    const nowMs = systemClock.nowMs()
    if (this.#sliceEndsMs !== undefined) return nowMs < this.#sliceEndsMs
    this.#sliceEndsMs = nowMs + TIME_SLICE_MS
    systemClock.setImmediate(() => {
      this.#sliceEndsMs = undefined
    })
    return true
  }
}
