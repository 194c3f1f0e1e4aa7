// What the loads need of a database's client.

/** Tables of integer keys and byte values, which all systems have. */
export interface KeyValueClient extends AsyncDisposable {
  createTable(table: string): Promise<void>
  /** Resolves when two servers have synced the row. */
  insert(table: string, key: number, value: Uint8Array): Promise<void>
  read(table: string, key: number): Promise<Uint8Array | undefined>
  count(table: string): Promise<number>
}

export type Parameter = number | string | Uint8Array

/** Runs a statement in the SQL that SQLite and PostgreSQL share, with `?` for its parameters. */
export type Execute = <Row>(sql: string, params?: readonly Parameter[]) => Promise<Row[]>

export type KeyAndValue = readonly [key: number, value: Uint8Array]

export abstract class SqlClient implements KeyValueClient {
  protected abstract readonly blobType: string
  /** The definition of a column whose values the database generates, as an ORM declares it. */
  abstract readonly generatedKey: string
  /** The clause with which a query keeps others from changing its rows. */
  abstract readonly forUpdate: string
  abstract readonly execute: Execute
  /** Like `execute`, for statements that only read. */
  abstract readonly query: Execute
  /** Inserts the rows with one commit. */
  abstract insertMany(table: string, rows: readonly KeyAndValue[]): Promise<void>
  /** BEGIN, the statements of `work`, and COMMIT. `work` runs again after a conflict. */
  abstract transaction<T>(work: (execute: Execute) => Promise<T>, concurrent: boolean): Promise<T>
  /** Like `transaction`, for one that is declared as read-only. */
  abstract readTransaction<T>(work: (execute: Execute) => Promise<T>): Promise<T>
  abstract [Symbol.asyncDispose](): Promise<void>

  async createTable(table: string): Promise<void> {
    await this.execute(`CREATE TABLE ${table}(k INTEGER PRIMARY KEY, v ${this.blobType})`)
  }

  async insert(table: string, key: number, value: Uint8Array): Promise<void> {
    await this.execute(`INSERT INTO ${table}(k,v) VALUES(?,?)`, [key, value])
  }

  async read(table: string, key: number): Promise<Uint8Array | undefined> {
    const rows = await this.query<{ v: Uint8Array }>(`SELECT v FROM ${table} WHERE k=?`, [key])
    return rows[0]?.v
  }

  count(table: string): Promise<number> {
    return this.aggregate(table, 'count(*)')
  }

  /** The value of an expression such as `sum(v)` over all rows; 0 for NULL. */
  async aggregate(table: string, expression: string): Promise<number> {
    // `pg` returns 64-bit integers as text.
    const rows = await this.query<{ n: number | string | null }>(
      `SELECT ${expression} AS n FROM ${table}`,
    )
    return Number(rows[0]!.n)
  }
}
