// Processes of this build and of the previous release in one cluster.
//
// @module-tag posix

import { execFile } from 'node:child_process'
import { copyFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { type Client, connect } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { until } from '@quorumlite/harness/wait'
import { createSeededRandom } from '@quorumlite/runtime'
import { addSecret } from '@quorumlite/transport'
import { CLUSTER_VERSION, formatsOf, type NodeStatus } from '@quorumlite/wire'
import { recover } from 'quorumlite/admin'
import { afterEach, expect, test } from 'vitest'
import { describeStatus } from '../../packages/cli/src/reports/status-details.ts'
import { acknowledgeMore, crashSome, expectExactlyOnce } from '../support/crash-workload.ts'
import { InsertLoad } from '../support/insert-load.ts'
import { scaled } from '../support/scale.mjs'
import { SEED } from '../support/seed.ts'
import { ROOT } from '../architecture/sources.ts'
import { buildPreviousRelease, commandLineOf, fileOf } from './previous-release.ts'

const ROUNDS = scaled(4, { nightly: 100 })
const ROUND_TIMEOUT_MS = 60_000

/** Without it, no test runs. */
const release = buildPreviousRelease()
const PREVIOUS = release ?? ROOT
const previous = (await import(fileOf(PREVIOUS, '@quorumlite/client', 'src/index.ts'))) as {
  connect: typeof connect
}

const ARGS = ['--checkpoint-mib', '1']
const NEW = { args: ARGS }
const OLD = { args: ARGS, main: commandLineOf(PREVIOUS) }
type Build = typeof NEW

const { CLUSTER_VERSION: PREVIOUS_VERSION } = (await import(
  fileOf(PREVIOUS, '@quorumlite/wire', 'src/version.ts')
)) as {
  CLUSTER_VERSION: number
}
const HAS_NEW_VERSION = CLUSTER_VERSION > PREVIOUS_VERSION
/** This build, held at the cluster version of the previous release. */
const HELD = { args: [...ARGS, '--limit', `clusterVersionMax=${PREVIOUS_VERSION}`] }

/**
 * For each cluster version that the previous release lacks, a call that needs it, or null if the
 * version adds no such call.
 */
const FEATURES: Record<number, (() => Promise<unknown>) | null> = {
  7: () => clusterOf(client).access.grant('bi', 'read', 'main', { table: 'probe' }),
  8: () => clusterOf(client).access.grant('worker', 'write-data', 'main'),
}

let cluster: ProcessCluster
let client: Client

afterEach(() => cluster[Symbol.asyncDispose]())

test.runIf(release)(
  `snapshots in both directions, and ${ROUNDS} rounds of SIGKILL under leaders of both releases, lose and duplicate nothing`,
  { tags: ['nightly'], timeout: (ROUNDS + 5) * ROUND_TIMEOUT_MS },
  async () => {
    const random = createSeededRandom(SEED)
    cluster = await ProcessCluster.prepare(3)
    // The previous release also has to accept a node and a driver that have a second secret.
    const file = join(cluster.directory, 'two.secret')
    copyFileSync(cluster.secretFile, file)
    await addSecret(file)
    await Promise.all(
      [OLD, { args: [...NEW.args, '--secret', file] }, OLD].map((build, i) => start(i, build)),
    )
    client = await cluster.connect({ secret: { file } })
    await using oldClient = await connectOldDriver()
    const load = await InsertLoad.start(client, 8)
    for (const [sender, receiver] of [NEW, OLD].entries()) {
      await lead(sender)
      await oldClient.execute(`create table led_by_${sender} (a)`)
      const index = await writeCheckpoint(sender)
      await cluster.wipe(2)
      await start(2, receiver)
      await untilAll(
        ({ confState, members }) => members.length === 3 && confState.voters.includes(idOf(2)),
      )
      expect((await client.status(idOf(2))).firstIndex).toBeGreaterThan(index)
      await lead(2)
      await acknowledgeMore(load, 50)
    }
    for (let round = 0; round < ROUNDS; round++) {
      await lead(round % 2)
      await acknowledgeMore(load, 50)
      cluster.startOptions[2] = random.next() < 0.5 ? OLD : NEW
      await crashSome(cluster, random)
    }
    await acknowledgeMore(load, 20)
    await expectExactlyOnce(cluster, load, client)
  },
)

test.runIf(release)(
  'drivers of both releases run transactions with generated keys under leaders of both',
  { timeout: 2 * ROUND_TIMEOUT_MS },
  async () => {
    await bootstrapCluster(NEW, OLD, NEW)
    await using oldClient = await connectOldDriver()
    await client.execute(
      'create table item (id integer primary key, name); create table note (name)',
    )
    const keys = new Map<string, unknown>()
    let count = 0
    const insert = async (db: Client, concurrent: boolean): Promise<void> => {
      const name = `item ${count++}`
      const key = await db.transaction(
        async (tx) => {
          await tx.execute('insert into note values (?)', [name])
          return (await tx.execute('insert into item (name) values (?)', [name])).lastInsertRowid
        },
        { concurrent, retries: 10 },
      )
      keys.set(name, key)
    }
    for (const leader of [0, 1, 2, 1, 0]) {
      const callers = [client, oldClient].flatMap((db) =>
        [true, true, false].map(async (concurrent) => {
          for (let i = 0; i < 10; i++) await insert(db, concurrent)
        }),
      )
      await Promise.all([lead(leader), ...callers])
    }
    const rows = await client.query('select name, id from item join note using (name)')
    expect(rows).toHaveLength(count)
    expect(new Map(rows.map(({ name, id }) => [name, id]))).toEqual(keys)
  },
)

test.runIf(release)(
  'leaders of both releases maintain the same expression index',
  { tags: ['nightly'] },
  async () => {
    await bootstrapCluster(NEW, OLD, NEW)
    await client.execute(`create table event (leader, day, body);
      create index days on event (date(day, 'start of day'), substr(body, 1, 1))`)
    for (const leader of [0, 1, 2, 1]) {
      await lead(leader)
      await client.execute("insert into event values (?, '2025-06-31', x'')", [leader])
      await client.execute('delete from event where leader <> ?', [leader])
      for (const readFrom of [idOf(0), idOf(1)]) {
        const findings = await client.query('pragma integrity_check', [], { readFrom })
        expect([...findings]).toEqual([{ integrity_check: 'ok' }])
      }
    }
  },
)

test.runIf(release)(
  'a rolling upgrade with a rollback fails no call of an old driver, and raises the cluster version',
  async () => {
    const useFeature = FEATURES[CLUSTER_VERSION]
    if (HAS_NEW_VERSION && useFeature === undefined)
      throw new Error(`FEATURES lacks cluster version ${CLUSTER_VERSION}`)
    await bootstrapCluster(OLD, OLD, OLD)
    await using oldClient = await connectOldDriver()
    expect(previous.connect).not.toBe(connect)
    const load = await InsertLoad.start(oldClient, 2)
    const replace = async (i: number, build: Build): Promise<void> => {
      await cluster.nodes[i]!.stop()
      await start(i, build)
      await lead(i)
      await acknowledgeMore(load, 50)
      // Both drivers read a new write from the leader, and from followers of both releases.
      for (const reader of [client, oldClient]) {
        for (const readFrom of [
          undefined,
          undefined,
          undefined,
          undefined,
          idOf(0),
          idOf(1),
          idOf(2),
        ]) {
          const { position } = await oldClient.execute('create table if not exists probe (v)')
          const rows = await reader.query('select 1', [], { readFrom })
          expect(rows.position.index).toBeGreaterThanOrEqual(position.index)
        }
      }
    }
    await replace(0, NEW)
    await replace(0, OLD)
    await replace(0, NEW)
    await replace(1, NEW)
    for (const leader of [2, 1]) {
      await lead(leader)
      if (HAS_NEW_VERSION && useFeature)
        await expect(useFeature()).rejects.toMatchObject({ code: 'UPGRADE_REQUIRED' })
    }
    const status = await clusterOf(client).status({ timeoutMs: 60_000 })
    expect(status.nodes[1]!.status!.members).toEqual(status.nodes[2]!.status!.members)
    const { statements, unanswered } = await clusterOf(client).statements({ timeoutMs: 60_000 })
    expect(statements).not.toEqual([])
    // Statement statistics came with cluster version 7.
    expect(unanswered).toMatchObject(
      PREVIOUS_VERSION < 7 ? [{ nodeId: idOf(2), error: { code: 'UPGRADE_REQUIRED' } }] : [],
    )
    if (HAS_NEW_VERSION)
      expect(describeStatus(status)).toContain(
        `node ${idOf(2)} is keeping the cluster version at ${CLUSTER_VERSION - 1}: it is running an older release`,
      )
    await replace(2, NEW)
    await untilAll(({ clusterVersion }) => clusterVersion.current === CLUSTER_VERSION)
    await useFeature?.()
    await expectExactlyOnce(cluster, load, client)
    await oldClient.transaction((tx) => tx.execute('delete from inserted'))
    expect(await oldClient.query('select * from inserted')).toEqual([])

    await writeCheckpoint(0)
    await cluster.nodes[0]!.stop()
    const { stateFormat } = formatsOf(CLUSTER_VERSION)
    await expectOldNodeRefusedIfOutdated(`has format ${stateFormat}`)
    await start(0, NEW)
    await cluster.wipe(0)
    await expectOldNodeRefusedIfOutdated('too old for cluster version')
  },
)

test.runIf(release)(
  'a cluster that new nodes have bootstrapped accepts an old one only if it knows the cluster version',
  { tags: ['nightly'] },
  async () => {
    // An old node that knows the version has to join, which needs a majority without it.
    await bootstrapCluster(NEW, NEW, NEW)
    await cluster.wipe(0)
    await expectOldNodeRefusedIfOutdated('too old for cluster version')
  },
)

test.runIf(release)(
  'a recovered directory of the previous release yields to old members with a leader, and otherwise stops them',
  { tags: ['nightly'] },
  async () => {
    await bootstrapCluster(OLD, OLD, OLD)
    await using oldClient = await connectOldDriver()
    await oldClient.execute('create table t as select 1 as a')
    await oldClient.query('select a from t', [], { readFrom: idOf(0) })
    await lead(1)
    await cluster.nodes[0]!.kill()
    await oldClient.execute('insert into t values (2)')
    await recover([cluster.directoryOf(0)], { confirm: () => true })
    await expect(start(0, NEW)).rejects.toThrow('the original cluster is still running')

    await oldClient.query('select a from t', [], { readFrom: idOf(1) })
    await Promise.all([1, 2].map((i) => cluster.nodes[i]!.kill()))
    await recover([cluster.directoryOf(1)], { confirm: () => true })
    await start(1, NEW)
    await oldClient.execute('insert into t values (3)')
    const returning = [OLD.main, 'start', ...cluster.argumentsOf(2)]
    await expect(
      promisify(execFile)(process.execPath, returning, { timeout: ROUND_TIMEOUT_MS }),
    ).rejects.toThrow(`node ${idOf(2)} is on timeline 1, but the cluster was recovered without it`)
    expect([...(await client.query('select a from t'))]).toEqual([{ a: 1 }, { a: 2 }, { a: 3 }])
  },
)

test.runIf(release)(
  'a held cluster version allows a rollback after the last node',
  { tags: ['nightly'] },
  async () => {
    await bootstrapCluster(HELD)
    await client.execute('create table t as select 1 as a')
    await writeCheckpoint(0)
    await client.execute('insert into t values (2)')
    await cluster.nodes[0]!.kill()
    await start(0, OLD)
    await client.execute('insert into t values (3)')
    expect(await client.query('select a from t')).toEqual([{ a: 1 }, { a: 2 }, { a: 3 }])
  },
)

test.runIf(release)(
  'each release backs up a node of the other',
  { tags: ['nightly'] },
  async () => {
    await bootstrapCluster(OLD)
    const backUp = (main: string, name: string): Promise<unknown> => {
      const from = ['--connect', cluster.addresses.join(), '--secret', cluster.secretFile]
      return promisify(execFile)(process.execPath, [
        main,
        'backup',
        ...from,
        join(cluster.directory, name),
      ])
    }
    await client.execute('create table t (a)')
    await expect(backUp(commandLineOf(ROOT), 'of-old')).resolves.toBeDefined()
    await cluster.nodes[0]!.stop()
    await start(0, NEW)
    await expect(backUp(OLD.main, 'of-new')).resolves.toBeDefined()
  },
)

function connectOldDriver(): Promise<Client> {
  return previous.connect({
    addresses: cluster.addresses,
    secret: { file: cluster.secretFile },
    timeoutMs: ROUND_TIMEOUT_MS,
    waitForMajority: true,
  })
}

async function bootstrapCluster(...builds: Build[]): Promise<void> {
  cluster = await ProcessCluster.prepare(builds.length)
  await Promise.all(builds.map((build, i) => start(i, build)))
  client = await cluster.connect()
}

async function start(i: number, build: Build): Promise<void> {
  cluster.startOptions[i] = build
  await cluster.startNode(i)
}

/** Starts node 0 with the previous release. If that knows the cluster version, it has to work. */
async function expectOldNodeRefusedIfOutdated(message: string): Promise<void> {
  if (HAS_NEW_VERSION) return expect(start(0, OLD)).rejects.toThrow(message)
  await start(0, OLD)
  await lead(0)
  await client.execute('create table if not exists downgraded (a)')
  await cluster.nodes[0]!.stop()
}

function idOf(i: number): number {
  return cluster.nodes[i]!.ready.nodeId
}

/** A transfer fails while the node has not caught up. */
async function lead(i: number): Promise<void> {
  const transfer = (): Promise<boolean> =>
    clusterOf(client)
      .transferLeadership(idOf(i))
      .then(
        () => true,
        () => false,
      )
  await until(transfer, `leadership of node ${idOf(i)}`)
}

function untilAll(condition: (status: NodeStatus) => boolean): Promise<unknown> {
  return until(async () => {
    const { nodes } = await clusterOf(client).status()
    return nodes.every(({ status }) => status && condition(status))
  }, String(condition))
}

/** Writes until node `i` has a new checkpoint. Returns an index that it contains. */
async function writeCheckpoint(i: number): Promise<number> {
  const { position } = await client.execute(
    'create table if not exists filler (id integer primary key, v)',
  )
  await until(async () => {
    await client.execute('replace into filler values (1, randomblob(300000))')
    return (await client.status(idOf(i))).checkpointIndex >= position.index
  }, 'checkpoint')
  return position.index
}
