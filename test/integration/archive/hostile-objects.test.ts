// Objects of a plain archive with valid checksums and any content, as whoever can write to the
// bucket can make them. Reading them ends with a typed error, in bounded memory.

import { crc32, gunzipSync, gzipSync } from 'node:zlib'
import { clusterOf } from '@quorumlite/cluster'
import {
  ACCESS_RECORDS_MAX,
  DATABASE_PAGES_MAX,
  DATABASES_MAX,
  QuorumliteError,
} from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { decodeLtx } from '../../../packages/extensions/archive/src/ltx/ltx-decoder.ts'
import {
  encodeCatalog,
  readCatalog,
  type ArchiveCatalog,
} from '../../../packages/extensions/archive/src/objects/catalog.ts'
import { Layout } from '../../../packages/extensions/archive/src/objects/object-layout.ts'
import { openStore } from '../../../packages/extensions/archive/src/open-store.ts'
import { collect } from '../../../packages/extensions/archive/src/waiting.ts'
import { SeededRandom } from '../../sim/random.ts'
import type { FakeS3 } from '../../support/fake-s3.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { ArchivedCluster } from './archived-cluster.ts'
import { SMALL_LIMITS } from './workload.ts'

const MUTATIONS = scaled(20, { nightly: 3000 })
const ODD_NUMBERS = [-1, 0, 1, 2, 0.5, 2 ** 28 - 1, 2 ** 32, 2 ** 53 - 1, 1e300]
const ODD_TEXTS = ['', '../../etc', 'main', 'created', 'copied']
const ODD_OTHERS = [null, undefined, true, [], {}, [[]], [null], [[1, 2 ** 28 - 2]]]
const ODD_VALUES = [...ODD_NUMBERS, ...ODD_TEXTS, ...ODD_OTHERS]

// oxlint-disable-next-line typescript/no-explicit-any
type Json = any
/** A segment with its table of contents and its sections uncompressed. */
type OpenSegment = { table: Json; sections: Buffer[] }

/** The last commits are only in segments, and the catalogs have every kind of field. */
async function record(): Promise<ArchivedCluster> {
  const world = await ArchivedCluster.start({ node: { limits: SMALL_LIMITS } })
  const { cluster, client } = world
  await cluster.run(clusterOf(client).access.grant('shop', 'read', 'main'))
  await cluster.run(clusterOf(client).access.createToken('shop'))
  await world.write('main')
  await world.backup()
  await cluster.run(client.createDatabase('gone'))
  await world.write('main')
  await cluster.run(client.dropDatabase('gone'))
  const archiver = await world.follow({ ltxEveryMs: 3_600_000 })
  await world.wait(2_000)
  await cluster.run(client.copyDatabase('main', 'clone'))
  await cluster.run(client.createDatabase('new'))
  await world.write('clone', 'insert into t (v) values (randomblob(60000))')
  await world.wait(1_000)
  await world.write('main')
  await archiver.stop()
  await cluster.close()
  return world
}

function editCatalog(s3: FakeS3, key: string, edit: (catalog: Json) => void): void {
  const catalog = JSON.parse(gunzipSync(s3.objects.get(key)!).toString())
  edit(catalog)
  s3.objects.set(key, gzipSync(JSON.stringify(catalog)))
}

/** The table gets the lengths and checksums of the edited sections, unless `edit` has changed them itself. */
function editSegment(s3: FakeS3, key: string, edit: (segment: OpenSegment) => void): void {
  const bytes = s3.objects.get(key)!
  let at = 12 + bytes.readUInt32LE(4)
  const table = JSON.parse(gunzipSync(bytes.subarray(12, at)).toString())
  const listed = JSON.stringify(table.sections)
  const lengths = (table.sections as number[]).filter((_, i) => i % 3 === 1)
  const sections = lengths.map((length) => gunzipSync(bytes.subarray(at, (at += length))))
  edit({ table, sections })
  const body = sections.map((section) => gzipSync(section))
  if (JSON.stringify(table.sections) === listed)
    body.forEach((it, i) => table.sections.splice(3 * i + 1, 2, it.length, crc32(it)))
  s3.objects.set(key, toSegment(gzipSync(JSON.stringify(table)), body))
}

function toSegment(table: Buffer, body: Buffer[] = []): Buffer {
  const header = Buffer.alloc(12, 'QLSG')
  header.writeUInt32LE(table.length, 4)
  header.writeUInt32LE(crc32(table), 8)
  return Buffer.concat([header, table, ...body])
}

