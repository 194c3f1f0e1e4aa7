// Random changes by several writers, with retained roots and a garbage collection that runs
// concurrently. Each root is compared with a plain map of pages.

import assert from 'node:assert/strict'

import {
  BlockPages,
  BlockStore,
  decodeRoots,
  encodeRoots,
  GarbageCollector,
  type PageChange,
  PageMap,
  type Roots,
  RootWriter,
} from '@quorumlite/pages'
import { createSimulatedDisk } from '@quorumlite/testing'
import { it } from 'vitest'

import { seeds } from '../../support/seed.ts'
import { reachableBlocks, seededRandom, storedBlocks } from '../storage/fixtures.ts'

const DATABASES = [1, 2, 3]
const FAN_OUTS = [2, 3, 4, 7, 16, 128]

type Random = ReturnType<typeof seededRandom>

/** By database and page number: the serial number of the write, from which the page follows. */
type Model = Map<number, Map<number, number>>

interface Version extends Disposable {
  readonly roots: Roots
  readonly model: Model
}

/** Above 2^32, to use all bytes of the field. */
const changedIndexOf = (serial: number): number => serial * 2 ** 31
const hashOf = (serial: number): bigint => BigInt.asUintN(64, BigInt(serial) * 0x9e3779b97f4a7c15n)

class World {
  readonly #random: Random
  readonly #blocks: BlockStore
  readonly versions: Version[] = []
  /** One for all versions, so that they share its cache. */
  readonly #source: BlockPages
  #serial = 0

  constructor(random: Random, blocks: BlockStore) {
    this.#source = new BlockPages((block) => blocks.readSync(block))
    this.#random = random
    this.#blocks = blocks
  }

