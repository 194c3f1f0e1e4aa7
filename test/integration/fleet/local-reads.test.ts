import { expect, test } from 'vitest'
import { ServedFleet } from '../../support/served-fleet.ts'

const COUNT = 'select count(*) as n from t'
const MOVED = expect.objectContaining({ code: 'DATABASE_MOVED' })

test.each(['inline', 'workers'] as const)(
  'db.local reads the new copy of a database that has moved away and back (threads: %s)',
  async (threads) => {
    await using world = await ServedFleet.prepare()
    const [home, other] = await Promise.all([world.open('c1', { threads }), world.open('c2')])
    await world.untilServing(2)
    await world.create('a', 'c1')
    const db = home.database('a')
    await db.local.waitFor()
    const statement = db.local.prepare(COUNT)
    using wa = await db.local.waSqlite()
    // Each of these ways keeps a connection of its own.
    const counts = async (): Promise<unknown[]> => {
      const found: unknown[] = []
      await wa.sqlite3.exec(wa.db, COUNT, ([n]) => void found.push(Number(n)))
      const rows = [db.local.get(COUNT), statement.get(), ...statement.iterate()]
      return [...found, ...rows.map((row) => row!['n'])]
    }
    expect(await counts()).toEqual([0, 0, 0, 0])
    await expect(other.database('a').local.waitFor()).rejects.toThrow(MOVED)

    for (const n of [1, 2]) {
      await world.fleet.move('a', 'c2')
      const { position } = await db.execute('insert into t values (1)')
      // In the first round, no local read notices that the database is away.
      if (n === 2) await expect(db.local.waitFor(position)).rejects.toThrow(MOVED)
      if (n === 2) expect(() => statement.get()).toThrow(MOVED)
      await world.fleet.move('a', 'c1')
      await db.local.waitFor(position)
      expect(await counts()).toEqual([n, n, n, n])
    }
  },
)
