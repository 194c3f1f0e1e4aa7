// A copy that is built from `pages` and `commits` equals the replicas, whatever happens to the nodes.

import { buffer } from 'node:stream/consumers'
import type { Client, CommitEvent } from '@quorumlite/client'
import type { Clock } from '@quorumlite/runtime'
import { type LogPosition, QuorumliteError } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { scriptToFile } from '../../../packages/cli/src/load/script-to-file.ts'
import { SeededRandom } from '../../sim/random.ts'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { scrubbed } from '../../support/scrubbed-file.ts'
import { scaled } from '../../support/scale.mjs'
import { seeds } from '../../support/seed.ts'
import { PageCopy } from './page-copy.ts'

const ROUNDS = scaled(2, { nightly: 100 })
const STEPS = 120
const NAMES = ['main', 'a', 'b', 'c']
/** Commits of 3 pages are fragmented, and those of 13 are drafts. */
const LIMITS = {
  fragmentBytesMax: 9 << 10,
  transactionPagesMax: 12,
  checkpointLogBytes: 96 << 10,
  trailingEntries: 4,
  commitHistoryMs: 6_000,
  scrubBytesPerSecond: 0,
}
const TABLE = 'create table if not exists t (id integer primary key, v)'
const file = await buffer(
  (await scriptToFile(`${TABLE}; insert into t (v) values (randomblob(90000))`)).stream(),
)

function change(client: Client, random: SeededRandom, clock: Clock): Promise<unknown> {
  const [name, other] = [random.pick(NAMES), random.pick(NAMES)]
  const write = (sql: string) => () => client.database(name).batch([TABLE, sql])
  const insert = (bytes: number) => write(`insert into t (v) values (randomblob(${bytes}))`)
  const signal = (): AbortSignal => {
    const controller = new AbortController()
    clock.setTimer(random.next() * 10, () => controller.abort())
    return controller.signal
  }
  return random.pick([
    insert(20),
    insert(20),
    insert(20_000),
    insert(150_000),
    write('update t set v = randomblob(length(v)) where id % 3 = 0'),
    write('delete from t where id % 2 = 0 or length(v) > 100000'),
    () => client.database(name).execute('vacuum'),
    () => client.createDatabase(name),
    () => client.copyDatabase(name, other),
    () => client.dropDatabase(name),
    () => client.importDatabase(name, file, { replace: true }),
    () => client.importDatabase(name, file, { signal: signal(), replace: true }),
    () => client.setSizeLimit(random.pick([null, 1 << 30]), { database: name }),
  ])()
}

/** Follows the cluster. `next` is awaited after each event; with false, it reads the changed pages again. */
class Follower {
  readonly copy = new PageCopy()
  readonly events = new Map<number, string>()
  position: LogPosition | undefined
  gaps = 0
  #timeMs = 0

  async run(client: Client, signal: AbortSignal, next: () => Promise<boolean>): Promise<void> {
    for (;;) {
      try {
        const since = this.copy.since(this.position?.index ?? 0)
        const stream = client.pages({ since, unlisted: 'all', preferFollower: true, signal })
        const { position: after, timeMs } = await this.copy.load(stream)
        this.#advance(after, timeMs)
        for await (const event of client.commits({
          after,
          timeoutMs: Infinity,
          window: 1,
          signal,
        })) {
          this.#apply(event)
          if (!(await next())) break
        }
      } catch (error) {
        if (!(error instanceof QuorumliteError)) throw error
        if (signal.aborted) return
        if (error.code === 'POSITION_TOO_OLD') this.gaps++
        else if (error.name !== 'StreamError') throw error
      }
    }
  }

  #apply(event: CommitEvent): void {
    if (event.kind !== 'progress') {
      expect(event.position.index).toBeGreaterThan(this.position!.index)
      this.events.set(event.position.index, `${event.kind} at ${event.timeMs}`)
    }
    this.copy.apply(event)
    this.#advance(event.position, event.timeMs)
  }

  #advance(position: LogPosition, timeMs: number): void {
    expect(position.index).toBeGreaterThanOrEqual(this.position?.index ?? 0)
    expect(timeMs).toBeGreaterThanOrEqual(this.#timeMs)
    ;[this.position, this.#timeMs] = [position, timeMs]
  }
}

