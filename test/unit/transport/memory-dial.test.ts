import { createSimulatedNetwork, createVirtualClock } from '@quorumlite/testing'
import { createSeededRandom } from '@quorumlite/runtime'
import type { Channel } from '@quorumlite/transport'
import { expect, test } from 'vitest'

test('a peer that exits during a dial can be dialled after it has restarted', async () => {
  for (let seed = 0; seed < 200; seed++) {
    const clock = createVirtualClock()
    const random = createSeededRandom(seed)
    const network = createSimulatedNetwork({ clock, random, delay: { minMs: 0.1, maxMs: 5 } })
    const accept = (channel: Channel): void => channel.onFrame(() => undefined)
    const dialer = network.createTransport('dialer')
    await network.createTransport('peer').handle('/test/1', accept)
    const open = (): Promise<string> =>
      dialer.open('/memory/peer/p2p/peer', '/test/1').then(
        () => 'open',
        () => 'failed',
      )
    const first = open()
    await clock.advance(random.next() * 12)
    network.kill('peer')
    await clock.advance(100)
    await first
    await network.createTransport('peer').handle('/test/1', accept)
    const second = open()
    await clock.advance(100)
    expect(await second, `seed ${seed}`).toBe('open')
  }
})

test('a process that is killed before the answer to its dial arrives accepts no stream', async () => {
  const clock = createVirtualClock()
  const random = createSeededRandom(1)
  const network = createSimulatedNetwork({ clock, random, delay: { minMs: 1, maxMs: 1 } })
  const [dialer, peer] = [network.createTransport('dialer'), network.createTransport('peer')]
  let accepted = 0
  await dialer.handle('/test/1', () => accepted++)
  network.partition('peer', 'dialer')
  dialer.open('/memory/peer/p2p/peer', '/test/1').catch(() => undefined)
  await clock.advance(10)
  network.heal()
  peer.open('/memory/dialer/p2p/dialer', '/test/1').catch(() => undefined)
  network.kill('dialer')
  await clock.advance(100)
  expect(accepted).toBe(0)
})
