import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { Prisma, PrismaClient } from '@prisma/client'
import { PrismaQuorumlite } from 'quorumlite/orms/prisma'
import { openLibp2pTransport } from '@quorumlite/transport'
import { connect, freeAddresses, migrate, open, generateSecret } from 'quorumlite'
import { writeMigration } from './schema-engine.js'

const peers = await freeAddresses(3)
const secret = generateSecret()
const waitOptions = { timeoutMs: 120_000, waitForMajority: true }
const nodes = await Promise.all(
  peers.map((address, i) =>
    open({ dataDir: `node-${i}`, peers, listen: [address], secret, client: waitOptions }),
  ),
)
const client = await connect({ addresses: peers, secret, ...waitOptions })

const prismaOf = (database, options) =>
  new PrismaClient({
    adapter: new PrismaQuorumlite(database, options),
    transactionOptions: { maxWait: 120_000, timeout: 120_000 },
  })
const prisma = prismaOf(client)
const embedded = nodes.map(({ db }) => prismaOf(db))
const addPort = (db, name) => db.port.create({ data: { name } })
const portNames = async () =>
  (await prisma.port.findMany({ orderBy: { id: 'asc' } })).map(({ name }) => name)

/** Runs a test on empty tables. */
function check(name, body) {
  return test(name, async () => {
    await prisma.$transaction([prisma.port.deleteMany(), prisma.cargo.deleteMany()])
    await body()
  })
}

await test("migrations of Prisma's engine run once for three processes, and keep the children of a rebuilt table", async () => {
  const adapter = new PrismaQuorumlite(client)
  const schema = readFileSync('prisma/schema.prisma', 'utf8')
  const older = schema.replace(/.*depth.*\n/, '')
  const migrateAll = async () =>
    (await Promise.all(nodes.map(({ db }) => migrate(db, 'prisma/migrations')))).flatMap(
      ({ applied }) => applied,
    )
  await writeMigration(adapter, '20260101_init', undefined, older)
  assert.deepEqual(await migrateAll(), ['20260101_init'])
  await client.execute("insert into Port values (1, 'Oslo'); insert into Ship values ('Fram', 1)")
  assert.match(await writeMigration(adapter, '20260102_depth', older, schema), /DROP TABLE "Port"/)
  assert.deepEqual(await migrateAll(), ['20260102_depth'])
  assert.deepEqual(await prisma.port.findMany({ include: { ships: true } }), [
    { id: 1, name: 'Oslo', depth: 10, ships: [{ name: 'Fram', homeId: 1 }] },
  ])
})

await check('an error says whether the write was committed', async () => {
  const failureOf = (call) => call.then(assert.fail, ({ code, outcome }) => [code, outcome])
  await client.execute("insert into Cargo (id, crates, label) values (1, 0, x'01')")
  const update = (db, crates, more) =>
    db.cargo.update({ where: { id: 1 }, data: { crates, ...more } })
  const crates = async () => (await client.query('select crates from Cargo'))[0].crates
  assert.deepEqual([await failureOf(update(prisma, 1)), await crates()], [['P2023', 'executed'], 1])
  const ships = { create: { name: 'Fram', home: { create: { name: 'Oslo' } } } }
  const rolledBack = [
    () => prisma.$transaction((tx) => update(tx, 2)),
    () => prisma.$transaction([update(prisma, 3), prisma.port.count()]),
    () => update(prisma, 4, { ships }),
    () => prisma.cargo.findMany(),
  ]
  for (const call of rolledBack)
    assert.deepEqual([await failureOf(call()), await crates()], [['P2023', undefined], 1])
})

await check('creates, reads, updates and deletes', async () => {
  const oslo = await addPort(embedded[0], 'Oslo')
  const where = { name: 'Oslo' }
  assert.deepEqual(await embedded[1].port.findUnique({ where }), oslo)
  assert.equal(
    (await embedded[2].port.update({ where, data: { depth: { increment: 2 } } })).depth,
    12,
  )
  assert.equal(
    (await prisma.port.upsert({ where, create: where, update: { depth: 1 } })).id,
    oslo.id,
  )
  await prisma.port.delete({ where })
  await assert.rejects(prisma.port.delete({ where }), { code: 'P2025' })
})

