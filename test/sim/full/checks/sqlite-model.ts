// Runs the committed transactions one after the other on plain SQLite. The replicas must have the same content.

import { createEngine } from '@quorumlite/sqlite'
import { createSharedMemory } from '../cluster/shared-memory.ts'
import type { Sql } from '../workload/history.ts'
import { dumpOf, formatRows, SCHEMA, TABLES } from '../workload/schema.ts'

/** Returns every row of every table, as text. */
export async function runModel(transactions: readonly (readonly Sql[])[]): Promise<string> {
  const memory = createSharedMemory()
  using engine = await createEngine({ memory, now: () => 0, random: (into) => into.fill(7) })
  using store = engine.createStore('model')
  const restore = store.restore()
  restore.put(1, engine.blankPage1())
  restore.finish(1)
  using connection = store.connect({ view: 'speculative', writable: true, profile: 'unrestricted' })
  const run = (statements: readonly Sql[]): void => {
    connection.exec('begin immediate')
    for (const { sql, params } of statements) connection.cached(sql).run(params)
    connection.exec('commit')
    while (store.takeCommit()) store.publish(1)
  }
  run(SCHEMA.map((sql) => ({ sql, params: [] })))
  transactions.forEach(run)
  const content = TABLES.map((table) => formatRows(table, connection.cached(dumpOf(table)).all()))
  return content.join('\n')
}
