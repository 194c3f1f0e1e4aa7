import type { Database, Transaction, TransactionOptions } from 'quorumlite'
import { SqlClient, type Execute, type KeyAndValue, type Parameter } from './client.ts'

const CONCURRENT: TransactionOptions = { concurrent: true }

/** A database of `connect()` or of `open()`, of this build or of another one. */
export class QuorumliteClient extends SqlClient {
  protected readonly blobType = 'BLOB'
  readonly generatedKey = 'INTEGER PRIMARY KEY AUTOINCREMENT'
  readonly forUpdate = ''
  readonly execute: Execute
  readonly query: Execute
  readonly database: Database
  readonly #close: (() => Promise<void>) | undefined

  constructor(database: Database, close?: () => Promise<void>) {
    super()
    this.database = database
    this.#close = close
    this.execute = executeOn(database)
    this.query = (sql, params) => database.query(sql, params)
  }

  async insertMany(table: string, rows: readonly KeyAndValue[]): Promise<void> {
    await this.database.executeMany(`INSERT INTO ${table}(k,v) VALUES(?,?)`, rows)
  }

  transaction<T>(work: (execute: Execute) => Promise<T>, concurrent: boolean): Promise<T> {
    return this.database.transaction((tx) => work(executeOn(tx)), concurrent ? CONCURRENT : {})
  }

  readTransaction<T>(work: (execute: Execute) => Promise<T>): Promise<T> {
    return this.database.transaction((tx) => work((sql, params) => tx.query(sql, params)), {
      readOnly: true,
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#close?.()
  }
}

function executeOn(target: Pick<Transaction, 'execute'>): Execute {
  return async <Row>(sql: string, params?: readonly Parameter[]) =>
    (await target.execute<Row>(sql, params)).rows
}
