// Several processes of a machine open the same directory.

import { execFile } from 'node:child_process'
import { readdirSync, readlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { dialLocally } from '@quorumlite/transport'
import { freeAddresses, generateSecret, open } from 'quorumlite'
import { expect, onTestFinished, test, vi } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'
import { scaled } from '../../support/scale.mjs'
import { type Report, ServiceProcess } from './hosting/service-process.ts'

const KILLS = scaled(2, { nightly: 200 })

async function opened(options: Parameters<typeof open>[0]) {
  const ql = await open(options)
  onTestFinished(() => Promise.allSettled([ql.close()]).then(() => undefined))
  return ql
}

test('a second open uses the node, and takes it over when the first has closed', async () => {
  const options = { dataDir: directoryForTest(), bootstrap: true }
  const owner = await opened(options)
  await owner.db.execute('create table t (v)')
  const guest = await opened(options)
  expect(guest.node.nodeId).toBe(owner.node.nodeId)
  expect(guest.health()).toEqual(owner.health())
  expect(await guest.metrics('prometheus')).toContain('quorumlite_ready 1')

  // The owner waits for the open transaction of its guest.
  const transaction = await guest.db.begin()
  await transaction.execute('insert into t values (1)')
  const closing = owner.close()
  await expect.poll(() => guest.health().ready).toBe(false)
  await transaction.commit()
  await closing
  await guest.db.execute('insert into t values (2)')
  await expect.poll(() => guest.db.local.query('select v from t')).toEqual([{ v: 1 }, { v: 2 }])
})

test('a second open in the same thread, as after a hot reload, has local reads', async () => {
  const options = { dataDir: directoryForTest(), bootstrap: true }
  const all = await Promise.all([opened(options), opened(options)])
  for (const { db } of all) expect(db.local.get('select 1 as one')).toEqual({ one: 1 })

  const reloaded = await opened(options)
  await reloaded.db.execute('create table t as select 1 as v')
  await reloaded.db.local.waitFor()
  expect(reloaded.db.local.query('select v from t')).toEqual([{ v: 1 }])
  await reloaded.close()
  expect(() => reloaded.db.local.query('select v from t')).toThrow(/was closed/)
  for (const { db } of all) expect(db.local.query('select v from t')).toEqual([{ v: 1 }])
})

test('local reads during a takeover fail with that reason', async () => {
  const options = { dataDir: directoryForTest(), bootstrap: true }
  const owner = await opened(options)
  const { db } = await opened(options)
  await owner.close()
  expect(() => db.local.get('select 1')).toThrow(/no takeover has completed yet/)
  await expect.poll(() => db.local.get('select 1 as one')).toEqual({ one: 1 })
})

test('a guest of another process has no local reads', async () => {
  const options = { dataDir: directoryForTest(), bootstrap: true }
  await opened(options)
  const script = `const ql = await require('quorumlite').open(${JSON.stringify(options)})
    try { ql.db.local.get('select 1') } finally { await ql.close() }`
  const running = promisify(execFile)(process.execPath, ['--eval', `(async () => { ${script} })()`])
  await expect(running).rejects.toMatchObject({
    stderr: expect.stringContaining('is running in another process'),
  })
})

test('a process with the option guest waits for a node, and never runs it', async () => {
  const options = { dataDir: directoryForTest(), bootstrap: true }
  const reasons: string[] = []
  const opening = opened({ ...options, guest: true, onWaiting: (reason) => reasons.push(reason) })
  await expect.poll(() => reasons.join()).toContain('no node is running in')
  const owner = await opened(options)
  const guest = await opening
  await owner.close()
  const next = await opened(options)
  expect(next.db.local.query('select 1 as one')).toEqual([{ one: 1 }])
  await guest.db.execute('create table t (v)')
  await expect(guest.close({ leave: true })).rejects.toThrow(/may still be a cluster member/)
})

test('a client that cannot read the directory is refused at the local socket', async () => {
  const dataDir = directoryForTest()
  const { node } = await opened({ dataDir, bootstrap: true })
  const admitted = await dialLocally(dataDir, 'client', node.peerId)
  admitted.abort(new Error('done'))
  writeFileSync(join(dataDir, 'socket.key'), '0'.repeat(32))
  await expect(dialLocally(dataDir, 'client', node.peerId)).rejects.toMatchObject({
    code: 'UNAVAILABLE',
  })
})

test('a guest starts the node again if that fails in its owner, and warns of options that it lacks', async () => {
  const options = { dataDir: directoryForTest(), bootstrap: true }
  const exits = join(directoryForTest(), 'exits.mjs')
  writeFileSync(exits, 'export const quit = () => process.exit(1)')
  const owner = await opened({ ...options, functions: exits })
  const warnings: string[] = []
  const ignore = () => undefined
  const logger = {
    debug: ignore,
    info: ignore,
    error: ignore,
    warn: (_: object, text: string) => void warnings.push(text),
  }
  const guest = await opened({ ...options, logger })
  await owner.db.execute('create table t (v)')
  owner.db.execute('insert into t values (quit())').catch(ignore)
  await owner.failed
  await expect.poll(() => guest.db.local.query('select * from t')).toEqual([])
  expect(warnings.join()).toContain('is missing options that the previous owner had: functions')
})

test('a guest warns once per owner of services that the owner does not run', async () => {
  const options = { dataDir: directoryForTest(), bootstrap: true }
  const http = { listen: '127.0.0.1:0' }
  const logger = { debug: vi.fn(), info: vi.fn(), error: vi.fn(), warn: vi.fn() }
  const archive = { url: directoryForTest() }
  const first = await opened({ ...options, archive, http })
  await opened({ ...options, guest: true, archive, http, logger })
  await first.close()
  const second = await opened(options)
  await expect(open({ ...options, guest: true, archive })).rejects.toMatchObject({
    option: 'archive',
  })
  const unused = () =>
    logger.warn.mock.calls.filter(([{ event }]) => event === 'unusedOptions').map(([, it]) => it)
  await expect.poll(unused).toHaveLength(1)
  await second.close()
  await opened({ ...options, http })
  await expect
    .poll(unused)
    .toEqual([
      expect.stringContaining('without them: archive, http. Restart'),
      expect.stringContaining('without them: archive. Restart'),
    ])
})

test('a guest that means another node or cluster is refused', async () => {
  const [own, other] = (await freeAddresses(2)) as [string, string]
  const options = { dataDir: directoryForTest(), peers: [own], secret: generateSecret() }
  await opened({ ...options, listen: [own] })
  await expect(open({ ...options, peers: [other] })).rejects.toThrow(
    /peers differs from the value used by process/,
  )
  await expect(open({ ...options, listen: [other] })).rejects.toThrow(/listen differs/)
  await expect(open({ ...options, secret: generateSecret() })).rejects.toMatchObject({
    code: 'AUTHENTICATION_FAILED',
  })
  await opened({ ...options, peers: [own, other], listen: [own] })
})

test.for(['its expiry', 'a purge'])(
  'a node that %s has removed joins again by itself, and is ready only without its former data',
  { tags: ['nightly'] },
  async (cause) => {
    const directory = directoryForTest()
    const [first, second] = (await freeAddresses(2)) as [string, string]
    const shared = {
      peers: [first],
      size: 3,
      secret: generateSecret(),
      limits: cause === 'a purge' ? {} : { memberExpiryMs: 1 },
      timing: { heartbeatMs: 50, electionTimeoutMs: 300 },
    }
    const bootstrapOptions = {
      dataDir: join(directory, '0'),
      secret: shared.secret,
      listen: [first],
    }
    await (await open({ ...bootstrapOptions, bootstrap: true })).close()
    const leader = await opened({ ...bootstrapOptions, ...shared })
    const options = {
      ...shared,
      dataDir: join(directory, '1'),
      listen: [second],
      fixedRole: 'standby',
    } as const
    const before = await open(options)
    await before.close()
    if (cause === 'a purge')
      expect(await leader.cluster.purge()).toMatchObject([{ state: 'purged' }, { state: 'absent' }])
    await expect.poll(async () => (await leader.cluster.nodes()).length).toBe(1)
    const events: string[] = []
    const after = await opened({ ...options, onEvent: ({ kind }) => events.push(kind) })
    expect(after.node.nodeId).toBeGreaterThan(before.node.nodeId)
    expect(events).toContain('rejoining')
    expect(readdirSync(options.dataDir)).not.toContain('set-aside-1')
  },
)

test(
  `after each of ${KILLS} kills of the process that runs the node, one of the other three takes over`,
  { tags: ['linux'] },
  async () => {
    const options = { dataDir: directoryForTest(), bootstrap: true, client: { timeoutMs: 60_000 } }
    const start = async (): Promise<ServiceProcess> => {
      const service = await ServiceProcess.start(options)
      await service.ask('write')
      return service
    }
    const services = await Promise.all([0, 1, 2, 3].map(start))
    let mostNodes = 0
    const hasStorage = ({ pid }: ServiceProcess): boolean =>
      readdirSync(`/proc/${pid}/fd`).some((fd) =>
        attempt(() => readlinkSync(`/proc/${pid}/fd/${fd}`))?.startsWith(
          join(options.dataDir, 'storage'),
        ),
      )
    const findOwner = async (): Promise<ServiceProcess[]> => {
      mostNodes = Math.max(mostNodes, services.filter(hasStorage).length)
      const answers = await Promise.all(services.map((service) => service.ask('runsNode')))
      return services.filter((_, i) => answers[i])
    }
    const reports: Report[] = []
    for (let kills = 0; kills < KILLS; kills++) {
      await expect.poll(findOwner, { interval: 20 }).toHaveLength(1)
      const [owner] = (await findOwner()) as [ServiceProcess]
      reports.push(await owner.ask('report'))
      await owner.kill()
      services.splice(services.indexOf(owner), 1)
      // A process manager starts the replacement at once, so it competes with the guests.
      services.push(await start())
    }
    const [last, ...others] = services as [ServiceProcess, ...ServiceProcess[]]
    reports.push(
      ...(await Promise.all(others.map((service) => service.close()))),
      await last.ask('report'),
    )
    const ids = await last.ask('ids')
    const stored = new Set(ids)
    expect(reports.flatMap(({ errors }) => errors)).toEqual([])
    expect(mostNodes).toBe(1)
    expect(stored.size).toBe(ids.length)
    expect(
      reports.flatMap(({ acknowledged }) => acknowledged).filter((id) => !stored.has(id)),
    ).toEqual([])
  },
)

function attempt<T>(run: () => T): T | undefined {
  try {
    return run()
  } catch {
    return undefined
  }
}

test(
  'a node that a guest has taken over is the last choice for a vote',
  { tags: ['nightly'] },
  async () => {
    const addresses = await freeAddresses(5)
    const directory = directoryForTest()
    const shared = { peers: addresses.slice(0, 3), secret: generateSecret() }
    const start = (i: number) =>
      opened({ ...shared, dataDir: join(directory, String(i)), listen: addresses.slice(i, i + 1) })
    const [voter] = await Promise.all([start(0), start(1), start(2)])
    const staying = await start(3)
    // As the newest member, this one would otherwise be the first choice.
    const owner = await start(4)
    const guest = await start(4)
    await owner.close()
    await expect.poll(() => guest.db.local.query('select 1')).toHaveLength(1)
    await voter.close()
    await expect.poll(() => staying.health().role).toBe('voter')
  },
)
