// The table that most features work on. A row has about 115 bytes, and is the same in every run.

import { createHash } from 'node:crypto'
import type { Fixture } from './feature.ts'
import type { SqlAccess, Values } from './sites.ts'

export const CREATE_ORDERS =
  'CREATE TABLE orders (id INTEGER PRIMARY KEY, customer INTEGER, status TEXT, total REAL, note TEXT, details TEXT)'
export const INSERT_ORDER = 'INSERT INTO orders VALUES (?, ?, ?, ?, ?, ?)'

/** The usual number of rows. */
export const ROWS = 20_000

const STATES = ['open', 'packed', 'shipped', 'returned']
export const WORDS: readonly string[] = Array.from({ length: 4_096 }, (_, i) =>
  createHash('sha256').update(`${i}`).digest().readUInt32BE().toString(36),
)

export function* orderRows(count: number): Generator<Values> {
  // The minimal standard generator of Park and Miller.
  let state = 1
  const below = (limit: number): number => (state = (state * 48_271) % 2_147_483_647) % limit
  const word = (): string => WORDS[below(WORDS.length)]!
  for (let id = 1; id <= count; id++) {
    // Some notes need escapes, or are not ASCII.
    const last = id % 50 === 0 ? `"${word()}" für's Café` : word()
    yield [
      id,
      below(Math.ceil(count / 10)),
      STATES[below(STATES.length)]!,
      (below(100_000) + 0.5) / 100,
      `${word()} ${word()} ${word()} ${word()} ${word()} ${last}`,
      `{"item":"i${below(1_000)}","count":${below(10)},"tags":["t${below(20)}","t${below(20)}"]}`,
    ]
  }
}

export async function fillOrders(sql: SqlAccess, count: number): Promise<void> {
  await sql.execute(CREATE_ORDERS)
  await sql.insert(INSERT_ORDER, orderRows(count))
}

/** Returns a new fixture with the table of orders. */
export function withOrders(): Fixture {
  return { fill: ({ setup }, size) => fillOrders(setup, size) }
}

/** The table as the sqlite3 shell's `.dump` prints it. */
export function dumpOfOrders(count: number): string {
  const literal = (value: Values[number]): string =>
    typeof value === 'string' ? `'${value.replaceAll("'", "''")}'` : `${value}`
  const inserts = Array.from(
    orderRows(count),
    (row) => `INSERT INTO orders VALUES(${row.map(literal).join()});\n`,
  )
  return `PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n${CREATE_ORDERS};\n${inserts.join('')}COMMIT;\n`
}

/** The table as a spreadsheet saves it. */
export function csvOfOrders(count: number): string {
  const field = (value: Values[number]): string =>
    typeof value === 'string' && /[",]/.test(value)
      ? `"${value.replaceAll('"', '""')}"`
      : `${value}`
  const lines = Array.from(orderRows(count), (row) => `${row.map(field).join()}\n`)
  return `id,customer,status,total,note,details\n${lines.join('')}`
}
