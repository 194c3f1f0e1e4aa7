// The transactions that applications send through an ORM, without any option.

import { randomInt } from 'node:crypto'
import { setTimeout as pause } from 'node:timers/promises'
import { parseSql, SqlSession } from '@quorumlite/client/internal'
import type { Execute, SqlClient } from '../clients/client.ts'
import { QuorumliteClient } from '../clients/quorumlite-client.ts'
import { withPauses } from './transactions.ts'
import {
  connectSql,
  createsTables,
  expectEqual,
  filler,
  generateRows,
  ownCallers,
  randomProcessId,
  type StartWorkload,
} from './workload.ts'

export const CUSTOMERS = 1_000
/** With `dataBytes`, four customers fill a page. */
const LARGE_CUSTOMER = { bytes: 1_024, fillerBytes: 960 }
/** Takes longer than a statement may take in the calling thread. */
const SLOW_QUERY = `WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i+1 FROM n WHERE i<30000)
  SELECT count(*) FROM n`

export interface SaveOptions {
  readonly callers: number
  /** The time of the application between two statements. */
  readonly pauseMs?: number
  readonly hasSlowQuery?: true
  /** One in `every` transactions waits for `ms` after its first write, as if for another service. */
  readonly rareWait?: { readonly every: number; readonly ms: number }
}

/** A select, three inserts whose keys the database generates, and a select of the new row. */
export function save({ callers, pauseMs, hasSlowQuery, rareWait }: SaveOptions): StartWorkload {
  return async (context) => {
    const { table, dataBytes } = context
    const client = await connectSql(context)
    const customers = dataBytes ? Math.ceil(dataBytes / LARGE_CUSTOMER.bytes) : CUSTOMERS
    const fillerBytes = dataBytes ? LARGE_CUSTOMER.fillerBytes : 0
    if (createsTables(context)) await createOrderTables(client, table, customers, fillerBytes)
    const process = randomProcessId()
    const run = async (execute: Execute): Promise<number> => {
      const customer = randomInt(customers)
      await execute(`SELECT * FROM ${table}_customer WHERE id=?`, [customer])
      const [order] = await execute<{ id: number }>(
        `INSERT INTO ${table}_order(customer,process) VALUES(?,?) RETURNING id`,
        [customer, process],
      )
      if (hasSlowQuery) await execute(SLOW_QUERY)
      if (rareWait && order!.id % rareWait.every === 0) await pause(rareWait.ms)
      for (const amount of [1, 2])
        await execute(`INSERT INTO ${table}_item(parent,amount) VALUES(?,?) RETURNING id`, [
          order!.id,
          amount,
        ])
      const [saved] = await execute<{ id: number }>(`SELECT * FROM ${table}_order WHERE id=?`, [
        order!.id,
      ])
      return saved!.id
    }
    const orders = new SavedOrders(client, table, process)
    const call = async (): Promise<void> =>
      orders.add(
        await client.transaction(
          (execute) => run(withPauses(execute, pauseMs)),
          context.concurrent,
        ),
      )
    return { callers: ownCallers(context, callers, call), verify: () => orders.verify() }
  }
}

/** Each payment waits this long for another service, and as many run at once as make five a second. */
const PAYMENTS = { waitMs: 300, everyMs: 400, callers: 2 }

/**
 * *Save* in one caller, beside payments that insert an invoice, wait, and update it. The control has no
 * payments. With one caller, the inverse of the rate is the mean latency.
 */
export const saveBesidePayments: StartWorkload = async (context) => {
  const counted = await save({ callers: 1 })({ ...context, concurrent: false })
  if (context.contestant === 'control') return counted
  const client = await connectSql(context)
  const invoices = `${context.table}_invoice`
  await client.execute(`CREATE TABLE ${invoices}(id ${client.generatedKey}, paid INTEGER)`)
  let count = 0
  const pay = async (): Promise<void> => {
    const spacing = pause(PAYMENTS.everyMs)
    await client.transaction(async (execute) => {
      const [row] = await execute<{ id: number }>(
        `INSERT INTO ${invoices}(paid) VALUES(0) RETURNING id`,
      )
      await pause(PAYMENTS.waitMs)
      await execute(`UPDATE ${invoices} SET paid=1 WHERE id=?`, [row!.id])
    }, context.concurrent)
    count++
    await spacing
  }
  return {
    callers: counted.callers,
    background: Array.from({ length: PAYMENTS.callers }, () => pay),
    async verify() {
      await counted.verify?.()
      expectEqual('the number of payments', await client.count(`${invoices} WHERE paid=1`), count)
    },
  }
}

