// Features that are plain SQL. The size is the number of rows.

import { checkCount, type Feature, sqlFeature } from './feature.ts'
import { CREATE_ORDERS, fillOrders, INSERT_ORDER, orderRows, WORDS } from './orders.ts'

const ROWS = 100_000
const INDEX = 'CREATE INDEX by_customer ON orders (customer, total)'
const SEARCH_INDEX = `CREATE VIRTUAL TABLE search USING fts5 (note);
  INSERT INTO search (rowid, note) SELECT id, note FROM orders`
const SEARCHES = 200

/** One statement on the table of orders. `before` is not measured. */
function onOrders(
  name: string,
  method: 'query' | 'execute',
  text: string,
  before?: string,
): Feature {
  return sqlFeature(name, ROWS, async ({ setup, sql }, size) => {
    await fillOrders(setup, size)
    if (before) await setup.execute(before)
    return () => sql[method](text)
  })
}

const QUERIES: Readonly<Record<string, string>> = {
  'large result': 'SELECT * FROM orders WHERE id % 20 = 0',
  'GROUP BY': 'SELECT customer, avg(total) FROM orders GROUP BY 1 ORDER BY 2 LIMIT 5',
  join: 'SELECT b.status, sum(a.total) FROM orders a JOIN orders b ON b.id = a.customer GROUP BY 1',
  sort: 'SELECT id FROM orders ORDER BY note LIMIT 1 OFFSET (SELECT max(id) - 1 FROM orders)',
  'window function':
    'SELECT sum(n) FROM (SELECT rank() OVER (PARTITION BY customer ORDER BY total) n FROM orders)',
  LIKE: "SELECT count(*) FROM orders WHERE note LIKE '%xy%'",
  JSON: "SELECT value, sum(details ->> 'count') FROM orders, json_each(details, '$.tags') GROUP BY 1",
  dates: "SELECT min(date(id * 600, 'unixepoch', 'start of month')) FROM orders",
  'REGEXP with classes': "SELECT count(*) FROM orders WHERE note REGEXP '\\d{2}[k-p]+ '",
  'REGEXP with 50 alternatives': `SELECT count(*) FROM orders WHERE id % 10 = 0 AND note REGEXP '${WORDS.slice(0, 50).join('|')}'`,
  integrity_check: 'PRAGMA integrity_check',
}

const MAINTENANCE: Readonly<Record<string, string>> = {
  'UPDATE all rows': 'UPDATE orders SET total = total * 1.1',
  'DELETE half': 'DELETE FROM orders WHERE id % 2',
  'DROP COLUMN': 'ALTER TABLE orders DROP COLUMN details',
  VACUUM: 'VACUUM',
  ANALYZE: 'ANALYZE',
}

export const SQL_FEATURES: readonly Feature[] = [
  sqlFeature('bulk inserts', ROWS, async ({ setup, sql }, size) => {
    await setup.execute(CREATE_ORDERS)
    return () => sql.insert(INSERT_ORDER, orderRows(size))
  }),
  sqlFeature('streaming', ROWS, async ({ setup, sql }, size) => {
    await fillOrders(setup, size)
    return async () => checkCount(await sql.stream('SELECT * FROM orders'), size)
  }),
  ...Object.entries(QUERIES).map(([name, text]) => onOrders(name, 'query', text)),
  onOrders('CREATE INDEX', 'execute', INDEX),
  ...Object.entries(MAINTENANCE).map(([name, text]) => onOrders(name, 'execute', text, INDEX)),
  onOrders('FTS5 indexing', 'execute', SEARCH_INDEX),
  sqlFeature('FTS5 ranked search', ROWS, async ({ setup, sql }, size) => {
    await fillOrders(setup, size)
    await setup.execute(SEARCH_INDEX)
    return async () => {
      for (const word of WORDS.slice(0, SEARCHES))
        await sql.query('SELECT rowid FROM search(?) ORDER BY rank LIMIT 10', [word])
    }
  }),
]
