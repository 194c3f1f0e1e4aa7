import { createEngine, type Engine } from '@quorumlite/sqlite'
import { createVirtualClock, SimulatedScratchDisk, type VirtualClock } from '@quorumlite/testing'
import {
  decodeCell,
  decodeRecordedResult,
  decodeResultList,
  decodeRows,
  decodeStatementResult,
  encodeParameters,
  coalesceWrites,
  encodeStatement,
  encodeWrite,
  type ExecuteBatch,
  failureToError,
  type QuorumliteError,
  readCommitHeader,
  type SqlParameters,
  type SqlValue,
  type Statement,
  type StatementResult,
  type NodeLimits,
} from '@quorumlite/wire'
import { expect } from 'vitest'
// The service is internal to the package: its exports are for services and simulators.
import type { Port } from '../../../../packages/core/runtime/src/port.ts'
import type { StoreListener } from '../../../../packages/core/sql/src/databases/page-addresses.ts'
import { heapCapacity } from '../../../../packages/core/sql/src/execution/heap-usage.ts'
import { VersionHistory } from '../../../../packages/core/sql/src/execution/version-history.ts'
import type { SqlCommand, SqlReport } from '../../../../packages/core/sql/src/protocol/messages.ts'
import type {
  Executed,
  ExecutedAnswer,
  TransactionEnded,
} from '../../../../packages/core/sql/src/protocol/request-messages.ts'
import type { ReaderThreadsOptions } from '../../../../packages/core/sql/src/reader/reader-threads.ts'
import { SqlService } from '../../../../packages/core/sql/src/service/sql-service.ts'
import { startInlineWriteThread } from '../../../../packages/core/sql/src/writer/threads/start-write-thread.ts'
import type {
  StartedWriteThread,
  WriteThreadSetup,
} from '../../../../packages/core/sql/src/writer/write-threads.ts'
import { createDelayedPorts } from './inline-ports.ts'
import { DEFAULT_NODE_LIMITS } from '../../../../packages/core/node/src/api/resolve-limits.ts'

export interface TestWorkerOptions {
  readonly limits?: Partial<NodeLimits>
  readonly pipeline?: boolean
  readonly delayMs?: () => number
  /** Of each message to or from a write thread. Default: `delayMs`. */
  readonly threadDelayMs?: () => number
  readonly clock?: VirtualClock
  /** Uses the real clock, for time limits of statements. */
  readonly realTime?: boolean
  /** Bytes of memory beyond the initial size of the engine. The limit of the page memory ignores it. */
  readonly memoryLimitBytes?: number
  readonly readerThreads?: ReaderThreadsOptions
  readonly storeListener?: StoreListener
  readonly versions?: VersionHistory
}

type SqlRequest = Extract<SqlCommand, { requestId: number }>
type WithoutRequestId<C> = C extends SqlRequest ? Omit<C, 'requestId'> : never

/** Commands with statements that are not encoded yet. */
type Unencoded =
  | {
      readonly kind: 'execute'
      readonly database: number
      readonly batch: Omit<ExecuteBatch, 'database'>
      readonly stream?: number
      readonly principal?: number
    }
  | {
      readonly kind: 'query'
      readonly database: number
      readonly statement: Statement
      readonly credit?: number
    }
  | { readonly kind: 'step'; readonly transaction: number; readonly statement: Statement }

function encodeCommand(
  command: WithoutRequestId<SqlRequest> | Unencoded,
): WithoutRequestId<SqlRequest> {
  if ('batch' in command) {
    const { batch, ...rest } = command
    const { count, statements } = encodeWrite({ database: '', ...batch })
    return { ...rest, count, statements }
  }
  if ('statement' in command && 'sql' in command.statement) {
    return { ...command, statement: encodeStatement(command.statement) }
  }
  return command as WithoutRequestId<SqlRequest>
}

/** For an engine with the real clock, so that a busy machine does not move a write to a thread. */
export const PATIENT_LIMITS: Partial<NodeLimits> = { shortWriteMs: 1_000 }

