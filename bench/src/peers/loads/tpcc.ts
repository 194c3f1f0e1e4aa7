// A load derived from TPC-C 5.11: its five transactions in the standard mix. It has no keying or
// thinking times and no remote warehouses, and counts all transactions, so it gives no tpmC.

import { randomInt } from 'node:crypto'
import type { Execute, Parameter, SqlClient } from '../clients/client.ts'
import {
  checkConsistency,
  CUSTOMERS,
  DISTRICTS,
  ITEMS,
  LAST_NAMES,
  prepareWarehouses,
} from './tpcc-tables.ts'
import {
  connectSql,
  createsTables,
  expectEqual,
  ownCallers,
  randomProcessId,
  type StartWorkload,
} from './workload.ts'

type District = readonly [w: number, d: number]

/** One in a hundred new orders has an item that does not exist, and is rolled back. */
class UnknownItem extends Error {}

export function tpcc(callers: number): StartWorkload {
  return async (context) => {
    const { share, warehouses = 1 } = context
    const client = await connectSql(context)
    if (createsTables(context)) await prepareWarehouses(client, warehouses)
    const terminal = new Terminal(client, warehouses)
    return {
      callers: ownCallers(context, callers, () => terminal.runTransaction()),
      async verify() {
        await terminal.verifyPayments()
        if (share.index === 0) await checkConsistency(client)
      },
    }
  }
}

/** Runs the transactions of all callers of one process. */
class Terminal {
  readonly #client: SqlClient
  readonly #warehouses: number
  readonly #process = randomProcessId()
  #acknowledgedAmount = 0

  constructor(client: SqlClient, warehouses: number) {
    this.#client = client
    this.#warehouses = warehouses
  }

