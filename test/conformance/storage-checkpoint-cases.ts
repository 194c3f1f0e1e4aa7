import assert from 'node:assert/strict'

import {
  type StorageContractCase,
  checkpointAt,
  collectAll,
  CONF_STATE,
  contentOf,
  entriesOf,
  deletedPage,
  page,
  pagesOf,
  session,
  writeCheckpoint,
} from './storage-fixtures.ts'

export const checkpointCases: readonly StorageContractCase[] = [
  {
    name: 'a completed checkpoint has state, position and pages',
    async run(create) {
      await using fixture = await create()
      await session(fixture, async (storage) => {
        const group = storage.replica
        await group.append({ entries: entriesOf(2, 1, 8) })
        await writeCheckpoint(group, checkpointAt(6, 2), [
          page(1, 1, 10),
          page(1, 3, 30),
          page(2, 1, 40),
        ])
      })
      await session(fixture, async (storage) => {
        const group = storage.replica
        const { state, ...rest } = group.checkpoint ?? checkpointAt(0, 0)
        assert.deepEqual(rest, { index: 6, term: 2, confState: CONF_STATE })
        assert.equal(new TextDecoder().decode(state), 'state 6')
        assert.deepEqual(group.initialState().confState, CONF_STATE)
        assert.equal(group.initialState().hardState.commit, 6)
        assert.deepEqual(group.snapshot().metadata, { index: 6, term: 2, confState: CONF_STATE })
        assert.deepEqual(group.databasesWithPages(), [1, 2])
        assert.deepEqual(await pagesOf(group, 1), [
          [1, 10],
          [3, 30],
        ])
        assert.deepEqual(await pagesOf(group, 2), [[1, 40]])
        assert.deepEqual(await pagesOf(group, 3), [])
        for await (const [first] of group.readPages(1)) {
          assert.deepEqual([...(first?.hash ?? [])], Array(8).fill(10 ^ 0xff))
          assert.equal(first?.data.length, 4096)
        }
      })
    },
  },
  {
    name: 'an unfinished checkpoint changes nothing',
    async run(create) {
      await using fixture = await create()
      await session(fixture, async (storage) => {
        const group = storage.replica
        await group.append({ entries: entriesOf(1, 1, 9) })
        await writeCheckpoint(group, checkpointAt(3, 1), [page(1, 1, 1), page(1, 2, 1)])
        using writer = group.beginCheckpoint(7)
        // More than one batch, so that some reach the disk.
        const added = Array.from({ length: 100 }, (_, i) => page(5, i + 1, 5))
        await writer.write([page(1, 1, 2), deletedPage(1, 2), ...added])
        assert.deepEqual(await contentOf(writer.mapOf(1)), [[1, 2, 7]])
        assert.deepEqual(await pagesOf(group, 1), [
          [1, 1],
          [2, 1],
        ])
      })
      await session(fixture, async (storage) => {
        const group = storage.replica
        assert.equal(group.checkpoint?.index, 3)
        assert.deepEqual(group.databasesWithPages(), [1])
        assert.deepEqual(await pagesOf(group, 1), [
          [1, 1],
          [2, 1],
        ])
        await writeCheckpoint(group, checkpointAt(9, 1), [page(1, 2, 3)])
      })
      await session(fixture, async (storage) => {
        const group = storage.replica
        assert.equal(group.checkpoint?.index, 9)
        assert.deepEqual(await pagesOf(group, 1), [
          [1, 1],
          [2, 3],
        ])
      })
    },
  },
  {
    name: 'a clone has the pages of its source, and outlives it',
    async run(create) {
      await using fixture = await create()
      await session(fixture, async (storage) => {
        const group = storage.replica
        await group.append({ entries: entriesOf(1, 1, 9) })
        await writeCheckpoint(group, checkpointAt(3, 1), [page(1, 1, 1), page(1, 2, 2)])
        const clone = { database: 2, pgno: 1, throughPgno: Infinity, source: 1 }
        await writeCheckpoint(group, checkpointAt(5, 1), [clone, page(2, 2, 7)])
        assert.equal(storage.counters.writtenPages, 3)
        assert.deepEqual(await pagesOf(group, 1), [
          [1, 1],
          [2, 2],
        ])
        await writeCheckpoint(group, checkpointAt(6, 1), [
          { database: 1, pgno: 1, throughPgno: Infinity },
        ])
        await collectAll(group)
      })
      await session(fixture, async (storage) => {
        assert.deepEqual(storage.replica.databasesWithPages(), [2])
        using pinned = storage.replica.pinCheckpoint()!
        assert.deepEqual(await contentOf(pinned.mapOf(2)), [
          [1, 1, 3],
          [2, 7, 5],
        ])
      })
    },
  },
  {
    name: 'pages are written in several batches, and read in order',
    async run(create) {
      await using fixture = await create()
      const count = 300
      await session(fixture, async (storage) => {
        const group = storage.replica
        await group.append({ entries: entriesOf(1, 1, 1) })
        const pages = Array.from({ length: count }, (_, i) => page(1, count - i, (count - i) % 256))
        await writeCheckpoint(group, checkpointAt(1, 1), pages)
        assert.equal(storage.counters.writtenPages, count)
      })
      await session(fixture, async (storage) => {
        const expected = Array.from({ length: count }, (_, i) => [i + 1, (i + 1) % 256])
        assert.deepEqual(await pagesOf(storage.replica, 1), expected)
      })
    },
  },
  {
    name: 'appends run between the batches of a checkpoint',
    async run(create) {
      await using fixture = await create()
      await session(fixture, async (storage) => {
        const group = storage.replica
        await group.append({ entries: entriesOf(1, 1, 1) })
        using writer = group.beginCheckpoint(1)
        const order: string[] = []
        const pages = Array.from({ length: 500 }, (_, i) => page(1, i + 1, 1))
        const checkpoint = writer.write(pages).then(() => order.push('pages'))
        await group.append({ entries: entriesOf(1, 2, 2) })
        order.push('append')
        await checkpoint
        assert.deepEqual(order, ['append', 'pages'])
      })
    },
  },
  {
    name: 'dropping a database deletes only its pages',
    async run(create) {
      await using fixture = await create()
      await session(fixture, async (storage) => {
        const group = storage.replica
        await group.append({ entries: entriesOf(1, 1, 1) })
        const many = Array.from({ length: 600 }, (_, i) => page(2, i + 1, 1))
        await writeCheckpoint(group, checkpointAt(1, 1), [page(1, 1, 1), ...many, page(3, 1, 3)])
        using writer = group.beginCheckpoint(1)
        writer.keepOnly(new Set([1, 3]))
        assert.deepEqual(group.databasesWithPages(), [1, 2, 3])
        await writer.finish(checkpointAt(1, 1))
        assert.deepEqual(group.databasesWithPages(), [1, 3])
        await collectAll(group)
      })
      await session(fixture, async (storage) => {
        const group = storage.replica
        assert.deepEqual(await pagesOf(group, 2), [])
        assert.deepEqual(await pagesOf(group, 1), [[1, 1]])
        assert.deepEqual(await pagesOf(group, 3), [[1, 3]])
      })
    },
  },
]