function mutateJson(document: Json, random: SeededRandom): string {
  const places: [Json, string, string][] = []
  const visit = (parent: Json, path: string): void => {
    for (const [name, value] of Object.entries(parent)) {
      places.push([parent, name, `${path}.${name}`])
      if (Object(value) === value) visit(value, `${path}.${name}`)
    }
  }
  visit(document, '')
  const [parent, name, path] = random.pick(places)
  const [otherParent, otherName] = random.pick(places)
  const choices = [random.pick(ODD_VALUES), structuredClone(otherParent[otherName])]
  parent[name] = random.pick(
    typeof parent[name] === 'number' ? [...choices, parent[name] + 1] : choices,
  )
  return `${path} = ${JSON.stringify(parent[name])}`
}

/** Mostly in the headers at the start, where the lengths and counts are. */
function mutateBytes(bytes: Buffer, random: SeededRandom): string {
  const at = 2 * random.below((random.pick([60, 120, bytes.length]) - 4) / 2)
  const value = random.pick([0, 1, 4097, 2 ** 28 - 1, 2 ** 32 - 1, random.below(2 ** 32)])
  if (at + 4 <= bytes.length)
    bytes[random.pick(['writeUInt32LE', 'writeUInt32BE'] as const)](value, at)
  return `byte ${at} = ${value}`
}

test(`${MUTATIONS} random mutations of decoded objects give a result or a typed error`, async () => {
  const world = await record()
  const random = new SeededRandom(SEED)
  const codes = new Set<string>()
  for (let i = 0; i < MUTATIONS; i++) {
    const s3 = world.s3.copy()
    const key = random.pick(
      s3.keys(random.pick([/\.gz$/, /\.gz$/, /\.seg$/, /\.seg$/, /\.seg$/, /\.ltx$/])),
    )
    let what = ''
    if (key.endsWith('.gz')) editCatalog(s3, key, (it) => (what = mutateJson(it, random)))
    else if (key.endsWith('.seg')) {
      editSegment(s3, key, ({ table, sections }) => {
        const isInSection = sections.length > 0 && random.chance(0.5)
        what = isInSection ? mutateBytes(random.pick(sections), random) : mutateJson(table, random)
      })
    } else
      what = mutateBytes(s3.objects.set(key, Buffer.from(s3.objects.get(key)!)).get(key)!, random)
    const archive = await world.open(s3)
    const calls = [
      () => archive.list(),
      () =>
        world.restore(archive, random.pick(['main', 'clone', 'gone']), {
          at: random.pick(['latest', '1s ago']),
        }),
      () => archive.verify(),
      () => archive.prune({ keepMs: 1_000 }),
    ]
    for (const call of calls) {
      await call().catch((error: unknown) => {
        if (!(error instanceof QuorumliteError))
          throw new Error(`${key}: ${what}`, { cause: error })
        codes.add(error.code)
      })
    }
  }
  // A mutation may also describe another valid archive, or one of a later release.
  for (const code of [
    'NOT_IN_ARCHIVE',
    'DATABASE_NOT_FOUND',
    'ARCHIVE_AMBIGUOUS',
    'FORMAT_VERSION',
  ])
    codes.delete(code)
  expect([...codes]).toEqual(['ARCHIVE_DAMAGED'])
})

test(
  'a catalog that gives a database the id of a dropped one is damage',
  { tags: ['nightly'] },
  async () => {
    const world = await record()
    const s3 = world.s3.copy()
    editCatalog(s3, s3.keys(/\.gz$/).at(-1)!, (it) => (it.databases[0].id = it.dropped[0].id))
    await expect((await world.open(s3)).verify()).rejects.toMatchObject({ code: 'ARCHIVE_DAMAGED' })
  },
)

