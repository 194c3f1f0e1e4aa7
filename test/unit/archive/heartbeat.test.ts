import { type ArchiveKeys, Heartbeat } from '@quorumlite/archive'
import { createVirtualClock } from '@quorumlite/testing'
import { expect, onTestFinished, test } from 'vitest'
import { newArchiveKey } from '../../support/archive-keys.ts'
import { FakeS3 } from '../../support/fake-s3.ts'

/** Starts a heartbeat that is due once a second. */
async function start(keys?: ArchiveKeys) {
  const clock = createVirtualClock()
  const s3 = new FakeS3(clock)
  const options = { ...s3.options, url: s3.url, clock, keys, silenceTimeoutMs: 6_000 }
  const heartbeat = new Heartbeat('node', options)
  onTestFinished(() => heartbeat[Symbol.dispose]())
  void heartbeat.run()
  await clock.advance(1_500)
  const countBeats = (): number => s3.created.filter((key) => key.endsWith('nodes/node')).length
  return { clock, s3, countBeats }
}

test.each([
  ['a plain archive', undefined],
  ['an encrypted archive', newArchiveKey()],
])('a request that %s never answers costs only one beat', async (_, keys) => {
  const { clock, s3, countBeats } = await start(keys)
  const before = countBeats()
  let requests = 0
  s3.fault = () => (requests++ === 0 ? 'timeout' : undefined)
  await clock.advance(6_000)
  expect(countBeats() - before).toBe(5)
})

test('beats do not pile up at a store that hangs', async () => {
  const { clock, s3 } = await start()
  s3.fault = () => 'timeout'
  await clock.advance(30_000)
  const before = s3.requests.length
  // Each waiting beat sends its request again after ten seconds.
  await clock.advance(10_000)
  expect(s3.requests.length - before).toBeLessThanOrEqual(8)
})
