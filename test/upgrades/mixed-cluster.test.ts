// Processes of this build and of the previous release in one cluster.

import { execFile } from 'node:child_process'
import { copyFileSync, existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { type Client, connect, real } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { createSeededRandom } from '@quorumlite/runtime'
import { addSecret } from '@quorumlite/transport'
import { CLUSTER_VERSION, formatsOf, type NodeStatus } from '@quorumlite/wire'
import { recover } from 'quorumlite'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { describeStatus } from '../../packages/quorumlite/src/cli/commands/cluster/status.ts'
import { acknowledgeMore, crashSome, expectExactlyOnce } from '../support/crash-workload.ts'
import { InsertLoad } from '../support/insert-load.ts'
import { ProcessCluster } from '../../bench/src/cluster/process-cluster.ts'
import { SEED } from '../support/seed.ts'
import { ROOT } from '../architecture/sources.ts'
import { testConversion } from './conversion.ts'
import { buildPreviousRelease } from './previous-release.ts'

const ROUNDS = Number(process.env['QUORUMLITE_CRASH_ROUNDS'] ?? 12)
const ROUND_TIMEOUT_MS = 60_000

/** Without it, no test runs. */
const release = buildPreviousRelease()
const PREVIOUS = join(release ?? ROOT, 'packages')
const previous = (await import(join(PREVIOUS, 'client/src/index.ts'))) as {
  connect: typeof connect
}

const ARGS = ['--checkpoint-mib', '1']
const NEW = { args: [...ARGS, '--failure-domain', 'zone'] }
const OLD = { args: ARGS, main: join(PREVIOUS, 'quorumlite/dist/cli/main.js') }
type Build = typeof NEW

const { CLUSTER_VERSION: PREVIOUS_VERSION } = (await import(
  join(PREVIOUS, 'wire/src/version.ts')
)) as { CLUSTER_VERSION: number }
const HAS_NEW_VERSION = CLUSTER_VERSION > PREVIOUS_VERSION
/** The previous release, one cluster version behind: held there if both have the same. */
const BEHIND = HAS_NEW_VERSION
  ? OLD
  : { ...OLD, args: [...ARGS, '--limit', `clusterVersionMax=${CLUSTER_VERSION - 1}`] }

/** The previous release keeps pages in rows, and cannot open a directory that this one has started. */
const CONVERTS = !existsSync(join(PREVIOUS, 'pages'))

/** For the tests of what that release lacks. */
const IS_RELEASE_0_2 = release !== undefined && PREVIOUS_VERSION === 2

/** For each cluster version, a call that needs it. */
const FEATURES: Record<number, () => Promise<unknown>> = {
  2: () => clusterOf(client).access.grant('shop', 'read', 'main'),
  3: () => client.setSizeLimit(20 * 2 ** 30),
  4: () => clusterOf(client).purge(),
}

let cluster: ProcessCluster
let client: Client

beforeEach(async () => {
  cluster = await ProcessCluster.prepare(3)
})

afterEach(() => cluster[Symbol.asyncDispose]())

describe.runIf(CONVERTS)('conversion', () => {
  testConversion(release ?? ROOT)
})

test.runIf(release)(
  `${ROUNDS} rounds of SIGKILL under leaders of both releases lose and duplicate nothing`,
  async () => {
    const random = createSeededRandom(SEED)
    await found(OLD, NEW, OLD)
    const load = await InsertLoad.start(client, 8)
    for (let round = 0; round < ROUNDS; round++) {
      await lead(round % 2)
      await acknowledgeMore(cluster, load, 50)
      const isOld = CONVERTS ? round < ROUNDS / 2 : random.next() < 0.5
      cluster.startOptions[2] = isOld ? OLD : NEW
      await crashSome(cluster, random)
    }
    await acknowledgeMore(cluster, load, 20)
    await expectExactlyOnce(cluster, load, client)
  },
  (ROUNDS + 5) * ROUND_TIMEOUT_MS,
)

test.runIf(release)(
  'nodes and drivers of the previous release accept a side that has a second secret',
  async () => {
    const file = join(cluster.directory, 'two.secret')
    copyFileSync(cluster.secretFile, file)
    await addSecret(file)
    const rotating = { args: ['--secret', file] }
    await found(OLD, rotating, rotating)
    await lead(0)
    await (await cluster.connect({ secret: { file } })).execute('create table t (a)')
    await lead(1)
    await using old = await previous.connect({
      addresses: cluster.addresses,
      secret: { file: cluster.secretFile },
      timeoutMs: ROUND_TIMEOUT_MS,
    })
    expect(await old.execute('insert into t values (1)')).toMatchObject({ changes: 1 })
  },
)

test.runIf(IS_RELEASE_0_2)(
  'activity names a node of the previous release, and cancels for its driver',
  async () => {
    await found(OLD, NEW, NEW)
    await lead(1)
    await using old = await previous.connect({
      addresses: cluster.addresses,
      secret: { file: cluster.secretFile },
      timeoutMs: ROUND_TIMEOUT_MS,
    })
    const tx = await old.begin({ readOnly: true, readFrom: idOf(1) })
    const { activities, unanswered } = await clusterOf(client).activity({
      timeoutMs: ROUND_TIMEOUT_MS,
    })
    expect(unanswered).toMatchObject([{ nodeId: idOf(0), error: { code: 'UPGRADE_REQUIRED' } }])
    expect(await clusterOf(client).cancel(activities[0]!.id)).toBe('cancelled')
    await expect(tx.query('select 1')).rejects.toThrow('CANCELLED')
  },
)

test.runIf(release)('each release joins by a snapshot of the other', async () => {
  await found(OLD, NEW, OLD)
  const load = await InsertLoad.start(client, 2)
  for (const [sender, receiver] of [NEW, OLD].entries()) {
    await lead(sender)
    const index = await writeCheckpoint(sender)
    await wipe(2)
    await start(2, receiver)
    await untilAll(
      ({ confState, members }) => members.length === 3 && confState.voters.includes(idOf(2)),
    )
    expect((await client.status(idOf(2))).firstIndex).toBeGreaterThan(index)
    await lead(2)
    await acknowledgeMore(cluster, load, 50)
  }
  await expectExactlyOnce(cluster, load, client)
})

test.runIf(release)(
  'a rolling upgrade with a rollback fails no call of an old driver, and raises the cluster version',
  async () => {
    const useFeature = FEATURES[CLUSTER_VERSION]
    if (!useFeature) throw new Error(`FEATURES lacks cluster version ${CLUSTER_VERSION}`)
    await found(BEHIND, BEHIND, BEHIND)
    await using oldClient = await previous.connect({
      addresses: cluster.addresses,
      secret: { file: cluster.secretFile },
      timeoutMs: 60_000,
      waitForMajority: true,
    })
    expect(previous.connect).not.toBe(connect)
    const load = await InsertLoad.start(oldClient, 2)
    const replace = async (i: number, build: Build): Promise<void> => {
      await cluster.nodes[i]!.stop()
      if (CONVERTS && build === BEHIND) await rejoinWithPreviousRelease(i, build)
      else await start(i, build)
      await lead(i)
      await acknowledgeMore(cluster, load, 50)
    }
    await replace(0, NEW)
    await writeCheckpoint(0)
    await replace(0, BEHIND)
    await replace(0, NEW)
    await replace(1, NEW)
    for (const leader of [2, 1]) {
      await lead(leader)
      await expect(useFeature()).rejects.toMatchObject({ code: 'UPGRADE_REQUIRED' })
    }
    const status = await clusterOf(client).status({ timeoutMs: 60_000 })
    expect(status.nodes[1]!.status!.members).toEqual(status.nodes[2]!.status!.members)
    const reason = HAS_NEW_VERSION ? 'it runs an older release' : 'its limit clusterVersionMax'
    expect(describeStatus(status)).toContain(
      `node ${idOf(2)} holds the cluster version at ${CLUSTER_VERSION - 1}: ${reason}`,
    )
    await replace(2, NEW)
    await untilAll(({ clusterVersion }) => clusterVersion.current === CLUSTER_VERSION)
    await untilAll(({ members }) => members.every(({ failureDomain }) => failureDomain === 'zone'))
    await useFeature()
    await replace(2, NEW)
    await expectExactlyOnce(cluster, load, client)
    await oldClient.transaction((tx) => tx.execute('delete from inserted'))
    expect(await oldClient.query('select * from inserted')).toEqual([])

    await cluster.nodes[0]!.stop()
    await expectOldNodeRefusedIfOutdated('FORMAT_VERSION', CONVERTS)
    await start(0, NEW)
    await writeCheckpoint(0)
    await cluster.nodes[0]!.stop()
    const { stateFormat } = formatsOf(CLUSTER_VERSION)
    const refusal = CONVERTS ? 'the directory row' : `has format ${stateFormat}`
    await expectOldNodeRefusedIfOutdated(refusal, CONVERTS)
    await wipe(0)
    await expectOldNodeRefusedIfOutdated('too old for cluster version')
  },
)

test.runIf(IS_RELEASE_0_2)(
  'an old node applies results with declared types, and is not asked to describe or attach',
  async () => {
    await found(OLD, NEW, NEW)
    await lead(1)
    await client.execute('create table jar (price decimal)')
    const options = { columnTypes: true }
    const written = await client.execute('insert into jar values (7) returning *', [], options)
    expect(written.columnTypes).toEqual(['decimal'])
    const onOld = { readFrom: idOf(0) }
    const select = 'select price / ? as half from jar'
    expect(await client.query(select, [real(2)], { ...options, ...onOld })).toEqual([{ half: 3.5 }])
    const attaching = { ...onOld, attach: { other: 'main' }, readOnly: true }
    const tooOld = { code: 'UPGRADE_REQUIRED' }
    await expect(client.query('select 1', [], attaching)).rejects.toMatchObject(tooOld)
    await expect(client.begin(attaching)).rejects.toMatchObject(tooOld)
    await expect(client.describe(select, onOld)).rejects.toMatchObject({ code: 'UPGRADE_REQUIRED' })
    await expect(
      client.transaction((tx) => tx.describe(select), { ...onOld, readOnly: true }),
    ).rejects.toMatchObject({ code: 'UPGRADE_REQUIRED' })
  },
)

test.runIf(IS_RELEASE_0_2)(
  'a large result that an old leader or an old driver cannot handle changes nothing',
  async () => {
    await found(OLD, NEW, NEW)
    await lead(0)
    const insert = (bytes: number): string =>
      `insert into t values (${bytes}) returning zeroblob(${bytes})`
    await client.execute('create table t (bytes)')
    await expect(client.execute(insert(2e6))).rejects.toMatchObject({ code: 'RESULT_TOO_LARGE' })
    await lead(1)
    await client.execute(insert(20e6))
    await using old = await previous.connect({
      addresses: cluster.addresses,
      secret: { file: cluster.secretFile },
      timeoutMs: ROUND_TIMEOUT_MS,
      waitForMajority: true,
    })
    expect((await old.execute(insert(3e6))).rows).toHaveLength(1)
    expect((await old.transaction((tx) => tx.execute(insert(4e6)))).rows).toHaveLength(1)
    const refusal = {
      code: 'RESULT_TOO_LARGE',
      hint: expect.stringContaining('Upgrade') as unknown,
    }
    await expect(old.execute(insert(9e6))).rejects.toMatchObject(refusal)
    await expect(old.transaction((tx) => tx.execute(insert(9e6)))).rejects.toMatchObject(refusal)
    const stored = await client.query('select * from t', [], { values: true, readFrom: idOf(0) })
    expect(stored).toEqual([[20e6], [3e6], [4e6]])
  },
)

test.runIf(IS_RELEASE_0_2)(
  'no setting of a handle is ignored by an old leader, or lost by an old driver',
  async () => {
    await found(OLD, NEW, NEW)
    await lead(0)
    const db = client.database('main')
    await db.execute(
      'create table hive (id integer primary key); create table bee (hive references hive)',
    )
    await db.execute('pragma foreign_keys = off')
    await db.execute('insert into bee values (1)')
    await db.execute('pragma recursive_triggers = on')
    await expect(db.execute('delete from bee')).rejects.toMatchObject({ code: 'UPGRADE_REQUIRED' })
    await lead(1)
    // The client learns of the new leader when the old one refuses a write.
    await client.execute('delete from hive')
    expect(await db.execute('delete from bee')).toMatchObject({ changes: 1 })
    await using oldClient = await previous.connect({
      addresses: cluster.addresses,
      secret: { file: cluster.secretFile },
      timeoutMs: ROUND_TIMEOUT_MS,
      waitForMajority: true,
    })
    await expect(oldClient.execute('pragma foreign_keys = off')).rejects.toThrow(
      'would have no effect',
    )
  },
)

test.runIf(release)(
  'a cluster that new nodes have founded accepts an old one only if it knows the cluster version',
  async () => {
    await found(NEW, NEW, NEW)
    await wipe(0)
    await expectOldNodeRefusedIfOutdated('too old for cluster version')
  },
)

test.runIf(release)(
  'a directory of the previous release is recovered: its driver continues, and its members stop',
  async () => {
    await found(OLD, OLD, OLD)
    await using oldClient = await previous.connect({
      addresses: cluster.addresses,
      secret: { file: cluster.secretFile },
      timeoutMs: ROUND_TIMEOUT_MS,
      waitForMajority: true,
    })
    await oldClient.execute('create table t as select 1 as a')
    await oldClient.query('select a from t', [], { readFrom: idOf(0) })
    await Promise.all(cluster.nodes.map((node) => node.kill()))
    await recover([join(cluster.directory, 'node-0')], { confirm: () => true })
    await start(0, NEW)
    await oldClient.execute('insert into t values (2)')
    const returning = [1, 2].map((i) =>
      expect(
        promisify(execFile)(process.execPath, [OLD.main, 'start', ...cluster.argumentsOf(i)], {
          timeout: ROUND_TIMEOUT_MS,
        }),
      ).rejects.toThrow(
        `node ${idOf(i)} is on timeline 1, but the cluster was recovered without it`,
      ),
    )
    await Promise.all(returning)
    expect([...(await client.query('select a from t'))]).toEqual([{ a: 1 }, { a: 2 }])
  },
)

test.runIf(release)(
  'a recovered node does not start beside members of the previous release that have a leader',
  async () => {
    await found(OLD, OLD, OLD)
    await client.execute('create table t as select 1 as a')
    await client.query('select a from t', [], { readFrom: idOf(0) })
    await lead(1)
    await cluster.nodes[0]!.kill()
    await client.execute('insert into t values (2)')
    await recover([join(cluster.directory, 'node-0')], { confirm: () => true })
    await expect(start(0, NEW)).rejects.toThrow('the cluster still works')
    expect([...(await client.query('select a from t'))]).toEqual([{ a: 1 }, { a: 2 }])
  },
)

async function found(...builds: Build[]): Promise<void> {
  await Promise.all(builds.map((build, i) => start(i, build)))
  client = await cluster.connect()
}

async function start(i: number, build: Build): Promise<void> {
  cluster.startOptions[i] = build
  await cluster.startNode(i)
}

/** Starts node 0 with the previous release. If that knows the cluster version and the directory, it has to work. */
async function expectOldNodeRefusedIfOutdated(message: string, isConverted = false): Promise<void> {
  if (HAS_NEW_VERSION || isConverted) return expect(start(0, OLD)).rejects.toThrow(message)
  await start(0, OLD)
  await lead(0)
  await client.execute('create table if not exists downgraded (a)')
  await cluster.nodes[0]!.stop()
}

/** The way back of docs/upgrades.md, for a node that is stopped. */
async function rejoinWithPreviousRelease(i: number, build: Build): Promise<void> {
  await expect(start(i, build)).rejects.toThrow('FORMAT_VERSION')
  await wipe(i)
  await start(i, build)
  await untilAll(
    ({ confState, members }) => members.length === 3 && confState.voters.includes(idOf(i)),
  )
}

async function wipe(i: number): Promise<void> {
  await cluster.nodes[i]!.kill()
  rmSync(join(cluster.directory, `node-${i}`), { recursive: true })
}

function idOf(i: number): number {
  return cluster.nodes[i]!.ready.nodeId
}

/** A transfer fails while the node has not caught up. */
function lead(i: number): Promise<void> {
  const transfer = (): Promise<boolean> =>
    clusterOf(client)
      .transferLeadership(idOf(i))
      .then(
        () => true,
        () => false,
      )
  return cluster.until(transfer, `leadership of node ${idOf(i)}`)
}

function untilAll(condition: (status: NodeStatus) => boolean): Promise<void> {
  return cluster.until(async () => {
    const { nodes } = await clusterOf(client).status()
    return nodes.every(({ status }) => status && condition(status))
  }, String(condition))
}

/** Writes until node `i` has a new checkpoint. Returns an index that it contains. */
async function writeCheckpoint(i: number): Promise<number> {
  const { position } = await client.execute(
    'create table if not exists filler (id integer primary key, v)',
  )
  await cluster.until(async () => {
    await client.execute('replace into filler values (1, randomblob(300000))')
    return (await client.status(idOf(i))).checkpointIndex >= position.index
  }, 'checkpoint')
  return position.index
}