test('objects that are made to exhaust the reader are damage', async () => {
  const world = await record()
  const catalog = world.s3.keys(/\.gz$/).at(-1)!
  const segments = world.s3.keys(/\.seg$/)
  const last = segments.at(-1)!
  /** Members of gzip can follow each other, so a gigabyte takes no time to make. */
  const repeated = (text: string, mib: number): Buffer =>
    Buffer.concat([
      gzipSync('['),
      ...Array<Buffer>(mib).fill(gzipSync(Buffer.alloc(3 << 18, text))),
      gzipSync('0]'),
    ])
  const attacks: [RegExp, (s3: FakeS3) => unknown][] = [
    [/Buffer larger than/, (s3) => s3.objects.set(catalog, repeated(' ', 1400))],
    [/Buffer larger than/, (s3) => s3.objects.set(last, toSegment(repeated(' ', 1400)))],
    [/too many values/, (s3) => s3.objects.set(catalog, repeated('{},', 20))],
    [/is larger than/, (s3) => s3.objects.set(catalog, Buffer.alloc(65 << 20))],
    [/databases is not an array/, (s3) => editCatalog(s3, catalog, (it) => (it.databases = null))],
    [
      /databases\[0\].name is not/,
      (s3) => editCatalog(s3, catalog, (it) => (it.databases[0].name = '../x')),
    ],
    // The message must not repeat the value, which could control a terminal.
    [
      /parent is not of type Object(?!.*2J)/,
      (s3) => editCatalog(s3, catalog, (it) => (it.parent = '\u001B[2J')),
    ],
    [
      /pages or files that are out of range/,
      (s3) => editCatalog(s3, catalog, (it) => (it.databases[0].base.holes = [[1, 2 ** 27]])),
    ],
    [
      /pages are missing/,
      (s3) =>
        editCatalog(s3, catalog, (it) => (it.databases[0].base.pageCount = DATABASE_PAGES_MAX)),
    ],
    [
      /out-of-range changes/,
      (s3) => editSegment(s3, last, ({ table }) => (table.through = table.after)),
    ],
    [
      /oversized sections/,
      (s3) => editSegment(s3, last, ({ table }) => (table.sections[1] = 2 ** 40)),
    ],
    [
      /incorrect pages/,
      (s3) =>
        editSegment(s3, last, ({ sections }) =>
          sections[0]!.writeUInt32LE(DATABASE_PAGES_MAX, 16 + 4),
        ),
    ],
  ]
  for (const [message, attack] of attacks) {
    const s3 = world.s3.copy()
    attack(s3)
    await expect((await world.open(s3)).verify(), String(attack)).rejects.toMatchObject({
      code: 'ARCHIVE_DAMAGED',
      message: expect.stringMatching(message),
    })
  }

  // A database that is its own copy, and a time that no Date can have.
  const s3 = world.s3.copy()
  for (const key of segments)
    editSegment(s3, key, ({ table }) => {
      for (const event of table.events)
        if (event.kind === 'copied') event.sourceId = event.database.id
    })
  s3.objects.set(
    catalog.replace(
      /[^/]+$/,
      `${'0'.repeat(16)}-${'001f'.padEnd(16, 'f')}-${'0'.repeat(16)}.json.gz`,
    ),
    Buffer.alloc(0),
  )
  await expect((await world.open(s3)).verify()).rejects.toBeInstanceOf(QuorumliteError)

  const key = s3.keys(/main~1\/0009\/.*\.ltx$/)[0]!
  async function* endless(): AsyncGenerator<Uint8Array> {
    yield s3.objects.get(key)!
    for (;;) yield Buffer.alloc(1 << 16)
  }
  const file = { key, isSnapshot: true, minTxid: 1, maxTxid: Number.parseInt(key.slice(-20), 16) }
  await expect(collect(decodeLtx(file, 1, endless()))).rejects.toThrow(/is corrupt after page/)
})

test(
  'the catalog of the largest cluster is accepted, and one that would be refused is not written',
  { tags: ['nightly'] },
  async () => {
    const world = await record()
    const s3 = world.s3.copy()
    const store = openStore(s3.url, s3.options, new AbortController().signal)
    const layout = new Layout(store, s3.keys(/\.gz$/)[0]!.split('/')[0]!)
    const model = await readCatalog(layout, (await layout.listCatalogs()).catalogs.at(-1)!)
    const withHoles = (count: number): ArchiveCatalog => {
      const [entry] = model.databases
      const holes = Array.from({ length: count }, (_, i) => [100_000 + 2 * i, 1] as const)
      const base = { ...entry!.base, pageCount: 200_000, holes }
      const named = Array.from({ length: DATABASES_MAX }, (_, i) => ({
        id: i + 1,
        name: `${i}`.padEnd(64, 'x'),
      }))
      return {
        ...model,
        databases: named.map((each) => ({ ...entry!, ...each, base })),
        dropped: named.map((each) => ({ ...model.dropped[0]!, ...each })),
        tokens: Array.from({ length: ACCESS_RECORDS_MAX }, (_, i) => ({
          ...model.tokens[0]!,
          id: `${i}`.padStart(16, '0'),
          principal: 'p'.repeat(64),
        })),
      }
    }
    s3.objects.set(layout.catalog(model), Buffer.from(encodeCatalog(layout, withHoles(50))))
    expect((await readCatalog(layout, model)).databases.length).toBe(DATABASES_MAX)
    expect(() => encodeCatalog(layout, withHoles(100))).toThrow(/too large to restore/)
  },
)
