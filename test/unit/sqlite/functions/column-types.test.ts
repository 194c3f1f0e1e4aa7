import { DatabaseSync } from 'node:sqlite'
import type { Connection, SqlValue } from '@quorumlite/sqlite'
import {
  declareColumnType,
  parseColumnType,
  readColumnTypes,
  toStoredValue,
} from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { scaled } from '../../../support/scale.mjs'
import { SEED } from '../../../support/seed.ts'
import { createRandom, type Database, openDatabase, openWriter, rows, value } from '../support.ts'

const ORDERS = `
  CREATE TABLE orders (
    id INTEGER PRIMARY KEY,
    price REAL CONSTRAINT "type decimal(12,2)" DEFAULT 1.005,
    exact TEXT CONSTRAINT "type decimal(30,2)" CHECK (exact + 0 < 1e20),
    at TEXT CONSTRAINT "type timestamptz" DEFAULT current_timestamp,
    ms INTEGER CONSTRAINT "type timestamptz epoch-ms",
    day TEXT CONSTRAINT "type date"
  ) STRICT;
  INSERT INTO orders VALUES (1, 100.01, 9.5, '2027-01-31 12:00+02', '2027-01-31 10:00', '2027-01-31'),
    (2, 0.1, 12345678901234567.891, '2027-01-31T11:00:00.123456Z', 0, '2027-02-01')`

async function open(script: string): Promise<Database> {
  const database = await openDatabase()
  database.writer.exec(script)
  return database
}

const column = (connection: Connection, sql: string): SqlValue[] =>
  rows(connection, sql).map(([it]) => it!)
const plan = (connection: Connection, sql: string): string =>
  rows(connection, `EXPLAIN QUERY PLAN ${sql}`).join()

test('calculates and rounds exactly', async () => {
  using database = await open(ORDERS)
  const { writer } = database
  for (let i = 0; i < 3; i++)
    writer.exec('UPDATE orders SET price = price + 19.99, exact = exact * 1.005')
  expect(rows(writer, 'SELECT price, exact, price * 3, exact + price FROM orders')).toEqual([
    [159.98, '9.65', 479.94, '169.63'],
    [60.07, '12531791553880541.65', 180.21, '12531791553880601.72'],
  ])
  expect(() => writer.exec('UPDATE orders SET price = 9999999999.995')).toThrow(
    /overflow for column price/,
  )
  expect(() => writer.exec('UPDATE orders SET exact = 1e21')).toThrow(
    /CHECK constraint failed: exact/,
  )
})

test('defaults, triggers, views and copies have the types', async () => {
  using database = await open(`${ORDERS};
    CREATE TABLE log (kind, amount, at TEXT CONSTRAINT "type timestamp(3)");
    CREATE TRIGGER early BEFORE UPDATE ON orders WHEN new.exact > old.exact BEGIN
      INSERT INTO log VALUES ('update', new.price - old.price, new.ms);
    END;
    CREATE VIEW recent AS SELECT id, exact, at FROM orders WHERE at > '2027-01-31 11:30+01';
    CREATE TRIGGER through INSTEAD OF INSERT ON recent BEGIN INSERT INTO log VALUES ('view', new.exact, new.at); END;
    UPDATE orders SET exact = 10, price = 100.214;
    INSERT INTO recent VALUES (3, 0.125, '2027-01-01 01:00+01');
    CREATE TABLE copy (id INTEGER PRIMARY KEY, price REAL CONSTRAINT "type decimal(12,0)", exact TEXT, at TEXT, ms INTEGER, day TEXT) STRICT;
    INSERT INTO copy SELECT * FROM orders;
    CREATE TABLE sums AS SELECT sum(price) AS total FROM orders`)
  const { writer } = database
  expect(rows(writer, 'SELECT * FROM log')).toEqual([
    ['update', 0.2, '2027-01-31T10:00:00.000'],
    ['view', '0.13', '2027-01-01T00:00:00.000'],
  ])
  expect(column(writer, 'SELECT id FROM recent WHERE exact > 9')).toEqual([2])
  expect(column(writer, 'SELECT price FROM copy')).toEqual([100, 100])
  expect(column(writer, 'SELECT total FROM sums')).toEqual([200.42])
  expect(
    rows(writer, 'INSERT INTO orders (id) VALUES (3) RETURNING price, at, at = current_timestamp'),
  ).toEqual([[1.01, expect.stringMatching(/^20\d\d-\d\d-\d\dT[\d:]{8}\.\d{6}Z$/), 1]])
})

