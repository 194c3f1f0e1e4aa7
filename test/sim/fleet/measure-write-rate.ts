// Measures in virtual time how the rate of writes grows with the number of clusters. Each write
// keeps the SQL worker of its leader busy, and nothing else takes CPU time. So the result
// shows that clusters do not wait for each other. It says nothing about the speed of a machine.

import { InlineFleet } from '../../support/inline-fleet.ts'

const SQL_MS = 2
const TENANTS = 24
const WARM_UP_MS = 200
const MEASURED_MS = 1_000

/** Returns the writes for each virtual second, from one writer for each of 24 tenants. */
export async function measureWriteRate(clusters: number): Promise<number> {
  const world = await InlineFleet.start({ seed: 1, clusters, nodes: 3, hasSqlTime: true })
  const fleet = await world.connect()
  const names = Array.from({ length: TENANTS }, (_, i) => `tenant-${i}`)
  for (const [i, name] of names.entries()) {
    await world.run(fleet.createDatabase(name, { cluster: `c${1 + (i % clusters)}` }))
    await world.run(fleet.database(name).execute('create table t (v)'))
  }
  let [written, isWriting] = [0, true]
  const writing = names.map(async (name) => {
    const db = fleet.database(name)
    for (; isWriting; written++) await db.execute('insert into t values (spend(?))', [SQL_MS])
  })
  await world.clock.advance(WARM_UP_MS)
  const before = written
  await world.clock.advance(MEASURED_MS)
  const rate = ((written - before) * 1000) / MEASURED_MS
  isWriting = false
  await world.run(Promise.all(writing))
  await world.close()
  return rate
}