/** The database that the tests use unless they need several. */
export const MAIN = 1

/** A SQL worker in the thread of the test. The test sends the commands of the replica. */
export class TestWorker implements Disposable {
  readonly clock: VirtualClock
  readonly engine: Engine
  readonly service: SqlService
  readonly reports: SqlReport[] = []
  readonly scratch = new SimulatedScratchDisk()
  /** In the order of their start. */
  readonly writeThreads: StartedWriteThread[] = []
  readonly #port: Port<SqlCommand, SqlReport>
  /** For how long the callers of writes wait. */
  timeoutMs = 0
  #nextRequestId = 1
  /** Numbers of coalesced writes, by their first requestId. The others have the requestIds after it. */
  readonly #coalescedCounts = new Map<number, number>()
  /** Writes wait for a checkpoint. By default, it ends without having written anything. */
  onCheckpointRequested: () => void = () => this.post({ kind: 'unpinDatabases', pin: 0, roots: [] })

  constructor(engine: Engine, options: TestWorkerOptions) {
    this.clock = options.clock ?? createVirtualClock()
    this.engine = engine
    const delayMs = options.delayMs ?? (() => 0)
    const [mine, its] = createDelayedPorts<SqlCommand, SqlReport>(this.clock, delayMs)
    this.#port = mine
    mine.onBatch((batch) => {
      this.reports.push(...batch)
      for (const report of batch) {
        if (report.kind === 'dirtyPages' && report.level === 'full') this.onCheckpointRequested()
      }
    })
    const {
      pipeline = true,
      readerThreads,
      storeListener,
      versions = new VersionHistory(),
    } = options
    const { clock } = this
    const limits = { ...DEFAULT_NODE_LIMITS, slowStatementMs: Infinity, ...options.limits }
    const startWriteThread = (setup: WriteThreadSetup): StartedWriteThread => {
      const started = startInlineWriteThread(engine, setup, {
        disk: this.scratch,
        clock,
        portDelayMs: options.threadDelayMs ?? delayMs,
      })
      this.writeThreads.push(started)
      return started
    }
    const mode = { limits, pipeline, readerThreads, storeListener, startWriteThread, versions }
    this.service = new SqlService({ port: its, engine, clock, ...mode })
  }

  [Symbol.dispose](): void {
    this.service.close()
  }

  post(...commands: SqlCommand[]): void {
    for (const command of commands) this.#port.post(command)
  }

  /** Posts a command and returns its requestId. */
  request(command: WithoutRequestId<SqlRequest> | Unencoded): number {
    const requestId = this.#nextRequestId++
    const time = command.kind === 'execute' && { timeoutMs: this.timeoutMs }
    this.#port.post({ ...time, ...encodeCommand(command), requestId } as SqlRequest)
    return requestId
  }

  /** Uploads a file, and posts its import. Returns the requestId. */
  async importFile(bytes: Uint8Array, principal: number = 0): Promise<number> {
    const upload = await this.scratch.createUpload()
    await upload.write(bytes, 0)
    const file = { id: upload.id, bytes: bytes.length, pagesRead: new Int32Array(1) }
    return this.request({ kind: 'import', database: MAIN, file, principal })
  }

  /** Runs all work that is due without advancing the clock. */
  async runPending(): Promise<void> {
    await this.clock.advance(0)
    this.expectHealthy()
  }

  /** The checksum of the committed pages, which are compared with their hashes first. */
  async verifiedChecksum(waitMs = 0): Promise<string | undefined> {
    const pin = 9_999
    this.request({ kind: 'scrubMemory', pagesMax: 100_000 })
    const requestId = this.request({ kind: 'pinDatabases', pin })
    this.post({ kind: 'unpinDatabases', pin, roots: [] })
    await this.clock.advance(waitMs)
    this.expectHealthy()
    const { databases } = this.answer(requestId, 'pinned')
    return databases.find(({ database }) => database === MAIN)?.checksum
  }

