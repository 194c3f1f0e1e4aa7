import { execFile } from 'node:child_process'
import { readdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { freeAddresses, open, generateSecret } from 'quorumlite'
import { recover, setDataAside } from 'quorumlite/admin'
import { expect, test } from 'vitest'
import { directoryForSuite } from '../../support/directories.ts'
import { quorumlite, valuesOf } from './support.ts'

const directory = directoryForSuite('recover')

test('recover continues from the best directory, and keeps the data of the others', async () => {
  const peers = await freeAddresses(3)
  const shared = { secret: generateSecret(), client: { timeoutMs: 120_000, waitForMajority: true } }
  const dirs = peers.map((_, i) => join(directory, `node-${i}`)) as [string, string, string]
  const start = (i: number) =>
    open({
      ...shared,
      dataDir: dirs[i]!,
      name: `db-${i}`,
      listen: [peers[i]!],
      peers,
      threads: 'inline',
    })
  const [behind, best, late] = await Promise.all([start(0), start(1), start(2)])
  await best.db.execute('create table t as select 1 as a')
  await behind.close()
  await best.db.execute('insert into t values (2)')
  // An attempt in the process of the node must not release its lock.
  await expect(setDataAside(dirs[1])).rejects.toMatchObject({ code: 'STORAGE_LOCKED' })
  if (process.platform === 'linux') {
    const alias = join(directory, 'alias')
    symlinkSync(dirs[1], alias)
    await expect(setDataAside(alias)).rejects.toMatchObject({ code: 'STORAGE_LOCKED' })
  }
  expect((await quorumlite('recover', '--data', dirs[1], '--yes')).err).toContain('STORAGE_LOCKED')
  await Promise.all([best.close(), late.close()])

  const inspected = await quorumlite('recover', '--data', dirs[1], '--inspect')
  expect(inspected.out).toMatch(
    /may be missing if they reached only node 1 \(db-0\), node 3 \(db-2\)/,
  )
  expect((await quorumlite('recover', '--data', dirs[1])).err).toContain('pass --yes')
  const confirm = (): boolean => true
  await expect(recover([dirs[0], directory], { confirm })).rejects.toThrow(
    'not a quorumlite data directory',
  )
  await expect(recover([dirs[0]], { confirm, signal: AbortSignal.abort() })).rejects.toThrow(
    'aborted',
  )
  const { out } = await quorumlite('recover', '--data', dirs[0], dirs[1], '--yes', '--json')
  const setAside = [join(dirs[0], 'set-aside-1')]
  expect(JSON.parse(out)).toMatchObject({ recovered: { dataDir: dirs[1], timeline: 2, setAside } })
  expect((await recover([dirs[0], dirs[1]], { confirm })).recovered?.timeline).toBe(2)

  await using recovered = await start(1)
  await recovered.db.execute('insert into t values (3)')
  await expect(start(2)).rejects.toMatchObject({ code: 'TIMELINE_CHANGED' })
  expect((await quorumlite('recover', '--rejoin', '--data', dirs[2], '--yes')).code).toBe(0)
  await using joined = await start(2)
  expect(await valuesOf(joined.db)).toEqual([1, 2, 3])

  const old = join(dirs[2], 'set-aside-1')
  expect(readdirSync(old)).toContain('storage')
  await recover([old], { confirm })
  const script = fileURLToPath(new URL('large-ids.js', import.meta.url))
  expect((await promisify(execFile)(process.execPath, [script, old])).stdout).toBe('1,2,10\n')
})

test('a node whose data was quarantined does not bootstrap an empty cluster', async () => {
  const options = {
    dataDir: join(directory, 'only'),
    secret: generateSecret(),
    threads: 'inline',
  } as const
  await (await open({ ...options, bootstrap: true })).close()
  await setDataAside(options.dataDir)
  const peers = await freeAddresses(1)
  const starting = open({ ...options, peers, size: 1, listen: peers })
  await expect(starting.then((ql) => ql.close())).rejects.toThrow('was quarantined')
})
