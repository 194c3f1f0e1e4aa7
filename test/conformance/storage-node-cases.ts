import assert from 'node:assert/strict'

import type { NodeIdentity } from '@quorumlite/storage'
import { type StorageContractCase, entriesOf, session } from './storage-fixtures.ts'

const IDENTITY: NodeIdentity = {
  nodeId: 7,
  clusterId: 'c0ffee',
  peerId: '12D3KooW',
  members: [
    {
      nodeId: 7,
      peerId: '12D3KooW',
      storageId: 'ab',
      addresses: ['/ip4/127.0.0.1/tcp/1'],
      name: 'ü',
    },
  ],
}

export const nodeCases: readonly StorageContractCase[] = [
  {
    name: 'a new storage is empty and has a permanent storage id',
    async run(create) {
      await using fixture = await create()
      const first = await session(fixture, async (storage) => {
        assert.equal(storage.identity, undefined)
        assert.equal(storage.failed, undefined)
        const group = storage.replica
        assert.deepEqual(group.initialState().hardState, { term: 0, vote: 0, commit: 0 })
        assert.equal(group.firstIndex(), 1)
        assert.equal(group.lastIndex(), 0)
        assert.equal(group.term(0), 0)
        assert.equal(group.checkpoint, undefined)
        return storage.storageId
      })
      assert.match(first, /^[0-9a-f]{32}$/)
      assert.equal(await session(fixture, async (storage) => storage.storageId), first)
    },
  },
  {
    name: 'the identity is durable, and is replaced as a whole',
    async run(create) {
      await using fixture = await create()
      const storageId = await session(fixture, async (storage) => {
        await storage.writeIdentity({ ...IDENTITY, nodeId: 1 })
        await storage.writeIdentity(IDENTITY)
        assert.deepEqual(storage.identity, IDENTITY)
        return storage.storageId
      })
      await session(fixture, async (storage) => {
        assert.deepEqual(storage.identity, IDENTITY)
        assert.equal(storage.storageId, storageId)
      })
    },
  },
  {
    name: 'updates of the identity that are in progress undo neither each other, nor does closing',
    async run(create) {
      await using fixture = await create()
      await session(fixture, async (storage) => {
        await storage.writeIdentity(IDENTITY)
        void storage.updateIdentity({ keyGeneration: 7 })
        void storage.updateIdentity({ foundingVersion: 3 })
      })
      await session(fixture, async (storage) => {
        assert.deepEqual(storage.identity, { ...IDENTITY, keyGeneration: 7, foundingVersion: 3 })
      })
    },
  },
  {
    name: 'a closed storage rejects writes with CLOSED, and can be closed again',
    async run(create) {
      await using fixture = await create()
      const storage = await fixture.open()
      await storage.close()
      await storage.close()
      const closed = { code: 'CLOSED' }
      await assert.rejects(storage.replica.append({ entries: entriesOf(1, 1, 1) }), closed)
      await assert.rejects(storage.writeIdentity(IDENTITY), closed)
    },
  },
  {
    name: 'every acknowledged write was one synced write',
    async run(create) {
      await using fixture = await create()
      await session(fixture, async (storage) => {
        const before = storage.counters.syncedWrites
        const group = storage.replica
        for (let index = 1; index <= 20; index += 2) {
          await group.append({
            hardState: { term: 1, vote: 1, commit: index - 1 },
            entries: entriesOf(1, index, index + 1),
          })
        }
        assert.equal(storage.counters.syncedWrites, before + 10)
        assert.equal(storage.counters.appends, 10)
        assert.equal(storage.counters.appendedEntries, 20)
      })
    },
  },
]
