import type { Client } from '@quorumlite/client'
import {
  alterColumn,
  NO_RESULT,
  type SessionMemory,
  type SessionStatement,
  type SettingChange,
  SqlSession,
} from '@quorumlite/client/internal'
import type { SqlValue } from '@quorumlite/wire'
import type { RequestScope, SqlResult } from './request-scope.ts'
import { reportPragmas } from './foreign-key-reports.ts'

const ROW_OPTIONS = { values: true, columnTypes: true, integers: 'bigint' } as const
/**
 * Many clients send each statement on a new stream. There, last_insert_rowid() would be 0 where its
 * sender expects the key of a row, so it is refused until the stream has written.
 */
const NO_MEMORY: SessionMemory = { counters: undefined, isAfterFailedCommit: false }

/**
 * The SQL session of one stream of Hrana, or of one request of rqlite. It adds libSQL's ALTER COLUMN
 * to the session of the driver, and reports a setting that a pool may have left on another stream.
 */
export class GatewaySession extends SqlSession<SqlValue[]> {
  readonly client: Client
  readonly database: string

  constructor(
    client: Client,
    database: string,
    settings: readonly SettingChange[] = [],
    memory: SessionMemory = NO_MEMORY,
  ) {
    super({
      database: () => client.database(database),
      statementOptions: ROW_OPTIONS,
      settings,
      memory,
      // Migration tools rebuild a table on the assumption that foreign keys are off, as in SQLite.
      keepsChildRows: true,
      yieldsWhileReading: true,
    })
    this.client = client
    this.database = database
  }

  override async run(statement: SessionStatement, scope: RequestScope): Promise<SqlResult> {
    const { parsed } = statement
    const reported = reportPragmas([parsed], this, this.isAutocommit, scope.signal)
    if (reported) await reported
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
    // gorqlite sends each request as a transaction, also one with nothing but the pragma.
    const isLone = statements.every(({ parsed }) => parsed.kind === 'setting')
    const texts = statements.map(({ parsed }) => parsed)
    await reportPragmas(texts, this, isLone, scope.signal)
    return super.runBlock(statements, end, scope)
  }
}