  /** Chooses by the mix of clause 5.2.3. */
  async runTransaction(): Promise<void> {
    const client = this.#client
    const district: District = [between(1, this.#warehouses), between(1, DISTRICTS)]
    const percentile = between(1, 100)
    if (percentile <= 45) {
      try {
        await client.transaction((execute) => newOrder(execute, district, client.forUpdate), false)
      } catch (error) {
        if (!(error instanceof UnknownItem)) throw error
      }
    } else if (percentile <= 88) {
      const amount = between(100, 500_000)
      await client.transaction((execute) => pay(execute, district, amount, this.#process), false)
      this.#acknowledgedAmount += amount
    } else if (percentile <= 92) {
      await client.transaction((execute) => deliver(execute, district, client.forUpdate), false)
    } else if (percentile <= 96) {
      await client.readTransaction((execute) => orderStatus(execute, district))
    } else {
      await client.readTransaction((execute) => stockLevel(execute, district))
    }
  }

  /** The consistency conditions would still hold if a whole transaction were lost or repeated. */
  async verifyPayments(): Promise<void> {
    const own = `payment WHERE process=${this.#process}`
    const amount = await this.#client.aggregate(own, 'sum(amount)')
    expectEqual('the amount of the payments', amount, this.#acknowledgedAmount)
  }
}

/** Clause 2.4. */
async function newOrder(execute: Execute, [w, d]: District, forUpdate: string): Promise<void> {
  const c = nonUniform(1023, 1, CUSTOMERS)
  const drawn = Array.from({ length: between(5, 15) }, () => nonUniform(8191, 1, ITEMS))
  // PostgreSQL would have deadlocks if transactions locked the stock in different orders.
  const items = [...new Set(drawn)].toSorted((a, b) => a - b)
  if (between(1, 100) === 1) items.push(ITEMS + 1)

  await execute('SELECT tax FROM warehouse WHERE w=?', [w])
  await execute('SELECT discount, last, credit FROM customer WHERE w=? AND d=? AND c=?', [w, d, c])
  const { o } = await oneRow<{ o: number }>(
    execute,
    'UPDATE district SET next_order=next_order+1 WHERE w=? AND d=? RETURNING next_order-1 AS o, tax',
    [w, d],
  )
  const order = [w, d, o]
  await execute('INSERT INTO orders VALUES(?,?,?,?,?,NULL,?)', [
    ...order,
    c,
    Date.now(),
    items.length,
  ])
  await execute('INSERT INTO new_order VALUES(?,?,?)', order)

  for (const [index, i] of items.entries()) {
    const [item] = await execute<{ price: number }>(
      'SELECT price, name, data FROM product WHERE i=?',
      [i],
    )
    if (!item) throw new UnknownItem()
    const stock = await oneRow<{ quantity: number; info: string }>(
      execute,
      `SELECT quantity, data, info FROM stock WHERE w=? AND i=?${forUpdate}`,
      [w, i],
    )
    const quantity = between(1, 10)
    const left = stock.quantity - quantity
    await execute('UPDATE stock SET quantity=?, ytd=ytd+?, orders=orders+1 WHERE w=? AND i=?', [
      left < 10 ? left + 91 : left,
      quantity,
      w,
      i,
    ])
    const line = [index + 1, i, quantity, quantity * item.price, stock.info.slice(0, 24)]
    await execute('INSERT INTO order_line VALUES(?,?,?,?,?,NULL,?,?,?)', [...order, ...line])
  }
}

/** Clause 2.5. */
async function pay(
  execute: Execute,
  [w, d]: District,
  amount: number,
  process: number,
): Promise<void> {
  await execute('UPDATE warehouse SET ytd=ytd+? WHERE w=? RETURNING address', [amount, w])
  await execute('UPDATE district SET ytd=ytd+? WHERE w=? AND d=? RETURNING address', [amount, w, d])
  const c = await chooseCustomer(execute, [w, d])
  const { credit, data } = await oneRow<{ credit: string; data: string }>(
    execute,
    `UPDATE customer SET balance=balance-?, payments=payments+1 WHERE w=? AND d=? AND c=?
      RETURNING credit, data`,
    [amount, w, d, c],
  )
  if (credit === 'BC') {
    const history = `${c} ${amount} ${data}`.slice(0, 500)
    await execute('UPDATE customer SET data=? WHERE w=? AND d=? AND c=?', [history, w, d, c])
  }
  const payment = [w, d, c, Date.now(), amount, process]
  await execute('INSERT INTO payment(w,d,c,paid,amount,process) VALUES(?,?,?,?,?,?)', payment)
}

/** Clause 2.6. */
async function orderStatus(execute: Execute, district: District): Promise<void> {
  const c = await chooseCustomer(execute, district)
  const { o, lines } = await oneRow<{ o: number; lines: number }>(
    execute,
    'SELECT o, lines, carrier FROM orders WHERE w=? AND d=? AND c=? ORDER BY o DESC LIMIT 1',
    [...district, c],
  )
  const found = await execute(
    'SELECT i, quantity, amount, delivered FROM order_line WHERE w=? AND d=? AND o=?',
    [...district, o],
  )
  expectEqual('the number of lines of an order', found.length, lines)
}

/** Clause 2.7: delivers the oldest order of each district of the warehouse. */
async function deliver(execute: Execute, [w]: District, forUpdate: string): Promise<void> {
  for (let d = 1; d <= DISTRICTS; d++) {
    const [oldest] = await execute<{ o: number }>(
      `SELECT o FROM new_order WHERE w=? AND d=? ORDER BY o LIMIT 1${forUpdate}`,
      [w, d],
    )
    if (!oldest) continue
    const order = [w, d, oldest.o]
    await execute('DELETE FROM new_order WHERE w=? AND d=? AND o=?', order)
    const { c } = await oneRow<{ c: number }>(
      execute,
      'UPDATE orders SET carrier=? WHERE w=? AND d=? AND o=? RETURNING c',
      [between(1, 10), ...order],
    )
    const lines = await execute<{ amount: number }>(
      'UPDATE order_line SET delivered=? WHERE w=? AND d=? AND o=? RETURNING amount',
      [Date.now(), ...order],
    )
    const total = lines.reduce((sum, { amount }) => sum + amount, 0)
    await execute('UPDATE customer SET balance=balance+? WHERE w=? AND d=? AND c=?', [
      total,
      w,
      d,
      c,
    ])
  }
}

/** Clause 2.8: counts the items of the last 20 orders whose stock is low. */
async function stockLevel(execute: Execute, district: District): Promise<void> {
  const { o } = await oneRow<{ o: number }>(
    execute,
    'SELECT next_order AS o FROM district WHERE w=? AND d=?',
    district,
  )
  await execute(
    `SELECT count(DISTINCT s.i) AS n FROM order_line l JOIN stock s ON s.w=l.w AND s.i=l.i
      WHERE l.w=? AND l.d=? AND l.o>=? AND l.o<? AND s.quantity<?`,
    [...district, o - 20, o, between(10, 20)],
  )
}

/** Six in ten customers are found by their last name, and the others by their number. */
async function chooseCustomer(execute: Execute, district: District): Promise<number> {
  if (between(1, 10) > 6) return nonUniform(1023, 1, CUSTOMERS)
  const name = `NAME${nonUniform(255, 0, LAST_NAMES - 1)}`
  const rows = await execute<{ c: number }>(
    'SELECT c, first, balance FROM customer WHERE w=? AND d=? AND last=? ORDER BY first',
    [...district, name],
  )
  const middle = rows[Math.floor(rows.length / 2)]
  if (!middle) throw new Error(`no customer has the name ${name}`)
  return middle.c
}

async function oneRow<Row>(
  execute: Execute,
  sql: string,
  params: readonly Parameter[],
): Promise<Row> {
  const [row] = await execute<Row>(sql, params)
  if (row === undefined) throw new Error(`a statement has found no row: ${sql}`)
  return row
}

function between(low: number, high: number): number {
  return randomInt(low, high + 1)
}

/** NURand of clause 2.1.6, with 42 as its constant C. */
function nonUniform(mask: number, low: number, high: number): number {
  return (((between(0, mask) | between(low, high)) + 42) % (high - low + 1)) + low
}