test.each(seeds(ROUNDS))('copies equal the replicas, with seed %i', async (seed) => {
  const cluster = await InlineCluster.start({ seed, fanOut: 4, node: { limits: LIMITS } })
  const random = new SeededRandom(seed)
  const sleep = (ms: number) => new Promise<void>((resolve) => cluster.clock.setTimer(ms, resolve))
  const [client, reader] = [await cluster.connect(), await cluster.connect()]
  const stop = new AbortController()
  let isCalm = false
  const [steady, reloading, slow] = [new Follower(), new Follower(), new Follower()] as const
  const notices = new Map<string, number>([['main', 0]])
  const followNotices = async (): Promise<void> => {
    const options = { pages: false, timeoutMs: Infinity, signal: stop.signal } as const
    for await (const notice of reader.commits(options)) {
      if (notice.kind === 'progress') continue
      expect(notices.has(notice.name)).toBe(notice.kind !== 'created')
      if (notice.kind === 'dropped') notices.delete(notice.name)
      else notices.set(notice.name, notice.sequence)
    }
  }
  const running = Promise.all([
    steady.run(reader, stop.signal, () => Promise.resolve(true)),
    reloading.run(reader, stop.signal, () => Promise.resolve(isCalm || random.chance(0.8))),
    slow.run(reader, stop.signal, () =>
      sleep(!isCalm && random.chance(0.02) ? 15_000 : 0).then(() => true),
    ),
    followNotices().catch((error: unknown) => expect(error).toMatchObject({ code: 'ABORTED' })),
  ])
  const until = (condition: () => boolean, what: string): Promise<unknown> =>
    Promise.race([running, cluster.until(condition, what)])
  await cluster.clock.advance(500)

  const writes: Promise<unknown>[] = []
  for (let step = 0; step < STEPS; step++) {
    writes.push(
      change(client, random, cluster.clock).catch((error: unknown) =>
        expect(error).toBeInstanceOf(QuorumliteError),
      ),
    )
    await cluster.clock.advance(random.next() * random.pick([3, 30, 300]))
    if (!random.chance(0.08)) continue
    const machine = random.chance(0.7) ? await cluster.awaitLeader() : random.pick([0, 1, 2])
    if (random.chance(0.3)) await cluster.stopNode(machine)
    else cluster.crash(machine, random.pick([undefined, 'suffix'] as const))
    // A consumer has to notice a silent node while the others still have its position.
    await cluster.run(client.createDatabase('main', { ifNotExists: true }))
    const { index } = client.position!
    await until(() => steady.position!.index >= index, 'progress of the stream')
    await cluster.startNode(machine)
  }
  await cluster.run(Promise.all(writes))
  isCalm = true
  await cluster.run(client.createDatabase('last'))
  const last = client.position!.index
  const followers = [steady, reloading, slow]
  await until(
    () => notices.has('last') && followers.every((it) => it.position!.index >= last),
    'end',
  )

  const catalog = await cluster.run(client.pages({ since: new Map() }).catalog())
  for (const { copy } of followers) expect(copy.states()).toEqual(catalog.databases)
  const listed = await cluster.run(client.databases())
  expect(notices).toEqual(new Map(listed.map(({ name, sequence }) => [name, sequence])))
  for (const { id, name } of listed) {
    const exported = await cluster.run(buffer(client.database(name).export()))
    for (const { copy } of followers) expect(scrubbed(copy.file(id)).equals(exported)).toBe(true)
  }
  for (const [index, event] of [...reloading.events, ...slow.events])
    expect(steady.events.get(index)).toBe(event)
  expect(steady.gaps).toBe(0)
  stop.abort()
  await cluster.run(running)
  expect(cluster.failures).toEqual([])
  await cluster.close()
})