  /** Whether more than the reserve is free. */
  get hasMemory(): boolean {
    return heapCapacity(this.engine).growthPages > 0
  }

  expectHealthy(): void {
    const failed = this.reports.find((report) => report.kind === 'sqlFailed')
    if (failed?.kind === 'sqlFailed') throw failureToError(failed.failure)
    if (this.corruption) throw this.corruption
  }

  answers(requestId: number): SqlReport[] {
    return this.reports.filter((report) => 'requestId' in report && report.requestId === requestId)
  }

  /** The one answer to a command. */
  answer<K extends SqlReport['kind']>(requestId: number, kind: K): Extract<SqlReport, { kind: K }> {
    const answers = this.answers(requestId)
    expect(answers.map((report) => report.kind)).toEqual([kind])
    return answers[0] as Extract<SqlReport, { kind: K }>
  }

  refusal(requestId: number): QuorumliteError {
    return failureToError(this.answer(requestId, 'refused').failure)
  }

  of<K extends SqlReport['kind']>(kind: K): Extract<SqlReport, { kind: K }>[] {
    return this.reports.filter((report) => report.kind === kind) as never
  }

  get ended(): TransactionEnded[] {
    return this.of('transactionEnded')
  }

  get failure(): QuorumliteError | undefined {
    const [failed] = this.of('sqlFailed')
    return failed && failureToError(failed.failure)
  }

  /** The corruption for which the worker has discarded its databases. */
  get corruption(): QuorumliteError | undefined {
    const [damaged] = this.of('corruption')
    return damaged && failureToError(damaged.failure)
  }

  createDatabase(database: number = MAIN): void {
    const page1 = this.engine.blankPage1()
    this.post({ kind: 'createDatabase', database, name: `name ${database}`, page1 })
  }

  lead(term: number = 1, epochs: { database: number; epoch: number }[] = []): void {
    this.post({ kind: 'setLeadership', term, epochs })
  }

  /** Posts one request. */
  execute(
    statements: string | readonly Statement[],
    parameters: SqlParameters = [],
    foreignKeysOff: boolean = false,
  ): number {
    const all = typeof statements === 'string' ? [sql(statements, parameters)] : statements
    const batch = { database: 'main', statements: all, foreignKeysOff }
    return this.request({ kind: 'execute', database: MAIN, batch })
  }

  /** Posts coalesced writes of one statement each. Returns their requestIds. */
  executeCoalesced(requests: readonly Statement[]): number[] {
    const writes = requests.map((statement) =>
      encodeWrite({ database: 'main', statements: [statement], foreignKeysOff: false }),
    )
    const { count, statements } = coalesceWrites(writes)
    const requestId = this.request({ kind: 'execute', database: MAIN, count, statements })
    this.#nextRequestId += count - 1
    if (count > 1) this.#coalescedCounts.set(requestId, count)
    return requests.map((_, i) => requestId + i)
  }

  /** Returns the result of each request in this commit, also of coalesced writes. */
  answersOf({ requestId, result, others }: Executed): ExecutedAnswer[] {
    const split = new Set(this.of('writesSplit').map((report) => report.requestId))
    return [{ requestId, result }, ...others].flatMap((answer) => {
      const count = split.has(answer.requestId)
        ? undefined
        : this.#coalescedCounts.get(answer.requestId)
      if (count === undefined) return [answer]
      return decodeResultList(answer.result, count).map((one, i) => ({
        requestId: answer.requestId + i,
        result: one,
      }))
    })
  }

  publish({ database, speculation }: Executed): void {
    if (speculation > 0) this.post({ kind: 'publishCommit', database, speculation })
  }

  /** Runs one request and publishes its commit. */
  async run(
    statements: string | readonly Statement[],
    parameters: SqlParameters = [],
    foreignKeysOff: boolean = false,
  ): Promise<Outcome> {
    const requestId = this.execute(statements, parameters, foreignKeysOff)
    await this.runPending()
    const executed = this.answer(requestId, 'executed')
    this.publish(executed)
    return outcomeOf(executed)
  }