await check('writes many rows, and filters, pages and aggregates them', async () => {
  const data = Array.from({ length: 3000 }, (_, i) => ({ name: `port ${i}`, depth: i % 2 }))
  assert.deepEqual(await prisma.port.createMany({ data }), { count: 3000 })
  assert.equal(
    (await prisma.port.findMany({ where: { name: { in: data.map(({ name }) => name) } } })).length,
    3000,
  )
  const page = { cursor: { name: 'port 7' }, skip: 1, take: 1, select: { name: true } }
  assert.deepEqual(await prisma.port.findMany(page), [{ name: 'port 8' }])
  assert.deepEqual(await prisma.port.aggregate({ _avg: { depth: true }, _count: true }), {
    _avg: { depth: 0.5 },
    _count: 3000,
  })
  const having = { depth: { _sum: { gt: 0 } } }
  assert.deepEqual(await prisma.port.groupBy({ by: 'depth', _count: true, having }), [
    { depth: 1, _count: 1500 },
  ])
  assert.deepEqual(
    await prisma.port.updateMany({ where: { name: { endsWith: '999' } }, data: { depth: 5 } }),
    { count: 3 },
  )
})

for (const [timestampFormat, stored] of [
  ['iso8601', '2001-09-09T01:46:40.000+00:00'],
  ['unixepoch-ms', 1e12],
]) {
  await check(`reads all types as they were written, with ${timestampFormat}`, async () => {
    const { cargo } = prismaOf(client, { timestampFormat })
    const data = {
      id: 1,
      crates: 3,
      serial: 2n ** 63n - 1n,
      tons: 0.1,
      price: new Prisma.Decimal('19.99'),
      insured: true,
      loadedAt: new Date(1e12),
      seal: Uint8Array.of(0, 255),
      papers: { pages: [1, null] },
      state: 'LIQUID',
      label: null,
    }
    const small = { ...data, id: 2, serial: 1n, tons: 2, insured: false, papers: 7 }
    assert.deepEqual(await cargo.createManyAndReturn({ data: [data, small] }), [data, small])
    const { papers: _, ...where } = data
    assert.deepEqual(await cargo.findMany({ where }), [data])
    assert.deepEqual(await cargo.aggregate({ _max: { loadedAt: true } }), {
      _max: { loadedAt: data.loadedAt },
    })
    assert.equal((await client.query('select loadedAt from Cargo'))[0].loadedAt, stored)
  })
}

await check('divides a whole Decimal without losing the fraction', async () => {
  await prisma.cargo.create({ data: { id: 1, price: 99 } })
  const { price } = await prisma.cargo.update({
    where: { id: 1 },
    data: { price: { divide: 100 } },
  })
  assert.equal(String(price), '0.99')
})

await check('writes and reads relations', async () => {
  const ships = { create: [{ name: 'Fram', cargo: { create: { id: 1 } } }, { name: 'Maud' }] }
  await prisma.port.create({ data: { name: 'Oslo', ships } })
  await prisma.ship.update({
    where: { name: 'Maud' },
    data: { cargo: { connect: { id: 1 }, create: { id: 2 } } },
  })
  const found = await prisma.ship.findMany({
    where: { cargo: { some: { id: 2 } } },
    select: {
      home: { select: { name: true } },
      cargo: { select: { _count: true }, orderBy: { id: 'asc' } },
    },
  })
  assert.deepEqual(found, [
    { home: { name: 'Oslo' }, cargo: [{ _count: { ships: 2 } }, { _count: { ships: 1 } }] },
  ])
  await prisma.port.deleteMany()
  assert.equal(await prisma.ship.count(), 0)
})

