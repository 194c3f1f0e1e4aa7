// A write thread's part of a long write beside which other writes continue: docs/internals/long-writes.md

import {
  type Connection,
  type EngineBase,
  type PageStore,
  type ReaderStore,
  type SharedVersion,
  useVersion,
} from '@quorumlite/sqlite'
import {
  decodeRecordedResult,
  encodeRecordedResult,
  type Statement,
  type StatementBatch,
} from '@quorumlite/wire'
import { ChangeCapture } from '../../capture/change-capture.ts'
import { toStatementFailure } from '../../execution/errors.ts'
import { isVacuum } from '../batch-execution.ts'
import {
  type Attempt,
  type ChangedKeys,
  mergeKeys,
  type TableLocks,
} from '../write-thread-messages.ts'
import { Replay } from './catch-up/replay.ts'
import type { WriteOptions } from './plan/rehearsal.ts'
import { connectToCopy, copySchema } from './plan/schema-copy.ts'
import { WritePlan } from './plan/write-plan.ts'
import { replayFailed } from './catch-up/replay-failed.ts'
import { tableOf } from './plan/stored-rows.ts'

/** Something that the plan has been told, and has to be told again when it is made anew. */
type Lesson = (plan: WritePlan) => void

const HEADER = `SELECT * FROM temp.pragma_schema_version, temp.pragma_user_version, temp.pragma_application_id`
const KEYED_TABLES = `SELECT s.rootpage, (SELECT count(*) FROM temp.pragma_table_info(t.name, 'main') WHERE pk)
  FROM temp.pragma_table_list t JOIN main.sqlite_schema s ON s.name = t.name
  WHERE t.schema = 'main' AND t.wr AND s.rootpage > 0`
/** Transactions continue beside a migration that has locked only tables with at most this many rows. */
const SMALL_TABLE_ROWS = 1_000

/** All methods throw errors that `toStatementFailure` converts. */
export class OnlineWrite implements Disposable {
  readonly #engine: EngineBase
  readonly #options: WriteOptions
  readonly #resources: DisposableStack
  readonly #schema: PageStore
  readonly #replay: Replay
  readonly #header: string
  readonly #keyLengths: ReadonlyMap<number, number>
  readonly #lessons: Lesson[] = []
  readonly #isLarge = new Map<number, boolean>()
  /** The first connection reads the version up to which the draft has all changes. */
  #versions: [Connection, Connection]
  #keys: ChangedKeys = new Map()
  #plan!: WritePlan
  #planStore: PageStore | undefined
  #textCount = 0
  #hasCaughtUp = false