  /** Changes a random version, and retains the result or abandons it. */
  async writeVersion(): Promise<void> {
    const random = this.#random
    const base = this.versions[random.integer(this.versions.length)]
    const model: Model = new Map(DATABASES.map((id) => [id, new Map(base?.model.get(id))]))
    using writer = new RootWriter(this.#blocks, base?.roots ?? new Map())
    for (let writes = 1 + random.integer(3); writes > 0; writes--) {
      await writer.write(
        Array.from({ length: 1 + random.integer(3) }, () => this.#change(model)).flat(),
      )
      if (random.integer(2) === 0) await writer.persist()
      const database = 1 + random.integer(3)
      if (random.integer(4) === 0) await verify(writer.mapOf(database), model)
      if (random.integer(4) === 0) this.#setRoot(writer, model, database)
      if (random.integer(12) > 0) continue
      writer.keepOnly(new Set(DATABASES.filter((id) => id !== database)))
      model.set(database, new Map())
    }
    const roots = decodeRoots(encodeRoots(await writer.persist()))
    if (random.integer(5) === 0) return
    this.versions.push({ roots, model, ...this.#blocks.retain(roots.values()) })
    if (this.versions.length <= 3) return
    using released = this.versions.splice(random.integer(4), 1)[0]!
    await this.verify(released)
  }

  async verify(version: Version): Promise<void> {
    for (const map of this.mapsOf(version)) {
      await verify(map, version.model)
      const pages = version.model.get(map.database)!
      const others = [...Array.from({ length: 20 }, () => this.#pgno()), 2 ** 28 - 1]
      for (const pgno of [...pages.keys(), ...others]) this.#verifyPage(map, pgno, pages.get(pgno))
    }
  }

  mapsOf({ roots }: Version): PageMap[] {
    return DATABASES.map((id) => new PageMap(this.#blocks, id, roots.get(id)))
  }

  #verifyPage({ encodedRoot }: PageMap, pgno: number, serial: number | undefined): void {
    const hash = Buffer.alloc(8)
    const page = this.#random.integer(2) === 0 ? Buffer.alloc(`${serial}`.length) : undefined
    assert.equal(this.#source.read(encodedRoot, pgno, hash, page), serial !== undefined)
    if (serial === undefined) return
    assert.equal(hash.readBigUInt64LE(), hashOf(serial))
    if (page) assert.equal(page.toString(), `${serial}`)
  }

  /** Takes a database of any version, which may be released while the writer is open. */
  #setRoot(writer: RootWriter, model: Model, database: number): void {
    const version = this.versions[this.#random.integer(this.versions.length)]
    if (!version) return
    const source = this.mapsOf(version)[this.#random.integer(3)]!
    writer.setRoot(database, source.encodedRoot)
    model.set(database, new Map(version.model.get(source.database)))
  }

  /** Also applies it to the model. */
  #change(model: Model): PageChange[] {
    const random = this.#random
    const database = 1 + random.integer(3)
    const pages = model.get(database)!
    const pgno = this.#pgno()
    if (random.integer(3) > 0) {
      return Array.from({ length: 1 + random.integer(12) }, (_, i) => {
        const page = { database, pgno: pgno + i }
        pages.delete(page.pgno)
        if (random.integer(6) === 0) return { ...page, data: undefined, hash: undefined }
        const serial = ++this.#serial
        pages.set(page.pgno, serial)
        const hash = Buffer.alloc(8)
        hash.writeBigUInt64LE(hashOf(serial))
        return {
          ...page,
          data: Buffer.from(`${serial}`),
          hash,
          changedIndex: changedIndexOf(serial),
        }
      })
    }
    const first = random.integer(3) === 0 ? 1 : pgno
    const throughPgno = random.integer(2) === 0 ? Infinity : Math.max(first, this.#pgno())
    const source = [...DATABASES, undefined][random.integer(4)]
    const isWithin = ([each]: [number, number]): boolean => each >= first && each <= throughPgno
    const shared = [...(model.get(source ?? 0) ?? [])].filter(isWithin)
    model.set(database, new Map([...[...pages].filter((page) => !isWithin(page)), ...shared]))
    return [{ database, pgno: first, throughPgno, source }]
  }

  /** Mostly low, or at the end of a subtree. */
  #pgno(): number {
    const random = this.#random
    if (random.integer(2) === 0) return 1 + random.integer(30)
    return Math.max(1, this.#blocks.fanOut ** random.integer(4) + random.integer(5) - 3)
  }
}

async function verify(map: PageMap, model: Model): Promise<void> {
  const expected = [...model.get(map.database)!].sort(([a], [b]) => a - b)
  const found: string[] = []
  for await (const batch of map.pages()) {
    for (const { pgno, data, hash, changedIndex } of batch) {
      found.push(
        [pgno, Buffer.from(data), Buffer.from(hash).readBigUInt64LE(), changedIndex].join(),
      )
    }
  }
  assert.deepEqual(
    found,
    expected.map(([pgno, serial]) => [pgno, serial, hashOf(serial), changedIndexOf(serial)].join()),
  )
  const serials = expected.map(([, serial]) => serial)
  assert.equal(map.root?.pages ?? 0, serials.length)
  assert.equal(
    map.root?.hash ?? 0n,
    serials.reduce((xor, serial) => xor ^ hashOf(serial), 0n),
  )
  assert.equal(map.root?.changedIndex ?? 0, changedIndexOf(Math.max(0, ...serials)))
}

/** Delays each operation of the disk by a random number of microtasks, some of them for long. */
function delayed(random: Random): (resume: () => void) => void {
  return (resume) => {
    let delay = Promise.resolve()
    for (let i = random.integer(random.integer(30) === 0 ? 600 : 4); i > 0; i--)
      delay = delay.then()
    void delay.then(resume)
  }
}

it.each(seeds(18))(
  'retained roots keep their pages, and nothing else stays, seed %i',
  async (seed) => {
    const random = seededRandom(seed)
    const disk = createSimulatedDisk({ random, schedule: delayed(random) })
    await using level = disk.openLevel('blocks')
    const fanOut = FAN_OUTS[seed % FAN_OUTS.length]!
    const blocks = await BlockStore.open(level, {
      fanOut,
      nextBlock: 1,
      onWriteFailed: (cause) => cause as Error,
    })
    const collector = new GarbageCollector(blocks)
    const world = new World(random, blocks)
    let writers = 3
    const write = async (): Promise<void> => {
      for (let i = 0; i < 12; i++) await world.writeVersion()
    }
    const collect = async (): Promise<void> => {
      for (collector.request(); writers > 0; collector.request()) await collector.step()
      while (collector.mayHaveWork) await collector.step()
    }
    await Promise.all([
      collect(),
      ...Array.from({ length: writers }, () => write().finally(() => writers--)),
    ])
    for (;;) {
      collector.request()
      while (collector.mayHaveWork) await collector.step()
      const maps = world.versions.flatMap((version) => world.mapsOf(version))
      assert.deepEqual(storedBlocks(disk), await reachableBlocks(maps))
      using version = world.versions.pop()
      if (!version) return
      await world.verify(version)
    }
  },
)
