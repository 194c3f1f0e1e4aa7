import { setImmediate as nextTick } from 'node:timers/promises'
import { systemClock } from '@quorumlite/runtime'
import { expect, test } from 'vitest'
import { paceDisconnects } from '../../../../packages/core/transport/src/libp2p/paced-disconnects.ts'

test('peers that leave at once are all reported, a few in each tick', async () => {
  const events = new EventTarget()
  paceDisconnects(events, systemClock)
  let reported = 0
  events.addEventListener('peer:disconnect', () => reported++)
  for (let i = 0; i < 1200; i++) events.dispatchEvent(new Event('peer:disconnect'))
  for (let expected = 0; expected <= 1200; expected += 16) {
    expect(reported).toBe(expected)
    await nextTick()
  }
})
