import type { Client } from '@quorumlite/client'
import {
  alterColumn,
  NO_RESULT,
  type ParsedSql,
  parseScript,
  reportForeignKeys,
  type SessionMemory,
  type SessionStatement,
  type SettingChange,
  SqlSession,
} from '@quorumlite/client/internal'
import type { QuorumliteError, SqlValue } from '@quorumlite/wire'
import type { RequestScope, SqlResult } from './request-scope.ts'

const ROW_OPTIONS = { values: true, columnTypes: true, integers: 'bigint' } as const
/**
 * Many clients send each statement on a new stream. There, last_insert_rowid() would be 0 where its
 * sender expects the key of a row, so it is refused until the stream has written.
 */
const NO_MEMORY: GatewayMemory = {
  counters: undefined,
  isAfterFailedCommit: false,
  hasUnusedOff: false,
}
/** Clients turn foreign keys on when they connect, which must also work without a leader. */
const ON_TIMEOUT_MS = 500
/** The errors of a report for a database in which the token cannot change any row. */
const HARMLESS_ERRORS: ReadonlySet<string> = new Set(['PERMISSION_DENIED', 'DATABASE_NOT_FOUND'])

export interface GatewayMemory extends SessionMemory {
  /** Whether the session has turned foreign keys off, and has not written since. */
  readonly hasUnusedOff: boolean
}

/**
 * The SQL session of one stream of Hrana, or of one request of rqlite. It adds libSQL's ALTER COLUMN
 * to the session of the driver, and reports a `foreign_keys` that was meant for later streams: see
 * server/cascade-guard.ts in the package `node`.
 */
export class GatewaySession extends SqlSession<SqlValue[]> {
  readonly client: Client
  readonly database: string
  #hasUnusedOff: boolean

  constructor(
    client: Client,
    database: string,
    settings: readonly SettingChange[] = [],
    memory: GatewayMemory = NO_MEMORY,
  ) {
    super({
      database: () => client.database(database),
      statementOptions: ROW_OPTIONS,
      settings,
      memory,
      yieldsWhileReading: true,
    })
    this.client = client
    this.database = database
    this.#hasUnusedOff = memory.hasUnusedOff
  }

  override get memory(): GatewayMemory {
    return { ...super.memory, hasUnusedOff: this.#hasUnusedOff }
  }

  override async run(statement: SessionStatement, scope: RequestScope): Promise<SqlResult> {
    const { parsed } = statement
    if (this.#follow([parsed], this.isAutocommit)) await this.#reportOn(scope)
    if (parsed.kind !== 'alterColumn') return super.run(statement, scope)
    const isAlone = this.isAutocommit
    try {
      if (isAlone) await this.begin('long', scope)
      await this.useTransaction(scope, (tx) =>
        alterColumn(tx, parsed.sql, this.hasForeignKeys, () =>
          scope.exchange.isDue ? scope.exchange.nextQuantum() : undefined,
        ),
      )
      if (isAlone) await this.commit(scope)
      return NO_RESULT
    } finally {
      if (isAlone) this.close()
    }
  }

  override async runBlock(
    statements: readonly SessionStatement[],
    end: 'commit' | 'rollback',
    scope: RequestScope,
  ): Promise<SqlResult[]> {
    const texts = statements.map(({ parsed }) => parsed)
    // gorqlite sends each request as a transaction, also one with nothing but the pragma.
    const isLone = texts.every(({ kind }) => kind === 'setting')
    if (this.#follow(texts, isLone)) await this.#reportOn(scope)
    return super.runBlock(statements, end, scope)
  }

  /**
   * Called when the client ends the stream. The report has no signal, because a client that does not
   * wait for the response relies on it all the same.
   *
   * @param isContinued whether the client goes on with a new stream, as if it were the same connection
   * @throws QuorumliteError if the last `PRAGMA foreign_keys = OFF` cannot protect later statements
   */
  async end(isContinued: boolean = false): Promise<void> {
    if (!this.#hasUnusedOff && (!isContinued || this.hasForeignKeys)) return
    this.close()
    await reportForeignKeys(this.client.database(this.database), true, {}).catch(
      (error: QuorumliteError) => {
        if (!HARMLESS_ERRORS.has(error.code)) throw error
      },
    )
    this.#hasUnusedOff = false
  }

  /** Updates `#hasUnusedOff`. Returns whether one of the statements turns foreign keys on. */
  #follow(statements: readonly ParsedSql[], isAutocommit: boolean): boolean {
    let turnsOn = false
    for (const given of statements) {
      const hasPragma = given.kind === 'script' && /foreign_keys/i.test(given.sql)
      for (const parsed of hasPragma ? parseScript(given.sql) : [given]) {
        if (parsed.kind === 'setting' && parsed.name === 'foreign_keys' && isAutocommit) {
          this.#hasUnusedOff = !parsed.on
          turnsOn ||= parsed.on
        } else if (WRITES.has(parsed.kind) && parsed.verb !== 'pragma') this.#hasUnusedOff = false
      }
    }
    return turnsOn
  }

  /** If the report is lost, actions are refused until the next one. */
  async #reportOn({ signal }: RequestScope): Promise<void> {
    const options = { signal, timeoutMs: ON_TIMEOUT_MS }
    const database = this.client.database(this.database)
    await reportForeignKeys(database, false, options).catch(() => undefined)
  }
}

const WRITES: ReadonlySet<ParsedSql['kind']> = new Set(['write', 'script', 'alterColumn'])
