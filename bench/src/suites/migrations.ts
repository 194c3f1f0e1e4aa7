// A migration that creates an empty table, beside rows with foreign keys and on an empty database.

import { join } from 'node:path'
import { makeDirectory } from '@quorumlite/harness/temporary-directory'
import { type Database, migrate, open } from 'quorumlite'
import { Latencies } from '../load/latencies.ts'
import { scaleSize, type Suite } from '../suite.ts'

const ROWS = 5_000_000
const PARENTS = 100_000
const ROWS_PER_INSERT = 500_000
const MIGRATIONS = 40
const SCHEMA = `CREATE TABLE ticket (id INTEGER PRIMARY KEY);
  CREATE TABLE event (id INTEGER PRIMARY KEY, ticket_id INTEGER REFERENCES ticket ON DELETE CASCADE)`
const NUMBERS = 'WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?)'

export const migrations: Suite = {
  name: 'migrations',
  summary: 'a trivial migration beside 5,000,000 rows with foreign keys, vs. an empty database',
  async run(options) {
    await using ql = await open({
      dataDir: join(makeDirectory('migrations'), 'data'),
      bootstrap: true,
    })
    const history = [{ name: '100', sql: SCHEMA }]
    const sides = []
    for (const name of ['empty', 'populated']) {
      await ql.client.createDatabase(name)
      await migrate(ql.database(name), history)
      sides.push({ name, db: ql.database(name), latencies: new Latencies() })
    }
    options.progress('inserting')
    await fill(sides[1]!.db, scaleSize(PARENTS, options), scaleSize(ROWS, options))
    // The databases take turns, so that other load affects both alike.
    for (let i = 1; i <= MIGRATIONS; i++) {
      history.push({ name: `${100 + i}`, sql: `CREATE TABLE note${i} (id INTEGER PRIMARY KEY)` })
      for (const { db, latencies } of sides) {
        const beganMs = performance.now()
        await migrate(db, history)
        latencies.add(performance.now() - beganMs)
      }
    }
    const emptyMs = sides[0]!.latencies.summary().p50Ms
    return sides.map(({ name, latencies }) => {
      const { p50Ms, p99Ms } = latencies.summary()
      return { name, p50Ms, p99Ms, extra: { ratioToEmpty: p50Ms / emptyMs } }
    })
  },
}

async function fill(db: Database, parents: number, rows: number): Promise<void> {
  const options = { timeoutMs: 600_000 }
  await db.execute(`${NUMBERS} INSERT INTO ticket SELECT i FROM n`, [parents], options)
  for (let done = 0; done < rows; done += ROWS_PER_INSERT) {
    const sql = `${NUMBERS} INSERT INTO event (ticket_id) SELECT 1 + i % ? FROM n`
    await db.execute(sql, [Math.min(ROWS_PER_INSERT, rows - done), parents], options)
  }
}
