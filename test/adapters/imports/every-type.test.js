// Each ORM reads rows with every imported type, and saves them unchanged.

import assert from 'node:assert/strict'
import { mkdtempSync } from 'node:fs'
import { DatabaseSync } from 'node:sqlite'
import { test } from 'node:test'
import { DuckDBInstance } from '@duckdb/node-api'
import { generateSQLiteDrizzleJson, generateSQLiteMigration } from 'drizzle-kit/api'
import { integer, sqliteTable } from 'drizzle-orm/sqlite-core'
import { migrate } from 'quorumlite'
import { enableChanges } from 'quorumlite/changes'
import { syncToDuckDB } from 'quorumlite/duckdb'
import { replicateToFile } from 'quorumlite/replica'
import { importDatabase, node, RECIPES } from './databases.js'
import { scaled } from './scale.mjs'
import { sampleColumns } from './tools/drizzle.js'

const digits = (count) =>
  `left(translate(md5(random()::text) || md5(random()::text), 'abcdef', '123456'), ${count})`
const decimal = (whole, scale) =>
  `case when random() < 0.5 then '-' else '' end || ${digits(whole)} || '.' || ${digits(scale)}`
const TEXT = `'it''s "é" 😀 ' || left(md5(random()::text), (random() * 20)::int)`
const INT8 = "('x' || md5(random()::text))::bit(64)::int8"
/** A Date has no microseconds, with PostgreSQL either. */
const INSTANT =
  "date_trunc('milliseconds', timestamptz '1900-01-01' + random() * interval '300 years')"

/** By column, its type and an expression for a random value. */
const SAMPLE = {
  bool: ['bool', 'random() < 0.5'],
  int2: ['int2', `${INT8} % 32768`],
  int4: ['int4', `${INT8} % 2147483648`],
  int8: ['int8', INT8],
  float4: ['float4', 'random() * 1e6'],
  // Prisma changes the last bit of some larger numbers before its adapter gets them.
  float8: ['float8', '(random() - 0.5) * 10 ^ (random() * 45 - 30)'],
  fixed: ['numeric(15, 4)', decimal(11, 4)],
  whole: ['numeric(18)', digits(18)],
  wide: ['numeric(65, 30)', decimal(18, 20)],
  free: ['numeric', `${decimal(12, 20)} || '1'`],
  money: ['money', decimal(16, 2)],
  text: ['text', TEXT],
  varchar: ['varchar(50)', TEXT],
  char: ['char(40)', TEXT],
  bytea: ['bytea', "decode(md5(random()::text), 'hex')"],
  uuid: ['uuid', 'md5(random()::text)'],
  date: ['date', INSTANT],
  timestamp: ['timestamp(3)', INSTANT],
  timestamptz: ['timestamptz', INSTANT],
  time: ['time', INSTANT],
  timetz: ['timetz', `(${INSTANT})::time || '+05:30'`],
  interval: ['interval', "(random() - 0.5) * interval '100 years'"],
  inet: ['inet', "'10.0.0.' || (random() * 255)::int"],
  mood: ['mood', "'it''s ok'"],
  json: ['json', `json_build_object(${TEXT}, 1.5)`],
  jsonb: ['jsonb', `jsonb_build_array(${TEXT}, 7, null)`],
  integers: ['int4[]', `array[${INT8} % 1000, null]`],
  texts: ['text[]', `array[${TEXT}, '']`],
}
const NAMES = Object.keys(SAMPLE)
const SCRIPT = `create type mood as enum ('sad', 'it''s ok');
  create table sample as select id, ${Object.entries(SAMPLE)
    .map(
      ([name, [type, value]]) =>
        `case when random() < 0.9 then (${value})::${type} end::${type} as "${name}"`,
    )
    .join()}
    from generate_series(1, ${scaled(30, { nightly: 500 })}) id;
  alter table sample add primary key (id)`

/** An ORM prints JSON without spaces. */
const cellOf = (name) =>
  `quote(${/^json|^integers|^texts/.test(name) ? `json("${name}")` : `"${name}"`}) as "${name}"`