await check('transactions are atomic and isolated, and nest', async () => {
  await assert.rejects(prisma.$transaction([addPort(prisma, 'Hull'), addPort(prisma, 'Hull')]), {
    code: 'P2002',
  })
  await prisma.$transaction(async (tx) => {
    await tx.$transaction((inner) => addPort(inner, 'Oslo'))
    const undone = tx.$transaction(async (inner) => {
      await addPort(inner, 'Riga')
      throw new Error('undo')
    })
    await assert.rejects(undone, /undo/)
    assert.deepEqual(await portNames(), [])
  })
  assert.deepEqual(await portNames(), ['Oslo'])
})

await check('concurrent transactions lose no update', async () => {
  await addPort(prisma, 'Oslo')
  async function dredge(tx) {
    const { depth } = await tx.port.findFirst()
    await tx.port.updateMany({ data: { depth: depth + 1 } })
  }
  await Promise.all([...embedded, ...embedded].map((each) => each.$transaction(dredge)))
  assert.equal((await prisma.port.findFirst()).depth, 16)
})

await check(
  'a write through the outer client leaves nothing when the transaction times out',
  async () => {
    const nested = { data: { name: 'Hull', ships: { create: { name: 'Fram' } } } }
    for (const write of [() => addPort(prisma, 'Hull'), () => prisma.port.create(nested)]) {
      let outer
      const failing = prisma.$transaction(() => (outer = write().then(() => undefined)), {
        timeout: 1000,
      })
      await assert.rejects(failing)
      await assert.rejects(outer, { code: 'NOT_EXECUTED' })
    }
    await addPort(prisma, 'Oslo')
    assert.deepEqual(await portNames(), ['Oslo'])
  },
)

await check("a transaction gets Prisma's timeout while another process waits", async () => {
  const waiting = []
  await prismaOf(client, { timeoutMs: 2000 }).$transaction(async (tx) => {
    await addPort(tx, 'Oslo')
    waiting.push(addPort(embedded[0], 'Riga').then(() => undefined))
    // The pause is what is tested: it ends when this write has timed out behind the transaction.
    const impatient = nodes[1].db.execute('delete from Port', [], { timeoutMs: 2500 })
    await assert.rejects(impatient, { code: 'NOT_EXECUTED' })
  })
  await Promise.all(waiting)
  assert.deepEqual(await portNames(), ['Oslo', 'Riga'])
})

await check('the write of another caller succeeds after a transaction that throws', async () => {
  const others = []
  const failing = prisma.$transaction(async (tx) => {
    others.push(addPort(prisma, 'Oslo').then(() => undefined))
    await addPort(tx, 'Hull')
    await portNames()
    throw new Error('undo')
  })
  await assert.rejects(failing, /undo/)
  await Promise.all(others)
  assert.deepEqual(await portNames(), ['Oslo'])
})

await check('a pragma that is sent by itself holds for that client', async () => {
  const seeding = prismaOf(client)
  const addOrphan = (db, name) => db.ship.create({ data: { name, homeId: -1 } })
  await seeding.$executeRaw`PRAGMA foreign_keys = OFF`
  await addOrphan(seeding, 'Fram')
  await seeding.$transaction([addOrphan(seeding, 'Maud'), seeding.ship.deleteMany()])
  await assert.rejects(addOrphan(prisma, 'Fram'), { code: 'P2003' })
})

await check('a transaction ignores PRAGMA foreign_keys, as in SQLite', async () => {
  const statements = [
    prisma.$executeRaw`PRAGMA foreign_keys = OFF`,
    prisma.ship.create({ data: { name: 'Fram', homeId: -1 } }),
  ]
  await assert.rejects(prisma.$transaction(statements), { code: 'P2003' })
})

await check('runs raw SQL', async () => {
  assert.equal(await prisma.$executeRaw`insert into Port (name) values (${'Oslo'}), (${'Riga'})`, 2)
  assert.deepEqual(
    await prisma.$queryRaw`delete from Port where name = ${'Riga'} returning depth`,
    [{ depth: 10 }],
  )
  const [big, bytes] = [2n ** 60n + 1n, Uint8Array.of(7)]
  assert.deepEqual(
    await prisma.$queryRaw`select ${big} big, ${bytes} bytes, ${1.5} real, null none`,
    [{ big, bytes, real: 1.5, none: null }],
  )
  assert.deepEqual(
    await prisma.$queryRaw`select count(*) count, min(depth) / ${4} part from Port`,
    [{ count: 1n, part: 2.5 }],
  )
})

