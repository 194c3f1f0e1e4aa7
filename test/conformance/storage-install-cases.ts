import assert from 'node:assert/strict'

import type { ReplicaStorage, NodeStorage } from '@quorumlite/storage'
import {
  type StorageContractCase,
  allEntries,
  checkpointAt,
  collectAll,
  contentOf,
  entriesOf,
  deletedPage,
  page,
  pagesOf,
  plain,
  session,
  writeCheckpoint,
} from './storage-fixtures.ts'

/** Entries 1 to 5 of term 1, a checkpoint at 3 with pages 1 and 2. */
async function prepare(storage: NodeStorage): Promise<ReplicaStorage> {
  const group = storage.replica
  await group.append({ hardState: { term: 1, vote: 1, commit: 3 }, entries: entriesOf(1, 1, 5) })
  await writeCheckpoint(group, checkpointAt(3, 1), [page(1, 1, 1), page(1, 2, 1)])
  return group
}

export const installCases: readonly StorageContractCase[] = [
  {
    name: 'an installed snapshot replaces pages, checkpoint, log and hard state',
    async run(create) {
      await using fixture = await create()
      const check = async (group: ReplicaStorage): Promise<void> => {
        assert.equal(group.checkpoint?.index, 20)
        assert.equal(group.firstIndex(), 21)
        assert.equal(group.term(20), 4)
        assert.deepEqual(group.initialState().hardState, { term: 4, vote: 0, commit: 20 })
        assert.deepEqual(group.databasesWithPages(), [1, 9])
        assert.deepEqual(await pagesOf(group, 1), [[2, 7]])
      }
      await session(fixture, async (storage) => {
        const group = await prepare(storage)
        const staging = await group.beginInstall()
        await staging.putPages([page(1, 2, 7), page(9, 1, 9)])
        assert.deepEqual(await pagesOf(group, 9), [])
        assert.equal(group.checkpoint?.index, 3)
        await staging.finish(checkpointAt(20, 4), { term: 4, vote: 0, commit: 20 })
        await staging.abort()
        assert.equal(group.lastIndex(), 20)
        await check(group)
        await storage.settled()
        await group.append({ entries: entriesOf(4, 21, 22) })
      })
      await session(fixture, async (storage) => {
        await check(storage.replica)
        assert.deepEqual(plain(allEntries(storage.replica)), plain(entriesOf(4, 21, 22)))
      })
    },
  },
  {
    name: 'an installation without hard state replaces only pages and checkpoint, while appends continue',
    async run(create) {
      await using fixture = await create()
      const check = async (group: ReplicaStorage, commit: number): Promise<void> => {
        assert.equal(group.checkpoint?.index, 4)
        assert.equal(group.firstIndex(), 1)
        assert.equal(group.lastIndex(), 7)
        assert.deepEqual(group.initialState().hardState, { term: 2, vote: 2, commit })
        assert.deepEqual(await pagesOf(group, 1), [
          [1, 1],
          [2, 7],
        ])
      }
      await session(fixture, async (storage) => {
        const group = await prepare(storage)
        // An unfinished checkpoint, which was cancelled because its databases were corrupt.
        using cancelled = group.beginCheckpoint(4)
        await cancelled.write([page(1, 1, 6)])
        const staging = await group.beginInstall({ merge: true })
        await staging.putPages([page(1, 2, 7)])
        const hardState = { term: 2, vote: 2, commit: 5 }
        const appended = group.append({ hardState, entries: entriesOf(2, 6, 7) })
        await staging.finish(checkpointAt(4, 1))
        await appended
        await check(group, 5)
      })
      await session(fixture, async (storage) => {
        const group = storage.replica
        assert.equal(group.checkpoint?.index, 4)
        assert.deepEqual(plain(allEntries(group)).length, 7)
      })
    },
  },
  {
    name: 'pages are inspected in order and in batches',
    async run(create) {
      await using fixture = await create()
      await session(fixture, async (storage) => {
        const group = await prepare(storage)
        const first = await group.inspectPages(undefined, 1)
        assert.deepEqual(
          first.pages.map(({ database, pgno }) => [database, pgno]),
          [[1, 1]],
        )
        assert.deepEqual(first.next, { database: 1, pgno: 1 })
        const rest = await group.inspectPages(first.next, 5)
        assert.deepEqual(
          rest.pages.map(({ pgno }) => pgno),
          [2],
        )
        assert.deepEqual([rest.corrupt, rest.next], [[], undefined])
      })
    },
  },
  {
    name: 'a snapshot that was never finished, or was aborted, leaves no pages',
    async run(create) {
      for (const abort of [true, false]) {
        await using fixture = await create()
        await session(fixture, async (storage) => {
          const group = await prepare(storage)
          const staging = await group.beginInstall()
          await staging.putPages([page(1, 2, 7), page(9, 1, 9)])
          if (abort) await staging.abort()
        })
        await session(fixture, async (storage) => {
          const group = storage.replica
          assert.equal(group.checkpoint?.index, 3)
          assert.deepEqual(group.databasesWithPages(), [1])
          // Its pages must not appear in the next snapshot.
          const staging = await group.beginInstall()
          await staging.putPages([page(2, 1, 2)])
          await staging.finish(checkpointAt(30, 5), { term: 5, vote: 0, commit: 30 })
          await storage.settled()
          assert.deepEqual(group.databasesWithPages(), [2])
        })
        await session(fixture, async (storage) => {
          assert.deepEqual(storage.replica.databasesWithPages(), [2])
        })
      }
    },
  },
  {
    name: 'aborting discards pages that are being written',
    async run(create) {
      await using fixture = await create()
      await session(fixture, async (storage) => {
        const group = await prepare(storage)
        const staging = await group.beginInstall()
        const pages = Array.from({ length: 500 }, (_, i) => page(1, i + 1, 5))
        const put = staging.putPages(pages, { through: { database: 1, pgno: 500 }, index: 9 })
        await staging.abort()
        await put
        assert.equal(await group.resumeInstall(), undefined)
        assert.deepEqual(await pagesOf(group, 1), [
          [1, 1],
          [2, 1],
        ])
      })
    },
  },
  {
    name: 'a snapshot at an entry of the log keeps the entries after it',
    async run(create) {
      await using fixture = await create()
      await session(fixture, async (storage) => {
        const group = await prepare(storage)
        const staging = await group.beginInstall()
        await staging.putPages([page(1, 1, 8)])
        await staging.finish(checkpointAt(4, 1), { term: 1, vote: 1, commit: 3 })
        assert.deepEqual(plain(allEntries(group)), plain(entriesOf(1, 5, 5)))
        await group.append({ entries: entriesOf(1, 6, 6) })
        await storage.settled()
      })
      await session(fixture, async (storage) => {
        const group = storage.replica
        assert.equal(group.checkpoint?.index, 4)
        assert.equal(group.initialState().hardState.commit, 4)
        assert.deepEqual(plain(allEntries(group)), plain(entriesOf(1, 5, 6)))
        assert.deepEqual(await pagesOf(group, 1), [[1, 8]])
      })
    },
  },
  {
    name: 'a snapshot into an empty group begins its log',
    async run(create) {
      await using fixture = await create()
      await session(fixture, async (storage) => {
        const staging = await storage.replica.beginInstall()
        await staging.finish(checkpointAt(1, 1), { term: 1, vote: 0, commit: 1 })
      })
      await session(fixture, async (storage) => {
        const group = storage.replica
        assert.equal(group.firstIndex(), 2)
        assert.equal(group.lastIndex(), 1)
        assert.equal(group.term(1), 1)
        assert.deepEqual(group.initialState().confState.voters, [1, 2, 3])
      })
    },
  },
  {
    name: 'an installed snapshot aborts an unfinished checkpoint',
    async run(create) {
      await using fixture = await create()
      await session(fixture, async (storage) => {
        const group = await prepare(storage)
        using writer = group.beginCheckpoint(5)
        await writer.write([page(1, 1, 6)])
        const staging = await group.beginInstall()
        const installed = staging.finish(checkpointAt(9, 2), { term: 2, vote: 0, commit: 9 })
        await assert.rejects(writer.finish(checkpointAt(5, 1)), { code: 'ABORTED' })
        await installed
        await assert.rejects(writer.write([page(1, 2, 6)]), { code: 'ABORTED' })
        assert.equal(group.checkpoint?.index, 9)
        assert.deepEqual(await pagesOf(group, 1), [])
      })
    },
  },
  {
    name: 'a snapshot of changed pages is merged into the existing pages',
    async run(create) {
      await using fixture = await create()
      await session(fixture, async (storage) => {
        const group = await prepare(storage)
        const staging = await group.beginInstall({ merge: true })
        assert.equal(staging.merges, true)
        assert.deepEqual(staging.coverage, { ranges: [], rest: 3 })
        await staging.putPages([deletedPage(1, 1), { ...page(1, 3, 7), changedIndex: 15 }], {
          through: { database: 1, pgno: 3 },
          index: 20,
        })
        assert.deepEqual(await contentOf(staging.mapOf(1)), [
          [2, 1, 3],
          [3, 7, 15],
        ])
        assert.deepEqual(await pagesOf(group, 1), [
          [1, 1],
          [2, 1],
        ])
        await staging.finish(checkpointAt(20, 4), { term: 4, vote: 0, commit: 20 })
        assert.deepEqual(await pagesOf(group, 1), [
          [2, 1],
          [3, 7],
        ])
        assert.equal(group.firstIndex(), 21)
        await storage.settled()
      })
      await session(fixture, async (storage) => {
        const group = storage.replica
        assert.equal(group.checkpoint?.index, 20)
        assert.deepEqual(await pagesOf(group, 1), [
          [2, 1],
          [3, 7],
        ])
        assert.equal(await group.resumeInstall(), undefined)
      })
    },
  },
  {
    name: 'covered pages survive a restart, and another snapshot continues them',
    async run(create) {
      for (const merge of [true, false]) {
        await using fixture = await create()
        await session(fixture, async (storage) => {
          const group = await prepare(storage)
          const staging = await group.beginInstall({ merge })
          await staging.putPages([page(1, 1, 5)], { through: { database: 1, pgno: 9 }, index: 10 })
          await staging.putPages([page(1, 12, 5)])
          await staging.suspend()
          const resumed = await group.resumeInstall()
          assert.deepEqual(resumed?.coverage, staging.coverage)
        })
        await session(fixture, async (storage) => {
          const group = storage.replica
          const staging = await group.resumeInstall()
          assert(staging, 'the snapshot can be resumed')
          assert.equal(staging.merges, merge)
          const rest = merge ? 3 : 0
          const ranges = [{ through: { database: 1, pgno: 9 }, index: 10 }]
          assert.deepEqual(staging.coverage, { ranges, rest })
          const through = { database: 1, pgno: 4 }
          await staging.putPages([page(1, 4, 6)], { through, index: 11 })
          assert.deepEqual(staging.coverage, {
            ranges: [{ through, index: 11 }, ...ranges],
            rest,
          })
          await staging.finish(checkpointAt(11, 1), { term: 1, vote: 1, commit: 11 })
          const below: [number, number][] = merge ? [[2, 1]] : []
          assert.deepEqual(await pagesOf(group, 1), [[1, 5], ...below, [4, 6], [12, 5]])
          await storage.settled()
        })
        await session(fixture, async (storage) => {
          assert.equal(await storage.replica.resumeInstall(), undefined)
        })
      }
    },
  },
  {
    name: 'a suspended snapshot is discarded if the node has a newer checkpoint',
    async run(create) {
      await using fixture = await create()
      await session(fixture, async (storage) => {
        const group = await prepare(storage)
        const staging = await group.beginInstall({ merge: true })
        await staging.putPages([page(1, 1, 5)], { through: { database: 1, pgno: 1 }, index: 4 })
        await staging.suspend()
        await writeCheckpoint(group, checkpointAt(5, 1), [page(1, 1, 6)])
        assert.equal(await group.resumeInstall(), undefined)
        const other = await group.beginInstall({ merge: true })
        assert.deepEqual(await contentOf(other.mapOf(1)), [
          [1, 6, 5],
          [2, 1, 3],
        ])
        await other.abort()
      })
    },
  },
  {
    name: 'a pinned checkpoint does not change, also if it was pinned during the next one',
    async run(create) {
      await using fixture = await create()
      await session(fixture, async (storage) => {
        assert.equal(storage.replica.pinCheckpoint(), undefined)
        const group = await prepare(storage)
        const writer = group.beginCheckpoint(5)
        await writer.write([page(1, 1, 9), page(2, 1, 9)])
        using pinned = group.pinCheckpoint()
        assert(pinned, 'there is a checkpoint')
        await writer.finish(checkpointAt(5, 1))
        writer[Symbol.dispose]()
        await collectAll(group)
        assert.equal(pinned.checkpoint.index, 3)
        assert.deepEqual(await contentOf(pinned.mapOf(1)), [
          [1, 1, 3],
          [2, 1, 3],
        ])
        assert.deepEqual(await contentOf(pinned.mapOf(2)), [])
      })
    },
  },
]
