// Which history an empty instance continues, and which ones the archive keeps.

import { describe, expect, test } from 'vitest'
import { DisklessService, SILENCE_MS } from './diskless-service.ts'
import { expectReports, fork } from './fork.ts'

const HOUR_MS = 3_600_000
const AMBIGUOUS = { code: 'ARCHIVE_AMBIGUOUS' }

const valuesAtStart = async (service: DisklessService): Promise<number[]> =>
  (await service.start()).values()

function prefixesOf({ s3 }: DisklessService): string[] {
  return [...new Set(s3.keys(/^[\da-f]{32}-/).map((key) => key.split('/')[0]!))]
}

describe('an empty instance', () => {
  test('names a running one whose store has failed when it gave up its claim', async () => {
    const service = new DisklessService()
    service.onClaim = () => {
      service.s3.fault = ({ key, method }) =>
        key.includes('claims/') && method === 'PUT' ? '500' : undefined
    }
    const running = await service.start()
    service.s3.fault = () => undefined
    const next = service.launch()
    await service.wait(2 * SILENCE_MS)
    expect(next.phase).toBe('waiting')
    expect(next.reason).toContain(`(${running.timeline.slice(0, 32)}) may still be running`)
    expect(next.reason).toContain('the old instance must stop')
  })

  test('does not wait for a closed one whose store has failed when it gave up its claim', async () => {
    const service = new DisklessService({})
    const old = service.launch({})
    await service.until(() => old.phase === 'uploading', SILENCE_MS)
    service.s3.fault = ({ key }) => (key.includes('claims/') ? '500' : undefined)
    await service.settle(old)
    service.s3.fault = () => undefined
    expect(await old.close()).toBeUndefined()
    expect((await service.start()).reason).toBeUndefined()
  })

  test('waits for an idle one, also while the store takes no writes', async () => {
    const service = new DisklessService({ ltxEveryMs: 3_600_000 })
    const old = await service.start()
    const next = service.launch({ settings: { silenceTimeoutMs: 1_000 } })
    await service.wait(SILENCE_MS + 2_000)
    expect(next.reason).toContain('the old instance must stop before its replacement')
    service.s3.fault = ({ method }) => (method === 'PUT' ? '500' : undefined)
    await service.wait(2 * SILENCE_MS)
    service.s3.fault = () => undefined
    await service.wait(3_000)
    await old.write()
    expect(await old.close()).toBeUndefined()
    await service.settle(next)
    expect(await next.values()).toEqual([1])
  })

  test('continues the last history, whatever the clocks were', async () => {
    const service = new DisklessService()
    for (const hours of [2, 0, -2]) await service.runJob({ offsetMs: hours * HOUR_MS })
    const listed = await (await service.open()).list()
    expect(listed.map(({ id }) => id)).toEqual(service.instances.map((it) => it.timeline))
    expect(listed.map(({ isLatest }) => isLatest)).toEqual([false, false, true])
    expect(await valuesAtStart(service)).toEqual([1, 2, 3])
  })

  test('starts after one that was killed at any of its uploads', async () => {
    const service = new DisklessService({ silenceTimeoutMs: 1_000 })
    await service.runJob()
    for (const step of [/claims/, /follows_/, /begun$/, /\.seg$/, /\.ltx$/, /\.json\.gz$/]) {
      const [instance, before] = [service.launch(), service.s3.created.length]
      const hasUploaded = (): boolean =>
        service.s3.created.slice(before).some((key) => step.test(key))
      expect(await service.until(hasUploaded, 60_000)).toBe(true)
      instance.kill()
    }
    expect(await valuesAtStart(service)).toEqual([1])
    await (await service.open()).verify()
  })

  test('does not take lost catalogs for an interrupted start', async () => {
    const service = new DisklessService()
    await service.runJob()
    const { timeline } = await service.runJob({ offsetMs: -HOUR_MS })
    for (const key of service.s3.keys(new RegExp(`^${timeline}/catalog/`)))
      service.s3.objects.delete(key)
    await expect(service.start()).rejects.toMatchObject({ code: 'ARCHIVE_DAMAGED' })
  })

  test('gives its restore up if the former cluster returns meanwhile', async () => {
    const service = new DisklessService()
    const old = await service.start()
    old.isCutOff = true
    const next = service.launch()
    await service.until(() => next.phase === 'restoring', 60_000)
    service.s3.latencyMs = () => 200
    old.isCutOff = false
    await service.until(() => next.phase !== 'restoring', 60_000)
    expect(next.phase).toBe('waiting')
  })
})

test('both sides report a fork, and only an operator ends it', async () => {
  const service = new DisklessService()
  const [old, next] = await fork(service)
  await old.write()
  expect(await old.close()).toMatchObject({ message: expect.stringContaining('has forked') })
  await next.close()
  await expect(service.start()).rejects.toMatchObject(AMBIGUOUS)
  const archive = await service.open()
  expect(await archive.list()).toMatchObject([{ isLatest: true }, { isLatest: true }])
  expect(await archive.choose(old.timeline.slice(0, 8))).toEqual({
    timeline: old.timeline,
    replaced: [next.timeline],
  })
  const third = await service.start()
  expect(await third.values()).toEqual([1, 3])
  await third.close()
  await archive.choose(next.timeline)
  expect(await valuesAtStart(service)).toEqual([1, 2])
})

