// The nine tables of TPC-C 5.11 at their full size (clauses 1.3 and 4.3), and its first consistency
// conditions. Money is in cents. The keys are w for the warehouse, d for the district, c for the
// customer, o for the order and i for the item.

import type { SqlClient } from '../clients/client.ts'
import { filler, series } from './workload.ts'

export const ITEMS = 100_000
/** The districts of each warehouse. */
export const DISTRICTS = 10
/** The customers of each district. Each begins with one order. */
export const CUSTOMERS = 3_000
export const LAST_NAMES = 1_000
const DELIVERED_ORDERS = 2_100
const LINES_PER_ORDER = 10

/** Queries for the rows that violate a condition, by the clause that states it. */
const VIOLATIONS = {
  '3.3.2.1': 'SELECT w FROM warehouse x WHERE ytd <> (SELECT sum(ytd) FROM district WHERE w=x.w)',
  '3.3.2.2': `SELECT w, d FROM district x
    WHERE next_order-1 <> (SELECT max(o) FROM orders WHERE w=x.w AND d=x.d)
    OR next_order-1 <> (SELECT max(o) FROM new_order WHERE w=x.w AND d=x.d)`,
  '3.3.2.3': 'SELECT w, d FROM new_order GROUP BY w, d HAVING max(o)-min(o)+1 <> count(*)',
  '3.3.2.4': `SELECT w, d FROM district x WHERE (SELECT sum(lines) FROM orders WHERE w=x.w AND d=x.d)
    <> (SELECT count(*) FROM order_line WHERE w=x.w AND d=x.d)`,
  '3.3.2.8': `SELECT w FROM warehouse x
    WHERE ytd <> (SELECT coalesce(sum(amount), 0) FROM payment WHERE w=x.w)`,
}

/** The size of the tables in SQLite, rounded down. */
export function bytesOfWarehouses(warehouses: number): number {
  return (7 + 70 * warehouses) * 2 ** 20
}

/** Creates the tables unless they exist, and returns their names. */
export async function createTables({ execute, generatedKey }: SqlClient): Promise<string[]> {
  const tables = {
    warehouse: 'w INTEGER PRIMARY KEY, tax INTEGER, ytd BIGINT, address TEXT',
    district: `w INTEGER, d INTEGER, tax INTEGER, ytd BIGINT, next_order INTEGER, address TEXT,
      PRIMARY KEY(w, d)`,
    customer: `w INTEGER, d INTEGER, c INTEGER, first TEXT, last TEXT, credit TEXT, discount INTEGER,
      balance BIGINT, payments INTEGER, address TEXT, data TEXT, PRIMARY KEY(w, d, c)`,
    payment: `id ${generatedKey}, w INTEGER, d INTEGER, c INTEGER, paid BIGINT, amount INTEGER,
      process INTEGER`,
    orders: `w INTEGER, d INTEGER, o INTEGER, c INTEGER, entered BIGINT, carrier INTEGER,
      lines INTEGER, PRIMARY KEY(w, d, o)`,
    new_order: 'w INTEGER, d INTEGER, o INTEGER, PRIMARY KEY(w, d, o)',
    order_line: `w INTEGER, d INTEGER, o INTEGER, number INTEGER, i INTEGER, delivered BIGINT,
      quantity INTEGER, amount INTEGER, info TEXT, PRIMARY KEY(w, d, o, number)`,
    product: 'i INTEGER PRIMARY KEY, price INTEGER, name TEXT, data TEXT',
    stock: `w INTEGER, i INTEGER, quantity INTEGER, ytd INTEGER, orders INTEGER, info TEXT,
      data TEXT, PRIMARY KEY(w, i)`,
  }
  for (const [name, columns] of Object.entries(tables))
    await execute(`CREATE TABLE IF NOT EXISTS ${name}(${columns})`)
  await execute('CREATE INDEX IF NOT EXISTS customer_name ON customer(w, d, last, first)')
  await execute('CREATE INDEX IF NOT EXISTS orders_customer ON orders(w, d, c, o)')
  return Object.keys(tables)
}

/** Filling takes long, so a later load of the run continues with the tables of the first. */
export async function prepareWarehouses(client: SqlClient, warehouses: number): Promise<void> {
  const { execute } = client
  const tables = await createTables(client)
  if ((await client.count('warehouse')) > 0) return
  await execute(`INSERT INTO product ${series(1, ITEMS)}
    SELECT i, 100 + i*7919%9900, ${filler(20)}, ${filler(40)} FROM n`)
  for (let w = 1; w <= warehouses; w++) {
    await execute(`INSERT INTO warehouse VALUES(${w}, 10, 0, ${filler(70)})`)
    for (let d = 1; d <= DISTRICTS; d++) for (const sql of insertsOf(w, d)) await execute(sql)
  }
  for (const table of tables) await execute(`ANALYZE ${table}`)
}

export async function checkConsistency({ query }: SqlClient): Promise<void> {
  for (const [clause, sql] of Object.entries(VIOLATIONS)) {
    const [row] = await query<object>(sql)
    if (row) throw new Error(`${JSON.stringify(row)} violates condition ${clause} of TPC-C`)
  }
}

/** The statements that insert a district, and a tenth of the stock of its warehouse. */
function insertsOf(w: number, d: number): string[] {
  const stockRows = ITEMS / DISTRICTS
  return [
    `INSERT INTO stock ${series((d - 1) * stockRows + 1, d * stockRows)}
      SELECT ${w}, i, 10 + i*7919%91, 0, 0, ${filler(240)}, ${filler(40)} FROM n`,
    `INSERT INTO district VALUES(${w}, ${d}, 10, 0, ${CUSTOMERS + 1}, ${filler(70)})`,
    `INSERT INTO customer ${series(1, CUSTOMERS)}
      SELECT ${w}, ${d}, i, 'F' || i, 'NAME' || (i%${LAST_NAMES}),
        CASE WHEN i%10=0 THEN 'BC' ELSE 'GC' END, 5, 0, 0, ${filler(100)}, ${filler(400)} FROM n`,
    `INSERT INTO orders ${series(1, CUSTOMERS)}
      SELECT ${w}, ${d}, i, 1 + i*7%${CUSTOMERS}, 0,
        CASE WHEN i<=${DELIVERED_ORDERS} THEN 1 END, ${LINES_PER_ORDER} FROM n`,
    `INSERT INTO new_order ${series(DELIVERED_ORDERS + 1, CUSTOMERS)} SELECT ${w}, ${d}, i FROM n`,
    `INSERT INTO order_line ${series(0, CUSTOMERS * LINES_PER_ORDER - 1)}
      SELECT ${w}, ${d}, 1 + i/${LINES_PER_ORDER}, 1 + i%${LINES_PER_ORDER}, 1 + i*7919%${ITEMS},
        CASE WHEN i<${DELIVERED_ORDERS * LINES_PER_ORDER} THEN 0 END, 5, 100, ${filler(24)} FROM n`,
  ]
}
