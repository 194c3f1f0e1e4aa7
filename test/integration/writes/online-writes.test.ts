// Long writes beside random small ones. The result must be that of plain SQLite in commit order.

import { DatabaseSync } from 'node:sqlite'
import type { Client } from '@quorumlite/client'
import { QuorumliteDialect } from '@quorumlite/orms/kysely'
import { splitStatements } from '@quorumlite/wire'
import { Kysely, sql as raw } from 'kysely'
import { Migrator } from 'kysely/migration'
import { migrate } from 'quorumlite'
import {
  applyChangeset,
  type ChangeBatch,
  changes,
  enableChanges,
  toChangeset,
} from 'quorumlite/changes'
import { expect, test } from 'vitest'
import { SeededRandom } from '../../sim/random.ts'
import {
  HELP_DESK,
  helpDeskContents,
  LONG_WRITES,
  type LongWrite,
  Reference,
  runLongWrite,
  SLOW,
  smallWrite,
} from '../../support/help-desk.ts'
import { scaled } from '../../support/scale.mjs'
import { seeds } from '../../support/seed.ts'
import { sqliteContents } from '../../support/sink-contents.ts'
import { ArchivedCluster, sample, type Sample } from '../archive/archived-cluster.ts'

interface Commit {
  readonly index: number
  readonly table?: string
  readonly write: Pick<LongWrite, 'statements' | 'isMigration'>
  readonly changes: number[] | undefined
}

const PATIENT = { timeoutMs: 600_000 }

type Way = 'batch' | 'transaction' | 'migrate' | 'Kysely'

async function migrateWithKysely(database: Client, statements: readonly string[]): Promise<void> {
  const db = new Kysely({ dialect: new QuorumliteDialect({ database }) })
  async function up(target: Kysely<unknown>): Promise<void> {
    for (const { text } of splitStatements(statements.join(';')))
      await raw.raw(text).execute(target)
  }
  const provider = { getMigrations: async () => ({ step: { up } }) }
  const { error } = await new Migrator({ db, provider }).migrateToLatest()
  if (error) throw error
}

async function runLong(client: Client, write: LongWrite, way: Way): Promise<Commit> {
  const { statements } = write
  if (statements[0] === 'vacuum' || (way !== 'migrate' && way !== 'Kysely'))
    return { write, ...(await runLongWrite(client, write, { inTransaction: way !== 'batch' })) }
  const migration = { name: '1', sql: [...statements, SLOW].join(';') }
  if (way === 'migrate') await migrate(client, [migration], { baseline: 'none' })
  else await migrateWithKysely(client, statements)
  return { index: client.position!.index, write, changes: undefined }
}

const CASES = seeds(scaled(1, { nightly: 20 })).flatMap((seed) =>
  LONG_WRITES.map((write, i) => [write.name, seed, write, i] as const),
)

