import { describe, expect, test } from 'vitest'
import { checkBank } from '../../checkers/bank.ts'
import { type CounterRead, checkCounter, type Increment } from '../../checkers/counter.ts'
import { type Addition, checkSet, type SetRead } from '../../checkers/set.ts'
import { SeededRandom } from '../../sim/random.ts'

describe('the bank', () => {
  test('has the same total in every read', () => {
    const reads = [
      [10, 20, 30],
      [0, 60, 0],
    ].map((balances, at) => ({ at, balances }))
    expect(checkBank(reads, 60)).toEqual([])
  })
  test.each([
    ['money that is lost', [10, 20, 29]],
    ['money from nowhere', [10, 20, 31]],
    ['a balance below zero', [-1, 31, 30]],
    ['only the debit of a transfer', [5, 20, 30]],
    ['only the credit of a transfer', [10, 25, 30]],
    ['an account that is missing', [30, 20]],
  ])('shows %s', (_name, balances) => {
    expect(checkBank([{ at: 0, balances }], 60)).toHaveLength(1)
  })
})

describe('a set', () => {
  const added = (element: number, call: number, end = call + 1): Addition => ({
    element,
    call,
    return: end,
    outcome: end === Infinity ? 'unknown' : 'added',
  })
  const refused = (element: number): Addition => ({
    element,
    call: 0,
    return: 1,
    outcome: 'not added',
  })
  const found = (call: number, ...elements: number[]): SetRead => ({
    call,
    return: call + 1,
    elements,
  })

  test('has all acknowledged elements, and may have others with an unknown outcome', () => {
    const additions = [added(1, 0), added(2, 0, Infinity), added(3, 0, Infinity), refused(4)]
    expect(checkSet(additions, [found(5, 1, 2)])).toEqual([])
  })
  test('may lack elements that are added at the same time', () => {
    expect(checkSet([added(1, 0, 10)], [found(5), found(6, 1)])).toEqual([])
  })
  test.each<[string, Addition[], SetRead]>([
    ['an element that is lost', [added(1, 0)], found(5)],
    ['one that is there twice', [added(1, 0)], found(5, 1, 1)],
    ['an element whose addition had failed', [refused(1)], found(5, 1)],
    ['an unknown element', [], found(5, 1)],
    ['one that was not added yet', [added(1, 10)], found(5, 1)],
    ['one that is lost among others', [added(1, 0), added(2, 0), added(3, 4, 9)], found(5, 1, 3)],
  ])('shows %s', (_name, additions, read) => {
    expect(checkSet(additions, [read])).toHaveLength(1)
  })
})

describe('a counter', () => {
  const up = (call: number, value: number | undefined, end = call + 1): Increment => ({
    call,
    return: end,
    value,
    outcome: end === Infinity ? 'unknown' : value === undefined ? 'not counted' : 'counted',
  })
  const seen = (call: number, value: number): CounterRead => ({ call, return: call + 1, value })

  test('counts all acknowledged increments, and may count others with an unknown outcome', () => {
    const increments = [up(0, 1), up(2, undefined, Infinity), up(3, 3), up(4, undefined)]
    expect(checkCounter(increments, [seen(8, 3)])).toEqual([])
  })
  test.each<[string, Increment[], CounterRead[]]>([
    ['an increment that is lost', [up(0, 1), up(2, 2)], [seen(5, 1)]],
    ['one that counted twice', [up(0, 1)], [seen(5, 2)]],
    ['one that was refused and counted', [up(0, undefined)], [seen(5, 1)]],
    ['one that was seen too early', [up(10, 1)], [seen(5, 1)]],
    ['two that returned the same', [up(0, 1, 9), up(0, 1, 9)], []],
    ['one that did not see the one before', [up(0, 2, 9), up(10, 1)], []],
    ['one of unknown outcome that was counted and lost', [up(0, 1), up(2, 3)], []],
    ['reads that go back', [up(0, 1), up(2, 2)], [seen(5, 2), seen(7, 1)]],
  ])('shows %s', (_name, increments, reads) => {
    expect(checkCounter(increments, reads).length).toBeGreaterThan(0)
  })
})

