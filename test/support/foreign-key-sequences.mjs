// Sends random sequences of PRAGMA foreign_keys, DELETE, REPLACE and DROP TABLE through an interface,
// and compares each step with one plain SQLite connection.
// This file is JavaScript, because test/adapters copies it into its projects.

import assert from 'node:assert/strict'
import { DatabaseSync } from 'node:sqlite'

const ACTIONS = ['cascade', 'cascade', 'set null', 'set default', 'restrict', 'no action']
const TABLES = ['parent', 'child', 'grandchild']
const STEPS = 10
const ON = 'pragma foreign_keys = on'

/** Returns a function that picks one item of a list. */
export function createPicker(seed) {
  let state = Math.imul(seed, 0x9e37_79b1)
  return (list) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0
    return list[Math.floor((state / 2 ** 32) * list.length)]
  }
}

function randomSequence(seed) {
  const pick = createPicker(seed)
  const key = (parent) =>
    `up default 1 references ${parent} on delete ${pick(ACTIONS)} ${pick(['', '', 'deferrable initially deferred'])}`
  const creates = TABLES.map(
    (table, i) =>
      `create table if not exists ${table} (id integer primary key, ${i > 0 ? key(TABLES[i - 1]) : 'up'})`,
  )
  const rows = TABLES.map((table) => `insert into ${table} values (1, 1), (2, 2), (3, 2), (4, 3)`)
  const [table, id] = [() => pick(['parent', ...TABLES]), () => pick([1, 2, 3, 4, 5])]
  const kinds = [
    () => pick(['pragma foreign_keys = off', 'PRAGMA foreign_keys(0)']),
    () => pick(['pragma foreign_keys = off', ON, ON]),
    () => `delete from ${table()} where id = ${id()}`,
    () => `delete from ${table()} where id ${pick(['=', '>'])} ${id()}`,
    () => `replace into ${table()} values (${id()}, ${id()})`,
    () => pick([`drop table ${table()}`, `drop table if exists ${table()}`, pick(creates)]),
  ]
  const steps = Array.from({ length: STEPS }, () => pick(kinds)())
  return { setup: [...creates, ...rows].join(';'), steps }
}

async function readTables(query) {
  const names = await query("select name from sqlite_schema where type = 'table' order by 1")
  const rowsOf = ({ name }) =>
    `(select group_concat(id || ':' || quote(up) order by id) from ${name}) as ${name}`
  const [tables] = await query(`select ${['1 as one', ...names.map(rowsOf)].join()}`)
  return { ...tables }
}

/** Runs a statement in SQLite, where a DROP TABLE that changes another table counts as a failure. */
async function succeedsIn(reference, sql) {
  const read = () => readTables((text) => reference.prepare(text).all())
  const dropped = /^drop .* (\w+)$/.exec(sql)?.[1]
  const { [dropped]: _rows, ...others } = await read()
  try {
    if (dropped) reference.exec('begin')
    reference.exec(sql)
    if (!dropped) return true
    assert.deepEqual(await read(), others)
    reference.exec('commit')
    return true
  } catch {
    if (reference.isTransaction) reference.exec('rollback')
    return false
  }
}

/**
 * `send` runs one statement through the interface, and `database` is another handle of the same empty
 * database. While foreign keys are off, a statement that SQLite runs may fail if `mayRefuse` is set.
 * It must then change nothing, and the sequence ends.
 */
export async function checkSequence(seed, database, send, { mayRefuse = false } = {}) {
  const { setup, steps } = randomSequence(seed)
  using reference = new DatabaseSync(':memory:')
  const expected = () => readTables((sql) => reference.prepare(sql).all())
  reference.exec(setup)
  await database.execute(setup)
  for (const [i, sql] of [ON, ...steps].entries()) {
    const story = `seed ${seed}: ${setup}; ${steps.slice(0, i).join('; ')}`
    const before = await expected()
    const succeeds = await succeedsIn(reference, sql)
    const error = await send(sql).then(
      () => undefined,
      (cause) => cause,
    )
    const isOff = reference.prepare('pragma foreign_keys').get().foreign_keys === 0
    const isRefused = error !== undefined && succeeds && isOff && mayRefuse
    if (!isRefused) assert.equal(error === undefined, succeeds, `${story}\n${error}`)
    const actual = await readTables((text) => database.query(text))
    assert.deepEqual(actual, isRefused ? before : await expected(), story)
    if (isRefused) return
  }
}
