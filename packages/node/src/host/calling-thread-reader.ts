import type { Clock } from '@quorumlite/runtime'
import type { BudgetedReader, DatabaseAddress } from '@quorumlite/sql'
import type { Statement } from '@quorumlite/wire'
import type { LocalAnswer, LocalAttempt, LocalReader } from '../api/node.ts'
import type { SharedTimeline } from './shared-timeline.ts'

/** The databases of the SQL worker, as the calling thread sees them. */
export interface PublishedDatabases {
  /** The log index up to which reads see all changes. */
  readonly publishedIndex: number
  /** Undefined while SQLite is being started in this thread, and after the node was closed. */
  readonly reader: Pick<BudgetedReader, 'query'> | undefined
  /**
   * Returns the address of a database, the same object for as long as it is valid. Undefined if
   * there is no such database, or if the address may be out of date.
   */
  addressOf(name: string): DatabaseAddress | undefined
}

/** The size limit of a result, and of each value, of a query in the calling thread. */
export const CALLING_THREAD_BYTES_MAX: number = 256 * 1024

/**
 * Queries may begin for this long in one turn of the event loop. Later ones wait for the next turn,
 * because a caller that reads in a loop would otherwise block the process.
 */
const TIME_SLICE_MS = 1

/** Answers queries of the driver in the thread of the application, without any message. */
export class CallingThreadReader implements LocalReader {
  readonly #databases: PublishedDatabases
  readonly #timeline: SharedTimeline
  readonly #clock: Clock
  /** When the time slice of this turn ends; undefined before the first query of a turn. */
  #sliceEndMs: number | undefined
  /** The queries that wait for a time slice, in the order of their calls. */
  #queued: (() => void)[] = []

  constructor(databases: PublishedDatabases, timeline: SharedTimeline, clock: Clock) {
    this.#databases = databases
    this.#timeline = timeline
    this.#clock = clock
  }

  get timelineId(): Uint8Array | undefined {
    return this.#timeline.id
  }

  query(name: string, statement: Statement, minimum: number): LocalAttempt {
    const address = this.#databases.addressOf(name)
    if (!address || minimum > this.#databases.publishedIndex) return undefined
    return this.#runInTurn(address, statement, this.#clock.nowMs())
  }

  #runInTurn(address: DatabaseAddress, statement: Statement, nowMs: number): LocalAttempt {
    if (this.#hasTime(nowMs)) return this.#run(address, statement)
    return new Promise((resolve, reject) => {
      this.#queued.push(() => {
        try {
          resolve(this.#run(address, statement))
        } catch (error) {
          reject(error as Error)
        }
      })
    })
  }

  #run(address: DatabaseAddress, statement: Statement): LocalAnswer | undefined {
    const databases = this.#databases
    const { publishedIndex } = databases
    const rows =
      address.store && databases.reader?.query(address.database, address.store, statement)
    // The address and the timeline are checked after the query, because the SQL worker may have
    // replaced the database before or while it ran.
    const timelineId = this.#timeline.id
    if (!timelineId || databases.addressOf(address.name) !== address) return undefined
    return { timelineId, index: rows ? rows.index : publishedIndex, rows }
  }

  #hasTime(nowMs: number): boolean {
    if (this.#sliceEndMs !== undefined) return nowMs < this.#sliceEndMs
    this.#sliceEndMs = nowMs + TIME_SLICE_MS
    this.#clock.setImmediate(() => this.#beginTurn())
    return true
  }

  #beginTurn(): void {
    this.#sliceEndMs = undefined
    const queued = this.#queued
    let count = 0
    while (count < queued.length && this.#hasTime(this.#clock.nowMs())) queued[count++]!()
    if (count > 0) this.#queued = queued.slice(count)
  }
}
