import { createScopedClock, type ScopedClock, systemClock, systemRandom } from '@quorumlite/runtime'
import { createSimulatedNetwork, type SimulatedNetwork } from '@quorumlite/testing'
import { generateSecret } from '@quorumlite/transport'

/** What the machines of a test share. */
export interface MemoryNetwork {
  /**
   * A clock that runs in real time. Closing it cancels every timer of the test's nodes and clients.
   */
  readonly clock: ScopedClock
  readonly links: SimulatedNetwork
  /** The address of each machine's node. */
  readonly addresses: readonly string[]
  readonly secret: string
}

export function createMemoryNetwork(machines: number): MemoryNetwork {
  const clock = createScopedClock({
    ...systemClock,
    // A delay of 0 uses setImmediate, because a timer of Node takes at least a millisecond, which
    // every packet would add to a test.
    setTimer: (delayMs, callback) =>
      delayMs > 0 ? systemClock.setTimer(delayMs, callback) : systemClock.setImmediate(callback),
  })
  const links = createSimulatedNetwork({
    clock,
    random: systemRandom,
    delay: { minMs: 0, maxMs: 0 },
  })
  const addresses = Array.from({ length: machines }, (_, index) => {
    const peerId = nodePeerId(index)
    return `/memory/${peerId}/p2p/${peerId}`
  })
  return { clock, links, addresses, secret: generateSecret() }
}

export function nodePeerId(machine: number): string {
  return `node-${machine}`
}