  /** The result of one successful request with one statement. */
  async result(text: string, parameters: SqlParameters = []): Promise<Result> {
    const { results, error } = await this.run(text, parameters)
    if (error) throw error
    return results[0] as Result
  }

  /** The error of one request that failed. */
  async error(
    statements: string | readonly Statement[],
    parameters: SqlParameters = [],
  ): Promise<QuorumliteError> {
    const { error, executed } = await this.run(statements, parameters)
    if (!error) throw new Error('the request did not fail')
    expect(executed.speculation, 'a failed request writes nothing').toBe(0)
    return error
  }

  query(text: string, parameters: SqlParameters = [], credit?: number): number {
    const limit = credit === undefined ? {} : { credit }
    return this.request({
      kind: 'query',
      database: MAIN,
      statement: sql(text, parameters),
      ...limit,
    })
  }

  rowsOf(requestId: number): SqlValue[][] {
    let columns: readonly string[] | undefined
    return this.answers(requestId).flatMap((report) => {
      if (report.kind !== 'rows') throw new Error(`the query was answered '${report.kind}'`)
      const cells = new Uint8Array(Buffer.concat([report.cells, ...(report.moreCells ?? [])]))
      return decodeRows(cells, report.rowCount, (columns ??= report.columns))
    })
  }

  /** All rows of the published state. */
  async rows(text: string, parameters: SqlParameters = []): Promise<SqlValue[][]> {
    const requestId = this.query(text, parameters)
    await this.runPending()
    expect(this.answers(requestId).at(-1)).toMatchObject({ kind: 'rows', last: true })
    return this.rowsOf(requestId)
  }
}

export interface Result {
  readonly changes: number
  readonly lastInsertRowid: SqlValue | undefined
  readonly columns: readonly string[]
  readonly rows: SqlValue[][]
}

export interface Outcome {
  readonly executed: Executed
  readonly results: Result[]
  readonly error: QuorumliteError | undefined
}

/** The checksum of the database after a commit. */
export function checksumAfter({ pages }: Executed): string {
  return readCommitHeader(pages)!.checksumAfter
}

export function outcomeOf(executed: Executed): Outcome {
  const recorded = decodeRecordedResult(executed.result)
  return {
    executed,
    results: recorded.kind === 'ok' ? recorded.value.results.map(toResult) : [],
    error: recorded.kind === 'failure' ? failureToError(recorded.value) : undefined,
  }
}

export function steppedResult(bytes: Uint8Array): Result {
  return toResult(decodeStatementResult(bytes))
}

function toResult(result: StatementResult): Result {
  return {
    changes: result.changes,
    lastInsertRowid: decodeCell(result.lastInsertRowid, 'mixed'),
    columns: result.columns,
    rows: decodeRows(result.cells, result.rowCount, result.columns, 'mixed'),
  }
}

export function sql(text: string, parameters: SqlParameters = []): Statement {
  return { sql: text, parameters: encodeParameters(parameters) }
}

export async function openWorker(options: TestWorkerOptions = {}): Promise<TestWorker> {
  const clock = options.clock ?? createVirtualClock()
  const engine = await createEngine({
    localReaders: true,
    now: () => clock.wallMs(),
    ...(!options.realTime && { monotonicMs: () => clock.nowMs() }),
  })
  const { memoryBytes } = engine.memoryUsage()
  const worker = new TestWorker(engine, { ...options, clock })
  if (options.memoryLimitBytes !== undefined) {
    engine.setMemoryLimit(memoryBytes + options.memoryLimitBytes)
  }
  return worker
}

/** Opens a SQL worker as leader, with one empty database. */
export async function openLeader(options: TestWorkerOptions = {}): Promise<TestWorker> {
  const worker = await openWorker(options)
  worker.createDatabase()
  worker.lead()
  await worker.runPending()
  return worker
}