export async function createOrderTables(
  client: SqlClient,
  prefix: string,
  customers: number = CUSTOMERS,
  fillerBytes = 0,
): Promise<void> {
  const { execute, generatedKey } = client
  await execute(`CREATE TABLE ${prefix}_customer(id INTEGER PRIMARY KEY, name TEXT NOT NULL)`)
  const columns = `i, 'customer ' || i || ${filler(fillerBytes)}`
  await generateRows(client, `${prefix}_customer`, customers, columns)
  await execute(`CREATE TABLE ${prefix}_order(
    id ${generatedKey}, customer INTEGER NOT NULL, process INTEGER NOT NULL)`)
  await execute(`CREATE TABLE ${prefix}_item(
    id ${generatedKey}, parent INTEGER NOT NULL, amount INTEGER NOT NULL)`)
}

/** The orders that the callers of one process have saved, each with two items of amounts 1 and 2. */
export class SavedOrders {
  readonly #client: SqlClient
  readonly #prefix: string
  readonly #process: number
  #count = 0
  #idSum = 0

  constructor(client: SqlClient, prefix: string, process: number) {
    this.#client = client
    this.#prefix = prefix
    this.#process = process
  }

  add(id: number): void {
    this.#count++
    this.#idSum += id
  }

  async verify(): Promise<void> {
    const orders = `${this.#prefix}_order WHERE process=${this.#process}`
    const items = `${this.#prefix}_item WHERE parent IN (SELECT id FROM ${orders})`
    const client = this.#client
    expectEqual('the number of orders', await client.count(orders), this.#count)
    expectEqual('the sum of their ids', await client.aggregate(orders, 'sum(id)'), this.#idSum)
    const amount = await client.aggregate(items, 'sum(amount)')
    expectEqual('the amount of their items', amount, 3 * this.#count)
  }
}

/**
 * All callers read one row, and write the sum that they have computed. With `readsOutside`, they read
 * it outside of the transaction, which is safe only in a database that has one writer at a time.
 */
export function hotRow(callers: number, readsOutside = false): StartWorkload {
  return async (context) => {
    const { table, share } = context
    const client = await connectSql(context)
    // Row 0 counts the transactions of all processes, and each process has a row for its own.
    const own = share.index + 1
    if (share.index === 0) {
      await client.execute(`CREATE TABLE ${table}(id INTEGER PRIMARY KEY, n INTEGER NOT NULL)`)
      await client.execute(`INSERT INTO ${table} VALUES(0,0)`)
    }
    await client.execute(`INSERT INTO ${table} VALUES(?,0)`, [own])
    const select = `SELECT n FROM ${table} WHERE id=0${client.forUpdate}`
    const countOwn = `UPDATE ${table} SET n=n+1 WHERE id=?`
    let count = 0
    const call = async (): Promise<void> => {
      await client.transaction(async (execute) => {
        if (readsOutside) await execute(countOwn, [own])
        const [row] = await (readsOutside ? client.query : execute)<{ n: number }>(select)
        await execute(`UPDATE ${table} SET n=? WHERE id=0`, [row!.n + 1])
        if (!readsOutside) await execute(countOwn, [own])
      }, false)
      count++
    }
    const sumOf = (rows: string): Promise<number> =>
      client.aggregate(`${table} WHERE ${rows}`, 'sum(n)')
    return {
      callers: ownCallers(context, callers, call),
      async verify() {
        expectEqual('the counter of this process', await sumOf(`id=${own}`), count)
        expectEqual('the shared counter', await sumOf('id=0'), await sumOf('id>0'))
      },
    }
  }
}

/** Two queries in an SQL session, between BEGIN READ ONLY and COMMIT. */
export const wrappedReads: StartWorkload = async (context) => {
  const { table } = context
  const client = await connectSql(context)
  if (!(client instanceof QuorumliteClient)) throw new Error('this load needs quorumlite')
  await createOrderTables(client, table)
  const session = new SqlSession({ database: () => client.database })
  const queries = [
    `SELECT * FROM ${table}_customer WHERE id>=? ORDER BY id LIMIT 10`,
    `SELECT count(*) FROM ${table}_customer WHERE id=?`,
  ].map((sql) => parseSql(sql))
  const isWrapped = context.contestant !== 'no transaction'
  const [begin, commit] = [parseSql('BEGIN READ ONLY'), parseSql('COMMIT')]
  const call = async (): Promise<void> => {
    if (isWrapped) await session.run({ parsed: begin, params: [] })
    for (const parsed of queries) {
      const { rows } = await session.run({ parsed, params: [randomInt(CUSTOMERS)] })
      if (rows.length === 0) throw new Error('a query has found no row')
    }
    if (isWrapped) await session.run({ parsed: commit, params: [] })
  }
  return { callers: [call] }
}
