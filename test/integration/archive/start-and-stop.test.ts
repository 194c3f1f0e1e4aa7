// What nodes with the option `archive` do when they bootstrap a cluster, and when they stop.

import * as fs from 'node:fs'
import { join } from 'node:path'
import { connect, freeAddresses, open, type OpenOptions, type Quorumlite } from 'quorumlite'
import { openArchive } from 'quorumlite/archive'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { probeCluster } from '../../../packages/extensions/archive/src/write/timeline-context.ts'
import { directoryForTest } from '../../support/directories.ts'
import {
  type ArchiveOptions,
  insert,
  problemsOf,
  secret,
  Service,
  valuesOf,
} from './archived-service.ts'

describe('after the loss of its disk, a node', () => {
  test('refuses to bootstrap an empty cluster, and its directory takes a restore', async () => {
    const service = new Service()
    await service.runJob(1)
    service.loseDisk()
    await expect(service.start()).rejects.toMatchObject({
      code: 'ARCHIVE_IN_USE',
      hint: expect.stringMatching(/'restore'.*'start-anew'/),
    })
    await (await openArchive(service.archive.url)).restoreCluster({ dataDir: service.dataDir })
    await using ql = await service.start()
    expect(await valuesOf(ql)).toEqual([1])
  })

  test('does not bootstrap an empty cluster beside a history that has lost its catalogs', async () => {
    const service = new Service()
    const s3 = await service.useS3()
    await service.runJob(1)
    service.loseDisk()
    for (const key of s3.keys(/\/catalog\//)) s3.objects.delete(key)
    await expect(service.start()).rejects.toMatchObject({ code: 'ARCHIVE_IN_USE' })
    await expect(service.start({ ifExists: 'restore' })).rejects.toMatchObject({
      code: 'NOT_IN_ARCHIVE',
    })
    await service.runJob(2, { ifExists: 'start-anew' })
    const archive = await openArchive(service.archive.url, { credentials: s3.options.credentials })
    await expect(archive.verify()).rejects.toMatchObject({ code: 'ARCHIVE_DAMAGED' })
  })

  test('reports that the final segments of a cleanly closed cluster are missing', async () => {
    const service = new Service()
    const s3 = await service.useS3()
    await service.runJob(1)
    const earlier = new Set(s3.objects.keys())
    await service.runJob(2)
    service.loseDisk()
    for (const key of s3.keys(/\/(log|catalog)\//)) if (!earlier.has(key)) s3.objects.delete(key)
    const archive = await openArchive(service.archive.url, { credentials: s3.options.credentials })
    const damage = {
      code: 'ARCHIVE_DAMAGED',
      message: expect.stringMatching(/\.seg is missing.*nearest restorable state/),
    }
    await expect(archive.verify()).rejects.toMatchObject(damage)
    await expect(service.restored()).rejects.toMatchObject(damage)
    await expect(archive.restoreCluster({ dataDir: service.dataDir })).rejects.toMatchObject(damage)
    await service.runJob(3, { ifExists: 'restore' })
    expect(service.events).toContainEqual({
      kind: 'archiveRestored',
      message: expect.stringMatching(/final segments of \S+ are missing/),
    })
    expect(await service.restored()).toEqual([1, 3])
  })

  test('restores by itself each time, also after a crash in the restore, and waits for the store', async () => {
    const service = new Service()
    const s3 = await service.useS3()
    for (const value of [1, 2]) {
      await service.runJob(value, { ifExists: 'restore' })
      service.loseDisk()
    }
    for (const left of ['restoring-at-start', 'restoring-at-start.tmp'])
      fs.mkdirSync(join(service.dataDir, left, 'partial'), { recursive: true })
    s3.fault = () => '500'
    const onWaiting = (reason: string): void => {
      if (reason.includes('waiting for the archive to become available')) s3.fault = () => undefined
    }
    await using ql = await service.start({ ifExists: 'restore' }, { onWaiting })
    expect(await valuesOf(ql)).toEqual([1, 2])
    expect(service.events.filter(({ kind }) => kind === 'archiveRestored')).toHaveLength(2)
    await expect.poll(async () => (await ql.cluster.status()).archive?.verifiedAtMs).toBeTruthy()
    expect(await problemsOf(ql)).not.toContain('archive')
    expect(await ql.metrics('prometheus')).toMatch(
      /^quorumlite_archive_verified_timestamp_seconds \d/m,
    )
  })

  test('reports the other cluster later if it has skipped the store, until it is told to start anew', async () => {
    const service = new Service()
    const s3 = await service.useS3()
    await service.runJob(1)
    const lost = s3.keys(/\.json\.gz$/)[0]!.split('/')[0]
    service.loseDisk()
    s3.fault = () => '500'
    {
      await using ql = await service.start({ ifUnavailable: 'start' })
      s3.fault = () => undefined
      await insert(ql, 2)
      await expect.poll(() => problemsOf(ql)).toMatch(/another cluster's history.*ARCHIVE_IN_USE/)
    }
    await service.runJob(3, { ifExists: 'start-anew' })
    await using ql = await service.start()
    await expect.poll(async () => (await ql.cluster.status()).archive?.state).toBe('following')
    expect(await problemsOf(ql)).not.toContain('archive')
    await expect(service.restored()).rejects.toMatchObject({ code: 'ARCHIVE_AMBIGUOUS' })
    expect(await service.restored(lost)).toEqual([1])
    expect(await service.restored(ql.node.clusterId)).toEqual([2, 3])
  })
})

test('three nodes stop one by one, all refuse after the loss of their disks, and then heal', async () => {
  const service = new Service()
  const peers = await freeAddresses(3)
  const startAll = (archive: Partial<ArchiveOptions>): Promise<Quorumlite>[] =>
    peers.map((address, i) => {
      const dataDir = join(service.dataDir, String(i))
      return service.start(
        { everyMs: 3_600_000, ...archive },
        { dataDir, peers, listen: [address] },
      )
    })
  const first = await Promise.all(startAll({}))
  for (const [i, ql] of first.entries()) {
    // The last one has no majority any more.
    if (i < 2) await insert(ql, i)
    expect(await ql.close()).toEqual({})
  }
  service.loseDisk()
  for (const refused of await Promise.allSettled(startAll({})))
    expect(refused).toMatchObject({ reason: { code: 'ARCHIVE_IN_USE' } })

  const healed = await Promise.all(startAll({ ifExists: 'restore' }))
  onTestFinished(async () => {
    await Promise.all(healed.map((ql) => ql.close()))
  })
  expect(new Set(healed.map(({ node }) => node.clusterId)).size).toBe(1)
  for (const ql of healed) expect(await valuesOf(ql)).toEqual([0, 1])
})

describe('a new instance with an empty disk', () => {
  /** With this timeout, only a graceful close ends the wait. */
  const RESTORE = { ifExists: 'restore', silenceTimeoutMs: 3_600_000 } as const

  /** Starts an instance, and resolves when it says that it waits for `reason`. */
  async function startWaiting(service: Service, reason: string, more: Partial<OpenOptions> = {}) {
    const reasons: string[] = []
    const dataDir = join(directoryForTest(), 'next')
    const starting = service.start(RESTORE, {
      dataDir,
      onWaiting: (it) => reasons.push(it),
      ...more,
    })
    await expect.poll(() => reasons.join()).toContain(reason)
    return { starting }
  }

  test('waits until all processes of the old one have closed', async () => {
    const service = new Service()
    const [owner, guest] = [await service.start(RESTORE), await service.start(RESTORE)]
    const { starting } = await startWaiting(service, 'the old instance must stop')
    for (const [value, ql] of [owner, guest].entries()) {
      await insert(ql, value)
      expect(await ql.close()).toEqual({})
    }
    await using next = await starting
    expect(await valuesOf(next)).toEqual([0, 1])
  })

  test('continues the last history although a clock was two hours ahead', async () => {
    const service = new Service()
    const now = Date.now
    const clock = vi.spyOn(Date, 'now')
    onTestFinished(() => clock.mockRestore())
    for (const [value, hours] of [2, 0, 0].entries()) {
      clock.mockImplementation(() => now() + hours * 3_600_000)
      await using ql = await service.start(RESTORE, {
        dataDir: directoryForTest(),
        threads: 'inline',
      })
      await insert(ql, value)
      expect(await valuesOf(ql)).toHaveLength(value + 1)
    }
  })

  test('deletes the histories that are older than keep', async () => {
    const service = new Service()
    const archive = { ...RESTORE, keepMs: 1_000, ltxEveryMs: 1_000 }
    await service.runJob(1, archive)
    service.loseDisk()
    await using ql = await service.start(archive)
    const prefixes = (): string[] =>
      fs.readdirSync(service.archive.url).filter((it) => it.includes('-'))
    await expect.poll(prefixes).toEqual([expect.stringContaining(ql.node.clusterId)])
  })

  test('is not ready before the archive can restore its writes', async () => {
    const service = new Service()
    const s3 = await service.useS3()
    await service.runJob(1)
    s3.fault = ({ method, key }) => (method === 'PUT' && key.endsWith('.ltx') ? '500' : undefined)
    const { starting } = await startWaiting(service, 'uploading the restored databases')
    s3.fault = () => undefined
    await using next = await starting
    expect(await service.restored(next.node.clusterId)).toEqual([1])
  })

  test('that ended before it was ready does not come back with stale data', async () => {
    const service = new Service()
    const s3 = await service.useS3()
    const archive = { ...RESTORE, silenceTimeoutMs: 1_000 }
    await service.runJob(1, archive)
    service.loseDisk()
    const [dataDir, abort] = [directoryForTest(), new AbortController()]
    s3.fault = ({ method, key }) => {
      if (method === 'PUT' && key.endsWith('.ltx')) abort.abort()
      return abort.signal.aborted ? '500' : undefined
    }
    await expect(service.start(archive, { dataDir, signal: abort.signal })).rejects.toThrow(
      'aborted',
    )
    s3.fault = () => undefined
    await service.runJob(2, archive)
    await using again = await service.start(archive, { dataDir })
    expect(await valuesOf(again)).toEqual([1, 2])
  })

  test('with joinOnly does not bootstrap a cluster, but restores one whose nodes have all closed', async () => {
    const service = new Service()
    const addresses = await freeAddresses(6)
    const [oldPeers, peers] = [addresses.slice(0, 3), addresses.slice(3)]
    const waiting = await Promise.all(
      peers.map((it) =>
        startWaiting(service, 'the archive contains no backup to restore', {
          peers,
          listen: [it],
          joinOnly: true,
        }),
      ),
    )
    const old = await Promise.all(
      oldPeers.map((it, i) =>
        service.start(RESTORE, {
          dataDir: join(service.dataDir, String(i)),
          peers: oldPeers,
          listen: [it],
        }),
      ),
    )
    for (const [i, ql] of old.entries()) {
      if (i < 2) await insert(ql, i)
      const abort = new AbortController()
      const drill = await startWaiting(service, 'may still be running', { signal: abort.signal })
      abort.abort()
      await expect(drill.starting).rejects.toMatchObject({ code: 'ABORTED' })
      expect(await ql.close()).toEqual({})
    }
    const restored = await Promise.all(waiting.map(({ starting }) => starting))
    onTestFinished(async () => {
      await Promise.all(restored.map((ql) => ql.close()))
    })
    for (const ql of restored) expect(await valuesOf(ql)).toEqual([0, 1])
  })
})

describe('a node that stops', () => {
  test.each([1, 3])(
    'archives the last write of a client in another process, if all %i stop at once',
    async (count) => {
      const service = new Service()
      const peers = await freeAddresses(count)
      const nodes = await Promise.all(
        peers.map((it, i) =>
          service.start(
            {},
            {
              dataDir: join(service.dataDir, String(i)),
              listen: [it],
              ...(count > 1 && { peers }),
            },
          ),
        ),
      )
      const ql = nodes[0]!
      await expect.poll(async () => (await ql.cluster.status()).archive?.state).toBe('following')
      await insert(ql, 0)
      const client = await connect({ addresses: ql.node.addresses, secret, timeoutMs: 120_000 })
      const stop = new AbortController()
      let last = 0
      const write = async (): Promise<never> => {
        for (; ; last++)
          await client.execute(`insert into t values (${last + 1})`, [], { signal: stop.signal })
      }
      const writing = write().catch(() => undefined)
      await expect.poll(() => last).toBeGreaterThan(5)
      for (const result of await Promise.all(nodes.map((it) => it.close())))
        expect(result).toEqual({})
      stop.abort()
      await Promise.all([writing, client.close({ drainMs: 0 })])
      expect(await service.restored()).toContain(last)
    },
  )

  test("reports another client's missing write, although it has archived its own", async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
    onTestFinished(() => warn.mockRestore())
    const service = new Service()
    const s3 = await service.useS3()
    const listen = await freeAddresses(1)
    const ql = await service.start({ closeTimeoutMs: 500 }, { listen })
    await insert(ql, 1)
    await expect.poll(() => service.restored()).toEqual([1])
    await using client = await connect({ addresses: listen, secret })
    // This writes a checkpoint that covers all that the node's own process has seen.
    await probeCluster(client, {})
    s3.fault = ({ method }) => (method === 'PUT' ? '500' : undefined)
    await client.execute('insert into t values (2)')
    expect((await ql.close()).archiveError).toMatchObject({ code: 'ARCHIVE_INCOMPLETE' })
  })

  test('warns if the store fails, and the next run adds what was missing', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
    onTestFinished(() => warn.mockRestore())
    const service = new Service()
    const s3 = await service.useS3()
    await service.runJob(1)
    const archive = { ...service.archive, closeTimeoutMs: 500 }
    const ql = await open({ dataDir: service.dataDir, secret, archive })
    s3.fault = () => '500'
    await insert(ql, 2)
    const { archiveError } = await ql.close()
    expect(archiveError).toMatchObject({ code: 'ARCHIVE_INCOMPLETE' })
    expect(JSON.stringify(warn.mock.calls)).toContain(archiveError!.hint)
    s3.fault = () => undefined
    await service.runJob(3)
    expect(await service.restored()).toEqual([1, 2, 3])
  })

  test('waits for a revocation to be archived', async () => {
    const service = new Service()
    const ql = await service.start({ ltxEveryMs: 3_600_000 })
    await ql.cluster.access.grant('ann', 'read', 'main')
    await expect.poll(async () => (await ql.cluster.status()).archive?.state).toBe('following')
    await ql.cluster.access.revokeGrant('ann', 'main')
    await ql.close()
    service.loseDisk()
    await using restored = await service.start({ ifExists: 'restore' })
    expect(await restored.cluster.access.principals()).toMatchObject([{ name: 'ann', grants: [] }])
  })
})
