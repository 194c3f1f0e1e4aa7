// The same calls of an ORM on PostgreSQL, and on its import. Each gives the same result and stores
// the same values, or both refuse it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { inspect } from 'node:util'
import { importDatabase, node, RECIPES } from './databases.js'
import { scaled } from './scale.mjs'
import { below, oneOf } from './values.js'

const STEPS = scaled(400, { nightly: 5000 })
const DAY_MS = 86_400_000
const TYPES = {
  price: 'numeric(12, 2)',
  whole: 'numeric(10)',
  wide: 'numeric(65, 30)',
  free: 'numeric',
  zoned: 'timestamptz(3)',
  local: 'timestamp',
  day: 'date',
  clock: 'time(3)',
}
const COLUMNS = Object.keys(TYPES)
const [DECIMALS, TIMES] = [COLUMNS.slice(0, 4), COLUMNS.slice(4)]
const WRITES = new Set(['insert', 'assign', 'calculate'])

const digits = (count) => Array.from({ length: count }, () => below(10)).join('')
const decimal = () =>
  oneOf('', '', '-') +
  oneOf(
    `${below(300)}.${digits(2)}`,
    `${below(300)}.${digits(2)}5`,
    `${below(1e6)}.${digits(below(25) + 1)}`,
    `1.00${'4'.padEnd(22, '9')}`,
    oneOf('19.99', '0.1', '0.2', '3', '100', '9.5', '9999999999.995'),
  )
/** It stays an hour away from the present, which both servers compare it with. */
const instant = () => {
  const distance = 3_600_000 + oneOf(below(DAY_MS / 4), below(400 * DAY_MS), below(2e12))
  return new Date(Date.now() + oneOf(1, -1) * distance)
}

function drawValue(column) {
  if (DECIMALS.includes(column)) return decimal()
  if (column === 'clock') return new Date(oneOf(below(DAY_MS), below(96) * 900_000))
  return column === 'day' ? new Date(instant().toISOString().slice(0, 10)) : instant()
}

function toLiteral(column, value) {
  if (!(value instanceof Date)) return `'${value}'`
  return `'${value.toISOString().slice(column === 'clock' ? 11 : 0)}'`
}

/** An ORM may return a decimal as a number, and a time as text or milliseconds. */
function normalize(column, value) {
  if (value === null || Array.isArray(value)) return value
  if (DECIMALS.includes(column)) return String(value).replace(/\.0*$|(?<=\.\d*[1-9])0+$/, '')
  if (typeof value !== 'string') return +value
  const text = column === 'clock' ? `1970-01-01T${value}` : value
  return Date.parse(/T[^Z]*$/.test(text) ? `${text}Z` : text)
}

async function expectSameRows(db, pool, id) {
  const columns = COLUMNS.map((name) => (name === 'day' ? 'day::text' : name))
  const { rows } = await pool.query(`select ${columns.join()} from ledger where id = ${id}`)
  const stored = await db.query(`select ${COLUMNS.join()} from ledger where id = ${id}`)
  const valuesOf = (row) => COLUMNS.map((name) => normalize(name, row[name]))
  assert.deepEqual(stored.map(valuesOf), rows.map(valuesOf))
}

for (const tool of ['drizzle', 'prisma', 'kysely']) {
  for (const [recipe, given] of Object.entries(RECIPES)) {
    await test(`${tool} with the ${recipe} casts`, async (t) => {
      const used = new Map(
        COLUMNS.map((name) => [name, Array.from({ length: 12 }, () => drawValue(name))]),
      )
      // The first rows have to fit their columns.
      for (const name of DECIMALS)
        used.set(
          name,
          used.get(name).map((it) => it.replace(/9{10}/, '9')),
        )
      const rows = Array.from({ length: 12 }, (_, id) => {
        const values = COLUMNS.map((it) => (below(8) ? toLiteral(it, used.get(it)[id]) : 'null'))
        return `(${id}, ${id % 3}, ${values.join()})`
      })
      const script = `create table ledger (id integer primary key, team integer not null,
          ${COLUMNS.map((name) => `${name} ${TYPES[name]}`).join()});
        create index on ledger (wide); create index on ledger (zoned);
        insert into ledger values ${rows.join()}`
      // Drizzle has dates as text.
      const { date: _, ...withoutDate } = given
      const { db, pool } = await importDatabase(t, script, tool === 'drizzle' ? withoutDate : given)
      const { onPostgres, onQuorumlite } = await import(`./tools/${tool}.js`)
      const [theirs, ours] = [onPostgres(pool), onQuorumlite(db, recipe)]
      const names = Object.keys(ours).filter((name) => name !== 'saveSamples')
      const neverSucceeded = new Set(names)
      for (let step = 0; step < STEPS; step++) {
        const name = oneOf(...names)
        const isNumeric = name === 'calculate' || name === 'coalesce'
        const column = oneOf(
          ...(isNumeric ? DECIMALS : name === 'expired' ? TIMES.slice(0, 3) : COLUMNS),
        )
        const draw = () => (below(2) ? oneOf(...used.get(column)) : drawValue(column))
        const call = {
          id: below(12),
          newId: 100 + step,
          column,
          value: draw(),
          other: draw(),
          operator: oneOf('+', '+', '-', '*', '/'),
          comparison: oneOf('=', '<>', '<', '<=', '>', '>='),
          direction: oneOf('asc', 'desc'),
          fn: oneOf('min', 'max', ...(DECIMALS.includes(column) ? ['sum', 'avg'] : [])),
        }
        if (name === 'assign') used.get(column).push(call.value)
        const attempt = (side) =>
          side[name](call).then(
            (result) => ({ result }),
            (error) => ({ error }),
          )
        const [expected, actual] = [await attempt(theirs), await attempt(ours)]
        try {
          assert.equal('error' in actual, 'error' in expected)
          if (WRITES.has(name))
            await expectSameRows(db, pool, name === 'insert' ? call.newId : call.id)
          if (expected.error) continue
          neverSucceeded.delete(name)
          const [a, b] = [actual, expected].map(({ result }) => normalize(column, result))
          // The average of a column that is stored as numbers is returned as the nearest number.
          if (
            name === 'aggregate' &&
            call.fn === 'avg' &&
            /price|whole/.test(column) &&
            recipe === 'default'
          )
            assert.equal(Number(a), Number(b))
          else assert.deepEqual(a, b)
          // Drizzle's columns also promise PostgreSQL's types and formats.
          if (tool === 'drizzle' && WRITES.has(name)) assert.deepEqual(actual, expected)
        } catch (cause) {
          throw new Error(`step ${step}: ${name} ${inspect({ call, expected, actual })}`, { cause })
        }
      }
      assert.deepEqual([...neverSucceeded], [])
    })
  }
}

await node.close()
