import {
  CaptureBuffer,
  type Connection,
  type SqlParameter,
  type SqlValue,
  type Statement,
} from '@quorumlite/sqlite'

/**
 * Runs the change feed's own statements on one connection. They are kept apart from the
 * connection's statement cache: a client that sends the same text must not get a statement that may
 * write to the tables of the feed.
 */
export class OwnStatements {
  readonly buffer: CaptureBuffer
  readonly #connection: Connection
  readonly #kept = new Map<string, Statement>()

  constructor(connection: Connection) {
    this.buffer = new CaptureBuffer(connection)
    this.#connection = connection
  }

  /** The first row of a query with a constant text, which may read the feed for any principal. */
  get(sql: string, parameters?: readonly SqlParameter[]): SqlValue[] | undefined {
    return this.buffer.trusting('rows', () =>
      this.#keep(sql).get(parameters, { integers: 'mixed' }),
    )
  }

  /** The number that a query with a constant text returns. */
  number(sql: string): number {
    return this.#keep(sql).all()[0]![0] as number
  }

  /** Runs a statement with a constant text, which may write to the tables of the feed. */
  write(sql: string, parameters?: readonly SqlParameter[]): void {
    this.buffer.trusting('rows', () => this.#keep(sql).run(parameters))
  }

  /** Runs a statement of any text, and does not keep it. */
  once(sql: string): SqlValue[][] {
    using statement = this.#connection.prepare(sql).statement!
    return statement.all(undefined, { integers: 'mixed' })
  }

  /** As `once`, for a statement that creates or changes objects with reserved names. */
  changeSchema(sql: string): void {
    this.buffer.trusting('schema', () => this.once(sql))
  }

  /**
   * Whether a table with exactly this definition exists. `definition` is the text of its CREATE
   * TABLE, from the name on.
   */
  hasTable(definition: string): boolean {
    const sql = 'SELECT 1 FROM main.sqlite_schema WHERE sql = ?'
    return this.get(sql, [`CREATE TABLE ${definition}`]) !== undefined
  }

  #keep(sql: string): Statement {
    let statement = this.#kept.get(sql)
    if (!statement || statement.closed)
      this.#kept.set(sql, (statement = this.#connection.prepare(sql).statement!))
    return statement
  }
}
