import { expect, test, vi } from 'vitest'
import { NegotiatedStream } from '../../../../packages/core/transport/src/libp2p/stream-muxer.ts'

test('during a negotiation, libp2p waits for a full stream to drain, and can close it', async () => {
  let events!: { onDrain(): void }
  const yamux = {
    id: 1,
    needsDrain: true,
    beginNegotiation: (given: typeof events) => (events = given),
    write: vi.fn<() => void>(),
    closeWrite: vi.fn<() => void>(),
  }
  const ignore = (): void => undefined
  const log = Object.assign(() => undefined, { trace: ignore, error: ignore })
  const stream = new NegotiatedStream(yamux as never, 'outbound', log as never, undefined)
  expect(stream.send(Uint8Array.of(1))).toBe(false)
  stream.send(Uint8Array.of(2))
  expect(yamux.write).toHaveBeenCalledTimes(1)

  yamux.needsDrain = false
  events.onDrain()
  await stream.close()
  expect(yamux.write).toHaveBeenCalledTimes(2)
  expect(yamux.closeWrite).toHaveBeenCalledOnce()
})
