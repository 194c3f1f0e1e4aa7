// Reads on every path run beside writes, on a node with real threads. Each has to reflect exactly the
// commits up to its position.

import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { createSeededRandom } from '@quorumlite/runtime'
import {
  connect,
  type Database,
  type LogPosition,
  open,
  openReadReplica,
  type QueryOptions,
} from 'quorumlite'
import { liveQuery } from 'quorumlite/changes'
import { expect, test } from 'vitest'
import { Scratch } from '../../support/node-directory.ts'
import { SEED } from '../../support/seed.ts'

const READS_PER_PATH = 25
const NAMES = ['main', 'other']
const POINT = 'select n from counter where id = 1'
const busy = (steps: number): string =>
  `(with recursive c(i) as (select 1 union all select i + 1 from c where i < ${steps}) select count(*) from c)`

/** What a read has seen: the counter of each database in the order of `NAMES`, or only of the first. */
interface Seen {
  readonly counters: readonly number[]
  readonly position: LogPosition
}

test('the position of every result is that of its snapshot', async () => {
  const random = createSeededRandom(SEED)
  const pick = <T>(...choices: T[]): T => choices[Math.floor(random.next() * choices.length)]!
  await using scratch = await Scratch.create('positions')
  await using ql = await open({
    dataDir: scratch.path,
    bootstrap: true,
    client: { timeoutMs: 120_000 },
  })
  const secret = { file: join(scratch.path, 'cluster.secret') }
  await using remote = await connect({ addresses: ql.node.addresses, secret, timeoutMs: 120_000 })
  await ql.client.createDatabase('other')
  for (const name of NAMES) {
    await ql.database(name).execute(`create table counter (id integer primary key, n, filler);
      insert into counter values (1, 0, null)`)
  }
  await using replica = await openReadReplica(remote, 'main', { maxStalenessMs: 300_000 })

  /** By database: the log index of the commit that has set the counter to each value. */
  const commits = NAMES.map(() => [0])
  let isWriting = true
  const writers = NAMES.map(async (name, i) => {
    while (isWriting) {
      const n = commits[i]!.length
      // A few commits are fragmented. Exports of the first database stay small.
      const bytes = i > 0 && random.next() < 0.01 ? 1_200_000 : 10
      const sql = `update counter set n = ${n}, filler = randomblob(${bytes}); pragma user_version = ${n}`
      commits[i]!.push((await ql.database(name).execute(sql)).position.index)
    }
  })

  const anyLevel = (): QueryOptions => ({ consistency: pick('stale', 'session', 'linearizable') })
  const query = async (db: Database, sql: string, options = anyLevel()): Promise<Seen> => {
    const rows = await db.query<number[]>(sql, [], { ...options, values: true })
    return { counters: rows[0]!, position: rows.position }
  }
  const both = `select a.n, b.n from counter a, o.counter b where ${busy(2_000)}`
  const attach = { o: 'other' }
  const live = liveQuery<{ n: number }>(remote, POINT)[Symbol.asyncIterator]()
  const paths: Record<string, () => Promise<Seen>> = {
    'point read': () => query(remote, POINT),
    'in process': () => query(ql.db, POINT, { consistency: 'stale' }),
    'SQL worker': () => query(remote, 'select abs(n) from counter'),
    'reader thread': () => query(remote, `select n from counter where ${busy(30_000)}`),
    // A new text begins in the SQL worker.
    'restart in a thread': () =>
      query(
        remote,
        `select n from counter where ${busy(30_000 + Math.floor(random.next() * 9_999))}`,
      ),
    attach: () => query(remote, both, { ...anyLevel(), attach }),
    stream: async () => {
      const rows = remote.stream<{ n: number }>(
        `select n, zeroblob(200000) from counter, json_each('[1,2,3,4]')`,
        [],
        anyLevel(),
      )
      const { position } = await rows.head()
      const counters = new Set<number>()
      for await (const { n } of rows) counters.add(n)
      expect(counters.size).toBe(1)
      return { counters: [...counters], position }
    },
    transaction: () => {
      const attaches = pick(true, false)
      return remote.transaction(
        async (tx) => {
          await tx.query('select 1')
          const rows = await tx.query<number[]>(attaches ? both : POINT, [], { values: true })
          expect(rows.position).toEqual(tx.position)
          return { counters: rows[0]!, position: rows.position }
        },
        { ...anyLevel(), readOnly: true, ...(attaches && { attach }) },
      )
    },
    export: async () => {
      const file = remote.export(anyLevel())
      const { position } = await file.head()
      const chunks = []
      for await (const chunk of file) chunks.push(chunk)
      // The header of an SQLite file has the user version at this offset.
      return { counters: [Buffer.concat(chunks).readUInt32BE(60)], position }
    },
    'live query': async () => {
      const rows = (await live.next()).value!
      return { counters: [rows[0]!.n], position: rows.position }
    },
    'read replica': async () => {
      await replica.waitFor()
      return {
        counters: [replica.prepare<{ n: number }>(POINT).get()!.n],
        position: replica.position,
      }
    },
  }

  const seen: (Seen & { path: string })[] = []
  const finished = new Set<string>()
  const readers = Object.entries(paths).map(async ([path, read]) => {
    // Fast paths go on until the slow ones are done: their races are rare.
    for (let count = 1; finished.size < Object.keys(paths).length; count++) {
      seen.push({ ...(await read()), path })
      if (count === READS_PER_PATH) finished.add(path)
      await setImmediate()
    }
  })
  await Promise.all(readers).finally(() => (isWriting = false))
  await Promise.all([...writers, live.return?.()])

  const wrong = seen.flatMap(({ path, counters, position: { index } }) =>
    counters.flatMap((n, i) => {
      const [from, until = Infinity] = [commits[i]![n]!, commits[i]![n + 1]]
      return from <= index && index < until ? [] : [{ path, index, from, until }]
    }),
  )
  expect(wrong.slice(0, 10)).toEqual([])
  for (const path of Object.keys(paths)) {
    const states = new Set(
      seen.filter((read) => read.path === path).map(({ counters }) => counters[0]),
    )
    expect(states.size, path).toBeGreaterThan(3)
  }
})
