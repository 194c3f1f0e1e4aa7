import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createTestCluster, createTestDatabase } from 'quorumlite/testing'
import type { Database } from 'quorumlite'
import { makeDirectory } from '../leftovers.ts'
import { Latencies } from '../load/latencies.ts'
import { retainedMemory } from '../retained-memory.ts'
import { inTurns, type Measurement, type Suite } from '../suite.ts'

const MIGRATIONS = {
  '001-person.sql': 'CREATE TABLE person (id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE);',
  '002-job.sql': 'CREATE TABLE job (id INTEGER PRIMARY KEY, owner INTEGER REFERENCES person);',
  '003-state.sql': 'ALTER TABLE job ADD state TEXT; CREATE INDEX job_state ON job (state);',
}

export const testing: Suite = {
  name: 'testing',
  summary: 'test databases in a row: create, migrate three files, insert, query, close',
  run(options) {
    const migrations = makeDirectory('migrations')
    for (const [file, sql] of Object.entries(MIGRATIONS)) writeFileSync(join(migrations, file), sql)
    return inTurns(options, [
      inARow('createTestDatabase', 1_000, async () => {
        await using db = await createTestDatabase({ migrations })
        await use(db)
      }),
      inARow('createTestCluster', 20, async () => {
        await using cluster = await createTestCluster({ migrations })
        await use(cluster.db)
      }),
    ])
  },
}

async function use(db: Database): Promise<void> {
  await db.execute('INSERT INTO person (name) VALUES (?)', ['Ada'])
  await db.query('SELECT * FROM person')
}

/** Growth of memory is that of the second half: V8 compiles code during the first. */
function inARow(label: string, count: number, test: () => Promise<void>): Measurement {
  const once: Measurement['once'] = async () => {
    const latencies = new Latencies()
    const runHalf = async (): Promise<NodeJS.MemoryUsage> => {
      for (let i = 0; i < count / 2; i++) {
        const beganMs = performance.now()
        await test()
        latencies.add(performance.now() - beganMs)
      }
      return retainedMemory()
    }
    const middle = await runHalf()
    const end = await runHalf()
    const extra = {
      residentMb: end.rss / 1e6,
      residentGrowthMb: (end.rss - middle.rss) / 1e6,
      heapGrowthMb: (end.heapUsed - middle.heapUsed) / 1e6,
    }
    const { p50Ms, p99Ms } = latencies.summary()
    return { name: `${label}, ${count} times`, p50Ms, p99Ms, extra }
  }
  return { label, once }
}