await check("errors have Prisma's codes, or keep ours", async () => {
  await addPort(prisma, 'Oslo')
  await assert.rejects(addPort(prisma, 'Oslo'), { code: 'P2002', message: /`name`/ })
  await assert.rejects(prisma.ship.create({ data: { name: 'Fram', homeId: -1 } }), {
    code: 'P2003',
  })
  await assert.rejects(prisma.$queryRaw`nonsense`, { code: 'P2010' })
  await client.createDatabase('other')
  const other = client.database('other')
  await assert.rejects(prismaOf(other).port.findMany(), { code: 'P2021' })
  await other.execute('create table Port (id)')
  await assert.rejects(prismaOf(other).port.findMany(), { code: 'P2022' })
  await assert.rejects(
    addPort(prismaOf(client, { signal: AbortSignal.abort() }), 'Riga'),
    (error) => error.code === 'ABORTED' && error.meta.cause.outcome === 'not-executed',
  )
})

await check('creates, updates and deletes a large row, also if a result is lost', async () => {
  const seal = new Uint8Array(1_200_000).fill(7)
  const { id } = await embedded[0].cargo.create({ data: { crates: 0, seal } })
  const addCrate = (db) => db.cargo.update({ where: { id }, data: { crates: { increment: 1 } } })
  assert.deepEqual((await prisma.$transaction(addCrate)).seal, seal)
  for (const db of embedded) assert.deepEqual((await addCrate(db)).seal, seal)

  const transport = await openLibp2pTransport()
  const openAndLoseLargeFrames = async (...args) => {
    const channel = await transport.open(...args)
    const onFrame = channel.onFrame.bind(channel)
    const filter = (listener) => (frame) =>
      frame.length < 1_000_000 ? listener(frame) : channel.abort(new Error('the frame is lost'))
    channel.onFrame = (listener) => onFrame(listener && filter(listener))
    return channel
  }
  const lossy = await connect({
    addresses: peers,
    secret,
    ...waitOptions,
    transport: { peerId: transport.peerId, open: openAndLoseLargeFrames, close: () => undefined },
  })
  await assert.rejects(
    addCrate(prismaOf(lossy)),
    (error) => error.code === 'RESULT_NOT_KEPT' && error.meta.cause.outcome === 'executed',
  )
  await lossy.close()
  await transport.close()
  assert.equal((await prisma.cargo.delete({ where: { id } })).crates, 5)
})

await check('concurrent transactions let other writes pass, and conflict with P2034', async () => {
  const concurrent = prismaOf(client, { concurrent: true })
  const renaming = concurrent.$transaction(async (tx) => {
    const count = await tx.port.count()
    await addPort(embedded[0], 'Oslo')
    await addPort(tx, `number ${count}`)
  })
  await assert.rejects(renaming, { code: 'P2034' })
  await concurrent.$transaction((tx) => addPort(tx, 'Kiel'))
  assert.deepEqual(await portNames(), ['Oslo', 'Kiel'])
})

await check(
  'a transaction that cannot go on after a failover fails with P2034, and later writes succeed',
  async () => {
    // With a page cache, the random value would be recorded, and the transaction would resume.
    const uncached = await connect({ addresses: peers, secret, ...waitOptions, pageCacheBytes: 0 })
    const lost = prismaOf(uncached).$transaction(async (tx) => {
      await addPort(tx, 'Oslo')
      await tx.$queryRaw`select hex(randomblob(16))`
      await nodes.find(({ node }) => node.nodeId === client.leaderId).close()
      await assert.rejects(addPort(tx, 'Kiel'), { code: 'P2034' })
    })
    await assert.rejects(lost, { code: 'P2034' })
    await uncached.close()
    await addPort(prisma, 'Riga')
    assert.deepEqual(await portNames(), ['Riga'])
  },
)

await client.close()
await Promise.all(nodes.map((node) => node.close()))
