// Messages between two clusters take effect once and in order, whatever happens to their deliverers.

import { type Client, type Database, sql } from '@quorumlite/client'
import { deliverMessages, message, OUTBOX_SCHEMA } from '@quorumlite/feed'
import { createSeededRandom, randomInteger, sleep } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { LEADER_FAULTS } from '../../support/leader-faults.ts'
import { scaled } from '../../support/scale.mjs'
import { seeds } from '../../support/seed.ts'

const RUNS = scaled(1, { nightly: 20 })
/** The digit in a name is the number of the database's cluster. */
const NAMES = ['a0', 'b0', 'a1', 'b1']

interface Messages {
  numbered: { n: number; to: string }
}

test.each(seeds(RUNS))('each message takes effect once and in order, seed %i', async (seed) => {
  const random = createSeededRandom(seed)
  const pick = <T>(items: readonly T[]): T => items[randomInteger(random, 0, items.length - 1)]!
  const first = await InlineCluster.start({ seed })
  const { clock } = first
  const clusters = [first, await InlineCluster.start({ seed: seed + 1e9, clock })]
  const run = <T>(promise: Promise<T>): Promise<T> => first.run(promise, 600_000)
  const connectBoth = () => Promise.all(clusters.map((it) => it.connecting({ timeoutMs: 60_000 })))
  const routeOf = (clients: Client[]) => {
    const handles = clients.map((client) => client.database.bind(client))
    return (name: string): Database => handles[Number(name[1] === '1')]!(name)
  }
  const roots = await run(connectBoth())
  const database = routeOf(roots)
  for (const name of NAMES) {
    await run(roots[Number(name[1])]!.createDatabase(name))
    await run(
      database(name).execute(`${OUTBOX_SCHEMA}
        create table sent (n, target); create table received (source, n)`),
    )
  }

  let isSending = true
  let isDelivering = true
  let abandoned = 0
  const parked: string[] = []
  const arrivals = new Map<string, number>()
  /** Runs one process after the other. Each watches one cluster, and writes to both. */
  const runDeliverers = async (home: number): Promise<void> => {
    while (isDelivering) {
      const clients = await connectBoth()
      const router = Object.assign(clients[home]!, { database: routeOf(clients) })
      const kill = () => Promise.all(clients.map((client) => client.close()))
      let isDoomed = false
      const delivery = await deliverMessages<Messages>(
        router,
        {
          numbered: ({ n, to }, from) => {
            // The process ends before, during or after the writes of this message.
            if (isSending && !isDoomed && random.next() < 0.05) {
              isDoomed = true
              abandoned++
              clock.setTimer(random.next() * 4, () => void kill())
            }
            return { database: to, statements: [sql`insert into received values (${from}, ${n})`] }
          },
        },
        { onError: (error) => error.code === 'MESSAGE_PARKED' && parked.push(error.message) },
      ).catch(() => undefined)
      const hasEnded = (): boolean => !delivery || !isDelivering || isDoomed
      while (!hasEnded()) await sleep(clock, 50)
      await sleep(clock, 10)
      await kill()
      await delivery?.close()
    }
  }
  const send = async (name: string): Promise<void> => {
    const db = database(name)
    for (let n = 0; isSending;) {
      let to = pick(NAMES)
      const statements = Array.from({ length: randomInteger(random, 1, 12) }).flatMap(() => {
        // Consecutive messages to one target share a transaction.
        if (random.next() < 0.3) to = pick(NAMES)
        const numbered = message<Messages>(db, 'numbered', { n: ++n, to })
        return [sql`insert into sent values (${n}, ${to})`, numbered]
      })
      // The table `sent` tells whether a batch was committed.
      await db.batch(statements).catch(() => undefined)
      if (n < 12 || random.next() < 0.1)
        await roots[Number(name[1])]!.copyDatabase(name, `${name}-${n}`).catch(() => undefined)
      await sleep(clock, random.next() * 600)
    }
  }
  const deliverers = Promise.all([0, 0, 0, 1, 1, 1].map(runDeliverers))
  const senders = Promise.all(NAMES.map(send))
  const [kill] = LEADER_FAULTS
  for (const { inject } of [kill!, pick(LEADER_FAULTS), kill!, pick(LEADER_FAULTS)]) {
    await clock.advance(randomInteger(random, 500, 1500))
    const i = randomInteger(random, 0, 1)
    await inject(clusters[i]!, await clusters[i]!.awaitLeader(), random, roots[i]!)
  }
  isSending = false
  await run(senders)
  const drain = async (name: string): Promise<void> => {
    const waiting = () => database(name).query('select 1 from quorumlite_outbox')
    while ((await waiting()).length > 0) await sleep(clock, 500)
  }
  await first.run(Promise.all(NAMES.map(drain)), 60_000)
  isDelivering = false
  await run(deliverers)

  const column = async (name: string, text: string, param: string) =>
    (await run(database(name).query(text, [param], { values: true }))).flat()
  for (const target of NAMES) {
    for (const source of NAMES) {
      const sent = await column(source, 'select n from sent where target = ? order by n', target)
      const text = 'select n from received where substr(source, 1, 2) = ? order by rowid'
      expect(await column(target, text, source), `${source} to ${target}`).toEqual(sent)
      arrivals.set(source, (arrivals.get(source) ?? 0) + sent.length)
    }
  }
  expect(Math.min(...arrivals.values())).toBeGreaterThan(0)
  expect(abandoned).toBeGreaterThan(0)
  expect(parked.length).toBeGreaterThan(0)
  expect(parked.filter((text) => !text.endsWith('this database may be a copy of it'))).toEqual([])
  for (const cluster of clusters) {
    expect(cluster.failures).toEqual([])
    await cluster.close()
  }
})
