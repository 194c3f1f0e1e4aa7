// What the directory, MinIO and the simulated S3 all do.

import { randomBytes, randomUUID } from 'node:crypto'
import { expect, test } from 'vitest'
import { readBytes, type ObjectStore } from '../../packages/archive/src/stores/object-store.ts'
import { collect } from '../../packages/archive/src/waiting.ts'

async function* inChunks(bytes: Buffer, failure?: Error): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += 300_007) yield bytes.subarray(at, at + 300_007)
  if (failure) throw failure
}

export function testObjectStore(open: () => ObjectStore): void {
  const folder = (): string => `${randomUUID()}/`

  test('of eight racing creates one wins, and the object has its content', async () => {
    const [store, key] = [open(), `${folder()}a~1/x.seg`]
    const won = await Promise.all(
      Array.from({ length: 8 }, (_, i) => store.create(key, Buffer.from(String(i)))),
    )
    expect(won.filter(Boolean)).toHaveLength(1)
    expect(String(await readBytes(store, key))).toBe(String(won.indexOf(true)))
  })

  test('reads ranges, which end where the object does', async () => {
    const [store, at] = [open(), folder()]
    await store.create(`${at}a`, Buffer.from('0123456789'))
    await store.create(`${at}empty`, new Uint8Array(0))
    const read = async (name: string, offset: number, length: number): Promise<string> =>
      String(await readBytes(store, at + name, { offset, length }))
    expect(await read('a', 2, 3)).toBe('234')
    expect(await read('a', 8, 100)).toBe('89')
    expect(await read('a', 10, 1)).toBe('')
    expect(await read('empty', 0, 100)).toBe('')
    await expect(read('b', 0, 1)).rejects.toMatchObject({
      code: 'ARCHIVE_DAMAGED',
      objects: [`${at}b`],
    })
  })

  test('lists one folder in order, from a name on, and deletes', async () => {
    const [store, at] = [open(), folder()]
    const numbers = Array.from({ length: 60 }, (_, i) => `n${100 + i}`)
    for (const name of ['b/1', 'b/2/3', 'a', ...numbers])
      await store.create(at + name, Buffer.from(name))
    expect(await collect(store.list(at))).toEqual(['a', 'b/', ...numbers])
    expect(await collect(store.list(at, 'n157'))).toEqual(['n158', 'n159'])
    expect(await collect(store.list(`${at}none/`))).toEqual([])
    await store.delete(['b/1', 'b/2/3', 'never', ...numbers].map((name) => at + name))
    expect(await collect(store.list(at))).toEqual(['a'])
  })

  test.each([100, 8 << 20, (8 << 20) + 5])('stores a stream of %i bytes once', async (length) => {
    const [store, key, bytes] = [open(), `${folder()}large`, randomBytes(length)]
    expect(await store.create(key, inChunks(bytes), { timeMs: 1e12 })).toBe(true)
    expect(await store.create(key, inChunks(Buffer.alloc(length)))).toBe(false)
    expect((await readBytes(store, key)).equals(bytes)).toBe(true)
  })

  test('leaves no object if the stream fails', async () => {
    const [store, at, failure] = [open(), folder(), new Error('the source has failed')]
    await expect(store.create(`${at}x`, inChunks(Buffer.alloc(9 << 20), failure))).rejects.toBe(
      failure,
    )
    expect(await collect(store.list(at))).toEqual([])
  })
}
