import { type Clock, TimeSlices, type Wakeup } from '@quorumlite/runtime'
import type { BudgetedReader, DatabaseAddress } from '@quorumlite/sql'
import {
  describesSchema,
  isSlowPath,
  type LocalCall,
  type LocalSnapshot,
  type LocalTransactions,
  type LocalUnlockedWriter,
  type LocalWriter,
  type NowOrSoon,
  type SlowPath,
  type Statement,
  PRODUCT_VERSION,
} from '@quorumlite/wire'
import type { LocalAnswer, LocalAttempt, LocalReader } from '../api/node.ts'
import type { SharedLease } from '../replica/leases/shared-lease.ts'
import type { QueryTally } from './query-tally.ts'
import type { ReadConfirmations } from './read-confirmations.ts'
import type { SharedTimeline } from './shared-timeline.ts'

/** The databases of the SQL worker, as the calling thread sees them. */
export interface PublishedDatabases {
  /** The log index up to which reads see all changes. */
  readonly publishedIndex: number
  /** Returns what is woken after the next publication. Read `publishedIndex` after this call. */
  watchPublications(): Pick<Wakeup, 'wait'>
  /** Undefined while SQLite is being started in this thread, and after the node was closed. */
  readonly reader:
    | (Pick<BudgetedReader, 'query' | 'tablesOf'> & Partial<BudgetedReader>)
    | undefined
  /**
   * Returns the address of a database, the same object for as long as it is valid. Undefined if
   * there is no such database, or if the address may be out of date.
   */
  addressOf(name: string): DatabaseAddress | undefined
}

type Store = NonNullable<DatabaseAddress['store']>

/** The size limit of a result, and of each value, of a query in the calling thread. */
export const CALLING_THREAD_BYTES_MAX: number = 256 * 1024

/** A query waits this long for the commits that it needs. Then it is sent to the leader. */
const WAIT_MS = 10
/**
 * A node without a lease learns of commits late, so a transaction waits only this long for them. It
 * holds the write lock meanwhile.
 */
const WAIT_WITHOUT_LEASE_MS = 1
/** After a confirmation, the commits that a read needs are known to come, so it waits longer. */
const WAIT_CONFIRMED_MS = 250
/** The end of a time slice also ends a chain, whose reads then need another confirmation. */
const CHAIN_SLICE_MS = 5
/** A query without this word reads no table. */
const FROM = /\bfrom\b/i

/** The read index that a majority has confirmed for a read; undefined if it has needed none. */
type Confirmed = number | undefined

/** Runs queries and transactions of the driver in the thread of the application. */
export class CallingThreadReader implements LocalReader, LocalTransactions {
  readonly transactions: LocalTransactions = this
  readonly #databases: PublishedDatabases
  readonly #timeline: SharedTimeline
  readonly #lease: SharedLease
  readonly #confirmations: ReadConfirmations
  readonly #clock: Clock
  readonly #tally: QueryTally | undefined
  readonly #slices: TimeSlices

  constructor(
    databases: PublishedDatabases,
    timeline: SharedTimeline,
    lease: SharedLease,
    confirmations: ReadConfirmations,
    clock: Clock,
    tally?: QueryTally,
  ) {
    this.#tally = tally
    this.#lease = lease
    this.#confirmations = confirmations
    this.#databases = databases
    this.#timeline = timeline
    this.#clock = clock
    this.#slices = new TimeSlices(clock)
  }

  get timelineId(): Uint8Array | undefined {
    return this.#timeline.id
  }

  get isDiskSlow(): boolean {
    return this.#databases.reader?.isDiskSlow ?? false
  }

  isOlderThan(ageMs: number): boolean {
    return this.#lease.freshness.isOlderThan(this.#clock, ageMs)
  }

  countPath(call: LocalCall, path: SlowPath | 'local'): void {
    this.#tally?.countPath(call, path)
  }

  query(name: string, statement: Statement, minimum: number | 'linearizable'): LocalAttempt {
    const nowMs = this.#clock.nowMs()
    const attempt = this.#whenCurrent(name, minimum, nowMs, (address, confirmed, atMs) =>
      this.#attempt(address, statement, minimum, confirmed, atMs),
    )
    if (!(attempt instanceof Promise)) return this.#count(name, attempt, nowMs)
    return attempt.then((answer) => this.#count(name, answer, nowMs))
  }

