// Nodes with the `archive` option start from snapshots of their disks.

import * as fs from 'node:fs'
import { join } from 'node:path'
import { recover, setDataAside } from '@quorumlite/node'
import { freeAddresses, open, type Quorumlite } from 'quorumlite'
import { openArchive } from 'quorumlite/archive'
import { expect, onTestFinished, test } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'
import { serveS3 } from '../../support/serve-s3.ts'
import { insert, problemsOf, secret, Service, valuesOf } from './archived-service.ts'

const RESTORE = { ifExists: 'restore' } as const
const REFUSAL = {
  code: 'ARCHIVE_IN_USE',
  message: expect.stringContaining('older than its archive'),
  hint: expect.stringMatching(/restore from the archive.*keep using this disk/),
}

/** Copies the disk, and returns a function that rolls it back to that copy. */
function snapshot(service: Service): () => void {
  const copy = directoryForTest()
  const filter = (path: string): boolean => !fs.lstatSync(path).isSocket()
  fs.cpSync(service.dataDir, copy, { recursive: true, filter })
  return () => {
    service.loseDisk()
    fs.cpSync(copy, service.dataDir, { recursive: true })
  }
}

/** Leaves the values 1 and 2 in the archive, and only 1 on a crash-consistent disk. */
async function rollBackOneCommit(service: Service): Promise<void> {
  // An inline node cannot begin a disk write while its directory is being copied.
  const ql = await service.start({ verifyEveryMs: Infinity }, { threads: 'inline' })
  await expect.poll(async () => (await ql.cluster.status()).archive?.state).toBe('following')
  await insert(ql, 1)
  const rollBack = snapshot(service)
  await insert(ql, 2)
  expect(await ql.close()).toEqual({})
  rollBack()
}

test('an older disk is refused without any change, until the operator keeps it', async () => {
  const service = new Service()
  const s3 = await service.useS3()
  await rollBackOneCommit(service)
  const objects = new Map(s3.objects)
  const timeline = s3.keys(/\.seg$/)[0]!.split('/')[0]
  const first = await service.start().catch((error: Error) => error)
  expect(first).toMatchObject(REFUSAL)
  // A brief outage does not skip the check. The message has the last index, so the log has not grown.
  let failures = 6
  s3.fault = () => (failures-- > 0 ? '500' : undefined)
  await expect(service.start({}, { threads: 'inline' })).rejects.toThrow((first as Error).message)
  expect(s3.objects).toEqual(objects)
  await service.runJob(3, { ifExists: 'start-anew' })
  expect(JSON.stringify(service.events)).toContain(
    `${timeline} contains writes that are missing from this cluster`,
  )
  await service.runJob(4)
  expect(await service.restored()).toEqual([1, 3, 4])
  expect(await service.restored(timeline)).toEqual([1, 2])
})

test("'restore' quarantines an older disk, also one from before an earlier restore", async () => {
  const service = new Service()
  await rollBackOneCommit(service)
  const rollBack = snapshot(service)
  await service.runJob(3, RESTORE)
  rollBack()
  const peers = await freeAddresses(1)
  await using ql = await service.start(RESTORE, { peers, listen: peers, size: 1 })
  expect(await valuesOf(ql)).toEqual([1, 2, 3])
  const dataDir = join(service.dataDir, 'set-aside-1')
  expect(service.events).toContainEqual({
    kind: 'archiveRestored',
    message: expect.stringContaining(dataDir),
  })
  await using quarantined = await open({ dataDir, secret })
  expect(await valuesOf(quarantined)).toEqual([1])
})

