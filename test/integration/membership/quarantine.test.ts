// What becomes of the directories `set-aside-N`, with real nodes.

import { cp, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import { recover, setDataAside } from '@quorumlite/node'
import { freeAddresses, generateSecret, open, type OpenOptions, type Quorumlite } from 'quorumlite'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { describeStatus } from '../../../packages/cli/src/reports/status-details.ts'
import { summarizeStatus } from '../../../packages/cli/src/reports/status-summary.ts'

let directory: string
let leaderOptions: OpenOptions
let options: OpenOptions
let leader: Quorumlite

const copiesOnDisk = async (): Promise<string[]> =>
  (await readdir(options.dataDir)).filter((name) => name.includes('aside'))
const copiesInStatus = async (): Promise<string[]> =>
  (await leader.cluster.status()).nodes.flatMap(({ status }) => status?.setAside ?? [])

async function expire(instance: Quorumlite): Promise<void> {
  await instance.close()
  await expect.poll(async () => (await leader.cluster.nodes()).length).toBe(1)
}

beforeEach(async () => {
  directory = makeDirectory('aside')
  const [first, second] = (await freeAddresses(2)) as [string, string]
  const shared = {
    peers: [first],
    size: 3,
    secret: generateSecret(),
    limits: { memberExpiryMs: 3_000 },
    timing: { heartbeatMs: 50, electionTimeoutMs: 300 },
  }
  const bootstrapOptions = { dataDir: join(directory, '0'), secret: shared.secret, listen: [first] }
  await (await open({ ...bootstrapOptions, bootstrap: true })).close()
  leaderOptions = { ...bootstrapOptions, ...shared }
  leader = await open(leaderOptions)
  options = { ...shared, dataDir: join(directory, '1'), listen: [second], fixedRole: 'standby' }
  await expire(await open(options))
})

afterEach(async () => {
  await leader.close()
  removeDirectory(directory)
})

test('the copy of an expiry is deleted, and that of a recovery stays and is shown', async () => {
  const kept = (await setDataAside(options.dataDir))!
  await expire(await open(options))
  const events: string[] = []
  await using _instance = await open({ ...options, onEvent: ({ kind }) => events.push(kind) })
  expect(events).toContain('rejoining')
  await expect.poll(copiesOnDisk).toEqual(['set-aside-1'])
  await expect.poll(copiesInStatus).toEqual([kept])
  const summary = summarizeStatus(await leader.cluster.status())
  expect(summary).toMatch(/^node \d+ has quarantined data on disk$/m)
  expect(describeStatus(await leader.cluster.status())).toContain(`has quarantined data in ${kept}`)
  await rm(kept, { recursive: true })
  await expect.poll(copiesInStatus).toEqual([])
  await leader.cluster.purge()
})

test('the copy of an expiry stays if the node catches up on another timeline', async () => {
  const starting = new AbortController()
  const onEvent: OpenOptions['onEvent'] = ({ kind }) => {
    if (kind === 'rejoining') starting.abort()
  }
  await expect(open({ ...options, onEvent, signal: starting.signal })).rejects.toThrow()
  await leader.close()
  await recover([leaderOptions.dataDir], { confirm: () => true })
  leader = await open(leaderOptions)
  await using _instance = await open(options)
  // A purge waits for the deletion of copies.
  await expect(leader.cluster.purge()).rejects.toThrow('set-aside-1')
  expect(await copiesInStatus()).toEqual([join(options.dataDir, 'set-aside-1')])
})

test('the copy of an expiry stays and is reported if it has writes that a rollback has lost', async () => {
  const snapshot = join(directory, 'snapshot')
  const instance = await open(options)
  await leader.close()
  await cp(leaderOptions.dataDir, snapshot, { recursive: true })
  leader = await open(leaderOptions)
  await instance.db.execute('create table lost (a)')
  await instance.db.execute('insert into lost values (1)')
  await expect.poll(() => instance.db.local.prepare('select * from lost').all()).toHaveLength(1)
  await instance.close()
  await leader.close()
  leader = await open({ ...leaderOptions, dataDir: snapshot })
  await expire(instance)

  await using _rejoined = await open(options)
  const kept = join(options.dataDir, 'set-aside-1')
  const { healthy, problems } = await leader.cluster.status()
  expect([healthy, problems[0]]).toEqual([false, expect.stringContaining(kept)])
  await rm(kept, { recursive: true })
  await expect.poll(async () => (await leader.cluster.status()).healthy).toBe(true)
})
