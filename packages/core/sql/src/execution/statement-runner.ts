import {
  type Connection,
  type Setting,
  type SettingChange,
  SETTINGS,
  type Statement,
} from '@quorumlite/sqlite'
import {
  createsTemporaryObject,
  firstTokens,
  firstWord,
  foldName,
  FOREIGN_KEYS_LEFT_OFF,
  FOREIGN_KEYS_UNSET,
  MigrationWrites,
  type NodeOverride,
  parseOverridesPragma,
  QuorumliteError,
  replacesTable,
  runQueries,
  type Statement as StatementText,
  type StatementResult,
  unquoteName,
  withoutOpenComment,
} from '@quorumlite/wire'
import { describeStatement } from './describe-statement.ts'
import { isFirstCopy } from './first-copies.ts'
import { CatalogUpdater } from './grant-catalog-updater.ts'
import { runCatalogStatement } from './grant-catalog.ts'
import { SkippedActions } from './migration/skipped-actions.ts'
import { SETTING_HINT, TEMPORARY_HINT, TRANSACTION_HINT } from './refusal-hints.ts'
import type { RequestTimer } from './request-timer.ts'
import { EMPTY_RESULT, type ResultBudget } from './result-encoding.ts'
import { changesRows, prepareOrdinary, runPrepared } from './prepare-and-run.ts'
import { RebuildGuard, type SeenTables } from './table-guard/rebuild-guard.ts'
import { parseRebuildStep, rebuildStepOf } from './table-guard/rebuild-step.ts'
import { parseSchemaChange } from './table-guard/schema-change.ts'
import { TableGuard } from './table-guard/table-guard.ts'
import { parseVectorIndex, withDimensions } from './vector-index.ts'
import { parseObjectChange } from './watch-schema-events.ts'

/** The savepoint that stands for BEGIN in the SQL of a client. */
const BLOCK = 'quorumlite_block'

type Timer = Pick<RequestTimer, 'check'>

export interface StatementObserver {
  /** Calls `run`, which runs this ordinary statement, once. */
  around<T>(statement: Statement, run: () => T): T
  /** Called after SAVEPOINT, RELEASE or ROLLBACK TO. */
  onSavepoint?(verb: string, name: string): void
}

export interface RunnerOptions {
  /** True if the driver applies the settings in force at the end of the batch to its later requests. */
  readonly isRemembered?: boolean | undefined
  readonly seenTables?: SeenTables | undefined
  readonly observer?: StatementObserver
}

/**
 * Whether a statement may have to be changed or checked by `StatementRunner`, although it is neither
 * transaction control nor a setting.
 */
export function needsRunner(sql: string): boolean {
  return (
    parseVectorIndex(sql) !== undefined ||
    (parseRebuildStep(sql)?.kind ?? 'otherSchemaChange') !== 'otherSchemaChange' ||
    parseObjectChange(sql) !== undefined
  )
}

/**
 * Runs the SQL texts of one transaction, which the caller begins and ends. Gives settings and
 * transaction control their meaning within it (docs/reference/pragmas.md):
 * - A setting holds from its PRAGMA to the end of the transaction.
 * - BEGIN opens a block, which COMMIT or ROLLBACK closes in the same request. It is a savepoint, so
 *   it commits nothing.
 * - A batch whose last statement creates a temporary object is refused, since nothing could use it.
 * - SAVEPOINT, RELEASE and ROLLBACK TO are allowed in a block and in an interactive transaction.
 *
 * All methods throw errors that `toStatementFailure` converts.
 */
export class StatementRunner {
  readonly #connection: Connection
  readonly #isInteractive: boolean
  readonly #isRemembered: boolean
  readonly #seenTables: SeenTables | undefined
  readonly #observer: StatementObserver | undefined
  #isInBlock = false
  /** The text of the last ordinary statement. */
  #lastSql: string | undefined
  #hasForeignKeys = true
  /** Whether DROP TABLE may leave orphans although foreign keys are on. */
  #allowsOrphaningDrops = false
  /** Set once a migration has begun. */
  #skippedActions: SkippedActions | undefined
  #isSchemaWritable = false
  /** Created by the first statement that it has to follow. */
  #guard: TableGuard | undefined
  #rebuilds: RebuildGuard | undefined
  /** The number of statements that have written, or tried to. */
  #writes = 0
  #overrides: readonly NodeOverride[] = NO_OVERRIDES
  #hasUnusedOverrides = false
  /** Created by a migration, a schema change or a first copy, if the database has table grants. */
  #catalog: CatalogUpdater | undefined
  /**
   * The settings that were changed from their default, and that no statement has followed yet.
   * `endBatch` refuses them as useless.
   */
  #unusedSettings: readonly Setting[] = NO_SETTINGS