describe('a cluster that an operator has restored', () => {
  test('succeeds its original, also from an earlier state', async () => {
    const service = new DisklessService()
    const original = await service.start()
    const at = await original.write()
    await original.write()
    await original.close()
    await service.runJob({ restoreByHand: { at } })
    expect(await valuesAtStart(service)).toEqual([1, 3])
  })

  test('does not succeed an original that still runs', async () => {
    const service = new DisklessService()
    await expectReports(service, [
      await service.start(),
      await service.start({ restoreByHand: {} }),
    ])
  })

  test('does not succeed another successor of its original', async () => {
    const service = new DisklessService()
    const { timeline } = await service.runJob()
    await service.runJob()
    await service.runJob({ restoreByHand: { timeline } })
    await expect(service.start()).rejects.toMatchObject(AMBIGUOUS)
  })
})

describe('histories without links, as release 0.5 has written them,', { tags: ['nightly'] }, () => {
  function deleteMarks({ s3 }: DisklessService): void {
    for (const key of s3.keys(/^[\da-f-]{65}\/[^/]+$|^nodes\//)) s3.objects.delete(key)
  }

  test('are ordered by descent, and expire', async () => {
    const service = new DisklessService()
    for (const hours of [0, 0, -2]) await service.runJob({ offsetMs: hours * HOUR_MS })
    deleteMarks(service)
    const last = await service.start({ settings: { keepMs: 5_000 } })
    expect(last.reason).toContain('no heartbeat for 25 s')
    expect(await last.values()).toEqual([1, 2, 3])
    await service.wait(40_000)
    expect(prefixesOf(service)).toEqual([last.timeline])
  })

  test('are a fork if they were written side by side', async () => {
    const service = new DisklessService()
    for (const side of await fork(service)) await side.close()
    deleteMarks(service)
    await expect(service.start()).rejects.toMatchObject(AMBIGUOUS)
  })
})

describe('retention', () => {
  test('lets the size level off over 50 starts', { tags: ['nightly'] }, async () => {
    const service = new DisklessService({ keepMs: 30_000 })
    const first = await service.start()
    await first.write(500_000)
    await first.close()
    const sizes: { bytes: number; objects: number }[] = []
    for (let i = 0; i < 50; i++) {
      await service.wait(10_000)
      await service.runJob()
      const all = [...service.s3.objects.values()]
      sizes.push({ bytes: all.reduce((sum, it) => sum + it.length, 0), objects: all.length })
    }
    for (const { bytes, objects } of sizes.slice(10)) {
      expect(bytes).toBeLessThan(1.1 * sizes[9]!.bytes)
      expect(objects).toBeLessThan(1.2 * sizes[9]!.objects)
    }
    await using past = await (
      await service.open()
    ).readCluster({ at: { ...service.instances.at(-4)!.writes[0]! } })
    expect(past.timeline).toBe(service.instances.at(-4)!.timeline)
    expect(await valuesAtStart(service)).toHaveLength(51)
  })

  test('deletes earlier histories, but not the other side of a fork', async () => {
    const service = new DisklessService({ keepMs: 5_000 })
    const [old, next] = await fork(service)
    await old.close()
    await (await service.open()).choose(next.timeline)
    await next.close()
    const last = await service.start()
    await service.wait(40_000)
    expect(prefixesOf(service)).toEqual([old.timeline, last.timeline].toSorted())
    await last.close()
    expect(await valuesAtStart(service)).toEqual([1, 2])
  })

  test('can be killed while it deletes a history', async () => {
    const service = new DisklessService({ keepMs: 5_000 })
    const { timeline } = await service.runJob()
    const second = await service.start()
    const left = (pattern: string): string[] =>
      service.s3.keys(new RegExp(`^${timeline}/${pattern}`))
    service.s3.fault = ({ method, key }) =>
      method === 'DELETE' && key.endsWith('.json.gz') && left('expired').length > 0
        ? 'timeout'
        : undefined
    expect(await service.until(() => left('db').length === 0, 60_000)).toBe(true)
    second.kill()
    service.s3.fault = () => undefined
    expect(left('catalog')).not.toEqual([])
    await (await service.open()).verify()
    await service.runJob()
    expect(left('')).toEqual([])
  })

  test.each([28, -28])('keeps 27 days although one start is off by %i days', async (days) => {
    const service = new DisklessService()
    for (let i = 0; i < 3; i++) {
      await service.runJob()
      service.clock.shiftWall(9 * 24 * HOUR_MS)
    }
    await service.runJob({ offsetMs: days * 24 * HOUR_MS })
    service.clock.shiftWall(days * 24 * HOUR_MS)
    await (await service.open()).prune({ keepMs: 30 * 86_400_000 })
    service.clock.shiftWall(-days * 24 * HOUR_MS)
    for (let i = 0; i < 2; i++) {
      service.clock.shiftWall(2 * 24 * HOUR_MS)
      await service.runJob()
    }
    expect(prefixesOf(service)).toHaveLength(6)
  })
})