/** Concurrent operations on a correct object. Each one takes effect between call and return. */
interface Effect {
  readonly call: number
  readonly end: number
  readonly at: number
  readonly isRead: boolean
  readonly isHeard: boolean
}

function overlapping(random: SeededRandom, count: number): Effect[] {
  const freeAt = [0, 0, 0, 0]
  const effects = Array.from({ length: count }, () => {
    const process = random.below(freeAt.length)
    const call = freeAt[process]! + random.next()
    const end = call + random.next() * 5
    freeAt[process] = end
    const at = random.between(call, end)
    return { call, end, at, isRead: random.chance(0.4), isHeard: random.chance(0.85) }
  })
  return effects.toSorted((a, b) => a.at - b.at)
}

describe('of random histories', () => {
  test('a set accepts correct ones, and finds every lost or unknown element', () => {
    for (let seed = 1; seed <= 200; seed++) {
      const random = new SeededRandom(seed)
      const additions: Addition[] = []
      const reads: SetRead[] = []
      const elements: number[] = []
      for (const [i, { call, end, isRead, isHeard }] of overlapping(random, 40).entries()) {
        if (isRead) reads.push({ call, return: end, elements: [...elements] })
        else {
          elements.push(i)
          const outcome = isHeard ? 'added' : 'unknown'
          additions.push({ element: i, call, return: isHeard ? end : Infinity, outcome })
        }
      }
      const last = { call: 1e6, return: 1e6 + 1, elements: [...elements] }
      expect(checkSet(additions, [...reads, last]), `seed ${seed}`).toEqual([])
      const known = additions.filter(({ outcome }) => outcome === 'added')
      const { element } = random.pick(known)
      const lost = { ...last, elements: elements.filter((each) => each !== element) }
      expect(checkSet(additions, [lost]), `seed ${seed}`).toHaveLength(1)
      const twice = { ...last, elements: [...elements, element] }
      expect(checkSet(additions, [twice]), `seed ${seed}`).toHaveLength(1)
    }
  })

  test('a counter accepts correct ones, and finds a lost or additional increment', () => {
    for (let seed = 1; seed <= 200; seed++) {
      const random = new SeededRandom(seed)
      const increments: Increment[] = []
      const reads: CounterRead[] = []
      let n = 0
      for (const { call, end, isRead, isHeard } of overlapping(random, 40)) {
        if (isRead) reads.push({ call, return: end, value: n })
        else if (isHeard) increments.push({ call, return: end, outcome: 'counted', value: ++n })
        else {
          n += random.below(2)
          increments.push({ call, return: Infinity, outcome: 'unknown', value: undefined })
        }
      }
      expect(checkCounter(increments, reads), `seed ${seed}`).toEqual([])
      const counted = increments.filter(({ outcome }) => outcome === 'counted').length
      const atEnd = (value: number): CounterRead => ({ call: 1e6, return: 1e6 + 1, value })
      expect(checkCounter(increments, [atEnd(counted - 1)]), `seed ${seed}`).toHaveLength(1)
      expect(checkCounter(increments, [atEnd(increments.length + 1)])).toHaveLength(1)
    }
  })

  test('a bank accepts correct ones, and finds every incomplete transfer', () => {
    for (let seed = 1; seed <= 200; seed++) {
      const random = new SeededRandom(seed)
      const balances = [100, 100, 100, 100, 100]
      const reads = Array.from({ length: 30 }, (_, at) => {
        const [from, to] = [random.below(5), random.below(5)]
        const amount = random.below(balances[from]! + 1)
        balances[from]! -= amount
        balances[to]! += amount
        return { at, balances: [...balances] }
      })
      expect(checkBank(reads, 500), `seed ${seed}`).toEqual([])
      const victim = random.below(reads.length)
      const wrong = reads.map(({ at, balances: each }, i) => {
        if (i !== victim) return { at, balances: each }
        return { at, balances: each.map((balance, j) => balance + (j === 0 ? 1 : 0)) }
      })
      expect(checkBank(wrong, 500), `seed ${seed}`).toHaveLength(1)
    }
  })
})
