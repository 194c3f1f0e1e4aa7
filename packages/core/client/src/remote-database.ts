import {
  BATCH_STATEMENTS_MAX,
  type CaptureRequest,
  checkBatchBytes,
  checkDatabaseName,
  checkOption,
  type IntegerMode,
  type LogPosition,
  OptionError,
  QuorumliteError,
  type SqlParameters,
  type Statement,
  limitExceeded,
  rule,
  writeWithAttachments,
} from '@quorumlite/wire'
import { callError } from './api/call-error.ts'
import { READ_RULES } from './api/call-rules.ts'
import {
  BEGIN,
  DESCRIBE,
  EXECUTE,
  EXECUTE_MANY,
  EXPORT,
  QUERY,
  STREAM,
  TRANSACTION,
  WAIT_FOR,
} from './api/calls.ts'
import { checkReadConflicts, checkTransactionConflicts } from './api/conflicting-options.ts'
import type { Database } from './api/database.ts'
import type {
  AttachOptions,
  BeginOptions,
  ChunkedReadOptions,
  DescribeOptions,
  ExecuteManyOptions,
  ExecuteOptions,
  ExportOptions,
  OperationOptions,
  QueryOptions,
  RowOptions,
  StreamOptions,
  TransactionOptions,
} from './api/options.ts'
import type {
  ExecuteManyResult,
  ExecuteResult,
  Row,
  Rows,
  StatementDescription,
} from './api/result.ts'
import type { RowSource, StatementInput } from './api/sql-template.ts'
import type { ExportStream, RowStream } from './api/stream-types.ts'
import type { OpenTransaction, Transaction } from './api/transaction.ts'
import { NEVER_SHED } from './connections/call-admission.ts'
import {
  checkWriteBytes,
  type ClientContext,
  routeCall,
  type RoutedOptions,
  routeWrite,
} from './client-context.ts'
import { expectAnswer } from './connections/node-connection.ts'
import { type RowFormat, toDescription } from './encoding/decode-result.ts'
import { encodeQuery, encodeStatement, withRowsLimit } from './encoding/encode-statement.ts'
import { ChunkJoiner, type QueryFormat } from './encoding/row-assembler.ts'
import { STREAM_WINDOW } from './limits.ts'
import { toAttachments } from './reads/attachments.ts'
import { ChunkStream, type ChunkStreamOptions } from './reads/chunk-stream.ts'
import { toWorkerOptions } from './reads/embedded-reads.ts'
import type { ReadRequests, StreamTimeouts } from './reads/read-requests.ts'
import { RemoteExportStream, RemoteRowStream } from './reads/remote-streams.ts'
import { checkCounters } from './sql-text/check-counters.ts'
import {
  findPersistentSettings,
  HandleSettings,
  settingsIn,
  toPragmas,
} from './sql-text/handle-settings.ts'
import type { SettingChange } from './sql-text/parse-sql.ts'
import { Deadline } from './timing/deadline.ts'
import { type CallSpan, CallTracer, traced } from './tracing/open-telemetry-tracer.ts'
import { isConcurrent, type TransactionDefaults } from './transactions/transaction-plan.ts'
import { decodeWriteResults } from './writes/decode-write-results.ts'
import type { ExecutedWrite, SendWrite } from './writes/exactly-once-requests.ts'
import { executeMany } from './writes/execute-many.ts'
import { MIGRATION_LABELS, toSendBatch } from './writes/send-batch.ts'

/**
 * Implements {@link Database}: it validates and encodes each call, gives it a deadline, and passes
 * it to the reads, writes or transactions of its client.
 */
export class RemoteDatabase implements Database {
  readonly name: string
  protected readonly context: ClientContext
  readonly #tracer: CallTracer
  readonly #checkBytes = (bytes: number): void => checkWriteBytes(this.context, this.name, bytes)
  readonly #settings = new HandleSettings()

  /**
   * Returns the `integers` option of the database's client; undefined if `database` is only a
   * wrapper around a handle of the driver.
   */
  static integersOf(database: Database): IntegerMode | undefined {
    return database instanceof RemoteDatabase ? database.context.integers : undefined
  }

  /**
   * Returns the context of the database's client; undefined if `database` is only a wrapper around
   * a handle of the driver.
   */
  static contextOf(database: Database): ClientContext | undefined {
    return database instanceof RemoteDatabase ? database.context : undefined
  }