const CELLS = `select ${NAMES.map(cellOf).join()} from sample order by id`
const VALUES = `select ${NAMES.map((it) => `"${it}"`).join()} from sample order by id`
const RICH = ['fixed', 'whole', 'wide', 'free', 'money', 'date', 'timestamp', 'timestamptz', 'time']

for (const tool of ['drizzle', 'prisma', 'kysely']) {
  for (const [recipe, given] of Object.entries(RECIPES)) {
    await test(`${tool} with the ${recipe} casts`, async (t) => {
      const { date: _, ...withoutDate } = given
      const { db, pool } = await importDatabase(t, SCRIPT, tool === 'drizzle' ? withoutDate : given)
      const imported = [...(await db.query(CELLS))]
      await enableChanges(db)
      const path = `${mkdtempSync('replica-')}/replica.db`
      await using replica = await replicateToFile(db, path, { onWarning() {} })
      const duckdb = await DuckDBInstance.create()
      t.after(() => duckdb.closeSync())
      await syncToDuckDB(db, duckdb)

      await (await import(`./tools/${tool}.js`)).onQuorumlite(db, recipe).saveSamples()
      assert.deepEqual([...(await db.query(CELLS))], imported)

      const stored = await db.query(VALUES, [], { values: true, integers: 'bigint' })
      const plain = (rows) =>
        [...rows]
          .map((row) => row.map((it) => it?.bytes ?? it))
          .map((row) => row.map((it) => (ArrayBuffer.isView(it) ? [...it] : it)))
      await replica.catchUp()
      using file = new DatabaseSync(path, { readOnly: true, readBigInts: true, returnArrays: true })
      assert.deepEqual(plain(file.prepare(VALUES).all()), plain(stored))

      await syncToDuckDB(db, duckdb)
      const connection = await duckdb.connect()
      const inDuckDB = async (sql) => (await connection.runAndReadAll(sql)).getRows()
      const others = (row) => row.filter((_, i) => !RICH.includes(NAMES[i]))
      assert.deepEqual(plain(await inDuckDB(VALUES)).map(others), plain(stored).map(others))
      for (const name of RICH) {
        const [[type]] = await inDuckDB(`select typeof("${name}") from sample limit 1`)
        assert.match(type, /^(DECIMAL|DATE|TIME)/, name)
        const texts = await inDuckDB(`select "${name}"::VARCHAR from sample order by id`)
        const cast = type.startsWith('DECIMAL') ? 'numeric' : SAMPLE[name][0]
        const { rows } = await pool.query(
          `select id from sample where "${name}"::${cast} is distinct from ($1::text[])[id]::${cast}`,
          [texts.flat()],
        )
        assert.deepEqual(rows, [], name)
      }
    })
  }
}

await test("drizzle-kit's rebuild keeps the types of the adapter's columns", async (t) => {
  const { db } = await importDatabase(t, SCRIPT, {})
  const imported = [...(await db.query(CELLS))]
  const snapshotOf = (int2) =>
    generateSQLiteDrizzleJson({ sample: sqliteTable('sample', { ...sampleColumns(), int2 }) })
  const steps = await generateSQLiteMigration(
    await snapshotOf(integer()),
    await snapshotOf(integer().default(1)),
  )
  const migrations = [{ name: '1', sql: steps.join('\n') }]
  const error = await migrate(db, migrations, { baseline: 'none' }).catch((it) => it)
  assert.match(error.message, /STRICT/)
  assert.doesNotMatch(error.message, /the type|digits/)
  await migrate(db, migrations, { baseline: 'none', overrides: { 1: ['allow-loss'] } })
  assert.deepEqual([...(await db.query(CELLS))], imported)
  await db.execute("update sample set wide = '0.1'; update sample set wide = wide + 0.2")
  assert.deepEqual(
    [...(await db.query('select distinct wide from sample'))],
    [{ wide: '0.3'.padEnd(32, '0') }],
  )
})

await node.close()