test(
  'a disk of a superseded timeline is refused, even after retention has deleted it',
  { tags: ['nightly'] },
  async () => {
    const service = new Service()
    const { dataDir, archive } = service
    await service.runJob(1)
    const rollBack = snapshot(service)
    await recover([dataDir], { confirm: () => true })
    await service.runJob(2)
    rollBack()
    await expect(service.start()).rejects.toMatchObject(REFUSAL)
    await service.runJob(3, RESTORE)
    expect(await service.restored()).toEqual([1, 2, 3])
    rollBack()
    for (const { id } of (await (await openArchive(archive.url)).list()).slice(0, -1)) {
      fs.rmSync(join(archive.url, id), { recursive: true })
      await expect(service.start()).rejects.toMatchObject(REFUSAL)
    }
  },
)

test("'restore' leaves the choice to the operator if both sides have writes", async () => {
  const service = new Service()
  await rollBackOneCommit(service)
  {
    await using unarchived = await open({ dataDir: service.dataDir, secret })
    for (const value of [3, 4, 5, 6]) await insert(unarchived, value)
  }
  await expect(service.start(RESTORE)).rejects.toThrow('writes that are missing from the archive')
  await setDataAside(service.dataDir)
  await using ql = await service.start(RESTORE)
  expect(await valuesOf(ql)).toEqual([1, 2])
})

async function startDuringOutage(respond: () => Promise<Response>): Promise<void> {
  const service = new Service()
  const s3 = await service.useS3()
  await rollBackOneCommit(service)
  const timeline = s3.keys(/\.seg$/)[0]!.split('/')[0]
  const objects = () => s3.keys(new RegExp(`^${timeline}/`)).map((key) => s3.objects.get(key))
  const before = objects()
  let isDown = true
  const url = await serveS3((...request) => (isDown ? respond() : s3.fetch(...request)))
  const ql = await service.start({ url, ...RESTORE, ifUnavailable: 'start' })
  isDown = false
  expect(JSON.stringify(service.events)).toContain('is starting without checking')
  await insert(ql, 3)
  await expect.poll(() => problemsOf(ql)).toContain('contains writes that this cluster is missing')
  expect((await ql.close()).archiveError?.message).toContain(
    'contains writes that this cluster is missing',
  )
  expect(objects()).toEqual(before)
}

test('the override starts a node with rejected credentials, which reports the fork later', () =>
  startDuringOutage(
    async () => new Response('<Error><Code>AccessDenied</Code></Error>', { status: 403 }),
  ))

test('the override also applies to a store that hangs', { tags: ['nightly'] }, () =>
  startDuringOutage(() => new Promise(() => undefined)),
)

test('an older disk is not served during an outage, and is refused afterward', async () => {
  const service = new Service()
  const s3 = await service.useS3()
  await rollBackOneCommit(service)
  let isDown = true
  const denied = async () =>
    new Response('<Error><Code>AccessDenied</Code></Error>', { status: 403 })
  const url = await serveS3((...request) => (isDown ? denied() : s3.fetch(...request)))
  const onWaiting = (reason: string): void => void (isDown &&= !reason.includes('AccessDenied'))
  await expect(service.start({ url }, { onWaiting })).rejects.toMatchObject(REFUSAL)
})

test(
  'three older disks start without manual steps, and report the fork',
  { tags: ['nightly'] },
  async () => {
    const service = new Service()
    const peers = await freeAddresses(3)
    const startAll = (): Promise<Quorumlite[]> =>
      Promise.all(
        peers.map((it, i) =>
          service.start({}, { dataDir: join(service.dataDir, String(i)), peers, listen: [it] }),
        ),
      )
    const runJob = async (value: number): Promise<void> => {
      const nodes = await startAll()
      await insert(nodes[0]!, value)
      for (const ql of nodes) expect(await ql.close()).toEqual({})
    }
    await runJob(1)
    const rollBack = snapshot(service)
    await runJob(2)
    rollBack()
    const nodes = await startAll()
    onTestFinished(async () => {
      for (const ql of nodes) await ql.close()
    })
    await expect
      .poll(() => problemsOf(nodes[0]!))
      .toContain('contains writes that this cluster is missing')
    await expect
      .poll(() => JSON.stringify(service.events))
      .toContain('contains writes that this cluster is missing')
  },
)