  /**
   * Returns the PRAGMA settings of a handle; undefined if `database` is only a wrapper around a
   * handle of the driver.
   */
  static settingsOf(database: Database): HandleSettings | undefined {
    return database instanceof RemoteDatabase ? database.#settings : undefined
  }

  /**
   * Sends a write that manages the change feed, for the package @quorumlite/feed. Resolves with
   * whether the request has changed something.
   */
  static async sendCaptureRequest(
    this: void,
    database: Database,
    request: CaptureRequest,
    options: OperationOptions,
  ): Promise<boolean> {
    if (!(database instanceof RemoteDatabase))
      throw new QuorumliteError(
        'INVALID_ARGUMENT',
        'invalid argument: expected a database from open() or connect()',
      )
    const { name, context } = database
    context.transactions.checkOutsideTransaction(name)
    using deadline = database.createDeadline(options)
    const { results } = await routeWrite(context, name, deadline, (writes) =>
      writes.write(request, deadline, name),
    )
    return results[0]?.changes === 1
  }

  /** @throws QuorumliteError INVALID_ARGUMENT */
  constructor(name: string, context: ClientContext) {
    checkDatabaseName(name)
    this.name = name
    this.context = context
    this.#tracer = new CallTracer(name, context.tracing)
  }

  async execute<T = Row>(
    statement: StatementInput,
    params?: SqlParameters,
    options: ExecuteOptions = {},
  ): Promise<ExecuteResult<T>> {
    try {
      EXECUTE.check('execute()', options)
      const encoded = encodeStatement(statement, params, options.columnTypes, this.#checkBytes)
      const span = this.#tracer.startStatement(encoded.sql)
      const [result] = await traced(span, this.#executeBatch([encoded], options))
      return result as ExecuteResult<T>
    } catch (error) {
      throw callError(error, this.context, statement, params)
    }
  }

  async batch<T = Row>(
    statements: readonly StatementInput[],
    options: ExecuteOptions = {},
  ): Promise<ExecuteResult<T>[]> {
    EXECUTE.check('batch()', options)
    if (statements.length === 0) return []
    if (statements.length > BATCH_STATEMENTS_MAX) {
      const message = `the batch contains ${statements.length} statements, exceeding the maximum of ${BATCH_STATEMENTS_MAX}`
      throw limitExceeded('INVALID_ARGUMENT', 'batchStatementsMax', message)
    }
    const encoded: Statement[] = []
    try {
      let bytes = 0
      const checkBytes = (more: number): void => this.#checkBytes(bytes + more)
      for (const statement of statements) {
        const next = encodeStatement(statement, undefined, options.columnTypes, checkBytes)
        checkBatchBytes((bytes += next.sql.length + next.parameters.cells.length))
        encoded.push(next)
      }
      const span = this.#tracer.startBatch(encoded)
      return (await traced(span, this.#executeBatch(encoded, options))) as ExecuteResult<T>[]
    } catch (error) {
      const index = error instanceof QuorumliteError ? error.details.statementIndex : undefined
      throw callError(error, this.context, statements[index ?? encoded.length])
    }
  }

  async executeMany(
    sql: string,
    rows: RowSource,
    options: ExecuteManyOptions = {},
  ): Promise<ExecuteManyResult> {
    EXECUTE_MANY.check('executeMany()', options)
    // The scope counts as an open call, so a closing client that drains waits for all commits of
    // this call, not only for the current one.
    using _scope = this.#createScope(options)
    let committedRows = 0
    const onCommit = (rowCount: number): void => {
      committedRows = rowCount
      options.onCommit?.(rowCount)
    }
    try {
      const span = this.#tracer.startStatement(sql)
      return await traced(
        span,
        executeMany(sql, rows, { ...options, onCommit }, this.#checkBytes, (chunks) =>
          this.#executeBatch(chunks, options),
        ),
      )
    } catch (error) {
      const own = callError(error, this.context, sql)
      if (own instanceof QuorumliteError && committedRows > 0) {
        own.message += ` (the first ${committedRows} rows were committed)`
        Object.assign(own, { details: { ...own.details, committedRows } })
      }
      throw own
    }
  }

  async query<T = Row>(
    statement: StatementInput,
    params?: SqlParameters,
    options: QueryOptions = {},
  ): Promise<Rows<T>> {
    QUERY.check('query()', options)
    checkReadConflicts(options)
    try {
      const encoded = this.#settingsOf(options).toQuery(
        encodeQuery(statement, params, options.columnTypes),
      )
      const span = this.#tracer.startStatement(statement)
      return (await traced(span, this.#query(encoded, options, span))) as Rows<T>
    } catch (error) {
      throw callError(error, this.context, statement, params)
    }
  }

  stream<T = Row>(
    statement: StatementInput,
    params?: SqlParameters,
    options: StreamOptions = {},
  ): RowStream<T> {
    STREAM.check('stream()', options)
    const encoded = this.#settingsOf(options).toQuery(
      encodeQuery(statement, params, options.columnTypes),
    )
    toAttachments(options)
    const { chunks, observe } = this.#openStream(
      options,
      (reads, routed, scope, attempt) => {
        const start = (): Promise<void> =>
          reads.startQuery(this.name, encoded, routed, scope, attempt)
        const { timeoutMs = this.context.timeoutMs } = options
        return this.context.admission.run('query', this.name, scope, start, { timeoutMs })
      },
      () => {
        const joiner = new ChunkJoiner()
        return (body) => joiner.add(expectAnswer(body, 'rows'))
      },
    )
    return new RemoteRowStream<T>(
      chunks,
      this.#format(options),
      observe,
      (error) => callError(error, this.context, statement, params),
      () => this.#tracer.startStatement(statement),
    )
  }

  async describe(sql: string, options: DescribeOptions = {}): Promise<StatementDescription> {
    DESCRIBE.check('describe()', options)
    checkReadConflicts(options)
    using deadline = this.createDeadline(options, options.consistency !== 'stale')
    try {
      const { tables: describeTables = false } = options
      const statement = { ...encodeStatement(sql), describe: true, describeTables }
      const format = this.#toQueryFormat({})
      const [row] = await this.#sendQuery(statement, options, format, deadline)
      return toDescription(row?.['description'], describeTables)
    } catch (error) {
      throw callError(error, this.context, sql)
    }
  }

  export(options: ExportOptions = {}): ExportStream {
    EXPORT.check('export()', options)
    const { chunks, observe } = this.#openStream(
      options,
      (reads, routed, scope, attempt) => reads.startExport(this.name, routed, scope, attempt),
      () => (body) => expectAnswer(body, 'exportChunk'),
    )
    return new RemoteExportStream(chunks, observe)
  }

  async transaction<T>(
    work: (tx: Transaction) => Promise<T>,
    options: TransactionOptions = {},
  ): Promise<T> {
    TRANSACTION.check('transaction()', options)
    using scope = this.#createTransactionScope(options)
    scope.throwIfEnded()
    const defaults = this.#transactionDefaults(options)
    return await this.#tracer.traceTransaction(() =>
      this.context.transactions.run(this.name, work, options, defaults, scope),
    )
  }

  async begin(options: BeginOptions = {}): Promise<OpenTransaction> {
    BEGIN.check('begin()', options)
    const scope = this.#createTransactionScope(options)
    scope.throwIfEnded()
    const defaults = this.#transactionDefaults(options)
    return this.context.transactions.begin(this.name, options, defaults, scope)
  }

  async waitFor(position: LogPosition, given?: OperationOptions): Promise<void> {
    checkOption('position', position, rule.required(READ_RULES.position))
    const options = WAIT_FOR.pick('waitFor()', given, { position })
    // The position may come from another cluster, so use a routed read, which handles that case.
    if (this.context.routing) {
      await this.query('select 1', [], {
        ...options,
        consistency: 'session',
        position,
      })
      return
    }
    using deadline = this.createDeadline(options)
    await this.context.reads.waitFor(position, deadline)
  }

  #sendQuery(
    statement: Statement,
    options: RoutedOptions,
    format: QueryFormat,
    deadline: Deadline,
  ): Promise<Rows> {
    return routeCall(this.context, this.name, options, deadline, ({ reads, calls }, routed) => {
      if (this.context.routing) deadline.endWith(calls.callParent(routed.consistency !== 'stale'))
      return reads.query(this.name, statement, routed, format, deadline)
    })
  }

