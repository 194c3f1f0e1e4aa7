import { createSeededRandom, randomInteger, type Random } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import { scaled } from '../../../support/scale.mjs'
import { seeds } from '../../../support/seed.ts'
import { History, PagePeer } from '../support/page-peer.ts'

const RUNS = scaled(8, { nightly: 80 })
const STEPS = 120

function range(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, i) => first + i)
}

function change(history: History, random: Random): void {
  const between = (min: number, max: number): number => randomInteger(random, min, max)
  const { databases } = history
  const database = databases[between(0, Math.max(0, databases.length - 1))]
  if (database && random.next() < 0.15) {
    if (database.target) return history.adopt(database)
    if (random.next() < 0.7) return void history.create(database, database.id)
    return history.commit(history.create(undefined, database.id), 1, [1])
  }
  const choice = random.next()
  if (!database || choice < 0.03) return history.commit(history.create(), 1, [1])
  const { id, pageCount } = database
  if (choice < 0.25) return databases.length < 6 ? void history.create(database) : history.drop(id)
  if (choice < 0.3) return history.drop(id)
  if (choice < 0.45) return history.commit(id, between(1, pageCount), [])
  if (choice < 0.7) return history.commit(id, pageCount, [between(1, pageCount)])
  // More pages than one chunk has, now and then.
  const grown = pageCount + between(1, pageCount < 60 && choice > 0.9 ? 150 : 10)
  const density = [0, 0.5, 1, 1][between(0, 3)]!
  history.commit(
    id,
    grown,
    range(pageCount + 1, grown).filter(() => random.next() < density),
  )
}

test('after any history and any interrupted transfers, a receiver has the pages of the sender', async () => {
  const totals = { resumed: 0, ranges: 0 }
  for (const seed of seeds(RUNS)) {
    const random = createSeededRandom(seed)
    const history = new History()
    const fanOut = (): number => randomInteger(random, 2, 9)
    const peers = await Promise.all(range(0, 2).map(() => new PagePeer(history, fanOut()).open()))
    for (let step = 0; step < STEPS; step++) {
      for (let n = randomInteger(random, 0, 3); n > 0; n--) change(history, random)
      const at = randomInteger(random, 0, 2)
      const [peer, sender] = [peers[at]!, peers[(at + randomInteger(random, 1, 2)) % 3]!]
      const { index } = peer
      // The last peer is often far behind, and has only what it received.
      if (at < 2 && random.next() < 0.6) await peer.checkpoint()
      else {
        await peer.receive(sender, {
          chunksMax: random.next() < 0.7 ? randomInteger(random, 1, 5) : Infinity,
          sharesRanges: random.next() < 0.9,
          crashes: random.next() < 0.2,
        })
      }
      if (random.next() < 0.1) await peer.collectGarbage()
      if (peer.index === index) continue
      const [found, expected] = await peer.compare()
      expect(found, `seed ${seed}, step ${step}`).toBe(expected)
    }
    for (const { resumed, rangesReceived } of peers) {
      totals.resumed += resumed
      totals.ranges += rangesReceived
    }
  }
  expect(Math.min(totals.resumed, totals.ranges)).toBeGreaterThan(0)
})

test('the sender reads only the changed pages and the map blocks above them', async () => {
  const history = new History()
  const sender = await new PagePeer(history, 4).open()
  const receiver = await new PagePeer(history, 5).open()
  const id = history.create()
  history.commit(id, 256, range(1, 256))
  history.create(history.databases[0])
  await sender.checkpoint()
  await receiver.receive(sender)
  expect([sender.pagesRead, receiver.pagesReceived]).toEqual([256, 256])
  history.commit(id, 256, [7, 200])
  await sender.checkpoint()
  sender.pagesRead = sender.blocksRead = 0
  await receiver.receive(sender)
  // The root, and three more levels above each page.
  expect([sender.pagesRead, sender.blocksRead]).toEqual([2, 2 + 1 + 2 * 3])
  const [found, expected] = await receiver.compare()
  expect(found).toBe(expected)
})

test.each([
  ['before the draft', 0, 4],
  ['while the draft was open', 1, 4],
  ['after the adoption', 2, 0],
])(
  'a peer with a checkpoint from %s gets the adopted pages, and no others',
  async (_, at, sent) => {
    const history = new History()
    const sender = await new PagePeer(history, 4).open()
    const receiver = await new PagePeer(history, 4).open()
    const [target, other] = [history.create(), history.create()]
    const steps = [
      () => [target, other].forEach((id) => history.commit(id, 64, range(1, 64))),
      () => {
        history.commit(history.create(history.databases[0], target), 65, [1, 30, 65])
        history.commit(target, 66, [1, 12, 66])
        history.commit(other, 64, at === 0 ? [] : [5])
      },
      () => history.adopt(history.databases[2]!),
      () => history.commit(other, 64, []),
    ]
    for (const [i, step] of steps.entries()) {
      step()
      await sender.checkpoint()
      if (i <= at) await receiver.checkpoint()
    }
    await receiver.receive(sender)
    const [found, expected] = await receiver.compare()
    expect(found).toBe(expected)
    expect(receiver.pagesReceived).toBe(sent)
  },
)
