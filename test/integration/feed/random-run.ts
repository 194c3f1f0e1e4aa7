// Random SQL and lost leaders, beside consumers of the change feed that are killed at random. After
// each round, every consumer catches up and has to equal the database.

import type { Client, Database } from '@quorumlite/client'
import { enableChanges } from '@quorumlite/feed'
import { AbortScope, type Clock, randomBetween, type SeededRandom } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { RandomSql, type RandomSqlOptions } from '../../support/random-sql.ts'

/** A cluster with real or with virtual time. */
export interface Stage {
  readonly clock: Clock
  /** Of consumers and writers. */
  connect(): Promise<Client>
  /** Resolves when there is a new leader, and the old one runs again. */
  loseLeader(): Promise<void>
  /** Lets time pass until the promise is settled. */
  run<T>(promise: Promise<T>): Promise<T>
}

export interface Consumer {
  /**
   * One life of its process: continues from what it has stored, until `signal` kills it. It may
   * reject with ABORTED.
   */
  follow(db: Database, signal: AbortSignal): Promise<void>
  /** While nothing writes or follows: catches up, and throws unless it equals the database. */
  verify(db: Database): Promise<void>
}

export interface RunOptions {
  readonly rounds: number
  /** Of each of the three writers, in a round. */
  readonly requests: number
  /** A consumer is killed after up to this time. */
  readonly lifeMsMax: number
  readonly sql?: RandomSqlOptions
}

/** Less than a bulk insert of the generator has, so that some commits give a `reload`. */
const COMMIT_BYTES_MAX = 32 << 10

export async function runRandomChanges(
  stage: Stage,
  random: SeededRandom,
  consumers: Readonly<Record<string, Consumer>>,
  { rounds, requests, lifeMsMax, sql }: RunOptions,
): Promise<void> {
  await using stack = new Clients(stage)
  const [writer, reader] = [await stack.connect(), await stack.connect()]
  const generator = new RandomSql(random.fork('sql'), sql)
  const write = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) await generator.run(writer)
  }
  // The first snapshots have rows from before the feed.
  await stage.run(write(requests))
  await stage.run(enableChanges(writer, { bytesMax: COMMIT_BYTES_MAX }))
  for (let round = 0; round < rounds; round++) {
    const over = new AbortController()
    const following = Object.entries(consumers).map(([name, consumer]) =>
      named(
        name,
        killAgain(consumer, reader, over.signal, (end) =>
          stage.clock.setTimer(randomBetween(random, 0, lifeMsMax), end),
        ),
      ),
    )
    const followed = Promise.all(following)
    followed.catch(() => undefined)
    try {
      // The fault begins when one writer is at its half.
      const half = write(requests / 2)
      const writing = Promise.all([
        half.then(() => write(requests / 2)),
        write(requests),
        write(requests),
      ])
      await stage.run(Promise.race([half, writing]))
      await stage.loseLeader()
      await stage.run(writing)
    } finally {
      over.abort()
    }
    await stage.run(followed)
    for (const [name, consumer] of Object.entries(consumers))
      await stage.run(named(name, consumer.verify(reader)))
  }
}

async function killAgain(
  consumer: Consumer,
  db: Database,
  over: AbortSignal,
  scheduleKill: (kill: () => void) => { cancel(): void },
): Promise<void> {
  while (!over.aborted) {
    const life = new AbortScope(over)
    const timer = scheduleKill(life.abort)
    try {
      await consumer.follow(db, life.signal)
    } catch (error) {
      const isKilled =
        life.signal.aborted && error instanceof QuorumliteError && error.code === 'ABORTED'
      if (!isKilled) throw error
    } finally {
      timer.cancel()
      life.abort()
    }
  }
}

function named(name: string, work: Promise<void>): Promise<void> {
  return work.catch((error: Error) => {
    error.message = `${name}: ${error.message}`
    throw error
  })
}

class Clients implements AsyncDisposable {
  readonly #stage: Stage
  readonly #clients: Client[] = []

  constructor(stage: Stage) {
    this.#stage = stage
  }

  async connect(): Promise<Client> {
    this.#clients.push(await this.#stage.connect())
    return this.#clients.at(-1)!
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stage.run(Promise.all(this.#clients.map((client) => client.close())))
  }
}