  #openStream<Options extends ChunkedReadOptions, Chunk extends { readonly last: boolean }>(
    options: Options,
    start: (
      reads: ReadRequests,
      options: Options,
      ...rest: Parameters<ChunkStreamOptions<Chunk>['tryNodes']>
    ) => Promise<void>,
    createDecoder: ChunkStreamOptions<Chunk>['createDecoder'],
  ): { chunks: ChunkStream<Chunk>; observe: ReadRequests['observe'] } {
    let { reads } = this.context
    const chunks = new ChunkStream({
      ...this.streamTimeouts(options),
      window: options.window ?? STREAM_WINDOW,
      meter: this.context.meter,
      createDecoder,
      tryNodes: async (scope, attempt) => {
        const wait = this.context.transactions.beforeRead(this.name, options)
        if (wait) await scope.race(wait)
        await routeCall(this.context, this.name, options, scope, (cluster, routed) => {
          reads = cluster.reads
          return start(reads, routed, scope, attempt)
        })
      },
    })
    return { chunks, observe: (position) => reads.observe(position) }
  }

  /**
   * Creates the deadline of one operation. If the operation needs a majority, the deadline ends
   * early when the majority is down.
   */
  protected createDeadline(options: OperationOptions, needsMajority = true): Deadline {
    const { clock, calls, forwardedFor } = this.context
    const { timeoutMs = this.context.timeoutMs, signal } = options
    const parent = calls.callParent(needsMajority)
    return new Deadline({ clock, timeoutMs, signal, parent, forwardedFor })
  }

  /**
   * Runs a query in the calling thread if possible, and otherwise sends it to a node. A query that
   * is answered at once gets no deadline, whose timer would take a fifth of its time.
   */
  async #query(statement: Statement, options: QueryOptions, span?: CallSpan): Promise<Rows> {
    const { routing, calls, isBackground, transactions } = this.context
    const needsMajority = options.consistency !== 'stale'
    const wait = transactions.beforeRead(this.name, options, statement.sql)
    if (wait) {
      using waiting = this.createDeadline(options, needsMajority)
      await waiting.race(wait)
      options = { ...options, timeoutMs: waiting.remainingMs }
    }
    const cluster = routing ? routing.find(this.name, options) : this.context
    const embedded = cluster?.embedded
    const format = this.#toQueryFormat(options)
    let attempt
    if (embedded && !options.signal?.aborted && !calls.callParent(needsMajority).reason) {
      if (!isBackground) cluster.reads.throwIfTimelineChanged()
      attempt = embedded.query(this.name, statement, options)
      const result = !(attempt instanceof Promise) && embedded.toResult(attempt, format)
      if (typeof result === 'object') return result
    }
    const deadline = this.createDeadline(options, needsMajority)
    // The deadline is disposed by hand, because the code that `using` is compiled to takes a
    // microsecond.
    try {
      const answer = attempt instanceof Promise ? await deadline.race(attempt) : attempt
      const result = answer && embedded?.toResult(answer, format)
      if (typeof result === 'object') return result
      span?.setSlowPath(result)
      if (result && !isBackground) embedded?.countPath('query', result)
      const requested = typeof answer === 'object' ? toWorkerOptions(options, answer) : options
      const send = (): Promise<Rows> => this.#sendQuery(statement, requested, format, deadline)
      return await this.context.admission.run('query', this.name, deadline, send)
    } finally {
      deadline[Symbol.dispose]()
    }
  }

  #toQueryFormat(options: QueryOptions): QueryFormat {
    // Spread operators are avoided here, because they double the CPU time of a short read.
    const { values = false, integers = this.context.integers } = options
    const { rowsBytesMax: bytesMax = this.context.rowsBytesMax } = options
    return { values, integers, bytesMax }
  }

  async #executeBatch(
    statements: readonly Statement[],
    options: ExecuteOptions,
  ): Promise<ExecuteResult[]> {
    this.context.transactions.checkOutsideTransaction(this.name)
    checkCounters(statements)
    if (toAttachments(options as AttachOptions)) throw writeWithAttachments()
    const { foreignKeysOff = false, migration = false } = options
    if (migration && options.foreignKeysOff === false)
      throw new OptionError('migration', 'cannot be combined with foreignKeysOff: false')
    // A migration neither uses nor changes the PRAGMA settings of the handle.
    const settings = migration ? new HandleSettings() : this.#settingsOf(options)
    const { changes, rest } = findPersistentSettings(statements)
    if (rest === 'nothing' && !migration)
      return this.#changeSettings(settings, changes, statements.length, options)
    const inForce = rest === 'pragmas' ? settings.changed : settings.takeChanged()
    const { rowsBytesMax = this.context.rowsBytesMax } = options
    const limited = statements.map((each, i) => (i > 0 ? each : withRowsLimit(each, rowsBytesMax)))
    const migrationLabels = (options as { [MIGRATION_LABELS]?: Uint8Array })[MIGRATION_LABELS]
    const batch = {
      database: this.name,
      statements: limited,
      foreignKeysOff,
      migration,
      migrationLabels,
    }
    const timed = this.createDeadline(options)
    // Neither the driver nor a node sheds a request without a timeout. It still ends with its parent.
    const deadline =
      NEVER_SHED in options ? new Deadline({ clock: timed.clock, parent: timed }) : timed
    let executed: ExecutedWrite
    // The deadline is disposed by hand, because `using` is slower.
    try {
      const remembersSettings = changes.length > 0 && !migration
      const sendBatch = toSendBatch(batch, inForce, remembersSettings, this.#checkBytes)
      const queue = this.context.transactions.queues.of(this.name)
      const send: SendWrite = (to, number, until, onSent) => {
        const earlier = queue.afterReplays(to)
        if (!earlier) return sendBatch(to, number, until, onSent)
        return until.race(earlier).then(() => sendBatch(to, number, until, onSent))
      }
      executed = await queue.write(deadline, () =>
        this.context.admission.run('write', this.name, deadline, () =>
          routeWrite(this.context, this.name, deadline, (writes) =>
            writes.run(send, deadline, this.name),
          ),
        ),
      )
      if (executed.results.some(({ columns }) => columns.length > 0)) queue.onRows(undefined)
    } finally {
      deadline[Symbol.dispose]()
      if (timed !== deadline) timed[Symbol.dispose]()
    }
    settings.remember(changes)
    return decodeWriteResults(executed, statements.length, this.#format(options))
  }

  /**
   * Handles a request that consists only of PRAGMA settings. The handle remembers them, and nothing
   * is sent to a node.
   */
  #changeSettings(
    settings: HandleSettings,
    changes: readonly SettingChange[],
    count: number,
    options: ExecuteOptions,
  ): ExecuteResult[] {
    using deadline = this.createDeadline(options, false)
    deadline.throwIfEnded()
    settings.remember(changes)
    const position = this.context.reads.observe(undefined)
    return Array.from({ length: count }, () => ({
      changes: 0,
      lastInsertRowid: undefined,
      rows: [],
      columns: [],
      position,
    }))
  }

  #settingsOf(options: object | undefined): HandleSettings {
    return settingsIn(options) ?? this.#settings
  }

  #format({ values = false, integers = this.context.integers }: RowOptions): RowFormat {
    return { values, integers, meter: this.context.meter }
  }

  #transactionDefaults(options: BeginOptions): TransactionDefaults {
    const { routing } = this.context
    const embedded = (routing ? routing.find(this.name, options) : this.context)?.embedded
    return {
      timeoutMs: options.timeoutMs ?? this.context.timeoutMs,
      format: this.#format(options),
      rowsBytesMax: options.rowsBytesMax ?? this.context.rowsBytesMax,
      checkBytes: this.#checkBytes,
      concurrent: isConcurrent(options, this.context.concurrent),
      pipelined: options.pipelined ?? this.context.pipelined,
      embedded,
      pageCache:
        !embedded || embedded.needsPageCache
          ? (this.context.pageCache ?? this.context.optionalCache?.cache)
          : undefined,
      optionalCache: this.context.optionalCache,
      lacksPageCache: this.context.lacksPageCache ?? false,
      tracer: this.#tracer,
      paramsInErrors: this.context.paramsInErrors,
      pragmas: toPragmas(this.#settingsOf(options).takeChanged()),
      route: (...call) => routeCall(this.context, this.name, ...call),
    }
  }

  protected streamTimeouts(options: ChunkedReadOptions): StreamTimeouts {
    checkReadConflicts(options)
    const { timeoutMs = this.context.timeoutMs } = options
    return { timeoutMs, openScope: () => this.#createScope(options) }
  }

  #createTransactionScope(options: BeginOptions): Deadline {
    // Adapters and SQL sessions pass the same defaults to every kind of transaction. They check the
    // options that their own callers have passed.
    if (!settingsIn(options)) checkTransactionConflicts(options)
    return this.#createScope(options)
  }

  /** The deadline of a stream or a transaction, which has no timeout of its own. */
  #createScope(options: ChunkedReadOptions | BeginOptions): Deadline {
    const { clock, calls, forwardedFor } = this.context
    return new Deadline({ clock, signal: options.signal, parent: calls.scopeParent, forwardedFor })
  }
}

export const sendCaptureRequest: typeof RemoteDatabase.sendCaptureRequest =
  RemoteDatabase.sendCaptureRequest
