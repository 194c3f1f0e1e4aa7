import type { Client } from '@quorumlite/client'
import {
  NO_RESULT,
  type SessionStatement,
  type SettingChange,
  SqlSession,
} from '@quorumlite/client/internal'
import type { SqlValue } from '@quorumlite/wire'
import { alterColumn } from './alter-column.ts'
import type { RequestScope, SqlResult } from './request-scope.ts'
import { checkStrandedSetting } from './stranded-foreign-keys.ts'

const ROW_OPTIONS = { values: true, columnTypes: true, integers: 'bigint' } as const

/**
 * The SQL session of one stream of Hrana, or of one request of rqlite. It adds libSQL's ALTER COLUMN
 * to the session of the driver, and the check for a setting that a pool has left on another stream.
 */
export class GatewaySession extends SqlSession<SqlValue[]> {
  readonly client: Client
  readonly database: string

  constructor(client: Client, database: string, settings: readonly SettingChange[] = []) {
    super({ database: () => client.database(database), statementOptions: ROW_OPTIONS, settings })
    this.client = client
    this.database = database
  }

  override async run(statement: SessionStatement, scope: RequestScope): Promise<SqlResult> {
    const { parsed } = statement
    checkStrandedSetting(parsed, this, this.isAutocommit)
    if (parsed.kind !== 'alterColumn') return super.run(statement, scope)
    const isAlone = this.isAutocommit
    try {
      if (isAlone) await this.begin('long', scope)
      await this.useTransaction(scope, (tx) =>
        alterColumn(tx, parsed.sql, this.hasForeignKeys, scope.exchange),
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
    for (const { parsed } of statements) checkStrandedSetting(parsed, this, false)
    return super.runBlock(statements, end, scope)
  }
}
