import assert from 'node:assert/strict'
import { inspect } from 'node:util'
import { createTestDatabase } from 'quorumlite/testing'
import { oneOf } from './values.js'
import { scaled } from '../scale.mjs'

const STEPS = scaled(500, { nightly: 2000 })

export const openDatabase = () => createTestDatabase({ client: { timeoutMs: 120_000 } })

/** Makes better-sqlite3 return integers as `integers: 'mixed'` does, instead of rounding them. */
export function useMixedIntegers(native) {
  const toMixed = (row) => {
    for (const [key, value] of Object.entries(row ?? {}))
      if (typeof value === 'bigint' && Number.isSafeInteger(Number(value))) row[key] = Number(value)
    return row
  }
  const prepare = native.defaultSafeIntegers().prepare.bind(native)
  native.prepare = (sql) => {
    const statement = prepare(sql)
    const { all, get, run, iterate } = statement
    return Object.assign(statement, {
      all: (...params) => all.apply(statement, params).map(toMixed),
      get: (...params) => toMixed(get.apply(statement, params)),
      run: (...params) => toMixed(run.apply(statement, params)),
      iterate: (...params) => Array.from(iterate.apply(statement, params), toMixed).values(),
    })
  }
}

/**
 * Runs random operations on both sides. After each one, the results or errors have to be equal, and
 * so have the type and value of every stored cell.
 *
 * - `operations`: by name, functions that draw their values and return a function of a side.
 * - `ours`, `theirs`: the tool on quorumlite, and on better-sqlite3.
 * - `db`, `native`: their databases, which are read without the tool.
 * - `describeError`: what has to be equal of an error.
 */
export async function compare({ operations, ours, theirs, db, native, table, describeError }) {
  const columns = native
    .pragma(`table_info(${table})`)
    .map(({ name }) => `typeof("${name}"), quote("${name}"), hex("${name}")`)
  const cells = `select ${columns.join()} from ${table} order by id`
  const outcome = async (operation, side) => {
    try {
      return { result: await operation(side) }
    } catch (error) {
      return { error: describeError(error) }
    }
  }
  const neverSucceeded = new Set(Object.keys(operations))
  // Some seeds need more steps until each operation has succeeded.
  for (let step = 0; step < (neverSucceeded.size > 0 ? 10 : 1) * STEPS; step++) {
    const name = oneOf(...Object.keys(operations))
    const operation = operations[name]()
    const expected = await outcome(operation, theirs)
    const actual = await outcome(operation, ours)
    const stored = await db.query(cells, [], { values: true })
    try {
      assert.deepEqual(actual, expected)
      assert.deepEqual([...stored], native.prepare(cells).raw().all())
    } catch (cause) {
      throw new Error(`step ${step}, ${name}, expected ${inspect(expected)}`, { cause })
    }
    if ('result' in expected) neverSucceeded.delete(name)
  }
  assert.deepEqual([...neverSucceeded], [], 'equal errors alone show nothing')
}