test('comparisons use indexes', async () => {
  using database = await open(`${ORDERS};
    ${['price', 'exact', 'at', 'ms', 'day'].map((it) => `CREATE INDEX by_${it} ON orders ("${it}" DESC, id)`).join(';')};
    CREATE INDEX by_date ON orders (strftime('%Y', at)); CREATE UNIQUE INDEX cheap ON orders (id + 1) WHERE price < 5.5`)
  const { writer } = database
  for (const condition of [
    'price > ?',
    'price = 0.1 + 0.2',
    'exact BETWEEN 1 AND ?',
    'exact IN (1.5, ?)',
    '2.5 < exact',
    'at < current_timestamp',
    "ms > datetime('now', '-1 day')",
    "ms = '2027-01-31'",
    'day >= current_timestamp',
    "strftime('%Y', at) = ?",
    'id + 1 = 2 AND price < 5.5',
  ])
    expect(
      rows(
        writer,
        `EXPLAIN QUERY PLAN SELECT * FROM orders WHERE ${condition.replace('?', "(SELECT '1')")}`,
      ).join(),
      condition,
    ).toMatch(/SEARCH orders USING INDEX/)
  expect(plan(writer, 'SELECT * FROM orders ORDER BY exact')).not.toMatch(/TEMP B-TREE/)
  expect(value(writer, "SELECT sql FROM sqlite_schema WHERE name = 'by_exact'")).toBe(
    'CREATE INDEX by_exact ON orders ("exact" COLLATE decimal DESC, id)',
  )
  writer.exec(
    'INSERT INTO orders (id, price) VALUES (7, 1) ON CONFLICT (id + 1) WHERE price < 5.5 DO NOTHING',
  )
  expect(value(writer, 'PRAGMA integrity_check')).toBe('ok')
})

test('the schema works in another build of SQLite, and the types survive changes of it', async () => {
  using database = await open(`${ORDERS};
    ALTER TABLE orders RENAME COLUMN exact TO total; ALTER TABLE orders RENAME TO sales; ALTER TABLE sales DROP COLUMN day;
    ALTER TABLE sales ADD COLUMN fee TEXT CONSTRAINT "type decimal(4,2)" DEFAULT 0.5; VACUUM`)
  const { writer } = database
  expect(column(writer, 'SELECT id FROM sales WHERE coalesce(total, 0) * fee > 50')).toEqual([2])
  const sql = String(value(writer, 'SELECT sql FROM sqlite_schema'))
  expect([...readColumnTypes(sql).keys()]).toEqual(['price', 'total', 'at', 'ms', 'fee'])
  using stock = new DatabaseSync(':memory:')
  stock.exec(
    `${sql}; INSERT INTO sales (total) VALUES ('9.50'), ('1.00'); SELECT * FROM sales WHERE total > '1' ORDER BY total`,
  )
  expect(stock.prepare('PRAGMA integrity_check').get()).toEqual({ integrity_check: 'ok' })
})

