// Loads and restores of files that are many times what a commit, an upload in memory and the page memory hold.

import { buffer } from 'node:stream/consumers'
import { join } from 'node:path'
import type { Client, ImportOptions, ImportProgress, ImportSource } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { makeDirectory, removeDirectory } from '@quorumlite/harness/temporary-directory'
import type { SimulatedScratchDisk } from '@quorumlite/testing'
import { migrate, open } from 'quorumlite'
import { backup, openArchive } from 'quorumlite/archive'
import { afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { scriptToFile } from '../../../packages/cli/src/load/script-to-file.ts'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { RawClient } from '../../support/raw-client.ts'
import { SEED } from '../../support/seed.ts'
import { chunk, tokenOf, wait } from '../limits/scene-steps.ts'

const RESERVE_BYTES = 1 << 20
const LIMITS = {
  transactionPagesMax: 8,
  fragmentBytesMax: 20 << 10,
  importBytesMax: 64 << 10,
  pageMemoryBytes: 256 << 10,
  scratchBytesPerPrincipalMax: 100 << 10,
  diskReserveBytes: RESERVE_BYTES,
  scrubBytesPerSecond: 0,
}
/** Each takes a page. */
const ROWS = 100
const FILL = `create table t (filler);
  insert into t with recursive n (i) as (select 1 union all select i + 1 from n where i < ${ROWS})
  select randomblob(3000) from n`

let file: Uint8Array
beforeAll(async () => void (file = await buffer((await scriptToFile(FILL)).stream())))

describe('in a cluster', () => {
  let cluster: InlineCluster
  let client: Client
  let leader: number

  beforeEach(async () => {
    cluster = await InlineCluster.start({ seed: SEED, node: { limits: LIMITS } })
    client = await cluster.connect()
    leader = await cluster.awaitLeader()
    await cluster.run(client.execute("create table t (filler); insert into t values ('old')"))
  })

  afterEach(async () => {
    await cluster.until(
      () => cluster.running().every((i) => scratchOf(i).openFiles === 0),
      'no scratch files',
    )
    expect(cluster.failures).toEqual([])
    await cluster.run(client.close())
    await cluster.close()
  })

  const replica = (i: number) => cluster.node(i).server.replica
  const scratchOf = (i: number): SimulatedScratchDisk => cluster.machines[i]!.scratch!
  const commits = (i: number): number => replica(i).state.databases.find('main')!.sequence
  const parts = (): number =>
    replica(leader).state.databases.encodeDrafts().drafts[0]?.sequence ?? 0
  const load = (source: ImportSource, options?: ImportOptions, name = 'main'): Promise<string> =>
    client.importDatabase(name, source, { replace: true, ...options }).then(
      () => 'ok',
      ({ code }) => code,
    )

  /** A stream with a pause before each chunk. */
  async function* slowly(pauseMs = 100): AsyncIterable<Uint8Array> {
    for (let at = 0; at < file.length; at += 64 << 10) {
      await new Promise<void>((resolve) => cluster.clock.setTimer(pauseMs, resolve))
      yield file.subarray(at, at + (64 << 10))
    }
  }

  async function expectRows(count: number): Promise<void> {
    const sql = 'select count(*), (select * from pragma_integrity_check) from t'
    for (const i of cluster.running()) {
      const options = { readFrom: replica(i).nodeId, values: true } as const
      expect(await cluster.run(client.query(sql, [], options))).toEqual([[count, 'ok']])
    }
  }

  test(
    'a load is one commit, and may take longer than its timeout while it makes progress',
    { tags: ['nightly'] },
    async () => {
      const before = commits(leader)
      const seen: ImportProgress[] = []
      const options = { timeoutMs: 500, onProgress: (it: ImportProgress) => seen.push(it) }
      const loading = load(() => slowly(200), options)
      await cluster.until(() => seen.length > 2, 'some chunks')
      await cluster.run(client.execute("insert into t values ('meanwhile')"))
      await cluster.until(() => parts() > 0, 'the draft')
      cluster.network.setDelay({ minMs: 40, maxMs: 40 })
      const startedMs = cluster.clock.nowMs()
      expect(await cluster.run(loading)).toBe('ok')
      expect(cluster.clock.nowMs() - startedMs).toBeGreaterThan(options.timeoutMs)
      expect(commits(leader)).toBe(before + 2)
      await expectRows(ROWS)
      const uploaded = seen.filter(({ phase }) => phase === 'uploading')
      expect(uploaded.at(-1)).toEqual({
        phase: 'uploading',
        bytes: file.length,
        bytesTotal: undefined,
      })
      expect(seen.at(-1)).toMatchObject({ phase: 'replicating', bytesTotal: file.length })
    },
  )

  test(
    'a load ends without a trace if it makes no progress, or at its signal',
    { tags: ['nightly'] },
    async () => {
      expect(await cluster.run(load(() => slowly(2_000), { timeoutMs: 1_000 }))).toBe(
        'NOT_EXECUTED',
      )
      const abort = new AbortController()
      const loading = load(file, { signal: abort.signal })
      await cluster.until(() => parts() > 2, 'some parts')
      abort.abort()
      expect(await cluster.run(loading)).toBe('ABORTED')
      await expectRows(1)
    },
  )

  test(
    'the node ends a load without progress whose client is gone',
    { tags: ['nightly'] },
    async () => {
      const holder = await cluster.run(client.begin({ durationMs: 60_000 }))
      const raw = await RawClient.open(cluster, leader, 'gone')
      await raw.openSession()
      const value = { upload: 1, offset: 0, data: file, database: 'main' }
      await raw.ask({ kind: 'importChunk', value })
      const operation = {
        kind: 'import',
        value: { database: 'main', upload: 1, create: false },
      } as const
      raw.send({ kind: 'write', value: { request: raw.key(), operation } }, { timeoutMs: 2_000 })
      await wait({ cluster }, 1_000)
      raw.channel.abort(new Error('the client is gone'))
      await wait({ cluster }, 1_000)
      expect(scratchOf(leader).openFiles).toBe(1)
      await wait({ cluster }, 3_000)
      expect(scratchOf(leader).openFiles).toBe(0)
      await cluster.run(holder.rollback())
    },
  )

  describe.each([
    ['during its upload', () => scratchOf(leader).usedBytes > file.length / 2],
    ['during its draft', () => parts() > 5],
    [
      'before its answer arrives',
      () => replica(leader).state.databases.find('main')!.pageCount > ROWS,
    ],
  ])('a load happens once if, %s,', (_, isDue) => {
    test.each(['crashes', 'hands over'])('the leader %s', async (fault) => {
      const before = commits(leader)
      const loading = load(slowly())
      await cluster.until(isDue, 'that moment')
      const next = (leader + 1) % 3
      if (fault === 'crashes') cluster.crash(leader, 'suffix')
      else await cluster.run(clusterOf(client).transferLeadership(replica(next).nodeId))
      expect(await cluster.run(loading)).toBe('ok')
      await expectRows(ROWS)
      expect(commits(next)).toBe(before + 1)
    })
  })

  test.each([
    [
      'has room for the file, but not for its pages',
      () => void (cluster.machines[leader]!.disk.freeBytes = RESERVE_BYTES + file.length * 1.5),
    ],
    [
      'becomes full',
      () => {
        scratchOf(leader).onOperation = (operation) => {
          if (operation === 'write' && scratchOf(leader).usedBytes > file.length / 2)
            throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' })
        }
      },
    ],
    [
      'of a follower has no room',
      () =>
        void (cluster.machines[(leader + 1) % 3]!.disk.freeBytes = RESERVE_BYTES + file.length / 2),
    ],
  ])('a load changes nothing if the disk %s', async (_, fill) => {
    fill()
    await wait({ cluster }, 1_500)
    for (const name of ['main', 'new'])
      expect(await cluster.run(load(file, {}, name))).toBe('DISK_LOW')
    expect((await cluster.run(client.databases())).map(({ name }) => name)).toEqual(['main'])
    await cluster.run(client.execute("insert into t values ('afterwards')"))
    await expectRows(2)
  })

  describe('a load into a new name', () => {
    const names = async (): Promise<string[]> =>
      (await cluster.run(client.databases())).map(({ name }) => name)

    async function expectNoTrace(): Promise<void> {
      expect(await names()).toEqual(['main'])
      const isGone = (i: number): boolean => replica(i).state.databases.stored().length === 1
      await cluster.until(() => cluster.running().every(isGone), 'the drop')
    }

    test('leaves no database if its file is damaged, and the name is free at once', async () => {
      const damaged = Uint8Array.from(file).fill(0xff, 4096, 8192)
      expect(await cluster.run(load(damaged, {}, 'new'))).toBe('UNSUPPORTED_DATABASE_FILE')
      await expectNoTrace()
      const again = load(damaged, {}, 'new').then(() => load(file, {}, 'new'))
      expect(await cluster.run(again)).toBe('ok')
      await cluster.run(load(damaged, {}, 'copy').then(() => client.copyDatabase('new', 'copy')))
      expect(await names()).toEqual(['main', 'new', 'copy'])
    })

    test.each([false, true])(
      'shows none until it ends; the leader crashes: %s',
      { tags: ['nightly'] },
      async (crashes) => {
        const abort = new AbortController()
        const loading = load(file, { signal: abort.signal }, 'new')
        await cluster.until(() => parts() > 0, 'the draft')
        const write = client.database('new').execute('create table u (x)')
        expect(await cluster.run(Promise.allSettled([write, client.databases()]))).toMatchObject([
          { reason: { code: 'DATABASE_NOT_FOUND' } },
          { value: [{ name: 'main' }] },
        ])
        if (crashes) cluster.crash(leader, 'suffix')
        abort.abort()
        expect(await cluster.run(loading)).not.toBe('ok')
        await cluster.awaitLeader()
        await expectNoTrace()
      },
    )

    test(
      'succeeds beside one that fails, and after a change of the leader',
      { tags: ['nightly'] },
      async () => {
        const loading = load(file, {}, 'new')
        await cluster.until(() => parts() > 0, 'the draft')
        expect(await cluster.run(load(new Uint8Array(9), {}, 'new'))).not.toBe('ok')
        expect(await cluster.run(loading)).toBe('ok')
        const next = load(file, {}, 'next')
        await cluster.until(() => parts() > 0, 'the draft')
        cluster.crash(leader, 'suffix')
        expect(await cluster.run(next)).toBe('ok')
        expect(await names()).toEqual(['main', 'new', 'next'])
      },
    )
  })

  test(
    'the uploads for one database take at most twice its size limit together',
    { tags: ['nightly'] },
    async () => {
      await cluster.run(client.setSizeLimit(128 << 10))
      const raw = await RawClient.open(cluster, leader, 'uploader')
      const upload = (id: number, database: string): Promise<unknown> =>
        raw.ask(chunk(id, 100 << 10, 0, database))
      await upload(1, 'main')
      await upload(2, 'main')
      await expect(upload(3, 'main')).rejects.toMatchObject({
        code: 'TOO_MANY_REQUESTS',
        message: expect.stringContaining('twice its size limit'),
        retryable: true,
      })
      await upload(4, 'other')
      await expect(raw.ask(chunk(4, 1, 100 << 10, 'main'))).rejects.toThrow('the same database')
      // A new start frees what the upload had.
      await upload(2, 'other')
      await upload(3, 'main')
      await cluster.run(raw.channel.close())
    },
  )

  test(
    'an upload ends as soon as it exceeds the quota of a token or the size limit',
    { tags: ['nightly'] },
    async () => {
      const tenant = await cluster.connect({
        secret: undefined,
        token: await tokenOf({ cluster, client }, 'tenant'),
      })
      await expect(
        cluster.run(tenant.importDatabase('main', slowly, { replace: true })),
      ).rejects.toThrow('scratchBytesPerPrincipalMax')
      await cluster.run(tenant.close())
      await cluster.run(client.setSizeLimit(128 << 10))
      expect(await cluster.run(load(file))).toBe('DATABASE_FULL')
      expect(scratchOf(leader).peakBytes).toBeLessThanOrEqual(128 << 10)
    },
  )
})

test(
  'in real threads, a database is restored from its backup, vacuumed, and its table rebuilt',
  { tags: ['nightly'] },
  async () => {
    const directory = makeDirectory('large-loads')
    const limits = {
      pageMemoryBytes: LIMITS.pageMemoryBytes,
      experimental: { importBytesMax: LIMITS.importBytesMax },
    }
    try {
      await using ql = await open({ dataDir: join(directory, 'node'), bootstrap: true, limits })
      await ql.client.importDatabase('main', new Blob([file as Uint8Array<ArrayBuffer>]), {
        replace: true,
      })
      await backup(ql.client, join(directory, 'backup'))
      const archive = await openArchive(join(directory, 'backup'))
      await archive.restoreInto(ql.client, 'main', { as: 'restored' })
      const restored = ql.client.database('restored')
      await restored.execute('vacuum')
      const sql =
        'create table new (filler not null); insert into new select * from t; drop table t'
      await migrate(restored, [{ name: '1', sql }], { baseline: 'none' })
      expect(await restored.query('select * from new')).toEqual(
        await ql.db.query('select * from t'),
      )
    } finally {
      removeDirectory(directory)
    }
  },
)
