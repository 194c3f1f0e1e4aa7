import { type DeviceStorage, SyncError } from '@quorumlite/sync'
import { memory } from '@quorumlite/sync/node'
import { expect, test } from 'vitest'
import { SEED } from '../../support/seed.ts'
import { useSharedCluster } from '../../support/shared-cluster.ts'
import { countSnapshots, SyncService } from './sync-service.ts'
import { SEATS, THEATRE } from './theatre.ts'

const run = useSharedCluster(SEED)

/** A storage in which each statement fails for which `fails` is true. */
function failing(fails: (file: string, sql: string) => boolean): DeviceStorage {
  const storage = memory()
  return {
    async open(name) {
      const files = await storage.open(name)
      const connect: typeof files.connect = async (file) => {
        const inner = await files.connect(file)
        const unlessFull = <T>(sql: string, work: () => Promise<T>): Promise<T> =>
          fails(file, sql)
            ? Promise.reject(new SyncError('STORAGE_FAILED', 'the disk is full'))
            : work()
        return {
          get inTransaction() {
            return inner.inTransaction
          },
          run: (sql, ...rest) => unlessFull(sql, () => inner.run(sql, ...rest)),
          runMany: (sql, rows) => unlessFull(sql, () => inner.runMany(sql, rows)),
          runScript: (sql) => unlessFull(sql, () => inner.runScript(sql)),
          close: () => inner.close(),
        }
      }
      return { ...files, connect }
    },
  }
}

test('a mutation that cannot be stored throws, and is not shown', () =>
  run(async (context) => {
    await using service = await SyncService.start(context, THEATRE)
    let isFull = false
    const storage = failing((file, sql) => isFull && file === 'queue' && sql.startsWith('insert'))
    const ann = await service.device('ann', { storage })
    ann.setOnline(false)
    await ann.mutate.book({ seat: 1 })
    isFull = true
    await expect(ann.mutate.book({ seat: 2 })).rejects.toMatchObject({ code: 'STORAGE_FAILED' })
    expect(await ann.query(SEATS)).toEqual([{ seat: 1, owner: 'ann' }])
    expect(ann.status.pending).toBe(1)
  }))

test.for(['queue', 'data-0'])(
  'while %s cannot commit, nothing shows twice, and no outcome is lost',
  (full) =>
    run(async (context) => {
      await using service = await SyncService.start(context, THEATRE)
      let failures = Infinity
      const storage = failing((file, sql) => file === full && sql === 'commit' && failures++ < 2)
      const ann = await service.device('ann', { storage })
      ann.setOnline(false)
      const queued = [
        await ann.mutate.book({ seat: 1 }),
        await ann.mutate.sql(['update sales set count = count + 10']),
      ]
      await service.db.execute("insert into booking values ('b', 1, 'bob')")
      failures = 1
      ann.setOnline(true)
      await service.until(async () => {
        expect(await ann.query('select * from sales')).toEqual([{ count: 11 }])
        return ann.status.pending === 0
      })
      expect(failures).toBeGreaterThan(2)
      expect(await Promise.all(queued.map(({ settled }) => settled))).toMatchObject([
        { status: 'rejected' },
        { status: 'applied' },
      ])
      expect(countSnapshots(ann)).toBe(1)
    }),
)

test('an outcome that the queue could not record is recorded without a further commit of the server', () =>
  run(async (context) => {
    await using service = await SyncService.start(context, THEATRE)
    let failures = Infinity
    const storage = failing((file, sql) => file === 'queue' && sql === 'commit' && failures++ < 1)
    const ann = await service.device('ann', { storage })
    failures = 0
    expect(await (await ann.mutate.book({ seat: 1 })).settled).toEqual({ status: 'applied' })
    expect(failures).toBeGreaterThan(1)
  }))

test('a clear that has failed leaves nobody waiting, and can be repeated', () =>
  run(async (context) => {
    await using service = await SyncService.start(context, THEATRE)
    let isFull = false
    const ann = await service.device('ann', { storage: failing(() => isFull) })
    ann.setOnline(false)
    const { settled } = await ann.mutate.book({ seat: 1 })
    const results = ann.live(SEATS)[Symbol.asyncIterator]()
    await results.next()
    isFull = true
    for (const waiting of [
      () => ann.clear(),
      () => ann.query(SEATS),
      () => settled,
      () => results.next(),
    ])
      await expect(waiting()).rejects.toMatchObject({ code: 'STORAGE_FAILED' })
    expect(ann.status).toMatchObject({ online: false, error: { code: 'STORAGE_FAILED' } })

    isFull = false
    ann.setOnline(true)
    await ann.clear()
    await (
      await ann.mutate.book({ seat: 2 })
    ).settled
    expect(await ann.query(SEATS)).toEqual([{ seat: 2, owner: 'ann' }])
  }))

test(
  'a stream that is not read holds nobody back, and later has every commit',
  { tags: ['nightly'] },
  () =>
    run(async (context) => {
      await using service = await SyncService.start(context, THEATRE)
      const ann = await service.device('ann')
      const chunks = (await service.send('bob', 'pull')).body!.getReader()
      let text = ''
      const readUntil = async (wanted: string): Promise<void> => {
        while (!text.includes(wanted))
          text += Buffer.from((await chunks.read()).value as Uint8Array).toString()
      }
      await readUntil('"current"')
      for (let i = 0; i < 12; i++)
        await service.db.execute(
          `update sales set count = 'step ${i};' || printf('%.*c', 500000, 'x')`,
        )
      await service.untilEqual(ann, 'select substr(count, 1, 8) from sales')
      await readUntil('step 11;')
      expect(text.match(/step \d+|reset/g)).toEqual([
        'reset',
        ...Array.from({ length: 12 }, (_, i) => `step ${i}`),
      ])
    }),
)

test(
  'a commit that is too large to hold in memory leads to a snapshot',
  { tags: ['nightly'] },
  () =>
    run(async (context) => {
      await using service = await SyncService.start(context, THEATRE)
      const ann = await service.device('ann')
      const rows = Array<string>(20).fill('(zeroblob(500000))')
      await service.db.execute(`insert into sales values ${rows.join()}`)
      await service.untilEqual(ann, 'select count(*) from sales')
      expect(countSnapshots(ann)).toBe(2)
    }),
)