  constructor(
    connection: Connection,
    transaction: 'batch' | 'interactive',
    { isRemembered = false, seenTables, observer }: RunnerOptions = {},
  ) {
    this.#observer = observer
    this.#isRemembered = isRemembered
    this.#seenTables = seenTables
    this.#connection = connection
    this.#isInteractive = transaction === 'interactive'
  }

  /**
   * Runs one text of a batch. If the text is a script, the result has the rows of its last ordinary
   * statement, and the total changes of all.
   */
  run(text: StatementText, budget: ResultBudget, timer: Timer): StatementResult {
    if (text.refusesActions) this.#connection.refuseForeignKeyActions()
    if (text.allowsOrphaningDrops) this.#allowsOrphaningDrops = true
    const statement = prepareOrdinary(this.#connection, text)
    if (!statement) return this.#runScript(text, budget, timer)
    return this.#runOrdinary(statement, text, budget)
  }

  /**
   * Refuses a batch that expects later requests to continue it: one that leaves a BEGIN open, or
   * ends with a temporary object or a setting that nothing has used.
   */
  endBatch(): void {
    this.#checkBlockClosed()
    if (createsTemporaryObject(this.#lastSql ?? '')) {
      const message =
        'the TEMP object would have no effect: it is dropped at the end of the request, and no statement follows it'
      throw new QuorumliteError('STATEMENT_REFUSED', message, { hint: TEMPORARY_HINT })
    }
    const unused = this.#isRemembered ? undefined : this.#unusedSettings[0]
    const setting = this.#hasUnusedOverrides ? 'quorumlite_overrides' : unused
    if (setting === undefined) return
    const message = `PRAGMA ${setting} would have no effect: it is reset at the end of the request, and no statement follows it`
    throw new QuorumliteError('STATEMENT_REFUSED', message, { hint: SETTING_HINT })
  }

  /**
   * Refuses a transaction whose schema changes have destroyed more than they named. Returns the
   * `seenTables` for the transaction that follows its commit.
   */
  beforeCommit(): SeenTables | undefined {
    this.#skippedActions?.check()
    this.#guard?.beforeCommit()
    const seenTables = this.checkRebuilds()
    this.#catalog?.beforeCommit()
    return seenTables
  }

  /** The part of `beforeCommit` that compares rebuilt tables with their originals. */
  checkRebuilds(): SeenTables | undefined {
    return this.#rebuilds?.beforeCommit(this.#writes === 1) ?? this.#seenTables
  }

  /**
   * Runs one request of an interactive transaction. If it fails within a block, the block is rolled
   * back.
   */
  step(text: StatementText, budget: ResultBudget, timer: Timer): StatementResult {
    if (text.describe) {
      const cells = describeStatement(this.#connection, text)
      return { ...EMPTY_RESULT, columns: ['description'], rowCount: 1, cells }
    }
    try {
      const result = this.run(text, budget, timer)
      this.#checkBlockClosed()
      return result
    } finally {
      if (this.#isInBlock && !this.#connection.closed && !this.#connection.autocommit)
        this.#closeBlock('rollback')
    }
  }

  /** Changes a setting until the end of the transaction. */
  set({ setting, on }: SettingChange): void {
    this.#connection.set(setting, on)
    if (on) this.#skippedActions?.writes.settingsOn.add(setting)
    if (setting === 'writable_schema') this.#isSchemaWritable = on
    if (setting !== 'foreign_keys') return
    this.#hasForeignKeys = on
    if (this.#skippedActions) this.#skippedActions.isUnset = false
  }

  /**
   * Turns foreign keys off for a migration that has not set them. Returns what the migrations of this
   * transaction write from now on. Their caller has to check those tables for orphans.
   */
  beginMigration(): MigrationWrites {
    const connection = this.#connection
    this.set({ setting: 'foreign_keys', on: false })
    this.#allowsOrphaningDrops = true
    this.#skippedActions ??= new SkippedActions(
      connection,
      runQueries(connection, MigrationWrites.start()),
    )
    this.#skippedActions.isUnset = true
    this.#catalog ??= CatalogUpdater.start(connection)
    return this.#skippedActions.writes
  }

  /** Applies the settings that a driver sends along. */
  turnOn(names: readonly string[]): void {
    for (const name of new Set(names)) {
      const setting = SETTINGS.find((known) => known === name)
      if (!setting)
        throw new QuorumliteError(
          'INVALID_ARGUMENT',
          'the request specifies an unknown pragma setting',
        )
      this.set({ setting, on: true })
    }
  }

  #runScript(text: StatementText, budget: ResultBudget, timer: Timer): StatementResult {
    if (text.parameters.cells.length > 0) {
      throw new QuorumliteError(
        'INVALID_ARGUMENT',
        'an SQL string with parameters must contain exactly one statement',
        {
          hint: 'Pass each statement with its own parameters, and use batch() to run them in one transaction.',
        },
      )
    }
    const pragma = parseOverridesPragma(text.sql)
    if (pragma)
      return this.#override(pragma.overrides, { ...text, sql: pragma.rest }, budget, timer)
    const isFirst = !this.#isInteractive && !this.#lastSql
    if (isFirst && runCatalogStatement(this.#connection, text.sql)) return EMPTY_RESULT
    let last = EMPTY_RESULT
    let changes = 0
    for (const statement of this.#connection.statements(text.sql, { hostControl: true })) {
      timer.check()
      const { kind } = statement
      if (kind === 'ordinary' || kind === 'describes-schema') {
        budget.release(last)
        last = this.#runOrdinary(statement, text, budget)
        changes += last.changes
      } else if (kind === 'begin') this.#openBlock()
      else if (kind === 'commit' || kind === 'rollback') this.#closeBlock(kind)
      else if (kind === 'savepoint') this.#runSavepoint(statement.sql)
      else this.#runPragma(kind, statement.sql)
    }
    return { ...last, changes }
  }

  #override(
    overrides: readonly NodeOverride[],
    rest: StatementText,
    budget: ResultBudget,
    timer: Timer,
  ): StatementResult {
    const earlier = this.#overrides
    if (firstTokens(rest.sql, 1).length === 0) {
      this.#overrides = overrides
      this.#hasUnusedOverrides = overrides.length > 0
      return EMPTY_RESULT
    }
    if (parseOverridesPragma(rest.sql))
      throw new QuorumliteError('STATEMENT_REFUSED', 'PRAGMA quorumlite_overrides is repeated')
    this.#overrides = [...new Set([...earlier, ...overrides])]
    try {
      return this.#runScript(rest, budget, timer)
    } finally {
      this.#overrides = earlier
    }
  }

  #runOrdinary(statement: Statement, text: StatementText, budget: ResultBudget): StatementResult {
    const connection = this.#connection
    const sql = toStoredForm(connection, statement.sql)
    if (sql !== statement.sql) {
      using changed = connection.prepare(sql).statement!
      return this.#runOrdinary(changed, text, budget)
    }
    if (this.#lastSql !== undefined) connection.nextStatement()
    // Sessions join a drop and its rename, although their callers have sent single statements.
    const isJoined = this.#writes === 1 && replacesTable(this.#lastSql ?? '', sql)
    if (!statement.readonly && !isJoined) this.#writes++
    this.#lastSql = statement.sql
    this.#unusedSettings = NO_SETTINGS
    this.#hasUnusedOverrides = false
    const plain = (): StatementResult => runPrepared(connection, statement, text, budget)
    const write = (): StatementResult => this.#skippedActions?.around(sql, plain) ?? plain()
    const run = statement.readonly ? plain : () => this.#keepGrants(statement, write)
    const observed = this.#followed(
      statement,
      () => this.#observer?.around(statement, run) ?? run(),
    )
    const change = changesRows(statement) ? undefined : parseSchemaChange(statement.sql)
    if (!change) return observed()
    const settings = {
      hasForeignKeys: this.#hasForeignKeys,
      allowsOrphans: this.#allowsOrphaningDrops,
      isSchemaWritable: this.#isSchemaWritable,
    }
    this.#guard ??= new TableGuard(connection)
    return this.#guard.around(change, settings, observed)
  }

  /** Runs a write, and lets grants and revocations follow what it does to the schema and the data. */
  #keepGrants(statement: Statement, run: () => StatementResult): StatementResult {
    const { sql } = statement
    const isDefinition = !changesRows(statement)
    if (isDefinition && parseObjectChange(sql))
      this.#catalog ??= CatalogUpdater.start(this.#connection)
    if (this.#catalog) return this.#catalog.around(sql, run)
    const result = run()
    if (isDefinition || !isFirstCopy(this.#connection, statement)) return result
    this.#catalog = CatalogUpdater.start(this.#connection)
    this.#catalog?.noteCopies(sql)
    return result
  }

  /** Lets the rebuild guard see a statement, if it may be a step of a rebuild. */
  #followed(statement: Statement, run: () => StatementResult): () => StatementResult {
    const step = rebuildStepOf(statement)
    if (!step) return run
    const guard = (this.#rebuilds ??= new RebuildGuard(this.#connection, this.#seenTables, (sql) =>
      this.#runOwn(sql),
    ))
    return () => guard.around(step, statement.sql, this.#overrides.includes('allow-loss'), run)
  }

  #runOwn(sql: string): void {
    using statement = this.#connection.prepare(sql).statement!
    if (this.#observer) this.#observer.around(statement, () => statement.run())
    else statement.run()
  }

  #control(sql: string): void {
    this.#connection.controlTransaction(sql)
    if (!this.#rebuilds && !this.#skippedActions && !this.#observer?.onSavepoint) return
    const name = foldName(unquoteName(firstTokens(sql, Infinity).at(-1)!.text))
    this.#observer?.onSavepoint?.(firstWord(sql), name)
    this.#rebuilds?.onSavepoint(firstWord(sql), name)
    this.#skippedActions?.onSavepoint(firstWord(sql), name)
  }

  #runPragma(change: SettingChange, sql: string): void {
    this.set(change)
    const { setting, on } = change
    if (setting === 'foreign_keys') {
      this.#connection.refuseForeignKeyActions(sql.includes(FOREIGN_KEYS_LEFT_OFF))
      if (sql.includes(FOREIGN_KEYS_UNSET)) this.beginMigration()
    }
    const others = this.#unusedSettings.filter((other) => other !== setting)
    const isDefault = on === (setting === 'foreign_keys')
    this.#unusedSettings = isDefault ? others : [...others, setting]
  }

  #runSavepoint(sql: string): void {
    if (!this.#isInteractive && !this.#isInBlock) {
      throw misplaced('SAVEPOINT can only be used inside a transaction')
    }
    this.#control(sql)
  }

  #openBlock(): void {
    if (this.#isInBlock) throw misplaced('cannot nest BEGIN inside another BEGIN')
    this.#control(`SAVEPOINT ${BLOCK}`)
    this.#isInBlock = true
    this.#unusedSettings = NO_SETTINGS
  }

  #closeBlock(how: 'commit' | 'rollback'): void {
    if (!this.#isInBlock)
      throw misplaced(`${how.toUpperCase()} has no matching BEGIN in the same request`)
    this.#isInBlock = false
    if (how === 'rollback') this.#control(`ROLLBACK TO ${BLOCK}`)
    this.#control(`RELEASE ${BLOCK}`)
  }

  #checkBlockClosed(): void {
    if (this.#isInBlock) throw misplaced('BEGIN has no matching COMMIT in the same request')
  }
}

const COMMENT = /--|\/\*/
const NO_SETTINGS: readonly Setting[] = []
const NO_OVERRIDES: readonly NodeOverride[] = []

/** Returns the text that has to run instead of `sql`, because SQLite stores it in the schema. */
function toStoredForm(connection: Connection, sql: string): string {
  if (altersWithOpenComment(sql)) return withoutOpenComment(sql)
  const index = parseVectorIndex(sql)
  return index ? withDimensions(connection, index) : sql
}

/**
 * Whether this is an ALTER statement that ends in an unterminated comment. ADD COLUMN copies the
 * rest of its statement into the middle of the stored CREATE TABLE. A comment that is open there
 * hides the constraints after it, and can turn a string into further statements.
 */
function altersWithOpenComment(sql: string): boolean {
  if (!COMMENT.test(sql) || firstWord(sql) !== 'alter') return false
  return COMMENT.test(sql.slice(withoutOpenComment(sql).length))
}

function misplaced(message: string): QuorumliteError {
  return new QuorumliteError('STATEMENT_REFUSED', message, { hint: TRANSACTION_HINT })
}
