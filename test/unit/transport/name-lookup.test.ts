import type { LookupAddress } from 'node:dns'
import { createVirtualClock, type VirtualClock } from '@quorumlite/testing'
import { beforeEach, expect, test } from 'vitest'
import { NameLookup } from '../../../packages/core/transport/src/dns/name-lookup.ts'
import { PoolLease } from '../../../packages/core/transport/src/dns/pool-lease.ts'
import { createStoppableClock } from '../../support/stoppable-clock.ts'

interface Query {
  readonly what: string
  readonly resolve: (addresses: LookupAddress[]) => void
  readonly reject: (error: Error) => void
}

let clock: VirtualClock
let memory: SharedArrayBuffer
let queries: Query[]

beforeEach(() => {
  clock = createVirtualClock()
  memory = new SharedArrayBuffer(8)
  queries = []
})

const ip = (address: string): LookupAddress[] => [{ address, family: 4 }]
const failure = (code: string): Error => Object.assign(new Error(code), { code })

/** The lookups of one thread. Each result is the first address, or the code of the error. */
function openThread(): (host: string) => Promise<string> {
  const ask = (where: string) => (host: string) =>
    new Promise<LookupAddress[]>((resolve, reject) => {
      queries.push({ what: `${host} ${where}`, resolve, reject })
    })
  const lease = new PoolLease(clock, memory)
  const names = new NameLookup({ clock, lease, inPool: ask('in pool') })
  return (host) =>
    names.addressesOf(host, 1_500).then(
      ([first]) => first!.address,
      ({ code }: NodeJS.ErrnoException) => code!,
    )
}

test('a name that hangs has one lookup, whose late answer serves later calls', async () => {
  const lookup = openThread()
  for (let i = 0; i < 10; i++) {
    const result = lookup('a')
    await clock.advance(1_500)
    expect(await result).toBe('EAI_AGAIN')
  }
  expect(queries).toHaveLength(1)
  queries[0]!.resolve(ip('10.0.0.1'))
  await clock.advance(1)
  const result = lookup('a')
  await clock.advance(500)
  expect(await result).toBe('10.0.0.1')
})

test('all threads together have one lookup in the pool, however long it hangs', async () => {
  const [first, second] = [openThread(), openThread()]
  void first('a')
  await clock.advance(100_000)
  const results = [first('b'), second('c')]
  await clock.advance(1_500)
  expect(queries.map(({ what }) => what)).toEqual(['a in pool'])
  expect(await Promise.all(results)).toEqual(['EAI_AGAIN', 'EAI_AGAIN'])
})

test('while a name hangs, the others keep their addresses, and are looked up before its retry', async () => {
  const lookup = openThread()
  void lookup('up')
  await clock.advance(1)
  queries.pop()!.resolve(ip('10.0.0.1'))
  await clock.advance(1)
  void lookup('hung')
  const result = lookup('up')
  await clock.advance(30_000)
  expect(await result).toBe('10.0.0.1')
  queries.pop()!.reject(failure('EAI_AGAIN'))
  await clock.advance(1)
  void lookup('hung')
  await clock.advance(100)
  expect(queries.map(({ what }) => what)).toEqual(['up in pool'])
})

test('quick lookups run one at a time in the pool', async () => {
  const lookup = openThread()
  void lookup('a')
  void lookup('b')
  await clock.advance(10)
  queries[0]!.reject(failure('ENOTFOUND'))
  await clock.advance(10)
  expect(queries.map(({ what }) => what)).toEqual(['a in pool', 'b in pool'])
})

test('the last addresses are kept while DNS fails, but not when the name is gone', async () => {
  const lookup = openThread()
  const answers = [ip('10.0.0.1'), failure('EAI_AGAIN'), ip('10.0.0.2'), failure('ENOTFOUND')]
  const results = []
  for (const answer of answers) {
    const result = lookup('a')
    await clock.advance(1)
    if (answer instanceof Error) queries.pop()!.reject(answer)
    else queries.pop()!.resolve(answer)
    results.push(await result)
  }
  expect(results).toEqual(['10.0.0.1', '10.0.0.1', '10.0.0.2', 'ENOTFOUND'])
})

test('the lease of a terminated thread expires', async () => {
  const ofWorker = createStoppableClock(clock)
  new PoolLease(ofWorker, memory).tryAcquire()
  ofWorker.stop()
  const lease = new PoolLease(clock, memory)
  expect(lease.tryAcquire()).toBeUndefined()
  await clock.advance(31_000)
  expect(lease.tryAcquire()).toBeDefined()
})