test.each(CASES)('%s, seed %i', async (_name, seed, write, number) => {
  const random = new SeededRandom(seed * 100 + number)
  const isSchemaChange = /^(create|alter) /.test(write.statements[0]!)
  const way = random.pick<Way>([
    'batch',
    'transaction',
    ...(isSchemaChange ? (['migrate', 'Kysely'] as const) : []),
  ])
  const hasTransactions = random.chance(0.4)
  const [hasFeed, hasArchive] = [random.chance(0.6), random.chance(0.2)]
  // VACUUM cannot be part of a slow batch, so it has to be too large instead.
  const size = write.name === 'vacuum' ? { transactionPagesMax: 32 } : {}
  const limits = {
    shortWriteSteps: 20_000,
    fragmentBytesMax: 9 << 10,
    scrubBytesPerSecond: 0,
    ...size,
  }
  const nodes = random.pick([1, 1, 3])
  const world = await ArchivedCluster.start({ seed, nodes, threadDelayMs: 4, node: { limits } })
  const { cluster, client } = world
  await cluster.run(client.execute(HELP_DESK, [], PATIENT))
  const copy = new DatabaseSync(':memory:', { enableForeignKeyConstraints: false })
  let cursor = 'snapshot'
  const follow = async (): Promise<void> => {
    const batches: ChangeBatch[] = await Array.fromAsync(
      changes(client, { after: cursor, follow: false, lossless: true }),
    )
    cursor = batches.at(-1)?.cursor ?? cursor
    for (const batch of batches) applyChangeset(copy, toChangeset(batch))
  }
  if (hasFeed) await cluster.run(enableChanges(client).then(follow))
  const archiver = hasArchive ? await world.follow({ everyMs: 50, ltxEveryMs: 200 }) : undefined

  const { replica } = cluster.node(cluster.leader()!).server
  let attempts = 0
  let draftIndex = Infinity
  replica.sql.on('writeMoved', () => attempts++)
  replica.sql.on(
    'draftWanted',
    () => (draftIndex = Math.min(draftIndex, replica.state.appliedIndex)),
  )
  const commits: Commit[] = []
  const samples: Sample[] = []
  let isRunning = true
  const pause = (ms: number): Promise<void> =>
    new Promise((resolve) => cluster.clock.setTimer(ms, resolve))
  const ignore = (error: Error & { code?: string }): void =>
    expect(error.code, error.message).toMatch(/^(CONSTRAINT|SQL_ERROR)/)
  // Writes that share a log entry come from one client, in the order of their calls.
  const writeAlone = async (writer: Client): Promise<void> => {
    let order = 0
    const send = async (): Promise<void> => {
      const { table, sql } = smallWrite(random)
      const fraction = order++ / 1e6
      const { position, changes: count } = await writer.execute(sql, [], PATIENT)
      commits.push({
        index: position.index + fraction,
        table,
        write: { statements: [sql] },
        changes: [count],
      })
    }
    const sent: Promise<void>[] = []
    for (; isRunning && order < 1_000; await pause(random.next() * 6))
      for (let i = random.below(3); i >= 0; i--) sent.push(send().catch(ignore))
    await Promise.all(sent)
  }
  const writeInTransactions = async (writer: Client): Promise<void> => {
    for (; isRunning; await pause(random.next() * 20)) {
      const statements = [smallWrite(random).sql, smallWrite(random).sql]
      let runs = 0
      const work = writer.transaction(async (tx) => {
        runs++
        for (const sql of statements) await tx.execute(sql)
      }, PATIENT)
      await work.then(
        () =>
          commits.push({
            index: writer.position!.index,
            write: { statements },
            changes: undefined,
          }),
        ignore,
      )
      expect(runs).toBe(1)
    }
  }
  const takeSamples = async (reader: Client): Promise<void> => {
    for (; isRunning; await pause(random.next() * 60)) samples.push(await sample(reader, 'main'))
  }
  const [first, second, third] = [
    await cluster.connect(),
    await cluster.connect(),
    await cluster.connect(),
  ]
  const others = Promise.all([
    writeAlone(first),
    hasTransactions && writeInTransactions(second),
    archiver && takeSamples(third),
  ])
  await world.wait(20)
  const startIndex = replica.state.appliedIndex
  let long: Commit | undefined
  let failure: (Error & { code?: string }) | undefined
  // A migration that runs statement by statement cannot be repeated by the node.
  for (let tries = 0; tries < 5 && (tries === 0 || failure?.code === 'TRANSACTION_LOST'); tries++) {
    failure = undefined
    long = await cluster.run(
      runLong(client, write, way).catch((error: Error) => void (failure = error)),
      600_000,
    )
  }
  await world.wait(20)
  isRunning = false
  await cluster.run(others)

  const reference = new Reference()
  let couldFail = false
  for (const commit of [...commits, ...(long ? [long] : [])].sort((a, b) => a.index - b.index)) {
    if (failure && commit.index > startIndex) couldFail ||= reference.refuses(write)
    const counts = reference.write(commit.write)
    if (commit.changes) expect(commit.changes, commit.write.statements.join()).toEqual(counts)
  }
  if (failure)
    expect([write.mayFail, couldFail || reference.refuses(write)], failure.message).toEqual([
      true,
      true,
    ])
  const expected = await reference.contents()
  for (const i of cluster.running()) {
    const { nodeId: readFrom } = cluster.node(i).server.replica
    const query = (sql: string) => client.query(sql, [], { values: true, readFrom })
    expect(await cluster.run(helpDeskContents(query))).toEqual(expected)
    expect([...(await cluster.run(query('pragma integrity_check')))]).toEqual([['ok']])
  }
  await cluster.run(
    client.execute(`insert into search (search, rank) values ('integrity-check', 1)`),
  )

  const isDisturbed =
    write.mayFail ||
    (write.locks && hasTransactions) ||
    (hasTransactions &&
      attempts > 1 &&
      commits.some((it) => it.write.statements.join().includes('notes')))
  if (!isDisturbed) expect(attempts, 'attempts').toBe(1)
  if (long && write.locks !== 'all' && attempts === 1) {
    const beside = commits.filter(({ index }) => index > draftIndex && index < long.index)
    const free = beside.filter(({ table }) => table && !write.locks?.includes(table))
    expect(free.length, 'writes beside the long one').toBeGreaterThan(0)
  }
  if (hasFeed) {
    await cluster.run(follow())
    const isCopied = ([name]: [string, unknown]): boolean =>
      !/^(sqlite_schema|search|words|notes)/.test(name)
    const tablesOf = async (source: Parameters<typeof sqliteContents>[0]) =>
      Object.entries(await sqliteContents(source)).filter(isCopied)
    expect(await tablesOf(copy)).toEqual(await cluster.run(tablesOf(client)))
  }
  await cluster.until(() => replica.state.databases.stored().length === 1, 'the end of all drafts')
  await world.wait(300)
  await archiver?.stop()
  expect(cluster.failures).toEqual([])
  await cluster.close()
  const archive = archiver && (await world.open())
  for (const { position: at, sha256 } of samples.filter(() => random.chance(0.5)))
    expect(await world.restore(archive!, 'main', { at }), `at ${at.index}`).toMatchObject({
      sha256,
      damaged: [],
    })
})