test.each([
  ['SELECT at + 1 FROM orders', /calculate with a timestamptz.*datetime\(x/],
  ['SELECT ms / 1000 FROM orders', /calculate with a timestamptz/],
  ["SELECT at LIKE '2027%' FROM orders", /match a pattern/],
  ['SELECT avg(ms) FROM orders', /apply avg\(\)/],
  ['SELECT sqrt(price) FROM orders', /cast\(x as real\)/],
  ["SELECT printf('%.2f', price * 0.5) FROM orders", /cast\(round\(x, 2\) as text\)/],
  ["SELECT format('%s: 100%% of %,.2f', id, exact) FROM orders", /use this format/],
  ["SELECT printf('%.1f', price) FROM orders", /use this format/],
  ["SELECT printf('%*d', 5, price) FROM orders", /use this format/],
  ["SELECT * FROM orders WHERE strftime('%Y', at) = 2027", /cast\(strftime/],
  ["SELECT * FROM orders WHERE 6 > strftime('%m', ms)", /cast\(strftime/],
  ["SELECT * FROM orders WHERE strftime('%w', day) IN (0, 6)", /cast\(strftime/],
  ['CREATE TABLE t (a TEXT CONSTRAINT "type numeric(10,2)" CHECK (a > 0))', /Write decimal/],
  ['CREATE TABLE t (a TEXT CONSTRAINT "type numeric" NOT NULL)', /Write decimal/],
  ['CREATE TABLE t (a TEXT CONSTRAINT "type decmal(10,2)" NOT NULL)', /Write decimal/],
  ['CREATE TABLE t (a TEXT NOT NULL CONSTRAINT "type timestmp", b)', /Write decimal/],
  ['ALTER TABLE orders ADD b TEXT CONSTRAINT "type boolean"', /INTEGER column/],
  ['ALTER TABLE orders ADD CONSTRAINT "id type decmal" CHECK (id IS id)', /Write decimal/],
  ['CREATE TABLE t (a TEXT CONSTRAINT "type decimal" UNIQUE)', /COLLATE decimal/],
  [
    'CREATE TABLE t (a TEXT PRIMARY KEY CONSTRAINT "type decimal") WITHOUT ROWID',
    /COLLATE decimal/,
  ],
  ['CREATE TABLE t (a TEXT CONSTRAINT "type decimal", b, UNIQUE (b, a))', /COLLATE decimal/],
  [
    'CREATE TABLE t (a TEXT UNIQUE); ALTER TABLE t ADD CONSTRAINT "a type decimal" CHECK (a IS a)',
    /COLLATE decimal/,
  ],
  ['SELECT at > price FROM orders', /use a decimal value as a timestamptz/],
  ['SELECT * FROM orders WHERE at > 1800000000', /invalid timestamptz/],
  ['SELECT * FROM orders WHERE ms > current_timestamp - 1', /calculate with a timestamptz/],
  ["UPDATE orders SET day = '2027-02-30'", /invalid date for column day/],
  ['SELECT sqlite_convert(1, 2, 3, 4, 5)', /no such function/],
  ['CREATE TABLE t (a REAL CONSTRAINT "type decimal(16,2)")', /a cannot have the type/],
  ['CREATE TABLE t (a INTEGER CONSTRAINT "type date")', /epoch-ms/],
  ['CREATE TABLE t (a TEXT CONSTRAINT "type date" CHECK (a * 2 > 0))', /calculate with a date/],
  [
    'ALTER TABLE orders ADD b TEXT CONSTRAINT "type timestamp(3)" DEFAULT \'2027-01-01\'',
    /DEFAULT '2027-01-01T00:00:00.000'/,
  ],
  ['ALTER TABLE orders DROP CONSTRAINT "type date"', /cannot drop the type/],
  ['ALTER TABLE orders ADD CONSTRAINT "day type time" CHECK (day IS day)', /Rebuild the table/],
])('refuses %s', async (sql, message) => {
  using database = await open(ORDERS)
  expect(() => database.writer.exec(sql)).toThrow(message)
})

test('decimals become text with their digits, and parts of times compare as integers', async () => {
  using database =
    await open(`${ORDERS}; CREATE TABLE notes (id INTEGER PRIMARY KEY, s TEXT, other);
    INSERT INTO notes SELECT 1, price, price FROM orders WHERE id = 2;
    INSERT INTO notes VALUES (2, (SELECT price * 2 FROM orders WHERE id = 2), 0), (4, NULL, 0), (5, NULL, 0);
    INSERT INTO notes VALUES (3, 0.10, 0); INSERT INTO notes VALUES (6, (SELECT price * 3 FROM orders WHERE id = 2), 0);
    UPDATE notes SET s = price FROM orders WHERE orders.id = 2 AND notes.id = 4;
    UPDATE notes SET (s, other) = (SELECT price * 5, price * 5 FROM orders WHERE id = 2) WHERE id = 5;
    ALTER TABLE orders ADD s TEXT; UPDATE orders SET s = price`)
  const { writer } = database
  expect(column(writer, 'SELECT s FROM notes').join(' ')).toBe('0.10 0.20 0.1 0.10 0.50 0.30')
  expect(column(writer, 'SELECT other FROM notes')).toEqual([0.1, 0, 0, 0, 0.5, 0])
  expect(
    rows(
      writer,
      `SELECT s, printf('%d%% %6.2f %s', id, price, exact), cast(round(price * 0.05, 2) AS text) FROM orders
       WHERE cast(strftime('%Y', ms) AS integer) = 1970 AND strftime('%Y', at) = '2027'`,
    ),
  ).toEqual([['0.10', '2%   0.10 12345678901234567.89', '0.01']])
})

test('other assignments to TEXT columns are as in SQLite, also beside typed columns', async () => {
  const script = `CREATE TABLE plain (id INTEGER PRIMARY KEY, a TEXT UNIQUE, b TEXT);
    CREATE TABLE child (a TEXT REFERENCES plain (a) ON UPDATE CASCADE, b TEXT); PRAGMA foreign_keys = ON;
    CREATE TRIGGER copy AFTER UPDATE ON plain BEGIN UPDATE child SET (b) = (SELECT new.b || old.b); END;
    INSERT INTO plain VALUES (1, 1.50, true); INSERT INTO child VALUES (0.5 * 3, -1);
    INSERT INTO plain VALUES (1, 2, 3) ON CONFLICT DO UPDATE SET (a, b) = (SELECT excluded.a + 1, b || 'x');
    UPDATE plain SET (a, b) = (SELECT o.id * 0.10, b || a) FROM (SELECT id FROM orders) o WHERE o.id = plain.id`
  const query = 'SELECT plain.a, plain.b, child.a AS c, child.b AS d FROM plain, child'
  using database = await open(`${ORDERS}; ${script}`)
  using stock = new DatabaseSync(':memory:')
  stock.exec(`CREATE TABLE orders (id); INSERT INTO orders VALUES (1); ${script}`)
  expect(rows(database.writer, query)).toEqual(stock.prepare(query).all().map(Object.values))
})

const KEYS = `CREATE TABLE t (id INTEGER, n TEXT CONSTRAINT "type decimal", s TEXT CONSTRAINT "type decimal(20,4)",
  c TEXT CONSTRAINT "type decimal" COLLATE decimal, r REAL CONSTRAINT "type decimal(9,2)",
  at TEXT CONSTRAINT "type timestamp", ms INTEGER CONSTRAINT "type timestamp epoch-ms")`
const KEY_ROWS = ['0', '0.0', '0.1', '9', '50', '100', '100.00', null].flatMap((number) =>
  ['2027-01-31 08:00', '2027-01-31 12:00', '2028-02-01', null].map((time) => [
    ...Array.from({ length: 4 }, () => number),
    time,
    time,
  ]),
)

test('a unique index is refused, or admits the rows that a query tells apart', async () => {
  using database = await open(KEYS)
  const { writer } = database
  const refused = [
    'n > 50',
    's = 0',
    "s IN ('0', '9')",
    'r + 0.2 = 0.3',
    'coalesce(c, 0) > 50',
    'n',
    "at >= '2027-01-31 12:00'",
    "ms < '2028-01-01'",
    "strftime('%Y', at) = 2027",
    'at = ms',
    "datetime(at) > '2027-01-31T09:00:00.000000'",
    "cast(at AS text) > '2027-01-31 09'",
  ]
    .map((it) => ['id', it])
    .concat(["coalesce(n, '0')", 'n COLLATE binary', 'c + 0', 'date(ms)'].map((it) => [it, '1']))
  const accepted = [
    'n COLLATE decimal > 50',
    's COLLATE decimal = 0',
    'c BETWEEN 0.1 AND 50',
    '9 < c',
    'r IN (0.1, 9)',
    'at IS NULL AND n NOT NULL',
    "at >= '2027-01-31T12:00:00.000000'",
    'ms > 1801390000000',
    "date(at) = '2027-01-31'",
    'cast(n AS real) > 50',
    'c = n',
  ]
    .map((it) => ['id', it])
    .concat(
      ['n', 's', 'date(at)', "coalesce(at, 'infinity')", "coalesce(n, '0') COLLATE decimal"].map(
        (it) => [it, '1'],
      ),
    )
  for (const [key, condition] of refused)
    expect(
      () => writer.exec(`CREATE UNIQUE INDEX i ON t (${key}) WHERE ${condition}`),
      `${key} ${condition}`,
    ).toThrow(/cannot .* Hint: /)
  const fill = (): void => {
    for (const row of KEY_ROWS)
      writer.cached('INSERT OR IGNORE INTO t VALUES (1, ?, ?, ?, ?, ?, ?)').all(row)
  }
  for (const [key, condition] of accepted) {
    fill()
    const repeated = value(
      writer,
      `SELECT count(${key}) - count(DISTINCT ${key}) FROM t WHERE ${condition}`,
    )
    writer.exec(`DELETE FROM t; CREATE UNIQUE INDEX i ON t (${key}) WHERE ${condition}`)
    fill()
    const ignored = KEY_ROWS.length - Number(value(writer, 'SELECT count(*) FROM t'))
    expect(ignored, `${key} ${condition}`).toBe(repeated)
    writer.exec('DROP INDEX i; DELETE FROM t')
  }
})

test('constraints keep their names, and earlier columns their unique indexes', async () => {
  using database = await open(`
    CREATE TABLE t (type TEXT CONSTRAINT "type required" NOT NULL CONSTRAINT "type is valid" CHECK (type <> ''),
      n CONSTRAINT "type numeric" CHECK (n > 0), b INT CONSTRAINT "type boolean", c TEXT COLLATE decimal UNIQUE, at TEXT);
    ALTER TABLE t ADD CONSTRAINT "c type decimal" CHECK (c IS c);
    ALTER TABLE t ADD CONSTRAINT "at type date" CHECK (at IS at);
    CREATE UNIQUE INDEX i ON t (c + 0) WHERE at > '2027'`)
  expect(() => database.writer.exec("INSERT INTO t (type) VALUES ('')")).toThrow(/type is valid/)
})

test('a column that only has the collation calculates exactly, and returns numbers', async () => {
  using database = await open(`
    CREATE TABLE t (id INTEGER PRIMARY KEY, total TEXT COLLATE decimal, tripled AS (total * 3));
    CREATE INDEX by_tripled ON t (tripled); CREATE INDEX by_sum ON t (total + 0.2) WHERE coalesce(total, 0) > 50;
    INSERT INTO t VALUES (1, '0.10'), (2, 100.00), (3, '12345678901234567.89'), (4, 'n/a');
    UPDATE t SET total = total + 0.2 WHERE id = 1;
    CREATE VIEW v AS SELECT id, CAST(total AS TEXT) COLLATE decimal AS total FROM t`)
  const { writer } = database
  expect(column(writer, 'SELECT total FROM t')).toEqual([
    '0.30',
    '100.00',
    '12345678901234567.89',
    'n/a',
  ])
  expect(column(writer, 'SELECT id FROM t WHERE coalesce(total, 0) > 50')).toEqual([2, 3, 4])
  expect(column(writer, 'SELECT total * 3 FROM t WHERE id < 4 ORDER BY 1 DESC')).toEqual([
    '37037036703703703.67',
    300,
    0.9,
  ])
  expect(
    rows(writer, 'SELECT round(sum(total), 1), avg(total), sum(total) / 0 FROM t WHERE id < 3'),
  ).toEqual([[100.3, 50.15, null]])
  expect(column(writer, 'SELECT id FROM v WHERE coalesce(total, 0) < 50')).toEqual([1])
  expect(value(writer, 'SELECT tripled FROM t WHERE id = 1')).toBe(0.3 * 3)
  expect(value(writer, 'PRAGMA integrity_check')).toBe('ok')
})

test('an existing column gets a type without changing its indexes, constraints and views', async () => {
  using database = await open(`
    CREATE TABLE t (id INTEGER PRIMARY KEY, balance REAL, at TEXT, ms INTEGER, total TEXT COLLATE decimal,
      tripled REAL AS (balance * 3), CHECK (at GLOB '2*' AND ms % 2 = 0)) STRICT;
    CREATE INDEX by_tripled ON t (tripled); CREATE INDEX by_at ON t (at) WHERE balance + 0.2 > 0.3;
    CREATE VIEW days AS SELECT substr(at, 1, instr(at || 'T', 'T') - 1) AS day, ms / 1000 AS seconds FROM t;
    INSERT INTO t VALUES (1, 159.98000000000002, '2001-01-31 12:00:00', 2000, '1.5'), (2, 0.1, '2001-01-31T08:00:00.000000Z', 4000, '2');
    ALTER TABLE t ADD CONSTRAINT "balance type decimal(12,2)" CHECK (balance IS balance);
    ALTER TABLE t ADD CONSTRAINT "at type timestamptz" CHECK (at IS at);
    ALTER TABLE t ADD CONSTRAINT "ms type timestamptz epoch-ms" CHECK (ms IS ms);
    ALTER TABLE t ADD CONSTRAINT "total type decimal(12,2)" CHECK (total IS total);
    UPDATE t SET balance = balance, at = at, total = total; ALTER TABLE t RENAME COLUMN at TO seen`)
  using other = openWriter(database.store)
  expect(
    rows(
      other,
      'SELECT balance, seen, total, total + balance FROM t WHERE ms < current_timestamp ORDER BY seen',
    ),
  ).toEqual([
    [0.1, '2001-01-31T08:00:00.000000Z', '2.00', 2.1],
    [159.98, '2001-01-31T12:00:00.000000Z', '1.50', 161.48],
  ])
  expect(rows(other, 'SELECT * FROM days')).toEqual([
    ['2001-01-31', 2],
    ['2001-01-31', 4],
  ])
  expect(value(other, 'PRAGMA integrity_check')).toBe('ok')
  expect(
    [
      ...readColumnTypes(
        String(value(other, "SELECT sql FROM sqlite_schema WHERE name = 't'")),
      ).keys(),
    ].toSorted(),
  ).toEqual(['balance', 'ms', 'seen', 'total'])
})

test('ordinary columns behave as in SQLite, also beside typed ones', async () => {
  const script = `CREATE TABLE plain (a NUMERIC(12,2), b DECIMAL, c DATETIME, d TEXT CONSTRAINT "type check" CHECK (d <> ''));
    INSERT INTO plain VALUES (0.105, 0.2, '2027-01-31T12:00', 1.50), (1.0, 3, 5, current_date > 0)`
  const query = `SELECT a + b, b / 2, c > '2027-01-31 13:00', d, coalesce(d, 0) > 5, 0.1 + 0.2, sum(a * 0.1) OVER (ORDER BY a)
    FROM plain, orders WHERE orders.id = 1 ORDER BY a`
  using database = await open(`${ORDERS}; ${script}`)
  using stock = new DatabaseSync(':memory:')
  stock.exec(`CREATE TABLE orders (id); INSERT INTO orders VALUES (1); ${script}`)
  expect(rows(database.writer, query)).toEqual(stock.prepare(query).all().map(Object.values))
})

test('a long VALUES list keeps the digits of every row', async () => {
  const list = Array.from(
    { length: 5000 },
    (_, i) => `(${i % 2 === 0 || i < 9 ? '1.5' : '0.10000000000000000010'})`,
  )
  using database = await open(
    `CREATE TABLE t (a TEXT CONSTRAINT "type decimal"); INSERT INTO t VALUES ${list.join()}`,
  )
  expect(column(database.writer, 'SELECT DISTINCT a FROM t')).toEqual([
    '1.5',
    '0.10000000000000000010',
  ])
})

test('the engine and the definition in TypeScript agree on types and stored values', async () => {
  using database = await openDatabase()
  const { writer } = database
  const random = createRandom(SEED)
  const pick = <T>(...choices: T[]): T => choices[random.below(choices.length)]!
  const digits = (count: number): string =>
    Array.from({ length: count }, () => pick(0, 4, 5, 9, random.below(10))).join('')
  const clock = (): string =>
    `${pick('00', '12', '23', '24')}:${pick('00', '59')}${pick('', ':00', ':59', `:59.${digits(1 + random.below(8))}`)}${pick('', 'Z', '+02', '-05:30', ' +0100', 'x')}`
  const values = {
    number: () =>
      pick<SqlValue>(
        `${pick('', '-', '+')}${digits(random.below(9))}${pick('', '.')}${digits(random.below(9))}${pick('', '', 'e2', 'E-3')}`,
        (random.below(2e6) - 1e6) / pick(1, 8, 1000, 7, 1e-9, 1e12),
        pick('NaN', '-Infinity', 'x'),
      ),
    time: () =>
      pick<SqlValue>(
        `${pick('0001', '1969', '2000', '2024', '9999')}-${pick('02-29', '12-31', '13-01')}${pick('', `T${clock()}`, ` ${clock()}`)}`,
        clock(),
        pick('infinity', '-infinity'),
        random.below(2e9) - 1e9,
      ),
  }
  const attempt = (run: () => unknown): unknown => {
    try {
      return String(run())
    } catch {
      return 'refused'
    }
  }
  for (let i = 0; i < scaled(150, { nightly: 10_000 }); i++) {
    const kind = pick('decimal', 'decimal', 'money', 'timestamptz', 'timestamp', 'date', 'time')
    const isNumber = kind === 'decimal' || kind === 'money'
    const name = isNumber
      ? kind + pick('', '(9)', '(6,2)', '(15, 15)', '(20,4)', '(4,-2)', '(0)')
      : kind + pick('', '', '(0)', '(3)', '(4)', '(7)') + pick('', '', ' epoch-ms', ' epoch-s')
    const storage = isNumber ? pick('TEXT', 'REAL', 'INTEGER') : pick('TEXT', 'INT')
    const type = parseColumnType(name, storage)
    const create = `CREATE TABLE t (a ${type ? declareColumnType(type) : `${storage} CONSTRAINT "type ${name}"`}) STRICT`
    expect(attempt(() => writer.exec(create)) !== 'refused', create).toBe(type !== undefined)
    if (!type) continue
    expect(readColumnTypes(create).get('a')).toEqual(type)
    for (let j = 0; j < 20; j++) {
      const given = values[isNumber ? 'number' : 'time']() as string | number
      expect(
        attempt(() => writer.cached('INSERT INTO t VALUES (?) RETURNING a').all([given])[0]![0]),
        `${given} in ${create}`,
      ).toBe(attempt(() => toStoredValue(type, given)))
    }
    writer.exec('DROP TABLE t')
  }
})