  /** Begins to plan on the committed version of the database. */
  constructor(engine: EngineBase, store: ReaderStore, options: WriteOptions) {
    using resources = new DisposableStack()
    const connect = (): Connection => resources.use(store.connect({ profile: 'unrestricted' }))
    const database = connect()
    this.#versions = [database, connect()]
    this.#engine = engine
    this.#options = options
    database.begin('deferred')
    this.#header = headerOf(database)
    this.#keyLengths = new Map(database.cached(KEYED_TABLES).all() as [number, number][])
    this.#schema = resources.use(copySchema(engine, 'schema', database))
    resources.defer(() => this.#planStore?.[Symbol.dispose]())
    this.#replay = new Replay(engine, connectToCopy(this.#schema))
    this.#planAgain()
    this.#resources = resources.move()
  }

  /** Reads the version on which the write has run. */
  get base(): Connection {
    return this.#versions[0]
  }

  get isLost(): boolean {
    return this.#plan.isLost
  }

  /** Grows with each statement that would make the plan wrong if it failed. */
  get planVersion(): number {
    return this.#plan.version
  }

  /** What other writes must not change. Undefined if they have to wait altogether. */
  get locks(): TableLocks | undefined {
    const plan = this.#plan
    if (plan.isExclusive) return undefined
    const { sources, sourceCountersRoot } = plan.tables
    const locked = sources.filter(({ planned }) => planned.group.isLocked)
    const isLarge = locked.some(({ name, root }) => {
      const sql = `SELECT 1 FROM ${tableOf({ name })} LIMIT 1 OFFSET ${SMALL_TABLE_ROWS}`
      return this.#isLarge.getOrInsertComputed(root, () => this.base.cached(sql).all().length > 0)
    })
    const keyLengths = new Map(sources.map(({ root }) => [root, this.#keyLengths.get(root) ?? 0]))
    if (sourceCountersRoot) keyLengths.set(sourceCountersRoot, 0)
    return { roots: plan.lockedRoots, names: locked.map(({ name }) => name), isLarge, keyLengths }
  }

  planBatch(batch: StatementBatch, { mayReplay, isRetry }: Attempt): void {
    const plan = this.#plan
    if (isVacuum(batch)) return plan.addVacuum()
    const isValid = batch.statements.every((text) => this.planText(text, mayReplay))
    // A statement that fails here will most likely end the write, too, which then need not catch up.
    plan.isExclusive ||= plan.isLost || (!isValid && isRetry)
    plan.isLost ||= !isValid
    plan.checkIndexes()
  }

  /** Plans the next text. Returns false if it fails. */
  planText(text: Statement, mayReplay: boolean): boolean {
    const index = this.#textCount++
    if (this.#plan.knows(text)) return true
    let isValid = true
    this.#teach((plan) => {
      try {
        plan.add(text, index, mayReplay)
      } catch (error) {
        const { code } = toStatementFailure(error, {})
        if (code === 'CANCELLED' || code === 'INTERRUPTED' || code === 'ENGINE_FAILED') throw error
        isValid = false
      }
    })
    return isValid
  }

  /** Call this after a statement of a transaction has changed the plan. */
  checkIndexes(): void {
    this.#plan.checkIndexes()
  }

  /** Gives up the plan. The write can still commit if no other write has. */
  lose(): void {
    this.#teach((plan) => void (plan.isLost = true))
  }

  /** Moves to the committed version, which the write lock must keep from changing. */
  rebase(): void {
    this.base.rollback()
    this.base.begin('deferred')
    this.#checkHeader(this.base)
  }

  /** From now on, the feed's entry for the transaction of this connection waits for `writeFeed`. */
  postponeFeed(connection: Connection): void {
    ChangeCapture.of(connection).onCommit = (it) => void (this.#replay.feedEntry.captured = it)
  }

  /** Calls `run`, which runs the texts that were planned since the last call, at one time. */
  run<T>(clock: () => number, run: () => T): T {
    const inputs: { nowMs?: number | undefined } = {}
    const outcome = this.#engine.withInputs(inputs, run)
    const { timesMs } = this.#replay
    for (const nowMs = inputs.nowMs ?? clock(); timesMs.length < this.#textCount;)
      timesMs.push(nowMs)
    return outcome
  }

  /** Takes the keys of rows that other writes have changed. */
  note(keys: ChangedKeys): void {
    mergeKeys(this.#keys, keys)
  }

  /** Makes the next `catchUp` go up to this version, whose changes must all have been noted. */
  useVersion(version: SharedVersion): void {
    useVersion(this.#versions[1], version)
  }

  /**
   * Replays the noted changes on a draft, in its open transaction if the write is not complete yet.
   * Otherwise it commits them.
   */
  catchUp(draft: Connection, isComplete: boolean): void {
    const [before, after] = this.#versions
    this.#checkHeader(after)
    if (this.#keys.size > 0) {
      // The text that waits for this call has been planned, but has not run.
      const waiting = isComplete ? undefined : this.#lessons.pop()
      if (waiting) this.#planAgain()
      else draft.begin()
      this.#replay.run(this.#plan, this.#versions, this.#keys, draft, isComplete)
      this.#keys = new Map()
      this.#hasCaughtUp = true
      if (waiting) {
        // A rollback to a savepoint would undo the replay.
        this.#teach((plan) => void (plan.version += 1))
        this.#teach(waiting)
        this.#plan.checkIndexes()
      } else draft.commit()
    }
    before.resetRequestState()
    this.#versions = [after, before]
  }

  /** Adds the write's entry to the change feed, in a transaction of its own. */
  writeFeed(draft: Connection): void {
    const entry = this.#replay.feedEntry
    const captured =
      entry.captured && this.#hasCaughtUp ? entry.corrected(this.#plan.tables) : entry.captured
    if (captured && captured.buffer.view().length > 0) ChangeCapture.of(draft).commitEntry(captured)
  }

  /** Corrects the numbers of changed rows in the encoded result of a batch. */
  correct(result: Uint8Array): Uint8Array {
    const { extraChanges } = this.#replay
    const recorded = extraChanges.some(Boolean) ? decodeRecordedResult(result) : undefined
    if (recorded?.kind !== 'ok') return result
    const results = recorded.value.results.map((it, i) => ({
      ...it,
      changes: it.changes + (extraChanges[i] ?? 0),
    }))
    return encodeRecordedResult({ kind: 'ok', value: { ...recorded.value, results } })
  }

  [Symbol.dispose](): void {
    this.#resources.dispose()
  }

  #teach(lesson: Lesson): void {
    this.#lessons.push(lesson)
    lesson(this.#plan)
  }

  #planAgain(): void {
    this.#planStore?.[Symbol.dispose]()
    this.#planStore = this.#schema.clone('plan')
    const copy = connectToCopy(this.#planStore)
    copy.begin()
    this.#plan = new WritePlan(this.base, copy, this.#options)
    for (const lesson of this.#lessons) lesson(this.#plan)
    if (this.#lessons.length > 0) this.#plan.checkIndexes()
  }

  #checkHeader(database: Connection): void {
    if (headerOf(database) !== this.#header) throw replayFailed('the schema has changed')
  }
}

function headerOf(database: Connection): string {
  return database.cached(HEADER).all().join()
}
