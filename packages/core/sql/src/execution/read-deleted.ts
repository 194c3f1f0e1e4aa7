import { CaptureBuffer, type Connection, type SqlValue } from '@quorumlite/sqlite'
import type { SqlParameter } from '@quorumlite/wire'

/**
 * Runs a query that may read deleted values, whoever has sent the request. The statement may be cached,
 * because that permission is checked on each run.
 */
export function readDeleted(
  connection: Connection,
  sql: string,
  parameters: readonly SqlParameter[],
): SqlValue[][] {
  const statement = connection.cached(sql)
  return new CaptureBuffer(connection).trusting('rows', () =>
    statement.all(parameters, { integers: 'mixed' }),
  )
}
