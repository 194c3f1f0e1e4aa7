import { Budget, FairQueue, type Holding, UNAUTHENTICATED } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import {
  lastForwarded,
  toClientAddress,
} from '../../../packages/extensions/http/src/exchange/client-address.ts'
import { DEFAULT_LIMITS } from '../../../packages/extensions/http/src/options.ts'

function setUp() {
  const budget = new Budget({ ...DEFAULT_LIMITS, memoryBytesMax: 1000, connectionsMax: 4 })
  const open = (principal: string, ip: string, bytes = 0, isWaiting = true): Holding => {
    const holding = budget.open(principal, toClientAddress(ip), {
      isWaiting,
      giveWay: () => undefined,
    })
    expect(holding.tryHold(bytes)).toBe(true)
    return holding
  }
  return { budget, open }
}

const closed = (...holdings: Holding[]): boolean[] => holdings.map(({ isClosed }) => isClosed)

test('one address may use all that its principal may, and is then refused', () => {
  const { budget, open } = setUp()
  const all = Array.from({ length: 75 }, () => open('app', '10.0.0.1', 10))
  expect(open('app', '10.0.0.1').tryHold(10)).toBe(false)
  expect(closed(...all)).not.toContain(true)
  for (const holding of all) holding.close()
  expect(budget.bytes).toBe(0)
})

test('the principal that has the most gives way to one that has less, and not the other way', () => {
  const { open } = setUp()
  const [small, large] = [open('hog', '10.0.0.1', 150), open('hog', '10.0.0.1', 600)]
  const other = open('app', '10.0.0.1', 400)
  expect(closed(small, large, other)).toEqual([false, true, false])
  expect(open('hog', '10.0.0.1').tryHold(500)).toBe(false)
  expect(closed(small, other)).toEqual([false, false])
})

test('an address that blocks its principal gives way, unless its request is running', () => {
  const { open } = setUp()
  const [running, unread] = [open('page', '10.0.0.1', 500, false), open('page', '10.0.0.1', 250)]
  const other = open('page', '10.0.0.2', 100)
  expect([other.tryHold(200), ...closed(running, unread)]).toEqual([false, false, true])
})

test('unauthenticated clients displace only each other, and a whole IPv6 site counts as one', () => {
  const { open } = setUp()
  const [principal, honest] = [
    open('app', '10.0.0.1', 750),
    open(UNAUTHENTICATED, '2001:db8:2::1', 60),
  ]
  for (let i = 0; i < 100; i++) open(UNAUTHENTICATED, `2001:db8:1:${i}::1`, 10)
  expect(closed(principal, honest)).toEqual([false, false])
})

test('a new connection replaces an idle unauthenticated one', () => {
  const { budget, open } = setUp()
  const all = ['app', 'app', 'app', UNAUTHENTICATED, UNAUTHENTICATED].map((principal) => {
    const holding = open(principal, '10.0.0.1')
    budget.addConnection(holding)
    return holding
  })
  expect(closed(...all)).toEqual([false, false, false, true, false])
})

test('principals get equal time, however many addresses and requests they have', () => {
  const { open } = setUp()
  const queue = new FairQueue<[Holding, number]>(true)
  const add = (holding: Holding, ms: number): unknown => queue.add(holding.path, [holding, ms])
  const light = open('light', '10.0.0.1')
  add(light, 0.25)
  for (let i = 0; i < 50; i++) add(open('heavy', `10.0.1.${i}`), 10)
  let [lightMs, allMs] = [0, 0]
  while (allMs < 2000) {
    const [holding, ms] = queue.take()!
    for (const account of holding.path) account.creditMs -= ms
    allMs += ms
    if (holding === light) lightMs += ms
    add(holding, ms)
  }
  expect(lightMs / allMs).toBeCloseTo(0.5, 1)
})

test.each([
  ['1.1.1.1, 10.0.0.1', ['10.0.0.1']],
  ['10.0.0.1:4711', ['10.0.0.1']],
  ['::ffff:10.0.0.1', ['10.0.0.1']],
  ['[2001:DB8::0001]:80', ['8193:3512:0', '8193:3512:0:0']],
  ['1::2:3:4:5:6:7', ['1:0:2', '1:0:2:3']],
  ['10.0.0.1, by admin', undefined],
])('X-Forwarded-For %s has the accounts %j', (header, networks) => {
  expect(lastForwarded(header)?.networks).toEqual(networks)
})