  beginWriting(name: string, index: number, release: string): NowOrSoon<LocalWriter | SlowPath> {
    const nowMs = this.#clock.nowMs()
    // The node asks for a lease, because the leader tells its holders of each commit at once.
    this.#lease.noteRead(nowMs)
    if (release !== PRODUCT_VERSION) return 'other_release'
    const endMs = nowMs + (this.#hasLease(nowMs) ? WAIT_MS : WAIT_WITHOUT_LEASE_MS)
    return this.#whenPublished(index, nowMs, endMs, () => {
      const { database = 0, store } = this.#databases.addressOf(name) ?? {}
      const writer = store && this.#databases.reader?.beginWriting?.(database, store)
      return writer ?? 'node_unavailable'
    })
  }

  beginReading(
    name: string,
    minimum: number | 'linearizable',
  ): NowOrSoon<LocalSnapshot | SlowPath> {
    return this.#whenRecent(name, minimum, (address, store, index) => {
      const snapshot = this.#databases.reader?.beginReading?.(address.database, store, index)
      if (!snapshot) return 'node_unavailable'
      if (isSlowPath(snapshot) || this.#isCurrent(address)) return snapshot
      snapshot.release()
      return 'node_behind'
    })
  }

  beginUnlocked(name: string): NowOrSoon<LocalUnlockedWriter | SlowPath> {
    return this.#whenRecent(name, 'linearizable', ({ database }, store, index) => {
      const writer = this.#databases.reader?.beginUnlocked?.(database, store) ?? 'node_unavailable'
      return isSlowPath(writer) ? writer : { writer, database, index }
    })
  }

  /** Calls `begin` when the node has published all that a transaction on this database has to see. */
  #whenRecent<T>(
    name: string,
    minimum: number | 'linearizable',
    begin: (address: DatabaseAddress, store: Store, index: number) => T | SlowPath,
  ): NowOrSoon<T | SlowPath> {
    return this.#whenCurrent(name, minimum, this.#clock.nowMs(), (address, confirmed, nowMs) => {
      const { database, store } = address
      if (!store) return 'node_behind'
      const { required } = this.#lease
      const index =
        minimum === 'linearizable'
          ? Math.min(
              Math.max(required.common, required.ofDatabase(database)),
              confirmed ?? Infinity,
            )
          : Math.max(minimum, this.#databases.publishedIndex)
      const waitMs = confirmed ? WAIT_CONFIRMED_MS : this.#hasLease(nowMs) ? WAIT_MS : 0
      return this.#whenPublished(index, nowMs, nowMs + waitMs, () =>
        this.#isCurrent(address) ? begin(address, store, index) : 'node_behind',
      )
    })
  }

  inTimeSlice<T>(work: () => T, nowMs: number = this.#clock.nowMs()): NowOrSoon<T> {
    return this.#slices.run(work, nowMs)
  }

  stepInTimeSlices<T>(step: () => T | 'again'): NowOrSoon<T> {
    return this.#slices.runSteps(step)
  }

  tablesOf(name: string, sql: string): readonly string[] | undefined {
    const address = this.#databases.addressOf(name)
    if (!address?.store || !this.#hasLease(this.#clock.nowMs())) return undefined
    const { required } = this.#lease
    const schema = required.ofSchema(address.database)
    if (Math.max(schema, required.common) > this.#databases.publishedIndex) return undefined
    return this.#tablesInSlice(address, sql, schema)
  }

  /** A search may read a part of the schema, so many calls in one turn must not each make one. */
  #tablesInSlice(
    { database, store }: DatabaseAddress,
    sql: string,
    schema: number,
  ): readonly string[] | undefined {
    const maySearch = this.#slices.hasTime()
    return store && this.#databases.reader?.tablesOf(database, store, sql, schema, maySearch)
  }

  #count(name: string, answer: LocalAnswer | SlowPath, startedMs: number): LocalAnswer | SlowPath {
    if (!isSlowPath(answer) && !isSlowPath(answer.rows)) this.#tally?.add(name, startedMs)
    return answer
  }

  /**
   * Calls `read` when the required indexes cover all that a linearizable read has to see: at once if
   * it may rely on the lease, and otherwise after a confirmation. Other reads need neither.
   */
  #whenCurrent<T>(
    name: string,
    minimum: number | 'linearizable',
    nowMs: number,
    read: (
      address: DatabaseAddress,
      confirmed: Confirmed,
      nowMs: number,
    ) => NowOrSoon<T | SlowPath>,
  ): NowOrSoon<T | SlowPath> {
    if (minimum === 'linearizable') this.#lease.noteRead(nowMs)
    const address = this.#databases.addressOf(name)
    if (!address) return 'node_behind'
    // The lease is checked first: indexes from before it began would say nothing.
    if (minimum !== 'linearizable' || this.#mayUseLease(nowMs))
      return read(address, undefined, nowMs)
    return this.#confirmations.confirm().then((confirmed) => {
      if (confirmed === 0) return 'no_lease'
      const { chainStartMs } = this.#confirmations
      if (chainStartMs !== undefined) this.#slices.extend(chainStartMs + CHAIN_SLICE_MS)
      const current = this.#databases.addressOf(name)
      return current ? read(current, confirmed, this.#clock.nowMs()) : 'node_behind'
    })
  }

  #mayUseLease(nowMs: number): boolean {
    return this.#hasLease(nowMs) && (this.#confirmations.allowsLease || this.#lease.isOfOnlyVoter)
  }

  #attempt(
    address: DatabaseAddress,
    statement: Statement,
    minimum: number | 'linearizable',
    confirmed: Confirmed,
    nowMs: number,
  ): LocalAttempt {
    const isLinearizable = minimum === 'linearizable'
    const index = isLinearizable
      ? Math.min(this.#requiredIndex(address, statement.sql), confirmed ?? Infinity)
      : minimum
    const run = (): LocalAnswer | SlowPath => this.#run(address, statement)
    if (index <= this.#databases.publishedIndex) return this.inTimeSlice(run, nowMs)
    // Only holders of a lease learn of commits at once. Other nodes do better to ask the leader.
    if (!isLinearizable && !this.#hasLease(nowMs)) return 'no_lease'
    return this.#awaitPublication(index, nowMs + (confirmed ? WAIT_CONFIRMED_MS : WAIT_MS), run)
  }

  #hasLease(nowMs: number): boolean {
    return this.#lease.isValid(nowMs, this.#clock.wallMs())
  }

  /**
   * Returns the log index that a linearizable query needs. It goes from the coarsest index to the
   * finest, and stops at the first that is published, because the finer ones cost more to find.
   */
  #requiredIndex(address: DatabaseAddress, sql: string): number {
    const { database } = address
    const { required } = this.#lease
    const { ofNode } = required
    const { publishedIndex } = this.#databases
    if (ofNode <= publishedIndex) return ofNode
    const { common } = required
    if (describesSchema(sql)) return Math.max(common, required.ofSchema(database))
    // Applications use a query without tables as a barrier: its position covers all earlier writes.
    if (!FROM.test(sql)) return ofNode
    const ofDatabase = Math.max(common, required.ofDatabase(database))
    if (ofDatabase <= publishedIndex || common > publishedIndex) return ofDatabase
    // The tables of a text are known only for the published schema.
    const schema = required.ofSchema(database)
    if (schema > publishedIndex) return Math.max(ofDatabase, schema)
    const tables = this.#tablesInSlice(address, sql, schema)
    if (!tables) return ofDatabase
    if (tables.length === 0) return ofNode
    let index = common
    for (const table of tables) index = Math.max(index, required.ofTable(database, table))
    return index
  }

  #whenPublished<T>(
    index: number,
    nowMs: number,
    endMs: number,
    work: () => T,
  ): NowOrSoon<T | SlowPath> {
    if (index <= this.#databases.publishedIndex) return this.inTimeSlice(work, nowMs)
    return this.#awaitPublication(index, endMs, work)
  }

  /** Calls `work` when this log index is published. Gives up at `endMs`. */
  async #awaitPublication<T>(index: number, endMs: number, work: () => T): Promise<T | SlowPath> {
    for (;;) {
      const publication = this.#databases.watchPublications()
      const nowMs = this.#clock.nowMs()
      if (index <= this.#databases.publishedIndex) return this.inTimeSlice(work, nowMs)
      if (nowMs >= endMs) return 'node_behind'
      await publication.wait(endMs - nowMs)
    }
  }

  #run(address: DatabaseAddress, statement: Statement): LocalAnswer | SlowPath {
    const { publishedIndex } = this.#databases
    // The required index may not cover a database that has got this name since it was determined.
    if (!address.store || !this.#isCurrent(address)) return 'node_behind'
    const rows =
      this.#databases.reader?.query(address.database, address.store, statement) ??
      'node_unavailable'
    // The position of the rows would be wrong if the database was replaced while the query ran.
    const timelineId = this.#timeline.id
    if (!timelineId || !this.#isCurrent(address)) return 'node_behind'
    return { timelineId, index: isSlowPath(rows) ? publishedIndex : rows.index, rows }
  }

  #isCurrent(address: DatabaseAddress): boolean {
    return this.#databases.addressOf(address.name) === address
  }
}
