import { Pool, type PoolClient } from 'pg'
import { SqlClient, type Execute, type KeyAndValue, type Parameter } from './client.ts'

/** Connections are opened as callers need them, so a client with one caller has one. */
const POOL_SIZE = 16

/** A pool of the `pg` package. Its statements have no names, like those of Kysely and Drizzle. */
export class PostgresClient extends SqlClient {
  protected readonly blobType = 'bytea'
  readonly generatedKey = 'SERIAL PRIMARY KEY'
  readonly forUpdate = ' FOR UPDATE'
  readonly url: string
  readonly execute: Execute
  readonly query: Execute
  readonly #pool: Pool

  constructor(url: string, poolSize: number = POOL_SIZE) {
    super()
    this.url = url
    this.#pool = new Pool({ connectionString: url, max: poolSize, idleTimeoutMillis: 0 })
    // The pool drops an idle connection that fails. The next statement reports the cause.
    this.#pool.on('error', () => undefined)
    this.execute = this.query = executeOn(this.#pool)
  }

  async insertMany(table: string, rows: readonly KeyAndValue[]): Promise<void> {
    const values = '(?,?),'.repeat(rows.length).slice(0, -1)
    await this.execute(`INSERT INTO ${table}(k,v) VALUES ${values}`, rows.flat())
  }

  transaction<T>(work: (execute: Execute) => Promise<T>): Promise<T> {
    return this.#transaction('BEGIN', work)
  }

  readTransaction<T>(work: (execute: Execute) => Promise<T>): Promise<T> {
    return this.#transaction('BEGIN READ ONLY', work)
  }

  /** At READ COMMITTED, the default. */
  async #transaction<T>(begin: string, work: (execute: Execute) => Promise<T>): Promise<T> {
    const connection = await this.#pool.connect()
    try {
      await connection.query(begin)
      const result = await work(executeOn(connection))
      await connection.query('COMMIT')
      connection.release()
      return result
    } catch (error) {
      // Some loads roll back on purpose, so the connection is closed only if it is broken.
      await connection.query('ROLLBACK').then(
        () => connection.release(),
        () => connection.release(true),
      )
      throw error
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#pool.end()
  }
}

function executeOn(target: Pool | PoolClient): Execute {
  return async <Row>(sql: string, params: readonly Parameter[] = []) =>
    (await target.query(numbered(sql), [...params])).rows as Row[]
}

/** Each text is converted once, so that the conversion is not measured. */
const numberedTexts = new Map<string, string>()

function numbered(sql: string): string {
  let text = numberedTexts.get(sql)
  if (text === undefined) {
    let count = 0
    text = sql.replaceAll('?', () => `$${++count}`)
    numberedTexts.set(sql, text)
  }
  return text
}
