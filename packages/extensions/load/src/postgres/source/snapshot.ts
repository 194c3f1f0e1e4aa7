import type { PostgresClient } from '@quorumlite/load/vendor/postgres'
import { QuorumliteError } from '@quorumlite/wire'
import { connect } from '../connection/connect.ts'
import { copyOut, type RowReader } from '../connection/copy-out.ts'

const SERVER_VERSION_MIN = 120_000
const INSUFFICIENT_PRIVILEGE = '42501'
const ACCESS_HINT =
  'Connect to the primary as the owner of the tables, or as a role with pg_read_all_data and BYPASSRLS. Or leave the table out with --exclude.'

/**
 * These override the settings of the server and the role. With `row_security` off, a query fails
 * instead of leaving out the rows that a policy hides.
 */
const SETTINGS = Object.entries({
  search_path: 'pg_catalog',
  client_encoding: 'UTF8',
  standard_conforming_strings: 'on',
  quote_all_identifiers: 'off',
  array_nulls: 'on',
  DateStyle: "'ISO, YMD'",
  IntervalStyle: 'iso_8601',
  TimeZone: 'UTC',
  extra_float_digits: '3',
  bytea_output: 'hex',
  row_security: 'off',
  synchronize_seqscans: 'off',
  jit: 'off',
  statement_timeout: '0',
  lock_timeout: '0',
  idle_in_transaction_session_timeout: '0',
}).map(([name, value]) => `SET LOCAL ${name} = ${value}`)

/** A read-only transaction on the source, in which all queries see the same data. */
export class Snapshot implements AsyncDisposable {
  /** The time zone that the role's sessions have by default. */
  readonly timeZone: string
  readonly #client: PostgresClient
  readonly #settings: readonly string[]

  /** @throws QuorumliteError INVALID_ARGUMENT, POSTGRES_FAILED */
  static async open(url: string, signal?: AbortSignal): Promise<Snapshot> {
    const client = await connect(url, process.env, signal)
    try {
      const { rows } = await client.query<{ version: string; zone: string }>(
        `SELECT pg_catalog.current_setting('server_version_num') AS version,
           pg_catalog.current_setting('TimeZone') AS zone`,
      )
      const version = Number(rows[0]!.version)
      if (version < SERVER_VERSION_MIN) throw new Error('the server must be version 12 or later')
      const snapshot = new Snapshot(client, version, rows[0]!.zone)
      await snapshot.#begin()
      return snapshot
    } catch (error) {
      await client.end()
      throw failed(error)
    }
  }

  private constructor(client: PostgresClient, version: number, timeZone: string) {
    this.timeZone = timeZone
    this.#client = client
    this.#settings = [
      ...SETTINGS,
      ...(version >= 170_000 ? ['SET LOCAL transaction_timeout = 0'] : []),
    ]
  }

  /**
   * Starts again with a new snapshot, after locking the tables. A snapshot from before the lock
   * would see a table as empty if TRUNCATE or ALTER TABLE rewrote it in the meantime.
   */
  async restart(tables: readonly string[]): Promise<void> {
    await this.query('ROLLBACK')
    await this.#begin()
    await this.lock(tables)
  }

  /** Takes the same lock as a SELECT, which blocks only changes of the schema. */
  async lock(tables: readonly string[]): Promise<void> {
    if (tables.length > 0) await this.query(`LOCK TABLE ${tables.join(', ')} IN ACCESS SHARE MODE`)
  }

  /**
   * Checks that all rows of the tables can be read, without reading any.
   *
   * @param tables the FROM clause for each table's label
   */
  async requireReadable(tables: ReadonlyMap<string, string>): Promise<void> {
    const probe = (clauses: Iterable<string>): Promise<Error | undefined> => {
      const selects = [...clauses].map((it) => `SELECT * FROM ${it} LIMIT 0;`)
      return this.#client.query(`SAVEPOINT s; ${selects.join(' ')} RELEASE s`).then(
        () => undefined,
        (error: Error) => this.query('ROLLBACK TO s').then(() => error),
      )
    }
    const cause = await probe(tables.values())
    if (!cause) return
    const lines: string[] = []
    for (const [label, clause] of tables) {
      const error = await probe([clause])
      if (error) lines.push(`\n  ${label}: ${error.message}`)
    }
    const message = `some tables cannot be read:${lines.join('') || ` ${cause.message}`}`
    throw new QuorumliteError('POSTGRES_FAILED', message, { cause, hint: ACCESS_HINT })
  }

  async query<Row>(sql: string, parameters?: unknown[]): Promise<Row[]> {
    try {
      return (await this.#client.query(sql, parameters)).rows as Row[]
    } catch (error) {
      throw failed(error)
    }
  }

  /** Evaluates expressions as text. Returns undefined if that fails, which does not end the snapshot. */
  async evaluate(expressions: readonly string[]): Promise<(string | null)[] | undefined> {
    const select = `SELECT ARRAY[${expressions.map((it) => `(${it})::text`).join(', ')}] AS row`
    try {
      const results: unknown = await this.#client.query(`SAVEPOINT s; ${select}; RELEASE s`)
      return (results as { rows: { row: (string | null)[] }[] }[])[1]!.rows[0]!.row
    } catch {
      await this.query('ROLLBACK TO s')
      return undefined
    }
  }

  /** Streams the result of a query. After an error, the snapshot can only be disposed of. */
  copy(select: string, reader: RowReader): Promise<void> {
    return copyOut(this.#client, select, reader, failed)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // A server that has stopped responding would never confirm the end.
    const ended = this.#client.end()
    this.#client.connection.stream.destroy()
    await ended
  }

  async #begin(): Promise<void> {
    await this.query(
      ['BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY', ...this.#settings].join('; '),
    )
  }
}

function failed(cause: unknown): QuorumliteError {
  if (cause instanceof QuorumliteError) return cause
  const { message, code } = cause as Error & { code?: string }
  return new QuorumliteError('POSTGRES_FAILED', `reading from PostgreSQL failed: ${message}`, {
    cause,
    ...(code === INSUFFICIENT_PRIVILEGE && { hint: ACCESS_HINT }),
  })
}
