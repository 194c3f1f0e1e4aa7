import type { Client } from '@quorumlite/client'
import { checkOptions, QuorumliteError } from '@quorumlite/wire'
import {
  LOAD_RULE,
  PLAN_RULE,
  type PostgresLoadOptions,
  type PostgresLoadResult,
  type PostgresPlan,
  type PostgresPlanOptions,
} from './options.ts'

/**
 * Imports a snapshot of a PostgreSQL database, with its schema, in one atomic write. Row counts and
 * a checksum of every column are verified first. The source is not modified. See
 * docs/guides/postgres.md.
 *
 * The database is built in a temporary file, in the calling thread, which is blocked while each
 * index is created.
 *
 * @param url a connection URL as psql accepts it. The PG* environment variables and ~/.pgpass apply
 * @throws QuorumliteError LOSSY_IMPORT, VERIFICATION_FAILED, POSTGRES_FAILED, DATABASE_EXISTS,
 * LIMIT_REACHED, INVALID_ARGUMENT, DISK_FULL, ABORTED, or any error of `Client.importDatabase`
 * @example
 * const { tables, findings } = await loadFromPostgres(client, 'main', 'postgres://app@localhost/shop', {
 *   casts: { timestamptz: 'epoch-ms' },
 * })
 */
export async function loadFromPostgres(
  client: Client,
  database: string,
  url: string,
  options: PostgresLoadOptions = {},
): Promise<PostgresLoadResult> {
  checkUrl(url)
  checkOptions(options, LOAD_RULE)
  // The error for an invalid name would show a URL in this position, with its password.
  if (/:\/\//.test(database))
    throw new QuorumliteError(
      'INVALID_ARGUMENT',
      'invalid database name: the URL must be the third argument',
    )
  return (await import('./import-postgres.ts')).importPostgres(client, database, url, options)
}

/**
 * Returns the schema and the findings of an import, without copying any rows. It scans the tables
 * whose translation depends on their values.
 *
 * @throws QuorumliteError POSTGRES_FAILED, INVALID_ARGUMENT, ABORTED
 * @example
 * const { schema, findings } = await planFromPostgres('postgres://app@localhost/shop')
 */
export async function planFromPostgres(
  url: string,
  options: PostgresPlanOptions = {},
): Promise<PostgresPlan> {
  checkUrl(url)
  checkOptions(options, PLAN_RULE)
  return (await import('./import-postgres.ts')).planOnly(url, options)
}

function checkUrl(url: unknown): void {
  if (typeof url !== 'string')
    throw new QuorumliteError('INVALID_ARGUMENT', 'invalid PostgreSQL URL: expected a string')
}
