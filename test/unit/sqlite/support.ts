// Helpers for the tests of this directory: an engine with a database, a replica, a seeded random
// source.
import {
  type Connection,
  type Engine,
  type EngineOptions,
  type PageStore,
  type SqlValue,
  createEngine,
} from '@quorumlite/sqlite'

/** A database with only page 1, as in a new cluster. */
export function createDatabase(engine: Engine, name: string = 'main'): PageStore {
  const store = engine.createStore(name)
  const restore = store.restore()
  restore.put(1, engine.blankPage1())
  restore.finish(1)
  return store
}

export interface Database extends Disposable {
  readonly engine: Engine
  readonly store: PageStore
  readonly writer: Connection
}

/** An engine with one database and an unrestricted writer. */
export async function openDatabase(options: EngineOptions = {}): Promise<Database> {
  const engine = await createEngine(options)
  const store = createDatabase(engine)
  const writer = openWriter(store)
  return { engine, store, writer, [Symbol.dispose]: () => engine[Symbol.dispose]() }
}

export function openWriter(store: PageStore): Connection {
  return store.connect({ view: 'speculative', writable: true, profile: 'unrestricted' })
}

export function openReader(store: PageStore): Connection {
  return store.connect({ view: 'committed', profile: 'reader' })
}

/** All rows of one statement. */
export function rows(connection: Connection, sql: string): SqlValue[][] {
  return connection.cached(sql).all()
}

/** The one value of a one-row, one-column statement. */
export function value(connection: Connection, sql: string): SqlValue | undefined {
  return connection.cached(sql).get()?.[0]
}

/** Applies all speculative commits to the replica, and publishes them on both. */
export function replicate(leader: PageStore, replica: PageStore): Uint8Array[] {
  const shipped: Uint8Array[] = []
  for (let commit = leader.takeCommit(); commit !== undefined; commit = leader.takeCommit()) {
    replica.apply(commit.bytes)
    shipped.push(commit.bytes)
  }
  leader.publish(leader.speculativeCount)
  return shipped
}

export interface Random {
  /** An integer in [0, below). */
  below(below: number): number
  bytes(length: number): Uint8Array
}

/** mulberry32. */
export function createRandom(seed: number): Random {
  let state = seed >>> 0
  const next = (): number => {
    state = (state + 0x6d2b79f5) >>> 0
    let mixed = Math.imul(state ^ (state >>> 15), state | 1)
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61)
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32
  }
  return {
    below: (below) => Math.floor(next() * below),
    bytes: (length) => Uint8Array.from({ length }, () => Math.floor(next() * 256)),
  }
}
